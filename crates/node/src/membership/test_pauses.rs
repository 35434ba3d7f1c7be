//! Pauses between the tests of two folders without a request: each test wakes the disk of the third machine.

use cluster::backoff::Backoff;
use parking_lot::Mutex;
use std::time::Duration;
use third_vote::Pair;
use tokio::time::Instant;

/// The last test that has failed.
#[derive(Debug, Default)]
pub(super) struct TestPauses(Mutex<Option<Failed>>);

#[derive(Clone, Copy, Debug)]
struct Failed {
    /// The nodes that were tested.
    pair: Pair,
    at: Instant,
    /// The time until the next test.
    pause: Duration,
}

/// The pauses after failed tests.
const PAUSES: Backoff = Backoff::new(Duration::from_secs(10), Duration::from_secs(60 * 60));

impl TestPauses {
    /// Whether the folders of these nodes may be tested now.
    pub(super) fn permit(&self, pair: Pair, now: Instant) -> bool {
        let failed = *self.0.lock();
        let failed = failed.filter(|failed| failed.pair == pair);
        failed.is_none_or(|failed| now.duration_since(failed.at) >= failed.pause)
    }

    /// Records a failed test of these nodes.
    pub(super) fn note_failure(&self, pair: Pair, now: Instant) {
        let mut last = self.0.lock();
        let before = last.filter(|failed| failed.pair == pair);
        let pause = before.map_or(PAUSES.first, |failed| PAUSES.after(failed.pause));
        *last = Some(Failed {
            pair,
            at: now,
            pause,
        });
    }

    /// Ends the pause.
    pub(super) fn clear(&self) {
        *self.0.lock() = None;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pause_grows_with_each_failure_up_to_an_hour() {
        let (pauses, pair) = (TestPauses::default(), Pair::new(1, 2));
        let mut now = Instant::now();
        assert!(pauses.permit(pair, now));
        for expected in [10, 20, 40, 80, 160, 320, 640, 1280, 2560, 3600, 3600] {
            pauses.note_failure(pair, now);
            now += Duration::from_secs(expected - 1);
            assert!(!pauses.permit(pair, now), "{expected}");
            assert!(pauses.permit(Pair::new(1, 3), now), "another pair");
            now += Duration::from_secs(1);
            assert!(pauses.permit(pair, now), "{expected}");
        }
        pauses.note_failure(pair, now);
        pauses.clear();
        assert!(pauses.permit(pair, now));
    }
}
