//! Finds a successor for a leader that lacks a link which another voter has.
//!
//! If the link between two sites is cut, a leader at one of them sends no changes to the other, and gets none of its
//! opinions. A witness at a third place still reaches both, so it takes over.
//!
//! Leadership comes to rest, because each such transfer goes to a voter with a greater [`Reach`], and no other transfer
//! because of links is made while one is broken.

use super::slow_links::LeaderLinks;
use cluster::members::is_witness;
use hosts::sort;
use proto::peer::PeerStatus;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::time::Instant;

/// For this node and each voter that answers it: the other voters that answer that one.
#[derive(Debug)]
pub(super) struct VoterLinks(BTreeMap<u64, BTreeSet<u64>>);

/// How many voters a node could serve as the leader. The order of the fields is that of their importance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Reach {
    /// The voters that it can call, which would get its changes.
    called: usize,
    /// Those of them that are known to call it, too, and so could forward changes to it.
    calling: usize,
}

impl VoterLinks {
    /// The links between `voters` as node `own` knows them. `round_trips` are its own, and `answers` has the status of each
    /// node that has answered its last poll.
    pub(super) fn new<'a>(
        own: u64,
        voters: &BTreeSet<u64>,
        round_trips: &BTreeMap<u64, u32>,
        answers: impl Iterator<Item = (u64, &'a PeerStatus)>,
    ) -> Self {
        let mut links = BTreeMap::new();
        for (id, status) in answers {
            // A suspended node answers, but has no round trip.
            if voters.contains(&id) && round_trips.contains_key(&id) {
                let reached = status.round_trips.iter().map(|trip| trip.node);
                links.insert(id, sort::set(reached.filter(|node| voters.contains(node))));
            }
        }
        if voters.contains(&own) {
            let answering = sort::set(links.keys().copied());
            links.insert(own, answering);
        }
        Self(links)
    }

    /// Whether a voter cannot call another one, although both run.
    pub(super) fn has_broken_link(&self) -> bool {
        self.0.iter().any(|(from, called)| {
            let mut running = self.0.keys();
            running.any(|to| to != from && !called.contains(to))
        })
    }

    /// The voter with the greatest reach, if that is greater than the leader's. Of several, one with a hosts file is
    /// chosen, and then the nearest. `answers` has the status of each node that answers.
    pub(super) fn successor<'a>(
        &self,
        leader: &LeaderLinks,
        answers: impl Iterator<Item = (u64, &'a PeerStatus)>,
    ) -> Option<u64> {
        let leader_reach = self.reach(leader.id)?;
        let successors = answers.filter_map(|(id, status)| {
            let reach = self.reach(id)?;
            if reach <= leader_reach || !leader.may_lead(id, status) {
                return None;
            }
            let has_file = !is_witness(status.node.as_ref()?);
            Some((reach, has_file, Reverse(*leader.round_trips.get(&id)?), id))
        });
        successors.max().map(|(.., id)| id)
    }

    fn reach(&self, node: u64) -> Option<Reach> {
        let called = self.0.get(&node)?;
        let calls_back = |other: &&u64| {
            self.0
                .get(*other)
                .is_some_and(|theirs| theirs.contains(&node))
        };
        Some(Reach {
            called: called.len(),
            calling: called.iter().filter(calls_back).count(),
        })
    }
}

/// What the last polls have found out about broken links.
#[derive(Debug, Default)]
pub(super) struct BrokenLinks {
    /// How many polls in a row have found a broken link.
    broken: u32,
    /// How many polls in a row have found a successor.
    with_successor: u32,
    /// When this node last transferred leadership because of a broken link.
    transferred: Option<Instant>,
}

/// A link stays broken if so many polls in a row find it so. After the start of a node, the others lack it for one or two.
const LASTING: u32 = 3;

/// So many polls in a row must find a successor, which takes 10 s. An idle node may report for 9 s that it reaches a node that
/// has died.
const NEEDED: u32 = 6;

/// Shortest time between two transfers from the same node. It limits the interruptions if a transfer fails, or if one link
/// breaks after the other.
const PAUSE: Duration = Duration::from_secs(60);

impl BrokenLinks {
    /// Records a poll, which has found a `successor` only if this node leads. Returns it when it is time for a transfer.
    pub(super) fn note(&mut self, is_broken: bool, successor: Option<u64>) -> Option<u64> {
        let in_a_row =
            |polls: u32, is_found: bool| if is_found { polls.saturating_add(1) } else { 0 };
        self.broken = in_a_row(self.broken, is_broken);
        self.with_successor = in_a_row(self.with_successor, successor.is_some());

        let pauses = self.transferred.is_some_and(|at| at.elapsed() < PAUSE);
        if self.with_successor < NEEDED || pauses {
            return None;
        }
        successor
    }

