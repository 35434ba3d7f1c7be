//! Imports many rows as one change: decides which rows create, update or skip hosts, and which hosts are deleted.
//!
//! Rows with the id of an existing host come first, then the others. Both are processed in the order of the file, each
//! row against the existing hosts and the rows before it. The number of lookups per name is constant: O(n log n).

pub(crate) mod absent;
mod conflicts;
mod known_ids;
mod moves;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::change::decide::{Draft, Drafted, NewIds, update_events};
use crate::change::plan::count;
use crate::change::{
    ConflictMode, DeleteReason, Event, Expected, Holder, ImportCounts, ImportRow, LeftOut, Outcome,
    PolicyParts, Rejection, Reply,
};
use crate::failover::{Failover, Mode, Policy};
use crate::host::{Host, HostFields, HostId};
use crate::host_lines::shown_comment;
use crate::limits::{IMPORT_ROWS_MAX, LISTED_MAX};
use crate::projection::Projection;
use crate::record::{self, Data, RecordImport, RecordRejection};
use crate::reservation::Reservations;
use crate::value::{Hostname, Stamp, Timestamp};
use conflicts::Conflicts;
use known_ids::KnownIds;

/// Decides the import of `rows`.
///
/// A row with the id of an existing host updates all fields of that host; `Strict` rejects it. Other ids are ignored.
/// A row conflicts if a host or an earlier row has its address and one of its names. An exact repetition of an earlier
/// row is skipped in every mode, and a row replaces an [automatic](HostFields::is_automatic) host that would be in its way.
/// - `Skip` skips conflicting rows: the first one wins. Those with information that no host has afterwards are
///   reported.
/// - `Move` does the same, after it has given hosts their new addresses: see [`moves`].
/// - `Strict` rejects the import and lists them.
/// - `Replace` gives the host with the same names all fields of the row, `ReplaceLine` only those that a line of a
///   hosts file has. Of rows with the same address and hostname the last wins; information that only an earlier one had
///   is reported as left out. The import is rejected if a row matches more than one host or row, or takes a name from
///   an earlier row with another hostname: no name of the file may get lost silently.
/// - `Exact` and `ExactLine` do the same, and delete the hosts that no row replaces. A row that matches several hosts
///   replaces the first of them. `ExactLine` keeps disabled hosts, except those that have a name of the file: a hosts
///   file cannot contain disabled hosts, so their absence means nothing. Unless `delete_all`, the import is rejected if
///   no enabled host would remain; only a single host can be replaced by others. `ExactLine` also keeps the hosts of
///   names with a policy, because a hosts file has only the selected ones.
///
/// In every mode, a host keeps the fields that are absent from the file, and the parts of its policy for which its row
/// has no fields. It also keeps a TTL and an end that are empty in its row, except in `Exact`. `records` are part of the
/// same change.
///
/// A row with a new MAC address that the rules do not allow is imported without it: of several rows, the first gets it.
///
/// The caller ensures that no other change takes effect between the decision on an exact import and its commit: the
/// import would not delete hosts that it does not know.
pub(crate) fn import(
    hosts: &Projection,
    rows: &[ImportRow],
    records: Option<&RecordImport>,
    mode: ConflictMode,
    delete_all: bool,
    stamp: &Stamp,
) -> Result<Drafted, Rejection> {
    within_rows(rows.len())?;
    if rows.iter().any(|row| row.host.is_record()) {
        return Err(RecordRejection::HostField.into());
    }
    let mut conflicts = Conflicts::default();
    let fields = absent::completed(hosts, rows);
    let mut known = KnownIds::find(hosts, rows, &fields, &mut conflicts);
    let moves = match mode {
        ConflictMode::Move => moves::find(hosts, &fields, &known),
        _ => Vec::new(),
    };
    let mut import = Import {
        hosts,
        mode,
        rows: &fields,
        given: rows,
        entries: Vec::with_capacity(rows.len()),
        claims: BTreeMap::new(),
        replaced: BTreeSet::new(),
        relied_on: BTreeSet::new(),
        skipped: Vec::new(),
        conflicts,
    };
    if mode.skips() {
        for (index, host) in known.remove_conflicting(hosts, &fields) {
            import.skip_update(index, host);
        }
    }
    import.replaced.clone_from(&known.hosts);
    for (&index, &host) in &known.updates {
        if let Some(row) = fields.get(index) {
            import.update(index, row, host);
        }
    }
    for (index, host, moved) in &moves {
        let is_free = |row| import.owners(row).is_empty();
        if is_free(moved) && fields.get(*index).is_some_and(is_free) {
            import.update(*index, moved, host);
        }
    }
    for (index, row) in fields.iter().enumerate() {
        if !known.contains(index) {
            import.take(index, row);
        }
    }
    import.finish(records, delete_all, stamp)
}

