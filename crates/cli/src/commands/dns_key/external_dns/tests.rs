//! The flags and warnings for clusters of each shape.

use super::*;
use crate::args::dns_key::Program;
use reports::status::{DnsPort, NodeStatus, Vip, VipState};

#[test]
fn a_virtual_ip_at_which_all_its_machines_listen_is_the_only_host() {
    for voters in [2, 3] {
        let mut status = with_vip(voters);
        for node in &mut status.nodes {
            node.vips.insert(0, vip("10.0.7.53"));
        }
        let printed = Printed::of(&status);
        assert_eq!(printed.values("rfc2136-host"), ["10.0.0.53"]);
        assert!(!printed.flags.contains("strategy"));
        assert!(printed.flags.contains("--rfc2136-tsig-axfr\n"));
        assert_eq!(printed.values("policy"), ["sync"]);
        assert_eq!(printed.warnings, "");
    }
}

#[test]
fn other_programs_with_one_address_get_the_virtual_ip_too() {
    let name = "key.lan".parse().unwrap();
    let servers = Servers::of(&with_vip(2), &name);
    for (program, has_vip) in [(Program::Terraform, true), (Program::Kea, false)] {
        assert_eq!(
            servers.settings(program, &name, "").contains("10.0.0.53"),
            has_vip
        );
    }
}

#[test]
fn without_a_virtual_ip_the_random_choice_can_reach_every_voter() {
    let printed = Printed::of(&cluster(2, &["lan"]));
    assert_eq!(
        printed.values("rfc2136-load-balancing-strategy"),
        ["random"]
    );
    assert_eq!(
        printed.values("rfc2136-host"),
        ["::ffff:10.0.0.1", "10.0.0.1", "10.0.0.2"]
    );
    assert!(printed.warnings.contains("several rounds"));
    assert!(printed.warnings.contains("vip add IP"));

    let ip = "fd00::1:2".parse().unwrap();
    assert_ne!(other_spelling(ip), ip.to_string());
    assert_eq!(other_spelling(ip).parse(), Ok(ip));
}

#[test]
fn a_second_machine_that_cannot_take_over_gets_a_warning() {
    let check = |change: fn(&mut NodeStatus), has_vip: bool, words: &str| {
        let mut status = with_vip(2);
        change(&mut status.nodes[1]);
        let Printed { flags, warnings } = Printed::of(&status);
        assert_eq!(flags.contains("10.0.0.53"), has_vip, "{flags}");
        assert!(warnings.contains(words), "{warnings}");
    };
    let connect = "--zone lan --listen 0.0.0.0:5300` on n2";
    check(
        |node| node.dns = Some(port(&["lan"], "10.0.0.2:5300")),
        false,
        connect,
    );
    check(
        |node| node.dns = Some(port(&["lan"], "0.0.0.0:5301")),
        false,
        connect,
    );
    check(
        |node| node.dns = Some(port(&[], "0.0.0.0:5300")),
        false,
        connect,
    );
    check(
        |node| node.dns = None,
        false,
        "nothing while the node at 10.0.0.1",
    );
    check(|node| node.role = Role::Learner, false, "need a vote");
    check(|node| node.vips.clear(), false, "vip add 10.0.0.53");
    check(
        |node| node.vips[0].state = VipState::Stopped,
        true,
        "vip list",
    );
    check(|node| node.vips[0].rank = Some(165), true, "vip list");
    let silence = |node: &mut NodeStatus| {
        node.reachable = false;
        node.dns = None;
        node.vips.clear();
    };
    check(silence, true, "no answer from n2");
}

#[test]
fn no_flags_help_a_cluster_without_a_spare_vote() {
    for (mut status, host) in [
        (cluster(1, &["lan"]), "10.0.0.1"),
        (with_vip(2), "10.0.0.53"),
    ] {
        status.spare_voters = Some(0);
        let printed = Printed::of(&status);
        assert_eq!(printed.values("rfc2136-host"), [host]);
        assert!(printed.warnings.contains("whatever its flags are"));
    }
}

#[test]
fn a_subzone_that_has_another_key_is_left_out() {
    let status = cluster(1, &["lan", "lab.lan", "vlan"]);
    for (name, other, zones, excluded, is_mistaken) in [
        ("k.lan", "o.lab.lan", "lan", "lab.lan", false),
        ("k.lan", "o.lan", "lab.lan lan", "", true),
        ("k.lan", "o.x.lab.lan", "lab.lan lan", "", true),
        ("k.lab.lan", "o.lab.lan", "lab.lan lan", "", false),
        ("k.x.lab.lan", "o.lab.lan", "lab.lan lan", "", false),
        ("k", "o.lab.lan", "vlan lan", "lab.lan", false),
        ("k", "o.lan", "lab.lan vlan lan", "", true),
    ] {
        let printed = Printed::beside(&status, name, &[name, other]);
        assert_eq!(printed.values("rfc2136-zone").join(" "), zones, "{name}");
        assert_eq!(printed.values("exclude-domains").join(" "), excluded);
        assert_eq!(printed.warnings.contains("mylab.lan"), is_mistaken);
        assert_eq!(printed.warnings.contains(other), !excluded.is_empty());
    }
}

struct Printed {
    flags: String,
    warnings: String,
}

impl Printed {
    fn of(status: &Status) -> Self {
        Self::beside(status, "key.lan", &[])
    }

    fn beside(status: &Status, name: &str, keys: &[&str]) -> Self {
        let name = name.parse().unwrap();
        let mut servers = Servers::of(status, &name);
        servers.valid_keys = keys.iter().map(|key| key.parse().unwrap()).collect();
        Self {
            flags: flags(&servers, &name, "c2VjcmV0"),
            warnings: warnings(status, &servers, &name).join("\n"),
        }
    }

    fn values(&self, flag: &str) -> Vec<&str> {
        let prefix = format!("--{flag}=");
        self.flags
            .lines()
            .filter_map(|line| line.strip_prefix(&prefix))
            .collect()
    }
}

/// Voters at 10.0.0.1 and the following addresses, of which one may fail.
fn cluster(voters: u8, zones: &[&str]) -> Status {
    let voter = |number| NodeStatus {
        name: format!("n{number}"),
        address: format!("10.0.0.{number}:50051"),
        role: Role::Voter,
        reachable: true,
        dns: Some(port(zones, "0.0.0.0:5300")),
        ..NodeStatus::default()
    };
    Status {
        nodes: (1..=voters).map(voter).collect(),
        spare_voters: Some(1),
        ..Status::default()
    }
}

/// The first two voters share 10.0.0.53.
fn with_vip(voters: u8) -> Status {
    let mut status = cluster(voters, &["lan"]);
    for node in &mut status.nodes[..2] {
        node.vips.push(vip("10.0.0.53"));
    }
    status
}

fn port(zones: &[&str], address: &str) -> DnsPort {
    DnsPort {
        zones: zones.iter().map(ToString::to_string).collect(),
        listening: vec![address.to_owned()],
        ..DnsPort::default()
    }
}

fn vip(address: &str) -> Vip {
    Vip {
        address: address.to_owned(),
        state: VipState::Standby,
        rank: Some(220),
        ..proto::cluster::VirtualAddress::default().into()
    }
}
