//! Pauses that double after each failure.

use std::time::Duration;

/// The first and the longest of the pauses between attempts.
#[derive(Clone, Copy, Debug)]
pub struct Backoff {
    /// The pause after the first failure.
    pub first: Duration,
    longest: Duration,
}

impl Backoff {
    /// Creates the pauses from `first` to `longest`.
    ///
    /// # Panics
    /// `first` is the longer one.
    pub const fn new(first: Duration, longest: Duration) -> Self {
        assert!(first.as_nanos() <= longest.as_nanos());
        Self { first, longest }
    }

    /// The pause that follows `pause`; after zero, the first one.
    pub fn after(self, pause: Duration) -> Duration {
        (2 * pause).clamp(self.first, self.longest)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_double_from_the_first_to_the_longest() {
        let backoff = Backoff::new(Duration::from_secs(2), Duration::from_secs(5));
        for (pause, next) in [(0, 2), (2, 4), (4, 5), (5, 5)] {
            assert_eq!(backoff.after(Duration::from_secs(pause)).as_secs(), next);
        }
    }
}
