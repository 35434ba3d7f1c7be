//! Which nodes take part in Raft.
//!
//! Only Raft messages count. A suspended node answers other calls, but it neither votes nor stores entries: the node that
//! is left must be able to continue without it.
//!
//! A leader is gone if all its streams of appends have ended, and its port refuses connections or belongs to another
//! process. A timeout or a reset is no evidence: a stalled leader and a bad link look the same.

use super::{Peer, Peers};
use parking_lot::{Mutex, MutexGuard};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

/// The signs of life of a peer.
#[derive(Debug, Default)]
pub(super) struct LastHeard(Mutex<Heard>);

#[derive(Debug, Default)]
struct Heard {
    /// The time of the peer's last Raft message, or of its last answer to one.
    at: Option<Instant>,
    /// The number of open streams of appends from the peer.
    streams: usize,
    /// The term in which the peer was found gone, if no Raft message has followed.
    gone_in: Option<u64>,
}

/// Counts a stream of appends from a peer as open until it is dropped.
#[derive(Debug)]
pub struct OpenStream {
    peer: Arc<Peer>,
    closed: watch::Sender<()>,
}

impl Drop for OpenStream {
    fn drop(&mut self) {
        let mut heard = self.peer.heard.get();
        heard.streams -= 1;
        if heard.streams == 0 {
            self.closed.send_replace(());
        }
    }
}

/// The pause after a connection that has failed otherwise: the port of a dying process accepts some for up to 20 ms.
const PROBE_INTERVAL: Duration = Duration::from_millis(5);

/// The most connections of one search for evidence.
const PROBES_MAX: usize = 40;

impl LastHeard {
    fn get(&self) -> MutexGuard<'_, Heard> {
        self.0.lock()
    }
}

impl Peer {
    /// Records that the peer has sent a Raft message, or has answered one.
    pub(super) fn note_raft_message(&self) {
        let mut heard = self.heard.get();
        (heard.at, heard.gone_in) = (Some(Instant::now()), None);
    }

    /// The time of that, if it is less than `time` ago.
    pub(super) fn heard_within(&self, time: Duration) -> Option<Instant> {
        self.heard.get().at.filter(|at| at.elapsed() < time)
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
        self.get(id)?.heard.get().at
    }

    /// Records a new stream of appends from node `from`, if that is a known member.
    pub fn open_stream(&self, from: u64) -> Option<OpenStream> {
        let (peer, closed) = (self.get(from)?, self.closed_streams.clone());
        peer.heard.get().streams += 1;
        Some(OpenStream { peer, closed })
    }

    /// Changes when the last stream of appends from a node ends.
    pub(crate) fn closed_streams(&self) -> watch::Receiver<()> {
        self.closed_streams.subscribe()
    }

    /// Looks for evidence that node `id`, the leader of `term`, is gone. Records it, and returns whether there is some.
    pub(crate) async fn find_gone(&self, id: u64, term: u64) -> bool {
        let Some(peer) = self.get(id) else {
            return false;
        };
        for _ in (0..PROBES_MAX).take_while(|_| peer.heard.get().streams == 0) {
            if let Some(has_ended) = self.has_ended(id, &peer).await {
                let mut heard = peer.heard.get();
                heard.gone_in = (has_ended && heard.streams == 0).then_some(term);
                return heard.gone_in.is_some();
            }
            sleep(PROBE_INTERVAL).await;
        }
        false
    }

    /// Whether node `id` was found gone as the leader of `term`, and has sent no Raft message since.
    pub(crate) fn is_gone(&self, id: u64, term: u64) -> bool {
        self.get(id)
            .is_some_and(|peer| peer.heard.get().gone_in == Some(term))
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
