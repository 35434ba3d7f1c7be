//! The names in a hosts file with their addresses, for comparing two files and asking a resolver.

use std::collections::BTreeSet;
use std::net::IpAddr;

use imbl::ordmap::DiffItem;

use super::Projection;
use super::name_index::{FromEnd, NameIndex};
use crate::name::Hostname;

/// The hostnames and aliases of the enabled hosts of a projection. A clone costs one pointer.
#[derive(Clone, Debug, Default)]
pub struct Names(NameIndex);

impl Names {
    /// The names of this projection.
    #[must_use]
    pub fn of(projection: &Projection) -> Self {
        Self(projection.by_name.clone())
    }

    /// Whether one is a clone of the other. Equal names of two projections need not be.
    #[must_use]
    pub fn is_clone_of(&self, other: &Self) -> bool {
        self.0.0.ptr_eq(&other.0.0)
    }

    /// The addresses of a name.
    #[must_use]
    pub fn addresses(&self, name: &Hostname) -> BTreeSet<IpAddr> {
        let enabled = self.0.at(name).filter(|host| host.enabled);
        enabled
            .filter_map(|host| Some(host.address()?.ip()))
            .collect()
    }

    /// The names that have gained or lost an address since `before`, once for each such address in a row. The cost is
    /// that of the changes, unless one of the projections was restored from rows.
    pub fn changed_since<'a>(&'a self, before: &'a Self) -> impl Iterator<Item = &'a Hostname> {
        before.0.0.diff(&self.0.0).filter_map(|item| {
            let ((FromEnd(name), _), is_changed) = match item {
                DiffItem::Add(key, host) | DiffItem::Remove(key, host) => (key, host.enabled),
                DiffItem::Update { old, new } => (new.0, old.1.enabled != new.1.enabled),
            };
            is_changed.then_some(name)
        })
    }

    /// The hostname of the host that was changed last. Reads all names.
    #[must_use]
    pub fn newest(&self) -> Option<&Hostname> {
        let enabled = self.0.0.values().filter(|host| host.enabled);
        enabled
            .max_by_key(|host| host.version)
            .map(|host| &host.hostname)
    }
}
