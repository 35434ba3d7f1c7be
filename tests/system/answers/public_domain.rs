//! A home with local names in its own public domain: a row replaces only what it is about.

use test_support::needs;

use super::{INIT, NEWEST, UNBOUND, device, install_newest};
use crate::support::namespaces::Machine;
use crate::support::wait_for;

const HOSTS: &str =
    "10.0.0.20 example.com\n10.0.0.9 git.example.com\n10.0.0.8 nas.lan\n10.0.0.8 nas.example.com";

const RECORDS: &str = "*.home.example.com. IN A 10.0.0.20
*.example.net. IN A 10.0.0.20
shop.example.com. IN TXT hello
blog.example.com. IN CNAME pages.other.com.
*.apps.lan. IN A 10.0.0.21
*.web.lan. IN CNAME nas.lan.
_smb._tcp.lan. IN SRV 0 0 445 nas.lan.";

/// What the owner wants, in the notation of `table.txt`.
const QUESTIONS: [(&str, &str, &str); 27] = [
    ("example.com", "A", "10.0.0.20"),
    ("example.com", "AAAA", "-"),
    ("example.com", "HTTPS", "-"),
    ("example.com", "MX", "mail.other.com"),
    // The last field of the public record.
    ("example.com", "SOA", "0"),
    ("www.example.com", "A", "198.18.0.7"),
    ("git.example.com", "A", "10.0.0.9"),
    ("git.example.com", "AAAA", "-"),
    ("git.example.com", "TXT", "public"),
    ("nas.example.com", "A", "10.0.0.8"),
    ("photos.home.example.com", "A", "10.0.0.20"),
    ("photos.home.example.com", "AAAA", "-"),
    ("photos.home.example.com", "HTTPS", "-"),
    ("tv.home.example.com", "A", "10.0.0.20"),
    ("_acme-challenge.home.example.com", "TXT", "token"),
    ("_acme-challenge.photos.home.example.com", "TXT", "token"),
    ("_dmarc.example.net", "TXT", "dmarc"),
    ("example.net", "A", "198.18.0.7"),
    ("example.net", "MX", "mail.other.com"),
    ("shop.example.com", "TXT", "hello"),
    ("shop.example.com", "A", "198.18.0.7"),
    ("blog.example.com", "A", "198.18.0.9"),
    ("nas.lan", "A", "10.0.0.8"),
    ("x.apps.lan", "A", "10.0.0.21"),
    ("x.apps.lan", "AAAA", "-"),
    ("x.web.lan", "A", "10.0.0.8"),
    ("_smb._tcp.lan", "SRV", "nas.lan"),
];

/// Knot has port 53 at 127.0.0.2.
const DNSMASQ: &str = "bind-interfaces\nlisten-address=127.0.0.1\nlocal=/lan/";

/// The public zone has a CNAME record for these names. In a cache, it would lead devices past the local address.
const NO_PUBLIC_ALIAS: &str = "for name in nas.example.com tv.home.example.com; do
    test -z \"$(dig @127.0.0.1 +noall +answer $name TXT $name HTTPS)\"
done";

#[test]
fn dnsmasq_answers_all_27_questions() {
    let machine = with_dnsmasq(boot(), "");
    add_rows(&machine);
    until_wrong(&machine, "");
    machine.run(NO_PUBLIC_ALIAS);
    machine.run(
        "dig @127.0.0.1 +tcp +short git.example.com TXT | grep public
        test $(dig @127.0.0.1 +short long.home.example.com TXT | wc -l) = 10",
    );

    // No command warns, and a record leaves its name the address of the wildcard.
    let added = machine.run("router-hosts record add note.home.example.com TXT a --wait=answering");
    assert!(
        !added.contains("hides") && !added.contains("covers"),
        "{added}"
    );
    assert_eq!(
        device::ask(&machine, &[("note.home.example.com", "A")]),
        ["10.0.0.20"]
    );
    let added = machine.run("router-hosts record add docs.lan CNAME www.example.com");
    assert!(!added.contains("without an address"), "{added}");
    machine
        .until("router-hosts status -f json | tee /dev/stderr | grep -c '\"cause\"' | grep -x 0");

    // Without the node, hosts keep their addresses, and the top of the domain its mail server.
    machine.run("systemctl stop router-hosts");
    until_wrong(
        &machine,
        "example.com AAAA, example.com HTTPS, git.example.com TXT, _acme-challenge.photos.home.example.com TXT, \
         _dmarc.example.net TXT, shop.example.com TXT, shop.example.com A, blog.example.com A, x.web.lan A, _smb._tcp.lan SRV",
    );
}

