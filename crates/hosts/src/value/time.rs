//! Timestamps in milliseconds.
//!
//! Nothing here reads a clock: the leader does, once per change, and puts the [`Timestamp`] into the log entry.

use std::fmt;
use std::time::Duration;

use time::format_description::well_known::Rfc3339;
use time::{Date, Month, OffsetDateTime, UtcDateTime};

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
        let utc = self.utc();
        format!("{} {:02}:{:02} UTC", utc.date(), utc.hour(), utc.minute())
    }

    /// Parses a time of RFC 3339 in the years 1970 to 9999, and drops what is less than a millisecond.
    pub fn from_rfc_3339(text: &str) -> Option<Self> {
        let utc = OffsetDateTime::parse(text, &Rfc3339)
            .ok()?
            .checked_to_utc()?;
        let seconds = u64::try_from(utc.unix_timestamp()).ok()?;
        Some(Self(seconds * 1000 + u64::from(utc.millisecond())))
    }

    /// The date and time, at most the end of the year 9999.
    fn utc(self) -> UtcDateTime {
        let nanos = i128::from(self.0) * 1_000_000;
        UtcDateTime::from_unix_timestamp_nanos(nanos).unwrap_or(UtcDateTime::MAX)
    }
}

impl fmt::Display for Timestamp {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let utc = self.utc();
        let date = utc.date();
        let (hour, minute, second, milli) = utc.as_hms_milli();
        write!(out, "{date}T{hour:02}:{minute:02}:{second:02}.{milli:03}Z")
    }
}

/// The seconds since 1970 of a date and time in UTC: six numbers from the year to the second, with any separators.
/// Earlier dates give 0.
pub fn unix_seconds(text: &str) -> Option<u64> {
    let mut numbers = text.split(|c: char| !c.is_ascii_digit());
    let year = numbers.next()?.parse().ok()?;
    let mut next = || numbers.next()?.parse::<u8>().ok();
    let month = Month::try_from(next()?).ok()?;
    let date = Date::from_calendar_date(year, month, next()?).ok()?;
    let utc = date.with_hms(next()?, next()?, next()?).ok()?.as_utc();
    Some(utc.unix_timestamp().max(0).unsigned_abs())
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
            ("2026-11-20T18:00:00-00:00", 0),
        ] {
            let expected = Timestamp(1_795_197_600_000 + millis);
            assert_eq!(Timestamp::from_rfc_3339(text), Some(expected), "{text}");
        }
        let leap_second = Timestamp::from_rfc_3339("2016-12-31T23:59:60Z").unwrap();
        assert_eq!(leap_second.to_string(), "2016-12-31T23:59:59.999Z");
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
        let last = Timestamp::from_millis(u64::MAX);
        assert_eq!(last.to_string(), "9999-12-31T23:59:59.999Z");
        assert_eq!(last.short(), "9999-12-31 23:59 UTC");
    }
}
