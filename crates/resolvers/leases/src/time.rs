//! Time. Ends and renewals are kept on the monotonic clock, because routers set their wall clocks late.

use std::time::Duration;

use hosts::Timestamp;

/// The present, on both clocks of the node.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Now {
    /// The time since any fixed instant.
    pub monotonic: Duration,
    /// The wall clock, which may jump.
    pub wall: Timestamp,
}

/// Milliseconds: a duration, or an instant, which is negative before the start of its clock.
pub type Millis = i64;

impl Now {
    pub(crate) fn instant(self) -> Millis {
        millis(self.monotonic)
    }

    /// The lead of the wall clock over the monotonic one. It changes when the wall clock is set.
    pub(crate) fn offset(self) -> Millis {
        millis(Duration::from_millis(self.wall.as_millis())) - self.instant()
    }

    /// The instant at which the wall clock shows these seconds since 1970.
    pub(crate) fn instant_of(self, unix_seconds: u64) -> Millis {
        seconds(unix_seconds) - self.offset()
    }

    /// What the wall clock shows at an instant.
    pub(crate) fn wall_at(self, instant: Millis) -> Timestamp {
        Timestamp::from_millis((instant + self.offset()).max(0).unsigned_abs())
    }

    pub(crate) const fn is_wall_set(self) -> bool {
        self.wall.as_millis() / 1000 >= DATE_SECONDS_MIN
    }
}

fn millis(duration: Duration) -> Millis {
    Millis::try_from(duration.as_millis()).map_or(TIME_MAX, |millis| millis.min(TIME_MAX))
}

pub(crate) fn seconds(count: u64) -> Millis {
    millis(Duration::from_secs(count))
}

/// Moves an instant, which may come from a message, to another clock.
pub(crate) fn shifted(instant: Millis, by: Millis) -> Millis {
    instant.clamp(-TIME_MAX, TIME_MAX) + by
}

/// Times are limited to this, so that sums cannot overflow.
const TIME_MAX: Millis = 1 << 50;

/// Lower numbers (before September 2001) are durations, or come from a clock that was never set.
pub(crate) const DATE_SECONDS_MIN: u64 = 1_000_000_000;
pub(crate) const SECOND: Millis = 1000;
pub(crate) const MINUTE: Millis = 60 * SECOND;
pub(crate) const WEEK: Millis = 7 * 24 * 60 * MINUTE;