#[test]
fn a_validating_dnsmasq_answers_all_27_questions_after_dns_connect() {
    needs::programs(&[NEWEST]);
    let machine = boot();
    install_newest(&machine);
    let anchor = machine.run("cut -d' ' -f3- /run/public/anchor");
    let options = format!("dnssec\ntrust-anchor=.,{}", anchor.replace(' ', ","));
    let machine = with_dnsmasq(machine, &options);
    machine.run("dig @127.0.0.1 www.example.com | grep 'flags:.* ad[ ;]'");

    let printed = add_rows(&machine);
    assert!(printed.contains("DNSSEC no longer validates"), "{printed}");
    until_wrong(&machine, "");
}

#[test]
fn unbound_answers_19_questions_and_the_command_names_the_others_first() {
    let machine = boot();
    machine.needs(&["unbound"]);
    machine.run(&UNBOUND.replace("127.0.0.1@5353", "127.0.0.2"));
    machine.run(INIT);

    for (row, words) in [
        ("host add example.com 10.0.0.20", "hides the public MX"),
        (
            "record add '*.example.net' 10.0.0.20",
            "also answers example.net itself",
        ),
        (
            "record add '*.home.example.com' 10.0.0.20",
            "hides the public TXT",
        ),
    ] {
        wait_for("the question", || {
            let (shown, _) = machine.type_keys(&format!("router-hosts {row}"), "n\n");
            let is_declined = shown.contains(words) && shown.contains("nothing was changed");
            is_declined.then_some(()).ok_or(shown)
        });
    }
    add_rows(&machine);
    let limits = "example.com MX, example.com SOA, git.example.com TXT, _acme-challenge.photos.home.example.com TXT, \
        _dmarc.example.net TXT, example.net A, example.net MX, blog.example.com A";
    until_wrong(&machine, limits);

    machine.run("router-hosts record add note.home.example.com TXT a --wait=answering");
    assert_eq!(
        device::ask(&machine, &[("note.home.example.com", "A")]),
        ["10.0.0.20"]
    );
    // With a local address, the public one of the other family must go.
    machine.run("router-hosts host add shop.example.com 10.0.0.30 --wait=answering");
    assert_eq!(
        device::ask(&machine, &[("shop.example.com", "AAAA")]),
        ["-"]
    );
    machine.run("router-hosts host delete shop.example.com --wait=answering");
    until_wrong(&machine, limits);

    machine.run("systemctl stop router-hosts; systemctl restart unbound");
    until_wrong(&machine, limits);
}

#[test]
fn lego_gets_a_certificate_for_a_name_below_a_local_wildcard() {
    let machine = with_dnsmasq(boot(), "no-resolv\nserver=127.0.0.2");
    machine.needs(&["lego", "pebble", "openssl", "curl"]);
    machine.run(
        "echo nameserver 127.0.0.1 >/etc/resolv.conf
        router-hosts record add '*.home.example.com' 10.0.0.20 --wait=answering",
    );
    // The CA asks dnsmasq, too, so the order fails unless dnsmasq shows the public challenge.
    let pebble = include_str!("../dns_updates/pebble.sh");
    machine.run(&format!(
        "cd /tmp; set -- 127.0.0.1:53; ({pebble}) >>/var/lib/log 2>&1 &"
    ));
    machine.until("curl -fsS --cacert /tmp/pebble.pem https://127.0.0.1:14000/dir");

    let printed = machine.run(
        "cd /tmp; export RFC2136_NAMESERVER=127.0.0.2 RFC2136_POLLING_INTERVAL=1 LEGO_CA_CERTIFICATES=pebble.pem
        lego --dns rfc2136 --server https://127.0.0.1:14000/dir --accept-tos --email admin@example.com \
            --domains wiki.home.example.com run
        openssl x509 -in .lego/certificates/wiki.home.example.com.crt -noout -ext subjectAltName",
    );
    assert!(printed.contains("DNS:wiki.home.example.com"), "{printed}");
}

/// Reads queries at 127.0.0.3, and answers none. At 127.0.0.4, it passes each one back to the node.
const BAD_SERVERS: &str = r#"python3 -c '
import socket, threading
def bound(ip):
    own = socket.socket(type=socket.SOCK_DGRAM)
    own.bind((ip, 53))
    return own
