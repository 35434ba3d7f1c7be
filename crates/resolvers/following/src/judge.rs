//! Judges one name of an entry against the cluster, by its [`Age`] (ADR 86).

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use hosts::{
    Home, Host, HostFields, HostId, Owner, Projection, RecordName, RecordSet, RecordType, Removed,
};

use crate::adoption::Adoption;
use crate::age::Age;
use crate::claims::{is_machine_beside, rows_of};
use crate::entries::Entries;
use crate::keys::{EntryName, data_key, mac_in};
use crate::plan::Follower;
use crate::reading::{NameData, Waiting};
use crate::targets::{has_local_target, is_cname_of};

/// What becomes of one name of an entry.
pub(crate) enum Verdict {
    /// It becomes or stays a row of the follower, repeats another writer, or waits.
    Ordinary,
    Outdated,
    /// It equals a row, but the name has further data or settings. It is outdated, unless another entry is their edit.
    Incomplete,
    /// It is no edit, but adds a name. The cluster needs that even if its group is disabled.
    Unknown,
    Typed,
}

/// One reading beside the cluster.
pub(crate) struct Judge<'a, 'b> {
    hosts: &'a Projection,
    entries: &'a Entries,
    follower: Follower<'b>,
    /// The groups that cannot be disabled.
    fixed: &'b BTreeMap<u32, &'b str>,
    adoption: Adoption<'b>,
    by_set: BTreeMap<&'a RecordSet, Vec<&'a HostFields>>,
    own: BTreeSet<HostId>,
    remote: Vec<Owner>,
    /// At a sync, the names that it must not change.
    typed_before_sync: BTreeSet<RecordName>,
    /// What was removed elsewhere. The history is read only for an unknown name whose entry is no edit.
    removed: OnceCell<Removed>,
    removed_by_anyone: OnceCell<Removed>,
    removed_by_people: OnceCell<Removed>,
    changed_here: OnceCell<BTreeSet<RecordSet>>,
}

