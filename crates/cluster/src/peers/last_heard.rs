//! Which nodes take part in Raft.
//!
//! Only Raft messages count. A suspended node answers other calls, but it neither votes nor stores entries: the node that
//! is left must be able to continue without it.

use super::{Peer, Peers};
use parking_lot::{Mutex, MutexGuard};
use std::time::Duration;
use tokio::time::Instant;

/// The time of a peer's last Raft message, or of its last answer to one.
#[derive(Debug, Default)]
pub(super) struct LastHeard(Mutex<Option<Instant>>);

impl LastHeard {
    fn get(&self) -> MutexGuard<'_, Option<Instant>> {
        self.0.lock()
    }
}

impl Peer {
    /// Records that the peer has sent a Raft message, or has answered one.
    pub(super) fn note_raft_message(&self) {
        *self.heard.get() = Some(Instant::now());
    }
}

impl Peers {
    /// Records a Raft message of node `from`.
    pub fn note_raft_message(&self, from: u64) {
        if let Some(peer) = self.get(from) {
            peer.note_raft_message();
        }
    }

    /// When node `id` last took part in Raft.
    pub fn last_heard(&self, id: u64) -> Option<Instant> {
        *self.get(id)?.heard.get()
    }

    /// Whether node `id` has taken no part in Raft for this time, or never.
    pub fn is_silent(&self, id: u64, time: Duration) -> bool {
        let last = self.last_heard(id);
        last.is_none_or(|last| last.elapsed() >= time)
    }
}

#[cfg(test)]
mod tests {
    use super::super::test_peers::peers;
    use super::*;
    use tokio::time::advance;

    #[tokio::test(start_paused = true)]
    async fn a_node_is_silent_some_time_after_its_last_raft_message() {
        const TIME: Duration = Duration::from_millis(400);
        let peers = peers(1, &[2]);
        assert!(peers.is_silent(2, TIME) && peers.is_silent(3, TIME));
        peers.note_raft_message(2);
        advance(TIME - Duration::from_millis(1)).await;
        assert!(!peers.is_silent(2, TIME));
        advance(Duration::from_millis(1)).await;
        assert!(peers.is_silent(2, TIME));
    }
}
