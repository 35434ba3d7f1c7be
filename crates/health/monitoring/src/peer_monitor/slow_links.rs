//! Finds a successor for a leader with slow links, and for one that is a witness.
//!
//! A change waits until a majority has it, so each change takes at least the round trip from the leader to its fastest
//! majority. If that is much shorter from another node, and stays so, the leader transfers leadership. A transfer
//! interrupts writes for a moment, so small or short differences do not count.
//!
//! A witness is often the slowest machine, and leads only until another node with all changes can.
//!
//! Both transfers wait while a link between two voters is broken, and for some time after that: [`super::broken_links`]
//! places the leader then.

use cluster::members::is_witness;
use hosts::sort;
use proto::peer::PeerStatus;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::time::Instant;

/// What a leader knows of its links and of the nodes that could take over.
#[derive(Clone, Debug)]
pub(super) struct LeaderLinks {
    /// The leader's id.
    pub(super) id: u64,
    pub(super) voters: BTreeSet<u64>,
    /// The voters that have all committed entries, apart from those with a wrong clock.
    pub(super) candidates: BTreeSet<u64>,
    /// The leader's round trips to the other nodes, in milliseconds.
    pub(super) round_trips: BTreeMap<u64, u32>,
    /// The duration of a flush on the leader's disk, in milliseconds.
    pub(super) flush_ms: u32,
}

/// A node that suits better than the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Successor {
    pub(super) id: u64,
    /// The round trip from this node to its fastest majority, in milliseconds.
    pub(super) round_trip_ms: u32,
    /// The same from the leader.
    pub(super) leader_round_trip_ms: u32,
}

/// A change must become faster by this time, 20 ms, and by half: less is hardly noticed, and a busy processor can cause
/// it.
const SAVED_MS_MIN: u32 = 20;

impl LeaderLinks {
    /// Returns the successor with the shortest sum of round trip and flush. `answers` has the status of each node that
    /// answers.
    pub(super) fn successor<'a>(
        &self,
        answers: impl Iterator<Item = (u64, &'a PeerStatus)>,
    ) -> Option<Successor> {
        let leader_ms = self.majority_ms(self.id, &self.round_trips)?;
        let successors = answers.filter_map(|(id, status)| {
            let node = status.node.as_ref()?;
            let may_lead = self.may_lead(id, status) && !is_witness(node);
            let reported = status.round_trips.iter().map(|trip| (trip.node, trip.ms));
            let mut round_trips = sort::map(reported);
            // Both ends of a link measure it. With the same value for both, neither of two nodes is faster.
            round_trips.insert(self.id, *self.round_trips.get(&id)?);
            let ms = self.majority_ms(id, &round_trips)?;
            let saved = leader_ms.checked_sub(ms)?;
            let flush_ms = node.flush_ms?;
            let slower_flush = flush_ms.saturating_sub(self.flush_ms);
            let is_faster = saved >= SAVED_MS_MIN && saved >= ms && slower_flush <= saved / 2;
            let successor = Successor {
                id,
                round_trip_ms: ms,
                leader_round_trip_ms: leader_ms,
            };
            (may_lead && is_faster).then_some((ms.saturating_add(flush_ms), successor))
        });
        let fastest = successors.min_by_key(|(sum, _)| *sum);
        fastest.map(|(_, successor)| successor)
    }

    /// Returns the nearest node that writes a hosts file. `answers` has the status of each node that answers.
    pub(super) fn nearest_with_file<'a>(
        &self,
        answers: impl Iterator<Item = (u64, &'a PeerStatus)>,
    ) -> Option<Successor> {
        let successors = answers.filter_map(|(id, status)| {
            let node = status.node.as_ref()?;
            let round_trip_ms = *self.round_trips.get(&id)?;
            let successor = Successor {
                id,
                round_trip_ms,
                leader_round_trip_ms: round_trip_ms,
            };
            (self.may_lead(id, status) && !is_witness(node)).then_some(successor)
        });
        successors.min_by_key(|successor| successor.round_trip_ms)
    }

    /// Whether node `id` with this status follows this leader, has all changes and no problem.
    pub(super) fn may_lead(&self, id: u64, status: &PeerStatus) -> bool {
        let node = status.node.as_ref();
        self.candidates.contains(&id)
            && status.leader == self.id
            && node.is_some_and(|node| node.problem.is_empty())
    }

