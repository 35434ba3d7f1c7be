//! Two Pi-holes: a CNAME or static lease lives in the page in which it was typed last.

use super::{machine, until_addresses};
use crate::dns_connect::pihole;
use crate::support::Switch;
use crate::support::namespaces::Machine;

const CNAMES: &str = "dns.cnameRecords";
const LEASES: &str = "dhcp.hosts";
const DHCP: &str = "pihole-FTL --config dhcp.active true";
const SETTINGS: &str = "/etc/pihole/pihole.toml";
const LOADED_ROWS: &str = "/etc/pihole/hosts/custom.list";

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
    let a = with_pihole(&switch, "a", 11, &format!("{leases}; {DHCP}"));
    let b = with_pihole(&switch, "b", 12, &leases);
    form(&a, &b);
    let moved = tv.replace(".20", ".30");
    a.run(&set(LEASES, &[&moved]));
    until_addresses(&b, "tv.lan radio.lan", "192.168.1.30");

    b.run(DHCP);
    until_list(&b, LEASES, "");
    until_list(&a, LEASES, &moved);
    until_addresses(&b, "tv.lan radio.lan", "192.168.1.30");
    b.until("grep -r 53:01,192.168.1.30 /etc/router-hosts-reservations");
}

#[test]
fn a_record_and_a_static_lease_of_one_name_outlast_each_other() {
    let switch = Switch::boot();
    let lease = "00:00:5e:00:53:01,192.168.1.20,cam";
    let record = set("dns.hosts", &["192.168.1.20 cam.lan"]);
    let both = format!("{record}; {}; {DHCP}", set(LEASES, &[lease]));
    let a = with_pihole(&switch, "a", 11, &both);
    let b = with_pihole(&switch, "b", 12, "");
    form(&a, &b);
    let has_lease = "router-hosts host get cam.lan -f json | grep 00:00:5e:00:53:01";
    let has_record = format!("grep cam.lan {LOADED_ROWS}");
    b.until(has_lease);
    until_lists_are_loaded(&[&a, &b], "first.lan");
    a.run(&has_record);
    b.run(&has_record);

    a.run(&set(LEASES, &[]));
    b.until("router-hosts host get cam.lan -f json >/run/cam && ! grep 00:00:5e:00:53:01 /run/cam");
    until_lists_are_loaded(&[&a, &b], "second.lan");
    a.run(&has_record);
    b.run(&has_record);

    a.run(&set(LEASES, &[lease]));
    b.until(has_lease);
    b.run(&format!("{has_record}; sed -i /cam.lan/d {SETTINGS}"));
    a.until(&format!("! {has_record}"));
    until_list(&a, LEASES, lease);
    until_addresses(&b, "cam.lan", "192.168.1.20");
}

#[test]
fn an_earlier_target_or_address_can_be_typed_again() {
    let switch = Switch::boot();
    let cname = set(CNAMES, &["plex.lan,proxy.lan"]);
    let lease = set(LEASES, &["00:00:5e:00:53:01,192.168.1.20,tv"]);
    let a = with_pihole(&switch, "a", 11, &format!("{cname}; {lease}; {DHCP}"));
    let b = with_pihole(&switch, "b", 12, "");
    form(&a, &b);
    until_addresses(&b, "plex.lan", "10.0.0.22");

    b.run(&set(CNAMES, &["plex.lan,nas.lan"]));
    until_list(&a, CNAMES, "");
    until_lists_are_loaded(&[&a, &b], "first.lan");
    until_forgotten(&a, "plex.lan");
    a.run(&cname);
    until_list(&b, CNAMES, "");
    until_addresses(&b, "plex.lan", "10.0.0.22");

    // The further name of the host follows its lease.
    b.run("router-hosts host update tv.lan --ip 192.168.1.30 --add-alias films.lan --move");
    until_list(&a, LEASES, "");
    until_lists_are_loaded(&[&a, &b], "second.lan");
    until_forgotten(&a, "tv");
    a.run(&lease);
    until_addresses(&b, "tv.lan", "192.168.1.20");
    until_addresses(&b, "films.lan", "192.168.1.20");
}

#[test]
fn a_restore_takes_back_own_edits_and_deletes_no_name() {
    let switch = Switch::boot();
    let a = with_pihole(&switch, "a", 11, &set(CNAMES, &["files.lan,proxy.lan"]));
    let b = with_pihole(&switch, "b", 12, "");
    form(&a, &b);
    b.run(&set(CNAMES, &["plex.lan,proxy.lan"]));
    until_addresses(&a, "plex.lan", "10.0.0.22");
    until_lists_are_loaded(&[&a, &b], "first.lan");
    let backup = a.run(&format!("cat {SETTINGS}"));

    a.run(&set(CNAMES, &["files.lan,nas.lan", "plex.lan,nas.lan"]));
    until_list(&b, CNAMES, "");
    until_addresses(&b, "files.lan", "10.0.0.21");
    // This renews the marker sooner than a quiet minute does.
    until_lists_are_loaded(&[&a, &b], "second.lan");

    replace_settings(&a, &backup);
    until_addresses(&b, "files.lan", "10.0.0.22");
    for machine in [&a, &b] {
        until_addresses(machine, "plex.lan", "10.0.0.21");
    }
}

#[test]
fn a_sync_deletes_no_cname_that_was_typed_on_the_replica() {
    let switch = Switch::boot();
    let a = with_pihole(&switch, "a", 11, &set(CNAMES, &["files.lan,proxy.lan"]));
    let b = with_pihole(&switch, "b", 12, "");
    form(&a, &b);
    until_lists_are_loaded(&[&a, &b], "first.lan");
    b.run(&set(CNAMES, &["plex.lan,nas.lan"]));
    until_addresses(&a, "plex.lan", "10.0.0.21");

    let marker = a.run(&format!("grep shared-by {LOADED_ROWS}"));
    replace_settings(&b, &a.run(&format!("cat {SETTINGS}")));
    // The node replaces the marker when the follower has finished with the sync.
    b.until(&format!("! grep -F '{}' {SETTINGS}", marker.trim()));
    until_lists_are_loaded(&[&a, &b], "second.lan");
    until_list(&b, CNAMES, "files.lan,proxy.lan");
    for machine in [&a, &b] {
        until_addresses(machine, "plex.lan", "10.0.0.21");
    }
}

/// Adds a host, and waits until each Pi-hole has loaded a list with it, and so with all earlier changes.
#[track_caller]
fn until_lists_are_loaded(machines: &[&Machine], new_name: &str) {
    machines[0].run(&format!("router-hosts host add {new_name} 10.0.0.99"));
    for machine in machines {
        machine.until(&format!("grep -F {new_name} {LOADED_ROWS}"));
    }
}

/// Replaces all settings at once, as a restore or a sync does.
fn replace_settings(machine: &Machine, text: &str) {
    machine.run(&format!(
        "cp -p {SETTINGS} {SETTINGS}.copy; cat >{SETTINGS}.copy <<'END'\n{text}\nEND
        mv {SETTINGS}.copy {SETTINGS}"
    ));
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

/// Waits for the 2 s after which a missing entry has left. No person types it again sooner.
#[track_caller]
fn until_forgotten(machine: &Machine, name: &str) {
    machine.until(&format!(
        "grep -L '\"{name} ' /var/lib/router-hosts/FOLLOWING/*.json | grep json"
    ));
}
