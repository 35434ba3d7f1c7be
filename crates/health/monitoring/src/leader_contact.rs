//! How long this node has had no leader that works, and how often the leader has changed.

use crate::cluster_status::StatusCollector;
use crate::problems::stands_in_for;
use cluster::Handles;
use cluster::raft::{WatchReceiver as _, known_leader, lease, led_term, quorum_silence};
use parking_lot::{Mutex, MutexGuard};
use proto::cluster::NodeStatus;
use std::time::Duration;
use tokio::time::Instant;

/// The leaders that this node has followed since its start.
#[derive(Debug)]
pub(crate) struct LeaderContact(Mutex<Leaders>);

#[derive(Debug)]
struct Leaders {
    /// The present leader, if one is known.
    now: Option<u64>,
    /// The last known leader.
    last: Option<u64>,
    /// How often a node other than the last leader has become the leader.
    changes: u64,
    /// When this node last had a leader.
    until: Instant,
}

impl Default for LeaderContact {
    fn default() -> Self {
        Self(Mutex::new(Leaders {
            now: None,
            last: None,
            changes: 0,
            until: Instant::now(),
        }))
    }
}

impl LeaderContact {
    /// Records the leaders that this node follows. Never returns.
    pub(crate) async fn follow(&self, Handles { raft, peers, .. }: &Handles) {
        let mut metrics = raft.server_metrics();
        loop {
            let leader = metrics.borrow_watched().current_leader;
            self.note(leader, |last| {
                let heard = peers.last_heard(last);
                heard.unwrap_or_else(Instant::now)
            });
            if metrics.changed().await.is_err() {
                // Raft has ended, and the node is about to stop.
                std::future::pending::<()>().await;
            }
        }
    }

    /// Records the present leader. `heard` tells when the last one was heard.
    fn note(&self, leader: Option<u64>, heard: impl FnOnce(u64) -> Instant) {
        let mut leaders = self.leaders();
        match (leader, leaders.now) {
            (Some(new), _) => {
                let is_change = leaders.last.is_some_and(|last| last != new);
                leaders.changes += u64::from(is_change);
                leaders.last = leader;
                leaders.until = Instant::now();
            }
            (None, Some(lost)) => leaders.until = heard(lost),
            (None, None) => {}
        }
        leaders.now = leader;
    }

    /// How often the leader has changed since the start of this node.
    pub(crate) fn changes(&self) -> u64 {
        self.leaders().changes
    }

    /// For how long this node has heard no leader; zero while one works. A leader itself counts the time since a
    /// majority last answered it.
    pub(crate) fn silence(&self, handles: &Handles) -> Duration {
        let Handles {
            raft, peers, id, ..
        } = handles;
        let silence = match known_leader(raft) {
            Some(leader) if leader == *id => match led_term(raft) {
                Some(_) => return Duration::ZERO,
                None => quorum_silence(raft),
            },
            Some(leader) => peers.last_heard(leader).map(|at| at.elapsed()),
            None => None,
        };
        let silence = silence.unwrap_or_else(|| self.leaders().until.elapsed());
        // An idle leader sends heartbeats, several in each lease.
        match silence < 2 * lease(raft) + TOLERATED && known_leader(raft).is_some() {
            true => Duration::ZERO,
            false => silence,
        }
    }

    /// Whether changes can be committed, as far as this node knows: it hears a leader, and that one reaches a majority.
    pub(crate) fn has_quorum(&self, cluster: &StatusCollector) -> bool {
        let voters = cluster.handles.members.voters();
        let leader = known_leader(&cluster.handles.raft);
        let is_heard = self.silence(&cluster.handles) == Duration::ZERO;
        let is_uncalled = leader.is_some_and(|id| cluster.handles.peers.only_hears_for_long(id));
        if is_uncalled || cluster.commit_problem().is_some() {
            return false;
        }
        let view = cluster.board.view.borrow();
        let leader = leader.and_then(|leader| view.others.get(&leader));
        let status = leader.and_then(|leader| leader.status.as_ref());
        let reaches_majority = |leader: &NodeStatus| {
            let is_lost = |id: &&u64| leader.unreached.contains(id) && !stands_in_for(leader, **id);
            let lost = voters.iter().filter(is_lost).count();
            voters.len() - lost > voters.len() / 2
        };
        is_heard && status.is_none_or(reaches_majority)
    }

    fn leaders(&self) -> MutexGuard<'_, Leaders> {
        self.0.lock()
    }
}

/// How much longer than its lease a leader may be silent, for a busy machine.
const TOLERATED: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_another_leader_is_a_change() {
        let contact = LeaderContact::default();
        for (leader, changes) in [
            (None, 0),
            (Some(1), 0),
            (None, 0),
            (Some(1), 0),
            (Some(2), 1),
            (None, 1),
            (Some(1), 2),
        ] {
            contact.note(leader, |_| Instant::now());
            assert_eq!(contact.changes(), changes, "{leader:?}");
        }
    }

    #[test]
    fn the_silence_begins_when_the_leader_was_last_heard() {
        let contact = LeaderContact::default();
        contact.note(Some(1), |_| Instant::now());
        let heard = Instant::now() + Duration::from_secs(5);
        contact.note(None, |last| {
            assert_eq!(last, 1);
            heard
        });
        assert_eq!(contact.leaders().until, heard);
        contact.note(None, |_| Instant::now());
        assert_eq!(
            contact.leaders().until,
            heard,
            "a second notice is no contact"
        );
    }
}
