//! Decides which names and MACs of its entries a follower may write. A record set has one writer, the first.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use findings::faults::following::{SkipReason, SkippedEntry};
use hosts::{
    Aliases, Data, Host, HostFields, HostId, Hostname, Projection, RecordName, RecordSet,
    RecordType, Removed,
};

use crate::entries::{Entries, Entry};
use crate::plan::{Declined, Follower};

/// The entries, reduced to what the follower may write.
#[derive(Default)]
pub(crate) struct Claims {
    pub(crate) rows: Vec<Entry>,
    pub(crate) skipped: Vec<SkippedEntry>,
    pub(crate) declined: Declined,
}

/// The cluster, as one follower sees it.
struct Context<'a> {
    entries: &'a Entries,
    hosts: &'a Projection,
    follower: Follower<'a>,
    own: BTreeSet<HostId>,
    /// The data that the entries give each set.
    wanted: BTreeMap<RecordSet, BTreeSet<&'a Data>>,
    /// Read only for a name that the follower does not have.
    removed: OnceCell<Removed>,
    revives: bool,
}

/// What becomes of one name of an entry.
enum Claim {
    Granted,
    /// Another writer has the same data.
    Shared,
    Skipped(SkipReason),
}

impl Claims {
    /// `own` are the rows that the follower may change. If it `revives`, it also takes what users have removed.
    pub(crate) fn decide(
        entries: &Entries,
        hosts: &Projection,
        own: &[&Host],
        follower: Follower<'_>,
        revives: bool,
    ) -> Self {
        let mut context = Context {
            entries,
            hosts,
            follower,
            own: own.iter().map(|row| row.id).collect(),
            wanted: BTreeMap::new(),
            removed: OnceCell::new(),
            revives,
        };
        for Entry { fields, .. } in &entries.rows {
            for set in fields.record_sets() {
                context.wanted.entry(set).or_default().insert(&fields.data);
            }
        }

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
        for set in entry.fields.record_sets() {
            match context.claim(&set, &entry.fields) {
                Claim::Granted => {
                    granted.insert(set.name.hostname);
                }
                Claim::Shared => {}
                Claim::Skipped(reason) => {
                    if reason == SkipReason::Removed {
                        self.declined.insert(key(&set, &entry.fields));
                    }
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
            }
            if is_taken && let Some(row) = &mut row {
                row.mac = None;
            }
        }

        if let Some((name, reason)) = first_skipped {
            self.skipped.push(entry.skipped(name.to_string(), reason));
        }
        if let Some(fields) = row {
            let place = entry.place.clone();
            self.rows.push(Entry { fields, place });
        }
    }
}

impl<'a> Context<'a> {
    fn claim(&self, set: &RecordSet, entry: &HostFields) -> Claim {
        let mut rows = self.hosts.stored_at(&set.name);
        rows.retain(|row| row.record_sets().any(|other| other == *set));
        let (own, mut others): (Vec<_>, Vec<_>) =
            rows.into_iter().partition(|row| self.own.contains(&row.id));

        if own.iter().any(|row| row.data == entry.data) {
            return self.grant(entry);
        }

        // A host with a site is the way to give one site another address, so it only keeps its own data from us.
        let is_shared = others.iter().any(|row| row.data == entry.data);
        others.retain(|row| row.site().is_none());
        if !others.is_empty() {
            let theirs = BTreeSet::from_iter(others.iter().map(|row| &row.data));
            let is_enabled = others.iter().all(|row| row.enabled);
            if is_enabled && Some(&theirs) == self.wanted.get(set) {
                return Claim::Shared;
            }
            return Claim::Skipped(SkipReason::Conflict);
        }
        if is_shared {
            return Claim::Shared;
        }

        // The owner may give its name an address that the name has had before.
        let is_change = own.iter().any(|row| row.data.kind() == entry.data.kind());
        if self.is_removed(set, entry, is_change) {
            return Claim::Skipped(SkipReason::Removed);
        }
        self.grant(entry)
    }

    fn grant(&self, entry: &HostFields) -> Claim {
        if self.has_local_target(entry) {
            Claim::Granted
        } else {
            Claim::Skipped(SkipReason::PublicTarget)
        }
    }

    fn is_removed(&self, set: &RecordSet, entry: &HostFields, is_change: bool) -> bool {
        if self.follower.declined.contains(&key(set, entry)) {
            return !self.revives;
        }
        if self.revives || is_change {
            return false;
        }
        let of_name = HostFields {
            hostname: set.name.hostname.clone(),
            aliases: Aliases::default(),
            ..entry.clone()
        };
        let removed = self.removed.get_or_init(|| Removed::by_people(self.hosts));
        removed.has_row(&of_name)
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

    /// False for a CNAME whose chain leaves the local names. Only its own resolver asks upstream for the address.
    fn has_local_target(&self, entry: &HostFields) -> bool {
        let mut row = entry;
        for _ in 0..CHAIN_MAX {
            let Some(target) = cname_target(row) else {
                return true;
            };
            if self.may_be_lease(&target) {
                return true;
            }
            match self.row_for(&target) {
                Some(next) => row = next,
                None => return false,
            }
        }
        false
    }

    fn may_be_lease(&self, name: &Hostname) -> bool {
        match name.as_str().split_once('.') {
            Some((_, domain)) => self.entries.lease_domains.contains(domain),
            None => true,
        }
    }

    /// An entry, or a row of another writer, that gives `name` an address or a CNAME, also as a wildcard.
    fn row_for(&self, name: &Hostname) -> Option<&'a HostFields> {
        let parent = |name: &Hostname| Hostname::parse(name.as_str().split_once('.')?.1).ok();
        let domains = std::iter::successors(parent(name), parent);
        let wildcards = domains.map(|hostname| RecordName {
            hostname,
            wildcard: true,
        });
        let mut names = std::iter::once(RecordName::from(name.clone())).chain(wildcards);
        names.find_map(|name| {
            let set = RecordSet { name, kind: None };
            let stored = self.hosts.stored_at(&set.name).into_iter();
            let others = stored.filter(|row| !self.own.contains(&row.id));
            let entries = self.entries.rows.iter().map(|entry| &entry.fields);
            let mut rows = others.map(|row| &row.fields).chain(entries);
            rows.find(|row| row.record_sets().any(|other| other == set))
        })
    }
}

fn cname_target(row: &HostFields) -> Option<Hostname> {
    if row.data.kind() != RecordType::CNAME {
        return None;
    }
    row.record()?.target()
}

/// The element of [`Declined`] for one name of an entry.
fn key(set: &RecordSet, entry: &HostFields) -> String {
    format!("{} {} {}", set.name, entry.data.kind(), entry.data)
}

/// The most CNAMEs in a chain.
const CHAIN_MAX: usize = 8;
