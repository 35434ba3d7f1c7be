//! Compares this node's clock with its peers.
//!
//! A verdict needs three clocks. Of two that differ, neither is known to be wrong, unless they agreed until one of them
//! jumped: then that one counts as wrong, because its stamps could expire the history and old snapshots. A verdict
//! stands until three clocks clear it, or two that agree where two are a majority; otherwise one silent node would
//! clear it. Between two polls, a clock is compared with the monotonic time that has passed: after a jump it does not
//! stamp until the next poll.
//!
//! A clock that was not set since the machine started, and shows 1970 for example, is never the right one. Where no
//! clock is set, all nodes may stamp: times then continue from the last change.

mod settling;

pub use settling::{SETTLING_TIME, Standing};

use hosts::Timestamp;
use settling::Settling;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::time::Instant;

/// The verdict about the clocks of this node and its peers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Clocks {
    /// How far this node's clock is ahead of the median of all, in milliseconds (negative: behind). `None` within the
    /// tolerance.
    pub own_off_ms: Option<i64>,
    /// The other nodes whose clocks differ too much from the median, or are not set.
    pub others_off: BTreeSet<u64>,
    /// Those of them whose clocks were not set at the last poll.
    others_unset: BTreeSet<u64>,
    /// A clock that shows an earlier time is not set.
    earliest: Timestamp,
    /// Whether all clocks of the last poll with answers agreed with this one.
    agreed: bool,
    /// This node's clock at the start of the last poll.
    last_reading: Option<ClockReading>,
    settling: Settling,
}

/// A time of this node's clock, with the monotonic time of its reading.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClockReading {
    /// What the clock showed.
    pub shown: Timestamp,
    /// When it was read.
    pub at: Instant,
}

/// How far a clock may be from the median, 5 minutes; beyond that it does not stamp.
pub const TOLERANCE_MS: i64 = 5 * 60 * 1000;

/// With fewer clocks than this, none is known to be wrong.
const CLOCKS_MIN: usize = 3;

impl Clocks {
    /// No verdict yet. A clock that shows a time before `earliest` is not set. `settling_time` is
    /// [`SETTLING_TIME`], except in tests.
    pub fn new(earliest: Timestamp, settling_time: Duration) -> Self {
        Self {
            earliest,
            settling: Settling::new(settling_time),
            ..Self::default()
        }
    }

    /// Whether this node may stamp changes while its clock shows `now`: it has polled the others, its clock was not
    /// found wrong, and it has not jumped since.
    pub fn may_stamp(&self, now: Timestamp) -> bool {
        let steady = |reading: ClockReading| !reading.has_jumped(now, Instant::now());
        self.own_off_ms.is_none() && self.last_reading.is_some_and(steady)
    }

    /// The verdict after a poll that began and ended at these readings. If the clock jumped during the poll, the
    /// answers say nothing: the old verdict stands, and this node does not stamp until the next poll.
    pub fn judged(
        &self,
        ahead: &BTreeMap<u64, i64>,
        members: usize,
        [began, ended]: [ClockReading; 2],
    ) -> Self {
        match began.has_jumped(ended.shown, ended.at) {
            true => self.clone(),
            false => self.after(ahead, members, began),
        }
    }

    /// The verdict after a poll that began at `reading`. `ahead` has the nodes that answered, with how far their clocks
    /// are ahead of this one in milliseconds; `members` is the size of the cluster.
    fn after(&self, ahead: &BTreeMap<u64, i64>, members: usize, reading: ClockReading) -> Self {
        let shown = reading.shown.as_millis();
        let is_set = |ms: i64| shown.saturating_add_signed(ms) >= self.earliest.as_millis();
        let others = ahead.iter().map(|(&id, &ms)| (id, ms));
        let (set, unset): (BTreeMap<u64, i64>, BTreeMap<u64, i64>) =
            others.partition(|(_, ms)| is_set(*ms));
        let last = Self {
            others_off: &self.others_off - &self.others_unset,
            others_unset: BTreeSet::new(),
            ..self.clone()
        };
        let mut verdict = match is_set(0) {
            true => last.among_set_clocks(&set, members, reading, ahead.is_empty()),
            false => last.of_unset_clock(&set, reading),
        };
        if is_set(0) || !set.is_empty() {
            verdict.others_unset = unset.into_keys().collect();
            verdict.others_off.extend(&verdict.others_unset);
        }
        verdict.note_poll(&set, members, reading);
        verdict
    }

