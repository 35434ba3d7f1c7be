//! An independent model of imports, written from the documentation and not from the rules in `hosts`.

use std::collections::{BTreeMap, BTreeSet};

use hosts::{
    Change, ConflictMode, Data, DropReason, Event, HostFields, HostId, Hostname, ImportCounts,
    ImportRow, LeftOut, Projection,
};

/// The result of an import: the imported and the deleted hosts, and the counts.
pub(crate) struct Imported {
    entries: Vec<Entry>,
    deleted: BTreeSet<HostId>,
    processed: usize,
    created: usize,
    updated: usize,
}

/// A host after the import.
struct Entry {
    /// Its row, counted from 0.
    row: usize,
    facts: HostFields,
    /// The existing host that it replaces; `None` for a new one.
    replaces: Option<HostId>,
}

/// The owner of an address and name.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Owner {
    Entry(usize),
    Host(HostId),
}

/// The result of importing `rows` into a state; `None` if the import is refused because of conflicts. An exact import
/// may delete all hosts.
pub(crate) fn imported(
    state: &Projection,
    rows: &[ImportRow],
    mode: ConflictMode,
) -> Option<Imported> {
    let replaces = !matches!(mode, ConflictMode::Skip | ConflictMode::Strict);
    let facts: Vec<HostFields> = rows.iter().map(|row| normalised(&row.host)).collect();
    let known: Vec<Option<HostId>> = rows
        .iter()
        .map(|row| row.id.filter(|id| state.host(*id).is_some()))
        .collect();
    if mode == ConflictMode::Strict && known.iter().any(Option::is_some) {
        return None;
    }
    let mut by_id: BTreeMap<HostId, usize> = BTreeMap::new();
    for (row, id) in known.iter().enumerate() {
        let first = id.map(|id| *by_id.entry(id).or_insert(row));
        if first.is_some_and(|first| facts.get(first) != facts.get(row)) {
            return None;
        }
    }
    if mode == ConflictMode::Skip {
        remove_blocked(state, &facts, &mut by_id);
    }

    let mut entries: Vec<Entry> = Vec::new();
    let mut claims: BTreeMap<(Data, Hostname), usize> = BTreeMap::new();
    let mut replaced: BTreeSet<HostId> = by_id.keys().copied().collect();
    let mut updates: Vec<(usize, Option<HostId>)> =
        by_id.iter().map(|(id, row)| (*row, Some(*id))).collect();
    updates.sort_unstable();
    // Rows with a known id that are not in `by_id` have no effect.
    let others = known.iter().enumerate().filter(|(_, id)| id.is_none());
    for (row, id) in updates
        .into_iter()
        .chain(others.map(|(row, _)| (row, None)))
    {
        let host = facts.get(row)?;
        let keys = || host.names().map(|name| (host.data.clone(), name.clone()));
        let entry_of = |key| claims.get(&key).map(|entry| Owner::Entry(*entry));
        let host_of = |(address, name): (Data, Hostname)| {
            let owner = state.owner_of(&address, &name)?;
            (!replaced.contains(&owner)).then_some(Owner::Host(owner))
        };
        let mut holders: BTreeSet<Owner> = match mode.is_exact() {
            // Hosts that are not in the file are deleted, so only its rows have names.
            true => keys().filter_map(entry_of).collect(),
            false => keys()
                .filter_map(|key| entry_of(key.clone()).or_else(|| host_of(key)))
                .collect(),
        };
        if id.is_some() && !holders.is_empty() {
            return None;
        }
        if mode.is_exact() && id.is_none() && holders.is_empty() {
            holders.extend(keys().find_map(host_of));
        }
        let place = match (holders.len(), holders.first().copied()) {
            (_, None) => entries.len(),
            (1, Some(Owner::Entry(entry))) if entries.get(entry)?.facts == *host => continue,
            _ if mode == ConflictMode::Skip => continue,
            (1, Some(Owner::Host(host))) if replaces => {
                replaced.insert(host);
                entries.len()
            }
            (1, Some(Owner::Entry(entry)))
                if replaces && entries.get(entry)?.facts.hostname == host.hostname =>
            {
                if entries.get(entry)?.row > row {
                    continue;
                }
                claims.retain(|_, holder| *holder != entry);
                entry
            }
            _ => return None,
        };
        claims.extend(keys().map(|key| (key, place)));
        match entries.get_mut(place) {
            Some(earlier) => (earlier.row, earlier.facts) = (row, host.clone()),
            None => entries.push(Entry {
                row,
                facts: host.clone(),
                replaces: match holders.first() {
                    Some(Owner::Host(host)) => Some(*host),
                    _ => id,
                },
            }),
        }
    }
    // A hosts file has no tags and no disabled hosts, so these fields stay. An exact one publishes all its hosts.
    for entry in &mut entries {
        if let Some(old) = entry.replaces.and_then(|id| state.host(id)) {
            // Only an exact import of all fields takes a TTL or an end away.
            if mode != ConflictMode::Exact {
                entry.facts.ttl = entry.facts.ttl.or(old.ttl);
                entry.facts.expires = entry.facts.expires.or(old.expires);
            }
            if matches!(mode, ConflictMode::ReplaceLine | ConflictMode::ExactLine) {
                entry.facts.tags = old.tags.clone();
            }
            if mode == ConflictMode::ReplaceLine {
                entry.facts.enabled = old.enabled;
            }
        }
    }
    let is_in_file = |host: &hosts::Host| {
        let mut names = host.names();
        names.any(|name| claims.contains_key(&(host.data.clone(), name.clone())))
    };
    let deleted = state.hosts().filter(|host| {
        let is_listed = mode == ConflictMode::Exact || host.enabled || is_in_file(host);
        mode.is_exact() && is_listed && !replaced.contains(&host.id)
    });
    let created = |entry: &&Entry| entry.replaces.is_none();
    let updated = |entry: &&Entry| {
        let old = entry.replaces.and_then(|id| state.host(id));
        old.is_some_and(|old| old.fields != entry.facts)
    };
    Some(Imported {
        processed: rows.len(),
        created: entries.iter().filter(created).count(),
        updated: entries.iter().filter(updated).count(),
        deleted: deleted.map(|host| host.id).collect(),
        entries,
    })
}

