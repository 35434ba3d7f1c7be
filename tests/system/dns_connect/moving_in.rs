//! A resolver that has names of its own is connected, and its user imports and deletes them.

use super::{APPLY, FILES, INIT, LEASE, Machine, SECOND_FILE, UNDO, has};
use test_support::script;

pub(super) const OWN: &str = "/etc/unbound/unbound.conf.d/zz.conf";

/// An upstream server that gives each name below `com` one address, and denies all others. Its name hides it from the program.
const UPSTREAM: &str = "ln -s $(command -v dnsmasq) /run/mock
    /run/mock -C /dev/null -x /run/mock.pid -u nobody -Rh -p 5353 -A /com/198.18.0.1 --local=/com/ -A '/#/' --local-ttl=600";

/// A machine whose Unbound has the control socket of Debian, and reads `lines` after the file of `dns connect`.
pub(super) fn with_unbound(lines: &str) -> Machine {
    let machine = Machine::boot();
    machine.needs(&["unbound"]);
    machine.run(&format!(
        r#"{UPSTREAM}
rm -rf /etc/unbound
mkdir -p /etc/unbound/unbound.conf.d /var/lib/unbound
chown unbound /var/lib/unbound
cat >/etc/unbound/unbound.conf <<'END'
include-toplevel: "/etc/unbound/unbound.conf.d/*.conf"
server:
    do-ip6: no
    do-not-query-localhost: no
remote-control:
    control-enable: yes
    control-interface: /run/unbound.ctl
forward-zone:
    name: "."
    forward-addr: 127.0.0.1@5353
END
cat >{OWN} <<'END'
server:
{lines}
END
systemctl restart unbound"#
    ));
    machine
}

/// A machine whose dnsmasq has these lines from line 3 on.
pub(super) fn with_dnsmasq(lines: &str) -> Machine {
    let machine = Machine::boot();
    machine.run(&format!(
        "{UPSTREAM}; printf '%s\\n' no-resolv 'server=127.0.0.1#5353' {lines} >/etc/dnsmasq.conf; systemctl restart dnsmasq"
    ));
    machine
}

/// Waits until the resolver gives this data, or else this response code.
#[track_caller]
pub(super) fn answers(machine: &Machine, query: &str, expected: &str) {
    machine.until(&format!(
        r#"got=$(dig @127.0.0.1 +short {query} | sort | xargs)
        got=${{got:-$(dig @127.0.0.1 {query} | sed -n 's/.*status: \([A-Z]*\).*/\1/p')}}
        echo "$got"; [ "$got" = '{expected}' ]"#
    ));
}

/// Waits until the status has these words, and returns it.
#[track_caller]
pub(super) fn status_with(machine: &Machine, words: &str) -> serde_json::Value {
    machine.until(&format!(
        "router-hosts status -f json | tee /run/status.json >&2; grep -qF '{words}' /run/status.json"
    ));
    machine.json("cat /run/status.json")
}

/// Waits until no problem is about the resolver. The machine has no disk, which stays a problem.
#[track_caller]
pub(super) fn has_no_problem(machine: &Machine) {
    machine.until(&script::lacks(
        "router-hosts status -f json",
        "-E 'NAMES_|RESOLVER_|STEP_MISSING'",
    ));
}

/// Imports `file`, deletes the lines that the import names, and restarts the resolver. Returns those lines.
fn move_in(machine: &Machine, file: &str, service: &str) -> String {
    let imported = machine.json(&format!("router-hosts import {file} -f json --wait"));
    let lines = imported["cleanup"]["delete_lines"].as_array().unwrap();
    let script = String::from_iter(lines.iter().map(|line| format!("{line}d;")));
    machine.run(&format!(
        "sed -i '{script}' {file}; systemctl restart {service}"
    ));
    script
}