    /// The round trip from `node` to its fastest majority, in milliseconds; `None` if too few round trips are known.
    fn majority_ms(&self, node: u64, round_trips: &BTreeMap<u64, u32>) -> Option<u32> {
        let others = self.voters.iter().filter(|voter| **voter != node);
        let known = others.filter_map(|voter| round_trips.get(voter).copied());
        let mut known: Vec<u32> = known.collect();
        sort::ascending(&mut known);
        // Half of the voters are a majority together with `node`.
        let needed = self.voters.len() / 2;
        known.get(needed.checked_sub(1)?).copied()
    }
}

/// The comparisons of this node's links with those of the others, while it leads.
#[derive(Debug, Default)]
pub(super) struct Comparisons {
    /// How many in a row have found a successor.
    successful: u32,
    /// When this node last transferred leadership because of its links, or saw a link that stayed broken.
    paused_at: Option<Instant>,
}

/// So many comparisons in a row must find a successor. After the first, there is one every two seconds.
const NEEDED: u32 = 5;

/// Shortest time before a transfer, after the last one from the same node or after a broken link: leadership does not follow
/// links that change all the time.
const PAUSE: Duration = Duration::from_secs(300);

impl Comparisons {
    /// Records the result of a comparison. Returns the successor when it is time for a transfer.
    pub(super) fn note(&mut self, found: Option<Successor>) -> Option<Successor> {
        self.successful = match found {
            Some(_) => self.successful.saturating_add(1),
            None => 0,
        };
        let pauses = self.paused_at.is_some_and(|at| at.elapsed() < PAUSE);
        found.filter(|_| self.successful >= NEEDED && !pauses)
    }

    /// Whether a successor was found, but not often enough yet.
    pub(super) fn are_in_progress(&self) -> bool {
        (1..NEEDED).contains(&self.successful)
    }

