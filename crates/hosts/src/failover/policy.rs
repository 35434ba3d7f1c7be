//! The policy of a host: its site, and its role among the addresses of a failover name.

use std::collections::BTreeMap;
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use thiserror::Error;

use super::check::Check;
use crate::digest::CanonicalEncoder;
use crate::host::HostFields;
use crate::limits::{
    CHECK_INTERVAL_MIN, CHECK_PATH_CHARS_MAX, CHECK_STATUS_RANGES_MAX, CHECK_TEXT_BYTES_MAX,
    CHECK_TIMEOUT_MIN, HOST_LISTS_MAX, POLICY_NAME_HOSTS_MAX, SITE_CHARS_MAX,
};
use crate::value::{Address, Timestamp, shorten};

/// Decides where and when a host is published. A host with neither part has no policy: see [`Policy::new`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Policy {
    /// Only the nodes of this site, and of [`Failover::lists`], publish the host; `None`: all nodes.
    pub site: Option<Site>,
    /// Its role in a failover name; `None` if it only has a site.
    pub failover: Option<Failover>,
}

/// The role of a host among the addresses of a failover name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Failover {
    /// From 1, which is preferred, to 64. Healthy hosts with the same priority are answered together.
    pub priority: u8,
    /// Without a check, the host counts as up.
    pub check: Option<Check>,
    /// Whether the host is out of the answer for maintenance.
    pub drained: bool,
    /// What happens when a preferred host recovers.
    pub mode: Mode,
    /// Its priorities in the lists of further sites, all of which sort after [`Policy::site`].
    pub lists: BTreeMap<Site, u8>,
}

/// The priority of a host in one list of its name. Hosts with equal priorities are a pool.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Priority {
    /// The site of the list; `None` for the list without a site.
    pub site: Option<Site>,
    /// `None` if the host has no failover.
    pub number: Option<u8>,
}

/// What happens to a name when a preferred host recovers.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub enum Mode {
    /// The name returns to it.
    #[default]
    Failback,
    /// The name stays on its pool while that is healthy.
    Stay {
        /// The host counts as healthy since this time at the earliest.
        since: Timestamp,
    },
    /// The name follows the one instance that passes the check, also at a node without a majority. Hosts that are down are
    /// normal.
    Elected,
    /// As `Failback`, and a node without a majority moves the name by its own probes.
    Autonomous,
}

/// A group of nodes, and of the hosts that only they publish: 1–63 lower case letters, digits, `-` and `_`, beginning
/// with a letter or digit.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, derive_more::Display)]
pub struct Site(Arc<str>);

