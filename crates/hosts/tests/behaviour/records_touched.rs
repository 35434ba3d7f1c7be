//! The number of records that a change touches tells how long it takes to apply.

use hosts::{Change, Command, ConflictMode, Decision, RecordsTouched, Retention, decide_within};

use crate::world::{World, row};

const MANY: usize = 30;

/// A world whose last change has imported [`MANY`] hosts.
fn after_an_import() -> World {
    let mut world = World::new();
    world.add("10.0.0.1 first.lan");
    world.snapshot("empty");
    let lines: Vec<String> = (1..=MANY).map(|n| format!("10.0.1.{n} h{n}.lan")).collect();
    let lines: Vec<&str> = lines.iter().map(String::as_str).collect();
    world.import(&lines, ConflictMode::Skip).unwrap();
    world
}

fn touched(world: &World, changes: &[&Change]) -> usize {
    let mut touched = RecordsTouched::default();
    for change in changes {
        touched.add(&world.hosts, change);
    }
    touched.count()
}

#[test]
fn an_import_touches_its_hosts_and_an_added_host_few_records() {
    let mut world = after_an_import();
    let rows = (1..=MANY).map(|n| row(&format!("10.0.2.{n} i{n}.lan")));
    let import = world.change(&Command::import(rows.collect(), ConflictMode::Skip));
    assert!(touched(&world, &[&import]) >= MANY);
    let add = world.change(&Command::AddHost(row("10.0.0.2 second.lan")));
    assert!(touched(&world, &[&add]) < 5);
}

#[test]
fn the_deletion_of_a_snapshot_touches_its_old_records() {
    let mut world = after_an_import();
    let id = world.hosts.snapshots().next().unwrap().id;
    let delete = world.change(&Command::DeleteSnapshot { id });
    assert!(touched(&world, &[&delete]) >= MANY);
}

#[test]
fn changes_that_shorten_the_history_touch_what_they_remove_once() {
    let mut world = after_an_import();
    world.add("10.0.0.2 second.lan");
    let command = Command::AddHost(row("10.0.0.3 third.lan"));
    let stamp = world.stamp(&command);
    let retention = Retention {
        changes_max: 1,
        ..Retention::default()
    };
    let decided = decide_within(&world.hosts, &command, stamp, &retention).unwrap();
    let Decision::Commit(change) = decided else {
        panic!("not a change: {decided:?}");
    };
    assert!(touched(&world, &[&change]) >= MANY);
    assert!(change.events.len() < 5, "{change:?}");
    assert_eq!(
        touched(&world, &[&change, &change]),
        touched(&world, &[&change]) + change.events.len()
    );
}
