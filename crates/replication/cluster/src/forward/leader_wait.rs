//! Bounds the wait for a leader; after a timeout, later calls fail fast.
//!
//! A call waits for the end of an election. If that takes too long, the calls after it make one short attempt each,
//! until one of them finds a leader.

use crate::raft::Raft;
use openraft::async_runtime::WatchReceiver as _;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

/// Whether the last long wait found a leader; shared by all calls.
#[derive(Debug, Default)]
pub(super) struct LeaderPresence {
    /// A call waited for [`ELECTION_TIME`] without finding a leader, and no call has found one since.
    leaderless: AtomicBool,
}

/// How long one call waits for a leader, and whether it makes more than one attempt.
#[derive(Clone, Copy, Debug)]
pub(super) struct LeaderWait {
    began: Instant,
    pub(super) until: Instant,
    pub(super) retries: bool,
}

/// How long a call waits for an election: some three times the longest election with the default timings.
pub(super) const ELECTION_TIME: Duration = Duration::from_secs(3);

/// The timeout of the single attempt that a call makes while there is no leader. Without these attempts, no call would
/// notice the next leader. It is longer than three round trips of 250 ms: the request, a heartbeat that is under way, and
/// the one that confirms the leader.
const ASK_TIME: Duration = Duration::from_millis(800);

/// The time between two attempts while the known leader does not change.
const ATTEMPT_PAUSE: Duration = Duration::from_millis(25);

impl LeaderPresence {
    /// Begins the wait of a call.
    pub(super) fn wait(&self, deadline: Instant) -> LeaderWait {
        let retries = !self.leaderless.load(Ordering::Relaxed);
        let time = if retries { ELECTION_TIME } else { ASK_TIME };
        let began = Instant::now();
        LeaderWait {
            began,
            until: deadline.min(began + time),
            retries,
        }
    }

    /// A call found a leader.
    pub(super) fn found(&self) {
        self.leaderless.store(false, Ordering::Relaxed);
    }

    /// A call ended without a leader. Only one that waited for [`ELECTION_TIME`] counts.
    pub(super) fn not_found(&self, wait: LeaderWait) {
        if wait.began.elapsed() >= ELECTION_TIME {
            self.leaderless.store(true, Ordering::Relaxed);
        }
    }
}

impl LeaderWait {
    /// Whether the wait ends before [`ELECTION_TIME`].
    pub(super) fn is_short(self) -> bool {
        self.until < self.began + ELECTION_TIME
    }

    /// Extends the wait to `deadline`: the call needs an answer to an attempt that may have been appended.
    pub(super) fn extend(&mut self, deadline: Instant) {
        self.until = deadline;
        self.retries = true;
    }

    /// Waits until this node knows another leader than `tried`, at most [`ATTEMPT_PAUSE`]. Returns false when the wait
    /// is over.
    pub(super) async fn pause(self, raft: &Raft, tried: Option<u64>) -> bool {
        if !self.retries {
            return false;
        }
        let until = self.until.min(Instant::now() + ATTEMPT_PAUSE);
        // The next attempt is due after a timeout, too.
        let _timed_out = timeout_at(until, other_than(raft, tried)).await;
        Instant::now() < self.until
    }
}

/// Returns when this node no longer takes `leader` for the leader: a silent one would not answer any more.
pub(super) async fn deposed(raft: &Raft, leader: u64) {
    other_than(raft, Some(leader)).await;
}

/// Returns when this node knows another leader than `before`, or none.
async fn other_than(raft: &Raft, before: Option<u64>) {
    let mut metrics = raft.server_metrics();
    while metrics.borrow_watched().current_leader == before {
        if metrics.changed().await.is_err() {
            // Raft has ended: no leader follows.
            std::future::pending::<()>().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn left(wait: LeaderWait) -> Duration {
        wait.until - Instant::now()
    }

    #[tokio::test(start_paused = true)]
    async fn one_call_waits_for_an_election_and_later_calls_fail_fast_until_there_is_a_leader() {
        let presence = LeaderPresence::default();
        let deadline = Instant::now() + Duration::from_secs(60);
        let first = presence.wait(deadline);
        assert!(first.retries);
        assert_eq!(left(first), ELECTION_TIME);
        tokio::time::advance(ELECTION_TIME).await;
        presence.not_found(first);
        let next = presence.wait(deadline);
        assert!(!next.retries);
        assert_eq!(left(next), ASK_TIME);
        presence.not_found(next);
        presence.found();
        assert_eq!(left(presence.wait(deadline)), ELECTION_TIME);
    }

    #[tokio::test(start_paused = true)]
    async fn a_call_with_a_short_deadline_does_not_make_later_calls_fail_fast() {
        let presence = LeaderPresence::default();
        let soon = Duration::from_millis(100);
        let hurried = presence.wait(Instant::now() + soon);
        assert_eq!(left(hurried), soon);
        tokio::time::advance(soon).await;
        presence.not_found(hurried);
        assert!(presence.wait(Instant::now() + ELECTION_TIME).retries);
    }
}
