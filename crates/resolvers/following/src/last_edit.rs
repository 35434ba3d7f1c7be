//! Decides for each name of an entry whether the entry or the cluster has its last edit (ADR 90).
//!
//! An entry is *typed* if the previous reading lacked it, unless it is an *old copy*, whose data an edit elsewhere has ended.
//! It is *outdated* if it is an old copy, or if its name was edited elsewhere after it was first read.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use hosts::{Home, Host, HostFields, HostId, Origin, Owner, Projection, RecordSet, RecordType};

use crate::claims::rows_of;
use crate::entries::Entries;
use crate::keys::{EntryName, data_key, mac_in};
use crate::past::{Editor, Past, of_other_sites};
use crate::plan::{Declined, Follower, Occasion};
use crate::sightings::Sightings;
use crate::targets::has_local_target;

/// What a follower with consent does beyond making its own rows equal to its entries.
#[derive(Default)]
pub(crate) struct LastEdits<'a> {
    /// The groups with an outdated entry, each with the first such name.
    pub(crate) outdated: BTreeMap<u32, &'a EntryName<'a>>,
    /// The old copies among them that the previous reading lacked.
    pub(crate) returned: Vec<&'a EntryName<'a>>,
    /// The sets of the cluster that equal a typed entry, and return to its resolver.
    pub(crate) adopted: BTreeSet<RecordSet>,
    /// The typed names with other data than the cluster has.
    pub(crate) typed: Vec<Typed<'a>>,
}

/// A name for which a typed entry is the last edit.
pub(crate) struct Typed<'a> {
    pub(crate) name: &'a EntryName<'a>,
    /// The rows of other writers that it replaces.
    pub(crate) rows: Vec<&'a Host>,
    /// Whether the name gets the data, but lives in the cluster: its rows have further fields, or its entry is disabled.
    pub(crate) stays_in_cluster: bool,
}

enum Verdict {
    /// The rules without consent apply.
    Ordinary,
    Outdated,
    /// An old copy that the previous reading lacked.
    Returned,
    Adopted,
    Typed,
}

/// One reading beside the cluster.
struct Judge<'a, 'b> {
    hosts: &'a Projection,
    entries: &'a Entries,
    follower: Follower<'b>,
    /// `None` at a first reading.
    previous: Option<&'b Sightings>,
    by_set: BTreeMap<&'a RecordSet, Vec<&'a HostFields>>,
    own: BTreeSet<HostId>,
    remote: Vec<Owner>,
    /// The revisions of the orphans.
    orphaned_at: &'b BTreeSet<u64>,
}

impl<'a> LastEdits<'a> {
    /// It reads the history only if a name is not plainly followed.
    pub(crate) fn decide(
        entries: &'a Entries,
        names: &'a [EntryName<'a>],
        hosts: &'a Projection,
        own: &[&Host],
        follower: Follower<'_>,
        orphaned_at: &BTreeSet<u64>,
    ) -> Self {
        let mut by_set = BTreeMap::<_, Vec<_>>::new();
        for name in names {
            by_set
                .entry(&name.set)
                .or_default()
                .push(&name.entry.fields);
        }
        let judge = Judge {
            hosts,
            entries,
            follower,
            previous: follower.previous_reading(),
            by_set,
            own: own.iter().map(|row| row.id).collect(),
            remote: of_other_sites(hosts, follower),
            orphaned_at,
        };
        let past = LazyCell::new(|| Past::of(hosts, names, follower));

        let mut edits = Self::default();
        let mut typed = Vec::new();
        for name in names {
            match judge.verdict(name, &past) {
                Verdict::Ordinary => {}
                Verdict::Outdated => _ = edits.outdated.entry(name.entry.group).or_insert(name),
                Verdict::Returned => {
                    edits.outdated.entry(name.entry.group).or_insert(name);
                    edits.returned.push(name);
                }
                Verdict::Adopted => _ = edits.adopted.insert(name.set.clone()),
                Verdict::Typed => typed.push(name),
            }
        }

        for name in typed {
            let is_disabled = edits.outdated.contains_key(&name.entry.group);
            let rows = judge.replaced_by(name, is_disabled);
            if is_disabled || !rows.is_empty() {
                edits.typed.push(Typed {
                    name,
                    stays_in_cluster: is_disabled || !judge.can_express(name, &rows),
                    rows,
                });
            }
        }
        edits
    }
}

