//! The leader task: turns commands into changes and proposes them in one order.
//!
//! One task takes submissions one by one, so the order of stamps is the order of the log. It does not wait for a commit
//! before it takes the next one: openraft appends what has gathered with one write and one flush. A long import is
//! decided on a thread of its own, so that heartbeats continue, and later commands wait for it.
//!
//! An answer that changes nothing is sent only after a read index: a deposed leader must not say "already exists". A
//! change that was rejected at apply, because another entry came first, is decided again.
//!
//! Edit sessions are part of the leadership and are dropped with it.

mod edit_sessions;
mod leadership;
mod limits;
mod proposals;
mod subject;
mod submission;

pub use edit_sessions::EditSessions;
pub use subject::is_long;
pub use submission::{CommitOutcome, ProposeError, Proposer, Submission, WriteOperation};

use self::limits::{current_level, fit_format, within_memory};
use crate::clock_skew::{Clocks, Standing};
use crate::peers::Peers;
use crate::raft::{Raft, ReadIndexError, led_term, read_index, term_over};
use crate::tasks::PartResult;
use futures::StreamExt as _;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use hosts::trust::MemberNames;
use hosts::{Answer, Command, Decision, IdSeeds, Projection, Retention, Sessions, Stamp};
use identity::clock::Clock;
use leadership::Leadership;
use openraft::async_runtime::WatchReceiver as _;
use openraft::errors::ClientWriteError;
use openraft::raft::ClientWriteResult;
use proposals::Proposals;
use raft_store::blocking::{drop_on_thread, run_on_thread};
use raft_store::disk::Work;
use raft_store::histogram::Histogram;
use raft_store::raft::{
    CommittedLeaderId, EncodedProposal, Response, StoredMembership, TypeConfig,
};
use raft_store::record;
use raft_store::{Applied, failpoint};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;
use subject::{Subject, relies_on_all_rows};
use submission::Pending;
use third_vote::is_third_vote;
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep, sleep_until, timeout_at};

/// The task that decides on commands and proposes changes.
pub struct Leader {
    raft: Raft,
    applied: watch::Receiver<Arc<Applied>>,
    clock: Arc<dyn Clock>,
    clocks: watch::Receiver<Clocks>,
    work: Work,
    peers: Arc<Peers>,
    settings: LeaderSettings,
    /// The leadership of the last term this node led in; `None` once that term is known to be over.
    leadership: Option<Leadership>,
    session_calls: mpsc::Receiver<edit_sessions::SessionCall>,
    queue: mpsc::Receiver<Pending>,
    in_flight: FuturesUnordered<BoxFuture<'static, Returned>>,
    /// The proposals among `in_flight`; the others are requests for a read index.
    proposals: Proposals,
    /// Commands that wait for proposals, one after the other. The queue is not read meanwhile.
    held: VecDeque<Pending>,
    /// How long the changes that this node proposed took until they were applied.
    commits: Arc<Histogram>,
}

/// Settings of a leader.
#[derive(Clone, Copy, Debug)]
pub struct LeaderSettings {
    /// How many snapshots and changes are kept.
    pub retention: Retention,
    /// How long an edit session may be unused.
    pub session_idle: Duration,
    /// The newest record format that this node reads.
    pub newest_format: u32,
}

/// A submission and Raft's answer to it.
struct Returned {
    pending: Pending,
    result: RaftResult,
}

/// Raft's answer to a proposal or to a request for a read index.
enum RaftResult {
    Written(ClientWriteResult<TypeConfig>),
    Confirmed(Result<(), ReadIndexError>),
    Gone,
}

/// The most submissions that wait for Raft, 4,096. Raft holds each until it answers, so a caller that gives up does not
/// free its place.
const IN_FLIGHT_MAX: usize = 4096;

/// How often the leader task checks, while a command waits for those in flight, whether this node still leads.
const HELD_CHECK_INTERVAL: Duration = Duration::from_millis(100);