    /// Whether the last poll has found a broken link, or a voter with a link that this leader lacks.
    pub(super) const fn are_suspected(&self) -> bool {
        self.broken > 0 || self.with_successor > 0
    }

    /// Whether a link has been broken for longer than the start of a node explains.
    pub(super) const fn are_lasting(&self) -> bool {
        self.broken >= LASTING
    }

    /// Records that this node transfers leadership because of a broken link.
    pub(super) fn note_transfer(&mut self) {
        self.transferred = Some(Instant::now());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proto::cluster::{NodeStatus, Published};
    use proto::peer::RoundTrip;
    use tokio::time::advance;

    const WITNESS: u64 = 3;

    /// What `leader` finds among `count` voters, if calls fail on the `cut` links: whether one is broken, and its successor.
    fn poll(leader: u64, count: u64, cut: &[(u64, u64)]) -> (bool, Option<u64>) {
        let reached =
            |from: u64| (1..=count).filter(move |to| *to != from && !cut.contains(&(from, *to)));
        let status = |id: u64| {
            let path = if id == WITNESS { "" } else { "/etc/hosts" };
            let published = Published {
                path: path.into(),
                ..Default::default()
            };
            PeerStatus {
                node: Some(NodeStatus {
                    published: Some(published),
                    ..Default::default()
                }),
                leader,
                round_trips: reached(id).map(|node| RoundTrip { node, ms: 1 }).collect(),
                ..Default::default()
            }
        };
        let statuses = Vec::from_iter(reached(leader).map(|id| (id, status(id))));
        let answers = || statuses.iter().map(|(id, status)| (*id, status));
        let own = LeaderLinks {
            id: leader,
            voters: (1..=count).collect(),
            candidates: reached(leader).collect(),
            round_trips: reached(leader).map(|id| (id, 1)).collect(),
            flush_ms: 5,
        };
        let links = VoterLinks::new(leader, &own.voters, &own.round_trips, answers());
        (links.has_broken_link(), links.successor(&own, answers()))
    }

    #[test]
    fn both_ends_of_a_broken_link_hand_over_to_the_witness_which_keeps_the_lead() {
        for cut in [&[(1, 2), (2, 1)][..], &[(1, 2)], &[(2, 1)]] {
            let successors = [1, 2].map(|leader| poll(leader, 3, cut).1);
            assert_eq!(successors, [Some(WITNESS); 2], "{cut:?}");
            assert_eq!(poll(WITNESS, 3, cut), (true, None), "{cut:?}");
        }
    }

    #[test]
    fn a_node_that_no_voter_reaches_is_no_broken_link() {
        assert_eq!(poll(1, 3, &[]), (false, None));
        assert_eq!(poll(1, 3, &[(1, 2), (3, 2)]), (false, None));
    }

    #[test]
    fn a_successor_with_a_hosts_file_comes_before_a_witness() {
        let cut = [(1, 4), (4, 1), (5, 4), (4, 5)];
        assert_eq!(poll(1, 5, &cut).1, Some(2));
    }

    #[test]
    fn no_set_of_broken_links_lets_leadership_go_round() {
        let pairs = (1..=4).flat_map(|from| (1..=4).map(move |to| (from, to)));
        let links = Vec::from_iter(pairs.filter(|(from, to)| from != to));
        for chosen in 0..1_u32 << links.len() {
            let cut = links
                .iter()
                .zip(0..)
                .filter(|(_, bit)| chosen >> bit & 1 == 1);
            let cut = Vec::from_iter(cut.map(|(link, _)| *link));
            let leaders = std::iter::successors(Some(1), |leader| poll(*leader, 4, &cut).1);
            assert!(leaders.take(5).count() <= 4, "{cut:?}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn leadership_is_transferred_after_six_polls_and_at_most_once_a_minute() {
        let mut links = BrokenLinks::default();
        let mut transfers = |successor, polls| {
            let noted = (0..polls).filter_map(|_| links.note(false, successor));
            noted.count()
        };
        assert_eq!(transfers(Some(3), 5), 0);
        assert_eq!(
            transfers(None, 1),
            0,
            "the witness has noticed that the node is dead"
        );
        assert_eq!(transfers(Some(3), 6), 1);

        links.note_transfer();
        advance(PAUSE - Duration::from_secs(1)).await;
        assert_eq!(links.note(false, Some(3)), None);
        advance(Duration::from_secs(1)).await;
        assert_eq!(links.note(false, Some(3)), Some(3));
    }
}
