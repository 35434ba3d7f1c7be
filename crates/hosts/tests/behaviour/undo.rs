//! Undo of one change.

use std::collections::BTreeMap;

use hosts::failover::{Check, FailoverCommand, Fault, Judgement, Mode, SetFailover, Timing};
use hosts::{
    Answer, Command, ConflictMode, Decision, EditCounts, HostFields, HostId, HostPatch, Lifetime,
    Outcome, Point, Projection, RecordCommand, Rejection, Revision, Stamp, Ttl, decide,
};
use proptest::prelude::*;

use crate::world::{World, address, delete, name, reason, row, update};

const ADMIN: &str = "admin:root";

impl World {
    /// Decides a command of this caller and applies the change.
    pub(crate) fn run_by(&mut self, by: &str, command: &Command) -> Result<Answer, Rejection> {
        let stamp = Stamp {
            by: by.parse().unwrap(),
            ..self.stamp(command)
        };
        match decide(&self.hosts, command, stamp)? {
            Decision::Commit(change) => self.apply(&change).map(|applied| applied.answer),
            Decision::Answered(answer) | Decision::Unchanged(answer) => Ok(answer),
        }
    }

    /// Runs a command, and returns its revision.
    fn revision_of(&mut self, command: &Command) -> Revision {
        self.run_by(ADMIN, command).unwrap().revision
    }

    /// The fields of all hosts and records.
    fn fields(&self) -> BTreeMap<HostId, HostFields> {
        let rows = self.hosts.hosts().chain(self.hosts.records());
        rows.map(|row| (row.id, row.fields.clone())).collect()
    }
}

pub(crate) const fn undo(revision: Revision) -> Command {
    Command::Undo {
        revision,
        partial: false,
    }
}

fn moved(id: HostId, ip: &str) -> Command {
    let patch = HostPatch {
        address: Some(address(ip)),
        ..HostPatch::default()
    };
    update(id, patch)
}

fn record(owner: &str, kind: &str, data: &str) -> Command {
    Command::AddHost(HostFields::parse_record(owner, kind, data).unwrap())
}

pub(crate) fn failover(hostname: &str, ips: &[&str]) -> Command {
    let check = Check {
        probe: "tcp:5432".parse().unwrap(),
        timing: Timing::from_millis(None, None).unwrap(),
    };
    let pools = ips.iter().map(|ip| vec![address(ip)]).collect();
    let set = SetFailover::new(name(hostname), None, pools, Some(check), Mode::Failback);
    Command::Failover(FailoverCommand::Set(set.unwrap()))
}

#[test]
fn the_changes_of_a_host_are_undone_one_after_the_other_although_its_version_rises() {
    let mut world = World::new();
    let nas = world.add("10.0.0.7 nas.lan files.lan # attic");
    let first = world.revision_of(&moved(nas.id, "10.0.0.8"));
    let second = world.revision_of(&moved(nas.id, "10.0.0.9"));
    let deleted = world.revision_of(&delete(nas.id));

    assert_eq!(reason(world.run(&undo(second))), "UNDO_CONFLICT");
    for revision in [deleted, second, first] {
        assert_eq!(world.run(&undo(revision)).unwrap().outcome.action(), "undo");
    }
    let back = world.hosts.host(nas.id).unwrap();
    assert_eq!(
        (back.fields.clone(), back.created),
        (nas.fields.clone(), nas.created)
    );
    assert_eq!(reason(world.run(&undo(first))), "UNDO_CONFLICT");

    let removed = world.revision_of(&undo(nas.version));
    assert_eq!(world.lines(), [""; 0]);
    world.run(&undo(removed)).unwrap();
    assert_eq!(world.lines(), ["10.0.0.7 nas.lan files.lan # attic"]);
}

#[test]
fn a_change_is_undone_after_a_later_one_of_other_fields_which_stays() {
    let mut world = World::new();
    let nas = world.add("10.0.0.7 nas.lan");
    let revision = world.revision_of(&moved(nas.id, "10.0.0.8"));
    let rename = HostPatch {
        hostname: Some(name("attic.lan")),
        ..HostPatch::default()
    };
    world.update(nas.id, rename).unwrap();
    world.run(&undo(revision)).unwrap();
    assert_eq!(world.lines(), ["10.0.0.7 attic.lan"]);
    assert_eq!(reason(world.run(&undo(nas.version))), "UNDO_CONFLICT");
}