/// The fields of a host after a line of a hosts file replaced it. Fields that a line cannot have are kept, and so is a
/// comment that the line has truncated.
fn merge_line(host: &Host, line: &HostFields) -> HostFields {
    let comment = match line.comment == shown_comment(host) {
        true => &host.comment,
        false => &line.comment,
    };
    HostFields {
        tags: host.tags.clone(),
        enabled: host.enabled,
        comment: comment.clone(),
        mac: line.mac.or(host.mac),
        ..line.clone()
    }
}

struct Import<'a> {
    hosts: &'a Projection,
    mode: ConflictMode,
    /// The fields of the rows, normalised.
    rows: &'a [HostFields],
    given: &'a [ImportRow],
    /// The hosts that result from the rows so far.
    entries: Vec<Entry<'a>>,
    /// The index of the entry that has an address and name.
    claims: BTreeMap<(&'a Data, &'a Hostname), usize>,
    /// Existing hosts that an entry replaces. Their names are free unless the entry has them.
    replaced: BTreeSet<HostId>,
    /// Existing hosts that a row was skipped for or compared with: they must be unchanged when the change is applied.
    relied_on: BTreeSet<HostId>,
    /// Skipped rows, and the owner of their names.
    skipped: Vec<(usize, Owner)>,
    conflicts: Conflicts,
}

/// A host after the import.
struct Entry<'a> {
    /// The row it comes from, counted from 0.
    row: usize,
    fields: &'a HostFields,
    /// The existing host it replaces; `None` creates a new one.
    replaces: Option<&'a Arc<Host>>,
}

/// The owner of an address and name.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Owner {
    Entry(usize),
    Host(HostId),
}

impl<'a> Import<'a> {
    /// Takes a row with the id of `host`.
    fn update(&mut self, index: usize, row: &'a HostFields, host: &'a Arc<Host>) {
        self.relied_on.insert(host.id);
        if self.mode == ConflictMode::Strict {
            let held_by = Holder::HostWithId(host.id);
            return self.conflict(index, row, &row.hostname, held_by);
        }
        match self.owners(row).first() {
            // An exact import deletes that host, unless another row replaces it.
            Some((_, Owner::Host(_))) if self.mode.is_exact() => {}
            Some(&(name, owner)) => {
                let held_by = self.holder(owner);
                return self.conflict(index, row, name, held_by);
            }
            None => {}
        }
        self.enter(index, row, Some(host));
    }

    /// Skips a row with the id of `host`, because it needs a name that another host or row has.
    fn skip_update(&mut self, index: usize, host: &Host) {
        self.skipped.push((index, Owner::Host(host.id)));
        self.relied_on.insert(host.id);
        if let Some(row) = self.rows.get(index) {
            let owners = row
                .names()
                .filter_map(|name| self.hosts.owner_of(&row.data, name));
            self.relied_on.extend(owners);
        }
    }

    /// Takes a row without the id of an existing host.
    fn take(&mut self, index: usize, row: &'a HostFields) {
        let owners = self.owners(row);
        let Some(&(name, owner)) = owners.first() else {
            return self.enter(index, row, None);
        };
        let only_owner = owners.iter().all(|(_, other)| *other == owner);
        if let Owner::Host(id) = owner {
            self.relied_on.insert(id);
        }
        let repeats = matches!(owner, Owner::Entry(entry) if self.fields(entry) == Some(row));
        if repeats {
            return;
        }
        let only_automatic = owners.iter().all(|(_, other)| self.is_automatic(*other));
        if only_automatic && (!self.mode.skips() || self.is_lost(row, owner)) {
            // `decide` takes the row's names from the owners that it does not replace.
            if self.mode.is_exact() || self.has_all_names(row, owner) {
                self.replace(owner, index, row);
            } else {
                self.enter(index, row, None);
            }
            return;
        }
        match self.mode {
            ConflictMode::Skip | ConflictMode::Move => return self.skipped.push((index, owner)),
            ConflictMode::Replace
            | ConflictMode::ReplaceLine
            | ConflictMode::Exact
            | ConflictMode::ExactLine => {
                if only_owner && self.replace(owner, index, row) {
                    return;
                }
            }
            ConflictMode::Strict => {}
        }
        let held_by = self.holder(owner);
        self.conflict(index, row, name, held_by);
    }

