//! The options of an HTTP check: which response passes, and which name the request has.

use std::fmt;

use super::policy::InvalidPolicy;
use crate::limits::{CHECK_STATUS_RANGES_MAX, CHECK_TEXT_BYTES_MAX};
use crate::shell;
use crate::value::{Hostname, is_invisible, shorten};

/// The options of an HTTP check. Each is displayed after a blank, as in ` status=200 host=app.lan contains=ok`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct HttpOptions {
    /// The first and the last code of each range, sorted; empty: 200 to 399.
    statuses: Vec<(u16, u16)>,
    /// Empty: the body is not read.
    contains: String,
    host: Option<Hostname>,
}

impl HttpOptions {
    /// Parses the statuses, the text of the body and the name. An empty text gives the default.
    ///
    /// # Errors
    /// [`InvalidPolicy`] with the correct form.
    pub fn parse([status, contains, host]: [&str; 3]) -> Result<Self, InvalidPolicy> {
        // An import trims its fields, so a text with outer blanks would not survive an export.
        if contains.len() > CHECK_TEXT_BYTES_MAX
            || contains.trim_matches(|c: char| c.is_whitespace() || is_invisible(c)) != contains
            || contains.contains(|c: char| c.is_control() || shell::is_invisible(c))
        {
            let input = shorten(contains);
            return Err(InvalidPolicy::Contains { input });
        }
        let name = (!host.is_empty()).then(|| Hostname::parse(host));
        Ok(Self {
            statuses: statuses(status).ok_or_else(|| InvalidPolicy::Status {
                input: shorten(status),
            })?,
            contains: contains.to_owned(),
            host: name.transpose().map_err(|_| InvalidPolicy::Host {
                input: shorten(host),
            })?,
        })
    }

    /// The reverse of [`Self::parse`].
    pub fn texts(&self) -> [String; 3] {
        let ranges = self
            .statuses
            .iter()
            .map(|(first, last)| match first == last {
                true => first.to_string(),
                false => format!("{first}-{last}"),
            });
        let host = self.host.as_ref().map(Hostname::to_string);
        [
            ranges.collect::<Vec<_>>().join(","),
            self.contains.clone(),
            host.unwrap_or_default(),
        ]
    }

    /// Whether a response with this status code passes.
    pub fn passes(&self, code: u16) -> bool {
        let mut ranges = self.statuses.iter();
        ranges.any(|(first, last)| (*first..=*last).contains(&code))
            || (self.statuses.is_empty() && (200..400).contains(&code))
    }

    /// Whether this code is a redirect that passes only by default. The service behind a redirect may be dead.
    pub fn tolerates(&self, code: u16) -> bool {
        self.statuses.is_empty() && (300..400).contains(&code)
    }

    /// The text that the body must have.
    pub fn contains(&self) -> Option<&str> {
        Some(&*self.contains).filter(|text| !text.is_empty())
    }

    /// The name that the request has instead of the failover name.
    pub const fn host(&self) -> Option<&Hostname> {
        self.host.as_ref()
    }

    /// Splits the displayed options from the end of `text`, and returns the rest with the texts of the options.
    pub(super) fn split(text: &str) -> (&str, [&str; 3]) {
        // Only the text of the body can have blanks, and it is the last.
        let (text, contains) = text.split_once(" contains=").unwrap_or((text, ""));
        let (text, host) = text.split_once(" host=").unwrap_or((text, ""));
        let (text, status) = text.split_once(" status=").unwrap_or((text, ""));
        (text, [status, contains, host])
    }
}

/// Parses `200-299,401`.
fn statuses(text: &str) -> Option<Vec<(u16, u16)>> {
    let code = |text: &str| {
        let digits = Some(text.trim()).filter(|it| it.len() == 3)?;
        digits.parse().ok().filter(|it| (200..600).contains(it))
    };
    let ranges = text.split(',').filter(|_| !text.is_empty()).map(|range| {
        let (first, last) = range.split_once('-').unwrap_or((range, range));
        Some((code(first)?, code(last)?)).filter(|(first, last)| first <= last)
    });
    let ranges = ranges.take(CHECK_STATUS_RANGES_MAX + 1);
    let mut ranges: Vec<(u16, u16)> = ranges.collect::<Option<_>>()?;
    crate::sort::by_key(&mut ranges, |range| *range);
    (ranges.len() <= CHECK_STATUS_RANGES_MAX).then_some(ranges)
}

impl fmt::Display for HttpOptions {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [status, contains, host] = self.texts();
        let all = [("status", status), ("host", host), ("contains", contains)];
        let mut given = all.iter().filter(|(_, text)| !text.is_empty());
        given.try_for_each(|(key, text)| write!(out, " {key}={text}"))
    }
}
