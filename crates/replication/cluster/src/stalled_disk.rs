//! Transfers leadership away from a disk that has stopped answering.
//!
//! A flash card can do that for seconds, or for ever, without an error. The leader still sends heartbeats then, so the
//! others elect no other one. But it cannot count itself for a majority, and two nodes accept no changes without it. So it
//! lets another node lead, as before a stop. That node needs no answer of this one, which cannot flush a vote.
//!
//! A leader whose link loses its entries also keeps its heartbeats, and gives way, too.

use crate::clock_skew::Clocks;
use crate::leadership_transfer::{successor, transfer_to};
use crate::peers::Peers;
use crate::raft::{Raft, lease, stalled_members, term_over};
use crate::third_vote::ThirdVote;
use openraft::async_runtime::WatchReceiver as _;
use raft_store::StoreStats;
use std::sync::Arc;
use std::time::Duration;
use third_vote::is_third_vote;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

/// After this time without an answer, a disk has stalled. Slow flash needs some 200 ms for the flush of a change, and longer
/// for a full segment of the log, which has 4 MiB.
pub const STALLED_AFTER: Duration = Duration::from_secs(5);

/// How often a leader checks its disk.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Returns how long the disk of this node has not answered, if it has stalled.
pub fn stall(store: &StoreStats) -> Option<Duration> {
    Some(store.disk_wait()).filter(|wait| *wait >= STALLED_AFTER)
}

/// The task that checks the disk of this node while it leads.
#[derive(Debug)]
pub struct DiskWatch {
    /// The id of this node.
    pub own: u64,
    /// The Raft instance.
    pub raft: Raft,
    /// The other nodes.
    pub peers: Arc<Peers>,
    /// The nodes with a wrong clock.
    pub clocks: watch::Receiver<Clocks>,
    /// The third vote, as this node uses it.
    pub third_vote: Arc<ThirdVote>,
    /// Measures the disk.
    pub store: StoreStats,
}

impl DiskWatch {
    /// Checks the disk until Raft ends.
    pub async fn run(self) {
        let mut metrics = self.raft.server_metrics();
        // Once for each stall: Raft cannot record a new leader on this disk, so it may still name this node.
        let mut has_transferred = false;
        loop {
            let leads = metrics.borrow_watched().state.is_leader();
            has_transferred = stall(&self.store).is_some()
                && (has_transferred || (leads && self.transfer().await));
            if leads {
                self.give_way().await;
            }
            tokio::select! {
                changed = metrics.changed() => if changed.is_err() {
                    return;
                },
                () = sleep(CHECK_INTERVAL), if leads => {}
            }
        }
    }

    /// Transfers leadership, if the other voters can elect a leader without this node. Returns whether it has tried.
    async fn transfer(&self) -> bool {
        let off = self.clocks.borrow().others_off.clone();
        let successor = successor(&self.raft, &self.peers, self.own, &off);
        let Some(to) = successor.filter(|_| self.others_are_majority()) else {
            return false;
        };
        tracing::error!(
            to,
            "the disk of this node does not answer: transferring leadership"
        );
        transfer_to(&self.raft, &self.peers, self.own, to).await;
        true
    }

    /// Lets the others elect a leader, if too few of them take the entries of this one. They lack its last entries, so a
    /// transfer only ends the heartbeats, and this node would win the election if it took part.
    async fn give_way(&self) {
        let stalled = stalled_members(&self.raft, &self.peers);
        let metrics = self.raft.server_metrics().borrow_watched().clone();
        let voters: Vec<u64> = metrics.membership_config.voter_ids().collect();
        let Some(to) = voters.iter().find(|id| stalled.contains(id)) else {
            return;
        };
        // With a third vote, two are left: the other node could not take that vote while this one answers.
        let taking = voters.iter().filter(|id| !stalled.contains(id));
        if taking.count() > voters.len() / 2 || !self.others_are_majority() {
            return;
        }
        tracing::error!(
            ?stalled,
            "the other nodes take no entries: giving up leadership; check the MTU of this machine's link"
        );
        self.raft.runtime_config().elect(false);
        if self.raft.trigger().transfer_leader(*to).await.is_ok() {
            let over = term_over(&self.raft, metrics.vote.leader_id.term);
            let _timed_out = timeout(6 * lease(&self.raft), over).await;
        }
        self.peers.forget_stalls();
        self.raft.runtime_config().elect(true);
    }

    /// Whether the voters that answer are a majority without this node. Otherwise it continues to lead, for reads.
    fn others_are_majority(&self) -> bool {
        let metrics = self.raft.server_metrics();
        let newest = Arc::clone(&metrics.borrow_watched().membership_config);
        let voters: Vec<u64> = newest.voter_ids().collect();
        let answers = |id: &&u64| match is_third_vote(**id) {
            // The successor must be able to take it.
            true => !self.third_vote.is_held() && self.third_vote.unavailable_reason().is_none(),
            false => **id != self.own && self.peers.may_lead(**id),
        };
        voters.iter().filter(answers).count() > voters.len() / 2
    }
}