/// Why a policy or a part of it is invalid. Quoted input is shortened.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum InvalidPolicy {
    /// A text is not a [`Site`].
    #[error(
        "`{input}` is not a site: write 1–{SITE_CHARS_MAX} ASCII letters, digits, `-` and `_`, beginning with a letter \
         or digit"
    )]
    Site { input: String },
    /// A text is not a [`Probe`](super::Probe).
    #[error(
        "`{input}` is not a check: write tcp:PORT, http:PORT/path or https:PORT/path, without an address"
    )]
    Check { input: String },
    /// The port of a probe is out of range.
    #[error("the port of `{input}` must be from 1 to 65535")]
    Port { input: String },
    /// The path of a probe is too long, or has other characters.
    #[error(
        "the path of `{input}` must have at most {CHECK_PATH_CHARS_MAX} visible ASCII characters and no `#`: \
         percent-encode others, as in %20"
    )]
    Path { input: String },
    /// The interval is out of range.
    #[error("the interval is {0:?}, and must be from {CHECK_INTERVAL_MIN:?} to 1min")]
    Interval(Duration),
    /// The timeout is out of range.
    #[error("the timeout is {0:?}, and must be from {CHECK_TIMEOUT_MIN:?} to 1min")]
    Timeout(Duration),
    /// The time for which probes must fail is out of range.
    #[error("the time before an address is down is {0:?}, and must be at most 10min")]
    DownAfter(Duration),
    /// A text is not a list of statuses.
    #[error(
        "`{input}` is not a status: write up to {CHECK_STATUS_RANGES_MAX} codes or ranges from 200 to 599, as in 200 or \
         200-299,401"
    )]
    Status { input: String },
    /// A check cannot look for this text.
    #[error(
        "a check cannot look for `{input}`: write up to {CHECK_TEXT_BYTES_MAX} bytes of visible characters, with blanks \
         only between them"
    )]
    Contains { input: String },
    /// A text is not the name for a request.
    #[error(
        "`{input}` is not a host for a check: write a hostname without a port, as in app.example.com"
    )]
    Host { input: String },
    /// A check cannot send this text.
    #[error(
        "a check cannot send `{input}`: write up to {CHECK_TEXT_BYTES_MAX} bytes, with the escapes \\r, \\n, \\t, \\\\ and \\xHH"
    )]
    Send { input: String },
    /// A text to send lacks the rest of its check.
    #[error("`send` needs a check with tcp:PORT, and `contains` for the text of the reply")]
    SendAlone,
    /// A TCP check sends no HTTP request.
    #[error(
        "a TCP check has no status or host: leave them out, or use http:PORT/path or https:PORT/path"
    )]
    OptionsWithoutHttp,
    /// A text is not a number of milliseconds.
    #[error("`{input}` is not a whole number of milliseconds")]
    Millis { input: String },
    /// The priority is no number, or out of range.
    #[error("`{input}` is not a priority: write a number from 1 to {POLICY_NAME_HOSTS_MAX}")]
    Priority { input: String },
    /// A text is not a [`Mode`].
    #[error("`{input}` is not a mode: write failback, stay, elected or autonomous")]
    Mode { input: String },
    /// A name or one of its pools has no address, or there are too many.
    #[error(
        "a failover name needs 1 to {POLICY_NAME_HOSTS_MAX} addresses, and at least one for each priority"
    )]
    Addresses,
    /// An address is given twice.
    #[error("{0} is given twice: give each address once")]
    Repeated(Address),
    /// A text is not a value of [`Failover::lists`].
    #[error(
        "`{input}` are not the lists of a host: write up to {} sites, each once and with a priority, as in paris=1 rome=2",
        HOST_LISTS_MAX - 1
    )]
    Lists { input: String },
    /// Without a check, a node has nothing to decide.
    #[error("an autonomous name needs a check")]
    AutonomousWithoutCheck,
    /// Without a check, nothing shows which instance is elected.
    #[error("an elected name needs a check that only the elected instance passes")]
    ElectedWithoutCheck,
}

impl Policy {
    /// The policy with these parts; `None` if there is neither.
    pub fn new(mut site: Option<Site>, mut failover: Option<Failover>) -> Option<Arc<Self>> {
        if let (Some(site), Some(failover)) = (&mut site, &mut failover)
            && !failover.lists.is_empty()
        {
            // Equal priorities must give equal policies, so the first site comes first.
            failover.lists.insert(site.clone(), failover.priority);
            let first = failover.lists.pop_first();
            (*site, failover.priority) = first.expect("a list was just inserted");
        }
        (site.is_some() || failover.is_some()).then(|| Arc::new(Self { site, failover }))
    }
}

/// `policy` with another site.
pub(crate) fn with_site(policy: Option<&Policy>, site: Option<Site>) -> Option<Arc<Policy>> {
    Policy::new(site, policy.and_then(|policy| policy.failover.clone()))
}

/// `policy` with another role in a failover name.
pub(crate) fn with_failover(
    policy: Option<&Policy>,
    failover: Option<Failover>,
) -> Option<Arc<Policy>> {
    Policy::new(policy.and_then(|policy| policy.site.clone()), failover)
}

impl Failover {
    /// The same role, for a host that counts as healthy from `since` on: a name that stays does not return to it.
    pub(crate) fn healthy_from(&self, since: Timestamp) -> Self {
        Self {
            mode: match self.mode {
                Mode::Stay { .. } => Mode::Stay { since },
                mode => mode,
            },
            ..self.clone()
        }
    }
}