    /// Whether `row` has each name of the existing host `owner`.
    fn has_all_names(&self, row: &HostFields, owner: Owner) -> bool {
        let Owner::Host(id) = owner else {
            return false;
        };
        let mut names = self
            .hosts
            .host(id)
            .into_iter()
            .flat_map(|host| host.names());
        names.all(|name| row.names().any(|held| held == name))
    }

    fn is_automatic(&self, owner: Owner) -> bool {
        match owner {
            Owner::Host(id) => self.hosts.host(id).is_some_and(|host| host.is_automatic()),
            Owner::Entry(_) => false,
        }
    }

    fn conflict(&mut self, index: usize, row: &HostFields, name: &Hostname, held_by: Holder) {
        self.conflicts.note(index, row, name, held_by);
    }

    fn holder(&self, owner: Owner) -> Holder {
        match owner {
            Owner::Host(id) => Holder::Host(id),
            Owner::Entry(entry) => Holder::Row(self.entries.get(entry).map_or(0, |e| e.row + 1)),
        }
    }

    /// The owners of the row's names. In an exact import, existing hosts stand back: behind the rows of the file, and
    /// behind the first host that the row matches.
    fn owners(&self, row: &'a HostFields) -> Vec<(&'a Hostname, Owner)> {
        let owned = |name| Some((name, self.owner(&row.data, name)?));
        let mut owners: Vec<_> = row.names().filter_map(owned).collect();
        if self.mode.is_exact() {
            let of_file = |(_, owner): &(_, Owner)| matches!(owner, Owner::Entry(_));
            match owners.iter().any(of_file) {
                true => owners.retain(of_file),
                false => owners.truncate(1),
            }
        }
        owners
    }

    /// Replaces the owner of its names by a row; false if that is an earlier row with another hostname.
    fn replace(&mut self, owner: Owner, index: usize, row: &'a HostFields) -> bool {
        match owner {
            Owner::Host(id) => self.enter(index, row, self.hosts.host(id)),
            Owner::Entry(entry) => {
                if self.fields(entry).map(|fields| &fields.hostname) != Some(&row.hostname) {
                    return false;
                }
                self.overwrite(entry, index, row);
            }
        }
        true
    }

    fn owner(&self, data: &Data, name: &Hostname) -> Option<Owner> {
        if let Some(&entry) = self.claims.get(&(data, name)) {
            return Some(Owner::Entry(entry));
        }
        let id = self.hosts.owner_of(data, name)?;
        (!self.replaced.contains(&id)).then_some(Owner::Host(id))
    }

