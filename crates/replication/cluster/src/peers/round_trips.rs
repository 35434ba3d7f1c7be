//! Round trips to the other nodes.
//!
//! Status requests and heartbeats are timed, so this needs no traffic of its own. Of the last few times the shortest
//! counts: busy processors and queues only add to the time of the link.

use super::Peers;
use parking_lot::Mutex;
use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::Ordering;
use std::time::Duration;

/// The last round trips to a peer, oldest first.
#[derive(Debug, Default)]
pub(super) struct RoundTrips(Mutex<VecDeque<Duration>>);

/// The number of round trips that count: for status requests, those of ten seconds, or of forty while nothing happens.
const KEPT: usize = 5;

/// A round trip that is longer by this time may show that a link has become slower.
const LONGER: Duration = Duration::from_millis(20);

impl RoundTrips {
    /// Adds the newest round trip.
    pub(super) fn note(&self, time: Duration) {
        let mut times = self.0.lock();
        if times.len() == KEPT {
            times.pop_front();
        }
        times.push_back(time);
    }

    /// Whether the newest round trip was about as short as the shortest.
    fn is_steady(&self) -> bool {
        let times = self.0.lock();
        let shortest = times.iter().min();
        let (Some(newest), Some(shortest)) = (times.back(), shortest) else {
            return true;
        };
        *newest < *shortest + LONGER
    }

    fn shortest(&self) -> Option<Duration> {
        let times = self.0.lock();
        times.iter().min().copied()
    }
}

impl Peers {
    /// Whether the last round trip to node `id` gives no reason to measure the next one soon.
    pub fn has_steady_link(&self, id: u64) -> bool {
        self.get(id).is_none_or(|peer| peer.round_trips.is_steady())
    }

    /// The round trip of heartbeats to the nearest nodes that are a majority of `voters` together with this one. `None`:
    /// this node needs no other, or too few have answered.
    pub fn round_trip_to_majority(&self, voters: &[u64]) -> Option<Duration> {
        let peers = voters.iter().filter_map(|id| self.get(*id));
        let answering = peers.filter(|peer| peer.answers.load(Ordering::Relaxed));
        let mut times: Vec<_> = answering
            .filter_map(|peer| peer.heartbeat_times.shortest())
            .collect();
        hosts::sort::ascending(&mut times);
        times.get((voters.len() / 2).checked_sub(1)?).copied()
    }

    /// The round trip to each node that answers and takes part in Raft, by its id, in milliseconds.
    pub fn round_trips(&self) -> BTreeMap<u64, u32> {
        let known = self.known.iter();
        let answering = known
            .filter(|peer| peer.answers.load(Ordering::Relaxed) && !peer.memory.is_suspended());
        let measured = answering.filter_map(|peer| {
            let ms = peer.round_trips.shortest()?.as_millis();
            Some((*peer.key(), u32::try_from(ms).unwrap_or(u32::MAX)))
        });
        measured.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_shortest_of_the_last_round_trips_counts() {
        let times = RoundTrips::default();
        let shortest_after = |ms| {
            times.note(Duration::from_millis(ms));
            times.shortest().unwrap().as_millis()
        };
        assert_eq!(
            [300, 200, 900, 250, 210, 220, 230].map(shortest_after),
            [300, 200, 200, 200, 200, 200, 210]
        );
    }

    #[tokio::test]
    async fn the_farthest_node_that_a_majority_needs_counts() {
        let peers = crate::peers::test_peers::peers(1, &[2, 3, 4, 5]);
        for (id, ms) in [(2, 400), (3, 10), (4, 20), (5, 500)] {
            let peer = peers.get(id).unwrap();
            peer.heartbeat_times.note(Duration::from_millis(ms));
            peer.record_answer(id != 4);
        }
        let among = |voters: &[u64]| Some(peers.round_trip_to_majority(voters)?.as_millis());
        assert_eq!(among(&[1, 2, 3]), Some(10));
        assert_eq!(among(&[1, 2, 3, 4, 5]), Some(400));
        assert_eq!(among(&[1, 2, 1 << 52]), Some(400));
        assert_eq!((among(&[1]), among(&[1, 4])), (None, None));
    }

    #[test]
    fn a_link_is_not_steady_while_its_shortest_time_is_outdated() {
        let times = RoundTrips::default();
        let steady_after = |ms| {
            times.note(Duration::from_millis(ms));
            times.is_steady()
        };
        let slower = [10, 15, 100, 100, 100, 100, 100].map(steady_after);
        assert_eq!(slower, [true, true, false, false, false, false, true]);
        assert!(steady_after(10), "it is faster again");
    }
}
