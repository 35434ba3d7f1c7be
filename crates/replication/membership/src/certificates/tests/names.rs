//! The names in the certificate of a node.

use super::*;
use crate::certificates::renewal::check_answer;
use hosts::trust::{Machine, MachineAddress, Setting, SettingChange, TrustCommand};
use hosts::{Command, Decision, HostFields, Projection, Revision, Stamp};
use std::num::NonZeroU8;

fn apply(hosts: &mut Projection, command: &Command) {
    let revision = hosts.revision().get() + 1;
    let stamp = Stamp {
        at: Timestamp::from_millis(revision),
        clock: None,
        by: "admin:alice".parse().unwrap(),
        from: None,
        request: format!("r{revision}").parse().unwrap(),
        since: None,
        fingerprint: command.fingerprint(),
        seed: u128::from(revision) << 64,
    };
    if let Decision::Commit(change) = hosts::decide(hosts, command, stamp).unwrap() {
        hosts.apply(Revision::new(revision), &change).unwrap();
    }
}

fn add(hosts: &mut Projection, name: &str, address: &str) {
    let host = HostFields::parse_record(name, "A", address).unwrap();
    apply(hosts, &Command::AddHost(host));
}

/// A state in which node 1 has the virtual addresses 10.0.0.53 and `fd00::53`.
fn with_virtual_address() -> Projection {
    let row = Machine {
        node: 1,
        name: "attic".into(),
        site: None,
        checks_resolver: true,
        addresses: vec![MachineAddress {
            address: [10, 0, 0, 53].into(),
            router_id: NonZeroU8::MIN,
            prefer: false,
            ipv6: Some("fd00::53".parse().unwrap()),
            no_upstream_check: false,
        }],
        upstream: Vec::new(),
    };
    let change = SettingChange::Put(Setting::Machine(row.into()));
    let mut hosts = Projection::new();
    apply(&mut hosts, &Command::Trust(TrustCommand::Configure(change)));
    hosts
}

fn member(name: &str, host: &str) -> Member {
    Member {
        name: name.into(),
        address: format!("{host}:50051"),
    }
}

#[test]
fn a_node_gets_its_virtual_addresses_and_the_names_at_its_addresses() {
    let mut hosts = with_virtual_address();
    add(&mut hosts, "router.lan", "10.0.0.53");
    for name in ["attic.lan", "attic.example.com", "pi"] {
        add(&mut hosts, name, "10.0.0.1");
    }
    assert_eq!(
        wanted_names(1, &member("Attic", "10.0.0.1"), &hosts, &[]).join(" "),
        "10.0.0.1 router-hosts attic attic.lan attic.home.arpa attic.internal \
         10.0.0.53 fd00::53 attic.example.com router.lan pi"
    );
    let cellar = member("cellar", "10.0.0.2");
    assert_eq!(wanted_names(2, &cellar, &hosts, &[]), member_names(&cellar));
}

#[test]
fn an_editor_gets_no_public_name_and_no_wildcard_certified() {
    let mut hosts = Projection::new();
    for name in ["bank.example.com", "lan.example.com", "*.apps.lan"] {
        add(&mut hosts, name, "10.0.0.1");
    }
    let attic = member("attic", "10.0.0.1");
    let certified = ["bank.example.com".to_owned()];
    assert_eq!(
        wanted_names(1, &attic, &hosts, &certified),
        member_names(&attic)
    );
}

#[test]
fn a_node_name_that_is_no_dns_name_is_left_out() {
    assert_eq!(
        member_names(&member("a+b", "10.0.0.1")),
        ["10.0.0.1", "router-hosts"]
    );
}

#[test]
fn many_new_hosts_displace_no_certified_name() {
    let attic = member("attic", "10.0.0.1");
    let mut hosts = Projection::new();
    add(&mut hosts, "router.lan", "10.0.0.1");
    let before = wanted_names(1, &attic, &hosts, &[]);
    for n in 0..40 {
        add(&mut hosts, &format!("app{n}.lan"), "10.0.0.1");
    }

    let after = wanted_names(1, &attic, &hosts, &before);
    assert!(after.starts_with(&before), "{after:?}");
    assert_eq!(after.len(), member_names(&attic).len() + 32);
    let again = wanted_names(1, &attic, &hosts, &after);
    assert!(again.iter().all(|name| after.contains(name)), "{again:?}");
}

/// A certificate for the key of this node, as version 0.7 signs it.
fn of_earlier_version(node: &Node, now: Timestamp) -> String {
    let tls = Arc::clone(&node.certificates.current.borrow());
    let names = certified_names("n1.test:1");
    node.authority
        .renew(tls.certificate(), &names, now)
        .unwrap()
}

/// A node with such a certificate, which was signed 100 days after the time of its clock.
async fn upgraded() -> Node {
    let mut node = Node::start().await;
    let pem = of_earlier_version(&node, NOW.plus(100 * DAY));
    write_private(&node.certificates.files.cert, &pem).unwrap();
    node.certificates.check(true).await.unwrap();
    node.certificates
        .follow_names(watch::channel(Arc::default()).1);
    node
}

#[tokio::test]
async fn an_upgraded_node_adds_its_names_once_and_keeps_the_end_despite_a_late_clock() {
    let mut node = upgraded().await;
    node.store_authority_key();
    node.certificates.add_missing_names().await.unwrap();
    let own = node.certificates.own_certificate().unwrap();
    assert_eq!(own.addresses, member_names(&member("n1", "n1.test")));
    assert_eq!(node.days_after_check(false).await, 500);

    let current = node.certificates.current();
    node.certificates.next_names_attempt = Instant::now();
    node.certificates.add_missing_names().await.unwrap();
    assert!(!current.has_changed().unwrap());
}

#[tokio::test]
async fn the_answer_of_an_earlier_voter_renews_a_certificate_but_adds_no_names() {
    let answer = of_earlier_version(&Node::start().await, NOW);
    check_answer(&answer, None, &[]).unwrap();
    check_answer(&answer, None, &["n1.lan".to_owned()]).unwrap_err();
}

#[tokio::test]
async fn a_node_whose_names_nobody_signs_asks_once_an_hour_in_the_end() {
    let mut node = upgraded().await;
    let current = node.certificates.current();
    for _ in 0..16 {
        node.certificates.next_names_attempt = Instant::now();
        node.certificates.add_missing_names().await.unwrap();
    }
    assert_eq!(node.certificates.names_pause, DAY / 24);

    node.store_authority_key();
    node.certificates.add_missing_names().await.unwrap();
    assert!(!current.has_changed().unwrap(), "too soon");
}
