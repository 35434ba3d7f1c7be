//! The steps with which wildcards and other records reach a real dnsmasq and a real Unbound.

use super::{
    ADD, APPLY, AS_UPGRADED, FILES, INIT, LEASE, LINES, Machine, UNDO, follows_changes, has,
    serves_wildcards, with_dnsmasq,
};

const SERVERS: &str = "/etc/dnsmasq.router-hosts";

#[test]
fn records_pass_the_rebind_protection_in_the_permitted_domains() {
    let machine = with_dnsmasq("stop-dns-rebind", "");
    let before = machine.run(FILES);
    machine.run(&format!(
        "router-hosts record add '*.old.example.com' A 10.0.0.1; router-hosts record add '*.films.example.org' CNAME tv.lan; umask 077; {APPLY}"
    ));
    machine.until("dig @127.0.0.1 +short a.old.example.com | grep -x 10.0.0.1");
    machine.until("dig @127.0.0.1 +short a.films.example.org | grep -x 192.168.1.7");
    assert_eq!(machine.run(&format!("stat -c %a {SERVERS}")), "644\n");
    has(&machine.run(FILES), &["rebind-domain-ok=/lan/"]);
    serves_wildcards(&machine);

    let added = machine.run("router-hosts record add '*.new.example.com' A 10.0.0.2");
    has(&added, &["dns connect --apply"]);
    let ask = "dig @127.0.0.1 a.new.example.com";
    machine.until(&format!("{ask} | grep 'status: NOERROR'"));
    has(&machine.run(ask), &["ANSWER: 0"]);
    machine.run("ip address add 192.168.1.11/32 dev lo");
    machine.fails(
        &format!("{APPLY} --listen 192.168.1.12"),
        &["cannot listen at 192.168.1.12:5300"],
    );
    let more = format!("{APPLY} --listen 192.168.1.11 --zone 1.168.192.in-addr.arpa");
    has(&machine.run(&more), &["can forward to 192.168.1.11:5300"]);
    machine.until(&format!("{ask} +short | grep -x 10.0.0.2"));
    assert_eq!(
        machine.run("dig @192.168.1.11 -p 5300 +short -x 192.168.1.7"),
        "tv.lan.\n"
    );
    has(&machine.run(&more), &["No step is missing."]);

    // Hosts do not depend on the port.
    machine.run("systemctl disable router-hosts");
    assert_eq!(machine.run("dig @127.0.0.1 +short tv.lan"), "192.168.1.7\n");
    machine.run(UNDO);
    assert_eq!(machine.run(FILES), before);
}

#[test]
fn the_servers_file_of_another_program_stays() {
    let machine = with_dnsmasq("servers-file=/etc/adblock", "");
    has(
        &machine.run(APPLY),
        &["another program has its one servers-file, /etc/adblock"],
    );
    assert!(!machine.run(FILES).contains("[dns]"));
    machine.run(&format!("{APPLY} --zone lan --zone home.arpa"));
    serves_wildcards(&machine);
    let lines = "local=/lan/\naddn-hosts=/run/router-hosts-leases/hosts\ndhcp-hostsfile=/etc/router-hosts-reservations\nserver=/*.lan/127.0.0.1#5300\nserver=/home.arpa/127.0.0.1#5300\nserver=/*.home.arpa/127.0.0.1#5300\n";
    assert_eq!(
        machine.run(&format!("grep -v '^#' {LINES}; test ! -e {SERVERS}")),
        lines
    );
}

/// Without a way to the Internet, and with rebind protection.
const UNBOUND: &str = r#"
rm -rf /etc/unbound
mkdir -p /etc/unbound/unbound.conf.d /var/lib/unbound
chown unbound /var/lib/unbound
cat >/etc/unbound/unbound.conf <<'END'
include-toplevel: "/etc/unbound/unbound.conf.d/*.conf"
server:
    do-ip6: no
    private-address: 10.0.0.0/8
    private-address: 192.168.0.0/16
END
systemctl restart unbound"#;

#[test]
fn unbound_follows_the_zones_by_transfer() {
    let machine = Machine::boot();
    machine.needs(&["unbound"]);
    machine.run(UNBOUND);
    machine.run(&format!(
        "{INIT}; {ADD}; router-hosts host add tv.home.arpa 192.168.1.7 --alias tv --wait; {AS_UPGRADED}"
    ));
    machine.run("router-hosts record add '*.k8s.internal' A 10.0.0.45");
    let before = machine.run(FILES);
    let connect = format!("{APPLY} unbound --zone 1.168.192.in-addr.arpa");
    has(
        &machine.run(&connect),
        &["Restarted Unbound and router-hosts.", "answers tv"],
    );
    has(&machine.run(&connect), &["No step is missing."]);
    machine.until("dig @127.0.0.1 +short tv.home.arpa | grep -x 192.168.1.7");
    machine.until("dig @127.0.0.1 +short -x 192.168.1.7 | grep -x tv.lan.");
    machine.until("dig @127.0.0.1 +short a.k8s.internal | grep -x 10.0.0.45");
    machine.until("dig @127.0.0.1 +short tv | grep -x 192.168.1.7");
    follows_changes(&machine);
    serves_wildcards(&machine);

    super::removal::debian(&machine, "remove");
    let left = "find /etc/unbound /var/lib/unbound -type f -path '*router-hosts*'; dig @127.0.0.1 +short tv.home.arpa";
    assert_eq!(machine.run(left), "192.168.1.7\n");
    super::removal::debian(&machine, "configure");
    machine.run("test ! -e /etc/unbound/unbound.conf.d/local-names.conf");
    machine.until("dig @127.0.0.1 +short tv.home.arpa | grep -x 192.168.1.7");

    // As after a boot, before the node runs.
    machine.until("grep -q apps /var/lib/unbound/router-hosts-lan.zone");
    machine.run("systemctl disable router-hosts; systemctl restart unbound");
    machine.until("dig @127.0.0.1 +short wiki.apps.lan | grep -x 10.0.0.9");
    machine.run(UNDO);
    assert_eq!(
        machine.run(&format!("{FILES}; ls /var/lib/unbound")),
        before
    );
}

