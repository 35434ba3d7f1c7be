//! The change of a recovery: revision, zone serial, history, and the positions that it loses.

use hosts::{
    Command, HistoryUnavailable, Projection, Recovery, RecoveryKind, RenderOptions, Revision,
    Timestamp,
};

use crate::world::World;

/// Three hosts, at the revisions 1 to 3.
fn three_hosts() -> World {
    let mut world = World::new();
    for line in ["10.0.0.1 a.lan", "10.0.0.2 b.lan", "10.0.0.3 c.lan"] {
        world.add(line);
    }
    world
}

/// Recovers `seconds` later, or without a clock. Returns the revision.
fn recover(world: &mut World, kind: RecoveryKind, certain: u64, seconds: Option<u64>) -> Revision {
    world.clock += seconds.unwrap_or(0) * 1000;
    let now = seconds.map(|_| Timestamp::from_millis(world.clock));
    let recovery = Recovery {
        kind,
        revision: Recovery::revision_after(world.index, now),
        certain: Revision::new(certain),
        node: 1,
        now,
        revoked: vec!["node:2".parse().unwrap()],
        keeps_trust: true,
        trust_events: Vec::new(),
    };
    world.hosts = recovery.apply_to(world.hosts.clone()).unwrap();
    world.index = recovery.revision.get();
    recovery.revision
}

#[test]
fn a_recovery_is_a_change_in_the_history_that_cannot_be_undone() {
    for (kind, action) in [
        (RecoveryKind::Recover, "recover"),
        (RecoveryKind::Restore, "restore"),
    ] {
        let mut world = three_hosts();
        let revision = recover(&mut world, kind, 3, Some(60));
        assert_eq!(revision.get(), world.clock);
        let hosts = &world.hosts;
        assert_eq!((hosts.len(), hosts.history_len()), (3, 4));
        assert_eq!(hosts.rendered(&RenderOptions::default()), revision);
        let outcome = &hosts.request_at(revision).unwrap().answer.outcome;
        assert_eq!(outcome.action(), action);
        assert!(hosts.is_revoked(&"node:2".parse().unwrap()));
        let stored = Projection::restore(hosts.position(), hosts.rows()).unwrap();
        assert_eq!(stored.digest(), hosts.digest());

        let undo = |revision| Command::Undo {
            revision,
            partial: false,
        };
        let refused = world.run(&undo(revision)).unwrap_err();
        assert_eq!(refused.reason(), "NOT_UNDOABLE");
        world.run(&undo(Revision::new(3))).unwrap();
        assert_eq!(world.hosts.len(), 2);
    }
}

#[test]
fn positions_that_may_be_of_lost_changes_are_refused_also_after_a_second_recovery() {
    let mut world = three_hosts();
    let first = recover(&mut world, RecoveryKind::Recover, 2, Some(60));
    world.add("10.0.0.4 d.lan");
    let certain = world.index;
    let second = recover(&mut world, RecoveryKind::Recover, certain, Some(60));
    for (requested, lost_at) in [
        (2, None),
        (3, Some(first)),
        (102, Some(first)),
        (first.get() - 1, Some(first)),
        (first.get(), None),
        (certain, None),
        (certain + 1, Some(second)),
        (second.get(), None),
    ] {
        let requested = Revision::new(requested);
        let expected = lost_at.map(|oldest| HistoryUnavailable::Lost { requested, oldest });
        assert_eq!(world.hosts.check_position(requested).err(), expected);
        assert_eq!(world.hosts.as_of(requested).err(), expected);
    }
    assert_eq!(world.hosts.as_of(Revision::new(1)).unwrap().len(), 1);
}

#[test]
fn revision_and_serial_rise_with_each_restore_of_one_backup() {
    let mut backup = three_hosts();
    // The second backup is from after a recovery, so its serial is ahead of the clock.
    for _ in 0..2 {
        let (mut first, mut second) = (backup.clone(), backup.clone());
        recover(&mut first, RecoveryKind::Restore, backup.index, Some(60));
        let serial = first.hosts.serial();
        assert!(serial >= backup.hosts.serial() + 1_000_000);
        first.add(&format!("10.0.0.9 h{serial}.lan"));
        assert_eq!(first.hosts.serial(), serial + 1);

        recover(&mut second, RecoveryKind::Restore, backup.index, Some(120));
        assert!(second.index > first.index);
        assert!(second.hosts.serial() > first.hosts.serial());
        backup = second;
    }
}

#[test]
fn revision_and_serial_rise_without_a_clock_and_with_one_that_is_behind() {
    let mut world = three_hosts();
    let (serial, stamp) = (world.hosts.serial(), world.hosts.last_stamp());
    let revision = recover(&mut world, RecoveryKind::Recover, 3, None);
    assert_eq!(revision.get(), 1_000_000_003);
    assert_eq!(world.hosts.serial(), serial + 1_000_000);
    assert!(world.hosts.last_stamp() >= stamp);

    let behind = Some(Timestamp::from_millis(5));
    assert_eq!(Recovery::revision_after(5, behind).get(), 1_000_000_005);
}
