//! Targets of checks, the opinions of observers, and the verdicts of the cluster.

use std::fmt;
use std::net::IpAddr;
use std::time::Duration;

use super::check::Probe;
use super::policy::{Priority, Site};
use super::probe_options::ProbeOptions;
use crate::digest::{CanonicalEncoder, Fingerprint, Sum};
use crate::host::Host;
use crate::limits::FALLS_FORGOTTEN_AFTER;
use crate::value::{Address, Hostname, Timestamp};

/// What a verdict is about. Hosts with the same target share its probes and its verdict.
///
/// Interval and timeout are no part of it: a target that is down must stay down when they are changed.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Target {
    /// The address of the hosts.
    pub address: Address,
    /// What is sent to it.
    pub probe: Probe,
    /// The members of this site observe it; `None`: all members.
    pub site: Option<Site>,
    /// For HTTP and HTTPS, the name that is sent as `Host` and SNI.
    pub hostname: Option<Hostname>,
}

/// Why a probe has failed. It has nothing of the answer's content.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, derive_more::Display)]
#[display("{}", self.as_str())]
pub enum Fault {
    /// The connection was refused.
    Refused,
    /// There was no answer within the timeout.
    Timeout,
    /// There is no route to the address.
    Unreachable,
    /// The connection ended before the answer.
    Closed,
    /// The TLS handshake failed.
    Tls,
    /// The HTTP status is not one of those that pass.
    Status,
    /// The answer is not HTTP.
    NotHttp,
    /// The body, or the reply of a TCP service, lacks the text of the check.
    Content,
    /// Another cause, or one of a later version.
    Other,
}

/// What one observer knows about a target.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Opinion {
    /// Its probes succeed.
    Up,
    /// Its probes fail, and have succeeded before.
    Down(Fault),
    /// Its probes have never succeeded: the observer may have no route to it.
    NeverUp(Fault),
    /// The observer's configuration does not allow probes of the address.
    NotAllowed,
}

/// The opinion of one observer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Observation {
    /// The name of the node.
    pub observer: String,
    pub opinion: Opinion,
}

/// The decision that a target is up or down, with the opinions that led to it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Judgement {
    pub target: Target,
    /// Why it is down; `None` if it is up.
    pub fault: Option<Fault>,
    /// The opinions, at most one for each member.
    pub observations: Vec<Observation>,
}

/// The state of a target that has been down. A target without a verdict is up.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Verdict {
    pub target: Target,
    /// Why it is down; `None` if it is up.
    pub fault: Option<Fault>,
    /// The time of this verdict. Verdicts of different changes have different times.
    pub since: Timestamp,
    /// The time of its last recovery, also while it is down; 0 before the first.
    pub up_since: Timestamp,
    /// How often it went down without being up for an hour in between; 0 if it has only inherited the verdict of
    /// the target that it has replaced, or was resumed while it was down. A fall during a drain does not count.
    pub falls: u32,
}

impl Host {
    /// The targets of its priorities. A disabled or drained host has them, too: their verdicts are needed when it
    /// returns.
    pub fn targets(&self) -> impl Iterator<Item = Target> {
        self.priorities()
            .filter_map(|priority| self.target_at(&priority))
    }

    /// The target of its first priority.
    pub fn target(&self) -> Option<Target> {
        self.targets().next()
    }

    /// The target of one of its priorities.
    pub fn target_at(&self, priority: &Priority) -> Option<Target> {
        let probe = &self.check()?.probe;
        let host = probe.options().and_then(ProbeOptions::host);
        Some(Target {
            address: self.address()?,
            probe: probe.clone(),
            site: priority.site.clone(),
            hostname: probe.path().map(|_| host.unwrap_or(&self.hostname).clone()),
        })
    }
}

impl Target {
    /// The hash that is the key of its verdict's row.
    pub fn key(&self) -> Fingerprint {
        CanonicalEncoder::new(b"target").target(self).fingerprint()
    }

    /// Whether its address is that of one machine, and the same machine from every network.
    pub(super) const fn has_unicast_address(&self) -> bool {
        match self.address.ip() {
            IpAddr::V4(ip) => {
                // 0.0.0.0/8 is "this network" (RFC 1122, 3.2.1.3).
                let is_unspecified = matches!(ip.octets(), [0, ..]);
                !(is_unspecified || ip.is_link_local() || ip.is_multicast() || ip.is_broadcast())
            }
            IpAddr::V6(ip) => {
                !(ip.is_unspecified() || ip.is_unicast_link_local() || ip.is_multicast())
            }
        }
    }

    /// The size of its texts in memory.
    pub(super) fn text_bytes(&self) -> usize {
        let site = self.site.as_ref().map_or(0, |site| site.as_str().len());
        let name = self.hostname.as_ref().map_or(0, |name| name.as_str().len());
        self.probe.text_bytes() + site + name
    }
}

impl Fault {
    /// All faults.
    pub const ALL: [Self; 9] = [
        Self::Refused,
        Self::Timeout,
        Self::Unreachable,
        Self::Closed,
        Self::Tls,
        Self::Status,
        Self::NotHttp,
        Self::Content,
        Self::Other,
    ];