    /// Begins the time without a transfer.
    pub(super) fn pause(&mut self) {
        self.paused_at = Some(Instant::now());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proto::cluster::NodeStatus;
    use proto::cluster::Published;
    use proto::peer::RoundTrip;
    use tokio::time::advance;

    /// Round trips to other nodes: their ids and milliseconds.
    type Links = [(u64, u32)];

    /// Node 1, which leads a cluster with `voters` nodes.
    fn leader(voters: u64, links: &Links) -> LeaderLinks {
        LeaderLinks {
            id: 1,
            voters: (1..=voters).collect(),
            candidates: (2..=voters).collect(),
            round_trips: links.iter().copied().collect(),
            flush_ms: 5,
        }
    }

    fn status(links: &Links) -> PeerStatus {
        let round_trips = links.iter().map(|&(node, ms)| RoundTrip { node, ms });
        PeerStatus {
            node: Some(NodeStatus {
                flush_ms: Some(5),
                ..Default::default()
            }),
            leader: 1,
            round_trips: round_trips.collect(),
            ..Default::default()
        }
    }

    /// The successor of node 1 among nodes with these links.
    fn successor(voters: u64, own: &Links, others: &[(u64, &Links)]) -> Option<u64> {
        let answers: Vec<_> = others.iter().map(|(id, to)| (*id, status(to))).collect();
        let answers = answers.iter().map(|(id, status)| (*id, status));
        let found = leader(voters, own).successor(answers);
        found.map(|successor| successor.id)
    }

    #[test]
    fn a_leader_far_from_all_others_has_a_successor() {
        let far = [(2, 200), (3, 200)];
        let two: &Links = &[(1, 200), (3, 1)];
        let three: &Links = &[(1, 200), (2, 1)];
        assert_eq!(successor(3, &far, &[(2, two), (3, three)]), Some(2));
        // Node 2 has an earlier version, which reports no round trips.
        assert_eq!(successor(3, &far, &[(2, &[]), (3, three)]), Some(3));
        assert_eq!(successor(3, &far, &[(2, &[]), (3, &[])]), None);
        assert_eq!(successor(3, &[], &[(2, two), (3, three)]), None);
    }

    #[test]
    fn a_leader_whose_majority_is_as_fast_as_that_of_others_has_none() {
        let two: &Links = &[(1, 120), (3, 118)];
        let three: &Links = &[(1, 121), (2, 118)];
        let equal_links = successor(3, &[(2, 120), (3, 120)], &[(2, two), (3, three)]);
        assert_eq!(equal_links, None);

        let two: &Links = &[(1, 1), (3, 200)];
        let three: &Links = &[(1, 200), (2, 200)];
        let slow_follower = successor(3, &[(2, 1), (3, 200)], &[(2, two), (3, three)]);
        assert_eq!(slow_follower, None);

        // Both measure the same link. With three voters, one is down.
        for voters in [2, 3] {
            let found = successor(voters, &[(2, 200)], &[(2, &[(1, 10)])]);
            assert_eq!(found, None, "{voters} voters");
        }
        let near_a_learner: &Links = &[(1, 200), (3, 1)];
        let found = successor(2, &[(2, 200), (3, 200)], &[(2, near_a_learner)]);
        assert_eq!(found, None);
    }

    #[test]
    fn with_five_voters_the_second_shortest_round_trip_counts() {
        let three: &Links = &[(1, 90), (2, 90), (4, 1), (5, 2)];
        let one_near = [(2, 1), (3, 90), (4, 90), (5, 90)];
        assert_eq!(successor(5, &one_near, &[(3, three)]), Some(3));
        let two_near = [(2, 1), (3, 5), (4, 90), (5, 90)];
        assert_eq!(successor(5, &two_near, &[(3, three)]), None);
    }

    #[test]
    fn a_successor_is_faster_by_half_and_by_20_ms() {
        for (leader_ms, ms, is_found) in [
            (21, 2, false),
            (22, 2, true),
            (100, 51, false),
            (100, 50, true),
        ] {
            let own = [(2, leader_ms), (3, leader_ms)];
            let found = successor(3, &own, &[(2, &[(1, leader_ms), (3, ms)])]);
            assert_eq!(found.is_some(), is_found, "{leader_ms} ms, {ms} ms");
        }
    }

    #[test]
    fn only_a_node_that_can_lead_well_is_a_successor() {
        let leader = leader(3, &[(2, 101), (3, 101)]);
        let near = status(&[(1, 101), (3, 1)]);
        let is_found = |leader: &LeaderLinks, change: &dyn Fn(&mut PeerStatus, &mut NodeStatus)| {
            let mut status = near.clone();
            let mut node = status.node.take().unwrap();
            change(&mut status, &mut node);
            status.node = Some(node);
            leader.successor([(2, &status)].into_iter()).is_some()
        };
        assert!(is_found(&leader, &|_, _| {}));
        assert!(!is_found(&leader, &|status, _| status.leader = 3));
        assert!(!is_found(&leader, &|_, node| {
            node.problem = "its clock is wrong".into();
        }));
        // A slower disk may cost half of what the links save.
        assert!(is_found(&leader, &|_, node| node.flush_ms = Some(55)));
        assert!(!is_found(&leader, &|_, node| node.flush_ms = Some(56)));
        assert!(!is_found(&leader, &|_, node| node.flush_ms = None));
        let without_candidates = LeaderLinks {
            candidates: BTreeSet::new(),
            ..leader
        };
        assert!(!is_found(&without_candidates, &|_, _| {}));
    }

    #[test]
    fn a_witness_has_the_nearest_node_with_a_hosts_file_as_successor() {
        let links = [(2, 1), (3, 7), (4, 9)];
        let leader = leader(4, &links);
        let witness = |is_witness: bool| {
            let path = if is_witness { "" } else { "/etc/hosts" };
            let mut status = status(&[]);
            status.node.as_mut().unwrap().published = Some(Published {
                path: path.into(),
                ..Default::default()
            });
            status
        };
        let answers = [(2, witness(true)), (3, witness(false)), (4, witness(false))];
        let answers = || answers.iter().map(|(id, status)| (*id, status));
        let found = leader.nearest_with_file(answers());
        assert_eq!(found.map(|successor| successor.id), Some(3));
        assert_eq!(leader.nearest_with_file(answers().take(1)), None);
    }

    #[tokio::test(start_paused = true)]
    async fn leadership_is_transferred_after_five_comparisons_and_not_soon_again() {
        let found = Some(Successor {
            id: 2,
            round_trip_ms: 1,
            leader_round_trip_ms: 200,
        });
        let mut comparisons = Comparisons::default();
        let mut transfers = |results: &[Option<Successor>]| {
            let noted = results.iter().map(|result| comparisons.note(*result));
            noted
                .map(|successor| successor.is_some())
                .collect::<Vec<_>>()
        };
        assert_eq!(transfers(&[found; 4]), [false; 4]);
        assert_eq!(transfers(&[None]), [false], "a busy moment");
        assert_eq!(transfers(&[found; 4]), [false; 4]);
        // An open edit session delays the transfer.
        assert_eq!(transfers(&[found; 2]), [true; 2]);
        comparisons.pause();
        advance(PAUSE - Duration::from_secs(1)).await;
        assert_eq!(comparisons.note(found), None);
        advance(Duration::from_secs(1)).await;
        assert_eq!(comparisons.note(found), found);
    }
}
