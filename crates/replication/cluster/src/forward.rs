//! Sends writes and linearizable reads to the leader.
//!
//! A follower forwards a command to the leader with the caller's identity, over one hop at most; there it arrives in
//! [`Forwarder::write_here`]. Commands that reach the leader itself take the same path. Around elections the forwarder
//! retries. That is safe: a request id is applied once, and each attempt carries a log index from before the first
//! one. A change that was never appended is refused as unavailable; one that may have been appended is reported as
//! unknown, never as refused.
//!
//! The steps that a write at the leader does not take are boxed. Each call allocates and copies its whole future.

mod error;
mod fence_retries;
mod leader_wait;

pub use error::{ReadError, UnreachableVoters, WriteError};

use crate::alone::other_of_pair;
use crate::leader::{CommitOutcome, ProposeError, Proposer, Submission, WriteOperation, is_long};
use crate::peers::{CallError, Peer, Peers};
use crate::raft::{Raft, ReadIndexError, election_silence, known_leader, led_term, read_index};
use crate::third_vote::ThirdVote;
use bytes::Bytes;
use hosts::{
    Actor, Answer, Command, Decision, Fingerprint, Projection, Rejection, RequestId, Revision,
    Sha256,
};
use leader_wait::{ELECTION_TIME, LeaderPresence, deposed};
use openraft::async_runtime::WatchReceiver as _;
use raft_store::blocking::run_blocking;
use raft_store::disk::Work;
use raft_store::failpoint;
use raft_store::record::{self, ForwardOutcome};
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;
use third_vote::is_third_vote;
use tokio::time::Instant;

/// Routes writes and requests for a read index to the leader.
#[derive(Debug)]
pub struct Forwarder {
    id: u64,
    raft: Raft,
    proposer: Proposer,
    peers: Arc<Peers>,
    work: Work,
    leader_presence: LeaderPresence,
    third_vote: Arc<ThirdVote>,
    /// Calls of clients that this node has sent to the leader.
    forwarded: AtomicU64,
}

/// A command with its caller and request id.
#[derive(Clone, Debug)]
pub struct WriteRequest {
    /// The requested change.
    pub command: Arc<Command>,
    /// The caller, from its certificate.
    pub by: Actor,
    /// The caller's address, if known.
    pub from: Option<IpAddr>,
    /// The hash of the public key in the caller's certificate, if known. This node may not have applied yet that another
    /// key has replaced it, so the leader checks it again.
    pub key: Option<Sha256>,
    /// The caller's id for this request; applied once.
    pub request: RequestId,
    /// Whether there may have been earlier attempts.
    pub since: FirstAttempt,
    /// Fingerprint of the original request; `None`: that of the command.
    pub fingerprint: Option<Fingerprint>,
}

/// Whether there may have been earlier attempts at a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FirstAttempt {
    /// This call is the first attempt. It began when this node had applied the log up to here.
    New(Revision),
    /// There may have been earlier attempts, all of them after this log index.
    Known(Revision),
}

/// The node that answers calls about edit sessions.
#[derive(Debug)]
pub enum LeaderLocation {
    /// This node: a majority has confirmed it as leader since the call began.
    Here,
    /// Another node.
    There { id: u64, peer: Arc<Peer> },
}

/// The answer of a leader to a request.
struct LeaderAnswer {
    outcome: Result<CommitOutcome, Rejection>,
    /// A log index from before other attempts that may still arrive; `None` if there are none.
    other_attempts: Option<Revision>,
}

/// The result of one attempt to reach the leader.
enum Attempt {
    /// The leader answered, or rejected the command with the confirmation of a majority.
    Done(Result<CommitOutcome, Rejection>),
    /// No leader is known, or the node does not lead: nothing was appended.
    NoLeader,
    /// The leader did not answer: the change may have been appended.
    Unanswered,
}

impl Forwarder {
    /// Creates the forwarder of node `id`. `proposer` takes submissions for this node's own leader task.
    pub fn new(
        id: u64,
        raft: Raft,
        proposer: Proposer,
        peers: Arc<Peers>,
        work: Work,
        third_vote: Arc<ThirdVote>,
    ) -> Self {
        Self {
            id,
            raft,
            proposer,
            peers,
            work,
            leader_presence: LeaderPresence::default(),
            third_vote,
            forwarded: AtomicU64::new(0),
        }
    }

