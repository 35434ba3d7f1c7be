//! Tells the silence of a resolver that loads the node's changes from a failure (ADR 49).
//!
//! All machines reload for the same change, so a move would only add a gap. A closed port is never a reload.

use std::time::Duration;

/// The patience with the own resolver.
#[derive(Debug, Default)]
pub struct ReloadGrace {
    /// The rounds of the present silence that may yet be left out. `None` while the resolver answers.
    rounds_left: Option<u8>,
}

/// How long after a write the first silent round can end: the hooks for a lease run up to 5 s later.
const AFTER_WRITE: Duration = Duration::from_secs(7);

/// The most rounds of one silence that are left out. dnsmasq reads 100,000 lines in up to 2 s.
const ROUNDS_MAX: u8 = 4;

impl ReloadGrace {
    /// Notes a round in which the resolver has answered.
    pub const fn note_answer(&mut self) {
        self.rounds_left = None;
    }

    /// Notes a round in which a query has timed out, and returns whether the rank must ignore that round. `file_age` is
    /// the time since the node has written a file for the resolver, and `delivery_age` the time since a change was last on
    /// its way to Unbound. Further changes do not prolong the grace.
    pub fn excuses_silence(
        &mut self,
        file_age: Option<Duration>,
        delivery_age: Option<Duration>,
    ) -> bool {
        let is_recent = |age: Duration| age <= AFTER_WRITE;
        let follows_write = file_age.is_some_and(is_recent) || delivery_age.is_some_and(is_recent);
        let granted = if follows_write { ROUNDS_MAX } else { 0 };
        let left = self.rounds_left.unwrap_or(granted);
        self.rounds_left = Some(left.saturating_sub(1));
        left > 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn excused_rounds(grace: &mut ReloadGrace, file_age_seconds: u64) -> usize {
        let age = Some(Duration::from_secs(file_age_seconds));
        (0..20)
            .map(|_| usize::from(grace.excuses_silence(age, None)))
            .sum()
    }

    #[test]
    fn only_the_first_rounds_of_a_silence_that_follows_a_write_are_excused() {
        let mut grace = ReloadGrace::default();
        assert_eq!(excused_rounds(&mut grace, 60), 0);
        assert_eq!(excused_rounds(&mut grace, 1), 0, "it hung before the write");
        grace.note_answer();
        assert_eq!(excused_rounds(&mut grace, 1), 4);
    }

    #[test]
    fn each_short_pause_in_a_long_delivery_is_excused_although_the_file_is_old() {
        let old = Some(Duration::from_mins(1));
        let mut grace = ReloadGrace::default();
        for _ in 0..3 {
            let rounds = [(); 5].map(|()| grace.excuses_silence(old, Some(Duration::ZERO)));
            assert_eq!(rounds, [true, true, true, true, false]);
            grace.note_answer();
        }
        assert!(!grace.excuses_silence(old, old), "the delivery has ended");
    }
}
