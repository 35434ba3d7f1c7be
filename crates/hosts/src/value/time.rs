//! Timestamps in milliseconds.
//!
//! Nothing here reads a clock: the leader does, once per change, and puts the [`Timestamp`] into the log entry.

use std::fmt;
use std::ops::RangeInclusive;
use std::time::Duration;

/// Milliseconds since the Unix epoch, UTC. Displayed as RFC 3339 with milliseconds: `2026-11-20T18:00:00.000Z`.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
// With less alignment, the optional end of a host takes 12 bytes instead of 16.
#[repr(C, packed(4))]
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
    #[must_use]
    pub fn plus(self, later: Duration) -> Self {
        let millis = u64::try_from(later.as_millis()).unwrap_or(u64::MAX);
        Self(self.0.saturating_add(millis))
    }

    /// The form for sentences and overviews: `2026-11-20 18:00 UTC`.
    pub fn short(self) -> String {
        let (year, month, day) = civil_date(self.0 / DAY);
        let (hour, minute) = (self.0 % DAY / HOUR, self.0 % HOUR / MINUTE);
        format!("{year:04}-{month:02}-{day:02} {hour:02}:{minute:02} UTC")
    }

    /// Parses a time of RFC 3339 in the years 1970 to 9999, and drops what is less than a millisecond.
    pub fn from_rfc_3339(text: &str) -> Option<Self> {
        let text = text.to_ascii_uppercase().replacen(' ', "T", 1);
        let (local, rest) = text.split_at_checked(19)?;
        let (minute, second) = (local.get(..17)?, local.get(17..)?);
        let begin = Self(unix_seconds(&format!("{minute}00"))? * SECOND);
        // The comparison rejects other separators, and days that the month does not have.
        let is_date = begin.to_string().starts_with(minute);
        let zone_at = rest.find(['Z', '+', '-']).filter(|_| is_date)?;
        let (fraction, zone) = rest.split_at_checked(zone_at)?;
        let number = |text: &str, max: u64| {
            let number = text.parse().ok().filter(|number| *number <= max);
            number.filter(|_| !text.starts_with('+'))
        };
        let millis = match fraction.strip_prefix('.') {
            Some(digits) if !digits.is_empty() && digits.bytes().all(|b| b.is_ascii_digit()) => {
                number(&format!("{digits:0<3.3}"), 999)?
            }
            _ => fraction.is_empty().then_some(0)?,
        };
        let local = begin.0 + number(second, 60)? * SECOND + millis;
        let offset =
            || Some(number(zone.get(1..3)?, 23)? * HOUR + number(zone.get(4..)?, 59)? * MINUTE);
        let utc = match zone.as_bytes() {
            b"Z" => local,
            [b'+', _, _, b':', _, _] => local.checked_sub(offset()?)?,
            [b'-', _, _, b':', _, _] => local + offset()?,
            _ => return None,
        };
        (civil_date(utc / DAY).0 <= 9999).then_some(Self(utc))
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

/// The seconds since 1970 of a date and time in UTC: six numbers from the year to the second, with any separators.
/// Earlier dates give 0.
pub fn unix_seconds(text: &str) -> Option<u64> {
    let mut numbers = text.split(|c: char| !c.is_ascii_digit());
    let mut next = |range: RangeInclusive<i64>| {
        let number = numbers.next()?.parse().ok();
        number.filter(|number| range.contains(number))
    };
    let (year, month, day) = (next(1..=9999)?, next(1..=12)?, next(1..=31)?);
    let (hour, minute, second) = (next(0..=23)?, next(0..=59)?, next(0..=60)?);
    // Years begin in March, so that the leap day is the last day.
    let (year, month) = (year - i64::from(month < 3), (month + 9) % 12);
    let leap_days = year / 4 - year / 100 + year / 400;
    let days = year * 365 + leap_days + (153 * month + 2) / 5 + day - 719_469;
    let seconds = ((days * 24 + hour) * 60 + minute) * 60 + second;
    Some(seconds.max(0).unsigned_abs())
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
            assert_eq!(Timestamp::from_rfc_3339(text), Some(Timestamp(millis)));
        }
    }

    #[test]
    fn every_form_of_rfc_3339_is_parsed_and_no_other() {
        for (text, millis) in [
            ("2026-11-20t18:00:00z", 0),
            ("2026-11-20 20:30:00.5+02:30", 500),
            ("2026-11-19T23:00:00.123999-19:00", 123),
            ("2026-11-20T17:59:60-00:00", 0),
        ] {
            let expected = Timestamp(1_795_197_600_000 + millis);
            assert_eq!(Timestamp::from_rfc_3339(text), Some(expected), "{text}");
        }
        for text in [
            "",
            "1969-12-31T23:59:59.999Z",
            "2026-02-29T18:00:00.000Z",
            "2026-11-20T18:00:61.000Z",
            "2026-11-20T18:00:00+24:00",
            "2026-11-20T18:00:00.+00Z",
            "2026-11-20T18:00:00.000",
            "2026-11-20T18:00:00.Z",
            "2026-11-20T18:00:00.00ü",
            "9999-12-31T23:00:00-01:00",
            "10000-01-01T00:00:00.000Z",
        ] {
            assert_eq!(Timestamp::from_rfc_3339(text), None, "{text}");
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
