//! The entries of a resolver that an edit elsewhere has replaced, and those that no edit elsewhere can replace.

use std::collections::{BTreeMap, BTreeSet};

use findings::faults::following::OutdatedEntry;
use hosts::{HostFields, Projection, RecordSet};

use crate::claims::rows_of;
use crate::entries::Entry;
use crate::keys::{EntryName, says_all_of};
use crate::last_edit::LastEdits;

/// The groups of entries that must be disabled.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Outdated {
    /// One entry of each group; those with an obstacle come first.
    pub entries: Vec<OutdatedEntry>,
    /// The [`crate::keys`] of all entries in the groups without an obstacle.
    pub keys: BTreeSet<String>,
    /// The names for which these entries have other data than the cluster, with and without an obstacle.
    pub names: BTreeSet<String>,
    /// Whether the cluster has the other names of these groups, so that nothing is lost with them.
    pub is_ready: bool,
    /// The entries among them that are new in this reading. A user may have typed them on purpose.
    pub returned: Vec<OldCopy>,
}

/// One name of a new entry that counts as older than the cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OldCopy {
    pub set: RecordSet,
    /// Its file, and its line if that is known.
    pub place: String,
    entry: HostFields,
}

impl OldCopy {
    /// Whether the cluster has its data again.
    pub fn is_in(&self, hosts: &Projection) -> bool {
        let rows = rows_of(hosts, &self.set);
        rows.iter()
            .any(|row| says_all_of(row, &self.entry, &self.set))
    }
}

/// The names in one file or page that can be edited only there.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FixedNames {
    pub place: String,
    /// The obstacle.
    pub why: String,
    pub names: Vec<String>,
}

impl Outdated {
    /// `fixed` has the obstacle of each group that has one.
    pub(crate) fn of(
        last: &LastEdits<'_>,
        names: &[EntryName<'_>],
        fixed: &BTreeMap<u32, &str>,
    ) -> Self {
        let mut outdated = Self::default();
        for (group, name) in &last.outdated {
            outdated.entries.push(OutdatedEntry {
                name: name.set.name.to_string(),
                place: name.entry.place.clone(),
                obstacle: fixed.get(group).map(|why| (*why).to_owned()),
            });
        }
        outdated
            .entries
            .sort_by_key(|entry| entry.obstacle.is_none());

        for EntryName { entry, key, .. } in names {
            if last.outdated.contains_key(&entry.group) && !fixed.contains_key(&entry.group) {
                outdated.keys.insert(key.clone());
            }
        }
        let contradicting = last.contradicting.iter();
        outdated.names = contradicting
            .map(|name| name.set.name.to_string())
            .collect();
        outdated
            .returned
            .extend(last.returned.iter().map(|name| OldCopy {
                set: name.set.clone(),
                place: name.entry.place.clone(),
                entry: name.entry.fields.clone(),
            }));
        outdated
    }
}

impl FixedNames {
    /// The `rows` in `fixed` groups, by place and obstacle. The largest list comes last.
    pub(crate) fn of(rows: &[Entry], fixed: &BTreeMap<u32, &str>) -> Vec<Self> {
        let mut lists = BTreeMap::<_, BTreeSet<_>>::new();
        for entry in rows {
            if let Some(&why) = fixed.get(&entry.group) {
                let names = lists.entry((&entry.list, why)).or_default();
                names.insert(entry.fields.name().to_string());
            }
        }
        let mut lists = Vec::from_iter(lists.into_iter().map(|((place, why), names)| Self {
            place: place.clone(),
            why: why.to_owned(),
            names: names.into_iter().collect(),
        }));
        lists.sort_by_key(|list| list.names.len());
        lists
    }
}
