//! Builds a log and a matching client history, entry by entry.

use hosts::{
    Answer, Command, Decision, Fingerprint, Outcome, Projection, RequestId, Retention, Revision,
    Stamp, Timestamp, decide_within,
};
use oracle::{
    CallKind, CommittedLog, Effect, History, HostView, Operation, ReadTarget, Replay, Response,
    Summary, Violation, check,
};
use raft_store::log::Entry;
use raft_store::log_id::LogId;
use raft_store::record::{self, Proposal};

/// A leader that commits at once, and clients that call one after the other.
#[derive(Default)]
pub(crate) struct TestHistory {
    pub(crate) state: Projection,
    pub(crate) entries: Vec<Entry>,
    pub(crate) history: History,
    /// Limits for the history and the snapshots.
    pub(crate) retention: Retention,
    index: u64,
    now: u64,
}

impl TestHistory {
    /// Decides and commits a command. Returns the answer.
    pub(crate) fn commit(&mut self, request: &str, command: &Command) -> Answer {
        let stamp = self.stamp(request, command.fingerprint());
        self.decided(decide_within(&self.state, command, stamp, &self.retention).unwrap())
    }

    pub(crate) fn stamp(&self, request: &str, fingerprint: Fingerprint) -> Stamp {
        Stamp {
            at: Timestamp::from_millis(1),
            clock: None,
            by: "editor:alice".parse().unwrap(),
            from: None,
            request: RequestId::parse(request).unwrap(),
            since: None,
            fingerprint,
            seed: u128::from(self.index) << 32,
        }
    }

    /// Commits a decision.
    pub(crate) fn decided(&mut self, decision: Decision) -> Answer {
        let Decision::Commit(change) = decision else {
            panic!("{decision:?} changes nothing");
        };
        self.index += 1;
        let revision = Revision::new(self.index);
        let applied = self.state.apply(revision, &change).unwrap();
        let payload = record::encode_proposal(&Proposal::Change { term: 1, change });
        let id = LogId {
            term: 1,
            index: self.index,
        };
        self.entries.push(Entry { id, payload });
        applied.answer
    }

    /// Records a call after all others. Returns its index.
    pub(crate) fn record(&mut self, call_kind: CallKind, response: Response) -> usize {
        self.now += 10;
        self.record_at(self.now, self.now + 5, call_kind, response)
    }

    pub(crate) fn record_at(
        &mut self,
        called: u64,
        returned: u64,
        call_kind: CallKind,
        response: Response,
    ) -> usize {
        self.history.operations.push(Operation {
            client: 0,
            called,
            returned,
            call_kind,
            response,
        });
        self.history.operations.len() - 1
    }

    /// The time of the last call.
    pub(crate) const fn now(&self) -> u64 {
        self.now
    }

    /// Adds a host and records the call.
    pub(crate) fn add(&mut self, request: &str, name: &str, address: &str) -> HostView {
        let host = host(name, address);
        let answer = self.commit(request, &Command::AddHost(host.clone()));
        let call_kind = CallKind::Add {
            request: request.to_owned(),
            host,
        };
        self.record(call_kind, acknowledged(&answer));
        seen(&answer)
    }

    /// Records a linearizable read of all hosts.
    pub(crate) fn read(&mut self) -> usize {
        let hosts = self
            .state
            .hosts()
            .map(|host| HostView::from(&**host))
            .collect();
        let response = Response::Read {
            applied: self.index,
            hosts,
        };
        self.record(read_all(), response)
    }

    pub(crate) fn log(&self) -> CommittedLog {
        let mut log = CommittedLog::default();
        log.take(self.entries.clone()).unwrap();
        log
    }

    pub(crate) fn replay(&self) -> Replay {
        Replay::of(&self.log()).unwrap()
    }

    pub(crate) fn check(&self) -> Result<Summary, Vec<Violation>> {
        check(&self.history, &self.replay(), self.index)
    }

    /// The only violation; panics if there is none or another one.
    #[track_caller]
    pub(crate) fn violation(&self) -> Violation {
        let mut all = self.check().expect_err("the history has a violation");
        assert_eq!(all.len(), 1, "{all:?}");
        all.remove(0)
    }
}

pub(crate) fn host(name: &str, address: &str) -> hosts::HostFields {
    hosts::HostFields::new(
        address.parse::<hosts::Address>().unwrap(),
        name.parse().unwrap(),
    )
}

pub(crate) const fn read_all() -> CallKind {
    CallKind::Read {
        what: ReadTarget::All,
        linearizable: true,
    }
}

pub(crate) fn acknowledged(answer: &Answer) -> Response {
    let effect = match &answer.outcome {
        Outcome::Added(host) | Outcome::Updated(host) => Effect::Host(HostView::from(&**host)),
        Outcome::Deleted(_) => Effect::Gone,
        Outcome::Imported(counts) => Effect::Imported(counts.clone()),
        Outcome::Edited(counts) => Effect::Edited(*counts),
        Outcome::SnapshotCreated(made) => Effect::Kept(*made),
        Outcome::SnapshotDeleted(_) => Effect::Dropped,
        Outcome::RolledBack(counts) => Effect::RolledBack(*counts),
        Outcome::Withdrawn => panic!("clients get no answer to a withdrawal"),
        Outcome::Trust(_) => panic!("histories have no trust commands"),
        Outcome::Judged(_) | Outcome::Rejoined(_) | Outcome::Expired(_) => {
            panic!("only a node sends it")
        }
        Outcome::Recovered { .. } => panic!("histories have no recoveries"),
        Outcome::Undone(_) => panic!("the recorded clients undo nothing"),
    };
    Response::Acknowledged {
        revision: answer.revision.get(),
        effect,
    }
}

pub(crate) fn seen(answer: &Answer) -> HostView {
    match &answer.outcome {
        Outcome::Added(host) | Outcome::Updated(host) => HostView::from(&**host),
        other => panic!("{other:?} shows no host"),
    }
}