#[test]
fn unbound_keeps_the_names_of_its_upstream_router_unless_the_user_names_the_zone() {
    let machine = with_unbound("");
    let shown = machine.run(&format!(
        "/run/mock -C /dev/null -x /run/router.pid -u nobody -Rh -p 5354 -A '/#/' \
            --host-record=router.lan,127.0.0.1 --host-record=tv.lan,10.0.0.99
        sed -i s/@5353/@5354/ /etc/unbound/unbound.conf; systemctl restart unbound
        {INIT} --connect --entries leave
        router-hosts host add nas.lan 10.0.0.8; router-hosts record add '*.apps.lan' A 10.0.0.9
        router-hosts record add www.lan CNAME example.com; {APPLY}"
    ));
    has(&shown, &["The name apps.lan no longer goes"]);
    answers(&machine, "nas.lan", "10.0.0.8");
    answers(&machine, "wiki.apps.lan", "10.0.0.9");
    answers(&machine, "tv.lan", "10.0.0.99");

    let shown = machine.run(&format!("{APPLY} --zone lan"));
    has(&shown, &["The zone lan hides the names"]);
    answers(&machine, "tv.lan", "NXDOMAIN");
}

#[test]
fn unbound_keeps_each_answer_after_its_entries_are_deleted() {
    let machine = with_unbound(
        r#"local-data: "nas.home.example.com. A 192.168.1.7"
local-data-ptr: "192.168.1.7 nas.home.example.com"
local-zone: "lan." static
local-data: "tv.lan. A 192.168.1.8"
local-data: "x.lan. NS ns1.x.lan."
local-data: "x.lan. A 192.168.1.10"
local-data: 'tv.lan. TXT "a b"'
local-data: "cam A 192.168.1.9"
local-data: "pi.home.arpa. AAAA fd00::9""#,
    );
    machine.run(&format!("{LEASE}\n{INIT} --connect --entries leave"));
    assert_eq!(move_in(&machine, OWN, "unbound"), "2d;3d;5d;7d;8d;9d;10d;");
    let has_all = || {
        for (query, expected) in [
            ("nas.home.example.com", "192.168.1.7"),
            ("nas.home.example.com AAAA", "NOERROR"),
            ("www.example.com", "198.18.0.1"),
            ("-x 192.168.1.7", "nas.home.example.com."),
            ("-x 192.168.1.99", "NXDOMAIN"),
            ("tv.lan", "192.168.1.8"),
            ("tv.lan TXT", "a b"),
            ("x.lan", "192.168.1.10"),
            ("x.lan NS", "ns1.x.lan."),
            ("cam", "192.168.1.9"),
            ("pi.home.arpa AAAA", "fd00::9"),
            ("laptop.lan", "192.168.1.120"),
            ("-x 192.168.1.120", "laptop.lan."),
        ] {
            answers(&machine, query, expected);
        }
    };
    has_all();
    has_no_problem(&machine);
    machine.run("systemctl stop router-hosts; systemctl restart unbound");
    has_all();

    // A change keeps the user's record of another type, and a deletion gives the name back.
    machine.run("systemctl restart router-hosts");
    machine.until("router-hosts host update x.lan --ip 192.168.1.11 --wait=answering");
    answers(&machine, "x.lan", "192.168.1.11");
    answers(&machine, "x.lan NS", "ns1.x.lan.");
    answers(&machine, "-x 192.168.1.10", "NXDOMAIN");
    machine.run("router-hosts host delete nas.home.example.com --wait=answering");
    answers(&machine, "nas.home.example.com", "198.18.0.1");
    machine.run(&format!(
        "{UNDO}; test -z \"$(find /etc/unbound -name '*router-hosts*')\""
    ));
    answers(&machine, "tv.lan", "NXDOMAIN");
}

#[test]
fn a_static_zone_of_unbound_stays_closed() {
    let machine = with_unbound(
        r#"local-zone: "home.example.com." static
local-data: "nas.home.example.com. A 192.168.1.7""#,
    );
    machine.run(&format!("{INIT} --connect --entries leave"));
    assert_eq!(move_in(&machine, OWN, "unbound"), "3d;");
    answers(&machine, "nas.home.example.com", "192.168.1.7");
    answers(&machine, "x.nas.home.example.com", "NXDOMAIN");
    answers(&machine, "home.example.com", "NOERROR");
    machine
        .until("router-hosts host update nas.home.example.com --ip 192.168.1.8 --wait=answering");
    answers(&machine, "nas.home.example.com", "192.168.1.8");
    machine.run("router-hosts host delete nas.home.example.com --wait=answering");
    answers(&machine, "nas.home.example.com", "NXDOMAIN");
}

