//! Named snapshots.

use std::sync::Arc;
use std::time::Duration;

use hosts::limits::USER_SNAPSHOTS_MAX;
use hosts::{
    Command, Decision, Event, Host, HostPatch, Label, OldRow, Outcome, Point, Projection,
    RestoreError, Retention, Revision, RollbackCounts, Row, RowKey, Snapshot, SnapshotId,
    SnapshotMade, Timestamp, decide_within,
};

use crate::world::{World, address, delete, name, reason};

impl World {
    pub(crate) fn snapshot(&mut self, name: &str) -> SnapshotMade {
        let command = Command::CreateSnapshot {
            name: Label::parse_optional("name", name).unwrap(),
            trigger: None,
        };
        match self.run(&command).unwrap().outcome {
            Outcome::SnapshotCreated(made) => made,
            other => panic!("not made: {other:?}"),
        }
    }

    fn roll_back(&mut self, to: SnapshotId) -> RollbackCounts {
        match self.run(&Command::RollBack { to }).unwrap().outcome {
            Outcome::RolledBack(counts) => counts,
            other => panic!("not rolled back: {other:?}"),
        }
    }
}

/// Creates a snapshot that expires.
pub(crate) fn automatic() -> Command {
    Command::CreateSnapshot {
        name: None,
        trigger: Some(Label::before_apply()),
    }
}

fn rename(to: &str) -> HostPatch {
    HostPatch {
        hostname: Some(name(to)),
        ..HostPatch::default()
    }
}

#[test]
fn a_rollback_keeps_ids_and_times_of_creation_and_what_it_replaces() {
    let mut world = World::new();
    let nas = world.add("10.0.0.7 nas.lan");
    let deleted = world.add("10.0.0.8 gone.lan # back soon");
    let same = world.add("10.0.0.9 same.lan");
    let made = world.snapshot("before the move");
    assert_eq!(made.hosts, 3);
    world.update(nas.id, rename("attic.lan")).unwrap();
    world.run(&delete(deleted.id)).unwrap();
    let new = world.add("10.0.0.8 gone.lan");
    let before = world.lines();

    let counts = world.roll_back(made.id);
    let at = Revision::new(world.index);
    assert_eq!(world.hosts.revision(), at, "one change");
    assert_eq!((counts.created, counts.updated, counts.deleted), (1, 1, 1));
    assert_eq!(counts.hosts, 3);
    let host = |id| Host::clone(world.hosts.host(id).unwrap());
    for old in [&nas, &deleted] {
        let back = host(old.id);
        assert_eq!(back.fields, old.fields);
        assert_eq!((back.created, back.version), (old.created, at));
        assert!(back.updated > old.updated);
    }
    assert_eq!(host(same.id), *same, "an unchanged host is not modified");
    assert_eq!(world.hosts.host(new.id), None);

    let backup = world.hosts.snapshot(counts.backup.unwrap()).unwrap();
    assert_eq!(backup.trigger.as_str(), "pre-rollback");
    assert_eq!(backup.revision, at);
    let undo = world.roll_back(counts.backup.unwrap());
    assert_eq!(world.lines(), before);
    assert_eq!((undo.created, undo.updated, undo.deleted), (1, 1, 1));
}

#[test]
fn a_rollback_without_a_difference_has_no_log_entry() {
    let mut world = World::new();
    let nas = world.add("10.0.0.7 nas.lan");
    let made = world.snapshot("");
    // A change and its reversal: only the version differs.
    world.update(nas.id, rename("attic.lan")).unwrap();
    world.update(nas.id, rename("nas.lan")).unwrap();
    assert_eq!(
        world
            .hosts
            .differences(Point::Snapshot(made.id), Point::Now),
        Some(Vec::new())
    );
    let index = world.index;
    let counts = world.roll_back(made.id);
    assert_eq!(counts.backup, None);
    assert_eq!(world.index, index);
}

#[test]
fn a_rollback_restores_names_that_moved_to_another_host() {
    let mut world = World::new();
    let one = world.add("10.0.0.7 a.lan");
    let other = world.add("10.0.0.7 b.lan");
    let made = world.snapshot("");
    world.update(one.id, rename("c.lan")).unwrap();
    world.update(other.id, rename("a.lan")).unwrap();
    world.update(one.id, rename("b.lan")).unwrap();
    let shown = world.hosts.as_of_snapshot(made.id).unwrap();
    assert_eq!(
        shown.owner(address("10.0.0.7"), &name("a.lan")),
        Some(one.id)
    );
    world.roll_back(made.id);
    assert_eq!(world.lines(), ["10.0.0.7 a.lan", "10.0.0.7 b.lan"]);
    assert_eq!(
        world.hosts.owner(address("10.0.0.7"), &name("a.lan")),
        Some(one.id)
    );
}