/// The old copies that a follower without consent leaves out. An entry that was only cut from one file and pasted into another is
/// none, so this resolver must have had it, or have been blank. An alias that a person has removed is one with any address.
pub(crate) fn old_copies(
    names: &[EntryName<'_>],
    hosts: &Projection,
    follower: Follower<'_>,
) -> Declined {
    let Some(previous) = follower.previous_reading() else {
        return Declined::new();
    };
    let past = LazyCell::new(|| Past::of(hosts, names, follower));
    let is_old = |name: &&EntryName<'_>| {
        if previous.since.contains_key(&name.key) || !rows_of(hosts, &name.set).is_empty() {
            return false;
        }
        let is_put_back = previous.since.is_empty() || previous.given_up.contains_key(&name.key);
        let is_alias = name.set.name.hostname != name.entry.fields.hostname;
        let is_ended_by = |editor| past.ender_of(name, &[]) == Some(editor);
        (is_put_back && is_ended_by(Editor::OtherResolver))
            || (is_alias && is_ended_by(Editor::Person))
    };
    let old = names.iter().filter(is_old);
    old.map(|name| data_key(&name.set, &name.entry.fields))
        .collect()
}

impl<'a> Judge<'a, '_> {
    fn verdict(
        &self,
        name: &EntryName<'_>,
        past: &LazyCell<Past<'a>, impl FnOnce() -> Past<'a>>,
    ) -> Verdict {
        let rows = self.rows(&name.set);
        if rows.iter().any(|row| self.has_other_writer(row)) {
            return Verdict::Ordinary;
        }
        let equal = rows.iter().copied().find(|row| name.equals(row));
        let is_followed = |row: &Host| {
            row.followed_from().is_some() || self.orphaned_at.contains(&row.version.get())
        };
        if equal.is_some_and(is_followed) {
            return Verdict::Ordinary;
        }
        if equal.is_none() && self.is_old_copy(name, &rows, past) {
            let mut earlier = self.previous.iter();
            if earlier.any(|previous| !previous.since.contains_key(&name.key)) {
                return Verdict::Returned;
            }
            return Verdict::Outdated;
        }

        let previous = match equal {
            Some(_) => self.previous,
            None => self.previous.or_else(|| self.reading_before_request(name)),
        };
        let Some(previous) = previous else {
            return Verdict::Ordinary;
        };
        if let Some(&since) = previous.since.get(&name.key) {
            if previous.outdated.contains(&name.key) || past.is_edited_after(&name.set, since) {
                return Verdict::Outdated;
            }
            return Verdict::Ordinary;
        }
        // The job disables a group file by file. A CNAME that has just lost its host is read with another key.
        if previous.had_as_outdated_alias(&name.entry.fields) {
            return Verdict::Outdated;
        }

        // The entry is typed.
        let Some(row) = equal else {
            let is_managed = |row: &&Host| row.failover().is_some() || row.expires.is_some();
            let has_target =
                has_local_target(&name.entry.fields, self.entries, self.hosts, &self.own);
            if rows.iter().any(is_managed) || !has_target {
                return Verdict::Ordinary;
            }
            return Verdict::Typed;
        };
        // An old file that is deployed once more, and then cleaned up, must delete no name.
        let is_migrated = self.hosts.origin_at(row.version) == Some(Origin::Migration);
        if is_migrated || previous.given_up.contains_key(&name.key) {
            return Verdict::Ordinary;
        }
        // The previous plan has given its data to a row that stays in the cluster.
        let request = self.hosts.request_at(row.version);
        let is_own_change = request.is_some_and(|last| last.by == self.follower.owner.author());
        if is_own_change && !self.can_express(name, &rows) {
            return Verdict::Outdated;
        }
        Verdict::Adopted
    }

    /// The last reading before `dns follow`, if it lacks `name`. That command can come before the plan for a typed entry.
    fn reading_before_request(&self, name: &EntryName<'_>) -> Option<&Sightings> {
        let sightings = self.follower.memory.sightings.as_ref()?;
        let is_typed = !sightings.since.contains_key(&name.key);
        (is_typed && self.follower.occasion == Occasion::Request).then_some(sightings)
    }

    /// For a name whose data the cluster lacks.
    fn is_old_copy(&self, name: &EntryName<'_>, rows: &[&Host], past: &Past<'_>) -> bool {
        match past.ender_of(name, rows) {
            Some(Editor::OwnResolver) => rows.iter().any(|row| !self.own.contains(&row.id)),
            Some(Editor::OtherResolver | Editor::Person) => true,
            Some(Editor::Ignored) => false,
            // The history may have forgotten it.
            None => {
                let declined = &self.follower.memory.declined;
                let mut earlier = self.previous.iter();
                declined.contains(&data_key(&name.set, &name.entry.fields))
                    || earlier.any(|previous| previous.given_up.contains_key(&name.key))
            }
        }
    }

    /// The rows of its set, and the earlier static lease of its device. Own rows count only if the entry `is_disabled`.
    fn replaced_by(&self, name: &EntryName<'_>, is_disabled: bool) -> Vec<&'a Host> {
        let mut rows = self.rows(&name.set);
        if is_disabled {
            return rows;
        }
        if let Some(mac) = mac_in(&name.set, &name.entry.fields)
            && rows.is_empty()
        {
            let leases = self.hosts.reservations(self.follower.site);
            let is_plain = |row: &Host| {
                let mut aliases = row.aliases.iter();
                let has_one_name =
                    aliases.all(|alias| alias.as_str() == row.hostname.first_label());
                has_one_name && row.policy.is_none() && row.expires.is_none()
            };
            rows = Vec::from_iter(leases.map(|(.., row)| &**row));
            rows.retain(|row| row.mac == Some(mac) && is_plain(row) && !self.has_other_writer(row));
        }
        rows.retain(|row| !self.own.contains(&row.id));
        rows
    }

    /// Whether the entries for `name` can take the place of `rows` without a loss. Aliases with a dot become CNAMEs.
    fn can_express(&self, name: &EntryName<'_>, rows: &[&Host]) -> bool {
        let entries = self.by_set.get(&name.set).map_or(&[][..], Vec::as_slice);
        let has = |test: &dyn Fn(&HostFields) -> bool| entries.iter().any(|entry| test(entry));
        rows.iter().all(|row| {
            let kind = row.data.kind();
            let replaces_type = kind == RecordType::CNAME
                || has(&|entry| [kind, RecordType::CNAME].contains(&entry.data.kind()));
            let has_mac = mac_in(&name.set, row).is_none() || has(&|entry| entry.mac.is_some());
            let has_ttl = row.ttl.is_none() || has(&|entry| entry.ttl.is_some());
            let mut aliases = row.record_sets().skip(1);
            let keeps_aliases = row.hostname != name.set.name.hostname
                || aliases.all(|set| {
                    set.name.hostname.as_str().contains('.') || self.by_set.contains_key(&set)
                });
            replaces_type && has_mac && has_ttl && keeps_aliases
        })
    }

    /// A host with a site is the way to give one site another address, so it does not count.
    fn rows(&self, set: &RecordSet) -> Vec<&'a Host> {
        let mut rows = rows_of(self.hosts, set);
        rows.retain(|row| row.site().is_none());
        rows
    }

    /// Whether the writer of `row` would not give it up.
    fn has_other_writer(&self, row: &Host) -> bool {
        match row.home() {
            Home::Cluster => false,
            Home::Resolver(_) => self.remote.iter().any(|owner| row.is_owned_by(owner)),
            Home::File(_) | Home::DnsKey(_) | Home::Machine(_) => true,
        }
    }
}
