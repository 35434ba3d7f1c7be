//! A node beside Pi-hole. The header of the stand-in `pihole-FTL` says what it copies.

use std::time::Instant;
use std::{env, fs};

use test_support::needs;

use super::{
    ADD, APPLY, FILES, INIT, IS_RESERVED, LEASE, Machine, RESERVE, UNDO, UPSTREAM, follows_changes,
    has, serves_leases, serves_wildcards,
};

const STATUS: &str = "router-hosts cluster status -f table";
const PID: &str = "/run/pihole-FTL.pid";
const ANSWERS: &str = "dig @127.0.0.1 +short +time=1 +tries=1 pi.hole | grep -x 127.0.0.1";
const LINES: &str = "pihole-FTL --config misc.dnsmasq_lines";
const FILE: &str = "/etc/pihole/lines.router-hosts";

/// The queries that a node may send at once after a quiet time.
const BURST: u64 = 60;

/// The machine `attic`, on which Pi-hole has started once after these commands.
fn with_pihole(commands: &str) -> Machine {
    let machine = Machine::boot();
    machine.run("hostname attic");
    install(&machine, commands);
    machine
}

/// Installs Pi-hole, and starts it after these commands.
pub(crate) fn install(machine: &Machine, commands: &str) {
    machine.needs(&["/usr/bin/python3"]);
    let shared = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    fs::copy(
        needs::path_of("dnsmasq-newest"),
        shared.path().join("engine"),
    )
    .unwrap();
    fs::write(shared.path().join("FTL"), include_str!("pihole-FTL")).unwrap();
    let shared_name = shared.path().file_name().unwrap().display();
    machine.run(&format!(
        "echo pihole:x:4321:4321::/:/bin/false >>/etc/passwd; echo pihole:x:4321: >>/etc/group
        chmod 755 /etc; echo 0 >/proc/sys/net/ipv4/ip_unprivileged_port_start
        install -d -o pihole -g pihole /etc/pihole /var/lib/pihole
        install -D /run/shared/{shared_name}/engine /run/pihole/engine
        install /run/shared/{shared_name}/FTL /run/tools/pihole-FTL
        {commands}
        systemctl restart pihole-FTL"
    ));
    machine.until(ANSWERS);
    machine.restarts();
}

/// A Pi-hole with a connected node that has one host.
fn connected() -> Machine {
    let machine = with_pihole("");
    // With its data in memory, a node is never healthy.
    machine.run("mkdir /var/lib/router-hosts; mount --bind /run/disk /var/lib/router-hosts");
    machine.run(&format!("{INIT}; {ADD}; {APPLY}"));
    machine
}

#[test]
fn a_pi_hole_gets_the_line_for_reservations_before_it_serves_dhcp() {
    let machine = connected();
    let has_line = format!("grep dhcp-hostsfile=/etc/router-hosts-reservations {FILE}");
    machine.run(&format!("{has_line}; {RESERVE}"));
    machine.until(IS_RESERVED);
    machine.run(&format!(
        "{UNDO}; test ! -e /etc/router-hosts-reservations; ! {has_line}"
    ));
}

