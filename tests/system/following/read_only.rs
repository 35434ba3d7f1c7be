//! Which commands end read-only following, and what a machine with outdated entries does at a virtual IP.

use super::setup::{join, typed};
use super::{addresses, deploy, form, machine, until_addresses, until_problem, with_dnsmasq};
use crate::dns_connect::pihole;
use crate::support::Switch;
use crate::support::namespaces::Machine;

const VIP: &str = "192.168.1.53";

#[test]
fn a_first_run_allows_edits_and_a_later_one_only_with_its_option() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    form(&a, &[]);
    let follow = |flags: &str| a.json(&format!("router-hosts dns follow {flags}"));
    assert_eq!(follow("")["allows_edits"], true);
    assert!(allows_edits(&a));

    assert_eq!(
        follow("--entries read-only --if-not-exists")["changed"],
        true
    );
    assert_eq!(follow("--yes")["allows_edits"], false);
    let shown = typed(&a, "router-hosts dns follow", "");
    assert!(shown.contains("dns follow --entries follow"), "{shown}");
    assert!(!allows_edits(&a));

    assert_eq!(follow("--entries follow --if-not-exists")["changed"], true);
    assert_eq!(follow("--entries follow --if-not-exists")["changed"], false);
    assert_eq!(follow("")["allows_edits"], true);
    assert!(allows_edits(&a));

    follow("--off");
    assert!(!allows_edits(&a));
    let shown = typed(&a, "router-hosts dns follow", "\n");
    assert_eq!(shown.matches("[Y/n]").count(), 1, "{shown}");
    assert!(shown.contains("its old entry is disabled"), "{shown}");
    assert!(allows_edits(&a));
}

#[test]
fn a_repeated_setup_allows_edits_only_with_its_flag() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    typed(&a, "router-hosts init --entries read-only", "\n\n");
    assert!(!allows_edits(&a));
    let init = "router-hosts init --if-not-exists --entries follow";
    assert_eq!(a.json(init)["changed"], true);
    assert!(allows_edits(&a));
    assert_eq!(a.json(init)["changed"], false);
}

#[test]
fn the_virtual_ip_prefers_the_earlier_resolver_but_not_with_an_outdated_entry() {
    let switch = Switch::boot();
    let [a, b, c] =
        [("a", 11), ("b", 12), ("c", 13)].map(|(name, number)| with_dnsmasq(&switch, name, number));
    a.run("echo 10.0.0.6 radio.lan >/etc/fixed; mount -o bind,ro /etc/fixed /etc/fixed");
    deploy(&a, "host-record=nas.lan,10.0.0.7 addn-hosts=/etc/fixed");
    form(&b, &[&c]);
    let add = format!("router-hosts vip add {VIP} --no-upstream-check");
    let shown = typed(&b, &add, "");
    assert!(!shown.contains("prefers"), "{shown}");
    typed(&a, &join(&b, ""), "\n\n");
    until_holder(&a);

    // `vip add` says so, and stores no preference.
    let remove = format!("router-hosts vip remove {VIP} --force");
    let shown = typed(&a, &format!("{remove}; {add}"), "");
    assert!(shown.contains("prefers this machine"), "{shown}");
    a.run("grep 'prefer = false' /etc/router-hosts/vip.toml");
    until_holder(&a);

    // The machine returns after a deletion, and its job is late.
    b.until("router-hosts host get nas.lan | grep resolver:movable");
    a.pause_job();
    a.run("systemctl stop router-hosts");
    until_holder(&b);
    b.until("router-hosts host delete nas.lan --move");
    a.run("systemctl restart router-hosts");
    a.until("router-hosts host list >/run/hosts && grep radio.lan /run/hosts && ! grep nas.lan /run/hosts");
    a.run(&format!(
        "for second in $(seq 8); do ! ip -4 address | grep {VIP} || exit 1; sleep 1; done"
    ));
    assert_eq!(addresses(&a, "nas.lan"), "10.0.0.7");
    a.resume_job();
    until_holder(&a);
    assert_eq!(addresses(&a, "nas.lan"), "");

    // No job can edit this file.
    b.run("router-hosts host delete radio.lan --move");
    until_problem(&a, "FOLLOW_OUTDATED", "/etc/fixed");
    until_holder(&b);

    // The last machine holds the address, whatever its names are.
    b.run("systemctl stop router-hosts-vip; systemctl stop router-hosts");
    c.run("systemctl stop router-hosts");
    until_holder(&a);
    until_addresses(&a, "radio.lan", "10.0.0.6");
}

#[test]
fn the_virtual_ip_goes_to_the_pi_hole_and_not_to_a_replacement() {
    let switch = Switch::boot();
    let a = with_dnsmasq(&switch, "a", 11);
    let [b, c] = [("b", 12), ("c", 13)].map(|(name, number)| {
        let machine = machine(&switch, name, number);
        pihole::install(&machine, "");
        machine
    });
    form(&a, &[&b]);
    let add = format!("router-hosts vip add {VIP} --no-upstream-check");
    a.run(&add);
    until_holder(&a);
    b.run(&add);
    until_holder(&b);

    a.run(&format!("{add} --prefer"));
    until_holder(&a);
    a.run("systemctl stop router-hosts-vip");
    until_holder(&b);
    c.run(&format!("{} --connect", join(&b, "--replaces a")));
    c.until("grep -x 'rank = 220' /run/router-hosts-vip/findings.toml");
    b.until("grep -x 'rank = 224' /run/router-hosts-vip/findings.toml");
    until_holder(&b);
    c.run("grep 'prefer = false' /etc/router-hosts/vip.toml");
}

/// Whether the node has the key.
#[track_caller]
pub(super) fn allows_edits(machine: &Machine) -> bool {
    machine
        .run("cat /etc/router-hosts/node.toml")
        .contains("\nallow_edits = true")
}

#[track_caller]
fn until_holder(machine: &Machine) {
    machine.until(&format!("ip -4 address | grep {VIP}"));
}
