//! The options of a probe: what its request has, and which reply passes.

use std::fmt;

use super::policy::InvalidPolicy;
use super::request_bytes::RequestBytes;
use crate::limits::{CHECK_STATUS_RANGES_MAX, CHECK_TEXT_BYTES_MAX};
use crate::shell;
use crate::value::{Hostname, is_invisible, shorten};

/// The options of a probe. Each is displayed after a blank, as in ` status=200 host=app.lan contains=ok`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct ProbeOptions {
    /// The first and the last code of each range, sorted; empty: 200 to 399.
    statuses: Vec<(u16, u16)>,
    /// Empty: the body, or the reply of a TCP service, is not read.
    contains: String,
    host: Option<Hostname>,
    send: RequestBytes,
}

impl ProbeOptions {
    /// Parses the statuses, the text of the reply, the name, and the text to send. An empty text gives the default.
    ///
    /// # Errors
    /// [`InvalidPolicy`] with the correct form.
    pub fn parse([status, contains, host, send]: [&str; 4]) -> Result<Self, InvalidPolicy> {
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
            send: RequestBytes::parse(send)?,
        })
    }

    /// The reverse of [`Self::parse`].
    pub fn texts(&self) -> [String; 4] {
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
            self.send.to_string(),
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

    /// The text that the body, or the reply of a TCP service, must have.
    pub fn contains(&self) -> Option<&str> {
        Some(&*self.contains).filter(|text| !text.is_empty())
    }

    /// The name that the request has instead of the failover name.
    pub const fn host(&self) -> Option<&Hostname> {
        self.host.as_ref()
    }

    /// What a TCP probe sends; empty for nothing.
    pub fn send(&self) -> &[u8] {
        self.send.as_slice()
    }

    /// Checks that a probe of TCP, or else one of HTTP, can have these options.
    pub(super) fn fit(&self, is_tcp: bool) -> Result<(), InvalidPolicy> {
        if is_tcp && (!self.statuses.is_empty() || self.host.is_some()) {
            return Err(InvalidPolicy::OptionsWithoutHttp);
        }
        if !self.send().is_empty() && (!is_tcp || self.contains.is_empty()) {
            return Err(InvalidPolicy::SendAlone);
        }
        Ok(())
    }

    /// Splits the displayed options from the end of `text`, and returns the rest with the texts of the options.
    pub(super) fn split(text: &str) -> (&str, [&str; 4]) {
        // Only the last two options can have blanks.
        let (text, contains) = text.split_once(" contains=").unwrap_or((text, ""));
        let (text, send) = text.split_once(" send=").unwrap_or((text, ""));
        let (text, host) = text.split_once(" host=").unwrap_or((text, ""));
        let (text, status) = text.split_once(" status=").unwrap_or((text, ""));
        (text, [status, contains, host, send])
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

impl fmt::Display for ProbeOptions {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [status, contains, host, send] = self.texts();
        let all = [
            ("status", status),
            ("host", host),
            ("send", send),
            ("contains", contains),
        ];
        let mut given = all.iter().filter(|(_, text)| !text.is_empty());
        given.try_for_each(|(key, text)| write!(out, " {key}={text}"))
    }
}
