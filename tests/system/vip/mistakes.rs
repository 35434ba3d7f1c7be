//! `vip add` beside other machines, and beside a VRRP group of the user.

use super::moves::{ADD, with_resolver};
use crate::dns_connect::OPENWRT;
use crate::support::namespaces::Machine;
use crate::support::{Switch, wait_for};

/// A group of the user with the id that `vip add 192.168.1.53` takes by default.
const OWN_GROUP: &str = "printf 'global_defs {\\nvrrp_version 3\\n}\\nvrrp_instance own {\\ninterface eth0
virtual_router_id 53\\nadvert_int 0.5\\nvirtual_ipaddress {\\n192.168.1.200/32\\n}\\n}\\n' >/tmp/own.conf
keepalived --dont-fork --vrrp --use-file /tmp/own.conf --pid /tmp/own.pid --vrrp_pid /tmp/vrrp.pid >/dev/null 2>&1 </dev/null &";

#[test]
fn mistakes_that_other_machines_show_are_refused_or_get_a_warning() {
    let switch = Switch::boot();
    switch.machine.needs(&["keepalived"]);
    let [first, second] = [11, 12].map(|number| with_resolver(&switch, number));
    let gateway = switch.add_machine(1);
    gateway.run(OWN_GROUP);
    gateway.until("ip -4 address show | grep -q 192.168.1.200");
    let foreign = "192.168.1.1 has another VRRP group with the id 53";
    first.fails(ADD, &[foreign, "--router-id N"]);

    let alone = first.run(&format!("{ADD} --router-id 7"));
    assert!(
        alone.contains("warning: this machine is no node"),
        "{alone}"
    );
    second.fails(ADD, &["is no node", "`join` on the others"]);

    first.run("router-hosts cluster init");
    let invitation = first.json("router-hosts cluster invite")["token"].to_string();
    second.run(&format!("router-hosts cluster join {invitation}"));
    second.until("router-hosts vip list -f table | grep 'n11.*holds'");
    second.fails(&format!("{ADD} --router-id 8"), &["--router-id 7"]);
    let typo = "router-hosts vip add 192.168.1.35 --no-service -f table";
    second.fails(typo, &["n11 has 192.168.1.53 in this", "--yes"]);
    let added = second.run(&format!("{typo} --yes"));
    assert!(!added.contains("Run the same command"), "{added}");

    second.run(
        "echo dhcp-range=192.168.1.100,192.168.1.150 >/etc/dnsmasq.d/mine.conf; systemctl restart dnsmasq",
    );
    let added = second.run(&format!("{ADD} --router-id 7 --ipv6 fd00::53 --no-service"));
    for text in [
        "n11 has no --ipv6",
        "eth0 has no address in the network of fd00::53",
        "dhcp-option=tag:eth0,option:dns-server,192.168.1.53",
    ] {
        assert!(added.contains(text), "{added}");
    }
}

#[test]
fn an_address_that_arrives_just_before_its_trial_is_tested_and_stays() {
    let switch = Switch::boot();
    switch.machine.needs(&["keepalived"]);
    let machine = with_resolver(&switch, 11);
    // This `ip` adds the address first, as a service would that has just started.
    machine.run(&format!(
        r#"mkdir /tmp/bin; ip=$(command -v ip)
        printf '#!/bin/sh\n[ "$2" != add ] || %s address add "$3" dev eth0\nexec %s "$@"\n' $ip $ip >/tmp/bin/ip
        chmod +x /tmp/bin/ip
        PATH=/tmp/bin:$PATH {ADD} --no-service
        ip -4 address show | grep 192.168.1.53"#
    ));
}

/// A node that holds the address.
fn holder(switch: &Switch) -> Machine {
    switch.machine.needs(&["keepalived", "nft"]);
    let machine = with_resolver(switch, 11);
    machine.run(&format!(
        "router-hosts cluster init --connect --entries leave; {ADD} --no-upstream-check"
    ));
    machine.until("router-hosts vip list -f table | grep 'n11.*holds'");
    machine
}

#[test]
fn an_access_point_is_offered_no_address() {
    let switch = Switch::boot();
    let first = holder(&switch);
    let access_point = switch.add_machine(12);
    access_point.run(OPENWRT);
    access_point.run("systemctl stop dnsmasq; rm /etc/init.d/dnsmasq");
    let invitation = first.json("router-hosts cluster invite")["token"].to_string();
    access_point.run(&format!(
        "router-hosts cluster join {invitation} --name hall --address 192.168.1.12 --connect --entries leave --take-over
        test ! -e /etc/router-hosts/vip.toml"
    ));
}

#[test]
fn a_machine_that_hears_no_vrrp_is_refused_and_such_a_holder_is_reported() {
    let switch = Switch::boot();
    let first = holder(&switch);
    let second = with_resolver(&switch, 12);
    let invitation = first.json("router-hosts cluster invite")["token"].to_string();
    second.run(&format!(
        "router-hosts cluster join {invitation}; router-hosts dns connect --apply --entries leave"
    ));
    let rule = "ufw allow to 224.0.0.18";

    second.run(DROP_VRRP);
    second.fails(ADD, &["hears no VRRP from the holder", rule]);
    second.fails(
        "router-hosts vip add 192.168.1.54",
        &["its firewall drops VRRP", rule],
    );
    second.run(&format!(
        "test ! -e /etc/router-hosts/vip.toml; nft flush ruleset; {ADD} --no-upstream-check"
    ));
    let until_outcome = |expected: &str| {
        wait_for("doctor judges the failure of the holder", || {
            let report = second.json("router-hosts doctor -f json || true");
            let failure = &report["failures"][0];
            if failure["name"] == "n11" && failure["dns"][0]["outcome"] == expected {
                return Ok(());
            }
            Err(report.to_string())
        });
    };
    until_outcome("continues");

    first.run(DROP_VRRP);
    second.until(&format!(
        "router-hosts status -f json | grep 'on n11, .*{rule}'"
    ));
    until_outcome("unknown");
    first.run("nft insert rule ip test input ip saddr 192.168.1.12 accept");
    until_outcome("continues");
}

const DROP_VRRP: &str = "nft 'table ip test { chain input { type filter hook input priority 0; iif eth0 ip protocol 112 drop; }; }'";