    fn fields(&self, entry: usize) -> Option<&'a HostFields> {
        self.entries.get(entry).map(|entry| entry.fields)
    }

    fn enter(&mut self, row: usize, fields: &'a HostFields, replaces: Option<&'a Arc<Host>>) {
        self.claim(self.entries.len(), fields);
        self.replaced.extend(replaces.map(|host| host.id));
        self.entries.push(Entry {
            row,
            fields,
            replaces,
        });
    }

    /// Replaces an entry by a row with the same address and hostname, if that is later in the file.
    fn overwrite(&mut self, entry: usize, row: usize, fields: &'a HostFields) {
        if let Some(old) = self.entries.get_mut(entry) {
            // Rows with ids come first.
            if old.row > row {
                return self.skipped.push((row, Owner::Entry(entry)));
            }
            self.skipped.push((old.row, Owner::Entry(entry)));
            for name in old.fields.names() {
                self.claims.remove(&(&old.fields.data, name));
            }
            old.row = row;
            old.fields = fields;
            self.claim(entry, fields);
        }
    }

    fn claim(&mut self, entry: usize, fields: &'a HostFields) {
        for name in fields.names() {
            self.claims.insert((&fields.data, name), entry);
        }
    }

    /// The skipped rows with information that no host has after the import.
    fn left_out(&self) -> LeftOut {
        let mut rows: Vec<u32> = Vec::new();
        for &(index, owner) in &self.skipped {
            if let Some(row) = self.rows.get(index)
                && self.is_lost(row, owner)
            {
                rows.extend(u32::try_from(index + 1));
            }
        }
        rows.sort_unstable();
        let total =
            u32::try_from(rows.len()).expect("the number of rows was checked against its bound");
        rows.truncate(LISTED_MAX);
        LeftOut {
            rows: rows.into(),
            total,
        }
    }

    /// Whether a name of the row has no owner, or `owner` lacks other fields of the row.
    fn is_lost(&self, row: &HostFields, owner: Owner) -> bool {
        let differs = |other: &HostFields| {
            (row.comment.is_some() && row.comment != other.comment)
                || row
                    .tags
                    .iter()
                    .any(|tag| !other.tags.as_slice().contains(tag))
                || (row.mac.is_some() && row.mac != other.mac)
                || row.enabled != other.enabled
                || sets_other_policy(row, other)
        };
        let other = match owner {
            Owner::Entry(entry) => self.fields(entry).is_some_and(differs),
            Owner::Host(id) => self.hosts.host(id).is_some_and(|it| differs(&it.fields)),
        };
        let gone = |name| match self.owner(&row.data, name) {
            Some(Owner::Entry(_)) => false,
            Some(Owner::Host(_)) => self.mode.is_exact(),
            None => true,
        };
        other || row.names().any(gone)
    }

    /// The hosts that an exact import deletes.
    fn deleted(&self) -> Vec<&'a Arc<Host>> {
        let is_deleted = |host: &&Arc<Host>| {
            let named = || {
                let mut names = host.names();
                names.any(|name| self.claims.contains_key(&(&host.data, name)))
            };
            let has_line = || host.enabled && !self.hosts.has_policy(&host.hostname);
            let listed = self.mode == ConflictMode::Exact || has_line() || named();
            listed && !self.replaced.contains(&host.id)
        };
        match self.mode.is_exact() {
            true => self.hosts.hosts().filter(is_deleted).collect(),
            false => Vec::new(),
        }
    }

    /// The fields of the host that an entry makes or replaces.
    fn result(&self, entry: &Entry<'_>, now: Timestamp) -> HostFields {
        let given = self.given.get(entry.row);
        let cleared = given.map(|row| row.cleared).unwrap_or_default();
        let old = entry.replaces.and_then(|host| host.policy.as_deref());
        let kept = entry.replaces.filter(|_| self.mode != ConflictMode::Exact);
        let with_mac = entry
            .replaces
            .filter(|_| given.is_none_or(|row| !row.clears_mac));
        let fields = HostFields {
            ttl: entry.fields.ttl.or_else(|| kept?.ttl),
            expires: entry.fields.expires.or_else(|| kept?.expires),
            mac: entry.fields.mac.or_else(|| with_mac?.mac),
            policy: merged_policy(entry.fields, cleared, old, now),
            ..entry.fields.clone()
        };
        match (entry.replaces, self.mode) {
            (Some(host), ConflictMode::ReplaceLine) => merge_line(host, &fields),
            // The file lists the host, so it is published afterwards.
            (Some(host), ConflictMode::ExactLine) => HostFields {
                enabled: fields.enabled,
                ..merge_line(host, &fields)
            },
            _ => fields,
        }
    }

    /// The reservations after the import, of the hosts that keep their MAC address.
    fn kept_reservations(&self, deleted: &[&Arc<Host>], now: Timestamp) -> Reservations {
        let mut reserved = self.hosts.reserved().clone();
        deleted.iter().for_each(|host| reserved.remove(host));
        for entry in &self.entries {
            if let Some(host) = entry.replaces.filter(|host| host.mac.is_some()) {
                reserved.remove(host);
                let fields = self.result(entry, now);
                if fields.mac == host.mac {
                    reserved.insert(host.id, &fields);
                }
            }
        }
        reserved
    }

    fn finish(
        mut self,
        records: Option<&RecordImport>,
        delete_all: bool,
        stamp: &Stamp,
    ) -> Result<Drafted, Rejection> {
        std::mem::take(&mut self.conflicts).refuse()?;
        let mut ids = NewIds::new(self.hosts, stamp);
        let deleted = match records {
            Some(RecordImport { only: true, .. }) => Vec::new(),
            _ => self.deleted(),
        };
        // Disabled hosts may remain: nothing is published then.
        let deletes_all = !deleted.is_empty() && self.replaced.is_empty();
        let replaces_one = deleted.len() == 1 && !self.entries.is_empty();
        if deletes_all && !replaces_one && !delete_all {
            let hosts = deleted.len();
            return Err(Rejection::DeletesAll { hosts });
        }
        let mut events = Vec::with_capacity(self.entries.len() + deleted.len());
        events.extend(deleted.iter().map(|host| Event::HostDeleted {
            id: host.id,
            reason: DeleteReason::Requested,
            old: Arc::clone(host),
        }));
        let (mut created, mut updated) = (0, 0);
        let mut reserved = self.kept_reservations(&deleted, stamp.at);
        for entry in &self.entries {
            let mut fields = self.result(entry, stamp.at);
            let id = entry.replaces.map_or_else(|| ids.next_id(), |host| host.id);
            let old_mac = entry.replaces.and_then(|host| host.mac);
            if fields.mac != old_mac {
                if reserved.check(id, &fields).is_err() {
                    fields.mac = old_mac;
                }
                reserved.insert(id, &fields);
            }
            match entry.replaces {
                None => {
                    created += 1;
                    events.push(Event::HostCreated { id, fields });
                }
                Some(host) => {
                    let changes = update_events(host, &fields);
                    updated += u32::from(!changes.is_empty());
                    events.extend(changes);
                }
            }
        }
        let records =
            records.map(|it| record::import(self.hosts, it, self.mode, delete_all, &mut ids));
        let records = records.transpose()?.unwrap_or_default();
        events.extend(records.events);
        let processed = u32::try_from(self.rows.len())
            .expect("the number of rows was checked against its bound");
        let counts = ImportCounts {
            processed,
            created,
            updated,
            skipped: processed - created - updated,
            left_out: self.left_out(),
            deleted: count(deleted.len()),
            records: records.counts,
        };
        if events.is_empty() {
            return Ok(Drafted::Nothing(Outcome::Imported(counts)));
        }
        let relied_on = self.relied_on.iter().filter_map(|id| self.hosts.host(*id));
        let expected = relied_on
            .map(|host| Expected {
                id: host.id,
                version: host.version,
            })
            .chain(records.expected)
            .collect();
        Ok(Drafted::Change(Draft {
            events,
            reply: Reply::Imported(counts),
            expected,
        }))
    }
}

