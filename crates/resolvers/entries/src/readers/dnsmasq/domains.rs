//! The settings `domain` of dnsmasq.

use std::collections::BTreeSet;
use std::sync::Arc;

use dnsmasq::{Domain, DomainMap, Scope};
use hosts::Address;

use super::{Setting, canonical};

/// The domains that complete the names of devices.
#[derive(Default)]
pub(crate) struct Domains {
    by_address: DomainMap<Arc<str>>,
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
            domains.by_address.add(canonical(name).into(), scope);
        }
        domains
    }

    /// The domain of an address.
    pub(crate) fn of(&self, address: &str) -> Option<&str> {
        let address = Address::new(address.parse().ok()?);
        self.by_address.of(address).map(Arc::as_ref)
    }

    /// The domain of a name without an address.
    pub(super) fn general(&self) -> Option<&str> {
        self.by_address.general().map(Arc::as_ref)
    }

    pub(super) fn contains(&self, name: &str) -> bool {
        self.all.contains(&canonical(name))
    }
}

/// Whether a setting limits its domain by something else than addresses.
pub(super) fn is_of_interface(setting: &Setting<'_>) -> bool {
    Domain::parse(&setting.value).is_some_and(|domain| domain.scope == Scope::Interface)
}
