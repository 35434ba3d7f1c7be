//! Ordinary steps leave no warning in the status, and `dns connect` ends a warning that recommends it, or says that it
//! cannot.

use super::{ADD, APPLY, FILES, INIT, Machine, UNDO, has, serves_wildcards};

const STATUS: &str = "router-hosts status -f table";

/// Debian on the machine `attic` of the example, whose upstream server never answers.
const DEBIAN: &str = "hostname attic; ip address add 192.168.10.2/32 dev lo
printf '127.0.0.1\tlocalhost\n127.0.1.1\tattic\n' >/etc/hosts
ip route add 192.0.2.0/24 dev lo; echo nameserver 192.0.2.1 >/etc/resolv.conf
systemctl restart dnsmasq";

/// A machine with its data on a disk: data in memory are a problem of the status.
fn boot() -> Machine {
    let machine = Machine::boot();
    machine.run("mount --bind /run/disk /var/lib");
    machine
}

/// A node that is connected to a dnsmasq with these settings, and has one host.
fn connected(settings: &str) -> Machine {
    let machine = boot();
    machine.run(&format!(
        "echo '{settings}' >/etc/dnsmasq.conf; systemctl restart dnsmasq; {INIT} --connect --entries leave; {ADD}"
    ));
    machine
}

/// Waits until the status has these words.
#[track_caller]
fn until_status_has(machine: &Machine, words: &str) {
    machine.until(&format!(
        "router-hosts status | tee /dev/stderr | grep -F '{words}'"
    ));
}

/// Waits until the resolver is right, and the status has no problem and no warning.
#[track_caller]
fn until_quiet(machine: &Machine) {
    crate::support::wait_for("the status has no warning", || {
        let status = machine.json("router-hosts status || true");
        let node = &status["nodes"][0];
        let lists = [
            &status["problems"],
            &node["published"]["warnings"],
            &node["leases"]["warnings"],
        ];
        let is_quiet = status["verdict"] == "healthy"
            && node["resolver"]["state"] == "right"
            && lists
                .iter()
                .all(|it| it.as_array().is_none_or(Vec::is_empty));
        is_quiet.then_some(()).ok_or(status.to_string())
    });
}

#[test]
fn the_steps_of_the_readme_leave_no_warning() {
    let machine = boot();
    machine.run(DEBIAN);
    machine.run("router-hosts cluster init --address 192.168.10.2 --connect --entries leave");
    let own = "dig @127.0.0.1 +short attic";
    assert_eq!(machine.run(own), "192.168.10.2\n");
    let example = include_str!("../../../examples/home.hosts");
    let imported = machine.run(&format!(
        "cat >/run/home.hosts <<'END'\n{example}END\nrouter-hosts import /run/home.hosts -f table"
    ));
    assert!(!imported.contains("warning"), "{imported}");
    machine.run(
        "router-hosts host add nas.lan 10.0.0.7
        router-hosts host update nas.lan --add-alias storage.lan --wait=answering",
    );
    // The status lists the causes of these comparisons, some seconds after a change.
    machine.run(
        r#"for name in media attic printer tv.home.arpa storage.lan; do
            router-hosts explain $name >/run/explained-$name &
        done; wait; for file in /run/explained-*; do grep -q '"cause": *null' $file || { cat $file; exit 1; }; done"#,
    );
    until_quiet(&machine);
    assert!(!machine.run(STATUS).contains("warning"));

    super::removal::debian(&machine, "remove");
    assert_eq!(machine.run(&format!("{own} | sort -u")), "192.168.10.2\n");
    super::removal::debian(&machine, "configure");
    machine.until(&format!("[ \"$({own} | sort -u)\" = 192.168.10.2 ]"));
    machine.run(&format!("{UNDO}; grep -x '127.0.1.1\tattic' /etc/hosts"));
}

#[test]
fn the_reverse_name_of_the_machine_stays() {
    let machine = super::moving_in::with_dnsmasq("addn-hosts=/etc/more");
    let hosts = "127.0.1.1\tattic\n192.168.10.2 dns.lan\n";
    machine.run(&format!(
        "ip address add 192.168.10.2/32 dev lo; printf '{hosts}' >/etc/hosts; systemctl restart dnsmasq"
    ));
    let init = "router-hosts cluster init --name attic --address 192.168.10.2 --connect --entries leave -f table";
    for command in [init, "router-hosts dns follow --entries read-only"] {
        machine.run(command);
        assert_eq!(
            machine.run("dig @127.0.0.1 +short -x 192.168.10.2; dig @127.0.0.1 +short attic"),
            "dns.lan.\n192.168.10.2\n"
        );
    }
    machine.run("router-hosts cluster leave --yes --drop-names");
    assert_eq!(machine.run("cat /etc/hosts"), hosts);

    // dnsmasq reads all other files after /etc/hosts.
    machine.run("sed 1d /etc/hosts >/etc/more; sed -i 2d /etc/hosts; systemctl restart dnsmasq");
    let reverse = "dig @127.0.0.1 +short -x 192.168.10.2";
    let printed = machine.run(init);
    assert!(!printed.contains("reverse name"), "{printed}");
    assert_eq!(machine.run(reverse), "dns.lan.\n");
    machine.run(&format!(": >/etc/more; systemctl restart dnsmasq; {APPLY}"));
    assert_eq!(machine.run(reverse), "attic.\n");

    // cloud-init marks the file that it writes at each boot.
    machine.run("echo '# manage_etc_hosts' >>/etc/hosts");
    let said = machine
        .run("router-hosts cluster leave --yes --keep-names 2>&1; systemctl restart dnsmasq");
    has(&said, &["s/^127.0.1.1/192.168.10.2/"]);
    super::moving_in::answers(&machine, "attic", "192.168.10.2");
}

