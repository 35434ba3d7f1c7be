//! How long recent flushes took, for the node's status.

use std::collections::VecDeque;
use std::time::Duration;

/// The durations of the last flushes, oldest first.
#[derive(Debug, Default)]
pub(super) struct FlushTimes(VecDeque<Duration>);

/// The number of flushes that count: few, so that a disk that has become slow is noticed soon.
const KEPT: usize = 9;

/// The fewest flushes with a typical duration: one of fewer may be a single spike.
const NEEDED: usize = 3;

impl FlushTimes {
    /// Adds the newest flush.
    pub(super) fn add(&mut self, time: Duration) {
        if self.0.len() == KEPT {
            self.0.pop_front();
        }
        self.0.push_back(time);
    }

    /// The median; `None` after too few flushes.
    pub(super) fn median(&self) -> Option<Duration> {
        if self.0.len() < NEEDED {
            return None;
        }
        let mut times: Vec<Duration> = self.0.iter().copied().collect();
        hosts::sort::ascending(&mut times);
        times.get(times.len() / 2).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn median_of(times: impl IntoIterator<Item = u64>) -> Option<Duration> {
        let mut flushes = FlushTimes::default();
        for time in times {
            flushes.add(Duration::from_millis(time));
        }
        flushes.median()
    }

    #[test]
    fn a_single_slow_flush_does_not_count() {
        assert_eq!(median_of([900, 900]), None);
        assert_eq!(median_of([900, 1, 2]), Some(Duration::from_millis(2)));
        assert_eq!(median_of([1, 2, 900, 3]), Some(Duration::from_millis(3)));
    }

    #[test]
    fn only_recent_flushes_count() {
        let slow_since = |flushes| median_of([1; 100].into_iter().chain(vec![200; flushes]));
        assert_eq!(slow_since(4), Some(Duration::from_millis(1)));
        assert_eq!(slow_since(5), Some(Duration::from_millis(200)));
    }
}
