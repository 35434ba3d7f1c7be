//! Decides which names of the cluster go to a follower with equal entries, and reports the entries whose names stay.
//!
//! An orphan is a row that has lost its resolver, and that no change has touched since. Every plan adopts equal orphans.
//! Other rows live in the cluster on purpose, so they need a request, or an entry that is typed later (ADR 90).

use std::collections::{BTreeMap, BTreeSet};

use findings::faults::following::RepeatedEntry;
use hosts::{Home, Host, HostEdit, HostFields, HostId, Hostname, Origin, Projection, RecordSet};

use crate::claims::rows_of;
use crate::entries::{Entries, Entry};
use crate::last_edit::LastEdits;
use crate::plan::{Follower, Memory};
use crate::sightings::Sightings;
use crate::split::{Part, split};
use crate::targets::{has_local_target, is_cname_of};

/// The next [`Memory::orphaned_at`].
pub(crate) fn orphaned_at(hosts: &Projection, memory: &Memory) -> BTreeSet<u64> {
    let mut revisions = BTreeSet::new();
    for row in hosts.hosts().chain(hosts.records()) {
        let revision = row.version.get();
        if memory.orphaned_at.contains(&revision) || hosts.is_orphan(row) {
            revisions.insert(revision);
        }
    }
    revisions
}

/// The entries of one follower, beside the rows of the cluster.
pub(crate) struct Adoption<'a> {
    entries: &'a Entries,
    hosts: &'a Projection,
    follower: Follower<'a>,
    own: BTreeSet<HostId>,
    orphaned_at: BTreeSet<u64>,
    by_set: BTreeMap<RecordSet, Vec<&'a HostFields>>,
}

/// What one plan adopts.
pub(crate) struct Adopted<'a> {
    /// The rows whose names are all adopted.
    pub(crate) rows: Vec<&'a Host>,
    /// Edits that divide rows into the adopted names and the others. They change no answer, and no owner.
    pub(crate) splits: Vec<HostEdit>,
    /// Whether those rows are orphans. Both parts must stay what they were, so one change has only one kind.
    pub(crate) splits_orphans: bool,
}

impl<'a> Adoption<'a> {
    pub(crate) fn new(
        entries: &'a Entries,
        hosts: &'a Projection,
        own: &[&Host],
        follower: Follower<'a>,
        orphaned_at: &BTreeSet<u64>,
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
            follower,
            own: own.iter().map(|row| row.id).collect(),
            orphaned_at: orphaned_at.clone(),
            by_set,
        }
    }

    /// The equal orphans, and the names of typed entries; if that `is_requested`, all equal names without another writer.
    pub(crate) fn select(&self, is_requested: bool, last: &LastEdits<'a>) -> Adopted<'a> {
        let mut taken = BTreeMap::<HostId, Part<'_>>::new();
        let mut take = |row: &'a Host, name: &Hostname| {
            let (_, names) = taken.entry(row.id).or_insert((row, BTreeSet::new()));
            names.insert(name.clone());
        };
        for set in self.by_set.keys() {
            let rows = self.adoptable(set);
            let is_wanted = is_requested || last.adopted.contains(set);
            if is_wanted || rows.iter().all(|row| self.is_orphan(row)) {
                for row in rows {
                    take(row, &set.name.hostname);
                }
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
        let (whole, mut parts): (Vec<_>, Vec<_>) = taken.into_values().partition(is_whole);
        let splits_orphans = parts.iter().any(|(row, _)| self.is_orphan(row));
        parts.retain(|(row, _)| self.is_orphan(row) == splits_orphans);
        Adopted {
            rows: whole.into_iter().map(|(row, _)| row).collect(),
            splits: split(&parts, self.hosts, self.follower.owner),
            splits_orphans,
        }
    }

    /// Those of the `shared` sets whose entries are dead: one for each entry.
    pub(crate) fn repeated(
        &self,
        shared: &[(RecordSet, &Entry)],
        seen: &Sightings,
    ) -> Vec<RepeatedEntry> {
        let mut repeated = Vec::new();
        let mut reported = None;
        for (set, entry) in shared {
            let mut rows = rows_of(self.hosts, set).into_iter();
            let is_equal =
                |row: &Host| row.data == entry.fields.data || is_cname_of(row, &entry.fields);
            let is_dead = rows.any(|row| is_equal(row) && self.is_dead(entry, row, seen));
            if is_dead && reported.replace(entry) != Some(entry) {
                repeated.push(RepeatedEntry {
                    name: set.name.to_string(),
                    place: entry.place.clone(),
                    is_adoptable: !self.adoptable(set).is_empty(),
                });
            }
        }
        repeated
    }

    /// Whether a user should know that `row` outlasts the equal `entry`.
    fn is_dead(&self, entry: &Entry, row: &Host, seen: &Sightings) -> bool {
        // Equal files are normal, and so is the name of a machine in its own files.
        if matches!(row.home(), Home::Resolver(_) | Home::Machine(_)) {
            return false;
        }
        // In these cases the resolver needs its entry.
        let is_of_other_site = row.site().is_some() && row.site() != self.follower.site;
        if is_of_other_site || !self.has_local_target(&entry.fields) {
            return false;
        }
        // `migrate` leaves some static leases in the resolver, and their edits still reach the host (ADR 60).
        let is_lease = entry.fields.mac.is_some() && row.mac == entry.fields.mac;
        let is_left = || !seen.has_given_up(&entry.fields) && self.is_migrated_from_here(row);
        !(is_lease && (self.has_further_names(row) || is_left()))
    }

    /// Whether a migration has last changed `row`, and has not taken it from another resolver.
    fn is_migrated_from_here(&self, row: &Host) -> bool {
        if self.hosts.origin_at(row.version) != Some(Origin::Migration) {
            return false;
        }
        let changes = self.hosts.history().rev();
        let mut earlier = changes.filter_map(|change| change.difference(row.id)?.before.as_deref());
        let last_followed = earlier.find(|old| old.followed_from().is_some());
        last_followed.is_none_or(|old| old.is_owned_by(self.follower.owner))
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

    /// Whether an entry says all about this name that `row` does, apart from its tags and its comment.
    fn can_replace(&self, row: &Host, set: &RecordSet) -> bool {
        if row.home() != Home::Cluster {
            return false;
        }
        if row.mac.is_some() {
            // A further name of a migrated static lease is a CNAME, which must move with its host.
            let stays_whole = !self.is_orphan(row) && self.has_further_names(row);
            if stays_whole || !self.has_lease(row) {
                return false;
            }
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
            as_entry == **entry && self.has_local_target(entry)
        })
    }

    fn has_lease(&self, row: &Host) -> bool {
        let first = row.record_sets().take(1);
        let mut entries = first.filter_map(|set| self.by_set.get(&set)).flatten();
        entries.any(|entry| entry.reservation() == row.reservation())
    }

    fn has_further_names(&self, row: &Host) -> bool {
        row.record_sets().any(|set| !self.by_set.contains_key(&set))
    }

    fn has_local_target(&self, entry: &HostFields) -> bool {
        has_local_target(entry, self.entries, self.hosts, &self.own)
    }

    fn is_orphan(&self, row: &Host) -> bool {
        self.orphaned_at.contains(&row.version.get())
    }
}
