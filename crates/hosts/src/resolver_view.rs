//! What one resolver gets from its node: the hosts of the cluster, apart from what its own entries decide (ADR 79).
//!
//! A followed resolver gets none of its own rows, no followed record set that its files have, too, and none that was typed there. A resolver with a
//! shared list gets the edits of that list before the cluster has them. So both answer their own settings, also without a
//! quorum. A view is never stored, and is part of no digest.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::failover::Site;
use crate::host::{Host, HostFields, HostId};
use crate::owner::{Owner, RecordSet};
use crate::projection::{Lookup, Projection};
use crate::record::{RecordName, RecordType};
use crate::value::{Aliases, Hostname, Revision, Timestamp};

/// What a resolver has by itself. The default is nothing, and a clone costs two pointers.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ResolverEntries {
    /// `None` unless the cluster follows its entries.
    pub followed: Option<Arc<FollowedEntries>>,
    pub waiting: Arc<WaitingEdits>,
}

/// The entries in the files of a followed resolver.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FollowedEntries {
    /// The owner of its rows in the cluster.
    pub owner: Owner,
    /// All entries, also those that the cluster does not take; one with a MAC is a static lease. `None` until the first
    /// reading: its rows in the cluster stand for them.
    pub rows: Option<Vec<HostFields>>,
    /// The names that were typed there, and that still have other data in the cluster.
    pub edited: BTreeSet<RecordSet>,
}

/// The edits of a shared list that the cluster will accept, but does not have yet. Each row has one name.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct WaitingEdits {
    pub deleted: Vec<HostFields>,
    pub added: Vec<HostFields>,
}

/// The part of a view that the resolver answers from its own files.
#[derive(PartialEq, Eq, Debug)]
pub(crate) struct OwnPart {
    /// The view with these entries.
    complete: Projection,
    /// Their names, and the reverse names of their addresses.
    names: BTreeSet<RecordName>,
}

impl ResolverEntries {
    /// Whether the resolver gets the hosts of the cluster as they are.
    pub fn is_empty(&self) -> bool {
        self.followed.is_none() && self.waiting.deleted.is_empty() && self.waiting.added.is_empty()
    }

    /// Whether the files of a followed resolver have been read, or it is not followed.
    pub fn is_read(&self) -> bool {
        self.followed.iter().all(|entries| entries.rows.is_some())
    }

    /// The names in the files of a followed resolver; for a wildcard, its domain.
    pub fn followed_names(&self) -> impl Iterator<Item = &Hostname> {
        let rows = self.followed.iter().flat_map(|entries| &entries.rows);
        rows.flatten().flat_map(HostFields::names)
    }
}

impl Projection {
    /// What a node of `site` publishes for a resolver with these entries; without any, [`Self::visible`]. For a followed
    /// resolver, it reads all rows.
    #[must_use]
    pub fn for_resolver(&self, site: Option<&Site>, entries: &ResolverEntries) -> Self {
        self.visible(site).beside(entries)
    }

    /// As [`Self::for_resolver`], with the hosts of all sites and failover lists.
    #[must_use]
    pub fn beside(mut self, entries: &ResolverEntries) -> Self {
        self = self.without_localhost();
        for row in &entries.waiting.deleted {
            self.remove_entry(row);
        }
        self = self.with_rows(&entries.waiting.added);

        if let Some(followed) = &entries.followed {
            let own_rows = followed.rows_or_those_in(&self);
            self.leave_out(followed, &own_rows);
            let own_part = OwnPart::new(&self, own_rows);
            self.set_own_part(own_part);
        }
        self
    }

    /// This view with those `rows` that it lacks, each with one name. They are the last lines of their addresses.
    #[must_use]
    pub fn with_rows(mut self, rows: &[HostFields]) -> Self {
        let created = self.last_stamp();
        for row in rows {
            if !self.has_entry(row) {
                self.add_entry(row.clone(), created);
            }
        }
        self
    }

