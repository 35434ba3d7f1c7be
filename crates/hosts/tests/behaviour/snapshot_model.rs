//! Random changes, snapshots, deletions and rollbacks, compared with a model that stores full copies of every snapshot,
//! and of the hosts after every change.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use hosts::{
    Answer, Change, Command, ConflictMode, Decision, Event, HistoryUnavailable, Host, HostFields,
    HostId, HostPatch, Outcome, Point, Projection, Rejection, Retention, Revision, SnapshotId,
    Timestamp, decide_within,
};
use proptest::collection::vec;
use proptest::prelude::*;

use crate::snapshots::automatic;
use crate::world::{World, row};

/// A random request. Hosts and snapshots are selected by their position among all that ever existed.
#[derive(Clone, Debug)]
enum Step {
    Add(u8),
    Rename(usize, u8),
    Toggle(usize),
    Delete(usize),
    Replace(Vec<u8>),
    Create,
    Drop(usize),
    RollBack(usize),
    /// This many hours without a request.
    Wait(u64),
}

type Copy = BTreeMap<HostId, Host>;

struct Model {
    world: World,
    retention: Retention,
    /// Whether every member reads format 7 before the first change.
    has_level: bool,
    hosts: Vec<HostId>,
    ever: Vec<SnapshotId>,
    /// The expected snapshots: full copies, the oldest first, with their times.
    copies: Vec<(SnapshotId, u64, Copy)>,
    /// The hosts before the first change and after each one, with revision and time.
    past: Vec<(Revision, u64, Copy)>,
    /// How many of them the history no longer has.
    forgotten: usize,
}

const HOUR: u64 = 3_600_000;

fn copy(hosts: &Projection) -> Copy {
    let hosts = hosts.hosts().map(|host| (host.id, Host::clone(host)));
    hosts.collect()
}

fn fields(copy: &Copy) -> Vec<(HostId, HostFields, u64)> {
    let host = |host: &Host| (host.id, host.fields.clone(), host.created.as_millis());
    copy.values().map(host).collect()
}

fn line(n: u8) -> HostFields {
    row(&format!("10.0.0.{} h{n}.lan", n % 4))
}

impl Model {
    fn new(retention: Retention, has_level: bool) -> Self {
        Self {
            world: World::new(),
            retention,
            has_level,
            hosts: Vec::new(),
            ever: Vec::new(),
            copies: Vec::new(),
            past: vec![(Revision::default(), 0, Copy::new())],
            forgotten: 0,
        }
    }

    fn host(&self, n: usize) -> HostId {
        match self.hosts.len() {
            0 => HostId::from_u128(0),
            many => self.hosts[n % many],
        }
    }

    fn snapshot(&self, n: usize) -> SnapshotId {
        match self.ever.len() {
            0 => SnapshotId::from_u128(0),
            many => self.ever[n % many],
        }
    }

    fn decide(&mut self, command: &Command) -> Result<Decision, Rejection> {
        let stamp = self.world.stamp(command);
        decide_within(&self.world.hosts, command, stamp, &self.retention)
    }

    fn run(&mut self, command: &Command) -> Option<Answer> {
        match self.decide(command) {
            Ok(Decision::Commit(mut change)) => {
                if self.has_level && self.world.hosts.position().level.is_none() {
                    change.events.push(Event::FormatRaised { format: 7 });
                }
                let answer = self.world.apply(&change).expect("just decided").answer;
                let hosts = &self.world.hosts;
                let made = hosts.last_stamp().as_millis();
                self.past.push((hosts.revision(), made, copy(hosts)));
                self.forget(made);
                Some(answer)
            }
            Ok(Decision::Unchanged(answer)) => Some(answer),
            Ok(Decision::Answered(_)) => panic!("a new request was answered"),
            Err(_) => None,
        }
    }

    fn update(&mut self, id: HostId, patch: HostPatch) {
        let expected = None;
        self.run(&Command::UpdateHost {
            id,
            patch,
            expected,
        });
    }

