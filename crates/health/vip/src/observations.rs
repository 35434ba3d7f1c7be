//! The file in which `vip run` tells the node what it has found.

use crate::RUNTIME_DIRECTORY;
use crate::rank::SILENT;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fs;
use std::net::{IpAddr, Ipv4Addr};
use std::path::{Path, PathBuf};

/// The observations for each address.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
pub struct Observations(pub BTreeMap<Ipv4Addr, Observation>);

/// The observations for one address.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
pub struct Observation {
    /// The rank of the machine.
    pub rank: u8,
    /// Whether this machine stands by, and gets no answers from the address.
    pub unanswered: bool,
    /// Whether this machine holds the address, and gets answers there; `None` if that is unknown, or changing.
    pub answers_itself: Option<bool>,
    /// Whether the service has yet to learn if the resolver answers.
    #[serde(default)]
    pub is_starting: bool,
    /// Whether the rank is low only because the machine had no address at which to ask the resolver.
    #[serde(default)]
    pub is_unasked: bool,
    /// Whether the resolver gets answers from its upstream server; `None` if that is unknown, or changing.
    pub upstream_answers: Option<bool>,
    /// The [`uptime_seconds`] at the writing.
    pub written: Option<u64>,
    /// `None` until keepalived has given counters.
    pub keepalived: Option<Proof>,
    /// The share of lost advertisements, if it is too high.
    pub loss_percent: Option<u8>,
    /// The servers to which the resolver forwards, if they are known.
    #[serde(default)]
    pub upstream_servers: Vec<IpAddr>,
    /// Why the resolver would not listen at the address, and what to do.
    pub listening_problem: Option<String>,
    /// Whether the resolver answers only the networks of this machine; `None` unless it is a dnsmasq.
    pub is_local_only: Option<bool>,
    /// The MAC of another device that has the address, while this machine holds it.
    pub other_owner: Option<String>,
    /// A route that leads a part of the network elsewhere.
    pub stray_route: Option<String>,
    /// A rule of the firewall that may block queries to the address, but not those to the own address.
    pub unequal_rule: Option<String>,
    /// Why the routes or the rules of the firewall are unknown.
    pub failed_look: Option<String>,
    /// Whether the firewall of this machine drops its queries to the address.
    #[serde(default)]
    pub cannot_ask: bool,
    /// Whether the firewall of this machine drops incoming VRRP.
    #[serde(default)]
    pub drops_vrrp: bool,
    /// Whether ARP is off on the interface.
    #[serde(default)]
    pub lacks_arp: bool,
    /// Whether the machine has its own address in this network only from DHCP.
    #[serde(default)]
    pub depends_on_dhcp: bool,
    /// Whether the resolver was silent when this machine last held the address, within the last minute.
    #[serde(default)]
    pub was_silent_as_holder: bool,
}

impl Observation {
    /// Whether the resolver has failed to answer a recent query.
    pub(crate) const fn is_resolver_silent(&self) -> bool {
        self.rank == SILENT && !self.is_unasked
    }
}

/// What the counters of keepalived show.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Proof {
    /// It receives or sends advertisements.
    Works,
    /// It has not done so for some seconds, as while it starts.
    Lapsed,
    /// It has not done so for 10 s.
    Fails,
}

/// The seconds since the boot: a monotonic clock that all processes share.
pub fn uptime_seconds() -> Option<u64> {
    #[cfg(target_os = "linux")]
    return u64::try_from(rustix::system::sysinfo().uptime).ok();
    #[cfg(not(target_os = "linux"))]
    None
}

impl Observations {
    /// The path of the file.
    pub fn path() -> PathBuf {
        Path::new(RUNTIME_DIRECTORY).join("findings.toml")
    }

    /// The present observations.
    pub fn read() -> Self {
        let text = fs::read_to_string(Self::path()).unwrap_or_default();
        toml::from_str(&text).unwrap_or_default()
    }
}
