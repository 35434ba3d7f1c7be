//! Health checks: what is sent to the address of a host, and how often.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use super::policy::InvalidPolicy;
use super::probe_options::ProbeOptions;
use crate::Absent;
use crate::digest::CanonicalEncoder;
use crate::limits::{
    CHECK_DOWN_AFTER_MAX, CHECK_INTERVAL, CHECK_INTERVAL_MIN, CHECK_PATH_CHARS_MAX, CHECK_TIME_MAX,
    CHECK_TIMEOUT_MIN,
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

/// What is sent to an address. Parsed from `tcp:5432`, `http:8008/primary` or `https:443/`, and displayed like that with
/// its [`ProbeOptions`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Probe {
    /// A TCP connection.
    Tcp {
        /// The port, not 0.
        port: u16,
        /// `None`: nothing is sent or read.
        options: Option<Arc<ProbeOptions>>,
    },
    /// An HTTP `GET`.
    Http {
        /// The port, not 0.
        port: u16,
        /// The path, with its query.
        path: HttpPath,
        /// `None`: the defaults.
        options: Option<Arc<ProbeOptions>>,
    },
    /// An HTTP `GET` over TLS.
    Https {
        /// The port, not 0.
        port: u16,
        /// The path, with its query.
        path: HttpPath,
        /// `None`: the defaults.
        options: Option<Arc<ProbeOptions>>,
    },
}

/// The path of an HTTP request: `/` and further visible ASCII characters, 256 at most, without `#`. It cannot end the
/// request line or begin a header.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, derive_more::Display)]
pub struct HttpPath(Arc<str>);

/// The times of a check, in whole milliseconds. Ordered by interval, then by timeout.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Timing {
    interval_ms: u32,
    timeout_ms: u32,
    down_after_ms: u32,
}

impl Check {
    /// Whether it has an option that needs format 14.
    pub fn has_options(&self) -> bool {
        self.probe.options().is_some() || self.timing.down_after_ms > 0
    }

    /// The same check with the `absent` options of `old`. TCP and HTTP take no texts from each other, and the text to send
    /// goes with the one to look for.
    pub(crate) fn keeping(&self, absent: Absent, old: &Self) -> Self {
        let of = |field| if absent.includes(field) { old } else { self };
        let is_same_kind = self.probe.is_tcp() == old.probe.is_tcp();
        let texts_of = |field| {
            let source = if is_same_kind { of(field) } else { self };
            source.probe.option_texts()
        };
        let [status, ..] = texts_of(Absent::STATUS);
        let [_, contains, _, send] = texts_of(Absent::CONTAINS);
        let [_, _, host, _] = texts_of(Absent::HOST_NAME);
        let probe = self.probe.with_options([&status, &contains, &host, &send]);
        Self {
            probe: probe.unwrap_or_else(|_| self.probe.clone()),
            timing: Timing {
                interval_ms: of(Absent::INTERVAL).timing.interval_ms,
                timeout_ms: of(Absent::TIMEOUT).timing.timeout_ms,
                down_after_ms: of(Absent::DOWN_AFTER).timing.down_after_ms,
            },
        }
    }
}

