use super::*;
use futures::executor::block_on;
use hosts::trust::node_identity;
use hosts::{Change, Command, Decision, HostFields, RequestId, Stamp};
use node_config::data_dir::read_lineage;
use raft_store::disk::Work;
use raft_store::disk::memory::MemoryDisk;
use raft_store::log::Entry;
use raft_store::log_id::{LogId, Vote};
use raft_store::raft::{EncodedProposal, RaftPayload};
use raft_store::record::{Proposal, encode_payload, split_change};
use raft_store::state::MemoryStates;
use raft_store::{Store, StoreOptions};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

const DIR: &str = "/data";
const CLUSTER: ClusterId = ClusterId::from_u128(7);
const NEW_LINEAGE: ClusterId = ClusterId::from_u128(8);
const NOW: Timestamp = Timestamp::from_millis(1_800_000_000_000);
const TERM: u64 = 2;

/// The disks of node 1.
#[derive(Default)]
struct Machine {
    disk: MemoryDisk,
    states: MemoryStates,
}

impl Machine {
    /// A node with these entries from index 0 on, of which those up to `committed` are known to be committed.
    fn with_log(payloads: Vec<RaftPayload>, committed: u64) -> Self {
        let (machine, id) = (Self::default(), |index| LogId { term: TERM, index });
        let identity = Identity {
            cluster: CLUSTER.as_u128(),
            node: 1,
        };
        let options = StoreOptions::default();
        let store = Store::open(machine.environment(), Path::new(DIR), identity, options).unwrap();
        let log = store.log.log();
        let vote = Vote {
            term: TERM,
            node: Some(1),
            committed: true,
        };
        block_on(log.save_vote(vote)).unwrap();
        let entries = (0..).zip(&payloads).map(|(index, payload)| Entry {
            id: id(index),
            payload: encode_payload(payload),
        });
        log.append(entries.collect(), Box::new(drop)).unwrap();
        log.save_committed(Some(id(committed))).unwrap();
        block_on(log.flush()).unwrap();
        store.closer.close().unwrap();
        machine
    }

    fn environment(&self) -> Environment {
        Environment {
            disk: Arc::new(self.disk.clone()),
            states: Arc::new(self.states.clone()),
            work: Work::Inline,
        }
    }

    fn recover(&self, now: Option<Timestamp>) -> Result<Revision, RenewalError> {
        let (environment, dir) = (self.environment(), Path::new(DIR));
        recover_directory(&environment, dir, CLUSTER, node(1), now, NEW_LINEAGE)
    }

    fn logged(&self) -> Logged {
        let memory = MemoryLimit::default();
        let store = open(&self.environment(), Path::new(DIR), CLUSTER, 1, memory).unwrap();
        read_log(&store, &self.environment(), Path::new(DIR)).unwrap()
    }

    fn former(&self) -> Former {
        Former::read(&self.disk, Path::new(DIR)).unwrap().unwrap()
    }
}

fn node(id: u64) -> InitialMember {
    InitialMember {
        id,
        name: format!("n{id}"),
        address: format!("n{id}:50051"),
    }
}

/// A membership with these sets of voters, and the nodes 1 to `nodes`.
fn members(voters: &[&[u64]], nodes: u64) -> RaftPayload {
    let voters = voters.iter().map(|set| set.iter().copied().collect());
    let nodes = (1..=nodes).map(node);
    let nodes = nodes.map(|InitialMember { id, name, address }| (id, Member { name, address }));
    let (voters, nodes): (Vec<BTreeSet<_>>, BTreeMap<_, _>) = (voters.collect(), nodes.collect());
    RaftPayload::Membership(RaftMembership::new(voters, nodes).unwrap())
}

fn addition(number: u8) -> Change {
    let address: hosts::Address = format!("10.0.0.{number}").parse().unwrap();
    let name = format!("h{number}.lan").parse().unwrap();
    let command = Command::AddHost(HostFields::new(address, name));
    let stamp = Stamp {
        at: Timestamp::from_millis(NOW.as_millis() - 60_000),
        clock: None,
        by: "editor:alice".parse().unwrap(),
        from: None,
        request: RequestId::parse(&format!("r{number}")).unwrap(),
        since: None,
        fingerprint: command.fingerprint(),
        seed: u128::from(number) << 32,
    };
    match hosts::decide(&Projection::new(), &command, stamp) {
        Ok(Decision::Commit(change)) => change,
        other => panic!("{other:?}"),
    }
}

fn add(number: u8) -> RaftPayload {
    let (term, change) = (TERM, addition(number));
    RaftPayload::Normal(EncodedProposal::new(&Proposal::Change { term, change }))
}