impl Leader {
    /// Creates the task, the handle for submissions and the handle for edit sessions.
    pub fn new(
        raft: Raft,
        peers: Arc<Peers>,
        applied: watch::Receiver<Arc<Applied>>,
        clock: Arc<dyn Clock>,
        clocks: watch::Receiver<Clocks>,
        work: Work,
        settings: LeaderSettings,
    ) -> (Self, Proposer, EditSessions) {
        let (proposer, queue) = Proposer::new();
        let (edits, session_calls) = EditSessions::new(work);
        let in_flight = FuturesUnordered::new();
        (
            Self {
                raft,
                applied,
                clock,
                clocks,
                work,
                peers,
                settings,
                leadership: None,
                session_calls,
                queue,
                in_flight,
                proposals: Proposals::default(),
                held: VecDeque::new(),
                commits: Arc::default(),
            },
            proposer,
            edits,
        )
    }

    /// How long the changes that this node proposed took until they were applied.
    pub fn commits(&self) -> Arc<Histogram> {
        Arc::clone(&self.commits)
    }

    /// Proposes changes. Whatever is in flight at the stop had time to finish while the port closed, and without a
    /// majority it would never finish: its callers get [`ProposeError::Unknown`].
    ///
    /// # Errors
    /// Raft has stopped.
    pub async fn run(mut self) -> PartResult {
        loop {
            let finishing = self.leadership.as_ref().is_some_and(|led| led.finishing);
            let open = self.leadership.as_ref().and_then(Leadership::open);
            let (term, expires) = open.unwrap_or_else(|| (0, Instant::now()));
            tokio::select! {
                Some(returned) = self.in_flight.next() => self.returned(returned).await?,
                Some(call) = self.session_calls.recv(), if !finishing => call(self.lead()),
                () = term_over(&self.raft, term), if open.is_some() => self.replace_leadership(None),
                // A session that is being finished may already be in the log: it must not expire.
                () = sleep_until(expires), if open.is_some() && !finishing => {
                    if let Some(leadership) = &mut self.leadership {
                        leadership.expire();
                    }
                }
                // Without a majority nothing in flight is answered: the held command and the queue would wait for ever.
                () = sleep(HELD_CHECK_INTERVAL), if !self.held.is_empty() => {}
                pending = self.queue.recv(), if self.held.is_empty() && self.in_flight.len() < IN_FLIGHT_MAX => match pending {
                    Some(pending) => self.decide(pending).await?,
                    None => return Ok(()),
                },
            }
            while let Some(pending) = self.released() {
                self.decide(pending).await?;
            }
            let leadership = self.leadership.as_mut();
            if let Some(ended) = leadership.and_then(|led| led.sessions.take_ended()) {
                drop_on_thread(self.work, ended);
            }
        }
    }

    /// Returns the first held command when it need not wait any more, its deadline has passed, or this node no longer leads.
    fn released(&mut self) -> Option<Pending> {
        let held = self.held.front()?;
        let is_late = held.submission.deadline <= Instant::now();
        let is_due = is_late || !self.must_wait(&held.submission) || self.lead().is_none();
        is_due.then(|| self.held.pop_front()).flatten()
    }

    /// Whether a proposal in flight would invalidate a decision on `submission`.
    fn must_wait(&self, submission: &Submission) -> bool {
        self.must_not_be_overtaken(&submission.order)
            && self
                .proposals
                .may_affect(submission, &self.applied.borrow().projection)
    }

