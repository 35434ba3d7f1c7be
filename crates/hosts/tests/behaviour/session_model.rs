//! Random commands in an edit session, compared with the same commands without a session.

use hosts::{Command, ConflictMode, Host, HostFields, HostId, HostPatch, Outcome, Projection};
use proptest::collection::vec;
use proptest::prelude::*;

use crate::sessions::Leader;
use crate::world::{World, delete, row, update};

/// A random command. Hosts are selected by their position in the list.
#[derive(Clone, Debug)]
enum Step {
    Add(u8),
    Rename(usize, u8),
    Toggle(usize),
    Delete(usize),
    Import(Vec<u8>, bool),
}

fn line(n: u8) -> HostFields {
    row(&format!("10.0.0.{} h{n}.lan", n % 3))
}

impl Step {
    fn command(&self, hosts: &Projection) -> Command {
        let host = |at: usize| {
            let place = at % hosts.len().max(1);
            let host = hosts.hosts().nth(place).map(|host| host.id);
            host.unwrap_or(HostId::from_u128(0))
        };
        match self {
            Self::Add(n) => Command::AddHost(line(*n)),
            Self::Rename(at, n) => update(
                host(*at),
                HostPatch {
                    address: line(*n).address(),
                    hostname: Some(line(*n).hostname),
                    ..HostPatch::default()
                },
            ),
            Self::Toggle(at) => {
                let enabled = hosts.host(host(*at)).map(|host| !host.enabled);
                update(
                    host(*at),
                    HostPatch {
                        enabled,
                        ..HostPatch::default()
                    },
                )
            }
            Self::Delete(at) => delete(host(*at)),
            Self::Import(lines, replace) => Command::import(
                lines.iter().map(|n| line(*n)).collect(),
                match replace {
                    true => ConflictMode::Replace,
                    false => ConflictMode::Skip,
                },
            ),
        }
    }
}

fn any_step() -> impl Strategy<Value = Step> {
    prop_oneof![
        4 => (0..12u8).prop_map(Step::Add),
        4 => (any::<usize>(), 0..12u8).prop_map(|(at, n)| Step::Rename(at, n)),
        2 => any::<usize>().prop_map(Step::Toggle),
        3 => any::<usize>().prop_map(Step::Delete),
        2 => (vec(0..12u8, 1..5), any::<bool>()).prop_map(|(lines, r)| Step::Import(lines, r)),
    ]
}

fn fields(hosts: &Projection) -> Vec<(HostId, HostFields)> {
    let fields = |host: &std::sync::Arc<Host>| (host.id, host.fields.clone());
    hosts.hosts().map(fields).collect()
}

/// Whether each field that others changed from `was` to `theirs` still has their value in `now`.
fn is_kept(was: Option<HostFields>, theirs: Option<HostFields>, now: Option<HostFields>) -> bool {
    let (Some(was), Some(theirs), Some(now)) = (&was, &theirs, &now) else {
        return was == theirs || now == theirs;
    };
    (was.data == theirs.data || now.data == theirs.data)
        && (was.hostname == theirs.hostname || now.hostname == theirs.hostname)
        && (was.enabled == theirs.enabled || now.enabled == theirs.enabled)
}

proptest! {
    #![proptest_config(test_support::cases(256))]

    #[test]
    fn a_finished_session_has_the_effect_of_its_commands(
        first in vec(any_step(), 0..10),
        staged in vec(any_step(), 1..20),
    ) {
        let mut leader = Leader::new(&[]);
        for step in &first {
            let command = step.command(&leader.world.hosts);
            let _refused = leader.world.run(&command);
        }
        let mut plain = World::new();
        (plain.hosts, plain.clock, plain.index) =
            (leader.world.hosts.clone(), leader.world.clock, leader.world.index);
        let token = leader.start();
        for step in &staged {
            let command = step.command(&plain.hosts);
            let stamp = leader.world.stamp(&command);
            let in_session = leader.stage_again(&token, &command, stamp.clone());
            let outside = match hosts::decide(&plain.hosts, &command, stamp) {
                Ok(hosts::Decision::Commit(change)) => {
                    plain.apply(&change).map(drop)
                }
                decided => decided.map(drop),
            };
            prop_assert_eq!(in_session.is_ok(), outside.is_ok(), "{:?}", command);
        }
        let index = leader.world.index;
        let counts = leader.finish(&token, false).unwrap();
        prop_assert_eq!(fields(&leader.world.hosts), fields(&plain.hosts));
        let changed = counts.created + counts.updated + counts.deleted > 0;
        prop_assert_eq!(leader.world.index - index, u64::from(changed), "one entry, or none");
    }

    /// With any concurrent changes, rollbacks included, a session takes effect completely or not at all, a rebase never
    /// reverts changes of others, and snapshots are correct.
    #[test]
    fn a_session_with_concurrent_changes_is_atomic(
        first in vec(any_step(), 1..10),
        later in vec(any_step(), 0..4),
        rollback in any::<bool>(),
        staged in vec(any_step(), 1..8),
        others in vec(any_step(), 0..4),
        rebase in any::<bool>(),
    ) {
        let mut leader = Leader::new(&[]);
        for step in &first {
            let command = step.command(&leader.world.hosts);
            let _refused = leader.world.run(&command);
        }
        let kept = fields(&leader.world.hosts);
        let (name, trigger) = (None, None);
        let snapshot = leader.world.run(&Command::CreateSnapshot { name, trigger }).unwrap();
        let Outcome::SnapshotCreated(snapshot) = snapshot.outcome else {
            panic!("{snapshot:?}");
        };
        for step in &later {
            let command = step.command(&leader.world.hosts);
            let _refused = leader.world.run(&command);
        }
        let base = leader.world.hosts.clone();
        let token = leader.start();
        for step in &staged {
            let command = step.command(&base);
            let _refused = leader.stage(&token, &command);
        }
        for step in &others {
            let command = step.command(&leader.world.hosts);
            let _refused = leader.world.run(&command);
        }
        if rollback {
            leader.world.run(&Command::RollBack { to: snapshot.id }).unwrap();
            prop_assert_eq!(&fields(&leader.world.hosts), &kept);
        }
        let before = leader.world.hosts.clone();
        let ended = leader.finish(&token, rebase);
        let shown = leader.world.hosts.as_of_snapshot(snapshot.id).unwrap();
        prop_assert_eq!(&fields(&shown), &kept);
        match ended {
            Err(error) => {
                prop_assert_eq!(error.reason(), "SESSION_CONFLICTS");
                prop_assert_eq!(&leader.world.hosts, &before);
            }
            Ok(counts) => {
                let changed = counts.created + counts.updated + counts.deleted;
                let created = i64::from(counts.created) - i64::from(counts.deleted);
                let grown = leader.world.hosts.len() as i64 - before.len() as i64;
                prop_assert_eq!(grown, created);
                prop_assert_eq!(changed == 0, fields(&leader.world.hosts) == fields(&before));
                for id in fields(&base).into_iter().chain(fields(&before)).map(|(id, _)| id) {
                    let [was, theirs, now] = [&base, &before, &leader.world.hosts]
                        .map(|hosts| hosts.host(id).map(|host| host.fields.clone()));
                    prop_assert!(is_kept(was, theirs.clone(), now.clone()), "{:?} {:?}", theirs, now);
                }
            }
        }
    }
}