fn within_rows(rows: usize) -> Result<(), Rejection> {
    if rows > IMPORT_ROWS_MAX {
        let limit = IMPORT_ROWS_MAX;
        return Err(Rejection::ImportTooLarge { rows, limit });
    }
    Ok(())
}

/// The policy that `row` gives a host with the policy `old`. A file may have none, a part, or all of a policy. The host
/// keeps the parts that the row neither has nor clears, and its time of [`Mode::Stay`], which no file has.
fn merged_policy(
    row: &HostFields,
    cleared: PolicyParts,
    old: Option<&Policy>,
    now: Timestamp,
) -> Option<Arc<Policy>> {
    let new = row.policy.as_deref();
    let old_site = old.and_then(|old| old.site.as_ref());
    let old_failover = old.and_then(|old| old.failover.as_ref());
    let site = new.and_then(|new| new.site.as_ref());
    let site = site.or(old_site.filter(|_| !cleared.site));
    let failover = new.and_then(|new| new.failover.as_ref());
    let failover = failover.or(old_failover.filter(|_| !cleared.failover));
    let failover = failover.map(|failover| Failover {
        mode: match failover.mode {
            Mode::Stay { .. } => Mode::Stay {
                since: old_failover
                    .and_then(|old| old.mode.stay_since())
                    .unwrap_or(now),
            },
            mode => mode,
        },
        lists: match old_failover {
            Some(old) if failover.lists.is_empty() && !cleared.lists => old.lists.clone(),
            _ => failover.lists.clone(),
        },
        ..failover.clone()
    });
    Policy::new(site.cloned(), failover)
}

/// Whether `row` has a part of a policy that `other` lacks.
fn sets_other_policy(row: &HostFields, other: &HostFields) -> bool {
    let old = other.policy.as_deref();
    merged_policy(row, PolicyParts::default(), old, Timestamp::default()) != other.policy
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_import_has_200_000_rows_at_most() {
        assert!(within_rows(199_999).is_ok());
        assert!(within_rows(200_000).is_ok());
        assert_eq!(
            within_rows(200_001).unwrap_err().reason(),
            "IMPORT_TOO_LARGE"
        );
    }
}