    /// Decides on a command with the current projection, or holds the command back.
    async fn decide(&mut self, pending: Pending) -> PartResult {
        if pending.submission.deadline <= Instant::now() {
            return reply(pending, Err(ProposeError::Busy));
        }
        failpoint::LEADER_DECIDE.reach();
        // One reading for both uses: the clock may jump at any time.
        let now = self.clock.now();
        if !self.clocks.borrow().may_stamp(now) {
            // Its stamps could be wrong. If the clock is, the peer monitor transfers leadership.
            return reply(pending, Err(ProposeError::NotLeader));
        }
        let standing = self.clocks.borrow().standing(now);
        let (earliest, random) = (self.clock.earliest(), self.clock.seed());
        let must_wait = self.must_wait(&pending.submission);
        let state = Arc::clone(&self.applied.borrow());
        let Some(leadership) = self.lead() else {
            return reply(pending, Err(ProposeError::NotLeader));
        };
        let applied_term = state.applied.map(|entry| entry.leader_id.term);
        if relies_on_all_rows(&pending.submission.order) && applied_term != Some(leadership.term) {
            // It must know all hosts, those in the last entries of an earlier leader included.
            self.confirm(pending);
            return Ok(());
        }
        if must_wait {
            self.held.push_back(pending);
            return Ok(());
        }
        let now = match standing {
            Standing::Unset => leadership.time_without_clock(earliest),
            _ => now,
        };
        let term = leadership.term;
        let subject = leadership.subject(&pending.submission);
        let applied = state.projection.last_stamp();
        let (at, seed) = match subject {
            Subject::Session { session: Ok(_), .. } => {
                leadership.seeds.next_of_session(now, applied, random)
            }
            _ => leadership.seeds.next(now, applied, random),
        };
        let Submission {
            by,
            from,
            request,
            since,
            fingerprint,
            ..
        } = &pending.submission;
        let (by, request) = (by.clone(), request.clone());
        let (from, since, fingerprint) = (*from, *since, *fingerprint);
        let long = subject.is_long();
        let retention = self.settings.retention;
        let level = self.next_level(&state.projection);
        let usable = level.unwrap_or_else(|| current_level(&state.projection));
        let members = self.names_for(&pending.submission.order);
        let peers = Arc::clone(&self.peers);
        let prepare = move || {
            let stamp = Stamp {
                at,
                clock: standing.reading(at, now),
                by,
                from,
                request,
                since,
                fingerprint: fingerprint.unwrap_or_else(|| subject.fingerprint()),
                seed,
            };
            let hosts = &state.projection;
            let mut decision = subject.decide(hosts, &members, stamp, &retention, standing, now);
            if let Ok(Decision::Commit(change)) = &mut decision
                && let Err(format) = fit_format(change, usable, level)
            {
                return Prepared::NewerFormat(format);
            }
            let decision = decision.and_then(|decision| within_memory(decision, hosts, &peers));
            prepare(decision, term, seed)
        };
        // Later commands wait for this one in either case, so the order of stamps stays that of the log. If leadership
        // ends meanwhile, Raft rejects the old term. A long decision gets a thread of its own: on the shared blocking
        // threads it would queue behind file reads, and all writes with it.
        let prepared = match long {
            true => run_on_thread(self.work, "decide", prepare).await?,
            false => prepare(),
        };
        match prepared {
            Prepared::Commit(proposals) => self.propose(term, pending, proposals).await,
            Prepared::TooLong(cause) => reply(pending, Err(ProposeError::TooLong(cause))),
            // A stored answer is itself committed: it needs no read index.
            Prepared::Answered(answer) => self.done(pending, CommitOutcome::Committed(answer)),
            // It may end an edit session: not after the caller got an answer that nothing happened.
            Prepared::Unchanged(answer) if pending.confirmed => match pending.stage.take_effect() {
                true => self.done(pending, CommitOutcome::Unchanged(answer)),
                false => Ok(()),
            },
            Prepared::Refused(error) if pending.confirmed => reply(pending, Err(error)),
            Prepared::NewerFormat(format) if pending.confirmed => {
                let own = self.settings.newest_format;
                let outdated = self.peers.outdated(format, own, &self.membership());
                if outdated.nodes.is_empty() {
                    // The last one has answered since: decide again.
                    self.confirm(pending);
                    return Ok(());
                }
                reply(pending, Err(ProposeError::OutdatedMembers(outdated)))
            }
            Prepared::Unchanged(_) | Prepared::Refused(_) | Prepared::NewerFormat(_) => {
                self.confirm(pending);
                Ok(())
            }
        }
    }

    /// The record format that the next change raises the level to: every member reads it, and it is newer than the level
    /// of `hosts`.
    fn next_level(&self, hosts: &Projection) -> Option<u32> {
        let own = self.settings.newest_format;
        let level = current_level(hosts);
        if level >= own {
            return None;
        }
        let membership = self.membership();
        let members = membership.nodes();
        let format = self.peers.shared_format(own, members.map(|(id, _)| *id));
        (format > level).then_some(format)
    }

    fn membership(&self) -> Arc<StoredMembership> {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        Arc::clone(&metrics.membership_config)
    }

