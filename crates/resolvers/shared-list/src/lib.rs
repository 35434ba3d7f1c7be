//! Merges a resolver's own list of names with the hosts of the cluster, in both directions (ADR 81).
//!
//! ```text
//! list ── Merge::read ──► queue of edits ── plan ──► one change ── listed ──► Merge::next ──► list
//! ```
//!
//! Nothing here knows a resolver, or reads a clock or a file. An adapter parses, spells and hides rows, and decides when
//! to read and how to write. `merge` takes values as opaque texts; `plan` knows hosts and records.
#![forbid(unsafe_code)]

pub mod complete;
mod flattened;
mod host_edits;
mod lease_rows;
mod merge;
mod plan;
mod record_edits;
mod restore;
mod series;
mod short_names;
mod steps;
#[cfg(test)]
mod tests;
mod waiting;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};

pub use lease_rows::keeping_rows;
pub use merge::{Edit, Merge, Verb};
pub use plan::{Plan, Refusal, is_in_cluster, listed, plan, resumed};
pub use restore::{Undoing, restorable};
pub use series::Series;
pub use steps::{Step, steps};

/// The most entries of a shared list. Pi-hole's API takes 64 KB of settings, so a longer list would break sync tools.
pub const ENTRIES_MAX: usize = 1000;

/// A name with one of its answers, both in canonical form. It is displayed as a line of a hosts file.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Entry {
    pub name: String,
    pub value: String,
}

impl Entry {
    /// Whether its value is a name.
    pub fn is_cname(&self) -> bool {
        self.value.parse::<std::net::IpAddr>().is_err()
    }
}

impl fmt::Display for Entry {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{} {}", self.value, self.name)
    }
}

/// A set of entries.
pub type Entries = BTreeSet<Entry>;

/// A row that says from which write a list descends. Backups and sync tools copy it with the list.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Marker {
    pub cluster: String,
    /// Unique to one write. A revision would be equal on all resolvers.
    pub token: String,
}

/// The content of a list, without its order and spelling.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct List {
    pub entries: Entries,
    pub markers: BTreeSet<Marker>,
}

/// A list as an adapter has read it.
#[derive(Clone, Debug, Default)]
pub struct Reading {
    pub list: List,
    /// The entries that a user may have added since a node wrote the list. All, if their order means nothing.
    pub maybe_new: Entries,
    /// For each further name in a row, the first name of that row.
    pub first_names: BTreeMap<Entry, String>,
    /// The place of each entry in the list. Empty if their order means nothing.
    pub positions: BTreeMap<Entry, usize>,
    /// The names that the resolver sends upstream, also below a wildcard.
    pub exceptions: BTreeSet<String>,
    /// The entries that are in several rows of a [`complete`] list.
    pub repeated: Entries,
    /// A digest of the resolver's other entries that a backup of the list also has. A change of it renews the marker.
    pub other_entries: String,
}