    /// Sends a write to the leader and returns its answer, by `deadline`.
    ///
    /// # Errors
    /// [`WriteError`]. Only after [`WriteError::Unknown`] and [`WriteError::Garbled`] may the change still take effect;
    /// a retry with the same request id is safe.
    pub async fn write(
        &self,
        write: WriteRequest,
        deadline: Instant,
    ) -> Result<Answer, WriteError> {
        let (outcome, other_attempts) = match self.submit(&write, deadline).await {
            Ok(LeaderAnswer {
                outcome,
                other_attempts,
            }) => (outcome.map_err(WriteError::Rejected), other_attempts),
            // The same request may give a shorter change when an earlier attempt arrives.
            Err(
                error @ (WriteError::TooLong(_)
                | WriteError::MemberTooSmall(_)
                | WriteError::OutdatedMembers(_)),
            ) => (Err(error), write.since.known()),
            Err(error) => return Err(error.of_repeat(write.since)),
        };
        self.last_word(outcome, write, other_attempts, deadline)
            .await
    }

    /// Submits a request until a leader answers.
    async fn submit(
        &self,
        write: &WriteRequest,
        deadline: Instant,
    ) -> Result<LeaderAnswer, WriteError> {
        let mut encoded = None;
        let mut in_flight = false;
        let (mut since, mut new) = match write.since {
            FirstAttempt::New(applied) => (applied, true),
            FirstAttempt::Known(since) => (since, false),
        };
        let mut wait = self.leader_presence.wait(deadline);
        loop {
            let leader = known_leader(&self.raft);
            let attempt = match leader {
                None => Ok(Attempt::NoLeader),
                Some(leader) if leader == self.id => self.propose(write, since, deadline).await,
                // While calls fail fast, a change is sent only to a leader that a majority confirms: this one may be
                // long gone.
                Some(leader)
                    if !wait.retries && !Box::pin(self.leads(leader, wait.until)).await =>
                {
                    Ok(Attempt::NoLeader)
                }
                Some(leader) => {
                    let command = match encoded.take() {
                        Some(command) => command,
                        None => {
                            let encoded = self.encoded(&write.command).await;
                            encoded.map_err(|error| final_error(error, in_flight, since))?
                        }
                    };
                    encoded = Some(command.clone());
                    failpoint::FORWARD.reach();
                    self.forwarded.fetch_add(1, Relaxed);
                    let call =
                        Box::pin(self.peers.forward(leader, write, since, command, deadline));
                    let called = tokio::select! {
                        called = call => called,
                        () = deposed(&self.raft, leader) => Err(CallError::Unanswered(
                            "another leader is being elected".into(),
                        )),
                    };
                    failpoint::FORWARDED.reach();
                    if let Err(CallError::Unreadable(why)) = &called {
                        let leader = self.peers.name_of(leader);
                        tracing::warn!(%leader, %why, "the leader cannot read a command");
                    }
                    attempt_from_reply(leader, called)
                }
            };
            let attempt = attempt.map_err(|error| final_error(error, in_flight, since))?;
            match attempt {
                // It is the first attempt and was not appended; only this node's applied index was too old. Retry with
                // the current read index.
                Attempt::Done(Err(Rejection::RequestForgotten { .. })) if new && !in_flight => {
                    new = false;
                    match Box::pin(self.read_index(deadline)).await {
                        Ok(index) => since = Revision::new(index),
                        Err(ReadError::NoLeader(missing)) => {
                            return Err(WriteError::NoLeader(missing));
                        }
                        Err(ReadError::Behind { .. } | ReadError::Stopped) => {
                            return Err(WriteError::Stopped);
                        }
                    }
                    continue;
                }
                Attempt::Done(outcome) => {
                    self.leader_presence.found();
                    let other_attempts = in_flight || matches!(write.since, FirstAttempt::Known(_));
                    let other_attempts = other_attempts.then_some(since);
                    return Ok(LeaderAnswer {
                        outcome,
                        other_attempts,
                    });
                }
                Attempt::NoLeader => {}
                Attempt::Unanswered => {
                    in_flight = true;
                    // Only an answer tells whether the change took effect: use the whole deadline.
                    wait.extend(deadline);
                }
            }
            if !Box::pin(wait.pause(&self.raft, leader)).await {
                self.leader_presence.not_found(wait);
                let missing = WriteError::NoLeader(self.missing());
                return Err(final_error(missing, in_flight, since));
            }
        }
    }

    async fn encoded(&self, command: &Arc<Command>) -> Result<Bytes, WriteError> {
        if !is_long(command) {
            return Ok(record::encode_command(command));
        }
        let command = Arc::clone(command);
        let encoded = run_blocking(self.work, move || record::encode_command(&command)).await;
        encoded.map_err(|_| WriteError::Stopped)
    }

