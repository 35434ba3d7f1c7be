//! Decides which names of the cluster go to a follower: those that equal its entries, and those that were typed there.

use std::collections::{BTreeMap, BTreeSet};

use hosts::{Home, Host, HostEdit, HostFields, HostId, Hostname, Owner, Projection, RecordSet};

use crate::claims::rows_of;
use crate::entries::{Entries, Entry};
use crate::keys::mac_in;
use crate::last_edit::LastEdits;
use crate::split::{Part, split};
use crate::targets::{has_local_target, is_cname_of};

/// The entries of one follower, beside the rows of the cluster.
pub(crate) struct Adoption<'a> {
    entries: &'a Entries,
    hosts: &'a Projection,
    owner: &'a Owner,
    own: BTreeSet<HostId>,
    by_set: BTreeMap<RecordSet, Vec<&'a HostFields>>,
}

/// What one plan adopts.
pub(crate) struct Adopted<'a> {
    /// The rows whose names are all adopted.
    pub(crate) rows: Vec<&'a Host>,
    /// Edits that divide rows into the adopted names and the others. They change no answer, and no owner.
    pub(crate) splits: Vec<HostEdit>,
    /// Whether one of the divided rows awaits its entries.
    pub(crate) awaits_entries: bool,
}

impl<'a> Adoption<'a> {
    pub(crate) fn new(
        entries: &'a Entries,
        hosts: &'a Projection,
        own: &[&Host],
        owner: &'a Owner,
    ) -> Self {
        let mut by_set = BTreeMap::<_, Vec<_>>::new();
        for Entry { fields, .. } in &entries.rows {
            for set in fields.record_sets() {
                by_set.entry(set).or_default().push(fields);
            }
        }
        Self {
            entries,
            hosts,
            owner,
            own: own.iter().map(|row| row.id).collect(),
            by_set,
        }
    }

    /// The names of typed entries, and the equal names of the cluster apart from the `outdated` ones.
    pub(crate) fn select(
        &self,
        last: &LastEdits<'a>,
        outdated: &BTreeSet<&RecordSet>,
    ) -> Adopted<'a> {
        let mut taken = BTreeMap::<HostId, Part<'_>>::new();
        let mut take = |row: &'a Host, name: &Hostname| {
            let (_, names) = taken.entry(row.id).or_insert((row, BTreeSet::new()));
            names.insert(name.clone());
        };
        for set in self.by_set.keys().filter(|set| !outdated.contains(set)) {
            for row in self.adoptable(set) {
                take(row, &set.name.hostname);
            }
        }
        for typed in last.typed.iter().filter(|typed| !typed.stays_in_cluster) {
            for row in &typed.rows {
                let name = &typed.name.set.name.hostname;
                if row.names().any(|other| other == name) {
                    take(row, name);
                } else {
                    // The static lease of the same device gets a new name.
                    row.names().for_each(|old| take(row, old));
                }
            }
        }

        let is_whole = |(row, names): &Part<'_>| row.names().all(|name| names.contains(name));
        let (whole, parts): (Vec<_>, Vec<_>) = taken.into_values().partition(is_whole);
        Adopted {
            rows: whole.into_iter().map(|(row, _)| row).collect(),
            splits: split(&parts, self.hosts, self.owner),
            awaits_entries: parts.iter().any(|(row, _)| self.hosts.awaits_entry(row)),
        }
    }

    /// The rows of `set` without an owner and a site, if the entries can take the place of all of them. Otherwise none.
    fn adoptable(&self, set: &RecordSet) -> Vec<&'a Host> {
        let mut rows = rows_of(self.hosts, set);
        rows.retain(|row| !self.own.contains(&row.id) && row.site().is_none());
        if !rows.iter().all(|row| self.can_replace(row, set)) {
            rows.clear();
        }
        rows
    }

    /// A name that is typed in another resolver is on its way there.
    fn can_replace(&self, row: &Host, set: &RecordSet) -> bool {
        let is_free = row.also_in().next().is_none() || row.is_also_in(self.owner);
        let mut entries = self.by_set.get(set).into_iter().flatten();
        row.home() == Home::Cluster
            && is_free
            && self.has_all_of(row, set)
            && entries.all(|entry| has_local_target(entry, self.entries, self.hosts, &self.own))
    }

    /// Whether an entry says all about this name that `row` does, apart from its tags and its comment.
    pub(crate) fn has_all_of(&self, row: &Host, set: &RecordSet) -> bool {
        if mac_in(set, row).is_some() && !self.has_lease(row) {
            return false;
        }
        self.by_set.get(set).into_iter().flatten().any(|entry| {
            let data = if is_cname_of(row, entry) {
                &entry.data
            } else {
                &row.data
            };
            let as_entry = HostFields {
                data: data.clone(),
                hostname: entry.hostname.clone(),
                aliases: entry.aliases.clone(),
                tags: entry.tags.clone(),
                comment: None,
                mac: entry.mac,
                ..row.fields.clone()
            };
            as_entry == **entry
        })
    }

    fn has_lease(&self, row: &Host) -> bool {
        let first = row.record_sets().take(1);
        let mut entries = first.filter_map(|set| self.by_set.get(&set)).flatten();
        entries.any(|entry| entry.reservation() == row.reservation())
    }
}
