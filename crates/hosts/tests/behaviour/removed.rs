//! What counts as removed by a user.

use hosts::{Command, Host, HostFields, RecordCommand, Removed};

use crate::undo::undo;
use crate::world::{World, delete, row};

fn deletion(row: &Host) -> Command {
    if !row.is_record() {
        return delete(row.id);
    }
    Command::Record(RecordCommand::Delete {
        id: row.id,
        expected: None,
    })
}

#[test]
fn a_deletion_removes_a_row_and_the_undo_of_its_creation_does_not() {
    let record = |name, kind, data| HostFields::parse_record(name, kind, data).unwrap();
    for fields in [
        row("10.0.0.7 nas.lan"),
        record("*.apps.lan", "A", "10.0.0.9"),
        record("films.lan", "CNAME", "example.org"),
    ] {
        let mut world = World::new();
        let is_removed = |world: &World| Removed::of(&world.hosts).has_row(&fields);
        let add = Command::AddHost(fields.clone());

        let added = world.run(&add).unwrap();
        world.run(&undo(added.revision)).unwrap();
        assert!(!is_removed(&world), "{fields:?}");

        let added = world.run(&add).unwrap();
        world.run(&deletion(added.outcome.host().unwrap())).unwrap();
        assert!(is_removed(&world), "{fields:?}");

        world.run(&add).unwrap();
        assert!(!is_removed(&world), "{fields:?}");
    }
}

#[test]
fn a_removed_cname_stands_for_any_address_and_a_host_only_for_its_own() {
    let mut world = World::new();
    let cname = HostFields::parse_record("films.lan", "CNAME", "example.org").unwrap();
    for fields in [cname, row("10.0.0.7 nas.lan")] {
        let added = world.run(&Command::AddHost(fields)).unwrap();
        world.run(&deletion(added.outcome.host().unwrap())).unwrap();
    }
    let removed = Removed::of(&world.hosts);
    assert!(removed.has_row(&row("10.0.0.8 films.lan")));
    assert!(!removed.has_row(&row("10.0.0.8 nas.lan")));
}
