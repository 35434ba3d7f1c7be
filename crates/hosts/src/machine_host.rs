//! The hosts that `vip add` makes for the names of the machines (ADR 75).
//!
//! The user has not asked for them, so they yield to any other host with the same name and address.

use crate::host::HostFields;
use crate::value::Tag;

/// The start of the tag that names the node whose address a host follows.
pub const NODE_TAG_PREFIX: &str = "address-of-node:";

impl HostFields {
    /// Whether commands move this host with its node. A reservation or a file of `apply` fixes its address.
    pub fn follows_node(&self) -> bool {
        self.tags.iter().any(is_node_tag) && self.mac.is_none() && self.applied_by().is_none()
    }

    /// Whether this host has nothing but what `vip add` gave it.
    pub fn is_automatic(&self) -> bool {
        if self.is_record() || !matches!(self.tags.as_slice(), [tag] if is_node_tag(tag)) {
            return false;
        }
        let unedited = Self {
            tags: self.tags.clone(),
            ..Self::new(self.data.clone(), self.hostname.clone())
        };
        *self == unedited
    }
}

fn is_node_tag(tag: &Tag) -> bool {
    tag.as_str().starts_with(NODE_TAG_PREFIX)
}