#[test]
fn hosts_that_were_changed_again_are_named_or_left_out() {
    let mut world = World::new();
    let lines: Vec<_> = (1..=14).map(|n| format!("10.0.0.{n} h{n}.lan")).collect();
    let rows = lines.iter().map(|line| row(line)).collect();
    let revision = world.revision_of(&Command::import(rows, ConflictMode::Strict));
    let ids: Vec<_> = world.hosts.hosts().map(|host| host.id).collect();
    let message = |world: &mut World| world.run(&undo(revision)).unwrap_err().to_string();

    world.run(&moved(ids[0], "10.0.1.1")).unwrap();
    assert_eq!(
        message(&mut world),
        "h1.lan was changed again after revision 1"
    );
    for id in &ids[1..12] {
        world.run(&delete(*id)).unwrap();
    }
    assert!(message(&mut world).contains("h9.lan, h10.lan and 2 more were changed"));

    let partial = Command::Undo {
        revision,
        partial: true,
    };
    let counts = |deleted, left_out| {
        Outcome::Undone(EditCounts {
            deleted,
            left_out,
            ..EditCounts::default()
        })
    };
    let done = world.run(&partial).unwrap();
    assert_eq!(done.outcome, counts(2, 12));
    assert_eq!(world.lines(), ["10.0.1.1 h1.lan"]);
    let again = world.run(&partial).unwrap();
    assert_eq!(
        (again.outcome, again.revision),
        (counts(0, 14), done.revision)
    );
}

#[test]
fn an_undo_that_another_change_of_its_host_overtakes_is_rejected() {
    let mut world = World::new();
    let nas = world.add("10.0.0.7 nas.lan");
    let revision = world.revision_of(&moved(nas.id, "10.0.0.8"));
    let late = world.change(&undo(revision));
    let disable = HostPatch {
        enabled: Some(false),
        ..HostPatch::default()
    };
    world.update(nas.id, disable).unwrap();
    assert_eq!(reason(world.apply(&late)), "VERSION_MISMATCH");
}

#[test]
fn an_undo_obeys_the_rules_of_all_changes() {
    let mut world = World::new();
    let nas = world.add("10.0.0.7 nas.lan");
    let deleted = world.revision_of(&delete(nas.id));
    let again = world.add("10.0.0.7 nas.lan");
    assert_eq!(reason(world.run(&undo(deleted))), "DUPLICATE");
    world.run(&delete(again.id)).unwrap();
    world.run(&record("nas.lan", "CNAME", "db.lan")).unwrap();
    assert_eq!(reason(world.run(&undo(deleted))), "CNAME_CONFLICT");

    let set = world.revision_of(&failover("db.lan", &["10.0.0.8", "10.0.0.9"]));
    let ended = world.run(&undo(set)).unwrap().revision;
    assert_eq!(reason(world.run(&undo(ended))), "PERMISSION_DENIED");
    world.run_by(ADMIN, &undo(ended)).unwrap();
    assert_eq!(world.hosts.targets().len(), 2);
}

#[test]
fn a_change_without_differences_cannot_be_undone() {
    let mut world = World::new();
    world.snapshot("");
    let snapshot = world.hosts.revision();
    world.revision_of(&failover("db.lan", &["10.0.0.8", "10.0.0.9"]));
    let fall = Judgement {
        target: world.hosts.targets().into_keys().next().unwrap(),
        fault: Some(Fault::Timeout),
        observations: Vec::new(),
    };
    let verdict = world.run_by("node:1", &Command::Judge(vec![fall]));
    let many = (0..6000).map(|n| HostFields::new(address("10.1.0.1"), name(&format!("h{n}.lan"))));
    let large = world.revision_of(&Command::import(many.collect(), ConflictMode::Strict));

    for (revision, expected, words) in [
        (snapshot, "NOT_UNDOABLE", "no hosts"),
        (verdict.unwrap().revision, "NOT_UNDOABLE", "verdict"),
        (large, "NOT_UNDOABLE", "too many hosts"),
        (Revision::new(0), "CHANGE_NOT_FOUND", "revision 0"),
        (Revision::new(u64::MAX), "CHANGE_NOT_FOUND", "no change"),
    ] {
        let rejection = world.decide(&undo(revision)).unwrap_err();
        assert_eq!(rejection.reason(), expected);
        let change = world.hosts.change_at(revision);
        assert!(change.is_none_or(|change| !change.is_undoable()));
        assert!(rejection.to_string().contains(words), "{rejection}");
    }
}

