//! Finds names that a change has given a second address of the same family.
//!
//! Resolvers then answer with both, or with either one. That is intended for failover, and a mistake if a device has
//! moved to another address, so it is a warning and no error. Disabled hosts do not count: they are not published. Nor
//! do the hosts of a name with a policy, among which the nodes select.

use std::collections::BTreeSet;
use std::fmt;
use std::net::IpAddr;

use crate::change::ImportRow;
use crate::host::{Host, HostId};
use crate::limits::LISTED_MAX;
use crate::projection::Projection;
use crate::value::{Address, Hostname};

/// A name that has several addresses of one family.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SecondAddress {
    /// The name.
    pub name: Hostname,
    /// The new address.
    pub new: Address,
    /// The lowest of the other addresses.
    pub other: Address,
    /// The number of all addresses of the family.
    pub total: usize,
}

/// The same for the rows of an import, once for each name.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct SecondAddresses {
    /// The first 100, each with the number of its row, counted from 0.
    pub shown: Vec<(usize, SecondAddress)>,
    /// The number of all.
    pub total: usize,
}

impl SecondAddress {
    /// The reason code, stable across versions.
    pub const REASON: &'static str = "SECOND_ADDRESS";

    /// Finds the names of `host`, an added or updated host, that have other addresses in `after`. `before` may contain
    /// the host as it was: names that it had at this address are no news. `after` may lack the change itself. Nothing is
    /// found if the host has changed since: a late retry gets the answer to the first attempt.
    pub fn of_host(before: &Projection, after: &Projection, host: &Host) -> Vec<Self> {
        let has_changed = match after.host(host.id) {
            Some(current) => current.version > host.version,
            None => after.revision() >= host.version,
        };
        let Some(address) = host.address().filter(|_| host.enabled && !has_changed) else {
            return Vec::new();
        };
        let is_new = |name: &&Hostname| !has(before, address, name);
        let names = host.names().filter(is_new);
        names
            .filter_map(|name| Self::find(after, name, address, Some(host.id)))
            .collect()
    }

    /// `own` is the host with the new address; its earlier addresses do not count.
    fn find(
        hosts: &Projection,
        name: &Hostname,
        new: Address,
        own: Option<HostId>,
    ) -> Option<Self> {
        if hosts.has_policy(name) {
            return None;
        }
        let same_family = |address: Address| address.ip().is_ipv4() == new.ip().is_ipv4();
        let others = hosts
            .named(name)
            .into_iter()
            .filter(|host| host.enabled && host.policy.is_none() && Some(host.id) != own);
        let others = others.filter_map(|host| host.address());
        let mut others = others.filter(|other| *other != new && same_family(*other));
        let other = others.next()?;
        Some(Self {
            name: name.clone(),
            new,
            other,
            total: 2 + others.count(),
        })
    }
}

impl SecondAddresses {
    /// Finds the names that an import of `rows` has given a second address: it turned `before` into `after`.
    pub fn of_rows(before: &Projection, after: &Projection, rows: &[ImportRow]) -> Self {
        let mut found = Self::default();
        let mut names: BTreeSet<&Hostname> = BTreeSet::new();
        for (index, ImportRow { host, .. }) in rows.iter().enumerate() {
            let Some(address) = host.address() else {
                continue;
            };
            for name in host.names() {
                // First, because a name may have thousands of addresses, each with a row, and `find` reads them all. The row
                // may have been skipped.
                if names.contains(name) || has(before, address, name) || !has(after, address, name)
                {
                    continue;
                }
                if let Some(second) = SecondAddress::find(after, name, address, None) {
                    names.insert(name);
                    found.total += 1;
                    if found.shown.len() < LISTED_MAX {
                        found.shown.push((index, second));
                    }
                }
            }
        }
        found
    }
}

/// Whether an enabled host has this address and name.
fn has(hosts: &Projection, address: Address, name: &Hostname) -> bool {
    let owner = hosts.owner(address, name).and_then(|id| hosts.host(id));
    owner.is_some_and(|host| host.enabled)
}

impl fmt::Display for SecondAddress {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            name,
            new,
            other,
            total,
        } = self;
        let family = match new.ip() {
            IpAddr::V4(_) => "IPv4",
            IpAddr::V6(_) => "IPv6",
        };
        write!(
            out,
            "{name} has {total} {family} addresses now: {new} and {other}"
        )?;
        match total.saturating_sub(2) {
            0 => Ok(()),
            more => write!(out, ", and {more} more"),
        }
    }
}
