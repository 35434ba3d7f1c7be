//! What the counters of keepalived prove. It reads no clock and no file (ADR 49).
//!
//! Time is counted in looks, so a machine that stalls as a whole loses no proof.

use std::collections::VecDeque;
use std::time::{Duration, Instant};
use vip::observations::Proof;

/// The time between two looks.
pub(super) const INTERVAL: Duration = Duration::from_secs(1);

/// The advertisements of one instance since the start of keepalived.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Count {
    received: u64,
    sent: u64,
}

/// The counts of all instances, with the time at which keepalived was asked for them.
pub(super) struct Sample {
    pub(super) at: Instant,
    pub(super) counts: Vec<Count>,
}

/// The counts in the file that keepalived writes after SIGUSR2, in the order of its configuration.
pub(super) fn parse(text: &str) -> Vec<Count> {
    let count = |part: &str| {
        let mut lines = part.lines().skip(1).map(str::trim);
        let mut number = |key| lines.next()?.strip_prefix(key)?.parse().ok();
        Some(Count {
            received: number("Received: ")?,
            sent: number("Sent: ")?,
        })
    };
    let parts = text.split("Advertisements:").skip(1);
    parts.filter_map(count).collect()
}

/// The history of one instance.
#[derive(Debug, Default)]
pub(super) struct Counters {
    /// The last count of the present keepalived.
    last: Option<(Instant, Count)>,
    /// The looks since a counter has moved. `None` before the first count: old versions write theirs to another place.
    quiet: Option<u8>,
    /// The looks in a row without a count.
    unanswered: u8,
    /// For each look of the last minute: the milliseconds whose advertisements are missing. A late count gives a negative
    /// number, and the next one makes up for it.
    missing_ms: VecDeque<i64>,
}

impl Counters {
    /// Notes that keepalived starts. What an earlier one has proven counts no longer.
    pub(super) fn note_start(&mut self) {
        (self.last, self.unanswered) = (None, 0);
        self.quiet = self.quiet.map(|looks| looks.max(LAPSED_LOOKS));
    }

    /// Notes that the interface has no link or no address. Silence in that time is no failure of keepalived.
    pub(super) fn note_no_link(&mut self) {
        self.quiet = self.quiet.map(|looks| looks.min(LAPSED_LOOKS));
    }

    pub(super) fn note_look(&mut self, found: Option<(Instant, Count)>) {
        let before = self.last.map(|(_, count)| count).unwrap_or_default();
        self.quiet = match found {
            Some((_, count)) if count != before => Some(0),
            Some(_) if self.quiet.is_none() => Some(LAPSED_LOOKS),
            _ => self.quiet.map(|looks| looks.saturating_add(1)),
        };
        self.unanswered = found.map_or(self.unanswered.saturating_add(1), |_| 0);
        let missing = self.last.zip(found).and_then(missing_ms);
        self.missing_ms.push_front(missing.unwrap_or(0));
        self.missing_ms.truncate(LOSS_LOOKS);
        self.last = found.or(self.last);
    }

    pub(super) fn proof(&self) -> Option<Proof> {
        Some(match self.quiet? {
            FAILED_LOOKS.. => Proof::Fails,
            LAPSED_LOOKS.. => Proof::Lapsed,
            _ => Proof::Works,
        })
    }

    /// Whether another machine may hold the address. Without counters, that is assumed after the time of a start.
    pub(super) fn may_hear(&self) -> bool {
        let is_old = self.unanswered >= FAILED_LOOKS;
        self.quiet.map_or(is_old, |looks| looks < LAPSED_LOOKS)
    }

    /// Whether a keepalived that is known to give counters gives none.
    pub(super) const fn hangs(&self) -> bool {
        self.quiet.is_some() && self.unanswered >= FAILED_LOOKS
    }

    /// The share of lost advertisements, once they exceed 5 % of those of a minute.
    pub(super) fn loss_percent(&self) -> Option<u8> {
        let missing = u128::try_from(self.missing_ms.iter().sum::<i64>()).ok()?;
        let watched = INTERVAL.as_millis() * self.missing_ms.len() as u128;
        let percent = (missing > LOSS_MS_MAX).then(|| (100 * missing).div_ceil(watched))?;
        u8::try_from(percent.min(100)).ok()
    }
}

/// The back-off for a keepalived that is stuck. A restart also moves the other addresses of the machine.
#[derive(Debug, Default)]
pub(super) struct Restarts {
    /// The looks in a row with a fault, and those without one.
    stuck: u32,
    working: u32,
    /// The restarts since it has last worked for a minute.
    count: u32,
}

