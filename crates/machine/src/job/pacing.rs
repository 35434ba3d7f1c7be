//! Limits how often the job restarts the resolver. All times are milliseconds of the wall clock, because they outlast a boot.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// The restarts so far.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Pacing {
    last_change: u64,
    lines: Allowance,
    /// By the key of an entry.
    entries: BTreeMap<String, Allowance>,
}

/// Permits [`BURST`] uses at once, and one more for each [`REFILL_TIME`]. It has the time at which it is full again.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
struct Allowance(u64);

/// What a change does to the resolver.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Cost {
    /// It only reads its hosts files again, and answers meanwhile.
    Reload,
    Restart,
    /// A restart for lines that count only while the node is stopped.
    OptionalRestart,
}

/// When a change can be made.
#[derive(PartialEq, Eq, Debug)]
pub(super) enum Turn {
    Now,
    Soon(Duration),
    /// Not in this run, for this reason.
    Later(String),
}

impl Pacing {
    pub(super) fn turn(&self, cost: Cost, now: u64) -> Turn {
        let gap = match cost {
            Cost::Reload => return Turn::Now,
            Cost::OptionalRestart if self.lines.is_used_up(now) => {
                return Turn::Later("the resolver has restarted often for its lines".to_owned());
            }
            Cost::Restart | Cost::OptionalRestart => RESTART_GAP,
        };
        // A clock that was set back must not stop the job.
        match now.checked_sub(self.last_change) {
            Some(passed) if passed < gap => Turn::Soon(Duration::from_millis(gap - passed)),
            _ => Turn::Now,
        }
    }

    /// Whether the entry was disabled so often that it must wait, unless the resolver restarts anyway.
    pub(super) fn keeps_returning(&self, key: &str, now: u64) -> bool {
        let allowance = self.entries.get(key);
        allowance.is_some_and(|allowance| allowance.is_used_up(now))
    }

    /// Counts a change that disables the entries with these `keys`.
    pub(super) fn count<'a>(
        &mut self,
        cost: Cost,
        keys: impl Iterator<Item = &'a String>,
        now: u64,
    ) {
        self.entries.retain(|_, allowance| allowance.debt(now) > 0);
        for key in keys {
            self.entries.entry(key.clone()).or_default().use_one(now);
        }
        if cost == Cost::OptionalRestart {
            self.lines.use_one(now);
        }
    }

    pub(super) const fn note_restart(&mut self, now: u64) {
        self.last_change = now;
    }
}

impl Allowance {
    const fn is_used_up(self, now: u64) -> bool {
        self.debt(now) > (BURST - 1) * REFILL_TIME
    }

    fn use_one(&mut self, now: u64) {
        self.0 = now + (self.debt(now) + REFILL_TIME).min(BURST * REFILL_TIME);
    }

    /// The time until it is full. More than is possible shows a clock that was set back.
    const fn debt(self, now: u64) -> u64 {
        let debt = self.0.saturating_sub(now);
        if debt > BURST * REFILL_TIME { 0 } else { debt }
    }
}

pub(super) fn now() -> u64 {
    let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH);
    u64::try_from(since_epoch.unwrap_or_default().as_millis()).unwrap_or(u64::MAX)
}

pub(super) const KEEPS_RETURNING: &str =
    "it keeps returning, so remove it from the source of that file";

const RESTART_GAP: u64 = 10_000;
const REFILL_TIME: u64 = 10 * 60_000;
const BURST: u64 = 5;

#[cfg(test)]
mod tests {
    use super::*;

    const START: u64 = 1_800_000_000_000;

    #[test]
    fn restarts_are_ten_seconds_apart_and_reloads_are_not() {
        let mut pacing = Pacing::default();
        pacing.note_restart(START);
        let rest = Turn::Soon(Duration::from_secs(6));
        assert_eq!(pacing.turn(Cost::Restart, START + 4000), rest);
        assert_eq!(pacing.turn(Cost::Reload, START + 4000), Turn::Now);
        assert_eq!(pacing.turn(Cost::Restart, START + RESTART_GAP), Turn::Now);
        assert_eq!(pacing.turn(Cost::Restart, START - 1), Turn::Now);
    }

    #[test]
    fn an_entry_that_always_returns_is_disabled_five_times_and_then_every_ten_minutes() {
        let key = "nas.lan A 10.0.0.7".to_owned();
        let mut pacing = Pacing::default();
        let mut minutes = Vec::new();
        for minute in 0..35 {
            let now = START + minute * 60_000;
            if !pacing.keeps_returning(&key, now) {
                pacing.count(Cost::Restart, [&key].into_iter(), now);
                minutes.push(minute);
            }
        }
        assert_eq!(minutes, [0, 1, 2, 3, 4, 10, 20, 30]);
        assert!(!pacing.keeps_returning("tv.lan A 10.0.0.8", START));
        assert!(!pacing.keeps_returning(&key, START - 24 * 3_600_000));
    }

    #[test]
    fn only_optional_restarts_wait_for_the_allowance_of_the_lines() {
        let mut pacing = Pacing::default();
        for _ in 0..BURST {
            assert_eq!(pacing.turn(Cost::OptionalRestart, START), Turn::Now);
            pacing.count(Cost::OptionalRestart, [].into_iter(), START);
        }
        let turn = pacing.turn(Cost::OptionalRestart, START);
        assert!(matches!(turn, Turn::Later(_)));
        assert_eq!(pacing.turn(Cost::Restart, START), Turn::Now);
        let later = START + REFILL_TIME;
        assert_eq!(pacing.turn(Cost::OptionalRestart, later), Turn::Now);
    }
}
