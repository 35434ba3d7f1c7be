//! What the journal of a migration keeps about a list.

use super::adguard::rows::RewritesStart;
use super::pihole::rows::{FirstRead, ListStart};
use serde::{Deserialize, Serialize};

/// The state before the sharing. Each kind of list has its own keys in the journal.
#[derive(Serialize, Deserialize, Default)]
pub(crate) struct Saved {
    /// Of Pi-hole; present while the node may share its list.
    #[serde(default)]
    pub(crate) list_start: Option<ListStart>,
    /// Of Pi-hole; it outlasts the sharing.
    #[serde(default)]
    pub(crate) first_read: Option<FirstRead>,
    /// As `list_start`, of AdGuard Home.
    #[serde(default)]
    pub(crate) rewrites_start: Option<RewritesStart>,
}

impl Saved {
    /// Whether the node may share the list, so that a reversal has rows to restore.
    pub(crate) const fn has_rows(&self) -> bool {
        self.list_start.is_some() || self.rewrites_start.is_some()
    }

    /// Leaves the rows to the user.
    pub(crate) fn forget_rows(&mut self) {
        self.list_start = None;
        self.rewrites_start = None;
    }
}
