//! `cluster leave` leaves the names in the resolver's own settings.

use super::moving_in::{answers, with_dnsmasq, with_unbound};
use super::{ADD, APPLY, INIT, LEASE, Machine, RESERVE, UNDO, has, serves_leases};

#[test]
fn dnsmasq_keeps_the_names_beside_its_own_static_lease() {
    let machine = with_dnsmasq("domain=lan expand-hosts dhcp-host=00:00:5e:00:53:01,192.168.1.7");
    add_names(&machine);
    machine.run(&format!(
        "{RESERVE}; router-hosts record add memo.lan TXT x; router-hosts host add nas 192.168.1.8 --wait=answering"
    ));

    start_asking(&machine);
    let said =
        machine.run(r"printf 'y\n' | script -qec 'router-hosts cluster leave -f table' /dev/null");
    has(
        &said,
        &["The names stay, without their tags", "no difference"],
    );
    assert!(!said.contains("short name"), "{said}");
    was_never_denied(&machine);
    has_names_after_restart(&machine, "dnsmasq");
    machine.run("dig @127.0.0.1 +short nas.lan | grep -x 192.168.1.8");
}

#[test]
fn unbound_keeps_the_names_and_the_report_has_the_answer_that_differs() {
    let machine = with_unbound("");
    machine.run(LEASE);
    add_names(&machine);
    serves_leases(&machine, "lan");
    start_asking(&machine);
    let left = machine.json(&format!("{LEAVE} -f json"));
    was_never_denied(&machine);
    // A redirect zone answers its own name, too.
    let differences = left["kept"]["differences"].as_array().unwrap();
    assert!(
        differences
            .iter()
            .any(|difference| difference["name"] == "apps.lan"),
        "{left}"
    );
    assert!(
        differences
            .iter()
            .any(|difference| difference["name"] == "laptop.lan"),
        "{left}"
    );
    has_names_after_restart(&machine, "unbound");
}

#[test]
fn one_of_two_nodes_hands_over_the_names_first_and_takes_them_back_if_it_stays() {
    let machine = with_second_node();

    // The cluster refuses to lose a voter, and the user does not insist.
    let settings = "grep -r '' /etc/hosts* /etc/dnsmasq* /etc/router-hosts/node.toml | grep -v '^/etc/hosts:#' | sort";
    let before = machine.run(settings);
    let said = machine.run(&format!(
        r#"{{ echo y; timeout 60 sh -c 'until grep -qs "all the same" /run/said; do sleep 0.2; done'; {settings} >/run/asked; echo n; }} |
        script -qefc 'router-hosts cluster leave -f table' /run/said || true"#
    ));
    has(&said, &["without attic", "not removed"]);
    assert_eq!(machine.run("cat /run/asked"), before);
    assert_eq!(machine.run(settings), before);

    // The node stays while the resolver cannot take the names.
    let file = "/etc/dnsmasq.d/local-names.conf";
    machine.run(&format!("touch {file}; mount --bind -o ro {file} {file}"));
    machine.fails(LEAVE, &[file]);
    machine.run(&format!("umount {file}; router-hosts host get tv.lan"));
    answers(&machine, "uncached.apps.lan", "192.168.1.9");

    start_asking(&machine);
    has(
        &machine.run(&format!("{LEAVE} -f table")),
        &["no difference"],
    );
    was_never_denied(&machine);
    has_names_after_restart(&machine, "dnsmasq");
}

#[test]
fn a_followed_node_that_stays_takes_its_kept_names_for_no_edit() {
    let machine = with_second_node();
    machine.run("router-hosts dns follow --entries follow");
    let rows = "router-hosts host list -f csv; router-hosts record list -f csv";
    let before = machine.run(rows);

    // Each restart of the resolver leaves the follower the time for several readings.
    machine.run(
        r#"mkdir /run/disk/slow; printf '#!/bin/sh\n%s "$@" || exit\n[ "$1" != restart ] || sleep 2\n' "$(command -v systemctl)" >/run/disk/slow/systemctl
        chmod +x /run/disk/slow/systemctl"#,
    );
    let said = machine.run(
        r#"{ echo y; timeout 60 sh -c 'until grep -qs "all the same" /run/said; do sleep 0.2; done'; echo n; } |
        PATH=/run/disk/slow:$PATH script -qefc 'router-hosts cluster leave -f table' /run/said || true"#,
    );
    has(&said, &["not removed"]);
    assert_eq!(machine.run(rows), before);

    machine.run("echo 192.168.1.30 typed.lan >>/etc/hosts; systemctl restart dnsmasq");
    machine.until("router-hosts host get typed.lan");
    machine.run("router-hosts host get tv.lan");
}

/// A machine with dnsmasq, the names, and the node cellar beside its own.
pub(super) fn with_second_node() -> Machine {
    let machine = with_dnsmasq("domain=lan");
    // A node with its data in memory gets no vote.
    machine.run("mount --bind /run/disk /var/lib");
    add_names(&machine);
    let invitation = machine.json("router-hosts cluster invite");
    machine.run(&format!(
        "cd /run/disk; router-hosts cluster join {} --name cellar --address 127.0.0.1:50062 --dir cellar --no-service
        setsid router-hosts serve --config cellar/node.toml >cellar.log 2>&1 </dev/null & echo $! >cellar.pid",
        invitation["token"]
    ));
    machine.until("router-hosts status | grep '\"voter\"'");
    machine
}

