//! Decides which Raft messages this node answers in the name of the absent one, and which it sends and accepts.
//!
//! The stand-in confirms entries at once: two voters commit an entry only after this node's own flush, too. openraft then
//! takes the absent node for level, so that node gets no message of a term that the stand-in has served.

use super::{ChangesSince, Mark};
use hosts::{Projection, Revision};
use openraft::RaftMetrics;
use openraft::errors::{RPCError, Unreachable};
use raft_store::raft::{RaftLogId, TypeConfig};
use std::collections::BTreeMap;
use tokio::sync::watch;

/// The mark of this node, and its effect on Raft's messages.
#[derive(Debug, Default)]
pub struct StandIn(watch::Sender<State>);

#[derive(Debug, Default)]
struct State {
    mark: Option<Mark>,
    phase: Phase,
    /// The newest term that the stand-in may have served.
    served: u64,
    /// The revision after which changes count as those of this node alone.
    counted_after: u64,
}

/// What becomes of the messages to the absent node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Phase {
    /// They fail until the first decision.
    #[default]
    Undecided,
    /// The stand-in answers them.
    Serving,
    /// Those of a new term are sent.
    CatchingUp,
    /// They fail, and this node votes for the other one.
    Yielding,
}

/// Who answers a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Receiver {
    Node,
    StandIn,
}

/// The kind of a Raft message from another node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RaftMessage {
    /// A request for a vote or a pre-vote.
    OfCandidate,
    /// Entries, a heartbeat, a snapshot or a transfer of leadership.
    OfLeader,
}

/// A Raft message is neither sent nor accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the node continues alone until the other one has its changes")]
pub struct ContinuesAlone;

impl From<ContinuesAlone> for RPCError<TypeConfig> {
    fn from(cause: ContinuesAlone) -> Self {
        Unreachable::new(&cause).into()
    }
}

impl StandIn {
    /// The mark on this node's disk.
    pub fn mark(&self) -> Option<Mark> {
        self.0.borrow().mark
    }

    /// The node without which an admin has let this one continue.
    pub fn absent(&self) -> Option<u64> {
        self.0.borrow().absent()
    }

    /// The number of changes in `hosts` that only this node has; `None` without a mark.
    pub fn changes_in(&self, hosts: &Projection) -> Option<u64> {
        let state = self.0.borrow();
        state.mark?;
        let base = Revision::new(state.counted_after);
        drop(state);
        Some(ChangesSince::of(hosts, base).count())
    }

    /// The last entry that each member has itself confirmed to this leader; `None` unless this node leads. Raft's `metrics`
    /// also have the answers of the stand-in, so no other function reads them.
    pub fn confirmed(
        &self,
        metrics: &RaftMetrics<TypeConfig>,
    ) -> Option<BTreeMap<u64, Option<RaftLogId>>> {
        let mut confirmed = metrics.replication.clone()?;
        let state = self.0.borrow();
        if let Some(absent) = state.absent()
            && metrics.current_term <= state.served
        {
            confirmed.remove(&absent);
        }
        Some(confirmed)
    }

    /// Checks that Raft may get a message of another node. A leader would overwrite what this node has acknowledged alone.
    ///
    /// # Errors
    /// This node continues alone.
    pub fn admit(&self, message: RaftMessage) -> Result<(), ContinuesAlone> {
        let state = self.0.borrow();
        let votes = state.phase == Phase::Yielding && message == RaftMessage::OfCandidate;
        if state.absent().is_some() && !votes {
            return Err(ContinuesAlone);
        }
        Ok(())
    }

    /// Decides who answers a message of `term` to node `target`.
    pub(crate) fn receiver(&self, target: u64, term: u64) -> Result<Receiver, ContinuesAlone> {
        self.decide(|state| {
            let receiver = state.receiver(target, term)?;
            if receiver == Receiver::StandIn {
                state.served = state.served.max(term);
            }
            Ok(receiver)
        })
    }

    /// The same for a pre-vote, which serves no term: its election may never follow.
    pub(crate) fn receiver_of_pre_vote(
        &self,
        target: u64,
        term: u64,
    ) -> Result<Receiver, ContinuesAlone> {
        self.0.borrow().receiver(target, term)
    }

    /// Returns when the stand-in answers for `target`. Calls to that node end then, or changes would wait for their timeouts.
    pub(crate) fn until_serving(&self, target: u64) -> impl Future<Output = ()> + use<> {
        self.until(move |state| state.absent() == Some(target) && state.phase == Phase::Serving)
    }

    /// Returns when this node has a mark for which `is_wanted` holds.
    pub(crate) async fn until_marked(&self, is_wanted: fn(Mark) -> bool) {
        self.until(move |state| state.mark.is_some_and(is_wanted))
            .await;
    }

    /// Records a durable mark. `term` is that of this node, which an earlier process may have served.
    pub(super) fn begin(&self, mark: Mark, term: u64, counted_after: u64) {
        self.0.send_replace(State {
            mark: Some(mark),
            phase: Phase::Undecided,
            served: term,
            counted_after,
        });
    }