impl Probe {
    /// The probe that only connects to `port`.
    pub const fn tcp(port: u16) -> Self {
        Self::Tcp {
            port,
            options: None,
        }
    }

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
            return Ok(Self::tcp(port));
        }
        if !is("http") && !is("https") {
            return Err(form());
        }
        let is_visible = path.bytes().all(|b| b.is_ascii_graphic() && b != b'#');
        if !is_visible || path.len() > CHECK_PATH_CHARS_MAX {
            return Err(InvalidPolicy::Path { input: input() });
        }
        let path = HttpPath(if path.is_empty() { "/" } else { path }.into());
        let options = None;
        Ok(match is("http") {
            true => Self::Http {
                port,
                path,
                options,
            },
            false => Self::Https {
                port,
                path,
                options,
            },
        })
    }

    /// Parses the displayed form, which has the options.
    ///
    /// # Errors
    /// As [`Self::parse`] and [`Self::with_options`].
    pub fn stored(text: &str) -> Result<Self, InvalidPolicy> {
        let (request, options) = ProbeOptions::split(text);
        Self::parse(request)?.with_options(options)
    }

    /// The same request with these texts of [`ProbeOptions::parse`].
    ///
    /// # Errors
    /// An option is invalid, or does not fit the protocol.
    pub fn with_options(&self, texts: [&str; 4]) -> Result<Self, InvalidPolicy> {
        let given = ProbeOptions::parse(texts)?;
        given.fit(self.is_tcp())?;
        let mut probe = self.clone();
        let (Self::Tcp { options, .. } | Self::Http { options, .. } | Self::Https { options, .. }) =
            &mut probe;
        *options = (given != ProbeOptions::default()).then(|| Arc::new(given));
        Ok(probe)
    }

    /// Its options, unless they are the defaults.
    pub fn options(&self) -> Option<&ProbeOptions> {
        let (Self::Tcp { options, .. } | Self::Http { options, .. } | Self::Https { options, .. }) =
            self;
        options.as_deref()
    }

    /// Whether it is a TCP probe that reads a reply, which needs format 18.
    pub fn has_tcp_texts(&self) -> bool {
        self.is_tcp() && self.options().is_some()
    }

    const fn is_tcp(&self) -> bool {
        matches!(self, Self::Tcp { .. })
    }

    /// The reverse of [`Self::with_options`].
    pub fn option_texts(&self) -> [String; 4] {
        self.options().map(ProbeOptions::texts).unwrap_or_default()
    }

    /// The reverse of [`Self::parse`]: its text without the options.
    pub fn request(&self) -> String {
        match self {
            Self::Tcp { port, .. } => format!("tcp:{port}"),
            Self::Http { port, path, .. } => format!("http:{port}{path}"),
            Self::Https { port, path, .. } => format!("https:{port}{path}"),
        }
    }

    /// Its port.
    pub const fn port(&self) -> u16 {
        let (Self::Tcp { port, .. } | Self::Http { port, .. } | Self::Https { port, .. }) = self;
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
        let options = self
            .options()
            .map(|it| OPTIONS_BYTES + it.to_string().len());
        self.path().map_or(0, |path| path.as_str().len()) + options.unwrap_or(0)
    }
}

/// Bytes of [`ProbeOptions`] without the characters of their texts.
const OPTIONS_BYTES: usize = 96;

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
            down_after_ms: 0,
        })
    }

    /// The same timing with this [`Self::down_after`].
    ///
    /// # Errors
    /// [`InvalidPolicy::DownAfter`].
    pub fn with_down_after(self, time: Duration) -> Result<Self, InvalidPolicy> {
        let millis = u32::try_from(time.as_millis()).ok();
        let millis = millis.filter(|_| time <= CHECK_DOWN_AFTER_MAX);
        Ok(Self {
            down_after_ms: millis.ok_or(InvalidPolicy::DownAfter(time))?,
            ..self
        })
    }

    /// The timing of a target that two checks share: the shorter interval with its timeout, and the shorter wait.
    pub(super) fn shared_with(self, other: Self) -> Self {
        Self {
            down_after_ms: self.down_after_ms.min(other.down_after_ms),
            ..self.min(other)
        }
    }

    /// How long the probes of a node must fail before it finds the target down. Two probes must fail in any case.
    pub fn down_after(self) -> Duration {
        Duration::from_millis(self.down_after_ms.into())
    }

    /// [`Self::down_after`] in milliseconds.
    pub const fn down_after_ms(self) -> u32 {
        self.down_after_ms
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

impl CanonicalEncoder {
    pub(super) fn check(&mut self, Check { probe, timing }: &Check) -> &mut Self {
        // Without options the digest is that of earlier versions. No probe is called "down after".
        if timing.down_after_ms > 0 {
            self.text("down after").number(timing.down_after_ms.into());
        }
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
        out.write_str(&self.request())?;
        self.options().map_or(Ok(()), |options| options.fmt(out))
    }
}