    fn take(&mut self, step: &Step) {
        match step {
            Step::Add(n) => {
                if let Some(answer) = self.run(&Command::AddHost(line(*n)))
                    && let Outcome::Added(host) = answer.outcome
                {
                    self.hosts.push(host.id);
                }
            }
            Step::Rename(at, n) => {
                let (id, line) = (self.host(*at), line(*n));
                self.update(
                    id,
                    HostPatch {
                        address: line.address(),
                        hostname: Some(line.hostname),
                        ..HostPatch::default()
                    },
                );
            }
            Step::Toggle(at) => {
                let id = self.host(*at);
                let enabled = self.world.hosts.host(id).map(|host| !host.enabled);
                self.update(
                    id,
                    HostPatch {
                        enabled,
                        ..HostPatch::default()
                    },
                );
            }
            Step::Delete(at) => {
                let (id, expected) = (self.host(*at), None);
                self.run(&Command::DeleteHost { id, expected });
            }
            Step::Replace(lines) => {
                let rows = lines.iter().map(|n| line(*n)).collect();
                let mode = ConflictMode::Replace;
                self.run(&Command::import(rows, mode));
                let known = copy(&self.world.hosts);
                self.hosts.extend(known.keys());
                self.hosts.sort();
                self.hosts.dedup();
            }
            Step::Create => self.create(),
            Step::Drop(at) => self.drop_snapshot(*at),
            Step::RollBack(at) => self.roll_back(*at),
            Step::Wait(hours) => self.world.clock += hours * HOUR,
        }
    }

    /// Applies the retention and adds a new copy.
    fn kept(&mut self, id: SnapshotId, content: Copy, needed: Option<SnapshotId>) {
        let now = self.world.hosts.last_stamp().as_millis();
        let age_max = u64::try_from(self.retention.snapshot_age_max.as_millis()).unwrap();
        let others = |copies: &[(SnapshotId, u64, Copy)]| {
            copies.iter().filter(|c| Some(c.0) != needed).count()
        };
        while others(&self.copies) >= self.retention.snapshots_max {
            let oldest = self.copies.iter().position(|c| Some(c.0) != needed);
            self.copies.remove(oldest.unwrap());
        }
        self.copies
            .retain(|(id, made, _)| Some(*id) == needed || now - made <= age_max);
        self.copies.push((id, now, content));
        self.ever.push(id);
    }

    fn create(&mut self) {
        let content = copy(&self.world.hosts);
        let command = automatic();
        let answer = self.run(&command).expect("the retention makes it possible");
        let Outcome::SnapshotCreated(made) = answer.outcome else {
            panic!("not created: {answer:?}");
        };
        assert_eq!(made.hosts as usize, content.len());
        self.kept(made.id, content, None);
    }

    fn drop_snapshot(&mut self, at: usize) {
        let id = self.snapshot(at);
        let there = self.copies.iter().position(|copy| copy.0 == id);
        match (self.run(&Command::DeleteSnapshot { id }), there) {
            (Some(answer), Some(place)) => {
                assert_eq!(answer.outcome, Outcome::SnapshotDeleted(id));
                self.copies.remove(place);
            }
            (None, None) => {}
            other => panic!("{other:?}"),
        }
    }

    fn roll_back(&mut self, at: usize) {
        let to = self.snapshot(at);
        let target = self.copies.iter().find(|copy| copy.0 == to);
        let target = target.map(|(_, _, content)| content.clone());
        let before = copy(&self.world.hosts);
        match (self.run(&Command::RollBack { to }), target) {
            (Some(answer), Some(target)) => {
                let Outcome::RolledBack(counts) = answer.outcome else {
                    panic!("not rolled back: {answer:?}");
                };
                let after = copy(&self.world.hosts);
                assert_eq!(
                    fields(&after),
                    fields(&target),
                    "ids and times of creation too"
                );
                assert_eq!(counts.hosts as usize, after.len());
                let same = fields(&before) == fields(&after);
                assert_eq!(counts.backup.is_none(), same);
                if let Some(backup) = counts.backup {
                    assert_eq!(answer.revision, self.world.hosts.revision());
                    self.kept(backup, before, Some(to));
                }
            }
            (None, None) => {}
            other => panic!("{other:?}"),
        }
    }

    /// Accepts that the size limit has deleted snapshots, except for the newest one.
    fn accept_deletions(&mut self) {
        let hosts = &self.world.hosts;
        let newest = self.copies.last().map(|copy| copy.0);
        self.copies.retain(|copy| hosts.snapshot(copy.0).is_some());
        assert_eq!(self.copies.last().map(|copy| copy.0), newest);
    }

