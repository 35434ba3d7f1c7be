//! The real Unbound in a container.

use test_support::needs;

use super::host::Host;
use super::{answers, is_healthy, lan, reads_all_files};

const MAIN_FILE: &str = r#"server:
    interface: 0.0.0.0
    access-control: 0.0.0.0/0 allow
    username: nobody
    chroot: /etc/unbound
    directory: /etc/unbound
    pidfile: ""
    use-syslog: no
    module-config: iterator
    include: /etc/unbound/own/*.conf
    do-ip6: no
forward-zone:
    name: .
    forward-addr: 192.168.1.1"#;

const ENTRIES: &str = r#"local-data: "nas.lan. A 192.168.1.5"
local-data-ptr: "192.168.1.5 nas.lan"
local-zone: "apps.example.org." redirect
local-data: "apps.example.org. A 10.0.0.8"
include: /etc/unbound/own/sites/*/*.conf"#;

const CONNECT: &str = "router-hosts dns connect --apply --entries read-only -f table";
const FILES: &str = "find unbound | sort; cat unbound/unbound.conf unbound/own/names.conf";

#[test]
fn unbound_is_connected_and_the_undo_restores_its_files() {
    needs::programs(&["unbound", "unbound-checkconf"]);
    let switch = lan();
    let host = Host::boot(&switch, 11, "attic");
    let resolves = |question, answer| answers(&switch, &host.address, question, answer);
    host.write("unbound/unbound.conf", MAIN_FILE);
    host.write("unbound/own/names.conf", ENTRIES);
    host.in_project("mkdir unbound/own/sites");
    host.close_project();
    host.in_project(
        "install -D -t image/bin $(command -v unbound) $(command -v unbound-checkconf)
        for binary in image/bin/*; do ldd $binary; done | grep -o '/[^ ]*' | sort -u |
            xargs cp --parents -L -t image /etc/passwd /etc/group
        mkdir image/etc/unbound; sed 's/chroot: .*/chroot: \"\"/' unbound/unbound.conf >image/etc/unbound/unbound.conf
        tar -C image -c . | docker import - unbound
        router-hosts cluster init --no-connect",
    );
    let start = |volume: &str| {
        host.in_project(&format!(
            "docker ps -aq | xargs -r docker rm -f
            docker run -d --name dns -p 53:53 -p 53:53/udp -v $PWD/{volume} unbound /bin/unbound -d"
        ));
        resolves("nas.lan", "192.168.1.5");
    };
    let before = host.in_project(FILES);

    start("unbound:/etc/unbound:ro");
    host.fails(CONNECT, &["without `:ro`"]);

    // The main file is mounted and has a chroot, or is in the image and has none.
    for volume in ["unbound:/etc/unbound", "unbound/own:/etc/unbound/own"] {
        start(volume);
        host.run(CONNECT);
        resolves("-x 192.168.1.5", "nas.lan.");

        // A name outside the zones needs the control socket, and a wildcard in them a transfer.
        host.run("router-hosts host add tv.apps.example.org 192.168.1.7; router-hosts record add '*.apps.lan' A 10.0.0.9");
        resolves("tv.apps.example.org", "192.168.1.7");
        resolves("wiki.apps.example.org", "10.0.0.8");
        resolves("wiki.apps.lan", "10.0.0.9");
        is_healthy(&host, "router-hosts");
        reads_all_files(&host);
        host.run(
            "router-hosts host delete tv.apps.example.org; router-hosts record delete '*.apps.lan' A",
        );

        host.run("router-hosts dns connect --undo");
        assert_eq!(host.in_project(FILES), before);
        resolves("nas.lan", "192.168.1.5");
    }

    // Only the user may restart a container with `--rm`.
    let managed = "unbound:/etc/unbound --rm";
    start(managed);
    host.fails(CONNECT, &["Restart the container"]);
    start(managed);
    host.write("unbound/own/typo.conf", "no-such-option: yes");
    host.fails(
        "router-hosts dns connect --undo",
        &["unbound-checkconf", "typo.conf"],
    );
    resolves("nas.lan", "192.168.1.5");
    host.in_project(&format!("rm unbound/own/typo.conf; {CONNECT}"));

    // A CNAME to a wildcard is in the local data, and one to a host in the zone.
    host.run("router-hosts record add '*.apps.lan' A 10.0.0.9");
    host.run("router-hosts record add wiki.lan CNAME wiki.apps.lan --wait=answering");
    resolves("wiki.lan", "10.0.0.9");
    host.run("router-hosts host add wiki.apps.lan 10.0.0.10");
    host.until("router-hosts explain wiki.lan");

    // Without a checker, the reload is left to the user.
    start(&format!("{managed} -v /dev/null:/bin/unbound-checkconf"));
    host.write("unbound/own/typo.conf", "no-such-option: yes");
    let printed = host.run("router-hosts dns connect --undo -f table");
    assert!(printed.contains("Restart the container"), "{printed}");
    resolves("localhost", "127.0.0.1");
}
