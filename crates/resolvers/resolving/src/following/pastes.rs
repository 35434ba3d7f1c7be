//! The hosts of a resolver that were just pasted into another one. The user's next step is to cut them here (ADR 86).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio::time::Instant;

/// The keys of the own hosts that another resolver would inherit.
#[derive(Default)]
pub(super) struct Pastes {
    /// Each with the time until which a cut is expected. `None` before the first plan, whose pastes have an unknown age.
    ends: Option<BTreeMap<String, Instant>>,
}

impl Pastes {
    /// Takes [`following::Plan::pasted`].
    pub(super) fn note(&mut self, keys: &BTreeSet<String>) {
        let mut end = Instant::now();
        if self.ends.is_some() {
            end += CUT_TIME;
        }
        let ends = self.ends.get_or_insert_default();
        ends.retain(|key, _| keys.contains(key));
        for key in keys {
            ends.entry(key.clone()).or_insert(end);
        }
    }

    /// The keys whose cut is still expected.
    pub(super) fn recent(&self) -> BTreeSet<String> {
        self.pending().map(|(key, _)| key.clone()).collect()
    }

    /// When [`Self::recent`] next loses a key.
    pub(super) fn next_change(&self) -> Option<Instant> {
        self.pending().map(|(_, end)| *end).min()
    }

    fn pending(&self) -> impl Iterator<Item = (&String, &Instant)> {
        let now = Instant::now();
        let all = self.ends.iter().flatten();
        all.filter(move |(_, end)| now < **end)
    }
}

/// The time that a person has between a paste and its cut.
const CUT_TIME: Duration = Duration::from_mins(5);

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::time::sleep_until;

    #[tokio::test(start_paused = true)]
    async fn a_paste_is_recent_for_five_minutes_unless_it_is_from_before_the_start() {
        let keys = |names: &[&str]| BTreeSet::from_iter(names.iter().map(ToString::to_string));
        let begun = Instant::now();
        let mut pastes = Pastes::default();
        pastes.note(&keys(&["tv"]));
        pastes.note(&keys(&["tv", "nas"]));
        assert_eq!(pastes.recent(), keys(&["nas"]));

        sleep_until(pastes.next_change().unwrap()).await;
        pastes.note(&keys(&["tv", "nas"]));
        assert_eq!(begun.elapsed(), CUT_TIME);
        assert_eq!(pastes.recent(), keys(&[]));
        assert_eq!(pastes.next_change(), None);
    }
}