    fn compare(&self) {
        let hosts = &self.world.hosts;
        let there: Vec<SnapshotId> = hosts.snapshots().map(|s| s.id).collect();
        let expected: Vec<SnapshotId> = self.copies.iter().map(|copy| copy.0).collect();
        assert_eq!(there, expected);
        let live = copy(hosts);
        for (id, _, content) in &self.copies {
            let seen = hosts.as_of_snapshot(*id).expect("it exists");
            assert_eq!(copy(&seen), *content, "versions and times too");
            for host in content.values() {
                for name in host.names() {
                    assert_eq!(seen.owner(host.address().unwrap(), name), Some(host.id));
                }
            }
            self.compare_difference(Point::Snapshot(*id), content, Point::Now, &live);
            if let Some((other, _, newest)) = self.copies.last() {
                let other = Point::Snapshot(*other);
                self.compare_difference(other, newest, Point::Snapshot(*id), content);
            }
        }
        self.compare_history();
        let again = Projection::restore(hosts.position(), hosts.rows()).expect("its own rows");
        assert_eq!(&again, hosts);
        assert_eq!(again.digest(), hosts.digest(), "from scratch");
        assert_eq!(hosts.rows_len(), hosts.rows().count());
        for row in hosts.rows() {
            assert_eq!(hosts.row(row.key()), Some(row));
        }
    }

    /// Applies the retention of the history for a change at `now`.
    fn forget(&mut self, now: u64) {
        let age_max = u64::try_from(self.retention.change_age_max.as_millis()).unwrap();
        while let Some((_, made, _)) = self.past.get(self.forgotten + 1)
            && (self.past.len() - 1 - self.forgotten > self.retention.changes_max
                || now - made > age_max)
        {
            self.forgotten += 1;
        }
    }

    /// Checks that the history has every expected change, its differences, and the hosts as of its revision.
    fn compare_history(&self) {
        let hosts = &self.world.hosts;
        let kept = &self.past[self.forgotten..];
        let begins = kept[0].0;
        assert_eq!(hosts.history_begins(), begins);
        assert_eq!(hosts.history_len(), kept.len() - 1, "without a gap");
        for (change, pair) in hosts.history().zip(kept.windows(2)) {
            let [(previous, _, before), (revision, made, after)] = pair else {
                panic!("pairs");
            };
            let head = (change.previous, change.revision, change.at.as_millis());
            assert_eq!(head, (*previous, *revision, *made));
            let differences = change.differences.as_ref().expect("a small change");
            assert_eq!(change.hosts as usize, differences.len());
            let mut made_of = before.clone();
            for difference in differences.iter() {
                let id = difference.id().expect("one side exists");
                assert_eq!(difference.before.as_deref(), made_of.get(&id));
                match &difference.after {
                    Some(host) => made_of.insert(id, Host::clone(host)),
                    None => made_of.remove(&id),
                };
            }
            assert_eq!(made_of, *after, "at {revision}");
        }
        // A part of them in each step; over all steps, every one is checked.
        let turn = self.past.len() % 5;
        let past = self.past.iter().skip(turn).step_by(5);
        for (revision, made, content) in past {
            let seen = hosts.as_of(*revision);
            if *revision < begins {
                let (requested, oldest) = (*revision, begins);
                assert_eq!(
                    seen,
                    Err(HistoryUnavailable::Compacted { requested, oldest })
                );
                continue;
            }
            let seen = seen.expect("the history has it");
            assert_eq!(
                copy(&seen),
                *content,
                "versions and times too, at {revision}"
            );
            assert_eq!(seen.revision(), *revision);
            let at = hosts.revision_at(Timestamp::from_millis(*made));
            assert_eq!(at, Some(*revision), "every change has a time of its own");
        }
    }

    fn compare_difference(&self, from: Point, before: &Copy, to: Point, after: &Copy) {
        let mut expected: Vec<(Option<&Host>, Option<&Host>)> = before
            .keys()
            .chain(after.keys().filter(|id| !before.contains_key(id)))
            .map(|id| (before.get(id), after.get(id)))
            .filter(|(a, b)| a.map(|it| &it.fields) != b.map(|it| &it.fields))
            .collect();
        expected.sort_by_key(|(a, b)| {
            let host = b.or(*a).expect("one of them exists");
            (host.address().unwrap(), host.hostname.clone(), host.id)
        });
        let found = self.world.hosts.differences(from, to).expect("both exist");
        let found: Vec<_> = found
            .iter()
            .map(|d| (d.before.as_deref(), d.after.as_deref()))
            .collect();
        assert_eq!(found, expected);
    }
}

