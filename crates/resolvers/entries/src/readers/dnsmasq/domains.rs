//! The settings `domain` of dnsmasq.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use dnsmasq::{Domain, Scope};

use super::{Setting, canonical};

/// The domains that complete the names of devices.
#[derive(Default)]
pub(crate) struct Domains {
    pub(super) default: Option<String>,
    /// Domains of address ranges, by the first address.
    ranges: BTreeMap<IpAddr, (IpAddr, String)>,
    all: BTreeSet<String>,
}

impl Domains {
    pub(crate) fn new<'a>(settings: impl Iterator<Item = Setting<'a>>) -> Self {
        let mut domains = Self::default();
        for setting in settings {
            let Some(Domain { name, scope }) = Domain::parse(&setting.value) else {
                continue;
            };
            // `#` stands for the domain of the machine.
            if name == "#" {
                continue;
            }
            domains.all.insert(canonical(name));
            match scope {
                Scope::All => domains.default = Some(canonical(name)),
                Scope::Range(first, last) => {
                    domains
                        .ranges
                        .insert(first.ip(), (last.ip(), canonical(name)));
                }
                Scope::Interface => {}
            }
        }
        domains
    }

    /// The domain of an address.
    pub(crate) fn of(&self, address: &str) -> Option<&str> {
        let address: IpAddr = address.parse().ok()?;
        let before = self.ranges.range(..=address).next_back();
        let range = before.filter(|(_, (to, _))| address <= *to);
        range
            .map(|(_, (_, domain))| domain)
            .or(self.default.as_ref())
            .map(String::as_str)
    }

    pub(super) fn contains(&self, name: &str) -> bool {
        self.all.contains(&canonical(name))
    }
}

/// Whether a setting limits its domain by something else than addresses.
pub(super) fn is_of_interface(setting: &Setting<'_>) -> bool {
    Domain::parse(&setting.value).is_some_and(|domain| domain.scope == Scope::Interface)
}
