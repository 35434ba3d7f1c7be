//! Which nodes should vote (ADR 90). The leader and the status share this pure function.
//!
//! Nodes at one place get votes by their number alone, and keep them. If there are several sites or a witness, the votes are
//! spread over the places. That takes the place of each node, so it waits until all nodes are sound.

use crate::members::{is_due, is_suspended, is_witness};
use hosts::sort;
use proto::cluster::NodeStatus;
use std::collections::BTreeSet;

/// A member, as far as its vote is concerned.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Seat {
    pub id: u64,
    /// `None` if the node does not answer.
    pub place: Option<Place>,
    pub is_witness: bool,
    pub has_vote: bool,
    /// Whether it could get a vote now.
    pub may_vote: bool,
    /// Whether it answers, takes part, and has no fault and no broken link.
    pub is_sound: bool,
}

/// Nodes that may fail together.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Place {
    /// The nodes of a site.
    Site(String),
    /// A witness without a site, with its id.
    Witness(u64),
    /// All other nodes without a site.
    Unnamed,
}

impl Seat {
    /// The seat of the node that has reported `node`.
    pub fn of(node: &NodeStatus, has_vote: bool) -> Self {
        let is_witness = is_witness(node);
        Self {
            id: node.id,
            place: node
                .reachable
                .then(|| Place::of(node.id, &node.site, is_witness)),
            is_witness,
            has_vote,
            may_vote: node.reachable && node.vote_obstacle.is_empty(),
            is_sound: node.reachable
                && node.problem.is_empty()
                && node.cut_from.is_empty()
                && !is_suspended(node),
        }
    }
}

impl Place {
    /// The place of node `id`, whose `site` may be empty.
    pub fn of(id: u64, site: &str, is_witness: bool) -> Self {
        if !site.is_empty() {
            Self::Site(site.to_owned())
        } else if is_witness {
            Self::Witness(id)
        } else {
            Self::Unnamed
        }
    }
}

/// The nodes that should vote. They include `leader`, so that no change of the votes needs an election. The result stays the
/// same after each step towards it.
pub fn wanted_voters(seats: &[Seat], leader: u64) -> BTreeSet<u64> {
    let voters = sort::set(
        seats
            .iter()
            .filter(|seat| seat.has_vote)
            .map(|seat| seat.id),
    );
    let eligible = Vec::from_iter(seats.iter().filter(|seat| seat.has_vote || seat.may_vote));
    let places = sort::set(seats.iter().filter_map(|seat| seat.place.as_ref()));
    let is_spread = places.len() > 1 || seats.iter().any(|seat| seat.is_witness);

    if voters.len() < SIZES[0] || !is_spread {
        if is_due(voters.len(), eligible.len() - voters.len()) {
            return sort::set(eligible.iter().map(|seat| seat.id));
        }
        return voters;
    }
    if !seats.iter().all(|seat| seat.is_sound) {
        return voters;
    }

    // More votes let more nodes fail, but not at the price of a site that has the quorum alone.
    let order = in_turns(eligible, leader);
    let mut layouts = SIZES.iter().rev().filter_map(|size| order.get(..*size));
    let largest = layouts.clone().next();
    let chosen = layouts
        .find(|layout| survives_each_site(layout))
        .or(largest);
    chosen.map_or(voters, |layout| {
        sort::set(layout.iter().map(|seat| seat.id))
    })
}

/// The node that gets or loses its vote next. In an exchange, the new vote comes first, so that a voter may fail throughout.
pub fn next_change(seats: &[Seat], leader: u64) -> Option<u64> {
    let wanted = wanted_voters(seats, leader);
    let voters = seats.iter().filter(|seat| seat.has_vote);
    let mut differing = seats
        .iter()
        .filter(|seat| seat.has_vote != wanted.contains(&seat.id));
    let has_too_many = voters.count() > wanted.len();
    differing
        .find(|seat| seat.has_vote == has_too_many)
        .map(|seat| seat.id)
}

