//! Limits how often the job restarts the resolver for its derived lines alone. An outdated entry waits for no other change.
//!
//! All times are milliseconds of the wall clock, because they outlast a boot.

use entries::Disabling;
use resolving::disabling::{Allowance, RateLimit};
use serde::{Deserialize, Serialize};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// The changes so far.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Pacing {
    /// The time of the last restart.
    last_change: u64,
    lines: Allowance,
    pub(super) entries: RateLimit,
}

/// What a change does to the resolver.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Cost {
    /// It loses the entries by a signal or through its control socket, and answers meanwhile.
    Reload,
    /// A restart for outdated entries.
    Restart,
    /// A restart for lines without which answers are wrong.
    RestartForLines,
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
        match cost {
            Cost::Reload | Cost::Restart => return Turn::Now,
            Cost::OptionalRestart if self.lines.is_used_up(now) => {
                return Turn::Later("the resolver has restarted often for its lines".to_owned());
            }
            Cost::RestartForLines | Cost::OptionalRestart => {}
        }
        self.turn_after_gap(now)
    }

    /// The turn of a restart that must not follow the last one at once.
    pub(super) fn turn_after_gap(&self, now: u64) -> Turn {
        // A clock that was set back must not stop the job.
        match now.checked_sub(self.last_change) {
            Some(passed) if passed < RESTART_GAP => {
                Turn::Soon(Duration::from_millis(RESTART_GAP - passed))
            }
            _ => Turn::Now,
        }
    }

    /// Counts a change that disables these `entries`.
    pub(super) fn count(&mut self, cost: Cost, entries: &Disabling, now: u64) {
        self.entries.count(entries, now);
        if cost == Cost::OptionalRestart {
            self.lines.use_one(now);
        }
    }

    pub(super) const fn note_restart(&mut self, now: u64) {
        self.last_change = now;
    }
}

pub(super) fn now() -> u64 {
    millis_of(SystemTime::now())
}

pub(super) fn millis_of(time: SystemTime) -> u64 {
    let since_epoch = time.duration_since(UNIX_EPOCH);
    u64::try_from(since_epoch.unwrap_or_default().as_millis()).unwrap_or(u64::MAX)
}

/// The least time before a restart for lines, so that a series of new wildcards needs few restarts. A change that has
/// failed waits as long, so that a resolver with another fault can recover.
const RESTART_GAP: u64 = 10_000;

#[cfg(test)]
mod tests {
    use super::*;

    const START: u64 = 1_800_000_000_000;

    #[test]
    fn after_a_restart_an_entry_is_disabled_at_once_and_lines_wait_ten_seconds() {
        let mut pacing = Pacing::default();
        pacing.note_restart(START);
        assert_eq!(pacing.turn(Cost::Restart, START), Turn::Now);
        assert_eq!(pacing.turn(Cost::Reload, START), Turn::Now);

        let of_lines = |now| pacing.turn(Cost::RestartForLines, now);
        assert_eq!(of_lines(START + 4000), Turn::Soon(Duration::from_secs(6)));
        assert_eq!(of_lines(START + RESTART_GAP), Turn::Now);
        assert_eq!(of_lines(START - 1), Turn::Now);
    }

    #[test]
    fn only_optional_restarts_wait_for_the_allowance_of_the_lines() {
        let mut pacing = Pacing::default();
        for _ in 0..5 {
            assert_eq!(pacing.turn(Cost::OptionalRestart, START), Turn::Now);
            pacing.count(Cost::OptionalRestart, &Disabling::default(), START);
        }
        let turn = pacing.turn(Cost::OptionalRestart, START);
        assert!(matches!(turn, Turn::Later(_)));
        assert_eq!(pacing.turn(Cost::RestartForLines, START), Turn::Now);
        let later = START + 10 * 60_000;
        assert_eq!(pacing.turn(Cost::OptionalRestart, later), Turn::Now);
    }

    #[test]
    fn the_journal_of_version_0_10_keeps_its_limits() {
        let stored = r#"{"last_change":7,"lines":8,"entries":{"nas.lan A 10.0.0.7":9}}"#;
        let pacing: Pacing = serde_json::from_str(stored).unwrap();
        assert_eq!(serde_json::to_string(&pacing).unwrap(), stored);
    }
}