    /// The names of all nodes if the decision on `order` needs them. A third vote has no certificate.
    fn names_for(&self, order: &WriteOperation) -> MemberNames {
        match order {
            WriteOperation::Command(command) if matches!(**command, Command::Trust(_)) => {
                let membership = self.membership();
                let members = membership.nodes();
                members
                    .filter(|(id, _)| !is_third_vote(**id))
                    .map(|(id, member)| (*id, member.name.clone()))
                    .collect()
            }
            _ => MemberNames::new(),
        }
    }

    /// Proposes a change, as one entry or as parts and their commit.
    async fn propose(
        &mut self,
        term: u64,
        pending: Pending,
        proposals: Vec<EncodedProposal>,
    ) -> PartResult {
        if !pending.stage.take_effect() {
            return Ok(()); // The caller gave up and got an answer that nothing happened.
        }
        if let (WriteOperation::FinishEdit { .. }, Some(led)) =
            (&pending.submission.order, &mut self.leadership)
        {
            failpoint::SESSION_FINISH.reach();
            led.finishing = true;
        }
        let led = self.leadership.as_ref().filter(|_| proposals.len() > 1);
        let long_change = led.map(|led| Arc::clone(&led.long_changes));
        let (responder, written) = openraft::impls::ProgressResponder::complete_only();
        let mut responder = Some(responder);
        let last = proposals.len().saturating_sub(1);
        let (began, commits) = (Instant::now(), Arc::clone(&self.commits));
        for (n, proposal) in proposals.into_iter().enumerate() {
            failpoint::LEADER_PROPOSE.reach();
            let write = self
                .raft
                .write(proposal)
                .with_leader(CommittedLeaderId::new(term));
            match responder.take_if(|_| n == last) {
                Some(responder) => write.responder(responder).await?,
                None => write.await?,
            }
        }
        let in_flight = self.proposals.add(&pending.submission);
        self.in_flight.push(Box::pin(async move {
            let result = match written.await {
                Ok(result) => {
                    if result.is_ok() {
                        commits.observe(began.elapsed());
                    }
                    RaftResult::Written(result)
                }
                Err(_) => RaftResult::Gone,
            };
            drop((long_change, in_flight));
            Returned { pending, result }
        }));
        Ok(())
    }

    /// Waits until a majority has confirmed this leader and this node has applied the read index; then the command is
    /// decided again.
    fn confirm(&self, pending: Pending) {
        pending.stage.confirming();
        let (raft, mut applied) = (self.raft.clone(), self.applied.clone());
        self.in_flight.push(Box::pin(async move {
            let confirmed = async {
                let index = read_index(&raft).await?;
                match applied
                    .wait_for(|applied| applied.index() >= Some(index))
                    .await
                {
                    Ok(_) => Ok(()),
                    Err(_) => Err(ReadIndexError::Stopped),
                }
            };
            let deadline = pending.submission.deadline;
            let confirmed = timeout_at(deadline, confirmed).await;
            let result = RaftResult::Confirmed(confirmed.unwrap_or(Err(ReadIndexError::NoQuorum)));
            Returned { pending, result }
        }));
    }

    /// Answers a submission with Raft's result, or decides on it again.
    async fn returned(
        &mut self,
        Returned {
            mut pending,
            result,
        }: Returned,
    ) -> PartResult {
        if let (
            WriteOperation::FinishEdit { token, .. },
            RaftResult::Written(_) | RaftResult::Gone,
            Some(led),
        ) = (&pending.submission.order, &result, &mut self.leadership)
            && token.session.term == led.term
        {
            led.finishing = false;
        }
        let error = match result {
            RaftResult::Written(Ok(written)) => match written.data {
                Response::Answered(answer) => {
                    failpoint::LEADER_ANSWER.reach();
                    return self.done(pending, CommitOutcome::Committed(answer));
                }
                Response::Refused(rejection) => {
                    tracing::debug!(%rejection, "rejected at apply, decided again");
                    pending.confirmed = false;
                    return self.decide(pending).await;
                }
                // Void parts, or an entry of another term: it changed nothing.
                Response::WrongTerm => ProposeError::NotLeader,
                Response::None => return Err("Raft returned no response for a change".into()),
            },
            RaftResult::Written(Err(ClientWriteError::ForwardToLeader(_))) => {
                ProposeError::NotLeader
            }
            RaftResult::Written(Err(_)) | RaftResult::Gone => ProposeError::Unknown,
            RaftResult::Confirmed(Ok(())) => {
                pending.confirmed = true;
                return self.decide(pending).await;
            }
            RaftResult::Confirmed(Err(ReadIndexError::Stopped)) => ProposeError::Stopped,
            RaftResult::Confirmed(Err(_)) => ProposeError::NotLeader,
        };
        reply(pending, Err(error))
    }