#[test]
fn kept_records_can_be_followed_and_edited_again() {
    let machine = with_dnsmasq("domain=lan");
    add_names(&machine);
    machine.run("router-hosts record add mail.example.com MX '10 tv.lan' --wait=answering");
    machine.run(&format!("{LEAVE}; {INIT} --connect"));
    answers(&machine, "mail.example.com MX", "10 tv.lan.");
    machine.until("router-hosts record update '*.apps.lan' A 192.168.1.19 --move");
    answers(&machine, "wiki.apps.lan", "192.168.1.19");
    // Some versions of dnsmasq would prefer this rule to the one that leads to the node.
    machine.until(
        r"grep -x '#server=/\*.apps.lan/ # router-hosts [0-9]*: .*' /etc/dnsmasq.d/local-names.conf",
    );
}

#[test]
fn a_cname_into_a_wildcard_is_kept_as_a_host() {
    let machine = with_dnsmasq("domain=lan local=/lan/");
    add_names(&machine);
    machine.run("router-hosts record add git.lan CNAME git.apps.lan --wait=answering");
    machine.run(LEAVE);
    answers(&machine, "git.lan", "192.168.1.9");
    let kept = machine.run("grep ^address= /etc/dnsmasq.d/local-names.conf");
    assert_eq!(kept, "address=/*.apps.lan/192.168.1.9\n");
}

#[test]
fn nothing_is_deleted_until_the_resolver_has_the_names() {
    let machine = with_dnsmasq("domain=lan");
    add_names(&machine);
    let file = "/etc/dnsmasq.d/local-names.conf";
    machine.run(&format!("touch {file}; mount --bind -o ro {file} {file}"));
    machine.fails(LEAVE, &[file, "--drop-names"]);
    machine.run(&format!(
        "test -d /var/lib/router-hosts/raft; test ! -e /etc/hosts.local-names; umount {file}; systemctl stop router-hosts"
    ));

    // The data of a stopped node has the names, too.
    has(
        &machine.run(&format!("{LEAVE} -f table")),
        &["The resolver keeps the names", "not compared"],
    );
    has_names_after_restart(&machine, "dnsmasq");
}

#[test]
fn a_node_without_a_quorum_leaves_the_names_to_a_stopped_resolver() {
    let machine = with_second_node();
    machine.run("kill -9 $(cat /run/disk/cellar.pid); systemctl stop dnsmasq");
    machine.run(&format!("{LEAVE} --force"));
    has_names_after_restart(&machine, "dnsmasq");
}

#[test]
fn a_disconnection_lists_the_names_that_the_resolver_loses() {
    let machine = with_unbound("");
    add_names(&machine);
    has(&machine.run(UNDO), &["has lost", "tv.lan", "apps.lan"]);
}

#[test]
fn kept_names_leave_a_public_domain_local() {
    for machine in [
        with_dnsmasq("local=/home.example.com/"),
        with_unbound("local-zone: home.example.com. static"),
    ] {
        machine.run(&format!(
        "{INIT} --connect --entries leave; router-hosts host add nas.home.example.com 192.168.1.8 --wait=answering; {LEAVE}"
    ));
        answers(&machine, "nas.home.example.com", "192.168.1.8");
        answers(&machine, "below.nas.home.example.com", "NXDOMAIN");
    }
}

/// Starts a device that asks for a host and a wildcard all the time.
fn start_asking(machine: &Machine) {
    machine.run(
        "(until [ -e /run/done ]; do dig @127.0.0.1 +tries=1 +time=1 tv.lan wiki.apps.lan || true; done) >/run/asked 2>&1 &",
    );
    machine.until("grep -q NOERROR /run/asked");
}

/// A query that is lost during a restart has no status, and does not count.
#[track_caller]
fn was_never_denied(machine: &Machine) {
    let codes = machine.run("touch /run/done; grep -o 'status: [A-Z]*' /run/asked | sort -u");
    assert_eq!(codes, "status: NOERROR\n");
}

fn add_names(machine: &Machine) {
    machine.run(&format!(
        "{INIT}; {ADD}
        router-hosts record add films.lan CNAME tv.lan
        router-hosts record add '*.apps.lan' A 192.168.1.9
        {APPLY}"
    ));
    machine.until("dig @127.0.0.1 +short wiki.apps.lan | grep -x 192.168.1.9");
}

#[track_caller]
fn has_names_after_restart(machine: &Machine, service: &str) {
    machine.run(&format!(
        "test ! -e /etc/router-hosts/node.toml; systemctl restart {service}"
    ));
    for (name, address) in [
        ("tv.lan", "192.168.1.7"),
        ("films.lan", "192.168.1.7"),
        ("wiki.apps.lan", "192.168.1.9"),
    ] {
        machine.until(&format!("dig @127.0.0.1 +short {name} | grep -x {address}"));
    }
}

const LEAVE: &str = "router-hosts cluster leave --yes";

#[test]
fn unbound_warns_of_what_a_public_domain_loses_and_keeps_own_data_below_its_wildcard() {
    let machine = with_unbound("local-data: \"own.example.com. A 10.0.0.1\"");
    machine.run(&format!(
        "{INIT} --connect --entries leave; router-hosts host add nas.home.com 10.0.0.9"
    ));
    for (domain, is_hidden) in [
        ("example.com", true),
        ("nas.home.com", false),
        ("apps.lan", false),
    ] {
        let said = machine.run(&format!("router-hosts record add '*.{domain}' A 10.0.0.9"));
        assert_eq!(said.contains("itself from"), is_hidden, "{said}");
    }

    // The sample of the domain is one of the two records that Unbound answers.
    let imported = machine.json(
        r"printf '%s.home.com. 60 IN CNAME %s.com.\n' a nas.home b elsewhere c nas.home >/run/home.zone
        router-hosts import /run/home.zone -f json --wait",
    );
    has(&imported["resolver_warnings"].to_string(), &["b.home.com"]);

    machine.run(&format!("{LEAVE}; systemctl restart unbound"));
    answers(&machine, "own.example.com", "10.0.0.1");
    answers(&machine, "any.example.com", "10.0.0.9");
}
