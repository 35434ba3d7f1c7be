//! The hosts of `vip add` yield to those of the user.

use hosts::ConflictMode::{Move, Replace, ReplaceLine, Skip, Strict};
use hosts::{Command, HostFields, HostPatch, Tag, Tags};

use crate::world::{World, aliases, reason, row};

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
    let mut world = with_tagged_hosts(&["10.0.0.11 attic.lan # mine"]);
    let added = world.run(&Command::AddHost(row("10.0.0.11 attic.lan")));
    assert_eq!(reason(added), "DUPLICATE");
}