silent, looping = bound("127.0.0.3"), bound("127.0.0.4")
open("/run/looped", "w").close()
def pass_back(query, client):
    print(query, file=open("/run/looped", "a"))
    node = socket.socket(type=socket.SOCK_DGRAM)
    node.sendto(query, ("127.0.0.1", 5300))
    looping.sendto(node.recv(512), client)
while True:
    threading.Thread(target=pass_back, args=looping.recvfrom(512)).start()
' >/dev/null 2>&1 </dev/null &"#;

#[test]
fn the_relay_has_limits_and_serves_only_its_own_machine() {
    let machine = boot();
    machine.run(BAD_SERVERS);
    machine.until("test -e /run/looped");
    let servers = "server=/example.com/127.0.0.3\nserver=/example.com/127.0.0.2\nserver=/silent.net/127.0.0.3\nserver=/loop.net/127.0.0.4";
    let machine = with_dnsmasq(machine, servers);
    machine.run(
        "ip address add 192.168.1.11/24 dev lo
        for domain in home.example.com silent.net loop.net; do router-hosts record add \"*.$domain\" 10.0.0.20; done
        router-hosts dns connect --apply --listen 192.168.1.11:5300 --zone home.example.com",
    );
    let port = "dig -p 5300 +tries=1";

    machine.until(&format!(
        "{port} @127.0.0.1 +time=2 +short photos.home.example.com TXT | grep public"
    ));
    machine.run(&format!(
        "{port} @192.168.1.11 photos.home.example.com TXT | grep 'ANSWER: 0'
        {port} @127.0.0.1 www.example.com | grep NXDOMAIN
        {port} @127.0.0.1 +time=1 again.loop.net TXT | grep SERVFAIL
        test $(grep -c again /run/looped) = 4"
    ));

    // The 65th query gets its answer at once, the first one after 3 s, and local names never wait.
    machine.run(
        r#"python3 -c '
import socket
own = socket.socket(type=socket.SOCK_DGRAM)
own.settimeout(10)
own.connect(("127.0.0.1", 5300))
for number, kind in enumerate([16] * 65 + [1]):
    own.send(bytes([0, number, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0]) + b"\2%02d\6silent\3net\0" % number + bytes([0, kind, 0, 1]))
replies = [own.recv(512) for _ in range(66)]
codes = [(reply[1], reply[3] & 15) for reply in replies]
assert codes[:2] == [(64, 2), (65, 0)] and all(code == 2 for _, code in codes[2:]), codes
'"#,
    );
}

/// A machine whose upstream server runs.
fn boot() -> Machine {
    needs::programs(&["knotd", "keymgr"]);
    let machine = Machine::boot();
    machine.run(include_str!("public_domain.sh"));
    machine.until(
        "[ $(dig @127.0.0.2 +short . SOA example.com SOA example.net SOA | grep -c ^ns) = 3 ]",
    );
    machine
}

/// Connects a dnsmasq with further `options`, which takes its upstream server from resolv.conf.
fn with_dnsmasq(machine: Machine, options: &str) -> Machine {
    machine.run(&format!(
        "echo nameserver 127.0.0.2 >/etc/resolv.conf
        echo '{DNSMASQ}\n{options}' >/etc/dnsmasq.conf; systemctl restart dnsmasq
        {INIT}"
    ));
    machine
}

/// Returns what `dns connect` prints after the import.
fn add_rows(machine: &Machine) -> String {
    machine.run(&format!(
        "echo '{HOSTS}' >/run/home.hosts; router-hosts host import /run/home.hosts --wait=published
        echo '{RECORDS}' >/run/home.zone; router-hosts record import /run/home.zone"
    ));
    machine.run("router-hosts dns connect --apply")
}

/// Waits until exactly these questions get another answer than the owner wants, and none gets no response.
#[track_caller]
fn until_wrong(machine: &Machine, expected: &str) {
    let queries = QUESTIONS.map(|(name, kind, _)| (name, kind));
    wait_for("the answers for the 27 questions", || {
        let answers = QUESTIONS.iter().zip(device::ask(machine, &queries));
        let wrong = Vec::from_iter(answers.filter(|((.., wanted), answer)| wanted != answer));
        let listed = Vec::from_iter(
            wrong
                .iter()
                .map(|((name, kind, _), _)| format!("{name} {kind}")),
        );
        if listed.join(", ") == expected
            && wrong.iter().all(|(_, answer)| answer != device::TIMEOUT)
        {
            return Ok(());
        }
        Err(format!("{wrong:?}"))
    });
}