    /// The verdict while this clock is not set: it is wrong if any other is set.
    fn of_unset_clock(self, set: &BTreeMap<u64, i64>, reading: ClockReading) -> Self {
        let mut set: Vec<i64> = set.values().copied().collect();
        hosts::sort::ascending(&mut set);
        Self {
            own_off_ms: set.get(set.len() / 2).map(|ms| ms.saturating_neg()),
            agreed: false,
            last_reading: Some(reading),
            ..self
        }
    }

    /// The verdict about this clock, which is set, and those in `ahead`, which are, too. `is_alone`: no node answered.
    fn among_set_clocks(
        &self,
        ahead: &BTreeMap<u64, i64>,
        members: usize,
        reading: ClockReading,
        is_alone: bool,
    ) -> Self {
        let agree = |ms: &i64| agree(*ms);
        let was_set = |before: &ClockReading| before.shown >= self.earliest;
        let before = self.last_reading.filter(was_set);
        let mut verdict = Self {
            // A verdict about a clock that was not set is void.
            own_off_ms: before.and(self.own_off_ms),
            last_reading: Some(reading),
            agreed: match ahead.is_empty() {
                true => self.agreed,
                false => ahead.values().all(agree),
            },
            ..self.clone()
        };
        let mut all: Vec<i64> = ahead.values().copied().chain([0]).collect();
        if all.len() < CLOCKS_MIN {
            let has_jumped =
                before.is_some_and(|before| before.has_jumped(reading.shown, reading.at));
            if is_alone && members > 1 && has_jumped {
                // The next answer decides whether the jump was a correction; until then this node does not stamp.
                verdict.last_reading = self.last_reading;
            } else if let Some(other) = ahead.values().find(|ms| !agree(ms))
                && self.agreed
                && has_jumped
            {
                verdict.own_off_ms = Some(other.saturating_neg());
            } else if 2 * all.len() > members && ahead.values().all(agree) {
                verdict.own_off_ms = None;
                verdict.others_off.retain(|id| !ahead.contains_key(id));
            }
            return verdict;
        }
        hosts::sort::ascending(&mut all);
        verdict.own_off_ms = off(&all, 0);
        for (&id, &at) in ahead {
            if off(&all, at).is_some() {
                verdict.others_off.insert(id);
            } else {
                verdict.others_off.remove(&id);
            }
        }
        verdict
    }
}

impl ClockReading {
    /// Whether the clock was set since this reading, if it shows `shown` at the moment `at`.
    fn has_jumped(self, shown: Timestamp, at: Instant) -> bool {
        self.differs_ms(shown, at) > TOLERANCE_MS.unsigned_abs()
    }

    /// How far a clock that shows `shown` at the moment `at` is from the expected time, in milliseconds.
    fn differs_ms(self, shown: Timestamp, at: Instant) -> u64 {
        let passed = at.saturating_duration_since(self.at).as_millis();
        let due = u128::from(self.shown.as_millis()) + passed;
        let differs = due.abs_diff(u128::from(shown.as_millis()));
        u64::try_from(differs).unwrap_or(u64::MAX)
    }
}

/// Whether two clocks that are so far apart count as equal.
const fn agree(ms: i64) -> bool {
    ms.unsigned_abs() <= TOLERANCE_MS.unsigned_abs()
}

