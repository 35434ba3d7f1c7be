//! Limits the log lines that requests can cause.

use parking_lot::Mutex;
use std::time::Duration;
use tokio::time::Instant;

/// Permits a few lines at once, so that a person who tries a client sees each failure, and then one per interval.
#[derive(Default)]
pub(super) struct LogLimit {
    /// When all [`LINES_AT_ONCE`] are available again.
    full_at: Mutex<Option<Instant>>,
}

const LINES_AT_ONCE: u32 = 10;
const INTERVAL: Duration = Duration::from_secs(10);

impl LogLimit {
    /// Whether a line may be written `now`. If so, it is counted.
    pub(super) fn permits(&self, now: Instant) -> bool {
        let mut full_at = self.full_at.lock();
        let later = full_at.map_or(now, |at| at.max(now)) + INTERVAL;
        let permits = later <= now + INTERVAL * LINES_AT_ONCE;
        if permits {
            *full_at = Some(later);
        }
        permits
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_causes_ten_lines_and_then_one_per_interval() {
        let (limit, start) = (LogLimit::default(), Instant::now());
        let lines = |intervals| {
            let now = start + INTERVAL * intervals;
            (0..1000).filter(|_| limit.permits(now)).count()
        };
        assert_eq!([0, 0, 1, 3, 100].map(lines), [10, 0, 1, 2, 10]);
    }
}
