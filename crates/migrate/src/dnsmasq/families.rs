//! Finds the names to which `address=` gives only one address family, in a domain that dnsmasq forwards.
//!
//! dnsmasq asks its upstream server for the other family of such a name. A host has no public answers.

use hosts::sort;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use super::canonical;
use crate::limits::LEFT_OUT_MAX;

/// The names so far, and the domains that dnsmasq does not forward; the first [`LEFT_OUT_MAX`] of each.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct OneFamily {
    /// The first line of each name, and whether its address is one of IPv4; `None` if it has both families.
    names: BTreeMap<String, Option<(u32, bool)>>,
    local: BTreeSet<String>,
}

/// Top-level domains without public names.
const PRIVATE: [&str; 10] = [
    "arpa",
    "corp",
    "home",
    "internal",
    "invalid",
    "lan",
    "local",
    "localdomain",
    "localhost",
    "test",
];

/// The names that one warning lists.
const SHOWN_MAX: usize = 3;

impl OneFamily {
    pub(super) fn add(&mut self, line: u32, name: &str, address: &str) {
        let name = canonical(name);
        let is_public = name
            .rsplit_once('.')
            .is_some_and(|(_, top)| !PRIVATE.contains(&top));
        // A block list is meant to hide the name.
        let address = address
            .parse::<IpAddr>()
            .ok()
            .filter(|ip| !ip.is_unspecified() && !ip.is_loopback());
        if let Some(address) = address.filter(|_| is_public && self.names.len() < LEFT_OUT_MAX) {
            let first = self
                .names
                .entry(name)
                .or_insert(Some((line, address.is_ipv4())));
            first.take_if(|(_, is_ipv4)| *is_ipv4 != address.is_ipv4());
        }
    }

    pub(super) fn keep_local(&mut self, domain: &str) {
        if self.local.len() < LEFT_OUT_MAX {
            self.local.insert(canonical(domain.trim_start_matches('.')));
        }
    }

    /// Forgets the names in local domains.
    pub(crate) fn finish(&mut self) {
        let local = std::mem::take(&mut self.local);
        self.names.retain(|name, _| {
            let mut domains =
                std::iter::successors(Some(name.as_str()), |name| Some(name.split_once('.')?.1));
            !domains.any(|domain| local.contains(domain))
        });
    }

    /// One warning for each family, with the line of its first name.
    pub(crate) fn warnings(&self) -> impl Iterator<Item = (u32, String)> {
        [(true, "IPv6"), (false, "IPv4")].into_iter().filter_map(|(is_ipv4, other)| {
            let names = self.names.iter().filter_map(|(name, first)| Some((first.filter(|it| it.1 == is_ipv4)?.0, name)));
            let names = sort::set(names);
            let shown = Vec::from_iter(names.iter().take(SHOWN_MAX).map(|(_, name)| format!("`{name}`")));
            let count = if names.len() > SHOWN_MAX { format!("{} names such as ", names.len()) } else { String::new() };
            let message = format!(
                "{count}{}: a host hides the public {other} address of its name, which dnsmasq has passed on until now. If \
                 devices need that address, add it as a second host",
                shown.join(", ")
            );
            Some((names.first()?.0, message))
        })
    }
}