#[test]
fn unbound_replaces_a_connected_dnsmasq() {
    let machine = with_dnsmasq("dhcp-range=10.0.0.2,10.0.0.9\ndhcp-leasefile=/run/l", "");
    machine.needs(&["unbound"]);
    machine.run(&format!("{APPLY}; systemctl stop dnsmasq; {UNBOUND}"));
    has(
        &machine.run(APPLY),
        &["reload-dnsmasq", "[reservations]", "[unbound]"],
    );
    machine.run("router-hosts host add new.lan 192.168.1.8 --wait");
    machine.until("router-hosts status -f table | grep '^DNS works at'");
    // The only problem: the machine has no disk.
    machine.until("router-hosts status -f json | tee /dev/stderr | grep -c '\"fact\"' | grep -x 1");
    has(&machine.run(APPLY), &["No step is missing."]);
}

#[test]
fn another_resolver_gets_a_port_and_a_rule() {
    let machine = Machine::boot();
    machine.run(&format!(
        "{INIT}; {ADD}; dnsmasq -C /dev/null -x /run/a.pid -u nobody -R -p 5300"
    ));
    machine.fails(
        &format!("{APPLY} other"),
        &["cannot open 127.0.0.1:5300", "--listen"],
    );
    has(
        &machine.run(&format!("{APPLY} other --listen 127.0.0.1:5301")),
        &[
            "forward . 127.0.0.1:5301",
            "127.0.0.1:5301 answers tv.lan with 192.168.1.7.",
        ],
    );
}

/// A machine whose dnsmasq completes short names with `lan`.
fn with_short_names() -> Machine {
    let machine = Machine::boot();
    machine.run(&format!(
        "printf '%s\\n' no-resolv domain=lan expand-hosts >/etc/dnsmasq.conf; systemctl restart dnsmasq
         {LEASE}
         {INIT} --connect --entries leave"
    ));
    machine
}

#[test]
fn the_completed_name_belongs_to_the_short_host_while_dnsmasq_completes_it() {
    let machine = with_short_names();
    let answers = |query: &str, expected: &str| {
        machine.until(&format!(
            "[ \"$(dig @127.0.0.1 +short {query} | xargs)\" = '{expected}' ]"
        ));
    };
    answers("laptop.lan", "192.168.1.120");
    machine.run("router-hosts host add laptop 192.168.1.8 --wait");
    answers("laptop.lan", "192.168.1.8");
    let added = machine.json("router-hosts record add work.lan CNAME laptop.lan -f json");
    assert!(
        added["warnings"].as_array().is_none_or(Vec::is_empty),
        "{added}"
    );
    machine.run("router-hosts record add '*.lan' fd00::9");
    answers("other.lan AAAA", "fd00::9");
    answers("laptop.lan AAAA", "");
    answers("work.lan", "192.168.1.8");
    let explained = machine.run("router-hosts explain laptop.lan -f table");
    has(&explained, &["the host laptop, by `expand-hosts` on attic"]);
    assert!(
        !explained.contains("fd00::9") && !explained.contains("192.168.1.120"),
        "{explained}"
    );

    machine.run("sed -i /expand-hosts/d /etc/dnsmasq.conf; systemctl restart dnsmasq");
    answers("laptop.lan", "192.168.1.120");
    answers("work.lan", "laptop.lan. 192.168.1.120");
}

#[test]
fn a_wait_ends_when_a_device_gets_the_right_answer() {
    let machine = with_short_names();
    let change = |line: &str| machine.run(&format!("router-hosts {line} --wait=answering"));
    change("host add proxy.lan 10.0.0.9");
    change("record add '*.web.lan' CNAME proxy.lan");
    // With only this answer in its cache, dnsmasq 2.90 has no address over TCP.
    machine.run("dig @127.0.0.1 a.web.lan AAAA");
    let explained = machine.json("router-hosts explain a.web.lan -f json");
    let comparison = &explained["nodes"][0]["comparison"];
    assert!(
        comparison["name"] == "a.web.lan" && comparison["cause"].is_null(),
        "{comparison}"
    );

    // Each name keeps its address: by a wildcard, a lease, and completion.
    change("host add wiki.web.lan 10.0.0.9");
    change("host delete wiki.web.lan");
    change("host add laptop.lan 192.168.1.120");
    change("host delete laptop.lan");
    change("host update proxy.lan --hostname proxy");
}
