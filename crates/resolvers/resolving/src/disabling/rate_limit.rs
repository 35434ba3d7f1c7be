//! Limits how often one entry is disabled. A tool that deploys an old file would otherwise restart the resolver for ever.
//!
//! All times are milliseconds of the wall clock, because the job stores them across a boot.

use std::collections::BTreeMap;

use entries::Disabling;
use serde::{Deserialize, Serialize};

/// The allowance of each entry, by its key.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct RateLimit(BTreeMap<String, Allowance>);

/// Permits five uses at once, and one more every ten minutes. It has the time at which it is full again.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub struct Allowance(u64);

impl RateLimit {
    /// Counts each entry that is disabled.
    pub fn count(&mut self, disabling: &Disabling, now: u64) {
        self.0.retain(|_, allowance| allowance.debt(now) > 0);
        for key in disabling.groups.iter().flat_map(|group| &group.keys) {
            self.0.entry(key.clone()).or_default().use_one(now);
        }
    }

    pub(super) fn is_reached(&self, key: &str, now: u64) -> bool {
        let allowance = self.0.get(key);
        allowance.is_some_and(|allowance| allowance.is_used_up(now))
    }
}

impl Allowance {
    /// Whether the next use must wait.
    pub const fn is_used_up(self, now: u64) -> bool {
        self.debt(now) > (BURST - 1) * REFILL_TIME
    }

    /// Counts one use.
    pub fn use_one(&mut self, now: u64) {
        self.0 = now + (self.debt(now) + REFILL_TIME).min(BURST * REFILL_TIME);
    }

    /// The time until it is full. More than is possible shows a clock that was set back.
    const fn debt(self, now: u64) -> u64 {
        let debt = self.0.saturating_sub(now);
        if debt > BURST * REFILL_TIME { 0 } else { debt }
    }
}

const BURST: u64 = 5;
const REFILL_TIME: u64 = 10 * 60_000;
