//! Finds the names to which `address=` gives only an IPv6 address, in a domain that dnsmasq forwards.
//!
//! dnsmasq asks its upstream server for the IPv4 address of such a name, and a host has no public answers.
//! `import` cannot ask the resolver of its file, and warns instead.

use hosts::{has_public_top_level, sort};
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use super::canonical;
use crate::readers::limits::LEFT_OUT_MAX;

/// The names so far, and the domains that dnsmasq does not forward; the first [`LEFT_OUT_MAX`] of each.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct OneFamily {
    /// The first line of each name; `None` if the name has an IPv4 address.
    names: BTreeMap<String, Option<u32>>,
    local: BTreeSet<String>,
}

/// The names that one warning lists.
const SHOWN_MAX: usize = 3;

impl OneFamily {
    pub(super) fn add(&mut self, line: u32, name: &str, address: &str) {
        let name = canonical(name);
        let is_public = has_public_top_level(&name);
        // A block list is meant to hide the name.
        let address = address
            .parse::<IpAddr>()
            .ok()
            .filter(|ip| !ip.is_unspecified() && !ip.is_loopback());
        if let Some(address) = address.filter(|_| is_public && self.names.len() < LEFT_OUT_MAX) {
            let first = self.names.entry(name).or_insert(Some(line));
            if address.is_ipv4() {
                *first = None;
            }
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

    /// One warning for all names, with the line of the first.
    pub fn warning(&self) -> Option<(u32, String)> {
        let names = sort::set(
            self.names
                .iter()
                .filter_map(|(name, line)| Some(((*line)?, name))),
        );
        let shown = Vec::from_iter(
            names
                .iter()
                .take(SHOWN_MAX)
                .map(|(_, name)| format!("`{name}`")),
        );
        let count = if names.len() > SHOWN_MAX {
            format!("{} names such as ", names.len())
        } else {
            String::new()
        };
        let message = format!(
            "{count}{}: a host hides the public IPv4 address of its name, which dnsmasq has passed on until now. If \
             devices need that address, add it as a second host",
            shown.join(", ")
        );
        Some((names.first()?.0, message))
    }
}