impl Restarts {
    /// Notes a look. The first restart is due after 4 looks with a fault; that number doubles, up to 512.
    pub(super) fn is_due(&mut self, is_stuck: bool) -> bool {
        (self.stuck, self.working) = match is_stuck {
            true => (self.stuck + 1, 0),
            false => (0, self.working.saturating_add(1)),
        };
        self.count *= u32::from(self.working < 60);
        let is_due = self.stuck >= 4 << self.count.min(7);
        if is_due {
            (self.stuck, self.count) = (0, self.count + 1);
        }
        is_due
    }
}

/// The loss between two counts. Only a standby that hears a holder all the time can measure it.
fn missing_ms(((start, old), (end, new)): ((Instant, Count), (Instant, Count))) -> Option<i64> {
    let received = i64::try_from(new.received.checked_sub(old.received)?).ok()?;
    let ms = i64::try_from((end - start).as_millis()).ok()?;
    (received > 0 && new.sent == old.sent).then(|| ms - received.saturating_mul(ADVERTISEMENT_MS))
}

const LAPSED_LOOKS: u8 = 4;
const FAILED_LOOKS: u8 = 10;

/// `advert_int` in the configuration.
const ADVERTISEMENT_MS: i64 = 200;
const LOSS_LOOKS: usize = 60;
const LOSS_MS_MAX: u128 = 3000;

#[cfg(test)]
mod tests {
    use super::*;

    /// The history after looks a second apart: a digit is the number of received advertisements, `s` stands for five sent
    /// ones, and `-` for no count.
    fn after(looks: &str) -> Counters {
        let (mut counters, mut count) = (Counters::default(), Count::default());
        let mut now = Instant::now();
        for look in looks.chars() {
            now += INTERVAL;
            count.received += u64::from(look.to_digit(10).unwrap_or(0));
            count.sent += 5 * u64::from(look == 's');
            counters.note_look((look != '-').then_some((now, count)));
        }
        counters
    }

    #[test]
    fn the_time_without_a_link_is_no_failure() {
        let mut counters = after("5000000000000");
        assert_eq!(counters.proof(), Some(Proof::Fails));
        counters.note_no_link();
        assert_eq!(counters.proof(), Some(Proof::Lapsed));
    }

    #[test]
    fn only_counters_that_move_are_a_proof() {
        for (looks, proof, hangs) in [
            ("------------", None, false),
            ("0", Some(Proof::Lapsed), false),
            ("5-0-", Some(Proof::Works), false),
            ("s", Some(Proof::Works), false),
            ("5---------", Some(Proof::Lapsed), false),
            ("5----------", Some(Proof::Fails), true),
            ("50000000000", Some(Proof::Fails), false),
            ("500000000001", Some(Proof::Works), false),
        ] {
            let counters = after(looks);
            assert_eq!(
                (counters.proof(), counters.hangs()),
                (proof, hangs),
                "{looks}"
            );
        }
    }

    #[test]
    fn a_keepalived_that_starts_or_receives_nothing_hears_no_holder() {
        for (looks, may_hear) in [
            ("-----", false),
            ("----------", true),
            ("--0", false),
            ("50", true),
            ("50000", false),
        ] {
            assert_eq!(after(looks).may_hear(), may_hear, "{looks}");
        }
    }

    #[test]
    fn restarts_become_rarer_until_keepalived_has_worked_for_a_minute() {
        let mut restarts = Restarts::default();
        let due = (1..=100).filter(|look| restarts.is_due(!(31..=90).contains(look)));
        assert_eq!(Vec::from_iter(due), [4, 12, 28, 94]);
    }

    #[test]
    fn loss_counts_above_five_percent_and_for_a_minute() {
        for (looks, percent) in [
            ("54".repeat(40), Some(10)),
            ("54555".repeat(20), None),
            ("82".repeat(40), None),
            ("5s0".repeat(30), None),
            ("54".repeat(40) + &"5".repeat(30), None),
        ] {
            assert_eq!(after(&looks).loss_percent(), percent, "{looks}");
        }
    }

    #[test]
    fn the_advertisements_of_each_instance_are_read() {
        let instance = |received, sent| {
            format!(
                "VRRP Instance: vip\n  Advertisements:\n    Received: {received}\n    Sent: {sent}\n  \
                Priority Zero:\n    Received: 9\n    Sent: 9\n"
            )
        };
        let counts = [(1, 2), (3, 4)].map(|(received, sent)| Count { received, sent });
        assert_eq!(parse(&(instance(1, 2) + &instance(3, 4))), counts);
    }
}