/// The approximate size of a policy in memory; 0 without one. Nodes must agree on it: it limits the history.
pub(crate) fn policy_bytes(policy: Option<&Policy>) -> usize {
    policy.map_or(0, |Policy { site, failover }| {
        let site = site.as_ref().map_or(0, |site| site.as_str().len());
        let check = failover.as_ref().and_then(|it| it.check.as_ref());
        let lists = failover.iter().flat_map(|it| it.lists.keys());
        let lists: usize = lists.map(|site| LIST_BYTES + site.as_str().len()).sum();
        POLICY_BYTES + site + lists + check.map_or(0, |check| check.probe.text_bytes())
    })
}

/// Bytes of a policy without the characters of its texts.
const POLICY_BYTES: usize = 160;

/// Bytes of a further list without its site.
const LIST_BYTES: usize = 64;

impl Failover {
    /// Checks the range of a priority.
    ///
    /// # Errors
    /// [`InvalidPolicy::Priority`].
    pub fn priority_from(number: u32) -> Result<u8, InvalidPolicy> {
        let priority = u8::try_from(number).ok();
        let priority = priority.filter(|it| (1..=POLICY_NAME_HOSTS_MAX).contains(&(*it).into()));
        priority.ok_or_else(|| InvalidPolicy::Priority {
            input: number.to_string(),
        })
    }
}

impl Mode {
    /// Whether only one pool may serve at a time. Such a name gets no addresses of a second pool, and its hosts are in
    /// one list each.
    pub const fn is_exclusive(self) -> bool {
        matches!(self, Self::Stay { .. } | Self::Elected)
    }

    /// Whether a node without a majority moves the name by its own probes.
    pub const fn needs_no_quorum(self) -> bool {
        matches!(self, Self::Autonomous | Self::Elected)
    }

    /// Checks that a host of this mode has a check if it needs one.
    pub const fn fits(self, check: Option<&Check>) -> Result<(), InvalidPolicy> {
        match (self, check) {
            (Self::Elected, None) => Err(InvalidPolicy::ElectedWithoutCheck),
            (Self::Autonomous, None) => Err(InvalidPolicy::AutonomousWithoutCheck),
            _ => Ok(()),
        }
    }

    /// [`Mode::Stay`] in a command or a file. The leader sets the time.
    pub const STAY: Self = Self::Stay {
        since: Timestamp::from_millis(0),
    };

    /// Its name, stable across versions.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Failback => "failback",
            Self::Stay { .. } => "stay",
            Self::Elected => "elected",
            Self::Autonomous => "autonomous",
        }
    }

    /// The time of [`Mode::Stay`].
    pub const fn stay_since(self) -> Option<Timestamp> {
        match self {
            Self::Stay { since } => Some(since),
            Self::Failback | Self::Elected | Self::Autonomous => None,
        }
    }
}

impl FromStr for Mode {
    type Err = InvalidPolicy;

    fn from_str(text: &str) -> Result<Self, InvalidPolicy> {
        let mut modes = [Self::Failback, Self::STAY, Self::Elected, Self::Autonomous].into_iter();
        let mode = modes.find(|mode| mode.as_str().eq_ignore_ascii_case(text));
        mode.ok_or_else(|| InvalidPolicy::Mode {
            input: shorten(text),
        })
    }
}

impl Site {
    /// Parses a site, in any case.
    ///
    /// # Errors
    /// [`InvalidPolicy::Site`].
    pub fn parse(text: &str) -> Result<Self, InvalidPolicy> {
        let allowed = |b: u8| b.is_ascii_alphanumeric() || matches!(b, b'-' | b'_');
        if text.len() <= SITE_CHARS_MAX
            && text.starts_with(|c: char| c.is_ascii_alphanumeric())
            && text.bytes().all(allowed)
        {
            return Ok(Self(text.to_ascii_lowercase().into()));
        }
        Err(InvalidPolicy::Site {
            input: shorten(text),
        })
    }

