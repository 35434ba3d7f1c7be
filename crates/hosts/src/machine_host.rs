//! The hosts that `vip add` makes for the names of the machines (ADR 75).
//!
//! The user has not asked for them, so they yield a name to any other host with that name and their address.

use crate::home::Home;
use crate::host::HostFields;
use crate::value::{Aliases, Hostname, Tag};

impl HostFields {
    /// Whether this host has the tag of a node.
    pub fn is_of_node(&self) -> bool {
        self.tags.iter().any(is_node_tag)
    }

    /// Whether commands move this host with its node. A reservation or a file of `apply` fixes its address.
    pub fn moves_with_node(&self) -> bool {
        self.is_of_node() && self.mac.is_none() && self.applied_by().is_none()
    }

    /// Whether this host has nothing but what `vip add` gave it.
    pub fn is_automatic(&self) -> bool {
        if self.is_record() || !matches!(self.tags.as_slice(), [tag] if is_node_tag(tag)) {
            return false;
        }
        let label = self.hostname.first_label();
        if self.names().any(|name| name.first_label() != label) {
            return false;
        }
        let unedited = Self {
            aliases: self.aliases.clone(),
            tags: self.tags.clone(),
            ..Self::new(self.data.clone(), self.hostname.clone())
        };
        *self == unedited
    }

    /// This host without the names that are taken; `None` if no name is left.
    pub fn without_names(&self, is_taken: &dyn Fn(&Hostname) -> bool) -> Option<Self> {
        let mut kept = self.names().filter(|name| !is_taken(name)).cloned();
        Some(Self {
            hostname: kept.next()?,
            aliases: Aliases::new(kept.collect()).expect("the list has not grown"),
            ..self.clone()
        })
    }
}

fn is_node_tag(tag: &Tag) -> bool {
    matches!(tag.home(), Some(Home::Machine(_)))
}
