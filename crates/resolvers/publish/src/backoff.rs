//! Debounce and retry backoff of writes: the first change is written at once, a burst in steps, and failures are
//! retried at growing intervals.

use std::time::Duration;
use tokio::time::Instant;

use hosts::Revision;

/// Decides when the next attempt to write an output is due.
#[derive(Debug)]
pub(super) struct WriteSchedule {
    debounce: Duration,
    last: Option<Attempt>,
    /// Failed attempts since the last successful one.
    failures: u32,
    /// Whether the last failure was one that wears the disk.
    costly: bool,
}

/// The last attempt.
#[derive(Debug)]
struct Attempt {
    ended: Instant,
    took: Duration,
    revision: Revision,
}

impl WriteSchedule {
    pub(super) fn new(debounce: Duration) -> Self {
        Self {
            debounce,
            last: None,
            failures: 0,
            costly: false,
        }
    }

    /// Sets whether the next failure passed to [`WriteSchedule::ended`] is one that wears the disk.
    pub(super) fn costly(&mut self, costly: bool) {
        self.costly = costly;
    }

    /// The earliest moment for an attempt at `revision`, which may have passed; `None` before the first attempt.
    ///
    /// Between two attempts lies the debounce time, or nine times the duration of the first one, but at most a second:
    /// while changes arrive, a large file takes a tenth of a core and of the disk's time. After each failure the wait
    /// doubles, but a new revision gets an attempt without it.
    pub(super) fn next(&self, revision: Revision) -> Option<Instant> {
        let last = self.last.as_ref()?;
        let rest = self
            .debounce
            .max(last.took.saturating_mul(RESTS).min(REST_MAX));
        let wait = match self.failures {
            0 => rest,
            _ if revision != last.revision => rest,
            failures => {
                let doubled = BACKOFF_MIN.saturating_mul(1 << (failures - 1).min(DOUBLINGS_MAX));
                let most = if self.costly {
                    BACKOFF_COSTLY_MAX
                } else {
                    BACKOFF_MAX
                };
                doubled.min(most).max(rest)
            }
        };
        Some(last.ended + wait)
    }

    /// Records an attempt at `revision` that began at `began` and ends now.
    pub(super) fn ended(&mut self, revision: Revision, began: Instant, succeeded: bool) {
        let ended = Instant::now();
        self.last = Some(Attempt {
            ended,
            took: ended - began,
            revision,
        });
        self.failures = if succeeded {
            0
        } else {
            self.failures.saturating_add(1)
        };
    }
}

/// The pause after an attempt, as a multiple of its duration.
const RESTS: u32 = 9;
/// The longest pause after a successful attempt: names that move are in the file within seconds.
const REST_MAX: Duration = Duration::from_secs(1);
/// The wait after the first failure: many causes are gone after a moment.
const BACKOFF_MIN: Duration = Duration::from_millis(100);
/// The longest wait, 10 s: an operator who has freed space soon sees the result.
const BACKOFF_MAX: Duration = Duration::from_secs(10);
/// The longest wait if each attempt writes and flushes a file in vain, 5 minutes: flash wears out, and an immutable
/// file usually stays immutable for long.
const BACKOFF_COSTLY_MAX: Duration = Duration::from_secs(300);
/// Enough doublings to exceed [`BACKOFF_COSTLY_MAX`].
const DOUBLINGS_MAX: u32 = 12;

#[cfg(test)]
mod tests {
    use super::*;

    const DEBOUNCE: Duration = Duration::from_millis(50);

    fn waits(schedule: &WriteSchedule, revision: u64) -> Duration {
        schedule.next(Revision::new(revision)).unwrap() - Instant::now()
    }

    #[tokio::test(start_paused = true)]
    async fn the_first_attempt_is_due_at_once_and_the_next_after_the_debounce_time() {
        let mut schedule = WriteSchedule::new(DEBOUNCE);
        assert_eq!(schedule.next(Revision::new(1)), None);
        schedule.ended(Revision::new(1), Instant::now(), true);
        assert_eq!(waits(&schedule, 2), DEBOUNCE);
    }

    #[tokio::test(start_paused = true)]
    async fn the_pause_after_a_long_attempt_is_longer_but_bounded() {
        let mut schedule = WriteSchedule::new(DEBOUNCE);
        for (took, rest) in [(5, 50), (10, 90), (100, 900), (5_000, 1_000)].map(millis) {
            let began = Instant::now();
            tokio::time::advance(took).await;
            schedule.ended(Revision::new(1), began, true);
            assert_eq!(waits(&schedule, 2), rest);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn failures_double_the_wait_up_to_ten_seconds_unless_the_projection_changes() {
        let mut schedule = WriteSchedule::new(DEBOUNCE);
        for expected in [100, 200, 400, 800, 1_600, 3_200, 6_400, 10_000, 10_000] {
            schedule.ended(Revision::new(1), Instant::now(), false);
            assert_eq!(waits(&schedule, 1), Duration::from_millis(expected));
            assert_eq!(waits(&schedule, 2), DEBOUNCE);
        }
        schedule.ended(Revision::new(1), Instant::now(), true);
        assert_eq!(waits(&schedule, 1), DEBOUNCE);
        schedule.ended(Revision::new(1), Instant::now(), false);
        assert_eq!(waits(&schedule, 1), Duration::from_millis(100));
    }

    fn millis((took, rest): (u64, u64)) -> (Duration, Duration) {
        (Duration::from_millis(took), Duration::from_millis(rest))
    }
}
