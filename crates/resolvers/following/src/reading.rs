//! The stored reading: what a follower remembers of its resolver, so that it can tell what is new there.

use std::collections::{BTreeMap, BTreeSet};

use hosts::{HostFields, Hostname, RecordName};
use serde::{Deserialize, Serialize};

use crate::entries::{Entries, ROWS_MAX};
use crate::keys::{EntryName, data_key, keys, name_in};

mod format_17;

/// All maps and sets have the [`crate::keys`] of entries.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct LastReading {
    pub(crate) entries: BTreeSet<String>,
    /// Those of them that must be disabled.
    pub(crate) outdated: BTreeSet<String>,
    /// Those of them that a person has typed here since the last sync.
    pub(crate) typed: BTreeSet<String>,
    /// The entries that the cluster has not taken yet.
    pub(crate) waiting: BTreeMap<String, Waiting>,
    /// The entries that were disabled, while their marks exist.
    pub(crate) disabled: BTreeMap<String, Mark>,
    /// The tags that the rows of these entries must still get.
    pub(crate) heirs: BTreeMap<String, String>,
    /// [`Entries::marks`] of this reading.
    pub(crate) marks: BTreeSet<u64>,
    /// [`Entries::lacks_dhcp`] of this reading.
    pub(crate) lacks_dhcp: bool,
    /// The cluster has all edits of this reading from this revision on. An earlier state would contradict them.
    pub revision: u64,
}

/// What an entry was when it began to wait.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Waiting {
    /// Part of a first reading.
    Old,
    /// An edit of a name that had these data. It loses if they change.
    EditOf(NameData),
}

/// The data of one name, as keys without a MAC.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct NameData {
    /// In the rows of this resolver.
    pub(crate) own: BTreeSet<String>,
    pub(crate) others: BTreeSet<String>,
}

impl NameData {
    pub(crate) fn all(&self) -> BTreeSet<String> {
        &self.own | &self.others
    }
}

/// The mark of a disabled entry.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Mark {
    /// A comment of version 0.10 with the name of the entry.
    Comment,
    Number(u64),
}

pub(crate) use format_17::Stored;

impl LastReading {
    /// The keys of its entries.
    pub const fn entries(&self) -> &BTreeSet<String> {
        &self.entries
    }

    /// Those of them that an edit elsewhere has replaced.
    pub const fn outdated(&self) -> &BTreeSet<String> {
        &self.outdated
    }

    /// Makes its entries those of a first reading, for a cluster that may have lost their edits.
    pub fn doubt(&mut self) {
        for key in self.entries.difference(&self.outdated) {
            self.waiting.entry(key.clone()).or_insert(Waiting::Old);
        }
    }

    /// Adds entries that the job may disable before the plan for their reading is committed. Their marks need them.
    pub fn note_outdated(&mut self, keys: &BTreeSet<String>) {
        self.entries.extend(keys.iter().cloned());
        self.outdated.extend(keys.iter().cloned());
    }

    /// The disabled entries whose marks have left the files. They count as never disabled.
    pub(crate) fn unmarked(&self, entries: &Entries) -> BTreeSet<&str> {
        let exists = mark_test(entries);
        // Enabling a line of version 0.10 removes its comment. A deployment would remove the others of its file, too.
        let mut rows = Vec::from_iter(&entries.rows);
        rows.retain(|entry| entries.files_with_old_marks.contains(&entry.list));
        let beside_comments =
            BTreeSet::from_iter(rows.iter().flat_map(|entry| keys(&entry.fields)));
        let is_enabled =
            |key: &String, mark| mark == Mark::Comment && beside_comments.contains(key);

        let disabled = self.disabled.iter();
        let gone = disabled.filter(|(key, mark)| !exists(key, **mark) && !is_enabled(key, **mark));
        gone.map(|(key, _)| key.as_str()).collect()
    }

