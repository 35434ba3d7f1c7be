//! The task that keeps the file where it belongs: with a node that is alone, and free while both are healthy.
//!
//! It follows the membership, reads the name of the file at intervals, checks it while this node holds the file, and gives
//! the file back. That has two steps. First this node stops to answer for the file, which otherwise would always be a moment
//! ahead of the other node. Then it waits until that node has everything that the file has answered for.

use super::jobs::{POLL_AFTER_PROBLEM, POLL_AGAIN};
use super::{FileState, Inner, ThirdVote};
use crate::backoff::Backoff;
use crate::raft::Raft;
use crate::tasks::PartResult;
use futures::FutureExt as _;
use futures::future::join;
use openraft::async_runtime::WatchReceiver as _;
use openraft::metrics::RaftServerMetrics;
use raft_store::raft::{RaftLogId, TypeConfig};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use third_vote::{Level, Position, VoteFile, VoteFileId, is_third_vote};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

/// How often a node that holds the file checks whether the other one is back.
const HELD_INTERVAL: Duration = Duration::from_millis(500);

/// How often it checks whether that one has everything.
pub(super) const RELEASE_INTERVAL: Duration = Duration::from_millis(50);

/// For this time, the other node must take part again: a restart or a slow disk often interrupts it once more.
const STEADY_TIME: Duration = Duration::from_secs(2);

/// How many entries the other node may lack when this one stops to answer for the file. Changes wait for them. Under full
/// load, some hundred are always on their way.
const LACKED_MAX: u64 = 1000;

/// How long this node does not answer for the file although it has it.
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// How often a node that holds the file checks its name: a server that was restored from a backup gives it away.
const CONFIRM_INTERVAL: Duration = Duration::from_secs(10);

/// A wait that ends when something happens.
const UNTIL_WOKEN: Duration = Duration::from_secs(24 * 60 * 60);

/// How far the other node is.
#[derive(Clone, Copy, Debug)]
pub(super) struct Progress {
    pub(super) level: Level,
    /// The number of log entries that it has not confirmed.
    pub(super) lacks: u64,
}

/// The steps of giving the file back.
#[derive(Debug, Default)]
pub(super) struct ReleaseSteps {
    /// Since when the other node takes part without a pause.
    heard_since: Option<Instant>,
    /// Since when this node does not answer for the file.
    paused_since: Option<Instant>,
    /// When the name was last checked.
    confirmed: Option<Instant>,
}

/// What is due.
enum Due {
    Poll,
    Confirm(VoteFile),
    GiveBack(VoteFile),
    /// Nothing for this time.
    Nothing(Duration),
}

impl ThirdVote {
    /// Keeps the file until `stop`, and then [leaves](Self::leave) it.
    ///
    /// # Errors
    /// None: problems are in the status.
    pub async fn run(self: Arc<Self>, raft: Raft, stop: CancellationToken) -> PartResult {
        let leaving = async {
            stop.cancelled().await;
            self.leave().await;
        };
        let beside = join(self.rule_out_copy(&raft), self.unmark_when_level(&raft));
        tokio::select! {
            ((), never) = beside => match never {},
            // Another part reports the end of Raft.
            () = self.follow(&raft) => stop.cancelled().await,
            () = leaving => {}
        }
        Ok(())
    }

    /// Permits this process to take the file, unless it is a copy of a node that runs. It looks after the folder has
    /// answered: a machine that starts without its network would find nothing.
    async fn rule_out_copy(&self, raft: &Raft) {
        self.name_read.notified().await;
        let members = Arc::clone(&raft.server_metrics().borrow_watched().membership_config);
        let own = members.membership().get_node(&self.own);
        let address = own.map_or("", |own| own.address.as_str());
        let other = self.inner().voter().and_then(|file| file.other);
        if !self.peers.find_original(other, address).await {
            self.change(|inner| {
                inner.is_only_instance = true;
                if let Some(file) = &mut inner.file {
                    file.attempts = Attempts::default();
                }
            });
        }
    }

    /// Keeps the file of the newest membership. Returns when Raft ends.
    async fn follow(self: &Arc<Self>, raft: &Raft) {
        let mut metrics = raft.server_metrics();
        let mut steps = ReleaseSteps::default();
        let progress = |file_id, other| self.progress(raft, file_id, other);
        loop {
            let voter = voter(self.own, &metrics.borrow_watched());
            self.set_voter(voter);
            tokio::select! {
                changed = metrics.changed() => if changed.is_err() {
                    return;
                },
                () = self.keep(&mut steps, &progress) => {}
            }
        }
    }