fn any_step() -> impl Strategy<Value = Step> {
    prop_oneof![
        5 => any::<u8>().prop_map(|n| Step::Add(n % 12)),
        4 => (any::<usize>(), any::<u8>()).prop_map(|(at, n)| Step::Rename(at, n % 12)),
        2 => any::<usize>().prop_map(Step::Toggle),
        3 => any::<usize>().prop_map(Step::Delete),
        2 => vec(0..12u8, 1..5).prop_map(Step::Replace),
        4 => Just(Step::Create),
        2 => any::<usize>().prop_map(Step::Drop),
        3 => any::<usize>().prop_map(Step::RollBack),
        1 => (1..30u64).prop_map(Step::Wait),
    ]
}

fn any_retention() -> impl Strategy<Value = Retention> {
    let limits = (1..6usize, 1..60u64, 1..40usize, 1..60u64);
    limits.prop_map(
        |(snapshots_max, hours, changes_max, change_hours)| Retention {
            snapshots_max,
            snapshot_age_max: Duration::from_millis(hours * HOUR),
            changes_max,
            change_age_max: Duration::from_millis(change_hours * HOUR),
            ..Retention::default()
        },
    )
}

proptest! {
    #![proptest_config(test_support::cases(test_support::size(64, 256)))]

    #[test]
    fn snapshots_and_history_equal_full_copies(
        retention in any_retention(),
        has_level: bool,
        steps in vec(any_step(), 1..50),
    ) {
        let mut model = Model::new(retention, has_level);
        for step in &steps {
            model.take(step);
            model.compare();
        }
    }

    #[test]
    fn snapshots_deleted_by_the_size_limit_leave_the_others_intact(
        snapshots_bytes_max in 0..5_000usize,
        has_level: bool,
        steps in vec(any_step(), 1..50),
    ) {
        let retention = Retention { snapshots_bytes_max, ..Retention::default() };
        let mut model = Model::new(retention, has_level);
        for step in &steps {
            model.take(step);
            model.accept_deletions();
            model.compare();
        }
    }

    /// Decides everything on one projection and applies it in order: rejected changes have no effect, and an accepted
    /// rollback has restored the hosts of its snapshot.
    #[test]
    fn outdated_decisions_are_rejected(
        first in vec(any_step(), 1..20),
        late in vec(any_step(), 2..8),
    ) {
        let mut model = Model::new(Retention::default(), true);
        for step in &first {
            model.take(step);
        }
        let changes: Vec<Change> = late
            .iter()
            .filter_map(|step| {
                let command = match step {
                    Step::Create => automatic(),
                    Step::Drop(at) => Command::DeleteSnapshot { id: model.snapshot(*at) },
                    Step::RollBack(at) => Command::RollBack { to: model.snapshot(*at) },
                    Step::Delete(at) => {
                        Command::DeleteHost { id: model.host(*at), expected: None }
                    }
                    Step::Add(n) => Command::AddHost(line(*n)),
                    _ => return None,
                };
                match model.decide(&command) {
                    Ok(Decision::Commit(change)) => Some(change),
                    _ => None,
                }
            })
            .collect();
        for change in &changes {
            let before = Arc::new(model.world.hosts.clone());
            let applied = model.world.apply(change);
            let hosts = &model.world.hosts;
            if let Ok(applied) = applied
                && let Outcome::RolledBack(counts) = applied.answer.outcome
            {
                let to = change.events.iter().find_map(|event| match event {
                    Event::RolledBack { to, .. } => Some(*to),
                    _ => None,
                });
                let shown = hosts.as_of_snapshot(to.unwrap()).unwrap();
                prop_assert_eq!(fields(&copy(hosts)), fields(&copy(&shown)));
                let backup = hosts.as_of_snapshot(counts.backup.unwrap()).unwrap();
                prop_assert_eq!(copy(&backup), copy(&before));
            }
            let again = Projection::restore(hosts.position(), hosts.rows());
            prop_assert_eq!(again.as_ref(), Ok(hosts));
            prop_assert_eq!(again.map(|p| p.digest()), Ok(hosts.digest()));
            prop_assert!(hosts.revision() <= Revision::new(model.world.index));
        }
    }
}
