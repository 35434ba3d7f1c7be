//! Orders the names of an export, so that its apply to an empty cluster gives the same reverse names.

use std::collections::{BTreeMap, BTreeSet};

use hosts::{Address, Host, RecordName};

use super::Names;
use crate::plan::reverse::{age, reverse_address};

/// The exported host that gives each address its reverse name.
pub(super) struct FirstHosts<'a>(BTreeMap<Address, &'a Host>);

impl<'a> FirstHosts<'a> {
    pub(super) fn among(rows: impl Iterator<Item = &'a Host>) -> Self {
        let mut first = BTreeMap::new();
        for row in rows {
            if let Some(address) = reverse_address(row) {
                let oldest = first.entry(address).or_insert(row);
                if age(row) < age(oldest) {
                    *oldest = row;
                }
            }
        }
        Self(first)
    }

    /// How many rows of a section have their reverse name from the other section with hosts.
    pub(super) fn count_behind_other_section(&self, names: &Names<'_>) -> usize {
        let is_behind = |row: &Host| {
            self.of(row)
                .is_some_and(|first| first.failover().is_some() != row.failover().is_some())
        };
        names
            .values()
            .flatten()
            .filter(|row| is_behind(row))
            .count()
    }

    /// The oldest names first, but each after the reverse names of its addresses, unless those form a cycle.
    pub(super) fn order<'n>(
        &self,
        names: &'n Names<'a>,
    ) -> Vec<(&'n RecordName, &'n Vec<&'a Host>)> {
        let mut pending = Vec::from_iter(names);
        pending.sort_by_cached_key(|(_, rows)| rows.iter().map(|row| age(row)).min());
        pending.reverse();

        // A depth-first search: a name returns to the stack once, below the names that must precede it.
        let mut visited = BTreeSet::new();
        let mut placed = BTreeSet::new();
        let mut ordered = Vec::new();
        while let Some((name, rows)) = pending.pop() {
            if visited.insert(name) {
                pending.push((name, rows));
                let preceding = rows
                    .iter()
                    .filter_map(|row| names.get_key_value(&self.of(row)?.name()));
                pending.extend(preceding.filter(|(name, _)| !visited.contains(name)));
            } else if placed.insert(name) {
                ordered.push((name, rows));
            }
        }
        ordered
    }

    fn of(&self, row: &Host) -> Option<&'a Host> {
        self.0.get(&reverse_address(row)?).copied()
    }
}