    /// Does what is due, for ever. `progress` tells how far the other node is, unless the members are being changed.
    pub(super) async fn keep(
        self: &Arc<Self>,
        steps: &mut ReleaseSteps,
        progress: &(impl Fn(VoteFileId, u64) -> Option<Progress> + Sync),
    ) {
        loop {
            let pause = self.turn(steps, progress);
            tokio::select! {
                () = self.wake.notified() => {}
                () = sleep(pause) => {}
            }
        }
    }

    /// Starts what is due, and returns when to run again. The end of a job wakes the keeper earlier.
    fn turn(
        self: &Arc<Self>,
        steps: &mut ReleaseSteps,
        progress: &impl Fn(VoteFileId, u64) -> Option<Progress>,
    ) -> Duration {
        let held = {
            let inner = self.inner();
            let file = inner.voter().filter(|file| file.name.is_some());
            file.and_then(|file| Some((file.file_id, file.other?)))
        };
        // Without the lock: other threads lock Raft's metrics first and then this state, and while Raft waits to change the
        // metrics, no further thread gets them.
        let progress = held.and_then(|(file_id, other)| progress(file_id, other));
        let (due, slot) = self.change(|inner| match self.due(inner, steps, progress) {
            due @ Due::Nothing(_) => (due, None),
            due => (due, self.occupy(inner)),
        });
        let Some(slot) = slot else {
            return match due {
                Due::Nothing(pause) => pause,
                Due::Poll | Due::Confirm(_) | Due::GiveBack(_) => UNTIL_WOKEN,
            };
        };
        let job = move |vote: &Self| match due {
            Due::Poll => vote.poll(),
            Due::Confirm(held) => vote.confirm(&held),
            Due::GiveBack(held) => vote.give_back(&held),
            Due::Nothing(_) => {}
        };
        // The folder may hang, and this task must not.
        let _started = self.run_job(slot, job).now_or_never();
        UNTIL_WOKEN
    }

    /// Decides what is due. Nothing that uses the folder is, while another job does.
    fn due(&self, inner: &mut Inner, steps: &mut ReleaseSteps, progress: Option<Progress>) -> Due {
        let is_busy = inner.busy_since.is_some();
        let may_poll = inner.folder.is_some() && !inner.is_leaving && !is_busy;
        let is_leaving = inner.is_leaving;
        let Some(file) = inner.file.as_mut().filter(|file| file.is_voter) else {
            return Due::Nothing(UNTIL_WOKEN);
        };
        let Some(held) = file.name else {
            *steps = ReleaseSteps::default();
            // A poll would take the file again, with which this node must not end.
            let due = match file.returning.filter(|_| is_leaving && !is_busy) {
                Some(held) => Due::GiveBack(held),
                None if may_poll => Due::Poll,
                None => return Due::Nothing(UNTIL_WOKEN),
            };
            let left = file.poll_at.saturating_duration_since(Instant::now());
            if !left.is_zero() {
                return Due::Nothing(left);
            }
            // In case that the job ends without a result.
            file.poll_at = Instant::now() + POLL_AGAIN;
            return due;
        };
        if !is_busy && std::mem::take(&mut file.is_doubted) {
            return Due::Confirm(held);
        }
        let is_heard = file
            .other
            .is_some_and(|other| !self.peers.is_silent(other, self.ask_after));
        if steps.paused_since.is_some() {
            return steps.release(file, held, is_heard, progress.filter(|_| !is_busy));
        }
        steps.heard_since = match is_heard {
            true => steps.heard_since.or_else(|| Some(Instant::now())),
            false => None,
        };
        let is_steady = steps
            .heard_since
            .is_some_and(|since| is_leaving || since.elapsed() >= STEADY_TIME);
        if is_steady && !is_busy && progress.is_some_and(|now| now.lacks < LACKED_MAX) {
            file.hold.pause();
            steps.paused_since = Some(Instant::now());
            return steps.release(file, held, is_heard, progress);
        }
        let interval = match file.problem {
            Some(_) => POLL_AFTER_PROBLEM,
            None => CONFIRM_INTERVAL,
        };
        let is_recent = |at: Instant| at.elapsed() < interval;
        if is_busy || steps.confirmed.is_some_and(is_recent) {
            return Due::Nothing(HELD_INTERVAL);
        }
        // The name of a file that was just taken is known.
        match steps.confirmed.replace(Instant::now()) {
            Some(_) => Due::Confirm(held),
            None => Due::Nothing(HELD_INTERVAL),
        }
    }

