//! A home that has its own keepalived on two machines sets up router-hosts, and goes back.

use super::moves::{ADD, DEVICE, HOLDS, gap_until, with_resolver};
use crate::support::Switch;
use crate::support::namespaces::Machine;

const FILE: &str = "/etc/keepalived/keepalived.conf";
const HAS_ADDRESS: &str = "ip -4 address show | grep -q 192.168.1.53/";
const IS_ENABLED: &str = "systemctl is-enabled keepalived";
const RETURN: &str = "systemctl enable --now keepalived`";

#[test]
fn the_setup_replaces_keepalived_and_leaving_says_how_to_go_back() {
    there_and_back("/24");
}

/// Both programs then add and remove the same address.
#[test]
fn an_address_without_a_prefix_length_is_taken_over_and_given_back() {
    there_and_back("");
}

fn there_and_back(length: &str) {
    let switch = Switch::boot();
    let device = switch.add_machine(99);
    let [first, second] = [11, 12].map(|number| with_keepalived(&switch, number, length));
    first.until(HAS_ADDRESS);
    let settings = first.run(&format!("cat {FILE}"));
    device.run(DEVICE);
    gap_until(&device, 0);

    // The setup restarts the resolver, which is no part of the measured gaps.
    first.run("router-hosts init --connect --entries leave");
    let token = first.json("router-hosts invite")["token"].take();
    second.run(&format!(
        "router-hosts join {token} --connect --entries leave"
    ));
    gap_until(&device, 0);

    let (shown, succeeded) = first.type_in("router-hosts init --vip 192.168.1.53");
    assert!(succeeded, "{shown}");
    assert_eq!(
        shown.matches("Replace your keepalived?").count(),
        1,
        "{shown}"
    );
    assert!(shown.contains("Set up its other machines next"), "{shown}");
    first.until(HOLDS);
    first.until("router-hosts vip list | grep 192.168.1.53");

    // The device asks the second machine when that gives the address up. No announcement of the first one corrects that.
    second.until(HAS_ADDRESS);
    let [first_mac, second_mac] =
        [&first, &second].map(|machine| machine.run("ip -br link show eth0 | awk '{ printf $3 }'"));
    device.run(&format!(
        "nft 'table arp test {{ chain input {{ type filter hook input priority 0; ether saddr {first_mac} arp operation request arp saddr ip 192.168.1.53 drop; }}; }}'
        ip neigh replace 192.168.1.53 lladdr {second_mac} dev eth0 nud reachable"
    ));
    let added = second.run(ADD);
    assert!(added.contains("stopped and disabled"), "{added}");
    device.run("nft delete table arp test");
    let gap = gap_until(&device, 0);
    eprintln!("replacing keepalived on two machines: longest gap {gap:.2} s");
    assert!(gap < 2.0, "{gap}");
    for machine in [&first, &second] {
        machine.run(&format!("! {IS_ENABLED}"));
    }
    assert_eq!(first.run(&format!("cat {FILE}")), settings);
    first.until("router-hosts status -f table | grep '^192.168.1.53: n11 holds it; n12 stands by'");

    let removed = second.run("router-hosts vip remove 192.168.1.53 --force");
    assert!(removed.contains(RETURN), "{removed}");
    first.fails("router-hosts vip remove 192.168.1.53", &[RETURN]);
    first.run("systemctl enable --now keepalived");
    first.until("test -s /run/own.pid");
    first.run("router-hosts vip remove 192.168.1.53");
    first.until(HAS_ADDRESS);
    second.run("systemctl enable --now keepalived");
    let gap = gap_until(&device, 0);
    eprintln!("going back: longest gap {gap:.2} s");
    first.run(&format!(
        "{IS_ENABLED}; test ! -e /etc/router-hosts/vip.toml"
    ));
}

#[test]
fn a_keepalived_stays_after_a_refusal_and_returns_after_a_failure() {
    let switch = Switch::boot();
    let device = switch.add_machine(99);
    let machine = with_keepalived(&switch, 11, "/24");
    machine.until(HAS_ADDRESS);
    let is_untouched = format!("{HAS_ADDRESS}; {IS_ENABLED}; test ! -e /etc/router-hosts/vip.toml");

    let init = "router-hosts init --vip 192.168.1.53 --entries leave";
    for (line, words) in [
        (
            "notify_master /etc/dhcp-on",
            "`notify_master`, which would end",
        ),
        (
            "virtual_ipaddress { 192.168.1.80 }",
            "and also 192.168.1.80",
        ),
    ] {
        machine.run(&format!("echo '{line}' >>{FILE}"));
        machine.fails(init, &[words, FILE]);
        machine.run(&format!("sed -i '$d' {FILE}"));
    }
    machine.run(&format!("echo 'virtual_ipaddress {{ fd00::53 }}' >>{FILE}"));
    machine.fails(ADD, &["vip add 192.168.1.53 --ipv6 fd00::53`"]);
    machine.run(&format!("sed -i '$d' {FILE}"));
    let (shown, succeeded) = machine.type_keys(init, "n\n");
    assert!(
        !succeeded && shown.contains("nothing was changed"),
        "{shown}"
    );
    machine.run(&format!(
        "{is_untouched}; test ! -e /etc/router-hosts/node.toml"
    ));

    machine.run("echo data_dir >/run/router-hosts-vip-rejects");
    machine.fails(init, &["your keepalived is started again"]);
    machine.until(&is_untouched);

    machine.run("rm /run/router-hosts-vip-rejects");
    device.run(DEVICE);
    gap_until(&device, 0);
    machine.run(&format!("{init}; {HOLDS}"));
    let gap = gap_until(&device, 0);
    eprintln!("replacing keepalived on its only machine: longest gap {gap:.2} s");
    machine.fails("router-hosts cluster leave --yes", &[RETURN]);
    let left = machine.run("router-hosts cluster leave --yes --force");
    assert!(left.contains(RETURN), "{left}");
}

/// A machine with dnsmasq, and with keepalived as the usual guides have it. The lower number has the higher priority.
fn with_keepalived(switch: &Switch, number: u8, length: &str) -> Machine {
    let machine = with_resolver(switch, number);
    machine.needs(&["keepalived", "nft"]);
    let priority = 200 - number;
    machine.run(&format!(
        "mkdir -p /etc/keepalived; cat >{FILE} <<END
global_defs {{
  router_id n{number}
}}
vrrp_instance DNS {{
  state BACKUP
  interface eth0
  virtual_router_id 55
  priority {priority}
  advert_int 1
  authentication {{
    auth_type PASS
    auth_pass secret
  }}
  virtual_ipaddress {{
    192.168.1.53{length}
  }}
}}
END
        echo 'ExecStart=/usr/sbin/keepalived --dont-fork --pid /run/own.pid' >/etc/systemd/system/keepalived.service
        systemctl enable --now keepalived"
    ));
    machine
}