    /// Records that the mark is deleted.
    pub(super) fn end(&self) {
        self.0.send_replace(State::default());
    }

    /// Enters `phase`, and returns whether that is a change.
    pub(super) fn enter(&self, phase: Phase) -> bool {
        self.0
            .send_if_modified(|state| std::mem::replace(&mut state.phase, phase) != phase)
    }

    /// Whether the stand-in may have answered in `term`.
    pub(super) fn has_served(&self, term: u64) -> bool {
        term <= self.0.borrow().served
    }

    /// Whether a commit in `term` proves that the other node has all entries. If so, the stand-in stops in the same step.
    pub(super) fn stop_after_commit(&self, term: u64) -> bool {
        self.decide(|state| {
            let is_level = term > state.served;
            if is_level {
                state.phase = Phase::CatchingUp;
            }
            is_level
        })
    }

    /// Applies `rule` atomically, and wakes no task.
    fn decide<T>(&self, rule: impl FnOnce(&mut State) -> T) -> T {
        let mut result = None;
        self.0.send_if_modified(|state| {
            result = Some(rule(state));
            false
        });
        result.expect("the channel has called the closure")
    }

    fn until<F: Fn(&State) -> bool>(&self, holds: F) -> impl Future<Output = ()> + use<F> {
        let mut states = self.0.subscribe();
        async move {
            // An error means that the node has ended.
            let _ended = states.wait_for(holds).await;
        }
    }
}

impl State {
    fn absent(&self) -> Option<u64> {
        self.mark?.absent
    }

    fn receiver(&self, target: u64, term: u64) -> Result<Receiver, ContinuesAlone> {
        if self.absent() != Some(target) {
            return Ok(Receiver::Node);
        }
        match self.phase {
            Phase::Serving => Ok(Receiver::StandIn),
            Phase::CatchingUp if term > self.served => Ok(Receiver::Node),
            Phase::CatchingUp | Phase::Undecided | Phase::Yielding => Err(ContinuesAlone),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn marked(absent: Option<u64>, phase: Phase) -> StandIn {
        let mark = Mark {
            absent,
            since_ms: 0,
            term: 3,
            revision: 0,
        };
        let stand_in = StandIn::default();
        stand_in.begin(mark, 3, 0);
        stand_in.enter(phase);
        stand_in
    }

    #[test]
    fn the_absent_node_gets_no_term_that_the_stand_in_has_served() {
        let stand_in = marked(Some(2), Phase::Serving);
        assert_eq!(stand_in.receiver(2, 4), Ok(Receiver::StandIn));
        assert_eq!(stand_in.receiver_of_pre_vote(2, 5), Ok(Receiver::StandIn));
        assert_eq!(stand_in.receiver(7, 4), Ok(Receiver::Node), "a learner");

        stand_in.enter(Phase::CatchingUp);
        assert_eq!(stand_in.receiver(2, 4), Err(ContinuesAlone));
        assert_eq!(stand_in.receiver(2, 5), Ok(Receiver::Node));
    }

    #[test]
    fn an_answer_of_the_stand_in_is_no_confirmation() {
        let stand_in = marked(Some(2), Phase::Serving);
        let mut metrics = RaftMetrics::<TypeConfig>::new_initial(1);
        metrics.replication = Some(BTreeMap::from([(2, None), (7, None)]));
        for (term, members) in [(3, &[7][..]), (4, &[2, 7])] {
            metrics.current_term = term;
            let confirmed = stand_in.confirmed(&metrics).unwrap();
            assert!(confirmed.keys().eq(members), "in term {term}");
        }
    }

    #[test]
    fn only_a_commit_of_a_new_term_stops_the_stand_in() {
        let stand_in = marked(Some(2), Phase::Serving);
        assert!(!stand_in.stop_after_commit(3));
        assert_eq!(stand_in.receiver(2, 3), Ok(Receiver::StandIn));
        assert!(stand_in.stop_after_commit(4));
        assert_eq!(stand_in.receiver(2, 4), Ok(Receiver::Node));
    }

    #[test]
    fn a_node_that_continues_alone_follows_no_leader_and_votes_only_to_yield() {
        for phase in [
            Phase::Undecided,
            Phase::Serving,
            Phase::CatchingUp,
            Phase::Yielding,
        ] {
            let stand_in = marked(Some(2), phase);
            assert_eq!(stand_in.admit(RaftMessage::OfLeader), Err(ContinuesAlone));
            let votes = stand_in.admit(RaftMessage::OfCandidate).is_ok();
            assert_eq!(votes, phase == Phase::Yielding);
        }
    }

    #[test]
    fn the_mark_of_a_third_vote_stops_no_message() {
        let stand_in = marked(None, Phase::Undecided);
        assert_eq!(stand_in.admit(RaftMessage::OfLeader), Ok(()));
        assert_eq!(stand_in.receiver(2, 3), Ok(Receiver::Node));
    }
}