    /// Answers a submission that was decided. If it finished an edit session, the session ends.
    fn done(&mut self, pending: Pending, outcome: CommitOutcome) -> PartResult {
        let (CommitOutcome::Committed(answer) | CommitOutcome::Unchanged(answer)) = &outcome;
        if let (WriteOperation::FinishEdit { token, .. }, Some(led)) =
            (&pending.submission.order, &mut self.leadership)
            && led.sessions.finished(token, answer)
        {
            tracing::info!(session = %token.session, revision = %answer.revision, "edit session finished");
        }
        reply(pending, Ok(outcome))
    }

    /// Returns the leadership if this node believes that it leads and a majority has answered it lately. Whether a
    /// proposal is accepted, Raft decides.
    fn lead(&mut self) -> Option<&mut Leadership> {
        let term = led_term(&self.raft)?;
        if self.leadership.as_ref().is_none_or(|led| led.term != term) {
            let last_stamp = self.applied.borrow().projection.last_stamp();
            self.replace_leadership(Some(Leadership {
                term,
                sessions: Sessions::new(term, self.settings.session_idle),
                began: Instant::now(),
                last_stamp,
                seeds: IdSeeds::default(),
                finishing: false,
                long_changes: Arc::default(),
            }));
        }
        self.leadership.as_mut()
    }

    /// Begins or ends a leadership. The hosts of an open session may take long to free.
    fn replace_leadership(&mut self, new: Option<Leadership>) {
        if let Some(over) = std::mem::replace(&mut self.leadership, new) {
            drop_on_thread(self.work, over);
        }
    }

    /// Whether the command must wait for the proposals that may affect it. A rollback is rejected when any other change is
    /// applied between decision and commit: under load it would never succeed. An exact import or a dynamic update would
    /// miss hosts that are added meanwhile, and a failover command relies on verdicts, which have no version. Of two
    /// requests to finish a session, the second is answered after the first.
    fn must_not_be_overtaken(&self, order: &WriteOperation) -> bool {
        match order {
            WriteOperation::Command(command) => {
                matches!(
                    **command,
                    Command::RollBack { .. }
                        | Command::Failover(_)
                        | Command::FailoverWithout { .. }
                ) || relies_on_all_rows(order)
            }
            WriteOperation::FinishEdit { .. } => {
                self.leadership.as_ref().is_some_and(|led| led.finishing)
            }
        }
    }
}

/// A decision, with its change encoded for the log.
enum Prepared {
    /// Proposals to append, in this order.
    Commit(Vec<EncodedProposal>),
    TooLong(record::ChangeTooLong),
    Answered(Answer),
    Unchanged(Answer),
    Refused(ProposeError),
    /// The change needs a record format that not every member reads.
    NewerFormat(u32),
}

/// Encodes the change of a decision.
fn prepare(decision: Result<Decision, ProposeError>, term: u64, id: u128) -> Prepared {
    match decision {
        Ok(Decision::Commit(change)) => match EncodedProposal::of_change(term, id, &change) {
            Ok(proposals) => Prepared::Commit(proposals),
            Err(cause) => Prepared::TooLong(cause),
        },
        Ok(Decision::Answered(answer)) => Prepared::Answered(answer),
        Ok(Decision::Unchanged(answer)) => Prepared::Unchanged(answer),
        Err(error) => Prepared::Refused(error),
    }
}

fn reply(pending: Pending, result: Result<CommitOutcome, ProposeError>) -> PartResult {
    pending.reply(result);
    Ok(())
}

impl std::fmt::Debug for Leader {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Leader")
            .field("in_flight", &self.in_flight.len())
            .finish_non_exhaustive()
    }
}
