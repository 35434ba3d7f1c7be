//! Health checks: what is sent to the address of a host, and how often.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use super::policy::InvalidPolicy;
use crate::digest::Canon;
use crate::limits::{
    CHECK_INTERVAL, CHECK_INTERVAL_MIN, CHECK_PATH_CHARS_MAX, CHECK_TIME_MAX, CHECK_TIMEOUT_MIN,
};
use crate::value::shorten;

/// The health check of a host.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Check {
    /// What is sent.
    pub probe: Probe,
    /// How often, and how long the answer may take.
    pub timing: Timing,
}

/// What is sent to an address. Displayed and parsed as `tcp:5432`, `http:8008/primary` or `https:443/`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Probe {
    /// A TCP connection.
    Tcp {
        /// The port, not 0.
        port: u16,
    },
    /// An HTTP `GET`.
    Http {
        /// The port, not 0.
        port: u16,
        /// The path, with its query.
        path: HttpPath,
    },
    /// An HTTP `GET` over TLS.
    Https {
        /// The port, not 0.
        port: u16,
        /// The path, with its query.
        path: HttpPath,
    },
}

/// The path of an HTTP request: `/` and further visible ASCII characters, 256 at most, without `#`. It cannot end the
/// request line or begin a header.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct HttpPath(Arc<str>);

/// The interval and the timeout of a check, in whole milliseconds. Ordered by interval, then by timeout.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Timing {
    interval_ms: u32,
    timeout_ms: u32,
}

impl Probe {
    /// Parses a probe. The protocol may have any case, and an HTTP probe without a path requests `/`.
    ///
    /// # Errors
    /// [`InvalidPolicy`] with the correct form.
    pub fn parse(text: &str) -> Result<Self, InvalidPolicy> {
        let input = || shorten(text);
        let form = || InvalidPolicy::Check { input: input() };
        let (protocol, rest) = text.split_once(':').ok_or_else(form)?;
        let (port, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        // `u16` alone would take a sign.
        if port.is_empty() || !port.bytes().all(|b| b.is_ascii_digit()) {
            return Err(form());
        }
        let port = port.parse().ok().filter(|port| *port > 0);
        let port = port.ok_or_else(|| InvalidPolicy::Port { input: input() })?;
        let is = |name: &str| protocol.eq_ignore_ascii_case(name);
        if is("tcp") && path.is_empty() {
            return Ok(Self::Tcp { port });
        }
        if !is("http") && !is("https") {
            return Err(form());
        }
        let is_visible = path.bytes().all(|b| b.is_ascii_graphic() && b != b'#');
        if !is_visible || path.len() > CHECK_PATH_CHARS_MAX {
            return Err(InvalidPolicy::Path { input: input() });
        }
        let path = HttpPath(if path.is_empty() { "/" } else { path }.into());
        Ok(match is("http") {
            true => Self::Http { port, path },
            false => Self::Https { port, path },
        })
    }

    /// Its port.
    pub const fn port(&self) -> u16 {
        let (Self::Tcp { port } | Self::Http { port, .. } | Self::Https { port, .. }) = self;
        *port
    }

    /// Its path; `None` for TCP.
    pub const fn path(&self) -> Option<&HttpPath> {
        match self {
            Self::Tcp { .. } => None,
            Self::Http { path, .. } | Self::Https { path, .. } => Some(path),
        }
    }

    /// The size of its text in memory, beyond that of the value.
    pub(crate) fn text_bytes(&self) -> usize {
        self.path().map_or(0, |path| path.as_str().len())
    }
}

impl HttpPath {
    /// The path.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl Timing {
    /// The timing of a check. The default interval is one second, and the default timeout is the interval. Fractions of
    /// a millisecond are truncated.
    ///
    /// # Errors
    /// [`InvalidPolicy`] with the allowed range.
    pub fn new(
        interval: Option<Duration>,
        timeout: Option<Duration>,
    ) -> Result<Self, InvalidPolicy> {
        let millis = |time: Duration, least| {
            let millis = u32::try_from(time.as_millis()).ok();
            millis.filter(|_| (least..=CHECK_TIME_MAX).contains(&time))
        };
        let interval = interval.unwrap_or(CHECK_INTERVAL);
        let timeout = timeout.unwrap_or(interval);
        Ok(Self {
            interval_ms: millis(interval, CHECK_INTERVAL_MIN)
                .ok_or(InvalidPolicy::Interval(interval))?,
            timeout_ms: millis(timeout, CHECK_TIMEOUT_MIN)
                .ok_or(InvalidPolicy::Timeout(timeout))?,
        })
    }

    /// As [`Timing::new`], from milliseconds.
    ///
    /// # Errors
    /// As [`Timing::new`].
    pub fn from_millis(interval: Option<u32>, timeout: Option<u32>) -> Result<Self, InvalidPolicy> {
        let time = |millis: u32| Duration::from_millis(millis.into());
        Self::new(interval.map(time), timeout.map(time))
    }

    /// The time from the start of one probe to the start of the next.
    pub fn interval(self) -> Duration {
        Duration::from_millis(self.interval_ms.into())
    }

    /// The time after which a probe without an answer has failed.
    pub fn timeout(self) -> Duration {
        Duration::from_millis(self.timeout_ms.into())
    }

    /// The interval in milliseconds.
    pub const fn interval_ms(self) -> u32 {
        self.interval_ms
    }

    /// The timeout in milliseconds.
    pub const fn timeout_ms(self) -> u32 {
        self.timeout_ms
    }
}

impl Canon {
    pub(super) fn check(&mut self, Check { probe, timing }: &Check) -> &mut Self {
        self.text(&probe.to_string())
            .number(timing.interval_ms.into())
            .number(timing.timeout_ms.into())
    }
}

impl FromStr for Probe {
    type Err = InvalidPolicy;

    fn from_str(text: &str) -> Result<Self, InvalidPolicy> {
        Self::parse(text)
    }
}

impl fmt::Display for Probe {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Tcp { port } => write!(out, "tcp:{port}"),
            Self::Http { port, path } => write!(out, "http:{port}{path}"),
            Self::Https { port, path } => write!(out, "https:{port}{path}"),
        }
    }
}

impl fmt::Display for HttpPath {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.0)
    }
}