#[test]
fn a_static_zone_within_a_transferred_one_gets_wildcards_and_cnames() {
    let machine = with_unbound(r#"local-zone: "home.lan." static"#);
    machine.run(&format!(
        "{INIT} --connect --entries leave
        grep -q 'name: \"lan.\"' /etc/unbound/unbound.conf.d/router-hosts-connect.conf
        router-hosts host add nas.home.lan 192.168.1.7
        router-hosts record add '*.apps.home.lan' A 192.168.1.9
        router-hosts record add www.home.lan CNAME nas.home.lan --wait=answering"
    ));
    answers(&machine, "wiki.apps.home.lan", "192.168.1.9");
    answers(&machine, "www.home.lan", "192.168.1.7");
    has_no_problem(&machine);

    machine.run("router-hosts record delete '*.apps.home.lan' A --wait=answering");
    answers(&machine, "wiki.apps.home.lan", "NXDOMAIN");
}

#[test]
fn each_cname_whose_target_has_not_moved_in_is_kept_and_reported() {
    let names = ('a'..='f').map(|it| format!("cname={it}.lan,nas.lan"));
    let machine = with_dnsmasq(&format!(
        "{} cname=z.lan,tv.lan",
        Vec::from_iter(names).join(" ")
    ));
    machine.run(&format!(
        "printf '10.0.0.5 nas.lan\\n10.0.0.6 tv.lan\\n' >>/etc/hosts; {INIT} --connect --entries leave"
    ));
    assert_eq!(move_in(&machine, "/etc/dnsmasq.conf", "dnsmasq"), "");

    machine.run("sed -i /^cname=/d /etc/dnsmasq.conf; systemctl restart dnsmasq");
    status_with(&machine, "add tv.lan as a host");
    for name in 'a'..='f' {
        status_with(&machine, &format!("\"name\": \"{name}.lan\""));
    }
    machine.run("router-hosts import /etc/hosts");
    has_no_problem(&machine);
    machine.until("dig @127.0.0.1 +short z.lan | tee /dev/stderr | grep -x 10.0.0.6");
}

#[test]
fn the_printed_commands_take_the_wildcard_of_an_address_line_along() {
    let machine = with_dnsmasq("address=/nas.lan/10.0.0.5");
    machine.run(&format!("{INIT} --connect --entries leave"));
    move_in(&machine, "/etc/dnsmasq.conf", "dnsmasq");
    let change_host = |change: &str| {
        machine.run(&format!(
            "router-hosts host {change} -f table 2>&1 | grep -o 'router-hosts record [^`]*' | sh -e"
        ));
    };
    change_host("update nas.lan --ip 10.0.0.7");
    answers(&machine, "x.nas.lan", "10.0.0.7");
    status_with(&machine, "otherwise give the entry the address 10.0.0.7");

    machine.run("sed -i s/10.0.0.5/10.0.0.8/ /etc/dnsmasq.conf; systemctl restart dnsmasq");
    status_with(&machine, "dnsmasq.conf:3 (address=/nas.lan/10.0.0.8)");
    machine.run("grep -o 'router-hosts [a-z]* update [^`]*' /run/status.json | sort -u | sh -e");
    answers(&machine, "nas.lan x.nas.lan", "10.0.0.8 10.0.0.8");
    machine.until(&script::lacks(
        "router-hosts status -f json",
        "ADDRESS_LINE_IGNORED",
    ));

    change_host("delete nas.lan");
    status_with(&machine, "dnsmasq.conf:3: address=/nas.lan/10.0.0.8");
    machine.run("sed -i 3d /etc/dnsmasq.conf; systemctl restart dnsmasq");
    answers(&machine, "x.nas.lan", "NXDOMAIN");
}

#[test]
fn a_dnsmasq_without_the_address_line_answers_its_wildcard_while_the_node_is_stopped() {
    let machine = with_dnsmasq("");
    machine.run(&format!(
        "{INIT}; {APPLY}; router-hosts record add '*.nas.lan' A 10.0.0.5 --wait=published"
    ));
    let doctor = "{ router-hosts doctor -f json || true; }";
    machine.until(&format!(
        "{doctor} | grep -F 'no current fallback line for *.nas.lan'"
    ));
    machine.run(APPLY);
    machine.until(&script::lacks(doctor, "nas.lan"));
    machine.run("systemctl stop router-hosts");
    answers(&machine, "x.nas.lan", "10.0.0.5");
    answers(&machine, "x.nas.lan AAAA", "NOERROR");

    machine.run("systemctl restart router-hosts");
    machine.until("router-hosts record add '*.nas.lan' A 10.0.0.7");
    answers(&machine, "x.nas.lan", "10.0.0.5 10.0.0.7");
    machine.until(&format!(
        "{doctor} | grep -F 'no current fallback line for *.nas.lan'"
    ));
    machine.until(&script::lacks(
        "router-hosts status -f json",
        "ADDRESS_LINE_IGNORED",
    ));
    machine.run(APPLY);
    machine.until(&script::lacks(doctor, "nas.lan"));

    machine
        .run("for ip in 10.0.0.5 10.0.0.7; do router-hosts record delete '*.nas.lan' A $ip; done");
    answers(&machine, "x.nas.lan", "NXDOMAIN");
    status_with(&machine, "outdated fallback line for *.nas.lan");
    machine.run(APPLY);
    has_no_problem(&machine);
}

#[test]
fn a_followed_cname_is_answered_after_a_boot_without_the_node() {
    let machine = with_dnsmasq("");
    machine.run(&format!(
        r#"{INIT}; {APPLY}; router-hosts host add nas.lan 10.0.0.5
        router-hosts record add files.lan CNAME nas.lan --tag applied-by:resolver=router.gw --wait=published
        systemctl stop router-hosts; rm {SECOND_FILE}; systemctl restart dnsmasq"#
    ));
    answers(&machine, "files.lan", "10.0.0.5");
    answers(&machine, "-x 10.0.0.5", "nas.lan.");
}

#[test]
fn a_zone_that_unbound_reads_beside_an_older_file_of_the_node_keeps_its_type() {
    let machine = with_unbound("");
    machine.run(&format!(
        r#"{INIT} --connect --entries leave
        router-hosts host add apps.example.com 10.0.0.5 --alias nas.example.com --wait=answering
        systemctl stop router-hosts
        echo 'server: local-zone: "apps.example.com" redirect
            local-zone: "nas.example.com" static' >/etc/unbound/unbound.conf.d/local.conf
        systemctl restart unbound"#
    ));
    answers(&machine, "x.apps.example.com", "198.18.0.1");
    machine.run("systemctl restart router-hosts");
    answers(&machine, "x.apps.example.com", "10.0.0.5");
    answers(&machine, "x.nas.example.com", "NXDOMAIN");
}

#[test]
fn a_change_costs_unbound_neither_a_query_nor_its_cache() {
    let machine = with_unbound("");
    machine.run(&format!(
        r#"seq 100000 | sed 's/.*/local-zone: "ad&.example.com." always_nxdomain/' >>{OWN}
        systemctl restart unbound; {INIT} --connect --entries leave
        router-hosts host add nas.example.com 10.0.0.5 --wait=answering"#
    ));
    // Only the cache has this answer from now on.
    machine.run("dig @127.0.0.1 cached.example.com; kill $(cat /run/mock.pid)");
    let missed = machine.run(
        r#"(until [ -e /run/done ]; do
            for query in cached.example.com nas.example.com; do
                dig @127.0.0.1 +short +tries=1 $query | grep -qE '^(198.18.0.1|10.0.0.5)$' || echo "$query"
            done
        done) &
        for n in 1 2 3 4 5; do
            router-hosts host add ad$n.lab.example.com 10.0.1.$n --wait=answering
            router-hosts host update ad$n.lab.example.com --ip 10.0.2.$n --wait=answering
        done >/run/changes 2>&1
        touch /run/done; wait"#,
    );
    assert_eq!(missed, "");
    answers(&machine, "ad5.lab.example.com", "10.0.2.5");
    answers(&machine, "ad5.example.com", "NXDOMAIN");
}