#[test]
fn an_unknown_snapshot_is_rejected() {
    let mut world = World::new();
    let id = SnapshotId::from_u128(7);
    for command in [Command::DeleteSnapshot { id }, Command::RollBack { to: id }] {
        assert_eq!(reason(world.decide(&command)), "SNAPSHOT_NOT_FOUND");
    }
    assert_eq!(world.hosts.as_of_snapshot(id), None);
    assert_eq!(
        world.hosts.differences(Point::Snapshot(id), Point::Now),
        None
    );
    let made = world.snapshot("x");
    world.run(&Command::DeleteSnapshot { id: made.id }).unwrap();
    let again = Command::DeleteSnapshot { id: made.id };
    assert_eq!(reason(world.decide(&again)), "SNAPSHOT_NOT_FOUND");
}

#[test]
fn a_rollback_is_rejected_if_another_change_was_applied_first() {
    let mut world = World::new();
    let nas = world.add("10.0.0.7 nas.lan");
    let made = world.snapshot("");
    world.update(nas.id, rename("attic.lan")).unwrap();
    let late = world.change(&Command::RollBack { to: made.id });
    world.add("10.0.0.8 new.lan");
    assert_eq!(reason(world.apply(&late)), "OVERTAKEN");
    let counts = world.roll_back(made.id);
    assert_eq!((counts.updated, counts.deleted), (1, 1));
}

#[test]
fn a_change_creates_at_most_one_snapshot() {
    let mut world = World::new();
    let command = Command::CreateSnapshot {
        name: None,
        trigger: None,
    };
    let mut twice = world.change(&command);
    twice.events.push(twice.events[0].clone());
    assert_eq!(reason(world.apply(&twice)), "SNAPSHOT_TAKEN");

    let made = world.snapshot("");
    let mut dropped = world.change(&Command::DeleteSnapshot { id: made.id });
    dropped.events.push(dropped.events[0].clone());
    assert_eq!(reason(world.apply(&dropped)), "SNAPSHOT_NOT_FOUND");
}

#[test]
fn the_leader_deletes_old_and_excess_automatic_snapshots_by_events() {
    let mut world = World::new();
    world.snapshot("of a user");
    let create = automatic();
    for _ in 0..3 {
        world.run(&create).unwrap();
    }
    let made: Vec<_> = world.hosts.snapshots().skip(1).map(|one| one.id).collect();
    let mut deleted = |snapshots_max, age| {
        let retention = Retention {
            snapshots_max,
            snapshot_age_max: Duration::from_millis(age),
            ..Retention::default()
        };
        let stamp = world.stamp(&create);
        let change = match decide_within(&world.hosts, &create, stamp, &retention) {
            Ok(Decision::Commit(change)) => change,
            other => panic!("{other:?}"),
        };
        let deleted = change.events.iter().filter_map(|event| match event {
            Event::SnapshotDeleted { id, .. } => Some(*id),
            _ => None,
        });
        deleted.collect::<Vec<_>>()
    };
    // They were created 3, 2 and 1 seconds ago.
    assert_eq!(deleted(4, 3000), []);
    assert_eq!(deleted(3, 3000), made[..1]);
    assert_eq!(deleted(1, 3000), made[..3]);
    assert_eq!(deleted(4, 2999), made[..1]);
    assert_eq!(deleted(4, 0), made[..3]);
}

#[test]
fn the_snapshots_of_users_stay_and_another_one_is_refused_at_the_limit() {
    let mut world = World::new();
    let first = world.snapshot("first").id;
    world.clock += 31 * 24 * 60 * 60 * 1000;
    for _ in 1..50 {
        world.snapshot("");
    }
    let create = Command::CreateSnapshot {
        name: None,
        trigger: None,
    };
    assert_eq!(reason(world.run(&create)), "TOO_MANY_SNAPSHOTS");

    world.add("10.0.0.7 nas.lan");
    world.run(&automatic()).unwrap();
    world.roll_back(first);
    assert_eq!(world.hosts.snapshots_len(), 52);
    world.run(&Command::DeleteSnapshot { id: first }).unwrap();
    world.run(&create).unwrap();
}

