//! Decides which of two candidates goes first, so that they do not split the votes.
//!
//! On a slow link, two followers often become candidates before either has the other's request. Both would get each
//! other's pre-vote, and then both would vote for themselves, round after round. So a candidate refuses its pre-vote to
//! one with a higher id and an equal log, at most twice in a row: a candidate that cannot win must not block the others.
//!
//! After the end of a leader's process, candidates ask every 10 ms, so two refusals last no longer than a short stall.
//! Therefore a node either starts that election or leaves it to a candidate with a lower id, never both.

use parking_lot::Mutex;
use std::time::Duration;
use tokio::time::Instant;

/// The recent pre-votes of this node.
#[derive(Debug, Default)]
pub(super) struct PreVotes(Mutex<Recent>);

#[derive(Debug, Default)]
struct Recent {
    /// When this node last requested pre-votes.
    requested: Option<Instant>,
    /// Refusals since the last pre-vote that it granted.
    refusals: u32,
    /// The last term for which this node has chosen its part in replacing a leader that is gone.
    succession: Option<(u64, Part)>,
}

/// The part of a node in the election that replaces a leader that is gone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Part {
    /// The node starts the election.
    Starts,
    /// The node has granted its pre-vote to a candidate with a lower id.
    Yields,
}

const REFUSALS_MAX: u32 = 2;

impl PreVotes {
    /// Records that this node requests pre-votes.
    pub(super) fn request(&self) {
        let mut recent = self.0.lock();
        recent.requested = Some(Instant::now());
    }

    /// Whether to grant a pre-vote to a candidate with an equal log. `is_first` if its id is lower than this node's;
    /// `round` is the longest duration of an election.
    pub(super) fn grants(&self, is_first: bool, round: Duration) -> bool {
        let mut recent = self.0.lock();
        let is_candidate = recent.requested.is_some_and(|at| at.elapsed() < round);
        let grants = is_first || !is_candidate || recent.refusals == REFUSALS_MAX;
        recent.refusals = if grants { 0 } else { recent.refusals + 1 };
        grants
    }

    /// Chooses `part` for the election of `term`. Returns false if this node has chosen the other part before.
    pub(super) fn choose(&self, term: u64, part: Part) -> bool {
        let mut recent = self.0.lock();
        match recent.succession {
            Some((chosen_for, chosen)) if chosen_for == term => chosen == part,
            _ => {
                recent.succession = Some((term, part));
                true
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::time::advance;

    const ROUND: Duration = Duration::from_millis(450);

    #[tokio::test(start_paused = true)]
    async fn of_two_candidates_the_one_with_the_lower_id_goes_first() {
        let (first, second) = (PreVotes::default(), PreVotes::default());
        first.request();
        second.request();
        assert!(!first.grants(false, ROUND));
        assert!(second.grants(true, ROUND));
        advance(ROUND).await;
        assert!(first.grants(false, ROUND));
    }

    #[tokio::test(start_paused = true)]
    async fn a_candidate_without_success_refuses_only_twice_in_a_row() {
        let votes = PreVotes::default();
        let grants = [(); 4].map(|()| {
            votes.request();
            votes.grants(false, ROUND)
        });
        assert_eq!(grants, [false, false, true, false]);
    }

    #[test]
    fn a_node_starts_an_election_or_yields_but_not_both_in_one_term() {
        let votes = PreVotes::default();
        assert!(votes.choose(2, Part::Yields) && votes.choose(2, Part::Yields));
        assert!(!votes.choose(2, Part::Starts));
        assert!(votes.choose(3, Part::Starts));
        assert!(!votes.choose(3, Part::Yields));
    }
}