fn names(logged: &Logged) -> Vec<String> {
    let hosts = logged.projection.hosts();
    hosts.map(|host| host.hostname.to_string()).collect()
}

fn one_of_three() -> Machine {
    Machine::with_log(vec![members(&[&[1, 2, 3]], 3), add(1), add(2)], 1)
}

#[test]
fn a_power_cut_after_any_write_leaves_the_old_state_or_the_new_one() {
    let (mut old, mut new) = (0, 0);
    for writes in 0.. {
        let mut was_cut = false;
        for seed in 0..4 {
            let machine = one_of_three();
            machine.disk.cut_after(writes);
            let is_done = machine.recover(Some(NOW)).is_ok();
            was_cut |= !is_done;
            machine.disk.crash(seed);
            machine.states.crash(seed);

            let (logged, place) = (machine.logged(), format!("{writes} writes, seed {seed}"));
            assert_eq!(names(&logged), ["h1.lan", "h2.lan"], "{place}");
            let lineage = read_lineage(&machine.disk, Path::new(DIR), CLUSTER, true).unwrap();
            if logged.projection.position().recovery.is_some() {
                new += 1;
                assert_eq!(lineage, Some(NEW_LINEAGE), "{place}");
                assert_eq!(nodes_of(&logged.membership), [node(1)], "{place}");
                assert_eq!(machine.former().index, NOW.as_millis(), "{place}");
            } else {
                old += 1;
                assert!(!is_done, "{place}");
                assert_eq!(lineage, Some(CLUSTER), "{place}");
                assert_eq!(nodes_of(&logged.membership).len(), 3, "{place}");
            }

            let later = Timestamp::from_millis(NOW.as_millis() + 5000);
            let revision = machine.recover(Some(later)).unwrap();
            let logged = machine.logged();
            assert_eq!(logged.projection.revision(), revision, "{place}");
            assert_eq!(names(&logged), ["h1.lan", "h2.lan"], "{place}");
            assert_eq!(machine.former().nodes, [node(2), node(3)], "{place}");
        }
        if !was_cut {
            break;
        }
    }
    assert!(old > 40 && new > 4, "{old} {new}");
}

#[test]
fn half_of_a_large_change_is_dropped() {
    let mut log = vec![members(&[&[1, 2, 3]], 3), add(1)];
    let parts = split_change(TERM, 9, &addition(2), 32).unwrap();
    assert!(parts.len() > 3);
    let parts = parts.iter().take(2).map(EncodedProposal::new);
    log.extend(parts.map(RaftPayload::Normal));
    let machine = Machine::with_log(log, 1);
    machine.recover(Some(NOW)).unwrap();
    assert_eq!(names(&machine.logged()), ["h1.lan"]);
}

#[test]
fn no_voter_or_learner_of_an_unfinished_change_of_members_stays() {
    let joint = members(&[&[1, 2, 3], &[1, 2, 4]], 5);
    let machine = Machine::with_log(vec![members(&[&[1, 2, 3]], 3), add(1), joint], 1);
    machine.recover(Some(NOW)).unwrap();
    let logged = machine.logged();
    assert_eq!(nodes_of(&logged.membership), [node(1)]);
    assert_eq!(*logged.membership.get_joint_config(), [BTreeSet::from([1])]);
    for id in 2..=5 {
        let root = format!("admin:root@n{id}.{id}").parse().unwrap();
        assert!(logged.projection.is_revoked(&node_identity(id)), "{id}");
        assert!(logged.projection.is_revoked(&root), "{id}");
    }
    assert!(!logged.projection.is_revoked(&node_identity(1)));
}

#[test]
fn entries_that_nobody_else_may_have_are_applied_and_are_no_position() {
    let machine = one_of_three();
    machine.recover(Some(NOW)).unwrap();
    let logged = machine.logged();
    assert_eq!(names(&logged), ["h1.lan", "h2.lan"]);
    assert!(logged.projection.check_position(Revision::new(1)).is_ok());
    assert!(logged.projection.check_position(Revision::new(2)).is_err());

    // No change is committed without one of two voters.
    let machine = Machine::with_log(vec![members(&[&[1, 2]], 2), add(1), add(2)], 1);
    machine.recover(Some(NOW)).unwrap();
    let state = machine.logged().projection;
    assert!(state.check_position(Revision::new(2)).is_ok());
}

#[test]
fn without_a_clock_the_revision_rises_with_each_recovery() {
    let machine = one_of_three();
    assert_eq!(machine.recover(None).unwrap().get(), 1_000_000_002);
    assert_eq!(machine.recover(None).unwrap().get(), 2_000_000_002);
}