#[test]
fn the_zones_with_records_are_forwarded_when_an_ad_blocker_takes_the_servers_file() {
    let machine = connected("");
    serves_wildcards(&machine);
    machine.run(
        "router-hosts record add '*.apps.example.com' A 10.0.0.8
        touch /etc/adblock; sed -i 's,^servers-file=.*,servers-file=/etc/adblock,' /etc/dnsmasq.d/*.conf
        systemctl restart dnsmasq",
    );
    let printed = machine.run(APPLY);
    machine.run("dig @127.0.0.1 +short w.apps.lan | grep -x 10.0.0.9");
    let command = "router-hosts dns connect --apply --zone apps.example.com";
    has(&printed, &[&format!("`{command}`")]);
    until_status_has(&machine, "NO_ZONE");
    machine.run(command);
    machine.until("dig @127.0.0.1 +short w.apps.example.com | grep -x 10.0.0.8");
    until_quiet(&machine);
}

#[test]
fn a_plan_has_the_warnings_of_its_apply() {
    let machine = connected("no-resolv\nstop-dns-rebind\nhost-record=old.lan,10.0.0.3");
    serves_wildcards(&machine);
    let apply = "router-hosts apply /tmp/names.yaml -f table";
    for (names, expected) in [
        (
            "hosts: {old.lan: 10.0.0.4, git.example.com: {ip: 10.0.0.5, ttl: 1d}}, records: {5.0.0.10.in-addr.arpa: {PTR: x.lan}, '*.k8s.internal': {A: 10.0.0.9}, tv.lan: {CNAME: git.example.com}}",
            &[
                "*.k8s.internal is not served",
                "ignores the TTL of git.example.com",
            ][..],
        ),
        (
            "records: {tv.lan: {CNAME: gone.lan}}",
            &["add gone.lan as a host"],
        ),
    ] {
        machine.run(&format!("echo \"{{owner: a, {names}}}\" >/tmp/names.yaml"));
        // The node reads the entries of dnsmasq in the background.
        machine.until(&format!("{apply} --dry-run | grep '^warning: old.lan'"));
        let planned = machine.run(&format!("{apply} --dry-run | grep ^warning"));
        has(&planned, expected);
        assert_eq!(
            planned,
            machine.run(&format!("{apply} 2>&1 | grep ^warning"))
        );
    }
}

#[test]
fn a_problem_that_no_step_ends_is_named() {
    let machine = connected("no-resolv");
    machine.run(
        "sed -i 's/^local_hosts = true/local_hosts = false/' /etc/router-hosts/node.toml
        router-hosts host add www.example.com 192.168.1.9 --wait; systemctl restart router-hosts",
    );
    until_status_has(&machine, "PUBLIC_ANSWER");
    let printed = machine.run(APPLY);
    has(
        &printed,
        &[
            "has no step for this problem",
            "the answer for www.example.com",
            "--local example.com",
        ],
    );
    assert!(!printed.contains("No step is missing"), "{printed}");
    machine.run(&format!("{APPLY} --local example.com"));
    until_quiet(&machine);
}

#[test]
fn the_lease_file_of_a_dhcp_server_that_is_off_gives_names_and_is_no_server() {
    let machine = connected("");
    machine.run("mkdir -p /var/lib/misc; echo '0 02:00:00:00:00:01 10.0.0.120 pixel *' >/var/lib/misc/dnsmasq.leases");
    machine.until("router-hosts lease list | grep pixel.lan");
    // A failing sample would leave the state `checking` after this change.
    machine.run("router-hosts host add nas.lan 10.0.0.7 --wait=answering");
    until_quiet(&machine);
    machine.until("dig +short @127.0.0.1 pixel.lan | grep -x 10.0.0.120");
    machine.run("router-hosts host update nas.lan --mac 00:00:5e:00:53:01");
    machine.until("router-hosts host get nas.lan -f table | grep 'no DHCP server gets it'");
}

#[test]
fn the_program_at_port_53_is_checked_instead_of_a_dnsmasq_behind_it() {
    let machine = boot();
    let front = "dnsmasq -C /dev/null -x /run/front.pid -u nobody -Rh -c 0";
    machine.run(&format!(
        "echo port=54 >/etc/dnsmasq.conf; systemctl restart dnsmasq; {INIT}; {ADD}
        {front} --server=/lan/127.0.0.1#54"
    ));
    has(
        &machine.run(APPLY),
        &[
            "127.0.0.1:53 answers tv.lan",
            "forward the domains of your names to 127.0.0.1:54",
        ],
    );
    has(&machine.run(FILES), &["address = \"127.0.0.1:53\""]);
    has(&machine.run(APPLY), &["No step is missing."]);
}