    /// This view without the `listed` rows, each with one name, which the resolver has in its shared list. The first name of
    /// an address stays if the address keeps another name, which would otherwise become its reverse name.
    #[must_use]
    pub fn without_listed(mut self, listed: &[HostFields]) -> Self {
        let mut unlisted = self.clone();
        for row in listed {
            unlisted.remove_entry(row);
        }

        for row in listed {
            let guards_reverse_name = row.address().is_some_and(|address| {
                unlisted.reverse(address).is_some() && self.reverse(address) == Some(&row.hostname)
            });
            if !guards_reverse_name {
                self.remove_entry(row);
            }
        }
        self
    }

    /// The rows for the zones that the resolver of `owner` transfers. Of its own names, they have only those that a CNAME
    /// of the zones leads to, because Unbound follows no CNAME into its local data.
    #[must_use]
    pub fn for_zones_of(mut self, owner: &Owner) -> Self {
        let targets = self.cname_targets(owner);
        let all = self.by_id().clone();
        for row in all.values().filter(|row| row.is_owned_by(owner)) {
            self.keep_sets(row, |set| targets.contains(&set.name));
        }
        self
    }

    /// The names and wildcards on the chains that begin at a CNAME of another writer than `owner`. The chain of its own
    /// wildcard counts, too: Unbound looks up the target of a redirected zone.
    fn cname_targets(&self, owner: &Owner) -> BTreeSet<RecordName> {
        let is_cname = |row: &&Arc<Host>| row.enabled && row.data.kind() == RecordType::CNAME;
        let mut cnames = Vec::from_iter(self.records().filter(is_cname));
        cnames.retain(|row| !row.is_owned_by(owner) || row.data.is_wildcard());

        let mut targets = BTreeSet::new();
        while let Some(cname) = cnames.pop() {
            let Some(target) = cname.cname_target() else {
                continue;
            };
            let (name, rows) = match self.lookup(target.as_str()) {
                Lookup::Rows(rows) => (Some(target.into()), rows),
                Lookup::Wildcard(rows) => (rows.first().map(|row| row.name()), rows),
                Lookup::Empty | Lookup::Absent => continue,
            };
            if name.is_some_and(|name| targets.insert(name)) {
                cnames.extend(rows.into_iter().filter(is_cname));
            }
        }
        targets
    }

    /// All that the resolver of this view answers: the view, and its own entries for the other record sets. A CNAME finds
    /// its target here.
    pub fn with_own_entries(&self) -> &Self {
        self.own_part().map_or(self, |own| &own.complete)
    }

    /// Whether the resolver of this view answers `name` from its own files.
    pub fn leaves_to_resolver(&self, name: &RecordName) -> bool {
        self.own_part().is_some_and(|own| own.names.contains(name))
    }

    /// The hosts for the DHCP server with these entries. Its own rows reserve nothing, and neither does a followed row with
    /// the MAC or the address of one of its static leases. A reservation has no name, so names do not count.
    #[must_use]
    pub fn reserving_for(&self, entries: &ResolverEntries) -> Self {
        let mut hosts = self.clone();
        let Some(followed) = &entries.followed else {
            return hosts;
        };
        let own_rows = followed.rows.iter().flatten();
        let (macs, addresses): (BTreeSet<_>, BTreeSet<_>) =
            own_rows.filter_map(HostFields::reservation).unzip();

        for row in self.by_id().values() {
            let Some((mac, address)) = row.reservation() else {
                continue;
            };
            let has_own_lease = macs.contains(&mac) || addresses.contains(&address);
            if row.is_owned_by(&followed.owner) || (has_own_lease && row.followed_from().is_some())
            {
                let mut unreserved = Host::clone(row);
                unreserved.fields.mac = None;
                hosts.remove(row);
                hosts.insert(Arc::new(unreserved));
            }
        }
        hosts
    }

    /// Removes the rows of the `followed` resolver, the sets of `own_rows` from the other followed rows, and the edited ones
    /// from all rows.
    fn leave_out(&mut self, followed: &FollowedEntries, own_rows: &[HostFields]) {
        let own_sets = BTreeSet::from_iter(own_rows.iter().flat_map(HostFields::record_sets));
        let all = self.by_id().clone();
        for row in all.values() {
            // A row that another resolver inherits is never absent.
            if row.is_owned_by(&followed.owner) && row.also_in().next().is_none() {
                self.remove(row);
            } else if row.followed_from().is_some() {
                self.keep_sets(row, |set| !own_sets.contains(set));
            } else if !followed.edited.is_empty() && row.site().is_none() {
                self.keep_sets(row, |set| !followed.edited.contains(set));
            }
        }
    }

