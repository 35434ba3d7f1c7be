//! The wall clock and the source of randomness. No other module reads either.
//!
//! Code that needs the time of day or a random number takes a [`Clock`], so tests and simulations can replace it.
//! Timeouts and intervals use `tokio::time`, which a simulation advances itself.

use std::fmt;
use std::time::{SystemTime, UNIX_EPOCH};

use hosts::Timestamp;

/// The time of day and random numbers that cannot be guessed.
pub trait Clock: fmt::Debug + Send + Sync + 'static {
    /// The time of day, UTC. It can jump, also backwards, when an operator or NTP sets it.
    fn now(&self) -> Timestamp;

    /// The earliest time that a clock shows after it was set. Without a battery, a clock shows an earlier one after a
    /// power cut, often 1970, until NTP sets it. By default, every time is possible.
    fn earliest(&self) -> Timestamp {
        Timestamp::default()
    }

    /// 128 new random bits, for ids.
    fn seed(&self) -> u128;
}

/// The machine's clock and the operating system's randomness.
#[derive(Copy, Clone, Debug, Default)]
pub struct SystemClock;

impl Clock for SystemClock {
    fn now(&self) -> Timestamp {
        // A clock before 1970 reads as 1970.
        let since = SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .unwrap_or_default();
        Timestamp::from_millis(u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
    }

    fn earliest(&self) -> Timestamp {
        BEFORE_RELEASE
    }

    fn seed(&self) -> u128 {
        let mut bytes = [0; 16];
        getrandom::fill(&mut bytes)
            .expect("the operating system provides randomness at any time after boot");
        u128::from_be_bytes(bytes)
    }
}

/// The first day of the month before this release, 2026-12-01: a clock that shows an earlier time was never set. The
/// margin allows for a clock that is merely behind. It is a constant, so that builds are reproducible.
const BEFORE_RELEASE: Timestamp = Timestamp::from_millis(1_796_083_200_000);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_system_clock_reads_a_time_of_this_century() {
        let now = SystemClock.now();
        assert!(now > Timestamp::from_millis(1_700_000_000_000), "{now}");
        assert!(now < Timestamp::from_millis(4_102_444_800_000), "{now}");
    }

    #[test]
    fn two_seeds_differ() {
        assert_ne!(SystemClock.seed(), SystemClock.seed());
    }
}