#[test]
fn two_concurrent_changes_may_delete_the_same_snapshot() {
    let mut world = World::new();
    let command = automatic();
    world.run(&command).unwrap();
    world.clock += 31 * 24 * 60 * 60 * 1000;
    let [first, second] = [world.change(&command), world.change(&command)];
    world.apply(&first).unwrap();
    world.apply(&second).unwrap();
    assert_eq!(world.hosts.snapshots_len(), 2);
}

#[test]
fn a_rollback_never_deletes_its_target() {
    let mut world = World::new();
    let nas = world.add("10.0.0.7 nas.lan");
    let Outcome::SnapshotCreated(made) = world.run(&automatic()).unwrap().outcome else {
        panic!("not made");
    };
    world.clock += 1_000_000;
    world.update(nas.id, rename("attic.lan")).unwrap();
    let retention = Retention {
        snapshots_max: 1,
        snapshot_age_max: Duration::ZERO,
        ..Retention::default()
    };
    let command = Command::RollBack { to: made.id };
    let stamp = world.stamp(&command);
    let Ok(Decision::Commit(change)) = decide_within(&world.hosts, &command, stamp, &retention)
    else {
        panic!("not decided");
    };
    world.apply(&change).unwrap();
    assert!(world.hosts.snapshot(made.id).is_some());
    assert_eq!(world.hosts.snapshots().count(), 2);
}

#[test]
fn rollbacks_and_the_schedule_have_room_beside_the_most_snapshots_of_users() {
    let mut world = World::new();
    world.add("10.0.0.7 nas.lan");
    let create = Command::CreateSnapshot {
        name: None,
        trigger: None,
    };
    let retention = Retention {
        snapshots_max: 1000,
        ..Retention::default()
    };
    let run = |world: &mut World, command: &Command| {
        let stamp = world.stamp(command);
        match decide_within(&world.hosts, command, stamp, &retention) {
            Ok(Decision::Commit(change)) => world.apply(&change).unwrap().answer.outcome,
            other => panic!("{other:?}"),
        }
    };
    for _ in 0..USER_SNAPSHOTS_MAX {
        run(&mut world, &create);
    }
    let stamp = world.stamp(&create);
    let refused = decide_within(&world.hosts, &create, stamp, &retention);
    assert_eq!(refused.unwrap_err().reason(), "TOO_MANY_SNAPSHOTS");

    world.add("10.0.0.8 tv.lan");
    for _ in 0..20 {
        let to = world.hosts.snapshots().next_back().unwrap().id;
        run(&mut world, &Command::RollBack { to });
    }
    for _ in 0..20 {
        world
            .run_by("node:1", &Command::scheduled_snapshot())
            .unwrap();
    }
    assert_eq!(world.hosts.snapshots_len(), 1000);
    let of_users = world
        .hosts
        .snapshots()
        .filter(|one| one.trigger.as_str() == "manual");
    assert_eq!(of_users.count(), USER_SNAPSHOTS_MAX);
}

#[test]
fn hosts_created_and_deleted_since_the_last_snapshot_leave_no_old_record() {
    let mut world = World::new();
    let stays = world.add("10.0.0.1 a.lan");
    let made = world.snapshot("");
    for _ in 0..3 {
        let passing = world.add("10.0.0.2 laptop.lan");
        assert_eq!(world.hosts.snapshot_rows(), 1);
        let change = world.change(&delete(passing.id));
        let applied = world.apply(&change).unwrap();
        let old = RowKey::Old(made_at(&world, made.id), passing.id);
        assert!(applied.rows.contains(&old), "its row is deleted, too");
        assert_eq!(world.hosts.snapshot_rows(), 0);
    }
    let seen = world.hosts.as_of_snapshot(made.id).unwrap();
    assert_eq!(seen.hosts().collect::<Vec<_>>(), [&stays]);
}

fn made_at(world: &World, id: SnapshotId) -> Revision {
    world.hosts.snapshot(id).unwrap().revision
}

#[test]
fn many_changes_of_one_host_keep_one_old_record() {
    let mut world = World::new();
    let nas = world.add("10.0.0.7 nas.lan");
    let made = world.snapshot("");
    for n in 0..1000 {
        world.update(nas.id, rename(&format!("n{n}.lan"))).unwrap();
    }
    assert_eq!(world.hosts.snapshot_rows(), 1);
    let newer = world.snapshot("");
    world.update(nas.id, rename("again.lan")).unwrap();
    assert_eq!(world.hosts.snapshot_rows(), 2);
    let change = world.change(&Command::DeleteSnapshot { id: newer.id });
    let applied = world.apply(&change).unwrap();
    assert_eq!(world.hosts.snapshot_rows(), 1, "the older snapshot has it");
    assert!(
        applied
            .rows
            .iter()
            .any(|row| matches!(row, RowKey::Old(_, id) if *id == nas.id))
    );
    world.run(&Command::DeleteSnapshot { id: made.id }).unwrap();
    assert_eq!(world.hosts.snapshot_rows(), 0);
}

