//! Decides whether this node's clock is settled, so that things may be deleted by age (ADR 44).
//!
//! A clock is settled after an hour of monotonic time without a start or a jump, if it is set and not in dispute. A
//! dispute begins when two set clocks differ and no third one decides. Silence does not end a dispute: otherwise the
//! wrong clock would win when the other node is off.

use super::{ClockReading, Clocks, TOLERANCE_MS, agree};
use hosts::{Reading, Timestamp};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::time::Duration;
use tokio::time::Instant;

/// How long a clock must run without a jump until it is settled: time for NTP or an operator to correct it.
pub const SETTLING_TIME: Duration = Duration::from_secs(60 * 60);

/// How far this node's clock can be relied on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Standing {
    /// It is not set.
    Unset,
    /// It differs from another clock, and is not known to be the right one.
    Disputed,
    /// The node has started or the clock has jumped lately.
    New {
        /// What it showed then.
        since: Timestamp,
        /// What it will show when it is settled.
        until: Timestamp,
    },
    /// Things may be deleted by age.
    Settled,
}

/// What the polls have shown about the standing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Settling {
    /// [`SETTLING_TIME`], except in tests.
    time: Duration,
    /// The first reading after the start or the last jump.
    since: Option<ClockReading>,
    /// The nodes with which the clock is in dispute.
    disputes: BTreeSet<u64>,
}

impl Clocks {
    /// The standing of this node's clock while it shows `now`.
    pub fn standing(&self, now: Timestamp) -> Standing {
        self.standing_at(now, Instant::now())
    }

    fn standing_at(&self, shown: Timestamp, at: Instant) -> Standing {
        if shown < self.earliest {
            return Standing::Unset;
        }
        if self.own_off_ms.is_some() || !self.settling.disputes.is_empty() {
            return Standing::Disputed;
        }
        let since = self.settling.steady_since(ClockReading { shown, at });
        match at.saturating_duration_since(since.at) >= self.settling.time {
            true => Standing::Settled,
            false => Standing::New {
                since: since.shown,
                until: since.shown.plus(self.settling.time),
            },
        }
    }

    /// For how long the clock has run without a start or a jump.
    pub fn steady_time(&self) -> Duration {
        self.settling
            .since
            .map_or(Duration::ZERO, |since| since.at.elapsed())
    }

    /// Whether the only other node, whose clock is `ahead_ms` ahead and has this [`Self::steady_time`], should lead. A machine
    /// without a clock battery starts behind. That is no verdict: this node still leads if the other one cannot.
    pub fn yields_to(&self, ahead_ms: i64, steady_time: Duration) -> bool {
        ahead_ms > TOLERANCE_MS && steady_time > self.steady_time()
    }

    /// Ends the disputes with nodes that have left the cluster.
    pub fn retain_members(&mut self, is_member: &dyn Fn(u64) -> bool) {
        self.settling.disputes.retain(|id| is_member(*id));
    }

    /// Notes a poll that began at `reading`, after its verdict. `ahead` has the other clocks that are set.
    pub(super) fn note_poll(
        &mut self,
        ahead: &BTreeMap<u64, i64>,
        members: usize,
        reading: ClockReading,
    ) {
        let settling = &mut self.settling;
        settling.since = Some(settling.steady_since(reading));
        if reading.shown < self.earliest {
            return;
        }
        let agreeing = 1 + ahead.values().filter(|ms| agree(**ms)).count();
        let is_outvoting = 2 * agreeing > ahead.len() + 1;
        for (id, ms) in ahead {
            match agree(*ms) || is_outvoting || self.others_off.contains(id) {
                true => settling.disputes.remove(id),
                false => settling.disputes.insert(*id),
            };
        }
        // A majority also decides against a node that is silent.
        if agreeing > 1 && 2 * agreeing > members {
            settling.disputes.clear();
        }
    }
}

impl Settling {
    pub(super) fn new(time: Duration) -> Self {
        Self {
            time,
            ..Self::default()
        }
    }

    /// The reading since which the clock has run without a jump up to `now`. Small steps add up to a jump.
    fn steady_since(&self, now: ClockReading) -> ClockReading {
        let is_steady = |since: &ClockReading| !since.has_jumped(now.shown, now.at);
        self.since.filter(is_steady).unwrap_or(now)
    }
}

impl Standing {
    /// The ends at which hosts are deleted while the clock shows `now`. A new clock vouches only for the ends that it has
    /// passed while running, and for those just before: a restart or an election delays no expiry.
    pub fn due_ends(self, now: Timestamp) -> Option<RangeInclusive<Timestamp>> {
        let first = match self {
            Self::Unset | Self::Disputed => return None,
            Self::New { since, .. } => since.as_millis().saturating_add_signed(-TOLERANCE_MS),
            Self::Settled => 0,
        };
        Some(Timestamp::from_millis(first)..=now)
    }

    /// The reading for a change with the stamp `at` while the clock shows `now`.
    pub(crate) fn reading(self, at: Timestamp, now: Timestamp) -> Option<Reading> {
        let is_behind = self != Self::Unset && now.plus(BEHIND_MIN) <= at;
        let settled = self == Self::Settled;
        let time = if is_behind { now } else { at };
        (is_behind || !settled).then_some(Reading { time, settled })
    }
}

/// A clock that is less behind the stamp counts as equal: the changes of one millisecond advance the stamp, too.
const BEHIND_MIN: Duration = Duration::from_secs(1);

#[cfg(test)]
mod tests;
