//! Timestamps in milliseconds.
//!
//! Nothing here reads a clock: the leader does, once per change, and puts the [`Timestamp`] into the log entry.

use std::cmp::Ordering;
use std::fmt;
use std::time::Duration;

/// Milliseconds since the Unix epoch, UTC. Displayed as RFC 3339 with milliseconds: `2026-11-20T18:00:00.000Z`.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Timestamp(u64);

impl Timestamp {
    /// The time `millis` milliseconds after the Unix epoch.
    pub const fn from_millis(millis: u64) -> Self {
        Self(millis)
    }

    /// Milliseconds since the Unix epoch.
    pub const fn as_millis(self) -> u64 {
        self.0
    }

    /// The time `later` after this one, or the last possible one.
    pub(crate) fn plus(self, later: Duration) -> Self {
        let millis = u64::try_from(later.as_millis()).unwrap_or(u64::MAX);
        Self(self.0.saturating_add(millis))
    }

    /// The time that is displayed as this text.
    pub(crate) fn from_display(text: &str) -> Option<Self> {
        // Up to the year 9999, the texts have the order of their times.
        let (mut low, mut high) = (0, 253_402_300_800_000_u64);
        while low < high && text.len() == "1970-01-01T00:00:00.000Z".len() {
            let middle = Self(low.midpoint(high));
            match middle.to_string().as_str().cmp(text) {
                Ordering::Equal => return Some(middle),
                Ordering::Less => low = middle.0 + 1,
                Ordering::Greater => high = middle.0,
            }
        }
        None
    }
}

impl fmt::Display for Timestamp {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (year, month, day) = civil_date(self.0 / DAY);
        let (hour, minute) = (self.0 % DAY / HOUR, self.0 % HOUR / MINUTE);
        let (second, milli) = (self.0 % MINUTE / SECOND, self.0 % SECOND);
        write!(
            out,
            "{year:04}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}.{milli:03}Z"
        )
    }
}

const SECOND: u64 = 1000;
const MINUTE: u64 = 60 * SECOND;
const HOUR: u64 = 60 * MINUTE;
const DAY: u64 = 24 * HOUR;

/// Year, month and day from the number of days since 1970-01-01, after Howard Hinnant, "chrono-Compatible Low-Level
/// Date Algorithms" (`civil_from_days`). Years begin in March, so that the leap day is the last day.
fn civil_date(days: u64) -> (u64, u64, u64) {
    let days = days + 719_468; // from 0000-03-01
    let (era, day_of_era) = (days / 146_097, days % 146_097);
    let year_of_era =
        (day_of_era - day_of_era / 1460 + day_of_era / 36_524 - day_of_era / 146_096) / 365;
    let day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    let from_march = (5 * day_of_year + 2) / 153;
    let day = day_of_year - (153 * from_march + 2) / 5 + 1;
    let month = if from_march < 10 {
        from_march + 3
    } else {
        from_march - 9
    };
    let year = era * 400 + year_of_era + u64::from(month <= 2);
    (year, month, day)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timestamp_is_displayed_as_rfc_3339() {
        for (millis, text) in [
            (0, "1970-01-01T00:00:00.000Z"),
            (951_782_400_000, "2000-02-29T00:00:00.000Z"),
            (951_868_799_999, "2000-02-29T23:59:59.999Z"),
            (1_709_164_800_000, "2024-02-29T00:00:00.000Z"),
            (1_795_197_600_000, "2026-11-20T18:00:00.000Z"),
            (4_107_542_400_000, "2100-03-01T00:00:00.000Z"),
            (253_402_300_799_999, "9999-12-31T23:59:59.999Z"),
        ] {
            assert_eq!(Timestamp::from_millis(millis).to_string(), text);
            assert_eq!(Timestamp::from_display(text), Some(Timestamp(millis)));
        }
    }

    #[test]
    fn the_last_possible_timestamp_is_displayed_too() {
        assert!(
            Timestamp::from_millis(u64::MAX)
                .to_string()
                .ends_with(".615Z")
        );
    }
}
