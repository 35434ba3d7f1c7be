//! What a resolver with entries of its own gets.

use std::sync::Arc;

use hosts::{
    Command, FollowedEntries, HostFields, Owner, Projection, ResolverEntries, Tags, WaitingEdits,
};

use crate::world::{World, line, name, row};

/// A line of a hosts file, or `LINE=NUMBER` for a static lease.
fn entry(text: &str) -> HostFields {
    let (line, number) = text.split_once('=').unwrap_or((text, ""));
    HostFields {
        mac: format!("02:00:00:00:00:0{number}").parse().ok(),
        ..row(line)
    }
}

/// Adds each line for the resolver on its node, or without an owner.
fn cluster(lines: &[(&str, &str)]) -> Projection {
    let mut world = World::new();
    for (node, text) in lines {
        world.by = match *node {
            "a" => "admin:resolver.a",
            "b" => "admin:resolver.b",
            _ => "admin:root",
        };
        let mut row = entry(text);
        if !node.is_empty() {
            row.tags = Tags::new(vec![Owner::of_resolver(node).tag()]).unwrap();
        }
        world.run(&Command::AddHost(row)).unwrap();
    }
    world.hosts
}

fn following(node: &str, files: Option<&[&str]>) -> ResolverEntries {
    let followed = FollowedEntries {
        edited: Default::default(),
        owner: Owner::of_resolver(node),
        rows: files.map(|lines| lines.iter().copied().map(entry).collect()),
    };
    ResolverEntries {
        followed: Some(Arc::new(followed)),
        ..ResolverEntries::default()
    }
}

fn lines(hosts: &Projection) -> Vec<String> {
    hosts.hosts().map(|host| line(host)).collect()
}

#[test]
fn a_resolver_without_entries_gets_all_rows() {
    let hosts = cluster(&[("a", "10.0.0.1 nas.lan=1"), ("", "10.0.0.2 tv.lan")]);
    assert_eq!(hosts.for_resolver(None, &ResolverEntries::default()), hosts);
    assert_eq!(hosts.reserving_for(&ResolverEntries::default()), hosts);
}

#[test]
fn a_resolver_gets_none_of_its_rows_and_no_followed_name_that_its_files_have() {
    let hosts = cluster(&[
        ("a", "10.0.0.1 deleted.lan"),
        ("b", "10.0.0.2 nas.lan files.lan"),
        ("b", "fd00::2 nas.lan"),
        ("", "10.0.0.3 tv.lan"),
    ]);
    let files = ["10.0.0.8 nas.lan", "10.0.0.9 tv.lan"];
    let view = hosts.for_resolver(None, &following("a", Some(&files)));
    assert_eq!(lines(&view), ["10.0.0.2 files.lan", "10.0.0.3 tv.lan"]);
    assert_eq!(
        lines(view.with_own_entries()),
        ["10.0.0.2 files.lan", "10.0.0.3 tv.lan", "10.0.0.8 nas.lan"]
    );
    assert!(view.leaves_to_resolver(&name("nas.lan").into()));
    assert!(!view.leaves_to_resolver(&name("tv.lan").into()));
}

#[test]
fn its_rows_stand_for_the_files_of_a_resolver_until_these_are_read() {
    let hosts = cluster(&[("a", "10.0.0.1 nas.lan")]);
    let view = hosts.for_resolver(None, &following("a", None));
    assert!(view.is_empty());
    assert_eq!(lines(view.with_own_entries()), ["10.0.0.1 nas.lan"]);
}

#[test]
fn a_followed_reservation_gives_way_to_an_own_lease_but_not_to_an_own_name() {
    let hosts = cluster(&[
        ("a", "10.0.0.1 deleted.lan=1"),
        ("b", "10.0.0.2 same-mac.lan=2"),
        ("b", "10.0.0.3 same-address.lan=3"),
        ("b", "10.0.0.4 same-name.lan=4"),
        ("", "10.0.0.5 plain.lan=5"),
    ]);
    let files = [
        "10.0.0.9 x.lan=2",
        "10.0.0.3 y.lan=9",
        "10.0.0.4 same-name.lan",
        "10.0.0.5 plain.lan=5",
    ];
    let reserving = hosts.reserving_for(&following("a", Some(&files)));
    let reserved = reserving
        .reservations(None)
        .map(|(_, ip, _)| ip.octets()[3]);
    assert_eq!(Vec::from_iter(reserved), [4, 5]);
}

#[test]
fn a_waiting_edit_changes_only_its_name_and_may_be_in_the_cluster_already() {
    let hosts = cluster(&[
        ("", "10.0.0.1 nas.lan files.lan"),
        ("", "!10.0.0.2 nas.lan"),
        ("", "10.0.0.3 tv.lan"),
    ]);
    let waiting = WaitingEdits {
        deleted: vec![row("10.0.0.1 nas.lan"), row("10.0.0.9 gone.lan")],
        added: vec![row("10.0.0.2 nas.lan"), row("10.0.0.3 tv.lan")],
    };
    let entries = ResolverEntries {
        followed: None,
        waiting: Arc::new(waiting),
    };
    assert_eq!(
        lines(&hosts.for_resolver(None, &entries)),
        ["10.0.0.1 files.lan", "10.0.0.2 nas.lan", "10.0.0.3 tv.lan"]
    );
}

#[test]
fn a_further_row_takes_no_reverse_name() {
    let mut world = World::new();
    world.raise_level();
    let host = world.add("10.0.0.1 nas.lan");
    let view = world.hosts.with_rows(&[row("10.0.0.1 files.lan")]);
    assert_eq!(view.len(), 2);
    assert_eq!(view.reverse(host.address().unwrap()), Some(&host.hostname));
}
