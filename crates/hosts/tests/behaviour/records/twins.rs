//! A wildcard with the address of its host changes with that host.

use hosts::{Command, ConflictMode, HostEdit, HostId, HostPatch, Outcome};

use super::{counts, of};
use crate::sessions::Leader;
use crate::world::{World, address, delete, name, update};

const NAS: [&str; 4] = [
    "nas.lan A 10.0.0.8",
    "nas.lan AAAA fd00::8",
    "*.nas.lan A 10.0.0.8",
    "*.nas.lan A 10.0.0.20",
];
const OTHER: &str = "*.nas.lan A 10.0.0.20";

fn id(world: &World, row: &str, position: usize) -> HostId {
    world.hosts.stored_at(&row.parse().unwrap())[position].id
}

fn moved_to(ip: &str) -> HostPatch {
    HostPatch {
        address: Some(address(ip)),
        ..HostPatch::default()
    }
}

fn edit(id: HostId, patch: HostPatch) -> HostEdit {
    HostEdit::Update {
        id,
        patch,
        expected: None,
    }
}

#[test]
fn a_wildcard_gets_the_new_address_of_its_host_in_each_way() {
    let start = of(&NAS);
    let nas = id(&start, "nas.lan", 0);
    let expected = ["*.nas.lan A 10.0.0.9", OTHER];
    for command in [
        update(nas, moved_to("10.0.0.9")),
        Command::Edits(vec![edit(nas, moved_to("10.0.0.9"))]),
        Command::import(
            vec![crate::world::row("10.0.0.9 nas.lan")],
            ConflictMode::Move,
        ),
    ] {
        let mut world = start.clone();
        let answer = world.run(&command).unwrap();
        assert_eq!(world.records(), expected, "{command:?}");
        if let Outcome::Edited(edited) = answer.outcome {
            assert_eq!(edited.records, counts(0, 1, 0));
        }

        let undo = Command::Undo {
            revision: answer.revision,
            partial: false,
        };
        world.run(&undo).unwrap();
        assert_eq!(world.records(), start.records());
    }

    let mut leader = Leader::new(&[]);
    leader.world = start;
    let token = leader.start();
    leader
        .stage(&token, &update(nas, moved_to("10.0.0.9")))
        .unwrap();
    leader.finish(&token, false).unwrap();
    assert_eq!(leader.world.records(), expected);
}

#[test]
fn a_wildcard_is_renamed_disabled_and_deleted_with_its_host() {
    let mut world = of(&NAS[..3]);
    let nas = id(&world, "nas.lan", 0);
    let renamed = HostPatch {
        hostname: Some(name("store.lan")),
        ..HostPatch::default()
    };
    world.update(nas, renamed).unwrap();
    assert_eq!(world.records(), ["*.store.lan A 10.0.0.8"]);

    for enabled in [false, true] {
        let patch = HostPatch {
            enabled: Some(enabled),
            ..HostPatch::default()
        };
        world.update(nas, patch).unwrap();
        assert_eq!(world.hosts.records().next().unwrap().enabled, enabled);
    }

    world.run(&delete(nas)).unwrap();
    assert_eq!(world.records(), [""; 0]);
}

#[test]
fn a_wildcard_that_the_change_edits_itself_does_not_follow() {
    let mut world = of(&NAS[..3]);
    let disabled = HostPatch {
        enabled: Some(false),
        ..HostPatch::default()
    };
    let edits = vec![
        edit(id(&world, "nas.lan", 0), moved_to("10.0.0.9")),
        edit(id(&world, "*.nas.lan", 0), disabled),
    ];
    world.run(&Command::Edits(edits)).unwrap();
    assert_eq!(world.records(), ["*.nas.lan A 10.0.0.8"]);
}

#[test]
fn a_wildcard_merges_with_an_equal_one() {
    let mut world = of(&NAS);
    let nas = id(&world, "nas.lan", 0);
    world.update(nas, moved_to("10.0.0.20")).unwrap();
    assert_eq!(world.records(), [OTHER]);
}

#[test]
fn a_wildcard_does_not_pass_to_another_host_of_its_name() {
    let mut world = of(&NAS);
    let deletion = HostEdit::Delete {
        id: id(&world, "nas.lan", 0),
        expected: None,
    };
    let edits = vec![
        deletion,
        edit(id(&world, "nas.lan", 1), moved_to("fd00::9")),
    ];
    world.run(&Command::Edits(edits)).unwrap();
    assert_eq!(world.records(), [OTHER]);
}