    /// How far the node `other` is, from Raft's metrics. They may be a moment old: what that node has flushed does not become
    /// less, and `Hold` knows of newer terms of this one. `None`: the members are being changed, or no node leads.
    fn progress(&self, raft: &Raft, file_id: VoteFileId, other: u64) -> Option<Progress> {
        let metrics = raft.metrics().borrow_watched().clone();
        let newest = &metrics.membership_config;
        let voters: BTreeSet<u64> = newest.voter_ids().collect();
        let is_committed = newest.log_id() == metrics.committed_membership_config.log_id();
        if !is_committed || voters != BTreeSet::from([self.own, other, file_id.voter_id()]) {
            return None;
        }
        let term = metrics.current_term;
        let leader = metrics.current_leader?;
        if leader == self.own {
            let replicated = self.peers.stand_in().confirmed(&metrics);
            let last = replicated.and_then(|all| all.get(&other).copied().flatten());
            let own_last = metrics.last_log_index.unwrap_or(0);
            return Some(Progress {
                level: Level::Leads {
                    term,
                    other_has: last.map(position),
                },
                lacks: own_last.saturating_sub(last.map_or(0, |last| last.index)),
            });
        }
        let has_entry = self.log.state().last.is_some_and(|last| last.term == term);
        (leader == other && has_entry).then_some(Progress {
            level: Level::Follows { term },
            lacks: 0,
        })
    }
}

impl ReleaseSteps {
    /// Ends the hold if the other node has everything. Otherwise this node soon answers for the file again: changes may need
    /// it.
    fn release(
        &mut self,
        file: &mut FileState,
        held: VoteFile,
        is_heard: bool,
        progress: Option<Progress>,
    ) -> Due {
        if progress.is_some_and(|now| file.hold.release(now.level)) {
            // If that fails without a result, the next poll finds this node's name.
            (file.returning, file.poll_at) = (file.name.take(), Instant::now());
            *self = Self::default();
            return Due::GiveBack(held);
        }
        let is_long = |since: Instant| since.elapsed() >= PAUSE_MAX;
        if !is_heard || self.paused_since.is_some_and(is_long) {
            file.hold.resume();
            (self.heard_since, self.paused_since) = (None, None);
            return Due::Nothing(HELD_INTERVAL);
        }
        Due::Nothing(RELEASE_INTERVAL)
    }
}

/// The file in the newest membership, with the node that votes beside `own`. `None` also on a node that does not vote.
fn voter(own: u64, metrics: &RaftServerMetrics<TypeConfig>) -> Option<(VoteFileId, Option<u64>)> {
    let membership = metrics.membership_config.membership();
    let (files, nodes): (Vec<u64>, Vec<u64>) =
        membership.voter_ids().partition(|id| is_third_vote(*id));
    let file = files.first().filter(|_| nodes.contains(&own))?;
    let file_id = VoteFileId::from_address(&membership.get_node(file)?.address)?;
    Some((file_id, nodes.into_iter().find(|id| *id != own)))
}

/// The position of a log entry, as the rules of the third vote have it.
pub(super) fn position(id: RaftLogId) -> Position {
    Position {
        term: id.leader_id.term,
        index: id.index,
    }
}

/// The attempts since the other node was last heard.
///
/// The first attempts follow each other quickly, because changes wait for them. The folder may be gone for days, or the
/// other node may have the file: then an attempt every ten seconds is enough.
#[derive(Debug, Default)]
pub(super) struct Attempts {
    last: Option<Instant>,
    /// How long after `last` the next one may begin.
    pause: Duration,
}

const PAUSES: Backoff = Backoff::new(Duration::from_millis(200), Duration::from_secs(10));

impl Attempts {
    /// Whether an attempt may begin now, which then counts. `heard` is when the other node was last heard.
    pub(super) fn begin(&mut self, heard: Option<Instant>) -> bool {
        let earlier = self.last.filter(|last| heard < Some(*last));
        let pause = match earlier {
            None => PAUSES.first,
            Some(last) if last.elapsed() < self.pause => return false,
            Some(_) => PAUSES.after(self.pause),
        };
        *self = Self {
            last: Some(Instant::now()),
            pause,
        };
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::time::advance;

    /// The times until the next attempts may begin, in milliseconds.
    async fn pauses(attempts: &mut Attempts, heard: Option<Instant>, count: usize) -> Vec<u128> {
        let mut pauses = Vec::new();
        for _ in 0..count {
            let began = Instant::now();
            while !attempts.begin(heard) {
                advance(Duration::from_millis(100)).await;
            }
            pauses.push(began.elapsed().as_millis());
        }
        pauses
    }

    #[tokio::test(start_paused = true)]
    async fn the_file_is_asked_again_after_200_ms_and_then_less_often() {
        let mut attempts = Attempts::default();
        let expected = [0, 200, 400, 800, 1600, 3200, 6400, 10_000, 10_000];
        assert_eq!(pauses(&mut attempts, None, 9).await, expected);
        advance(Duration::from_millis(1)).await;
        let heard = Some(Instant::now());
        advance(Duration::from_millis(1)).await;
        assert_eq!(pauses(&mut attempts, heard, 3).await, [0, 200, 400]);
    }
}
