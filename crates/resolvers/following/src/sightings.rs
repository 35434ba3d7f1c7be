//! What a follower remembers of its earlier readings: since when it has each entry, and which entries it has given up.

use std::collections::{BTreeMap, BTreeSet};

use hosts::{Host, HostFields, Hostname, Origin, Projection, RecordName};
use serde::{Deserialize, Serialize};

use crate::entries::ROWS_MAX;
use crate::keys::{EntryName, keys};
use crate::plan::Follower;

/// All maps and sets have the [`keys`] of entries.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Sightings {
    /// The entries of the previous reading, each with the revision at which it was first read.
    pub(crate) since: BTreeMap<String, u64>,
    /// Those of them that must be disabled.
    pub(crate) outdated: BTreeSet<String>,
    /// The entries that have left the files while their names lived elsewhere, and the static leases that have returned after
    /// their migration. Each has the revision of that time.
    pub(crate) given_up: BTreeMap<String, u64>,
}

impl Sightings {
    /// The entries of the previous reading.
    pub fn entries(&self) -> BTreeSet<String> {
        self.since.keys().cloned().collect()
    }

    /// Those of them that an edit elsewhere has replaced.
    pub const fn outdated(&self) -> &BTreeSet<String> {
        &self.outdated
    }

    /// The memory after a reading with these `names`. An entry that is missing for a moment has not left.
    pub(crate) fn after(
        &self,
        names: &[EntryName<'_>],
        outdated: BTreeSet<String>,
        hosts: &Projection,
        follower: Follower<'_>,
    ) -> Self {
        let revision = hosts.revision().get();
        let mut next = Self {
            since: BTreeMap::new(),
            outdated,
            given_up: self.given_up.clone(),
        };
        for EntryName { key, .. } in names {
            // The revision falls when a node takes the state of another one.
            let since = self
                .since
                .get(key)
                .map_or(revision, |&since| since.min(revision));
            next.since.insert(key.clone(), since);
            let is_typed = follower.previous_reading().is_some() && !self.since.contains_key(key);
            if is_typed && is_migrated_lease(key, hosts) {
                next.given_up.insert(key.clone(), revision);
            }
            let is_back = next.given_up.contains_key(key) && !next.outdated.contains(key);
            if is_back && is_own(key, hosts, follower) == Some(true) {
                next.given_up.remove(key);
            }
        }

        let present = BTreeSet::from_iter(names.iter().map(|name| &name.set.name));
        for (key, &since) in &self.since {
            if next.since.contains_key(key) {
                continue;
            }
            let was_outdated = self.outdated.contains(key);
            if !follower.is_settled {
                next.since.insert(key.clone(), since);
                next.outdated.extend(was_outdated.then(|| key.clone()));
                continue;
            }
            let is_changed = name_in(key).is_some_and(|name| present.contains(&name));
            if was_outdated || (!is_changed && is_own(key, hosts, follower) == Some(false)) {
                next.given_up.insert(key.clone(), revision);
            }
        }
        next.forget_oldest();
        next
    }

    /// Whether the files have lacked `entry` while its name lived elsewhere.
    pub(crate) fn has_given_up(&self, entry: &HostFields) -> bool {
        keys(entry).any(|key| self.given_up.contains_key(&key))
    }

    /// Whether `entry` is a CNAME that the reading had as an alias of its outdated target.
    pub(crate) fn had_as_outdated_alias(&self, entry: &HostFields) -> bool {
        let Some(target) = entry.cname_target() else {
            return false;
        };
        let own_data = self.outdated_data(&entry.hostname);
        !own_data.is_disjoint(&self.outdated_data(&target))
    }

    /// The first word of the data in each outdated key of `name`.
    fn outdated_data(&self, name: &Hostname) -> BTreeSet<&str> {
        let prefix = format!("{name} ");
        let keys = self.outdated.iter();
        keys.filter_map(|key| key.strip_prefix(&prefix)?.split(' ').nth(1))
            .collect()
    }

    fn forget_oldest(&mut self) {
        let excess = self.given_up.len().saturating_sub(GIVEN_UP_MAX);
        if excess > 0 {
            let mut by_age = Vec::from_iter(std::mem::take(&mut self.given_up));
            by_age.sort_by_key(|(_, revision)| *revision);
            self.given_up.extend(by_age.into_iter().skip(excess));
        }
    }
}

/// Whether the row with this `key` belongs to the follower; `None` if the cluster has none.
fn is_own(key: &str, hosts: &Projection, follower: Follower<'_>) -> Option<bool> {
    Some(row_with(key, hosts)?.is_owned_by(follower.owner))
}

fn is_migrated_lease(key: &str, hosts: &Projection) -> bool {
    row_with(key, hosts).is_some_and(|row| {
        row.mac.is_some() && hosts.origin_at(row.version) == Some(Origin::Migration)
    })
}

fn row_with<'a>(key: &str, hosts: &'a Projection) -> Option<&'a Host> {
    let mut rows = hosts.stored_at(&name_in(key)?).into_iter();
    let row = rows.find(|row| keys(row).any(|other| other == key))?;
    Some(row)
}

fn name_in(key: &str) -> Option<RecordName> {
    key.split(' ').next()?.parse().ok()
}

/// All rows of a resolver, each with a short name.
const GIVEN_UP_MAX: usize = 2 * ROWS_MAX;