/// How far the clock that shows `at` is from the median of `sorted`; `None` within the tolerance. If the number is
/// even, any value between the two in the middle counts as the median: where half of the clocks disagree with the other
/// half, none is wrong.
fn off(sorted: &[i64], at: i64) -> Option<i64> {
    let low = *sorted.get((sorted.len() - 1) / 2)?;
    let high = *sorted.get(sorted.len() / 2)?;
    let off = at.saturating_sub(at.clamp(low, high));
    (!agree(off)).then_some(off)
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: i64 = 86_400_000;

    fn heard(before: &Clocks, ahead: &[(u64, i64)]) -> Clocks {
        let reading = ClockReading {
            shown: NOON,
            at: Instant::now(),
        };
        before.after(&ahead.iter().copied().collect(), 3, reading)
    }

    /// The time of this node's clock in these tests.
    const NOON: Timestamp = Timestamp::from_millis(1_800_000_000_000);

    fn off(ahead: &[i64]) -> Option<i64> {
        let others: Vec<_> = (2..).zip(ahead.iter().copied()).collect();
        heard(&Clocks::default(), &others).own_off_ms
    }

    #[test]
    fn only_a_clock_far_from_the_median_of_three_is_wrong() {
        assert_eq!(off(&[-DAY, -DAY]), Some(DAY), "this clock is a day ahead");
        assert_eq!(off(&[0, DAY]), None, "another clock is");
        assert_eq!(off(&[DAY]), None, "two clocks give no verdict");
        assert_eq!(off(&[-TOLERANCE_MS, -TOLERANCE_MS]), None);
        let beyond = TOLERANCE_MS + 1;
        assert_eq!(off(&[-beyond, -beyond]), Some(beyond));
        assert_eq!(off(&[1000, -1000, 50, DAY]), None);
        assert_eq!(off(&[0, DAY, DAY]), None, "two against two give no verdict");
        assert_eq!(
            off(&[0, -DAY, -DAY]),
            None,
            "two against two give no verdict"
        );
    }

    #[test]
    fn a_verdict_stands_until_three_clocks_clear_it_or_two_agree() {
        let wrong = heard(&Clocks::default(), &[(2, -DAY), (3, -DAY)]);
        assert!(!wrong.may_stamp(NOON));
        let one_silent = heard(&wrong, &[(3, -DAY)]);
        assert_eq!(one_silent.own_off_ms, wrong.own_off_ms);
        assert_eq!(heard(&one_silent, &[]).own_off_ms, wrong.own_off_ms);
        let set = heard(&one_silent, &[(2, 10), (3, -10)]);
        assert!(set.may_stamp(NOON));
        // All three clocks were wrong at first; the node with the median is silent when the others are corrected.
        let own_time = heard(&Clocks::default(), &[(2, -DAY), (3, -2 * DAY)]);
        assert_eq!(own_time.others_off, [3].into());
        let both_set = heard(&own_time, &[(3, 10)]);
        assert!(both_set.may_stamp(NOON) && both_set.others_off.is_empty());
        let reading = both_set.last_reading.unwrap();
        let two_of_five = wrong.after(&[(3, 10)].into(), 5, reading);
        assert!(!two_of_five.may_stamp(NOON), "both may be wrong");
    }

    #[test]
    fn a_node_does_not_stamp_before_its_first_poll() {
        assert!(!Clocks::default().may_stamp(NOON));
        assert!(heard(&Clocks::default(), &[]).may_stamp(NOON));
    }

    #[test]
    fn a_clock_that_jumped_since_the_last_poll_does_not_stamp_until_the_next() {
        let right = heard(&Clocks::default(), &[(2, 0), (3, 0)]);
        let shows = |ms: i64| Timestamp::from_millis(NOON.as_millis().saturating_add_signed(ms));
        assert!(
            right.may_stamp(shows(TOLERANCE_MS / 2)),
            "it was set a little"
        );
        for jump in [DAY, -DAY, 2 * TOLERANCE_MS] {
            assert!(!right.may_stamp(shows(jump)), "{jump}");
        }
        // The next poll finds it right, or gives no verdict.
        let reading = ClockReading {
            shown: shows(DAY),
            at: Instant::now(),
        };
        assert!(
            right
                .after(&[(2, 0)].into(), 3, reading)
                .may_stamp(shows(DAY))
        );
    }

    #[test]
    fn of_two_clocks_the_one_that_jumps_away_is_wrong() {
        let right = heard(&Clocks::default(), &[(2, 0)]);
        let reading = |ms: i64| ClockReading {
            shown: Timestamp::from_millis(NOON.as_millis().saturating_add_signed(ms)),
            at: Instant::now(),
        };
        let jumped = right.after(&[(2, -DAY)].into(), 3, reading(DAY));
        assert_eq!(jumped.own_off_ms, Some(DAY));
        let other_jumped = right.after(&[(2, DAY)].into(), 3, reading(0));
        assert_eq!(other_jumped.own_off_ms, None);
        let set_again = jumped.after(&[(2, 0)].into(), 3, reading(0));
        assert_eq!(set_again.own_off_ms, None);
        // The other node does not answer this poll.
        let silent = right.after(&[].into(), 3, reading(DAY));
        assert!(!silent.may_stamp(reading(DAY).shown));
        let heard_again = silent.after(&[(2, -DAY)].into(), 3, reading(DAY));
        assert_eq!(heard_again.own_off_ms, Some(DAY));
        // The clocks differed from the start, and this one was set.
        let apart = heard(&Clocks::default(), &[(2, DAY / 2)]);
        let set = apart.after(&[(2, -DAY / 2)].into(), 3, reading(DAY));
        assert_eq!(set.own_off_ms, None);
    }

    #[test]
    fn a_node_that_continues_alone_accepts_its_own_clock() {
        let agreed = heard(&Clocks::default(), &[(2, 0)]);
        let later = Timestamp::from_millis(NOON.as_millis() + DAY.unsigned_abs());
        let jumped = ClockReading {
            shown: later,
            at: Instant::now(),
        };
        let none = BTreeMap::new();
        assert!(!agreed.after(&none, 2, jumped).may_stamp(later));
        assert!(agreed.after(&none, 1, jumped).may_stamp(later));
    }

    #[test]
    fn a_clock_that_jumps_during_a_poll_is_judged_at_the_next() {
        let right = heard(&Clocks::default(), &[(2, 0)]);
        let reading = |ms: i64| ClockReading {
            shown: Timestamp::from_millis(NOON.as_millis().saturating_add_signed(ms)),
            at: Instant::now(),
        };
        let behind = [(2, -DAY)].into();
        let meanwhile = right.judged(&behind, 3, [reading(0), reading(DAY)]);
        assert!(!meanwhile.may_stamp(reading(DAY).shown));
        let next = meanwhile.judged(&behind, 3, [reading(DAY), reading(DAY)]);
        assert_eq!(next.own_off_ms, Some(DAY));
    }

    /// Polls of a node whose clock shows `shown`, where earlier times than [`NOON`] mean that a clock is not set.
    fn polled(before: &Clocks, shown: Timestamp, others: &[(u64, Timestamp)]) -> Clocks {
        let millis = |at: Timestamp| at.as_millis().cast_signed();
        let ahead = others
            .iter()
            .map(|&(id, at)| (id, millis(at) - millis(shown)));
        let reading = ClockReading {
            shown,
            at: Instant::now(),
        };
        before.after(&ahead.collect(), 3, reading)
    }

    const IN_1970: Timestamp = Timestamp::from_millis(60_000);

    #[test]
    fn nodes_stamp_if_no_clock_is_set() {
        let days_later = Timestamp::from_millis(3 * 86_400_000);
        let others = [(2, IN_1970), (3, days_later)];
        let unset = polled(&Clocks::new(NOON, SETTLING_TIME), IN_1970, &others);
        assert!(unset.may_stamp(IN_1970));
        assert!(unset.own_off_ms.is_none() && unset.others_off.is_empty());
    }

    #[test]
    fn of_two_clocks_the_one_that_is_set_first_is_right() {
        let unset = polled(&Clocks::new(NOON, SETTLING_TIME), IN_1970, &[(2, IN_1970)]);
        let set = polled(&unset, NOON, &[(2, IN_1970)]);
        assert!(set.may_stamp(NOON));
        assert_eq!(set.others_off, [2].into());
        let other_set = polled(&unset, IN_1970, &[(2, NOON)]);
        assert!(!other_set.may_stamp(IN_1970));
        assert!(other_set.own_off_ms.unwrap() < 0);
        // The second one follows.
        let both = polled(&other_set, NOON, &[(2, NOON)]);
        assert!(both.may_stamp(NOON) && both.others_off.is_empty());
        let both = polled(&set, NOON, &[(2, NOON)]);
        assert!(both.may_stamp(NOON) && both.others_off.is_empty());
        // The only node whose clock is set is gone.
        let alone = polled(&other_set, IN_1970, &[(3, IN_1970)]);
        assert!(alone.may_stamp(IN_1970));
    }

    #[test]
    fn two_unset_clocks_do_not_outvote_one_that_is_set() {
        let others = [(2, IN_1970), (3, IN_1970)];
        let set = polled(&Clocks::new(NOON, SETTLING_TIME), NOON, &others);
        assert!(set.may_stamp(NOON));
        assert_eq!(set.others_off, [2, 3].into());
    }

    #[test]
    fn silent_nodes_with_wrong_clocks_stay_in_the_verdict() {
        let five = [(2, 0), (3, DAY), (4, 0), (5, DAY)];
        let seen = heard(&Clocks::default(), &five);
        assert_eq!(seen.others_off, [3, 5].into());
        assert!(seen.may_stamp(NOON));
        let seen = heard(&seen, &[(2, 0), (5, 0)]);
        assert_eq!(seen.others_off, [3].into(), "5 was set, 3 is silent");
    }
}
