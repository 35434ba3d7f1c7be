//! What `import` says about the old entries follows from the state of the cluster, and has no false or repeated warning.

use super::moving_in::{OWN, answers, with_dnsmasq, with_unbound};
use super::{INIT, Machine, has};
use serde_json::json;

/// Imports `file` twice, with another change in between. Each import must name these lines for deletion.
#[track_caller]
fn each_import_names(machine: &Machine, file: &str, lines: &[u32]) {
    for round in 1..=2 {
        let imported = machine.json(&format!("router-hosts import {file} -f json --wait"));
        assert_eq!(
            imported["cleanup"]["delete_lines"],
            json!(lines),
            "import {round}: {imported}"
        );
        machine.run(&format!(
            "router-hosts host add h{round}.lan 10.0.1.{round}"
        ));
    }
}

#[test]
fn a_second_import_keeps_a_host_outside_the_zones() {
    let machine = with_unbound(r#"local-data: "nas.home. A 10.0.0.8""#);
    machine.run(&format!(
        "{INIT}; router-hosts dns connect other --apply --entries leave"
    ));
    each_import_names(&machine, OWN, &[]);
    let said = machine
        .run("echo 10.0.0.8 nas.home >/tmp/custom.list; router-hosts import /tmp/custom.list");
    has(&said, &["delete nothing from"]);
}

#[test]
fn each_import_replaces_a_redirect_zone() {
    let machine = with_unbound(
        "local-zone: \"apps.example.com.\" redirect\nlocal-data: \"apps.example.com. A 10.0.0.9\"",
    );
    machine.run(&format!("{INIT} --connect --entries leave"));
    each_import_names(&machine, OWN, &[2, 3]);
}

#[test]
fn after_the_advice_a_renamed_host_ends_and_its_wildcard_needs_no_node() {
    for (entries, advice, steps, renewal) in [
        (
            "address=/ha.lan/10.0.0.9",
            "To keep it up to date, run `router-hosts dns follow`",
            "router-hosts dns follow
            until router-hosts host get ha.lan | grep resolver:movable; do sleep 0.1; done",
            // The job renews the fallback line.
            "true",
        ),
        (
            "host-record=ha.lan,10.0.0.9 'address=/*.ha.lan/10.0.0.9'",
            "run `router-hosts dns connect --apply` there after the deletion",
            "sed -i 3,4d /etc/dnsmasq.conf; systemctl restart dnsmasq; router-hosts dns connect --apply --entries leave",
            "router-hosts dns connect --apply --entries leave",
        ),
    ] {
        let machine = with_dnsmasq(entries);
        machine.run(&format!("{INIT} --connect --entries leave"));
        has(
            &machine.run("router-hosts import /etc/dnsmasq.conf -f table --wait"),
            &[advice],
        );
        machine.run(steps);
        machine.run("systemctl stop router-hosts");
        answers(&machine, "x.ha.lan", "10.0.0.9");
        machine.run("systemctl restart router-hosts");
        machine.until("router-hosts host get ha.lan");

        // A wildcard is renamed with its host.
        machine.run("router-hosts host rename ha.lan hass.lan --move --wait");
        answers(&machine, "hass.lan", "10.0.0.9");
        machine.until(r#"test -z "$(dig @127.0.0.1 +short ha.lan)""#);
        machine.run(renewal);
        machine.run("systemctl stop router-hosts");
        answers(&machine, "x.hass.lan", "10.0.0.9");
    }
}

#[test]
fn a_second_import_keeps_a_cname_without_a_target() {
    let machine = with_dnsmasq("host-record=tv.lan,10.0.0.7 cname=files.lan,nas.lan");
    machine.run(&format!("{INIT} --connect --entries leave"));
    each_import_names(&machine, "/etc/dnsmasq.conf", &[3]);
}

#[test]
fn an_old_entry_in_a_public_domain_causes_no_warning() {
    let machine = with_dnsmasq("host-record=nas.example.com,10.0.0.8");
    machine.run(&format!(
        "/run/mock -C /dev/null -x /run/mock6.pid -u nobody -Rh -p 5354 -A /com/198.18.0.1 -A /com/2001:2::1 --local=/com/
        sed -i s/5353/5354/ /etc/dnsmasq.conf; systemctl restart dnsmasq; {INIT} --connect --entries leave"
    ));
    // Hooks rest after the first change, which delays the reload for the import.
    let said = machine.run("router-hosts host add tv.lan 10.0.0.7 --wait; router-hosts import /etc/dnsmasq.conf -f table");
    assert!(!said.contains("warning"), "{said}");

    // The public IPv6 address ends with the new host, so there is nothing to warn of.
    let said = machine.run("echo 10.0.0.9 example.com | router-hosts import - -f table");
    assert!(!said.contains("warning"), "{said}");
    machine.until("test \"$(dig +short @127.0.0.1 example.com A example.com AAAA)\" = 10.0.0.9");
}

#[test]
fn equal_warnings_are_one_line_and_a_plain_file_gets_no_advice_to_delete() {
    let machine = Machine::boot();
    machine.run(&format!(
        "{INIT}; echo 127.0.0.1 localhost >/tmp/names
        for n in 1 2 3 4; do echo 10.0.0.$n h$n.local; done >>/tmp/names"
    ));
    let tried = machine.json("router-hosts import /tmp/names --dry-run -f json");
    assert_eq!(tried["warnings"].as_array().unwrap().len(), 5, "{tried}");
    let said = machine.run("router-hosts import /tmp/names -f table");
    has(&said, &["(and 3 more like it: lines 3-5)", "`localhost`"]);
    assert_eq!(said.matches("warning: ").count(), 1, "{said}");
    assert!(!said.contains("delete"), "{said}");
}