#[test]
fn the_file_of_the_node_never_keeps_unbound_from_starting() {
    let machine = with_unbound(
        r#"local-zone: "apps.example.com." redirect
local-data: "apps.example.com. A 10.0.0.9"
local-zone: "alias.example.com." redirect
local-data: "alias.example.com. CNAME www.example.com.""#,
    );
    machine.run(&format!(
        "{INIT} --connect --entries leave
        router-hosts host add git.apps.example.com 10.0.0.5 --wait=answering
        router-hosts host add alias.example.com 10.0.0.6"
    ));
    answers(&machine, "git.apps.example.com", "10.0.0.5");
    let status = status_with(&machine, "NAMES_MISSING");
    has(
        &status.to_string(),
        &[&format!("{OWN}:5"), "delete that line"],
    );
    machine.run("systemctl stop router-hosts; systemctl restart unbound");
    answers(&machine, "git.apps.example.com", "10.0.0.5");
    answers(&machine, "wiki.apps.example.com", "10.0.0.9");
    machine.run(&format!(
        "systemctl restart router-hosts; sed -i 4,5d {OWN}; systemctl restart unbound"
    ));
    answers(&machine, "alias.example.com", "10.0.0.6");
    has_no_problem(&machine);
    machine.run(
        "systemctl stop router-hosts; rm -r /etc/unbound/router-hosts; systemctl restart unbound",
    );
    answers(&machine, "git.apps.example.com", "10.0.0.9");
}

