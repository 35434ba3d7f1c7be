//! The wall clock and random seeds of a node. The clock follows virtual time, with an offset that a fault can set.

use crate::entropy::EPOCH_SECONDS;
use hosts::Timestamp;
use identity::clock::Clock;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicI64, AtomicU64};
use std::sync::{Arc, Mutex, PoisonError};
use test_support::SeededRng;

/// Virtual time in milliseconds, shared by all clocks.
static NOW: AtomicU64 = AtomicU64::new(0);

/// Sets virtual time to `millis` after the start.
pub(crate) fn set_time(millis: u64) {
    NOW.store(millis, Relaxed);
}

/// Virtual time since the start, in milliseconds.
pub(crate) fn now() -> u64 {
    NOW.load(Relaxed)
}

/// The clock of one node. Clones share their state.
#[derive(Clone, Debug)]
pub(crate) struct SimClock {
    offset: Arc<AtomicI64>,
    rng: Arc<Mutex<SeededRng>>,
}

impl SimClock {
    pub(crate) fn new(seed: u64, owner: &str) -> Self {
        Self {
            offset: Arc::default(),
            rng: Arc::new(Mutex::new(SeededRng::new(seed, owner))),
        }
    }

    /// Makes the clock show 1970, as after a start without a battery.
    pub(crate) fn reset(&self) {
        self.set_offset((EPOCH_SECONDS * 1000).cast_signed().saturating_neg());
    }

    /// Sets the difference to virtual time in milliseconds; a negative value sets the clock back.
    pub(crate) fn set_offset(&self, millis: i64) {
        self.offset.store(millis, Relaxed);
    }
}

impl Clock for SimClock {
    fn now(&self) -> Timestamp {
        let virtual_time = EPOCH_SECONDS * 1000 + now();
        Timestamp::from_millis(virtual_time.saturating_add_signed(self.offset.load(Relaxed)))
    }

    /// Two days before the start, so that a clock can also be wrong by a day.
    fn earliest(&self) -> Timestamp {
        Timestamp::from_millis((EPOCH_SECONDS - 2 * 24 * 60 * 60) * 1000)
    }

    fn seed(&self) -> u128 {
        let mut rng = self.rng.lock().unwrap_or_else(PoisonError::into_inner);
        u128::from(rng.draw()) << 64 | u128::from(rng.draw())
    }
}