    /// Submits a command that another node has forwarded; answered only if this node leads.
    pub async fn write_here(&self, submission: Submission) -> ForwardOutcome {
        match self.submit_here(submission).await {
            Ok(CommitOutcome::Committed(answer)) => ForwardOutcome::Answered(answer),
            Ok(CommitOutcome::Unchanged(answer)) => ForwardOutcome::Unchanged(answer),
            Err(ProposeError::Rejected(rejection)) => ForwardOutcome::Rejected(rejection),
            // Forwarded commands never finish a session, so `Session` cannot occur.
            Err(ProposeError::NotLeader | ProposeError::Stopped | ProposeError::Session(_)) => {
                ForwardOutcome::NotLeader
            }
            Err(ProposeError::Busy) => ForwardOutcome::Busy,
            Err(ProposeError::TooLong(cause)) => ForwardOutcome::TooLong(cause),
            Err(ProposeError::MemberTooSmall(cause)) => ForwardOutcome::MemberTooSmall(cause),
            Err(ProposeError::OutdatedMembers(cause)) => ForwardOutcome::OutdatedMembers(cause),
            Err(ProposeError::Unknown) => ForwardOutcome::Unknown,
        }
    }

    /// The error for a caller whose request only this node's leader task could answer.
    pub fn not_here(&self, error: ProposeError, since: Revision) -> WriteError {
        match error {
            ProposeError::NotLeader => WriteError::NoLeader(self.missing()),
            ProposeError::Busy => WriteError::Busy,
            ProposeError::Rejected(rejection) => WriteError::Rejected(rejection),
            ProposeError::Session(error) => WriteError::Session(error),
            ProposeError::TooLong(cause) => WriteError::TooLong(cause),
            ProposeError::MemberTooSmall(cause) => WriteError::MemberTooSmall(cause),
            ProposeError::OutdatedMembers(cause) => WriteError::OutdatedMembers(cause),
            ProposeError::Unknown => WriteError::Unknown { since },
            ProposeError::Stopped => WriteError::Stopped,
        }
    }

    /// Returns the node that answers calls about edit sessions: the confirmed leader.
    ///
    /// # Errors
    /// [`ReadError`], at `deadline` at the latest.
    pub async fn leading(&self, deadline: Instant) -> Result<LeaderLocation, ReadError> {
        let (leader, _) = self.confirmed(deadline).await?;
        Ok(match self.peers.get(leader) {
            Some(peer) if leader != self.id => {
                self.forwarded.fetch_add(1, Relaxed);
                LeaderLocation::There { id: leader, peer }
            }
            _ => LeaderLocation::Here,
        })
    }