#[test]
fn a_public_wildcard_of_unbound_moves_in_and_needs_a_zone_only_beside_another_address() {
    let machine = with_unbound(
        "local-zone: \"apps.example.com.\" redirect\nlocal-data: \"apps.example.com. A 10.0.0.9\"",
    );
    machine.run(&format!("{INIT} --connect --entries leave"));
    move_in(&machine, OWN, "unbound");
    machine.run(&format!(
        "test $(grep -c ^local- {OWN}) = 0
        router-hosts host add git.apps.example.com 10.0.0.5 --wait=answering
        router-hosts record add code.example.com CNAME git.apps.example.com --wait=answering
        router-hosts host update git.apps.example.com --ip 10.0.0.6 --wait=answering"
    ));
    has_no_problem(&machine);

    // Unbound would not start with such a line in a zone of the type `redirect`.
    machine.run(&format!(
        "systemctl stop router-hosts; echo 'local-data: \"own.apps.example.com. A 10.0.0.7\"' >>{OWN}; systemctl restart unbound"
    ));
    answers(&machine, "wiki.apps.example.com", "10.0.0.9");
    answers(&machine, "code.example.com", "10.0.0.6");
    answers(&machine, "_acme-challenge.apps.example.com", "198.18.0.1");
    machine.run("systemctl restart router-hosts");
    answers(&machine, "own.apps.example.com", "10.0.0.7");

    let remedy = "dns connect --apply --zone apps.example.com";
    // A wildcard with the address of its host would follow it.
    machine.run("router-hosts record update '*.apps.example.com' 10.0.0.10");
    let updated = machine.run("router-hosts host update apps.example.com --ip 10.0.0.8");
    has(&updated, &["give both the same addresses", remedy]);
    status_with(&machine, remedy);
    machine.run(&format!("router-hosts {remedy}"));
    answers(&machine, "apps.example.com", "10.0.0.8");
    answers(&machine, "wiki.apps.example.com", "10.0.0.10");
    answers(&machine, "www.example.com", "198.18.0.1");
    has_no_problem(&machine);
}

#[test]
fn an_unbound_that_an_earlier_version_has_connected_stays_as_it_is_until_the_next_connect() {
    let machine = with_unbound("");
    machine.run(&format!(
        r"{INIT} --connect --entries leave; systemctl stop router-hosts
        sed -i '/^\[unbound\]/,/^control/d; /^\[resolver\]/,/^kind/d' /etc/router-hosts/node.toml
        sed -i /^include/d /etc/unbound/unbound.conf.d/router-hosts-connect.conf
        rm -r /etc/unbound/router-hosts; systemctl restart unbound; systemctl restart router-hosts"
    ));
    let before = machine.run(FILES);
    machine.until("router-hosts host add tv.lan 10.0.0.6 --wait=answering");
    let added = machine.run("router-hosts host add nas.example.com 10.0.0.5");
    has(
        &added,
        &[
            "the resolver of attic does not get nas.example.com",
            "dns connect --apply",
        ],
    );
    status_with(&machine, "STEP_MISSING");
    status_with(&machine, "the answer for nas.example.com differs");
    assert_eq!(machine.run(FILES), before);
    machine.run(APPLY);
    answers(&machine, "nas.example.com", "10.0.0.5");
    has_no_problem(&machine);
}

