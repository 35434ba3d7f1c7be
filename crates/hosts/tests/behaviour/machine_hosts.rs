//! The hosts of `vip add` yield to those of the user.

use hosts::ConflictMode::{Move, Replace, ReplaceLine, Skip, Strict};
use hosts::{Command, HostFields, HostPatch, Tag, Tags};

use crate::world::{World, aliases, reason, row};

const MACHINE: [&str; 1] = ["10.0.0.11 attic.lan attic"];

/// As version 0.7 has made them.
const OF_VIP_ADD: [&str; 2] = ["10.0.0.11 attic", "10.0.0.11 attic.lan"];

fn with_tagged_hosts(lines: &[&str]) -> World {
    let mut world = World::new();
    for line in lines {
        let tags = Tags::new(vec![Tag::parse("address-of-node:attic").unwrap()]).unwrap();
        let host = HostFields { tags, ..row(line) };
        world.run(&Command::AddHost(host)).unwrap();
    }
    world
}

#[test]
fn an_added_host_replaces_them_until_it_is_undone() {
    let mut world = with_tagged_hosts(&OF_VIP_ADD);
    let revision = world.add("10.0.0.11 attic.lan attic").version;
    assert_eq!(world.lines(), ["10.0.0.11 attic.lan attic"]);

    let partial = false;
    world.run(&Command::Undo { revision, partial }).unwrap();
    assert_eq!(world.lines(), OF_VIP_ADD);
}

#[test]
fn a_new_alias_replaces_only_the_host_with_its_name() {
    let mut world = with_tagged_hosts(&OF_VIP_ADD);
    let id = world.add("10.0.0.11 dns.lan").id;
    let patch = HostPatch {
        aliases: Some(aliases("attic")),
        ..HostPatch::default()
    };
    world.update(id, patch).unwrap();
    assert_eq!(
        world.lines(),
        ["10.0.0.11 attic.lan", "10.0.0.11 dns.lan attic"]
    );
}

#[test]
fn an_import_loses_nothing_to_them() {
    let file = ["10.0.0.11 attic.lan attic dns.lan # the first machine"];
    for mode in [Skip, Move, Strict, Replace, ReplaceLine] {
        let mut world = with_tagged_hosts(&OF_VIP_ADD);
        world.import(&file, mode).unwrap();
        assert_eq!(world.lines(), file, "{mode:?}");
    }
}

#[test]
fn an_import_that_adds_nothing_leaves_them_alone() {
    let mut world = with_tagged_hosts(&OF_VIP_ADD);
    world.import(&["10.0.0.11 attic.lan attic"], Skip).unwrap();
    assert_eq!(world.lines(), OF_VIP_ADD);
}

#[test]
fn one_that_the_user_has_edited_does_not_yield() {
    for edited in ["10.0.0.11 attic.lan # mine", "10.0.0.11 attic.lan dns.lan"] {
        let mut world = with_tagged_hosts(&[edited]);
        let added = world.run(&Command::AddHost(row("10.0.0.11 attic.lan")));
        assert_eq!(reason(added), "DUPLICATE");
    }
}

#[test]
fn one_with_aliases_yields_only_the_needed_name() {
    for line in OF_VIP_ADD {
        let mut world = with_tagged_hosts(&MACHINE);
        let revision = world.add(line).version;
        assert_eq!(world.lines(), OF_VIP_ADD);

        let partial = false;
        world.run(&Command::Undo { revision, partial }).unwrap();
        assert_eq!(world.lines(), MACHINE);
    }
}

#[test]
fn an_import_leaves_it_the_other_names() {
    let line = "10.0.0.11 attic.lan dns.lan";
    for mode in [Skip, Move, Strict, Replace, ReplaceLine] {
        let mut world = with_tagged_hosts(&MACHINE);
        world.import(&[line], mode).unwrap();
        assert_eq!(world.lines(), ["10.0.0.11 attic", line], "{mode:?}");
    }
}