/// The command of this kind on few names and addresses, so that commands meet.
fn command(world: &World, [kind, a, b, c]: [usize; 4]) -> Command {
    let (ip, host) = (
        |n| format!("10.0.0.{}", 1 + n % 4),
        |n| format!("h{}.lan", n % 5),
    );
    let line = |a, b, c| row(&format!("{} {} {} # {c}", ip(a), host(b), host(c)));
    let ids: Vec<_> = world.fields().into_keys().collect();
    let id = ids.get(a % ids.len().max(1)).copied();
    let id = id.unwrap_or(HostId::from_u128(1));
    let is_record = world.hosts.host(id).is_some_and(|row| row.is_record());
    let expected = None;
    let patch = HostPatch {
        enabled: Some(b % 2 == 0),
        ttl: Some(Ttl::new(30).filter(|_| c % 2 == 0)),
        ..HostPatch::default()
    };
    match (kind, is_record) {
        (0, _) => Command::AddHost(line(a, b, c)),
        (1, _) => record(&format!("*.{}", host(a)), "A", &ip(b)),
        (2, _) => record(&host(a), ["CNAME", "TXT"][c % 2], "other.lan"),
        (3, false) => update(id, patch),
        (3, true) => Command::Record(RecordCommand::Update {
            id,
            patch,
            expected,
        }),
        (4, false) => delete(id),
        (4, true) => Command::Record(RecordCommand::Delete { id, expected }),
        (5, _) => moved(id, &ip(b)),
        (6, _) => {
            let mode = [ConflictMode::Replace, ConflictMode::Exact][c % 2];
            Command::import(vec![line(a, b, b), line(b, c, c)], mode)
        }
        (7, _) => failover(&host(a), &[&ip(b), &ip(b + 1)]),
        (8, _) => Command::AddExpiring {
            host: line(a, b, c),
            lifetime: Lifetime::from_seconds(60).unwrap(),
        },
        (9, _) => Command::RollBack {
            to: world.hosts.snapshots().next().unwrap().id,
        },
        _ => Command::Undo {
            revision: Revision::new(world.index.saturating_sub(u64::try_from(a).unwrap() % 4)),
            partial: b % 2 == 0,
        },
    }
}

proptest! {
    #![proptest_config(test_support::cases(64))]

    #[test]
    fn a_change_followed_by_its_undo_gives_the_earlier_fields(
        steps in prop::collection::vec([0..11usize, 0..20usize, 0..20usize, 0..20usize], 1..30),
    ) {
        let mut world = World::new();
        world.add("10.0.0.1 h0.lan");
        let start = Point::Snapshot(world.snapshot("").id);
        let mut earlier = Vec::new();
        for step in steps {
            let before = world.fields();
            let result = world.run_by(ADMIN, &command(&world, step));
            if let Some(answer) = result.ok().filter(|_| world.fields() != before) {
                earlier.push((answer.revision, before));
            }
        }
        for (revision, fields) in earlier.into_iter().rev() {
            world.run_by(ADMIN, &undo(revision)).unwrap();
            prop_assert_eq!(world.fields(), fields);
        }
        prop_assert_eq!(world.hosts.differences(start, Point::Now), Some(Vec::new()));
        let restored = Projection::restore(world.hosts.position(), world.hosts.rows());
        prop_assert_eq!(restored.unwrap(), world.hosts);
    }
}