    /// Its name, stable across versions.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Refused => "refused",
            Self::Timeout => "timeout",
            Self::Unreachable => "unreachable",
            Self::Closed => "closed",
            Self::Tls => "tls",
            Self::Status => "status",
            Self::NotHttp => "not_http",
            Self::Content => "content",
            Self::Other => "other",
        }
    }

    /// The fault with this name; [`Fault::Other`] for that of a later version.
    pub fn from_name(name: &str) -> Self {
        let known = Self::ALL.into_iter().find(|fault| fault.as_str() == name);
        known.unwrap_or(Self::Other)
    }

    /// Whether the probe has got no reply at all, so that the link may have failed instead of the service.
    pub const fn lacks_reply(self) -> bool {
        matches!(self, Self::Timeout | Self::Unreachable)
    }

    /// The name of an optional fault; empty for none.
    pub fn name_of(fault: Option<Self>) -> &'static str {
        fault.map_or("", Self::as_str)
    }
}

impl Opinion {
    /// Its name, stable across versions.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Up => "up",
            Self::Down(_) => "down",
            Self::NeverUp(_) => "never_up",
            Self::NotAllowed => "not_allowed",
        }
    }

    /// The opinion with this name, and with `fault` if it has one.
    pub fn from_name(name: &str, fault: Fault) -> Option<Self> {
        let all = [
            Self::Up,
            Self::Down(fault),
            Self::NeverUp(fault),
            Self::NotAllowed,
        ];
        all.into_iter().find(|opinion| opinion.as_str() == name)
    }

    /// Why the probes fail.
    pub const fn fault(self) -> Option<Fault> {
        match self {
            Self::Down(fault) | Self::NeverUp(fault) => Some(fault),
            Self::Up | Self::NotAllowed => None,
        }
    }
}

impl Judgement {
    /// Whether the target is up.
    pub const fn is_up(&self) -> bool {
        self.fault.is_none()
    }

    /// Whether it ends a verdict because no member probes the target.
    pub fn is_unobserved(&self) -> bool {
        let mut opinions = self.observations.iter().map(|it| it.opinion);
        self.is_up() && opinions.all(|it| it == Opinion::NotAllowed)
    }

    /// Whether it differs from the present verdict on its target.
    pub(super) fn changes(&self, old: Option<&Verdict>) -> bool {
        self.is_up() != old.is_none_or(Verdict::is_up)
    }

    /// The verdict that it makes of `old` at `now`.
    pub(super) fn verdict(&self, old: Option<&Verdict>, now: Timestamp) -> Verdict {
        let (up_since, falls) = old.map_or_else(Default::default, |old| (old.up_since, old.falls));
        let (up_since, falls) = match self.fault {
            None => (now, falls),
            Some(_) if now >= up_since.plus(FALLS_FORGOTTEN_AFTER) => (up_since, 1),
            Some(_) => (up_since, falls.saturating_add(1)),
        };
        Verdict {
            target: self.target.clone(),
            fault: self.fault,
            since: now,
            up_since,
            falls,
        }
    }
}

/// How long a majority must find a target up after this number of falls: 30 s, which is longer than a service in a crash
/// loop usually runs, doubled for each further fall up to 10 minutes.
pub fn hold_down(falls: u32) -> Duration {
    let factor = falls.checked_sub(1).map_or(0, |n| 2_u32.saturating_pow(n));
    let wait = Duration::from_secs(30).saturating_mul(factor);
    wait.min(Duration::from_mins(10))
}

/// The [`hold_down`] of a target. One that `is_drained` collects no falls, but must not fill the log while it flaps.
pub fn recovery_wait(falls: u32, is_drained: bool) -> Duration {
    hold_down(falls.max(is_drained.into()))
}

impl Verdict {
    /// Whether the target is up.
    pub const fn is_up(&self) -> bool {
        self.fault.is_none()
    }

    pub(super) fn sum(&self) -> Sum {
        let Self {
            target,
            fault,
            since,
            up_since,
            falls,
        } = self;
        CanonicalEncoder::new(b"verdict")
            .target(target)
            .text(Fault::name_of(*fault))
            .number(since.as_millis())
            .number(up_since.as_millis())
            .number((*falls).into())
            .sum()
    }
}

impl CanonicalEncoder {
    fn target(&mut self, target: &Target) -> &mut Self {
        let Target {
            address,
            probe,
            site,
            hostname,
        } = target;
        self.address(*address)
            .text(&probe.to_string())
            .site(site.as_ref())
            .option(hostname.as_ref(), |encoder, name| {
                encoder.text(name.as_str())
            })
    }

    pub(crate) fn judgement(&mut self, judgement: &Judgement) -> &mut Self {
        let Judgement {
            target,
            fault,
            observations,
        } = judgement;
        self.target(target).text(Fault::name_of(*fault)).list(
            observations,
            |encoder, Observation { observer, opinion }| {
                encoder
                    .text(observer)
                    .text(opinion.as_str())
                    .text(Fault::name_of(opinion.fault()))
            },
        )
    }
}

impl fmt::Display for Target {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{} {}", self.address, self.probe)?;
        if let Some(name) = &self.hostname {
            write!(out, " for {name}")?;
        }
        match &self.site {
            Some(site) => write!(out, " in {site}"),
            None => Ok(()),
        }
    }
}
