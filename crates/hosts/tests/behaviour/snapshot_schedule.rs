//! Scheduled snapshots.

use std::time::Duration;

use hosts::{Command, ConflictMode, Decision, Label, Retention, Stamp, Timestamp, decide_within};

use crate::world::{World, delete, row};

const DAY_MS: u64 = 86_400_000;

impl World {
    fn is_due(&self) -> bool {
        let now = Timestamp::from_millis(self.clock);
        self.hosts
            .is_snapshot_due(Duration::from_millis(DAY_MS), now)
    }

    fn commit_within(&mut self, retention: &Retention, by: &str, command: &Command) {
        let stamp = Stamp {
            by: by.parse().unwrap(),
            ..self.stamp(command)
        };
        match decide_within(&self.hosts, command, stamp, retention) {
            Ok(Decision::Commit(change)) => drop(self.apply(&change).unwrap()),
            other => panic!("{other:?}"),
        }
    }

    fn schedule(&mut self, retention: &Retention) {
        self.commit_within(retention, "node:1", &Command::scheduled_snapshot());
    }

    fn create(&mut self, retention: &Retention, trigger: &str) {
        let command = Command::CreateSnapshot {
            name: None,
            trigger: Some(Label::parse("trigger", trigger).unwrap()),
        };
        self.commit_within(retention, "editor:cron", &command);
    }

    fn triggers(&self) -> Vec<&str> {
        self.hosts
            .snapshots()
            .map(|one| one.trigger.as_str())
            .collect()
    }
}

#[test]
fn a_snapshot_is_due_an_interval_after_the_first_change_that_the_last_one_lacks() {
    let (mut world, usual) = (World::new(), Retention::default());
    assert!(!world.is_due(), "there are no hosts");
    world.add("10.0.0.7 nas.lan");
    assert!(world.is_due());
    world.schedule(&usual);
    world.create(&usual, "manual");
    world.clock += 10 * DAY_MS;
    assert!(!world.is_due(), "no host has changed");

    let changed = world.add("10.0.0.8 tv.lan").created.as_millis();
    world.create(&usual, "scheduled");
    world.add("10.0.0.9 radio.lan");
    world.clock = changed + DAY_MS - 1;
    assert!(!world.is_due());
    world.clock += 1;
    assert!(world.is_due(), "the snapshot of a user does not count");
    world.schedule(&usual);

    let passing = world.add("10.0.0.10 passing.lan");
    world.run(&delete(passing.id)).unwrap();
    world.clock += 2 * DAY_MS;
    assert!(!world.is_due(), "the hosts are those of the snapshot");
}

#[test]
fn a_snapshot_is_due_although_the_history_has_lost_the_change() {
    let mut world = World::new();
    let short = Retention {
        changes_max: 1,
        ..Retention::default()
    };
    world.schedule(&short);
    world.add("10.0.0.7 nas.lan");
    world.create(&short, "manual");
    assert!(!world.is_due());
    world.clock += DAY_MS;
    assert!(world.is_due());
}

#[test]
fn fourteen_scheduled_snapshots_are_kept_beside_the_others() {
    let mut world = World::new();
    let two = Retention {
        snapshots_max: 2,
        ..Retention::default()
    };
    world.create(&two, "first");
    // That of a user is an ordinary one, whatever its trigger.
    world.create(&two, "scheduled");
    let mut made = Vec::new();
    for _ in 0..16 {
        world.clock += 7 * DAY_MS;
        world.schedule(&two);
        made.push(world.hosts.revision());
    }
    let kept =
        |world: &World| -> Vec<_> { world.hosts.snapshots().map(|it| it.revision).collect() };
    assert_eq!(kept(&world)[2..], made[2..]);
    assert_eq!(world.triggers()[0], "first");

    for _ in 0..3 {
        world.create(&two, "pre-apply");
    }
    assert_eq!(kept(&world)[2..16], made[2..]);
    assert_eq!(world.triggers()[16..], ["pre-apply"; 2]);
}

#[test]
fn the_size_limit_deletes_scheduled_snapshots_first_and_keeps_the_way_back() {
    let mut world = World::new();
    let small = Retention {
        snapshots_bytes_max: 20_000,
        ..Retention::default()
    };
    let import = |world: &mut World, comment: &str| {
        let rows = (0..100).map(|n| row(&format!("10.0.0.{n} h{n}.lan # {comment}")));
        let command = Command::import(rows.collect(), ConflictMode::Replace);
        world.commit_within(&small, "editor:alice", &command);
    };
    import(&mut world, "first");
    world.create(&small, "before");
    import(&mut world, "second");
    world.schedule(&small);
    assert_eq!(world.triggers(), ["before", "scheduled"]);
    import(&mut world, "third");
    world.schedule(&small);
    assert_eq!(world.triggers(), ["before", "scheduled"]);
}