    /// As [`Site::parse`]; an empty text is no site.
    ///
    /// # Errors
    /// [`InvalidPolicy::Site`].
    pub fn parse_optional(text: &str) -> Result<Option<Self>, InvalidPolicy> {
        (!text.is_empty()).then(|| Self::parse(text)).transpose()
    }

    /// The site.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The text of an optional site; the reverse of [`Site::parse_optional`].
    pub fn text_of(site: Option<&Self>) -> String {
        site.map(Self::to_string).unwrap_or_default()
    }
}

impl FromStr for Site {
    type Err = InvalidPolicy;

    fn from_str(text: &str) -> Result<Self, InvalidPolicy> {
        Self::parse(text)
    }
}

impl HostFields {
    /// Its site.
    pub fn site(&self) -> Option<&Site> {
        self.policy.as_ref()?.site.as_ref()
    }

    /// Its role in a failover name.
    pub fn failover(&self) -> Option<&Failover> {
        self.policy.as_ref()?.failover.as_ref()
    }

    /// Its mode, if it has a failover.
    pub fn mode(&self) -> Option<Mode> {
        self.failover().map(|failover| failover.mode)
    }

    /// Whether it has a mode that [needs no quorum](Mode::needs_no_quorum).
    pub fn needs_no_quorum(&self) -> bool {
        self.mode().is_some_and(Mode::needs_no_quorum)
    }

    /// Whether it is out of all answers for maintenance.
    pub fn is_drained(&self) -> bool {
        self.failover().is_some_and(|failover| failover.drained)
    }

    /// Its first priority; the only one unless it [`has_lists`](Self::has_lists).
    pub fn priority(&self) -> Priority {
        Priority {
            site: self.site().cloned(),
            number: self.failover().map(|failover| failover.priority),
        }
    }

    /// Its priorities, in the order of their sites.
    pub fn priorities(&self) -> impl Iterator<Item = Priority> {
        let lists = self.failover().into_iter().flat_map(|it| &it.lists);
        let further = lists.map(|(site, priority)| Priority {
            site: Some(site.clone()),
            number: Some(*priority),
        });
        std::iter::once(self.priority()).chain(further)
    }

    /// Whether it is in several lists.
    pub fn has_lists(&self) -> bool {
        self.failover().is_some_and(|it| !it.lists.is_empty())
    }

    /// Its priority in the list of exactly this site.
    pub fn priority_in(&self, site: Option<&Site>) -> Option<Priority> {
        self.priorities()
            .find(|priority| priority.site.as_ref() == site)
    }

    /// The priority that the nodes of `site` use: that in their list, or else that without a site.
    pub fn priority_for(&self, site: Option<&Site>) -> Option<Priority> {
        self.priority_in(site).or_else(|| self.priority_in(None))
    }

    /// Its check.
    pub fn check(&self) -> Option<&Check> {
        self.failover()?.check.as_ref()
    }
}

impl CanonicalEncoder {
    pub(crate) fn policy(&mut self, Policy { site, failover }: &Policy) -> &mut Self {
        self.site(site.as_ref())
            .option(failover.as_ref(), |encoder, failover| {
                let Failover {
                    priority,
                    check,
                    drained,
                    mode,
                    lists,
                } = failover;
                encoder
                    .byte(*priority)
                    .option(check.as_ref(), Self::check)
                    .byte(u8::from(*drained));
                // Without further lists the digest is that of earlier versions. No mode is called "list".
                for (site, priority) in lists {
                    encoder.text("list").text(site.as_str()).byte(*priority);
                }
                encoder.mode(*mode)
            })
    }

    pub(crate) fn site(&mut self, site: Option<&Site>) -> &mut Self {
        self.option(site, |encoder, site| encoder.text(site.as_str()))
    }

    pub(super) fn mode(&mut self, mode: Mode) -> &mut Self {
        let since = mode.stay_since().unwrap_or_default();
        self.text(mode.as_str()).number(since.as_millis())
    }
}
