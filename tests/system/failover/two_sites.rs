//! The lists of docs/guides/two-sites.md through further faults: dnsmasq in Berlin, Unbound in Paris.
//!
//! The test prints how long the moves took, and asserts no time.

use std::time::Instant;

use crate::support::namespaces::Machine;
use crate::support::{Guide, Switch};

const BERLIN: &str = "10.1.0.21";
const PARIS: &str = "10.2.0.21";
/// A second server in Paris.
const SPARE: &str = "10.2.0.22";

/// Unbound has no upstream server: it refuses all names outside the zones of the node.
const UNBOUND: &str = r#"mkdir -p /var/lib/unbound
rm -f /etc/unbound/unbound.conf.d/*
cat >/etc/unbound/unbound.conf <<END
include-toplevel: "/etc/unbound/unbound.conf.d/*.conf"
server:
    username: ""
    chroot: ""
    pidfile: /run/unbound.pid
    use-syslog: no
    logfile: /var/lib/unbound/log
    module-config: iterator
    local-zone: . refuse
END
systemctl restart unbound"#;

const PORT_SERIAL: &str = "dig @127.0.0.1 -p 5300 +short SOA lan | cut -d' ' -f3";

fn serve(machine: &Machine, address: &str) {
    machine.run(&format!(
        "python3 -m http.server --bind {address} 443 >/dev/null 2>&1 & echo $! >/run/{address}.pid"
    ));
    machine.until(&format!("ss -ltn | grep -qF {address}:443"));
}

/// Waits until the resolver of `machine` answers `name` with `address`.
#[track_caller]
fn until_answer(machine: &Machine, name: &str, address: &str) {
    machine.until(&format!(
        r#"test "$(dig @127.0.0.1 +short +time=1 {name})" = {address}"#
    ));
}

fn timed(what: &str, work: impl FnOnce()) {
    let start = Instant::now();
    work();
    eprintln!("{what}: {:.1} s", start.elapsed().as_secs_f64());
}

fn serial(machine: &Machine) -> u32 {
    machine.run(PORT_SERIAL).trim().parse().unwrap()
}

/// A cluster of a1, a2 and b1. The servers are on a2 and b1.
fn cluster(switch: &Switch) -> [Machine; 3] {
    let machines = [
        ("a1", "berlin", 11, "10.1.0.11"),
        ("a2", "berlin", 12, BERLIN),
        ("b1", "paris", 13, PARIS),
    ]
    .map(|(name, site, number, address)| {
        let machine = switch.add_machine(number);
        machine.run(&format!("echo {name} >/proc/sys/kernel/hostname"));
        let command = if number == 11 { "init" } else { "join" };
        (
            machine,
            format!("{command} --site {site} --address 192.168.1.{number}:50051"),
            address,
        )
    });
    for (machine, command, address) in &machines {
        let invitation = match command.starts_with("join") {
            true => machines[0].0.json("router-hosts cluster invite")["token"].to_string(),
            false => String::new(),
        };
        machine.run(&format!(
            "router-hosts cluster {command} {invitation}; ip address add {address}/8 dev eth0"
        ));
    }
    machines.map(|(machine, ..)| machine)
}

#[test]
fn a_site_continues_through_a_cut_link_a_restart_and_the_loss_of_the_other_site() {
    let switch = Switch::boot();
    switch.machine.needs(&["unbound"]);
    let [a1, a2, b1] = cluster(&switch);
    for machine in [&a1, &a2] {
        machine.run("systemctl restart dnsmasq; router-hosts dns connect --apply --entries leave");
    }
    b1.run(&format!(
        "ip address add {SPARE}/8 dev eth0; {UNBOUND}; router-hosts dns connect --apply --entries leave"
    ));
    for (machine, address) in [(&a2, BERLIN), (&b1, PARIS), (&b1, SPARE)] {
        serve(machine, address);
    }
    let machines = [("a1", &a1), ("a2", &a2), ("b1", &b1)];
    let mut guide = Guide::open("guides/two-sites.md");
    for (_, machine) in machines {
        machine.until(r#"router-hosts status | grep -q '"verdict": *"healthy"'"#);
    }
    a1.until(r#"router-hosts status | grep -q '"spare_voters": *1'"#);
    guide.follow("## Give each site its list", &machines);
    for (name, first, second) in [
        ("www.lan", BERLIN, PARIS),
        ("files.lan --site paris", SPARE, PARIS),
    ] {
        a1.run(&format!("router-hosts failover set {name} --to {first} --to {second} --check tcp:443 --autonomous --wait"));
    }
    until_answer(&a1, "app.lan", BERLIN);
    for (name, address) in [
        ("app.lan", PARIS),
        ("www.lan", BERLIN),
        ("files.lan", SPARE),
    ] {
        until_answer(&b1, name, address);
    }

    timed("a cut-off site leaves an unreachable address", || {
        switch.machine.run("ip link set port13 nomaster");
        until_answer(&b1, "www.lan", PARIS);
    });
    until_answer(&a1, "app.lan", BERLIN);
    guide.follow("## Try a failure", &machines);
    guide.end();
    let shown = b1.run("router-hosts failover show app.lan --consistency local -f table");
    assert!(shown.contains("decided by b1 alone"), "{shown}");
    let alone = serial(&b1);
    b1.run("kill -KILL $(cat /run/router-hosts.pid); rm /run/router-hosts.pid; systemctl restart router-hosts");
    b1.until("dig @127.0.0.1 -p 5300 +short www.lan >/run/first; test -s /run/first");
    assert_eq!(
        (b1.run("cat /run/first").trim(), serial(&b1)),
        (PARIS, alone)
    );

    timed("the site returns after the repair", || {
        switch.machine.run("ip link set port13 master lan");
        until_answer(&b1, "www.lan", BERLIN);
    });
    assert!(serial(&b1) > alone);
    a1.until("router-hosts log --failover | grep -q 'b1 decided alone for'");

    for machine in [&a1, &a2] {
        machine.run("ip link set eth0 down; kill -KILL $(cat /run/router-hosts.pid)");
    }
    until_answer(&b1, "www.lan", PARIS);
    timed("a site that is alone leaves a refused port", || {
        b1.run(&format!("kill $(cat /run/{SPARE}.pid)"));
        until_answer(&b1, "files.lan", PARIS);
    });
    until_answer(&b1, "app.lan", PARIS);
}