/// Removes rows that need a name of an earlier row with an id, or of a host that keeps its names.
fn remove_blocked(state: &Projection, facts: &[HostFields], by_id: &mut BTreeMap<HostId, usize>) {
    let all = by_id.clone();
    let shares = |one: &HostFields, other: &HostFields| {
        let mut names = one.names();
        one.data == other.data && names.any(|name| other.names().any(|n| n == name))
    };
    loop {
        let is_blocked = |row: usize| {
            let host = facts.get(row)?;
            let mut earlier = all.values().filter(|other| **other < row);
            let after_another =
                earlier.any(|other| facts.get(*other).is_some_and(|other| shares(other, host)));
            let mut owners = host
                .names()
                .filter_map(|name| state.owner_of(&host.data, name));
            Some(after_another || owners.any(|owner| !by_id.contains_key(&owner)))
        };
        let blocked = by_id
            .iter()
            .find(|(_, row)| is_blocked(**row) == Some(true));
        let Some(id) = blocked.map(|(id, _)| *id) else {
            return;
        };
        by_id.remove(&id);
    }
}

impl Imported {
    /// Whether the import has no effect, and therefore no log entry.
    pub(crate) fn changes_nothing(&self) -> bool {
        self.created + self.updated + self.deleted.len() == 0
    }

    /// Whether the counts in an answer are correct.
    pub(crate) fn counts(&self, returned: &ImportCounts) -> bool {
        let ImportCounts {
            processed,
            created,
            updated,
            skipped,
            left_out: LeftOut { rows: _, total },
            deleted,
            records: _,
        } = returned;
        let same = |returned: &u32, found: usize| usize::try_from(*returned) == Ok(found);
        same(processed, self.processed)
            && same(created, self.created)
            && same(updated, self.updated)
            && same(skipped, self.processed - self.created - self.updated)
            && same(deleted, self.deleted.len())
            && total <= skipped
    }

    /// Whether `change` does exactly this.
    pub(crate) fn is_done_by(
        &self,
        change: &Change,
        before: &Projection,
        after: &Projection,
    ) -> bool {
        let mut meant = self.deleted.clone();
        if self.deleted.iter().any(|id| after.host(*id).is_some()) {
            return false;
        }
        for Entry {
            row: _,
            facts,
            replaces,
        } in &self.entries
        {
            let Some(id) = after.owner_of(&facts.data, &facts.hostname) else {
                return false;
            };
            let new = before.host(id).is_none();
            let is_it = replaces.map_or(new, |old| old == id);
            let as_said = after.host(id).is_some_and(|host| host.fields == *facts);
            if !is_it || !as_said || !meant.insert(id) {
                return false;
            }
        }
        requested_events(change).all(|event| event.host().is_some_and(|id| meant.contains(&id)))
    }
}

/// The requested events of a change, without those that the leader adds: they discard old history and
/// snapshots, or raise the record format.
pub(crate) fn requested_events(change: &Change) -> impl Iterator<Item = &Event> {
    change.events.iter().filter(|event| {
        !matches!(
            event,
            Event::HistoryKept { .. }
                | Event::FormatRaised { .. }
                | Event::SnapshotDeleted {
                    reason: DropReason::Retired,
                    ..
                }
        )
    })
}

/// The row without its hostname among the aliases.
fn normalised(row: &HostFields) -> HostFields {
    HostFields {
        aliases: row.aliases.without(&row.hostname),
        ..row.clone()
    }
}