/// Orders the seats so that the places take turns. Within a turn, the first witness comes first, and then those that have a vote.
fn in_turns(mut left: Vec<&Seat>, leader: u64) -> Vec<&Seat> {
    let mut order: Vec<&Seat> = Vec::new();
    loop {
        let lacks_witness = order.iter().all(|seat| !seat.is_witness);
        let next = left.iter().copied().min_by_key(|seat| {
            let taken = order
                .iter()
                .filter(|other| other.place == seat.place)
                .count();
            let is_first_witness = seat.is_witness && lacks_witness;
            (
                seat.id != leader,
                taken,
                !is_first_witness,
                !seat.has_vote,
                seat.id,
            )
        });
        let Some(next) = next else {
            return order;
        };
        left.retain(|seat| seat.id != next.id);
        order.push(next);
    }
}

/// Whether these voters keep their quorum without any one site.
fn survives_each_site(voters: &[&Seat]) -> bool {
    let mut at_sites = voters
        .iter()
        .filter(|seat| matches!(seat.place, Some(Place::Site(_))));
    at_sites.all(|seat| {
        let lost = voters
            .iter()
            .filter(|other| other.place == seat.place)
            .count();
        2 * lost < voters.len()
    })
}

/// The numbers of voters. With an even number, no more of them may fail than with one less.
const SIZES: [usize; 3] = [3, 5, 7];

#[cfg(test)]
mod tests {
    use super::*;

    /// A node for each letter, with ids from 1: `a` to `c` are sites, `w` is a witness, `n` has no site. Capitals vote.
    fn seats(letters: &str) -> Vec<Seat> {
        let seat = |(letter, id): (char, u64)| {
            let small = letter.to_ascii_lowercase();
            let site = if "abc".contains(small) {
                small.to_string()
            } else {
                String::new()
            };
            Seat {
                id,
                place: Some(Place::of(id, &site, small == 'w')),
                is_witness: small == 'w',
                has_vote: letter.is_ascii_uppercase(),
                may_vote: true,
                is_sound: true,
            }
        };
        letters.chars().zip(1..).map(seat).collect()
    }

    /// Changes one vote at a time, as the leader does, until the votes rest. Returns the number of changes.
    fn settle(seats: &mut [Seat], leader: u64) -> usize {
        for changes in 0..=seats.len() {
            let Some(id) = next_change(seats, leader) else {
                return changes;
            };
            let seat = seats.iter_mut().find(|seat| seat.id == id).unwrap();
            seat.has_vote = !seat.has_vote;
        }
        panic!("the votes do not rest: {seats:?}");
    }

    #[test]
    fn votes_are_spread_over_sites_and_a_witness_votes() {
        for (before, leader, expected) in [
            ("AABw", 1, "AaBW"),
            ("AABw", 2, "aABW"),
            ("AAAb", 3, "AaAB"),
            ("AABb", 3, "AABb"),
            ("AABbw", 1, "AABBW"),
            ("AAAbc", 1, "AaaBC"),
            ("AAABW", 4, "AaaBW"),
            ("AABW", 1, "AaBW"),
            ("NNNw", 1, "NNnW"),
            ("NNBw", 1, "NnBW"),
            ("NNNn", 1, "NNNn"),
            ("NNNN", 1, "NNNN"),
            ("NNNnn", 1, "NNNNN"),
            ("Aaaw", 1, "AAaW"),
        ] {
            let mut changed = seats(before);
            settle(&mut changed, leader);
            assert_eq!(changed, seats(expected), "{before}");
        }
    }

    #[test]
    fn no_vote_moves_while_a_node_is_not_sound_but_a_pair_still_grows() {
        for (letters, changes) in [("AABw", 0), ("AaaBW", 0), ("AAbw", 1)] {
            let mut all = seats(letters);
            all[1].is_sound = false;
            assert_eq!(settle(&mut all, 1), changes, "{letters}");
        }
    }

    #[test]
    fn each_order_of_joining_comes_to_rest_with_any_leader_and_survives_a_site_if_it_can() {
        for count in 3..=6 {
            for number in 0..4_usize.pow(count) {
                let letter = |place: u32| char::from(b"abcw"[number / 4_usize.pow(place) % 4]);
                let mut all = seats(&String::from_iter((0..count).map(letter)));
                all.iter_mut().take(3).for_each(|seat| seat.has_vote = true);
                settle(&mut all, 1);

                let voters = Vec::from_iter(all.iter().filter(|seat| seat.has_vote));
                let places = sort::set(all.iter().map(|seat| &seat.place));
                assert!(places.len() < 3 || survives_each_site(&voters), "{all:?}");
                for voter in voters {
                    assert_eq!(next_change(&all, voter.id), None, "{all:?}");
                }
            }
        }
    }
}