    /// Waits for the answer to a call that was forwarded to `leader`. `None`: another leader is being elected, so this
    /// one may never answer.
    pub async fn answer_of<T>(&self, leader: u64, call: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            biased;
            answer = call => Some(answer),
            () = deposed(&self.raft, leader) => None,
        }
    }

    /// The number of calls, and of further attempts, that this node has sent to the leader.
    pub fn forwarded(&self) -> u64 {
        self.forwarded.load(Relaxed)
    }

    /// Whether a majority confirms that this node leads.
    pub async fn leads_here(&self) -> bool {
        read_index(&self.raft).await.is_ok()
    }

    /// Returns the log index that a linearizable read must have applied.
    ///
    /// # Errors
    /// [`ReadError`], at `deadline` at the latest.
    pub(crate) async fn read_index(&self, deadline: Instant) -> Result<u64, ReadError> {
        let (_, index) = self.confirmed(deadline).await?;
        Ok(index)
    }

    /// Returns the leader that a majority confirms, and its read index.
    async fn confirmed(&self, deadline: Instant) -> Result<(u64, u64), ReadError> {
        let wait = self.leader_presence.wait(deadline);
        failpoint::READ_INDEX.reach();
        loop {
            let leader = known_leader(&self.raft);
            let index = match leader {
                None => None,
                // No majority has answered lately: a request for a read index would fail, too.
                Some(leader) if leader == self.id && led_term(&self.raft).is_none() => None,
                Some(leader) if leader == self.id => {
                    match tokio::time::timeout_at(wait.until, read_index(&self.raft)).await {
                        Ok(Ok(index)) => Some(index),
                        Ok(Err(ReadIndexError::Stopped)) => return Err(ReadError::Stopped),
                        Ok(Err(ReadIndexError::NotLeader | ReadIndexError::NoQuorum)) | Err(_) => {
                            None
                        }
                    }
                }
                Some(leader) => tokio::select! {
                    index = self.peers.read_index(leader, wait.until) => index.ok(),
                    () = deposed(&self.raft, leader) => None,
                },
            };
            if let (Some(leader), Some(index)) = (leader, index) {
                self.leader_presence.found();
                return Ok((leader, index));
            }
            // A long wait can outlast a restart of the other node. A short one would only delay each command on a terminal.
            let is_hopeless = wait.is_short() && self.has_silent_partner(ELECTION_TIME);
            if is_hopeless || !wait.pause(&self.raft, leader).await {
                self.leader_presence.not_found(wait);
                return Err(ReadError::NoLeader(self.missing()));
            }
        }
    }

    /// Submits a request to this node's own leader task.
    async fn propose(
        &self,
        write: &WriteRequest,
        since: Revision,
        deadline: Instant,
    ) -> Result<Attempt, WriteError> {
        let submission = Submission {
            order: WriteOperation::Command(Arc::clone(&write.command)),
            by: write.by.clone(),
            from: write.from,
            request: write.request.clone(),
            since: Some(since),
            fingerprint: write.fingerprint,
            deadline,
        };
        match self.submit_here(submission).await {
            Ok(outcome) => Ok(Attempt::Done(Ok(outcome))),
            Err(ProposeError::Rejected(rejection)) => Ok(Attempt::Done(Err(rejection))),
            Err(ProposeError::NotLeader) => Ok(Attempt::NoLeader),
            Err(ProposeError::Unknown) => Ok(Attempt::Unanswered),
            Err(error) => Err(self.not_here(error, since)),
        }
    }

    /// Submits to this node's own leader task, unless no majority has answered it lately: the submission would queue
    /// behind changes that cannot commit.
    async fn submit_here(&self, submission: Submission) -> Result<CommitOutcome, ProposeError> {
        match led_term(&self.raft) {
            Some(_) => self.proposer.propose(submission).await,
            None => Err(ProposeError::NotLeader),
        }
    }

    /// Whether `leader` answers by `until` that a majority confirms it.
    async fn leads(&self, leader: u64, until: Instant) -> bool {
        self.peers.read_index(leader, until).await.is_ok()
    }

    /// Checks whether every member has enough memory for a change that was decided on `hosts`, as the leader does.
    ///
    /// # Errors
    /// The one that the leader would give.
    pub fn check_memory(&self, hosts: &Projection, decision: &Decision) -> Result<(), WriteError> {
        let Decision::Commit(change) = decision else {
            return Ok(());
        };
        let checked = self.peers.check_memory(hosts, change);
        checked.map_err(WriteError::MemberTooSmall)
    }

    /// Returns the voters that this node cannot reach, and why it cannot use a third vote.
    pub(crate) fn missing(&self) -> UnreachableVoters {
        let metrics = self.raft.metrics().borrow_watched().clone();
        let membership = metrics.membership_config.membership();
        let voters: Vec<u64> = membership.voter_ids().collect();
        let name = |voter: u64| {
            let member = membership.get_node(&voter);
            member.map_or_else(|| voter.to_string(), |member| member.name.clone())
        };
        let others = voters.iter().copied().filter(|voter| *voter != self.id);
        let silent = others.filter(|voter| !is_third_vote(*voter) && !self.peers.answers(*voter));
        let unreachable = silent.map(name).collect();
        let has_third_vote = voters.iter().any(|voter| is_third_vote(*voter));
        // An election cancels the calls to a silent leader before they fail. Failed calls may be from an earlier cut.
        let is_silent = self.has_silent_partner(election_silence(&self.raft));
        let heard = metrics
            .current_leader
            .filter(|id| !is_silent && self.peers.only_hears(*id));
        let is_alone = self.peers.stand_in().absent().is_some();
        let absent = other_of_pair(self.id, &metrics.membership_config).filter(|other| {
            !is_alone && heard.is_none() && (is_silent || !self.peers.may_lead(*other))
        });
        UnreachableVoters {
            pair: absent.map(|absent| Box::new([self.id, absent].map(name))),
            heard: heard.and_then(|id| Some(self.peers.get(id)?.member())),
            unreachable,
            third_vote: self
                .third_vote
                .unavailable_reason()
                .filter(|_| has_third_vote),
            voters: voters.len(),
        }
    }

    /// Whether this node needs the other one of its pair, whose last Raft message is at least `time` old.
    fn has_silent_partner(&self, time: Duration) -> bool {
        let members = Arc::clone(
            &self
                .raft
                .server_metrics()
                .borrow_watched()
                .membership_config,
        );
        let heard = other_of_pair(self.id, &members).and_then(|other| self.peers.last_heard(other));
        self.peers.stand_in().absent().is_none() && heard.is_some_and(|at| at.elapsed() >= time)
    }
}

