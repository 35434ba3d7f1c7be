//! Rows of an import that have the id of an existing host, and so update it, whatever its address and names are now.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::conflicts::Conflicts;

use crate::change::{Holder, ImportRow};
use crate::host::{Host, HostFields, HostId};
use crate::projection::Projection;
use crate::record::Data;
use crate::value::Hostname;

/// The rows with the id of an existing host, by their index.
#[derive(Default)]
pub(super) struct KnownIds<'a> {
    /// The host of each row.
    pub(super) updates: BTreeMap<usize, &'a Arc<Host>>,
    /// Rows that change nothing: repetitions of an earlier row, and those that [`Self::remove_conflicting`] removed.
    without_effect: BTreeSet<usize>,
    /// The hosts in `updates`.
    pub(super) hosts: BTreeSet<HostId>,
}

impl<'a> KnownIds<'a> {
    /// Finds the known ids. `fields` are the normalised fields of the rows.
    pub(super) fn find(
        hosts: &'a Projection,
        rows: &[ImportRow],
        fields: &[HostFields],
        conflicts: &mut Conflicts,
    ) -> Self {
        let mut known = Self::default();
        let mut first_rows = BTreeMap::new();
        for (index, (row, fields)) in rows.iter().zip(fields).enumerate() {
            let host = row.id.and_then(|id| hosts.host(id));
            let Some(host) = host.filter(|host| !host.is_record()) else {
                continue;
            };
            let &mut (first, first_fields) = first_rows.entry(host.id).or_insert((index, fields));
            if first == index {
                known.updates.insert(index, host);
                known.hosts.insert(host.id);
                continue;
            }
            known.without_effect.insert(index);
            if fields != first_fields {
                conflicts.note(
                    index,
                    fields,
                    &fields.hostname,
                    Holder::RowWithId(first + 1),
                );
            }
        }
        known
    }

    /// Removes the rows that need a name of another host or of an earlier row, and returns them with their hosts. A host
    /// whose row is removed keeps its names, so rows that need those are removed, too.
    pub(super) fn remove_conflicting(
        &mut self,
        hosts: &Projection,
        fields: &[HostFields],
    ) -> Vec<(usize, &'a Arc<Host>)> {
        // The first row that needs a name. Later ones are removed.
        let mut needed: BTreeMap<(&Data, &Hostname), usize> = BTreeMap::new();
        let mut conflicting = Vec::new();
        for &index in self.updates.keys() {
            let Some(row) = fields.get(index) else {
                continue;
            };
            for name in row.names() {
                let first = *needed.entry((&row.data, name)).or_insert(index);
                let owner = hosts.owner_of(&row.data, name);
                if first != index || owner.is_some_and(|owner| !self.hosts.contains(&owner)) {
                    conflicting.push(index);
                }
            }
        }
        let mut removed = Vec::new();
        while let Some(index) = conflicting.pop() {
            let Some(host) = self.updates.remove(&index) else {
                continue;
            };
            self.hosts.remove(&host.id);
            self.without_effect.insert(index);
            removed.push((index, host));
            let kept = host
                .names()
                .filter_map(|name| needed.get(&(&host.data, name)));
            conflicting.extend(kept.filter(|other| **other != index));
        }
        removed
    }

    /// Whether the row has the id of an existing host.
    pub(super) fn contains(&self, index: usize) -> bool {
        self.updates.contains_key(&index) || self.without_effect.contains(&index)
    }
}