impl<'a, 'b> Judge<'a, 'b>
where
    'a: 'b,
{
    pub(crate) fn new(
        entries: &'a Entries,
        names: &'a [EntryName<'a>],
        hosts: &'a Projection,
        own: &[&Host],
        follower: Follower<'b>,
        fixed: &'b BTreeMap<u32, &'b str>,
    ) -> Self {
        let mut by_set = BTreeMap::<_, Vec<_>>::new();
        for name in names {
            by_set
                .entry(&name.set)
                .or_default()
                .push(&name.entry.fields);
        }
        Self {
            hosts,
            entries,
            follower,
            fixed,
            adoption: Adoption::new(entries, hosts, own, follower.owner),
            by_set,
            own: own.iter().map(|row| row.id).collect(),
            remote: of_other_sites(hosts, follower),
            typed_before_sync: follower.typed_before_sync(),
            removed: OnceCell::new(),
            removed_by_anyone: OnceCell::new(),
            removed_by_people: OnceCell::new(),
            changed_here: OnceCell::new(),
        }
    }

    /// Whether the entry of `name` or the cluster has its last edit.
    pub(crate) fn verdict(&self, name: &EntryName<'_>, age: Age) -> Verdict {
        let entry = &name.entry.fields;
        let rows = self.rivals(name);
        if rows.iter().any(|row| self.has_other_writer(row)) {
            return Verdict::Ordinary;
        }
        let equal = rows.iter().copied().find(|row| name.equals(row));
        // The job may be disabling it now. If it got its name back, that would delete the name.
        let is_leaving = self.was_outdated(name) && !self.fixed.contains_key(&name.entry.group);
        if is_leaving && equal.is_none_or(|row| row.followed_from().is_none()) {
            return Verdict::Outdated;
        }
        let lives_here = !rows.is_empty() && rows.iter().all(|row| self.own.contains(&row.id));
        if lives_here && equal.is_none() {
            let is_overwritten = age == Age::Old && self.typed_before_sync.contains(&name.set.name);
            if is_overwritten || self.was_outdated(name) {
                return Verdict::Outdated;
            }
        }

        let must_wait = rows.iter().any(|row| is_managed(row))
            || !has_local_target(entry, self.entries, self.hosts, &self.own);
        if equal.is_some() {
            let is_incomplete = !lives_here && !self.says_all(name, &rows, age);
            return match age {
                _ if !is_incomplete => Verdict::Ordinary,
                Age::Typed | Age::Old if must_wait => Verdict::Ordinary,
                _ => Verdict::Incomplete,
            };
        }
        match age {
            Age::Typed if self.loses(name, &rows) => Verdict::Outdated,
            Age::Typed if must_wait || self.has_had_its_turn(name) => Verdict::Ordinary,
            Age::Typed => Verdict::Typed,
            _ if lives_here || self.repeats_host_of_a_site(name) => Verdict::Ordinary,
            // The stored reading is from a backup of the machine.
            Age::Seen if rows.is_empty() && self.is_removed_here(name) => Verdict::Ordinary,
            Age::Seen if rows.is_empty() && self.inherits_alias(name) => Verdict::Ordinary,
            Age::Seen => Verdict::Outdated,
            Age::Old if rows.is_empty() && self.is_removed(name) => Verdict::Outdated,
            Age::Old if must_wait => Verdict::Ordinary,
            Age::Old if rows.is_empty() => Verdict::Unknown,
            // A static lease for the address of its name contradicts nothing.
            Age::Old
                if entry.mac.is_some()
                    && rows
                        .iter()
                        .any(|row| row.data == entry.data && row.mac.is_none()) =>
            {
                Verdict::Ordinary
            }
            Age::Old if self.adds_address_family(name, &rows) => Verdict::Typed,
            Age::Old => Verdict::Outdated,
        }
    }

    /// The rows of its set, apart from the host of a machine with the other address family.
    fn rivals(&self, name: &EntryName<'_>) -> Vec<&'a Host> {
        let mut rows = self.rows(&name.set);
        rows.retain(|row| !is_machine_beside(row, &name.entry.fields) || name.equals(row));
        rows
    }

    /// Whether `name` equals a row of another resolver that this one would not inherit yet.
    pub(crate) fn lacks_tag(&self, name: &EntryName<'_>) -> bool {
        self.rows(&name.set).iter().any(|row| {
            let is_elsewhere = row.followed_from().is_some() && !self.own.contains(&row.id);
            is_elsewhere && name.equals(row) && !row.is_also_in(self.follower.owner)
        })
    }

    /// Whether another writer or another site has `name`.
    pub(crate) fn is_of_other_writer(&self, name: &EntryName<'_>) -> bool {
        let rows = self.rivals(name);
        rows.iter().any(|row| self.has_other_writer(row)) || self.repeats_host_of_a_site(name)
    }

    /// Whether the cluster has refused this edit once, and another resolver has or wants its rows. Two such entries would
    /// take them from each other without end.
    fn has_had_its_turn(&self, name: &EntryName<'_>) -> bool {
        let is_claimed = |row: &&Host| {
            let is_reserved =
                row.also_in().next().is_some() && !row.is_also_in(self.follower.owner);
            row.followed_from().is_some() || is_reserved
        };
        self.is_stored(name) && self.replaced_by(name, false).iter().any(is_claimed)
    }

    /// Whether `name` is an alias that was typed here, of a host that this resolver would inherit. Only the host has the tag.
    fn inherits_alias(&self, name: &EntryName<'_>) -> bool {
        let stored = self.follower.stored();
        let first = name.entry.fields.record_sets().take(1);
        let mut hosts = first.flat_map(|set| rows_of(self.hosts, &set));
        stored.is_some_and(|stored| stored.typed.contains(&name.key))
            && hosts.any(|host| host.is_also_in(self.follower.owner))
    }

    /// Whether the entries have all data of `rows`, and `name` gives them an address of the other family. That is as new
    /// as an unknown name.
    fn adds_address_family(&self, name: &EntryName<'_>, rows: &[&Host]) -> bool {
        let entries = self.by_set.get(&name.set).map_or(&[][..], Vec::as_slice);
        let is_beside = |row: &&Host| {
            row.data.kind() != name.entry.fields.data.kind()
                && entries.iter().any(|entry| entry.data == row.data)
        };
        rows.iter().all(is_beside)
            && !self.lives_in_fixed_entry(name, rows)
            && !self.is_removed(name)
    }

    /// Whether `rows` have an entry that cannot be disabled, while that of `name` can. A name that was typed in both lives in both.
    fn lives_in_fixed_entry(&self, name: &EntryName<'_>, rows: &[&Host]) -> bool {
        let is_fixed = |row: &&Host| {
            let lives_here = self.own.contains(&row.id) || row.is_also_in(self.follower.owner);
            row.followed_from().is_some() && !row.is_movable() && !lives_here
        };
        rows.iter().any(is_fixed) && !self.fixed.contains_key(&name.entry.group)
    }

    fn was_outdated(&self, name: &EntryName<'_>) -> bool {
        let stored = self.follower.stored();
        stored.is_some_and(|stored| {
            stored.outdated.contains(&name.key) || stored.had_as_outdated_alias(&name.entry.fields)
        })
    }

    fn repeats_host_of_a_site(&self, name: &EntryName<'_>) -> bool {
        let rows = rows_of(self.hosts, &name.set);
        rows.iter()
            .any(|row| row.site().is_some() && name.equals(row))
    }

    /// Whether the entries have all data of these `rows`, and all settings of those that live in the cluster.
    fn says_all(&self, name: &EntryName<'_>, rows: &[&Host], age: Age) -> bool {
        let entries = self.by_set.get(&name.set).map_or(&[][..], Vec::as_slice);
        rows.iter().all(|row| {
            if row.followed_from().is_some() {
                let has_data =
                    |entry: &&HostFields| row.data == entry.data || is_cname_of(row, entry);
                return entries.iter().any(has_data);
            }
            // Otherwise the row is divided. An alias that a person has added since stays with its host.
            let has_aliases = match age {
                _ if self.hosts.awaits_entry(row) || name.is_alias() => true,
                Age::Old => true,
                Age::Typed => self.can_express(name, &[row]),
                Age::Seen => row.record_sets().all(|set| self.by_set.contains_key(&set)),
            };
            has_aliases && self.adoption.has_all_of(row, &name.set)
        })
    }

    /// Whether a typed entry must not change its name: that has changed while the entry waited, or lives in an entry that
    /// cannot be disabled.
    fn loses(&self, name: &EntryName<'_>, rows: &[&Host]) -> bool {
        let Some(Waiting::EditOf(then)) = self.waiting(name, Age::Typed) else {
            return false;
        };
        if rows.is_empty() && self.is_pasted(name, &then) {
            return false;
        }
        // The plan that has refused an edit may have changed the own rows.
        let now = self.data_of(self.hosts, &name.set);
        let has_changed = if self.is_stored(name) {
            then.others != now.others
        } else {
            then.all() != now.all() && !self.is_by_stand_in(name, &then, &now)
        };
        has_changed || self.lives_in_fixed_entry(name, rows)
    }

    /// Whether a name has changed from `then` to `now` by an earlier edit of this resolver, which another node has followed.
    fn is_by_stand_in(&self, name: &EntryName<'_>, then: &NameData, now: &NameData) -> bool {
        if !now.others.is_empty() || now.own == then.own {
            return false;
        }
        let last_changed = || last_changed_by(self.hosts, self.follower.owner);
        !now.own.is_empty()
            || self
                .changed_here
                .get_or_init(last_changed)
                .contains(&name.set)
    }

    fn is_stored(&self, name: &EntryName<'_>) -> bool {
        let stored = self.follower.stored();
        stored.is_some_and(|stored| stored.entries.contains(&name.key))
    }

    /// Whether `name` was typed with the data that it had, and has since been cut from its home, and not deleted by command.
    fn is_pasted(&self, name: &EntryName<'_>, then: &NameData) -> bool {
        let removed = || {
            self.removed_by_people
                .get_or_init(|| Removed::by_people(self.hosts))
        };
        then.others
            .contains(&data_key(&name.set, &name.entry.fields))
            && !removed().has_name_of(&name.entry.fields, &name.set.name.hostname)
    }

    /// What the stored reading must say of `name` until the cluster has taken it.
    pub(crate) fn waiting(&self, name: &EntryName<'_>, age: Age) -> Option<Waiting> {
        match age {
            Age::Seen => None,
            Age::Old => Some(Waiting::Old),
            Age::Typed => {
                let stored = self.follower.stored();
                let earlier = stored.and_then(|stored| stored.waiting.get(&name.key).cloned());
                let known = self.follower.known.unwrap_or(self.hosts);
                earlier.or_else(|| Some(Waiting::EditOf(self.data_of(known, &name.set))))
            }
        }
    }

    /// The data that people and other resolvers have given `set`.
    fn data_of(&self, hosts: &Projection, set: &RecordSet) -> NameData {
        let mut rows = rows_of(hosts, set);
        rows.retain(|row| {
            let is_foreign = row.site().is_some() || is_managed(row) || self.has_other_writer(row);
            row.enabled && !is_foreign
        });
        let mut data = NameData::default();
        for row in rows {
            if row.is_owned_by(self.follower.owner) {
                data.own.insert(data_key(set, row));
            } else {
                data.others.insert(data_key(set, row));
            }
        }
        data
    }

    fn is_removed_here(&self, name: &EntryName<'_>) -> bool {
        let all = self
            .removed_by_anyone
            .get_or_init(|| Removed::of(self.hosts));
        let is_removed = all.has_name_of(&name.entry.fields, &name.set.name.hostname);
        self.is_stored(name) && is_removed && !self.is_removed(name) && !self.was_outdated(name)
    }

    fn is_removed(&self, name: &EntryName<'_>) -> bool {
        let removed = self.removed.get_or_init(|| {
            let ignored = self.remote.iter().chain([self.follower.owner]);
            Removed::by_others(self.hosts, &Vec::from_iter(ignored.map(Owner::author)))
        });
        removed.has_name_of(&name.entry.fields, &name.set.name.hostname)
    }

    /// The rows of its set, and the earlier static lease of its device. Own rows count only if the entry `is_disabled`.
    pub(crate) fn replaced_by(&self, name: &EntryName<'_>, is_disabled: bool) -> Vec<&'a Host> {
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
    pub(crate) fn can_express(&self, name: &EntryName<'_>, rows: &[&Host]) -> bool {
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
    pub(crate) fn rows(&self, set: &RecordSet) -> Vec<&'a Host> {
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

/// The resolvers at other sites than that of the follower. Each site may have its own address for a name.
fn of_other_sites(hosts: &Projection, follower: Follower<'_>) -> Vec<Owner> {
    let mut owners = Vec::new();
    for machine in hosts.machines() {
        if machine.site.as_ref() != follower.site {
            owners.push(Owner::of_resolver(&machine.name));
        }
    }
    for router in hosts.routers() {
        if router.site.as_ref() != follower.site {
            owners.push(Owner::of_router(&router.name));
        }
    }
    owners
}

/// The names whose last change in the history has followed the resolver `owner`.
fn last_changed_by(hosts: &Projection, owner: &Owner) -> BTreeSet<RecordSet> {
    let author = owner.author();
    let mut sets = BTreeSet::new();
    for change in hosts.history() {
        let request = hosts.request_at(change.revision);
        let is_by_owner = request.is_some_and(|request| request.by == author);
        let differences = change.differences.as_deref().unwrap_or_default();
        let rows = differences.iter().filter_map(|one| one.before.as_deref());
        for set in rows.flat_map(|row| row.record_sets()) {
            if is_by_owner {
                sets.insert(set);
            } else {
                sets.remove(&set);
            }
        }
    }
    sets
}

fn is_managed(row: &Host) -> bool {
    row.failover().is_some() || row.expires.is_some()
}