#[test]
fn connecting_keeps_the_empty_answer_of_an_address_line() {
    let machine = with_dnsmasq("address=/nuc.lan/192.168.1.29");
    has(
        &machine.run(&format!("{INIT} --connect --entries leave")),
        &[
            "Unknown names in lan still go",
            "import that line",
            "nuc.lan",
        ],
    );
    answers(&machine, "nuc.lan AAAA", "NOERROR");
    // The user may still ask for the domain.
    has(
        &machine.run(&format!("{APPLY} --local lan")),
        &["local=/lan/"],
    );
    answers(&machine, "nuc.lan", "192.168.1.29");
    machine.run(&format!("{UNDO}; {APPLY}"));
    answers(&machine, "nuc.lan AAAA", "NOERROR");
    assert_eq!(move_in(&machine, "/etc/dnsmasq.conf", "dnsmasq"), "");
    machine.run("sed -i /^address=/d /etc/dnsmasq.conf; systemctl restart dnsmasq");
    has(&machine.run(APPLY), &["local=/lan/"]);
    answers(&machine, "nuc.lan AAAA", "NOERROR");
    answers(&machine, "below.nuc.lan", "192.168.1.29");
}

#[test]
fn an_own_entry_of_dnsmasq_is_named_at_the_change_and_in_the_status() {
    let machine =
        with_dnsmasq("host-record=nas.lan,192.168.1.5 dhcp-host=02:00:00:00:00:01,attic,127.0.0.1");
    machine.run(&format!("{INIT} --connect --entries leave"));
    let imported = machine.run("router-hosts import /etc/dnsmasq.conf -f table --wait");
    has(
        &imported,
        &[
            "Keep line 4: the machine of a node",
            "delete line 3 of /etc/dnsmasq.conf",
        ],
    );
    assert!(
        !imported.contains("server=") && !imported.contains("PROBLEM"),
        "{imported}"
    );
    let entry = "own entry in /etc/dnsmasq.conf:3";
    machine.until("router-hosts status -f table | grep -qw right");
    has(
        &machine.run("sleep 3; router-hosts host update nas.lan --ip 192.168.1.6"),
        &[entry],
    );
    let status = status_with(&machine, entry);
    assert!(!status.to_string().contains("RESOLVER_WRONG"), "{status}");
    has(
        &machine.run("router-hosts host delete nas.lan"),
        &["nas.lan has another answer", entry],
    );
}

#[test]
fn a_name_that_a_restart_takes_away_is_a_problem() {
    let machine = with_dnsmasq("txt-record=old.lan,a");
    machine.run(&format!(
        "{INIT} --connect --entries leave; router-hosts import /etc/dnsmasq.conf
        router-hosts record add new.lan TXT b; router-hosts host add tv.lan 10.0.0.6 --wait=answering"
    ));
    has_no_problem(&machine);
    machine.run("sed -i '3s|.*|server=/old.lan/127.0.0.1#5353|' /etc/dnsmasq.conf; systemctl restart dnsmasq");
    let status = status_with(&machine, "NAMES_MISSING");
    assert_eq!(status["verdict"], "degraded");
    has(
        &status.to_string(),
        &["does not answer old.lan", "/etc/dnsmasq.conf:3"],
    );
    machine.run("sed -i 3d /etc/dnsmasq.conf; systemctl restart dnsmasq");
    has_no_problem(&machine);
}

#[test]
fn an_own_unbound_conf_has_the_include_until_the_undo() {
    let machine = with_unbound("");
    let main = "/etc/unbound/unbound.conf";
    let before = machine.run(&format!(
        "sed -i /^include/d {main}; echo unused, and no setting >{OWN}; systemctl restart unbound; cat {main}"
    ));
    let said = machine.run(&format!(
        "{INIT} --connect --entries leave; router-hosts host add nas.example.com 10.0.0.5 --wait=answering"
    ));
    let line = machine.run(&format!(
        "grep -A1 '^# Added by router-hosts' {main} | grep ^include"
    ));
    let note = [line.trim(), "Keep it"];
    has(&said, &note);
    answers(&machine, "nas.example.com", "10.0.0.5");
    super::serves_wildcards(&machine);
    has(&machine.run(APPLY), &["No step is missing."]);
    has_no_problem(&machine);

    // The line does no harm without its file.
    machine.run("mv /etc/unbound/unbound.conf.d /run/away; unbound-checkconf; mv /run/away /etc/unbound/unbound.conf.d");
    machine.run("router-hosts dns connect --undo");
    assert_eq!(machine.run(&format!("cat {main}")), before);

    machine.run(&format!(
        r#"printf 'server:\nlocal-data: "tv.lan. A 10.0.0.7"\n' >>{main}; systemctl restart unbound"#
    ));
    has(&machine.run(APPLY), &note);
}
