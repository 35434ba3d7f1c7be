//! Generates the entries of the store's log. Each depends only on its index and size.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use hosts::{
    Address, Change, Command, ConflictMode, Decision, HostFields, Hostname, Projection, RequestId,
    Revision, Stamp, Timestamp,
};
use raft_store::raft::{
    EncodedProposal, Member, RaftEntry, RaftLogId, RaftMembership, RaftPayload,
};
use raft_store::record::Proposal;

pub(crate) const TERM: u64 = 1;

/// A log, and the state after its last entry.
pub(crate) struct History {
    pub(crate) entries: Vec<RaftEntry>,
    pub(crate) model: Projection,
    /// A large entry without effect.
    bulk: Option<EncodedProposal>,
}

impl History {
    /// Creates a log with entries of at most `bytes`, and at least 90 % of that.
    pub(crate) fn new(bytes: usize) -> Self {
        Self {
            entries: Vec::new(),
            model: Projection::default(),
            bulk: (bytes > 1000).then(|| bulk(bytes)),
        }
    }

    /// Adds the next entry: first the membership, then hosts, with three large entries before each.
    pub(crate) fn grow(&mut self) {
        let index = self.entries.len() as u64;
        let payload = match &self.bulk {
            _ if index == 0 => RaftPayload::Membership(membership()),
            Some(bulk) if !index.is_multiple_of(4) => RaftPayload::Normal(bulk.clone()),
            _ => {
                let change = decided(&self.model, &Command::AddHost(host(index)), index);
                self.model.apply(Revision::new(index), &change).unwrap();
                RaftPayload::Normal(EncodedProposal::new(&Proposal::Change {
                    term: TERM,
                    change,
                }))
            }
        };
        self.entries.push(RaftEntry {
            log_id: RaftLogId::new_term_index(TERM, index),
            payload,
        });
    }

    /// Adds entries up to the index `last`.
    pub(crate) fn grow_to(&mut self, last: u64) {
        while self.entries.len() as u64 <= last {
            self.grow();
        }
    }
}

fn membership() -> RaftMembership {
    let member = Member {
        name: "r1".to_owned(),
        address: "r1.lan:7443".to_owned(),
    };
    RaftMembership::new(vec![[1].into()], BTreeMap::from([(1, member)])).unwrap()
}

fn host(number: u64) -> HostFields {
    let number = u32::try_from(number).unwrap();
    HostFields::new(
        Address::new(Ipv4Addr::from(0x0a00_0000 + number).into()),
        Hostname::parse(&format!("host-with-a-name-{number}.lan")).unwrap(),
    )
}

/// A large change that is void, because it was decided in an earlier term.
fn bulk(bytes: usize) -> EncodedProposal {
    let of = |count: usize| {
        let command = Command::import((0..count as u64).map(host).collect(), ConflictMode::Strict);
        EncodedProposal::new(&Proposal::Change {
            term: TERM - 1,
            change: decided(&Projection::default(), &command, 0),
        })
    };
    let len = |proposal: &EncodedProposal| {
        raft_store::record::encode_payload(&RaftPayload::Normal(proposal.clone())).len()
    };
    let sample = 200;
    let mut count = bytes * sample / len(&of(sample));
    let mut largest = of(count);
    while len(&largest) > bytes {
        count -= 1 + count / 50;
        largest = of(count);
    }
    assert!(len(&largest) > bytes * 9 / 10, "{}", len(&largest));
    largest
}

fn decided(model: &Projection, command: &Command, number: u64) -> Change {
    let stamp = Stamp {
        at: Timestamp::from_millis(1_700_000_000_000 + number),
        clock: None,
        by: "editor:test".parse().unwrap(),
        from: None,
        request: RequestId::parse(&format!("request-{number}")).unwrap(),
        since: None,
        fingerprint: command.fingerprint(),
        seed: u128::from(number) << 32,
    };
    match hosts::decide(model, command, stamp).unwrap() {
        Decision::Commit(change) => change,
        other => panic!("nothing to commit: {other:?}"),
    }
}