/// Reads another node's answer to a forwarded command.
fn attempt_from_reply(
    leader: u64,
    called: Result<Bytes, CallError>,
) -> Result<Attempt, WriteError> {
    let reply = match called {
        Ok(reply) => reply,
        Err(CallError::NotSent(_)) => return Ok(Attempt::NoLeader),
        Err(CallError::Unreadable(_)) => return Err(WriteError::OldLeader { node: leader }),
        Err(CallError::Unanswered(_)) => return Ok(Attempt::Unanswered),
    };
    let cannot_decode = |cause| WriteError::Garbled {
        node: leader,
        cause,
    };
    Ok(
        match record::decode_forward_outcome(&reply).map_err(cannot_decode)? {
            ForwardOutcome::Answered(answer) => Attempt::Done(Ok(CommitOutcome::Committed(answer))),
            ForwardOutcome::Unchanged(answer) => {
                Attempt::Done(Ok(CommitOutcome::Unchanged(answer)))
            }
            ForwardOutcome::Rejected(rejection) => Attempt::Done(Err(rejection)),
            ForwardOutcome::TooLong(cause) => return Err(WriteError::TooLong(cause)),
            ForwardOutcome::MemberTooSmall(cause) => {
                return Err(WriteError::MemberTooSmall(cause));
            }
            ForwardOutcome::OutdatedMembers(cause) => {
                return Err(WriteError::OutdatedMembers(cause));
            }
            ForwardOutcome::NotLeader => Attempt::NoLeader,
            ForwardOutcome::Busy => return Err(WriteError::Busy),
            ForwardOutcome::Unknown => Attempt::Unanswered,
        },
    )
}

/// The error after the last attempt. If a leader got the change earlier, its outcome is unknown: it may still take
/// effect.
fn final_error(error: WriteError, in_flight: bool, since: Revision) -> WriteError {
    if in_flight {
        WriteError::Unknown { since }
    } else {
        error
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn errors() -> [WriteError; 5] {
        [
            WriteError::OldLeader { node: 2 },
            WriteError::Stopped,
            WriteError::Busy,
            WriteError::TooLong(record::ChangeTooLong { len: 1 << 30 }),
            WriteError::NoLeader(UnreachableVoters {
                unreachable: vec!["n2".into()],
                third_vote: None,
                pair: None,
                voters: 3,
                heard: None,
            }),
        ]
    }

    #[test]
    fn after_an_attempt_at_another_leader_every_final_error_is_an_unknown_outcome() {
        let since = Revision::new(41);
        for error in errors() {
            let returned = final_error(error, true, since);
            assert!(
                matches!(returned, WriteError::Unknown { since: known } if known == since),
                "{returned:?}"
            );
        }
    }

    #[test]
    fn without_an_earlier_attempt_the_final_error_is_returned_unchanged() {
        for (error, same) in errors().into_iter().zip(errors()) {
            let returned = final_error(error, false, Revision::new(41));
            assert_eq!(returned.to_string(), same.to_string());
        }
    }

    #[test]
    fn the_reply_of_a_leader_tells_whether_the_change_may_be_in_its_log() {
        let reply = |outcome| attempt_from_reply(2, Ok(record::encode_forward_outcome(&outcome)));
        assert!(matches!(
            reply(ForwardOutcome::NotLeader),
            Ok(Attempt::NoLeader)
        ));
        assert!(matches!(
            reply(ForwardOutcome::Unknown),
            Ok(Attempt::Unanswered)
        ));
        assert!(matches!(reply(ForwardOutcome::Busy), Err(WriteError::Busy)));
        let cannot_decode = attempt_from_reply(2, Ok(Bytes::from_static(b"?")));
        assert!(matches!(
            cannot_decode,
            Err(WriteError::Garbled { node: 2, .. })
        ));
        let not_sent = attempt_from_reply(2, Err(CallError::NotSent("no route".into())));
        assert!(matches!(not_sent, Ok(Attempt::NoLeader)));
        let unreadable = attempt_from_reply(2, Err(CallError::Unreadable("format 7".into())));
        assert!(matches!(unreadable, Err(WriteError::OldLeader { node: 2 })));
        let silent = attempt_from_reply(2, Err(CallError::Unanswered("silent".into())));
        assert!(matches!(silent, Ok(Attempt::Unanswered)));
    }
}