/// The error of `restore` for a projection with one snapshot and two old records, after `damage` has changed its rows.
fn refused(damage: impl FnOnce(&mut Vec<Row>)) -> RestoreError {
    let mut world = World::new();
    let nas = world.add("10.0.0.7 nas.lan");
    world.snapshot("");
    world.update(nas.id, rename("attic.lan")).unwrap();
    world.add("10.0.0.8 new.lan");
    let mut rows: Vec<Row> = world.hosts.rows().collect();
    damage(&mut rows);
    Projection::restore(world.hosts.position(), rows).unwrap_err()
}

#[test]
fn invalid_snapshot_rows_are_rejected() {
    fn snapshots(rows: &mut [Row]) -> &mut Snapshot {
        let found = rows.iter_mut().find_map(|row| match row {
            Row::Snapshot(snapshot) => Some(Arc::make_mut(snapshot)),
            _ => None,
        });
        found.unwrap()
    }
    fn old(rows: &mut [Row]) -> &mut OldRow {
        let found = rows.iter_mut().find_map(|row| match row {
            Row::Old(old) if old.host.is_some() => Some(old),
            _ => None,
        });
        found.unwrap()
    }
    let twice = refused(|rows| {
        let mut other = snapshots(rows).clone();
        other.revision = Revision::new(1);
        rows.push(Row::Snapshot(Arc::new(other)));
    });
    assert!(matches!(twice, RestoreError::SnapshotTwice { .. }));
    for ahead in [
        (|rows| snapshots(rows).revision = Revision::new(9)) as fn(&mut Vec<Row>),
        |rows| snapshots(rows).created = Timestamp::from_millis(u64::MAX),
    ] {
        assert!(matches!(refused(ahead), RestoreError::SnapshotAhead { .. }));
    }
    for orphan in [
        (|rows| {
            let twice = old(rows).clone();
            rows.push(Row::Old(twice));
        }) as fn(&mut Vec<Row>),
        |rows| rows.retain(|row| !matches!(row, Row::Snapshot(_))),
        |rows| old(rows).snapshot = Revision::new(1),
        |rows| Arc::make_mut(old(rows).host.as_mut().unwrap()).version = Revision::new(2),
        |rows| old(rows).id = hosts::HostId::from_u128(1),
    ] {
        assert!(matches!(refused(orphan), RestoreError::Old { .. }));
    }
}

#[test]
fn at_most_1000_snapshots_can_be_restored() {
    let mut world = World::new();
    world.snapshot("");
    let first = Snapshot::clone(world.hosts.snapshots().next().unwrap());
    let mut position = world.hosts.position();
    position.revision = Revision::new(5000);
    let rows = |n: u64| {
        (1..=n).map(|n| {
            Row::Snapshot(Arc::new(Snapshot {
                id: SnapshotId::from_u128(u128::from(n)),
                revision: Revision::new(n),
                ..first.clone()
            }))
        })
    };
    for n in [999, 1000] {
        assert!(Projection::restore(position, rows(n)).is_ok());
    }
    assert_eq!(
        Projection::restore(position, rows(1001)),
        Err(RestoreError::TooManySnapshots)
    );
}

#[test]
fn the_digest_covers_snapshots_and_their_old_records() {
    let mut world = World::new();
    let nas = world.add("10.0.0.7 nas.lan");
    world.snapshot("x");
    world.update(nas.id, rename("attic.lan")).unwrap();
    let digest = |damage: &dyn Fn(&mut Row)| {
        let rows = world.hosts.rows().map(|mut row| {
            damage(&mut row);
            row
        });
        Projection::restore(world.hosts.position(), rows)
            .unwrap()
            .digest()
    };
    let mut digests = vec![
        world.hosts.digest(),
        digest(&|row| {
            if let Row::Snapshot(snapshot) = row {
                Arc::make_mut(snapshot).name = None;
            }
        }),
        digest(&|row| {
            if let Row::Snapshot(snapshot) = row {
                Arc::make_mut(snapshot).hosts = 9;
            }
        }),
        digest(&|row| {
            if let Row::Old(old) = row {
                old.host = None;
            }
        }),
    ];
    digests.sort();
    digests.dedup();
    assert_eq!(digests.len(), 4);
}
