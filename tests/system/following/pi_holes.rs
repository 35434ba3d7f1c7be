//! Two Pi-holes with consent: a CNAME or static lease lives in the page in which it was typed last.

use super::{machine, until_addresses};
use crate::dns_connect::pihole;
use crate::support::Switch;
use crate::support::namespaces::Machine;

const CNAMES: &str = "dns.cnameRecords";
const LEASES: &str = "dhcp.hosts";

#[test]
fn a_cname_that_is_typed_on_the_other_pi_hole_changes_on_both() {
    let switch = Switch::boot();
    let a = with_pihole(&switch, "a", 11, &set(CNAMES, &["plex.lan,proxy.lan"]));
    let b = with_pihole(&switch, "b", 12, "");
    form(&a, &b);
    until_addresses(&b, "plex.lan", "10.0.0.22");

    b.run(&set(CNAMES, &["plex.lan,nas.lan"]));
    until_list(&a, CNAMES, "");
    for machine in [&a, &b] {
        until_addresses(machine, "plex.lan", "10.0.0.21");
    }

    // The name lives on b now.
    b.run(&set(CNAMES, &[]));
    for machine in [&a, &b] {
        until_addresses(machine, "plex.lan nas.lan", "10.0.0.21");
    }
}

#[test]
fn the_copies_of_a_sync_revive_no_cname() {
    let switch = Switch::boot();
    let cnames = set(CNAMES, &["plex.lan,proxy.lan", "files.lan,proxy.lan"]);
    let a = with_pihole(&switch, "a", 11, &cnames);
    let b = with_pihole(&switch, "b", 12, &cnames);
    let printed = form(&a, &b);
    assert!(
        printed.contains("SYNC_CONFIG_DNS_EXCLUDE=hosts,cnameRecords"),
        "{printed}"
    );

    a.run(&set(CNAMES, &["files.lan,nas.lan"]));
    until_list(&b, CNAMES, "");
    for machine in [&a, &b] {
        until_addresses(machine, "plex.lan files.lan", "10.0.0.21");
    }
    until_list(&a, CNAMES, "files.lan,nas.lan");
}

#[test]
fn a_second_dhcp_server_starts_without_its_old_static_leases() {
    let switch = Switch::boot();
    let tv = "00:00:5e:00:53:01,192.168.1.20,tv";
    let leases = set(LEASES, &[tv, "00:00:5e:00:53:02,192.168.1.21,radio"]);
    let dhcp = "pihole-FTL --config dhcp.active true";
    let a = with_pihole(&switch, "a", 11, &format!("{leases}; {dhcp}"));
    let b = with_pihole(&switch, "b", 12, &leases);
    form(&a, &b);
    let moved = tv.replace(".20", ".30");
    a.run(&set(LEASES, &[&moved]));
    until_addresses(&b, "tv.lan radio.lan", "192.168.1.30");

    b.run(dhcp);
    until_list(&b, LEASES, "");
    until_list(&a, LEASES, &moved);
    until_addresses(&b, "tv.lan radio.lan", "192.168.1.30");
    b.until("grep -r 53:01,192.168.1.30 /etc/router-hosts-reservations");
}

/// A Pi-hole with two hosts, which has started after these commands.
fn with_pihole(switch: &Switch, name: &str, number: u8, commands: &str) -> Machine {
    let machine = machine(switch, name, number);
    let hosts = set("dns.hosts", &["10.0.0.21 nas.lan", "10.0.0.22 proxy.lan"]);
    pihole::install(&machine, &format!("{hosts}\n{commands}"));
    machine
}

/// Returns what the second machine has printed.
fn form(first: &Machine, second: &Machine) -> String {
    let token = first.json("router-hosts init --entries follow")["next"]["token"].take();
    second.run(&format!(
        "router-hosts join {token} --entries follow -f table 2>&1"
    ))
}

/// The command that replaces a list, as Pi-hole's page or a sync does.
fn set(key: &str, items: &[&str]) -> String {
    format!("pihole-FTL --config {key} '{items:?}'")
}

#[track_caller]
fn until_list(machine: &Machine, key: &str, items: &str) {
    machine.until(&format!(
        "pihole-FTL --config {key} | grep -Fx '[ {items} ]'"
    ));
}