    fn holder(&self, data_of: &HostFields, name: &Hostname) -> Option<Arc<Host>> {
        self.host(self.owner_of(&data_of.data, name)?).cloned()
    }

    fn has_entry(&self, entry: &HostFields) -> bool {
        let holder = self.holder(entry, &entry.hostname);
        holder.is_some_and(|row| row.enabled)
    }

    /// Takes the names of `entry` from the rows that have them with its data.
    fn remove_entry(&mut self, entry: &HostFields) {
        for name in entry.names() {
            if let Some(row) = self.holder(entry, name) {
                self.keep_sets(&row, |set| set.name.hostname != *name);
            }
        }
    }

    /// Adds a row. A disabled or an earlier row may have one of its names with the same data.
    fn add_entry(&mut self, fields: HostFields, created: Timestamp) {
        self.remove_entry(&fields);
        let added = HostId::from_u128(FIRST_ID)..HostId::from_u128(FIRST_ID + u128::from(u32::MAX));
        let last = self.by_id().range(added).next_back();
        let id = last.map_or(FIRST_ID, |(id, _)| id.as_u128() + 1);
        self.insert(Arc::new(Host {
            id: HostId::from_u128(id),
            fields,
            version: Revision::default(),
            created,
            updated: created,
        }));
    }

    /// Gives `row` only the names whose sets pass `keeps`, or removes it if none does.
    pub(crate) fn keep_sets(&mut self, row: &Host, keeps: impl Fn(&RecordSet) -> bool) {
        if row.record_sets().all(|set| keeps(&set)) {
            return;
        }
        self.remove(row);
        if let Some(fields) = with_sets(row, keeps) {
            self.insert(Arc::new(Host { fields, ..*row }));
        }
    }

    fn has_set(&self, set: &RecordSet) -> bool {
        let rows = self.stored_at(&set.name);
        let mut enabled = rows.iter().filter(|row| row.enabled);
        enabled.any(|row| row.record_sets().any(|other| other == *set))
    }
}

impl FollowedEntries {
    fn rows_or_those_in(&self, hosts: &Projection) -> Vec<HostFields> {
        if let Some(rows) = &self.rows {
            return rows.clone();
        }
        let all = hosts.by_id().values();
        let owned = all.filter(|row| row.is_owned_by(&self.owner));
        owned.map(|row| row.fields.clone()).collect()
    }
}

impl OwnPart {
    /// An entry for a set of `published` does not count: it contradicts the cluster, or repeats it.
    fn new(published: &Projection, own_rows: Vec<HostFields>) -> Self {
        let mut complete = published.clone();
        let mut names = BTreeSet::new();
        // The first of these rows has the reverse name of its address, as the resolver reads its own files first.
        let level = published.position().level;
        let created = level.map_or_else(Timestamp::default, |level| level.since);

        for row in own_rows {
            let Some(row) = with_sets(&row, |set| !published.has_set(set)) else {
                continue;
            };
            names.extend(row.record_sets().map(|set| set.name));
            if let Some(address) = row.address()
                && let Ok(reverse) = Hostname::stored(&address.reverse_name())
            {
                names.insert(reverse.into());
            }
            complete.add_entry(row, created);
        }
        Self { complete, names }
    }
}

/// `row` with only the names whose sets pass `keeps`; the first of them is its hostname.
fn with_sets(row: &HostFields, keeps: impl Fn(&RecordSet) -> bool) -> Option<HostFields> {
    let kept = row.record_sets().filter(keeps);
    let mut names = kept.map(|set| set.name.hostname);
    let hostname = names.next()?;
    let aliases = Aliases::new(names.collect()).expect("the list has not grown");
    Some(HostFields {
        hostname,
        aliases,
        ..row.clone()
    })
}

/// The ids of the rows that only a view has begin here, in the year 10889.
const FIRST_ID: u128 = u128::MAX << 64;