    /// The reading that follows this one, with these `names` and none of them outdated, typed or waiting. Until the files
    /// are settled, a missing entry or mark has not left.
    pub(crate) fn next(
        &self,
        entries: &Entries,
        names: &[EntryName<'_>],
        is_settled: bool,
    ) -> Self {
        let mut next = Self {
            entries: names.iter().map(|name| name.key.clone()).collect(),
            disabled: self.disabled.clone(),
            heirs: self.heirs.clone(),
            marks: entries.marks.clone(),
            lacks_dhcp: entries.lacks_dhcp,
            ..Self::default()
        };
        if is_settled {
            let unmarked = self.unmarked(entries);
            next.disabled
                .retain(|key, _| !unmarked.contains(key.as_str()));
        } else {
            next.marks.extend(&self.marks);
        }
        next.disabled.retain(|key, _| !next.entries.contains(key));

        // One run of the job can end a host at once, and an option only with the restart.
        let newest = entries.marks.difference(&self.marks).max();
        let mark = newest.or(entries.marks.last()).copied();
        let mark = mark.map_or(Mark::Comment, Mark::Number);
        let exists = mark_test(entries);
        for key in &self.entries - &next.entries {
            let was_outdated = self.outdated.contains(&key);
            if was_outdated && exists(&key, mark) {
                next.disabled.insert(key, mark);
            } else if !is_settled {
                next.outdated.extend(was_outdated.then(|| key.clone()));
                next.typed.extend(self.typed.get(&key).cloned());
                if let Some(waiting) = self.waiting.get(&key) {
                    next.waiting.insert(key.clone(), waiting.clone());
                }
                next.entries.insert(key);
            }
        }

        // Another machine may have disabled these lines: one that this one replaces, or the source of a copied file.
        // Of an entry that was disabled twice, only the later mark shows that a file is not an older copy.
        for (key, number) in &entries.disabled {
            if !next.entries.contains(key) {
                let mark = Mark::Number(*number);
                let known = next.disabled.entry(key.clone()).or_insert(mark);
                *known = mark.max(*known);
            }
        }
        next.forget_oldest();
        next
    }

    /// Notes that the cluster has the `written` ones among all `names`. Their other entries do not lose to that change.
    pub(crate) fn note_written(&mut self, written: &[&EntryName<'_>], names: &[EntryName<'_>]) {
        let sets = BTreeSet::from_iter(written.iter().map(|name| &name.set));
        for name in names.iter().filter(|name| sets.contains(&name.set)) {
            if !self.entries.contains(&name.key)
                && self.waiting.get(&name.key) != Some(&Waiting::Old)
            {
                self.waiting.remove(&name.key);
            }
        }
        for name in written {
            self.waiting.remove(&name.key);
            self.entries.insert(name.key.clone());
        }
    }

    /// Whether `next` has no trace of an outdated entry, whose return would then be an edit.
    pub(crate) fn is_forgotten_by(&self, next: &Self) -> bool {
        let mut outdated = self.outdated.iter();
        outdated.any(|key| !next.entries.contains(key) && !next.disabled.contains_key(key))
    }

    /// The names that a person has typed here since the last sync.
    pub(crate) fn typed_names(&self) -> BTreeSet<RecordName> {
        self.typed.iter().filter_map(|key| name_in(key)).collect()
    }

    /// Whether `entry` is a CNAME that the reading had as an alias of its target.
    pub(crate) fn had_as_alias(&self, entry: &HostFields) -> bool {
        has_alias(&self.entries, entry)
    }

    /// The same for an outdated target.
    pub(crate) fn had_as_outdated_alias(&self, entry: &HostFields) -> bool {
        has_alias(&self.outdated, entry)
    }

    /// Whether `name` is that of a static lease which the reading had in the outdated row of a hosts line, as an alias.
    pub(crate) fn had_as_outdated_lease(&self, name: &EntryName<'_>) -> bool {
        let lease = &name.entry.fields;
        let Some(mac) = lease.mac else {
            return false;
        };
        let ending = format!(" {} {mac}", lease.data);
        self.outdated.contains(&data_key(&name.set, lease))
            && self.outdated.iter().any(|key| key.ends_with(&ending))
    }

    fn forget_oldest(&mut self) {
        let excess = self.disabled.len().saturating_sub(DISABLED_MAX);
        if excess > 0 {
            let mut by_age = Vec::from_iter(std::mem::take(&mut self.disabled));
            by_age.sort_by_key(|(_, mark)| *mark);
            self.disabled.extend(by_age.into_iter().skip(excess));
        }
    }
}

/// Whether `entry` is a CNAME, and these `keys` give its name and its target the same data.
fn has_alias(keys: &BTreeSet<String>, entry: &HostFields) -> bool {
    let Some(target) = entry.cname_target() else {
        return false;
    };
    !data_in(keys, &entry.hostname).is_disjoint(&data_in(keys, &target))
}

/// The first word of the data in each key of `name`.
fn data_in<'a>(keys: &'a BTreeSet<String>, name: &Hostname) -> BTreeSet<&'a str> {
    let prefix = format!("{name} ");
    let from_name = keys.range(prefix.clone()..);
    let of_name = from_name.map_while(|key| key.strip_prefix(&prefix));
    of_name.filter_map(|rest| rest.split(' ').nth(1)).collect()
}

/// Tells whether the files have a mark for the entry with a key.
fn mark_test(entries: &Entries) -> impl Fn(&str, Mark) -> bool {
    let is_label = |letter: char| letter.is_alphanumeric() || "-_".contains(letter);
    let comments = entries.old_marks.iter();
    let words = comments.flat_map(|comment| comment.split(move |letter| !is_label(letter)));
    let labels = BTreeSet::from_iter(words.map(str::to_ascii_lowercase));
    move |key, mark| match mark {
        Mark::Number(number) => entries.marks.contains(&number),
        Mark::Comment => {
            name_in(key).is_some_and(|name| labels.contains(name.hostname.first_label()))
        }
    }
}

/// All rows of a resolver, each with a short name.
const DISABLED_MAX: usize = 2 * ROWS_MAX;
