//! Links on which heartbeats pass, and other messages do not.
//!
//! A link with a wrong MTU loses entries. A firewall or a changed address stops the calls in one direction. Both count only
//! after repeated failures, between which the other node takes part in Raft: a busy or stopped node does not.

use super::{Peer, Peers, Purpose};
use parking_lot::Mutex;
use std::time::Duration;
use tokio::time::Instant;

/// The failures of one kind of message since its last success.
#[derive(Debug, Default)]
pub(super) struct Failures(Mutex<Option<(Instant, Instant)>>);

/// Failures count if the first and the last one are this far apart.
const LASTING: Duration = Duration::from_secs(4);

/// A failure is forgotten after this time without another one, as during the transfer of a snapshot.
const FORGOTTEN_AFTER: Duration = Duration::from_secs(15);

/// A leader is heard if its last message is younger.
const HEARD_WITHIN: Duration = Duration::from_secs(2);

impl Failures {
    fn note(&self) {
        let (now, earlier) = (Instant::now(), self.times());
        *self.0.lock() = Some((earlier.map_or(now, |(first, _)| first), now));
    }

    pub(super) fn clear(&self) {
        *self.0.lock() = None;
    }

    /// The first and the last failure.
    fn times(&self) -> Option<(Instant, Instant)> {
        let times = *self.0.lock();
        times.filter(|(_, last)| last.elapsed() < FORGOTTEN_AFTER)
    }

    fn last(&self) -> bool {
        (self.times()).is_some_and(|(first, last)| last - first >= LASTING)
    }
}

impl Peer {
    /// Records that a Raft message on the channel for `purpose` got no answer.
    pub(super) fn note_lost(&self, purpose: Purpose) {
        match purpose {
            Purpose::Heartbeats if self.lost_entries.last() => {}
            Purpose::Heartbeats => self.lost_entries.clear(),
            Purpose::Calls | Purpose::Bulk | Purpose::Waits => self.lost_entries.note(),
        }
    }

    /// Records whether a call was answered.
    pub(super) fn note_call(&self, answered: bool) {
        match !answered && self.heard_within(HEARD_WITHIN).is_some() {
            true => self.lost_calls.note(),
            false => self.lost_calls.clear(),
        }
    }
}

impl Peers {
    /// Whether node `id` answers the heartbeats of this leader, but no entries and no snapshot.
    pub fn is_stalled(&self, id: u64) -> bool {
        let peer = self.get(id);
        peer.is_some_and(|it| it.lost_entries.last() && it.heard_within(HEARD_WITHIN).is_some())
    }

    /// Forgets the lost entries of a leadership that has ended.
    pub(crate) fn forget_stalls(&self) {
        self.known.iter().for_each(|it| it.lost_entries.clear());
    }

    /// Whether heartbeats of `leader` still arrive, although the calls to it fail.
    pub fn only_hears(&self, leader: u64) -> bool {
        let times = |it: &Peer| it.lost_calls.times().zip(it.heard_within(HEARD_WITHIN));
        let times = self.get(leader).and_then(|it| times(&it));
        times.is_some_and(|((first, _), heard)| heard > first)
    }

    /// As [`Self::only_hears`], for longer than a busy machine explains.
    pub fn only_hears_for_long(&self, leader: u64) -> bool {
        self.only_hears(leader) && self.get(leader).is_some_and(|it| it.lost_calls.last())
    }
}

#[cfg(test)]
mod tests {
    use super::super::test_peers::peers;
    use super::Purpose::{Bulk, Calls, Heartbeats};
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_repeated_losses_between_answered_heartbeats_are_a_stall() {
        let cases: [(&[(Purpose, u64)], bool); 5] = [
            (&[(Calls, 5), (Bulk, 0), (Heartbeats, 0)], true),
            (&[(Calls, 10)], false),
            (&[(Calls, 5), (Heartbeats, 0), (Calls, 0)], false),
            (&[(Bulk, 30), (Bulk, 0)], false),
            (&[(Calls, 5), (Calls, 15)], false),
        ];
        for (losses, is_stalled) in cases {
            let peers = peers(1, &[2]);
            for (purpose, seconds) in losses {
                peers.get(2).unwrap().note_lost(*purpose);
                tokio::time::advance(Duration::from_secs(*seconds)).await;
            }
            peers.note_raft_message(2);
            assert_eq!(peers.is_stalled(2), is_stalled, "{losses:?}");
        }
    }
}
