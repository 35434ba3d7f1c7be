//! The size limit of named snapshots.

use hosts::{
    Command, ConflictMode, Decision, Event, Outcome, Retention, SnapshotId, decide_within,
};

use crate::snapshots::automatic;
use crate::world::{World, delete, row};

/// Hosts of one import. Their old records take 55 kB, and the marks of an older snapshot that they did not exist 13 kB.
const HOSTS: usize = 200;

impl World {
    /// Runs a command that changes something, with this size limit of snapshots.
    fn run_within(&mut self, snapshots_bytes_max: usize, command: &Command) -> Outcome {
        let retention = Retention {
            snapshots_bytes_max,
            ..Retention::default()
        };
        let stamp = self.stamp(command);
        match decide_within(&self.hosts, command, stamp, &retention) {
            Ok(Decision::Commit(change)) => self.apply(&change).unwrap().answer.outcome,
            other => panic!("{other:?}"),
        }
    }

    /// Creates an automatic snapshot.
    fn snapshot_within(&mut self, snapshots_bytes_max: usize) -> SnapshotId {
        match self.run_within(snapshots_bytes_max, &automatic()) {
            Outcome::SnapshotCreated(made) => made.id,
            other => panic!("not made: {other:?}"),
        }
    }

    fn snapshot_ids(&self) -> Vec<SnapshotId> {
        self.hosts.snapshots().map(|snapshot| snapshot.id).collect()
    }

    fn delete_all_within(&mut self, snapshots_bytes_max: usize) {
        let ids: Vec<_> = self.hosts.hosts().map(|host| host.id).collect();
        for id in ids {
            self.run_within(snapshots_bytes_max, &delete(id));
        }
    }
}

/// A cluster with one host, in which every member reads format 7 or not.
fn with_level(level: bool) -> World {
    let mut world = World::new();
    let mut first = world.change(&Command::AddHost(row("10.0.0.1 stays.lan")));
    if level {
        first.events.push(Event::FormatRaised { format: 7 });
    }
    world.apply(&first).unwrap();
    world
}

fn import(round: usize) -> Command {
    let rows = (0..HOSTS).map(|n| row(&format!("10.{round}.0.{n} h{n}.lan")));
    Command::import(rows.collect(), ConflictMode::Strict)
}

#[test]
fn repeated_imports_and_rollbacks_leave_the_hosts_of_the_last_one() {
    const LIMIT: usize = 80_000;
    let mut world = with_level(true);
    let target = world.snapshot("").id;
    let mut newest = None;
    for round in 1..=14 {
        world.run_within(LIMIT, &import(round));
        let back = world.run_within(LIMIT, &Command::RollBack { to: target });
        let Outcome::RolledBack(counts) = back else {
            panic!("not rolled back: {back:?}");
        };
        assert_eq!(world.lines(), ["10.0.0.1 stays.lan"]);
        newest = counts.backup;
        assert_eq!(world.snapshot_ids(), [target, newest.unwrap()]);
        let rows = world.hosts.snapshot_rows();
        assert_eq!(rows, 2 * HOSTS, "in round {round}");
        assert!(world.hosts.snapshot_bytes() < LIMIT);
    }
    let to = newest.unwrap();
    world.run_within(LIMIT, &Command::RollBack { to });
    assert_eq!(world.hosts.len(), HOSTS + 1, "the last rollback is undone");
}

#[test]
fn a_deleted_snapshot_leaves_no_marks_of_its_hosts_once_every_member_reads_format_7() {
    // Nodes of earlier versions keep the marks, and all nodes must have equal states.
    for (level, rows) in [(false, HOSTS), (true, 0)] {
        let mut world = with_level(level);
        let to = world.snapshot("").id;
        world.run(&import(1)).unwrap();
        world.run(&Command::RollBack { to }).unwrap();
        let backup = *world.snapshot_ids().last().unwrap();
        assert_eq!(world.hosts.snapshot_rows(), 2 * HOSTS);
        let deletion = world.change(&Command::DeleteSnapshot { id: backup });
        let applied = world.apply(&deletion).unwrap();
        assert_eq!(world.hosts.snapshot_rows(), rows);
        let changed = applied.rows.iter();
        let deleted = changed.filter(|key| world.hosts.row(**key).is_none());
        assert_eq!(
            deleted.count(),
            2 * HOSTS + 1 - rows,
            "and their stored rows"
        );
        let seen = world.hosts.as_of_snapshot(to).unwrap();
        assert_eq!(seen.len(), 1);
    }
}

#[test]
fn a_large_newest_snapshot_stays_and_does_not_push_out_small_ones() {
    const LIMIT: usize = 20_000;
    let mut world = with_level(true);
    world.run(&import(1)).unwrap();
    let mut made = Vec::new();
    for n in 0..3 {
        made.push(world.snapshot_within(LIMIT));
        world.add(&format!("10.0.1.{n} new.lan"));
    }
    made.push(world.snapshot_within(LIMIT));
    world.delete_all_within(LIMIT);
    assert!(world.hosts.snapshot_bytes() > 2 * LIMIT);
    assert_eq!(world.snapshot_ids(), made);

    // The next one takes its place. Its records belong to all of them, so only the deletion of all frees them.
    let next = world.snapshot_within(LIMIT);
    assert_eq!(world.snapshot_ids(), [next]);
    assert_eq!(world.hosts.snapshot_bytes(), 0);
}

#[test]
fn repeated_rollbacks_to_a_snapshot_do_not_delete_it() {
    // The marks of the imported hosts take 13 kB of it, and the backup of each rollback more than all.
    const LIMIT: usize = 20_000;
    let mut world = with_level(true);
    let target = world.snapshot("").id;
    for round in 1..=3 {
        world.run_within(LIMIT, &import(round));
        assert!(world.snapshot_ids().contains(&target), "in round {round}");
        world.run_within(LIMIT, &Command::RollBack { to: target });
    }
}

#[test]
fn the_snapshot_of_a_user_is_not_deleted_for_its_size_and_leaves_no_room_for_another() {
    const LIMIT: usize = 20_000;
    let mut world = with_level(true);
    world.run(&import(1)).unwrap();
    let made = world.snapshot("").id;
    world.delete_all_within(LIMIT);
    let next = world.snapshot_within(LIMIT);
    assert_eq!(world.snapshot_ids(), [made, next]);

    let create = Command::CreateSnapshot {
        name: None,
        trigger: None,
    };
    let retention = Retention {
        snapshots_bytes_max: LIMIT,
        ..Retention::default()
    };
    let stamp = world.stamp(&create);
    let refused = decide_within(&world.hosts, &create, stamp, &retention);
    assert_eq!(refused.unwrap_err().reason(), "TOO_MANY_SNAPSHOTS");
    world.run_within(LIMIT, &Command::RollBack { to: made });
    assert_eq!(world.hosts.len(), HOSTS + 1);
}

#[test]
fn a_snapshot_that_alone_frees_much_is_deleted_before_older_ones() {
    const LIMIT: usize = 60_000;
    let mut world = with_level(true);
    let first = world.snapshot_within(LIMIT);
    world.run_within(LIMIT, &import(1));
    let large = world.snapshot_within(LIMIT);
    world.delete_all_within(LIMIT);
    assert_eq!(world.snapshot_ids(), [first, large]);
    let next = world.snapshot_within(LIMIT);
    assert_eq!(world.snapshot_ids(), [first, next]);
}
