//! Decides which names and MACs of its entries a follower may write. A record set has one writer, the first.

use std::collections::{BTreeMap, BTreeSet};

use findings::faults::following::{SkipReason, SkippedEntry};
use hosts::{Data, Host, HostFields, HostId, Projection, RecordSet};

use crate::entries::{Entries, Entry};
use crate::keys::keys;
use crate::plan::Follower;
use crate::targets::{has_local_target, is_cname_of};

/// The entries, reduced to what the follower may write.
#[derive(Default)]
pub(crate) struct Claims {
    pub(crate) rows: Vec<Entry>,
    pub(crate) skipped: Vec<SkippedEntry>,
    /// The keys of the names that the cluster does not take.
    pub(crate) refused: BTreeSet<String>,
}

/// The cluster, as one follower sees it.
struct Context<'a> {
    entries: &'a Entries,
    hosts: &'a Projection,
    follower: Follower<'a>,
    own: BTreeSet<HostId>,
    /// The data that the entries give each set.
    wanted: BTreeMap<RecordSet, BTreeSet<&'a Data>>,
}

/// What becomes of one name of an entry.
enum Claim {
    Granted,
    /// Another writer has the same data.
    Shared,
    Skipped(SkipReason),
}

impl Claims {
    /// `own` are the rows that the follower may change.
    pub(crate) fn decide(
        entries: &Entries,
        hosts: &Projection,
        own: &[&Host],
        follower: Follower<'_>,
    ) -> Self {
        let context = Context {
            entries,
            hosts,
            follower,
            own: own.iter().map(|row| row.id).collect(),
            wanted: data_by_set(entries.rows.iter().map(|entry| &entry.fields)),
        };

        let mut claims = Self::default();
        let leases = context.other_leases();
        for entry in &entries.rows {
            claims.add(entry, &context, &leases);
        }
        claims
    }

    fn add(&mut self, entry: &Entry, context: &Context<'_>, leases: &[&Host]) {
        let mut granted = BTreeSet::new();
        let mut first_skipped = None;
        for (set, key) in entry.fields.record_sets().zip(keys(&entry.fields)) {
            match context.claim(&set, &entry.fields) {
                Claim::Granted => {
                    granted.insert(set.name.hostname);
                }
                Claim::Shared => {}
                Claim::Skipped(reason) => {
                    self.refused.insert(key);
                    first_skipped.get_or_insert((set.name, reason));
                }
            }
        }
        let mut row = entry.fields.without_names(&|name| !granted.contains(name));

        if entry.fields.mac.is_some() {
            let has_mac = |other: &Host| other.mac == entry.fields.mac;
            let has_address = |other: &Host| other.data == entry.fields.data;
            let is_shared = leases.iter().any(|one| has_mac(one) && has_address(one));
            let is_taken = leases.iter().any(|one| has_mac(one) || has_address(one));
            if !is_shared && (is_taken || row.is_none()) {
                first_skipped.get_or_insert((entry.fields.name(), SkipReason::LeaseConflict));
                self.refused.extend(keys(&entry.fields).next());
            }
            if is_taken && let Some(row) = &mut row {
                row.mac = None;
            }
        }

        if let Some((name, reason)) = first_skipped {
            self.skipped.push(entry.skipped(name.to_string(), reason));
        }
        if let Some(fields) = row {
            self.rows.push(Entry {
                fields,
                ..entry.clone()
            });
        }
    }
}

impl<'a> Context<'a> {
    fn claim(&self, set: &RecordSet, entry: &HostFields) -> Claim {
        let rows = rows_of(self.hosts, set);
        let (own, mut others): (Vec<_>, Vec<_>) =
            rows.into_iter().partition(|row| self.own.contains(&row.id));

        if own.iter().any(|row| row.data == entry.data) {
            return self.grant(entry);
        }

        // A host with a site is the way to give one site another address, so it only keeps its own data from us.
        let is_shared = others.iter().any(|row| row.data == entry.data);
        others.retain(|row| row.site().is_none() && !is_machine_beside(row, entry));
        if !others.is_empty() {
            let theirs = BTreeSet::from_iter(others.iter().map(|row| &row.data));
            let is_enabled = others.iter().all(|row| row.enabled);
            let is_equal = Some(&theirs) == self.wanted.get(set)
                || others
                    .iter()
                    .all(|row| is_cname_of(row, entry) || is_cname_of(entry, row));
            if is_enabled && is_equal {
                return Claim::Shared;
            }
            return Claim::Skipped(SkipReason::Conflict);
        }
        if is_shared {
            return Claim::Shared;
        }
        self.grant(entry)
    }

    fn grant(&self, entry: &HostFields) -> Claim {
        if has_local_target(entry, self.entries, self.hosts, &self.own) {
            Claim::Granted
        } else {
            Claim::Skipped(SkipReason::PublicTarget)
        }
    }

    /// The static leases of other writers that the resolver's DHCP server would get.
    fn other_leases(&self) -> Vec<&'a Host> {
        if self.entries.rows.iter().all(|row| row.fields.mac.is_none()) {
            return Vec::new();
        }
        let reserved = self.hosts.reservations(self.follower.site);
        let rows = reserved.map(|(.., row)| &**row);
        rows.filter(|row| !self.own.contains(&row.id)).collect()
    }
}

/// Whether `row` is the host of a machine, and `entry` repeats it or has the other address family. No user has asked for
/// that host, so it must not keep the machine's IPv6 address out.
pub(crate) fn is_machine_beside(row: &Host, entry: &HostFields) -> bool {
    let is_other_family = !entry.is_record() && row.data.kind() != entry.data.kind();
    row.is_automatic() && (row.data == entry.data || is_other_family)
}

/// The data that `rows` give each of their sets.
pub(crate) fn data_by_set<'a>(
    rows: impl IntoIterator<Item = &'a HostFields>,
) -> BTreeMap<RecordSet, BTreeSet<&'a Data>> {
    let mut sets = BTreeMap::<_, BTreeSet<_>>::new();
    for row in rows {
        for set in row.record_sets() {
            sets.entry(set).or_default().insert(&row.data);
        }
    }
    sets
}

/// The stored rows that belong to `set`.
pub(crate) fn rows_of<'a>(hosts: &'a Projection, set: &RecordSet) -> Vec<&'a Host> {
    let rows = hosts.stored_at(&set.name).into_iter().map(|row| &**row);
    rows.filter(|row| row.record_sets().any(|other| other == *set))
        .collect()
}
