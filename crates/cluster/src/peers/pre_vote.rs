//! Decides which of two candidates goes first, so that they do not split the votes.
//!
//! On a slow link, two followers often become candidates before either has the other's request. Both would get each
//! other's pre-vote, and then both would vote for themselves, round after round. So a candidate refuses its pre-vote to
//! one with a higher id and an equal log, at most twice in a row: a candidate that cannot win must not block the others.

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
}