#[test]
fn pi_hole_restarts_itself_and_keeps_the_lines_of_its_user() {
    let machine = with_pihole(&format!(r#"{LINES} '["no-negcache"]'"#));
    // Pi-hole answers its own name with the address of the interface.
    machine.run(&format!(
        "{LEASE}\n{INIT}; {ADD}; router-hosts host add attic.lan 192.168.1.2 --wait"
    ));
    // The next start takes this permission from all other users.
    assert_eq!(machine.run("stat -c %a /etc/pihole/dhcp.leases"), "644\n");
    machine.run(UNDO);

    let read_only = |from: bool| {
        format!(
            "sed -i 's/readOnly = {from}/readOnly = {}/' /etc/pihole/pihole.toml",
            !from
        )
    };
    let before = machine.run(&format!("{}; {FILES}", read_only(false)));
    machine.fails(
        APPLY,
        &["in read-only mode", "the earlier settings are restored"],
    );
    assert_eq!(
        machine.run(&format!("{}; {FILES}", read_only(true))),
        before
    );

    machine.restarts();
    has(
        &machine.run(APPLY),
        &[
            "Restarted Pi-hole and router-hosts.",
            "answers tv.lan with",
            "other records resolve at",
        ],
    );
    // A restart by systemd could come while Pi-hole restarts itself, and loses SIGTERM.
    assert_eq!(machine.restarts(), "router-hosts");
    has(&machine.run(APPLY), &["No step is missing."]);
    assert_eq!(
        machine.run(LINES),
        "[ no-negcache, conf-dir=/etc/pihole,*.router-hosts ]\n"
    );
    serves_leases(&machine, "lan");
    serves_wildcards(&machine);
    follows_changes(&machine);

    machine.run(&read_only(false));
    machine.fails(UNDO, &["in read-only mode"]);
    machine.run(&format!("{}; {UNDO}", read_only(true)));
    assert_eq!(machine.restarts(), "router-hosts");
    assert_eq!(machine.run(LINES), "[ no-negcache ]\n");
    has(&machine.run("dig @127.0.0.1 wiki.apps.lan"), &["NXDOMAIN"]);
}

#[test]
fn a_read_only_pi_hole_keeps_its_fixed_upstream_server() {
    let machine = connected();
    machine.run(UPSTREAM);
    machine.until("dig @127.0.0.2 +tries=1 +time=1 a.example.com | grep NOERROR");
    machine.run(&format!(
        "{APPLY} --upstream 127.0.0.2; pihole-FTL --config misc.readOnly true"
    ));
    for commands in [UNDO.to_owned(), format!("{APPLY}; {UNDO}")] {
        has(&machine.run(&commands), &["keeps server=127.0.0.2"]);
        machine.run(&format!(
            "test ! -e {FILE}; dig @127.0.0.1 a.example.com | grep NOERROR"
        ));
    }
}

#[test]
fn the_hook_ends_no_pi_hole_that_starts_and_no_other_process() {
    let machine = connected();
    let hook_has_run = |words: &str| {
        machine.until(&format!(
            "router-hosts cluster status -f json | tr -d ' \n' | grep '{}'",
            words.replace(' ', "")
        ));
    };
    machine.run("systemctl stop pihole-FTL; router-hosts host add a.lan 192.168.1.21");
    hook_has_run("last output: pihole-FTL is stopped\"");
    machine.run(&format!(
        "sleep 1000 >/dev/null 2>&1 & printf $! >{PID}; router-hosts host add b.lan 192.168.1.22"
    ));
    hook_has_run("last output: pihole-FTL is stopped, or");
    machine.run(&format!("kill $(cat {PID}); rm {PID}"));

    let start = || {
        machine.run("touch /run/pihole-delay; systemctl restart pihole-FTL");
        machine.until(&format!("test -s {PID}"));
    };
    // A plain signal ends it.
    start();
    machine.run(&format!("kill -HUP $(cat {PID})"));
    machine.until(&format!("test ! -e /proc/$(cat {PID})/fd/0"));
    machine.run(&format!("rm {PID}"));
    start();
    machine.run("router-hosts host add c.lan 192.168.1.23");
    hook_has_run("\"result\":\"succeeded\"");
    machine.run("rm /run/pihole-delay");
    machine.until("dig @127.0.0.1 +short c.lan | grep -x 192.168.1.23");
    follows_changes(&machine);
}

#[test]
fn records_pass_the_local_domain_and_the_validation_of_pi_hole() {
    let settings = format!(
        r#"touch /etc/adblock; {LINES} '["servers-file=/etc/adblock"]'; pihole-FTL --config dns.dnssec true"#
    );
    let machine = with_pihole(&settings);
    machine.run(&format!("{INIT}; {ADD}"));
    has(
        &machine.run(&format!("{APPLY} --zone lan")),
        &[
            "trust-anchor=lan,",
            "server=/*.lan/127.0.0.1#5300",
            "other records resolve at",
        ],
    );
    has(&machine.run(APPLY), &["No step is missing."]);
    serves_wildcards(&machine);
    machine.run("router-hosts record add '*.films.lan' CNAME tv.lan --wait; router-hosts record add note.lan TXT hello --wait");
    for _ in 0..2 {
        assert_eq!(
            machine.run("dig @127.0.0.1 +short a.films.lan note.lan TXT"),
            "tv.lan.\n192.168.1.7\n\"hello\"\n"
        );
    }

    // The rule of earlier versions, over which `local=/lan/` wins.
    machine.run(&format!(
        r#"{LINES} '["servers-file=/etc/adblock", "server=/lan/127.0.0.1#5300"]'
        sed -i '/^# Added.*server=/d' /etc/router-hosts/node.toml"#
    ));
    machine.until("dig @127.0.0.1 +time=1 +tries=1 wiki.apps.lan | grep NXDOMAIN");
    machine.run(&format!(
        "{APPLY}; dig @127.0.0.1 +short wiki.apps.lan | grep -x 10.0.0.9"
    ));
}

#[test]
fn the_status_names_what_pi_hole_answers_otherwise() {
    let machine = connected();
    let add = |host: &str| format!("router-hosts host add {host} --wait=answering");
    // Its own names have the address of the interface.
    machine.run(&format!(
        "{}; {}",
        add("attic.lan 192.168.1.2"),
        add("nas.lan 192.168.1.8")
    ));
    assert_eq!(
        machine.json("router-hosts cluster status")["verdict"],
        "healthy"
    );
    assert!(!machine.run("cat /var/lib/pihole/queries").contains("attic"));

    // It warns of an answer without RA.
    serves_wildcards(&machine);
    let log = machine.run("cat /var/lib/pihole/log");
    assert!(
        log.contains("using nameserver 127.0.0.1#5300") && !log.contains("recursive"),
        "{log}"
    );

    machine.run("echo ads.example.com >/etc/pihole/blocked; router-hosts host add ads.example.com 192.168.1.9");
    machine.until(&format!(
        "{STATUS} | tr -s '\n ' ' ' | grep 'ads.example.com.*allowlist'"
    ));
    machine.run(&add("printer.lan 192.168.1.10"));
    machine.run("router-hosts host delete ads.example.com");
    machine.until(&format!("{STATUS} | grep ^healthy"));

    // As after an import of the settings of another Pi-hole.
    machine.run(&format!("{LINES} '[]'"));
    machine.until(&format!("{STATUS} | grep 'path: port'"));
    has(&machine.run(APPLY), &["other records resolve at"]);
    machine.until(&format!("{STATUS} | grep ^healthy"));
}

#[test]
fn the_check_stays_below_the_rate_limit_of_pi_hole_and_names_a_refusal() {
    let machine = connected();
    let began = Instant::now();
    let asked = machine.run(
        r"before=$(wc -l </var/lib/pihole/queries)
        for change in $(seq 60); do
            for host in 1 2 3 4; do echo 10.0.$change.$host h$change-$host.lan; done >/run/four.hosts
            router-hosts host import /run/four.hosts >/dev/null 2>&1
        done
        echo $(($(wc -l </var/lib/pihole/queries) - before))",
    );
    // A slow machine only raises this bound.
    let most = BURST + 5 * (began.elapsed().as_secs() + 1);
    assert!(
        (1..=most).contains(&asked.trim().parse().unwrap()),
        "{asked} of {most}"
    );

    machine.until(&format!(
        "seq 1001 | sed 's/.*/pi.hole/' | dig @127.0.0.1 -f - >/dev/null
        router-hosts host add n$$.lan 192.168.1.8; {STATUS} | grep REFUSED"
    ));
}

#[test]
fn pi_hole_has_no_line_of_a_removed_package() {
    let machine = connected();
    let lines = machine.run(LINES);
    super::removal::debian(&machine, "remove");
    assert!(!machine.run(LINES).contains("router-hosts"));
    machine.until("dig @127.0.0.1 +short tv.lan | grep -x 192.168.1.7");
    super::removal::debian(&machine, "configure");
    assert_eq!(machine.run(LINES), lines);
    // `systemctl restart` returns before the node has opened its port.
    machine.until("router-hosts host list");
    serves_wildcards(&machine);
}

#[test]
fn the_rate_limit_for_loopback_is_no_wrong_answer() {
    let machine = with_pihole("ip address add 192.168.1.11/32 dev lo");
    machine.run(&format!(
        "router-hosts cluster init --name attic --address 192.168.1.11 --connect --entries leave; {ADD}"
    ));
    machine.run("seq 1001 | sed 's/.*/pi.hole/' | dig @127.0.0.1 -f - >/dev/null; dig @127.0.0.1 pi.hole | grep REFUSED");
    machine.run("router-hosts host add nas.lan 192.168.1.8 --wait=answering --timeout 10s");
}

#[test]
fn synced_lines_of_an_earlier_version_are_converted_or_else_restored() {
    let machine = connected();
    let new = machine.run(LINES);
    let old = machine.run(&format!(
        r#"touch /run/before; {LINES} '["servers-file=/etc/dnsmasq.router-hosts", "addn-hosts=/run/router-hosts-leases/hosts"]'"#
    ));
    machine.until(&format!(
        "test -s {PID} -a {PID} -nt /run/before; {ANSWERS}"
    ));
    serves_wildcards(&machine);

    machine.run("echo tv.lan >/etc/pihole/blocked");
    machine.fails(APPLY, &["the earlier settings are restored"]);
    assert_eq!(machine.run(LINES), old);

    machine.run("rm /etc/pihole/blocked");
    has(&machine.run(APPLY), &["other records resolve at"]);
    assert_eq!(machine.run(LINES), new);
    machine.run(&format!("{UNDO}; test ! -e /etc/pihole/router-hosts"));
}

#[test]
fn the_links_of_version_0_7_are_converted_and_a_later_line_is_checked() {
    let machine = connected();
    let state = format!("{LINES}; cat {FILE}");
    let converted = machine.run(&state);
    machine.run(&format!(
        r#"rm {FILE}; mkdir /etc/pihole/router-hosts; cd /etc/pihole/router-hosts; touch /run/before
        ln -s /dev/null hosts; ln -s /etc/dnsmasq.router-hosts servers; ln -s /run/router-hosts-leases/hosts leases
        set -- addn-hosts=$PWD/hosts servers-file=$PWD/servers addn-hosts=$PWD/leases
        sed -i '/^# Added to/d' /etc/router-hosts/node.toml
        for line; do sed -i "/^# END router-hosts dns/i # Added to misc.dnsmasq_lines of Pi-hole: $line" /etc/router-hosts/node.toml; done
        {LINES} "$(printf '["%s","%s","%s"]' "$@")""#
    ));
    machine.until(&format!(
        "test -s {PID} -a {PID} -nt /run/before; {ANSWERS}"
    ));
    serves_wildcards(&machine);
    has(
        &machine.run(&format!("{APPLY} 2>&1")),
        &["other records resolve at", "If you sync Pi-holes"],
    );
    let fallback = "address=/*.apps.lan/fallback.router-hosts.invalid/10.0.0.9\n";
    let with_wildcard = machine.run(&state);
    assert_eq!(with_wildcard.replace(fallback, ""), converted);

    let local = format!("{APPLY} --local example.org");
    machine.restarts();
    machine.run("echo nonsense >/etc/pihole/other.router-hosts");
    machine.fails(
        &local,
        &["dnsmasq-test", "the earlier settings are restored"],
    );
    assert_eq!(machine.run(&state), with_wildcard);
    assert_eq!(machine.restarts(), "");

    machine.run(&format!(
        "rm /etc/pihole/other.router-hosts; {local}; dig @127.0.0.1 example.org | grep NXDOMAIN"
    ));
}
