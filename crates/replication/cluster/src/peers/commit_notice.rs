//! Merges the notice of a commit into the next request to a follower.
//!
//! openraft announces each commit in a request without entries. In a quick series of changes, that doubles the messages,
//! although the next entries carry the commit index, too. So there a notice waits for them, unless callers at the follower
//! need it. The notice of a single change does not wait.

use super::Peers;
use parking_lot::Mutex;
use raft_store::raft::AppendEntriesRequest;
use std::future::pending;
use std::time::Duration;
use tokio::time::{Instant, sleep_until};

/// How long a notice waits. A writer in the same network sends its next change within this time.
const DELAY: Duration = Duration::from_millis(2);

/// How long a follower gets notices at once after it has forwarded a call.
const URGENT_TIME: Duration = Duration::from_secs(1);

/// When a follower last forwarded a write, or asked for a read index. It answers both after it has applied the commit.
#[derive(Debug, Default)]
pub(super) struct LastForwarded(Mutex<Option<Instant>>);

impl Peers {
    /// Records that node `from` has forwarded a write, or has asked for a read index.
    pub fn note_forwarded_call(&self, from: u64) {
        if let Some(peer) = self.get(from) {
            *peer.last_forwarded.0.lock() = Some(Instant::now());
        }
    }

    /// Whether callers at node `id` probably wait for commits.
    pub(super) fn has_waiting_callers(&self, id: u64) -> bool {
        let last = self.get(id).and_then(|peer| *peer.last_forwarded.0.lock());
        last.is_some_and(|at| at.elapsed() < URGENT_TIME)
    }
}

/// Delays the notices of one stream.
#[derive(Debug, Default)]
pub(super) struct DelayedNotice {
    waiting: Option<AppendEntriesRequest>,
    /// [`DELAY`] after the first notice since the last entries.
    deadline: Option<Instant>,
    /// Whether entries came before the last deadline.
    is_in_series: bool,
}

impl DelayedNotice {
    /// Replaces the waiting notice by `request`, whose commit index is at least as high. Returns it if it must be sent now.
    pub(super) fn merge(
        &mut self,
        request: AppendEntriesRequest,
        is_urgent: bool,
    ) -> Option<AppendEntriesRequest> {
        let now = Instant::now();
        self.waiting = None;
        if !request.entries.is_empty() {
            if let Some(deadline) = self.deadline.take() {
                self.is_in_series = now < deadline;
            }
            return Some(request);
        }

        self.deadline.get_or_insert(now + DELAY);
        if is_urgent || !self.is_in_series {
            return Some(request);
        }
        self.waiting = Some(request);
        None
    }

    /// Takes the waiting notice.
    pub(super) const fn take(&mut self) -> Option<AppendEntriesRequest> {
        self.waiting.take()
    }

    /// Returns when the waiting notice must be sent; never, if there is none.
    pub(super) async fn until_due(&self) {
        match self.deadline {
            Some(deadline) if self.waiting.is_some() => sleep_until(deadline).await,
            _ => pending().await,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::peers::test_peers::peers;
    use futures::FutureExt as _;
    use raft_store::raft::{RaftEntry, RaftLogId, RaftPayload, RaftVote};
    use tokio::time::advance;

    fn notice(index: u64) -> AppendEntriesRequest {
        let log_id = Some(RaftLogId::new_term_index(1, index));
        AppendEntriesRequest {
            vote: RaftVote::new_committed(1, 1),
            prev_log_id: log_id,
            entries: Vec::new(),
            leader_commit: log_id,
        }
    }

    fn entry(index: u64) -> AppendEntriesRequest {
        AppendEntriesRequest {
            entries: vec![RaftEntry {
                log_id: RaftLogId::new_term_index(1, index),
                payload: RaftPayload::Blank,
            }],
            ..notice(index - 1)
        }
    }

    /// A stream in which the notice of entry 2 waits.
    fn in_series() -> DelayedNotice {
        let mut stream = DelayedNotice::default();
        for request in [entry(1), notice(1), entry(2)] {
            assert!(stream.merge(request, false).is_some());
        }
        assert!(stream.merge(notice(2), false).is_none());
        stream
    }

    #[tokio::test(start_paused = true)]
    async fn the_next_entry_replaces_a_waiting_notice() {
        let mut stream = in_series();
        assert_eq!(stream.merge(entry(3), false).unwrap().entries.len(), 1);
        advance(DELAY).await;
        assert!(stream.until_due().now_or_never().is_none());
        assert!(stream.take().is_none());
    }

    #[tokio::test(start_paused = true)]
    async fn the_newest_notice_is_due_at_the_deadline_of_the_first() {
        let (mut stream, began) = (in_series(), Instant::now());
        advance(DELAY / 2).await;
        assert!(stream.merge(notice(3), false).is_none());
        stream.until_due().await;
        assert_eq!(began.elapsed(), DELAY);
        assert_eq!(stream.take().unwrap().leader_commit.unwrap().index, 3);
    }

    #[tokio::test(start_paused = true)]
    async fn the_notice_of_a_change_after_a_pause_does_not_wait() {
        let mut stream = in_series();
        advance(DELAY).await;
        assert!(stream.merge(entry(3), false).is_some());
        assert!(stream.merge(notice(3), false).is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_follower_with_recent_callers_gets_notices_at_once() {
        let peers = peers(1, &[2, 3]);
        let is_sent = |id| {
            let is_urgent = peers.has_waiting_callers(id);
            in_series().merge(notice(3), is_urgent).is_some()
        };
        peers.note_forwarded_call(2);
        assert_eq!([2, 3].map(is_sent), [true, false]);
        advance(URGENT_TIME).await;
        assert_eq!([2, 3].map(is_sent), [false, false]);
    }
}
