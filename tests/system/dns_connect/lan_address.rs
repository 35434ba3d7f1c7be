//! Resolvers that listen only at some addresses of their machine. A device in another network namespace judges.

use super::moving_in::{OWN, has_no_problem, status_with, with_dnsmasq, with_unbound};
use super::{ADD, APPLY, Machine, has};

const INIT: &str = "router-hosts cluster init --name attic --address 10.1.0.1:50051 --connect --entries leave -f table";
const ALLOW: &str = "access-control: 10.1.0.0/24 allow";
const DIG: &str = "ip netns exec device dig @10.1.0.1 +time=10 +tries=1";
const WORKS: &str = "DNS works at 10.1.0.1 for local names: attic answers.";
const PROMISE: &str = "devices that ask this machine";

const LAN: &str = "ip netns add device
    ip link add eth0 type veth peer name eth0 netns device
    ip addr add 10.1.0.1/24 dev eth0; ip link set eth0 up
    ip -n device addr add 10.1.0.9/24 dev eth0; ip -n device link set eth0 up";

fn unbound_in_lan(lines: &str) -> Machine {
    let machine = with_unbound("");
    machine.run(LAN);
    add_to_unbound(&machine, lines);
    machine
}

fn add_to_unbound(machine: &Machine, lines: &str) {
    machine.run(&format!(
        "echo '{lines}' >>{OWN}; systemctl restart unbound"
    ));
}

#[track_caller]
fn device_gets(machine: &Machine, name: &str, address: &str) {
    machine.until(&format!("{DIG} +short {name} | grep -x {address}"));
}

/// Waits for the problem with this code, and returns the lines of settings that its remedy quotes.
#[track_caller]
fn printed_lines(machine: &Machine, code: &str) -> String {
    let status = status_with(machine, code);
    assert_ne!(status["dns"]["state"], "works", "{status}");
    assert_ne!(status["nodes"][0]["resolver"]["state"], "right", "{status}");
    let mut problems = status["problems"].as_array().unwrap().iter();
    let remedy = problems.find(|problem| problem["code"] == code).unwrap()["remedy"].to_string();
    let quoted = remedy.split('`').skip(1).step_by(2);
    Vec::from_iter(quoted.filter(|line| !line.ends_with(':'))).join("\n")
}

#[track_caller]
fn works(machine: &Machine) {
    device_gets(machine, "tv.lan", "192.168.1.7");
    status_with(machine, WORKS);
    has_no_problem(machine);
}

#[test]
fn a_closed_unbound_stays_closed_until_its_user_adds_the_printed_lines() {
    for (settings, code, device_sees) in [
        ("", "RESOLVER_LOOPBACK_ONLY", "connection refused"),
        (
            "interface: 0.0.0.0",
            "RESOLVER_LAN_UNCONFIRMED",
            "status: REFUSED",
        ),
    ] {
        let machine = unbound_in_lan(settings);
        // A duplicate IPv6 address stays unusable, and must not change the diagnosis.
        machine.run(
            "ip -n device addr add fd00::1/64 dev eth0 nodad; ip addr add fd00::1/64 dev eth0",
        );
        let printed = machine.run(&format!("{INIT}; {ADD}"));
        assert!(
            printed.contains(ALLOW) && !printed.contains(PROMISE),
            "{printed}"
        );
        let lines = printed_lines(&machine, code);
        has(
            &machine.run(&format!("{DIG} tv.lan || true")),
            &[device_sees],
        );

        add_to_unbound(&machine, &lines);
        works(&machine);
    }
}

#[test]
fn an_unbound_without_loopback_gets_its_zone_and_each_change() {
    for interface in ["10.1.0.1", "eth0"] {
        let machine = unbound_in_lan(&format!("interface: {interface}\n{ALLOW}"));
        has(&machine.run(&format!("{INIT}; {ADD}")), &[PROMISE]);
        has(&machine.run(&format!("{DIG} unknown.lan")), &["NXDOMAIN"]);
        for domain in ["apps.lan", "web.lan"] {
            machine.run(&format!(
                "router-hosts record add '*.{domain}' A 10.1.0.20 --wait=answering --timeout 15s"
            ));
            device_gets(&machine, &format!("x.{domain}"), "10.1.0.20");
        }
        works(&machine);
        machine.run(&format!("{DIG} lan AXFR | grep 'Transfer failed'"));
    }
}

#[test]
fn the_command_reports_a_zone_that_unbound_does_not_get() {
    let machine = unbound_in_lan(&format!("interface: 0.0.0.0\n{ALLOW}"));
    machine.run(INIT);
    machine.run(
        "systemctl stop unbound; rm -f /var/lib/unbound/*.zone
        sed -i s/@5300/@5301/ /etc/unbound/unbound.conf.d/router-hosts-connect.conf; systemctl restart unbound",
    );
    has(&machine.run(APPLY), &["has not transferred the zone lan"]);
}

#[test]
fn a_view_that_hides_the_hosts_from_devices_is_reported() {
    let view =
        "access-control-view: 10.1.0.0/24 home\nview:\nname: home\nlocal-zone: ads.com. refuse";
    let machine = unbound_in_lan(&format!("interface: 0.0.0.0\n{ALLOW}\n{view}"));
    machine.run(INIT);
    machine.fails(
        "router-hosts host add nas.example.com 10.1.0.8 --wait=answering",
        &["198.18.0.1 instead of 10.1.0.8", "where devices ask"],
    );
    let lines = printed_lines(&machine, "RESOLVER_LAN_UNCONFIRMED");
    device_gets(&machine, "nas.example.com", "198.18.0.1");

    add_to_unbound(&machine, &lines);
    device_gets(&machine, "nas.example.com", "10.1.0.8");
    status_with(&machine, WORKS);
}

#[test]
fn a_dnsmasq_that_restarts_on_loopback_is_noticed() {
    let machine = with_dnsmasq("");
    machine.run(&format!("{LAN}; {INIT}; {ADD}"));
    works(&machine);

    let add = |lines: &str| {
        machine.run(&format!(
            "echo '{lines}' >>/etc/dnsmasq.conf; systemctl restart dnsmasq"
        ))
    };
    add("bind-interfaces\nlisten-address=127.0.0.1");
    add(&printed_lines(&machine, "RESOLVER_LOOPBACK_ONLY"));
    works(&machine);
}

#[test]
fn a_node_in_a_vpn_names_the_address_at_which_its_resolver_answers() {
    let machine = unbound_in_lan(&format!(
        "interface: 127.0.0.1\ninterface: 10.1.0.1\n{ALLOW}"
    ));
    machine.run("ip link add vpn0 type veth peer name vpn1; ip addr add 10.8.0.1/24 dev vpn0; ip link set vpn0 up");
    has(
        &machine.run(&INIT.replace("10.1.0.1", "10.8.0.1")),
        &[PROMISE],
    );
    machine.run(ADD);
    works(&machine);
}
