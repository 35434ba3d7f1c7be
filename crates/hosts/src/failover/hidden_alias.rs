//! Finds aliases that do not resolve while the selection hides their host.
//!
//! A host is hidden as a whole. [`SetFailover`](super::SetFailover) rejects different aliases. Other changes only get a
//! warning, because an alias is added to the hosts of a name one at a time.

use std::fmt;

use crate::host::Host;
use crate::projection::Projection;
use crate::value::{Address, Hostname};

/// An alias of one host that another host of the same name lacks, and that host can be selected in its place.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HiddenAlias {
    /// The alias.
    pub alias: Hostname,
    /// The hostname of both hosts.
    pub hostname: Hostname,
    /// The address of the host without the alias.
    pub other: Address,
}

impl HiddenAlias {
    /// The reason code, stable across versions.
    pub const REASON: &'static str = "HIDDEN_ALIAS";

    /// The first such alias between `host`, which was added or updated, and another host of its name. `hosts` may lack
    /// the change itself.
    pub fn of_host(hosts: &Projection, host: &Host) -> Option<Self> {
        if host.policy.is_none() && !hosts.has_policy(&host.hostname) {
            return None;
        }
        let others = hosts.with_hostname(&host.hostname);
        let mut others = others.filter(|other| other.id != host.id);
        others.find_map(|other| Self::between(host, other).or_else(|| Self::between(other, host)))
    }

    fn between(holder: &Host, other: &Host) -> Option<Self> {
        let mut sites = holder.places().map(|place| place.site);
        let meet = sites.any(|site| site.is_none() || other.place_for(site.as_ref()).is_some());
        // Without checks and priorities, only a host with a site hides one without.
        let can_hide = holder.failover().or(other.failover()).is_some()
            || (holder.site().is_none() && other.site().is_some());
        if !(holder.enabled && other.enabled && meet && can_hide) {
            return None;
        }
        let mut aliases = holder.aliases.iter();
        let alias = aliases.find(|alias| !other.aliases.as_slice().contains(alias))?;
        Some(Self {
            alias: alias.clone(),
            hostname: other.hostname.clone(),
            other: other.address()?,
        })
    }
}

impl fmt::Display for HiddenAlias {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            alias,
            hostname,
            other,
        } = self;
        write!(
            out,
            "{alias} does not resolve while {hostname} has the address {other}: give that host the alias, too, or make \
             {alias} a host of its own"
        )
    }
}
