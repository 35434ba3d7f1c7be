//! Plans the edits that disable whole groups of entries, whose names were edited elsewhere (ADR 86).
//!
//! A group can be disabled if the cluster can replace each of its entries, and their files are writable. A static lease with
//! options stays, but the other entries of its group go: dnsmasq then prefers the address in the node's hosts file.

use std::collections::{BTreeMap, BTreeSet};

use hosts::{HostFields, RecordName};
use serde::{Deserialize, Serialize};

use super::commenting::Mark;
use super::groups::Groups;
use super::item::{EntryKind, Item, Items};
use super::reading::Reading;
use super::{Cluster, Edit, SettingsFile, Syntax, Unreadable};
use super::{commenting, generated, local_rules, pihole_lists, shown, uci_sections};

/// The entries of a resolver, in the groups that move whole.
pub struct EntryGroups<'a> {
    files: &'a [SettingsFile],
    items: Items<'a>,
    /// For an empty cluster, as the follower reads them.
    reading: Reading,
    groups: Vec<Group>,
    /// That of the lines which [`Self::disable`] turns into comments.
    mark: Mark,
}

#[derive(Default)]
struct Group {
    keys: BTreeSet<String>,
    names: BTreeSet<RecordName>,
    /// The numbers of its items, apart from static leases with options.
    numbers: BTreeSet<u32>,
    has_lease_with_options: bool,
    obstacle: Option<String>,
}

/// What disabling some groups changes.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Disabling {
    /// One edit for each file. That of pihole.toml is the last, because Pi-hole restarts when it is written.
    pub edits: Vec<Edit>,
    pub groups: Vec<DisabledGroup>,
    /// The names of their rows.
    pub names: BTreeSet<RecordName>,
}

/// All that is needed to show a disabled group, and to enable it again.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct DisabledGroup {
    pub keys: BTreeSet<String>,
    pub names: Vec<String>,
    /// The path and the text of each entry, for people.
    pub entries: Vec<(String, String)>,
    /// The edits of files that have nothing but this group. [`super::restored`] applies them to the real files.
    pub excerpts: Vec<Edit>,
}

impl<'a> EntryGroups<'a> {
    /// Reads `files`, which are in the order in which the resolver reads them.
    ///
    /// `keys` identifies the names of a row, and `why_read_only` gives the obstacle of a file that is not writable.
    ///
    /// # Errors
    /// As [`super::own_rows`].
    pub fn of<K: IntoIterator<Item = String>>(
        files: &'a [SettingsFile],
        cluster: Cluster<'_>,
        keys: impl Fn(&HostFields) -> K,
        why_read_only: impl Fn(&SettingsFile) -> String,
    ) -> Result<Self, Unreadable> {
        let items = Items::of(files)?;
        let reading = Reading::of(&items, Cluster::default())?;
        let group_of = Groups::of(&items, &reading);

        let mut by_id = BTreeMap::<u32, Group>::new();
        let hosts = reading.hosts.iter().map(|row| (row.place.line, &row.host));
        let records = reading.records.iter().map(|(number, row)| (*number, row));
        for (number, row) in hosts.chain(records) {
            let group = by_id.entry(group_of.of_item(number)).or_default();
            group.keys.extend(keys(row));
            group.names.extend(row.record_sets().map(|set| set.name));
        }

        let replacing = Reading::of(&items, cluster)?;
        let locks = pihole_lists::locks(files)?;
        for (number, item) in items.numbered() {
            let Some(group) = by_id.get_mut(&group_of.of_item(number)) else {
                continue;
            };
            if !gives_answers(item, &reading) {
                continue;
            }
            let is_lease = item.kind == Some(EntryKind::Lease) && item.pinned.is_none();
            if is_lease && reading.kept.contains_key(&number) {
                group.has_lease_with_options = true;
                continue;
            }
            group.numbers.insert(number);
            if group.obstacle.is_some() {
                continue;
            }
            group.obstacle = if let Some(why) = replacing.kept.get(&number) {
                Some(why.clone())
            } else if !replacing.whole.contains(&number) {
                Some("the cluster cannot replace all that it says".to_owned())
            } else if !item.file.is_writable {
                Some(why_read_only(item.file))
            } else {
                item.element.and_then(|(list, _)| locks.get(list).cloned())
            };
        }
        fix_groups_of_leases(&mut by_id, &items, &group_of, &keys)?;
        Ok(Self {
            files,
            items,
            reading,
            groups: by_id.into_values().collect(),
            mark: Mark::next(),
        })
    }

    /// The keys of all rows.
    pub fn keys(&self) -> impl Iterator<Item = &String> {
        self.groups.iter().flat_map(|group| &group.keys)
    }

    /// Why only the user can disable the entries of a key, as the end of a sentence.
    pub fn obstacles(&self) -> BTreeMap<String, String> {
        let mut by_key = BTreeMap::new();
        for group in &self.groups {
            if let Some(why) = &group.obstacle {
                by_key.extend(group.keys.iter().map(|key| (key.clone(), why.clone())));
            }
        }
        by_key
    }

    /// The entries and settings, without comments and layout. Pi-hole and `uci` change those by themselves.
    pub fn statements(&self) -> impl Iterator<Item = String> {
        self.items.numbered().map(|(_, item)| item.identity())
    }

    /// Disables each group that has no obstacle, and only `outdated` keys.
    ///
    /// # Errors
    /// A file cannot take the edit.
    pub fn disable(&self, outdated: &BTreeSet<String>) -> Result<Disabling, Unreadable> {
        let mut disabling = Disabling::default();
        let mut all = BTreeSet::new();
        for group in &self.groups {
            if group.obstacle.is_some() || !group.keys.is_subset(outdated) {
                continue;
            }
            let numbers = self.with_rules(&group.numbers);
            disabling.groups.push(self.describe(group, &numbers)?);
            disabling.names.extend(group.names.iter().cloned());
            all.extend(numbers);
        }

        for file in self.files {
            let items = all.iter().filter_map(|number| self.items.get(*number));
            let entries = Vec::from_iter(items.filter(|item| item.file.path == file.path));
            disabling
                .edits
                .extend(edit_without(file, &entries, self.mark)?);
        }
        disabling
            .edits
            .sort_by_key(|edit| edit.syntax == Syntax::PiHole);
        Ok(disabling)
    }

    /// Adds the zones and rules that exist only for these entries. They would hide the rows of the cluster.
    fn with_rules(&self, entries: &BTreeSet<u32>) -> BTreeSet<u32> {
        let mut numbers = entries.clone();
        numbers.extend(generated::zone_lines(&self.items, entries));
        numbers.extend(local_rules::of_moved_records(
            &self.items,
            &self.reading.records,
            entries,
        ));
        numbers
    }

    fn describe(
        &self,
        group: &Group,
        numbers: &BTreeSet<u32>,
    ) -> Result<DisabledGroup, Unreadable> {
        let items = Vec::from_iter(numbers.iter().filter_map(|number| self.items.get(*number)));
        let mut excerpts = Vec::new();
        for file in self.files {
            let mut own = items.clone();
            own.retain(|item| item.file.path == file.path);
            if !own.is_empty() {
                own.sort_by_key(|item| *item.lines.start());
                excerpts.push(excerpt(file, &own, self.mark)?);
            }
        }
        let entries = items
            .iter()
            .map(|item| (item.file.path.clone(), shown(&item.text)));
        Ok(DisabledGroup {
            keys: group.keys.clone(),
            names: group.names.iter().map(RecordName::to_string).collect(),
            entries: entries.collect(),
            excerpts,
        })
    }
}

/// Gives an obstacle to each group with a static lease that stays, unless it has other entries that can go alone. They
/// cannot if the lease would then give a name new data, which the follower would take for an edit.
fn fix_groups_of_leases<K: IntoIterator<Item = String>>(
    by_id: &mut BTreeMap<u32, Group>,
    items: &Items<'_>,
    group_of: &Groups,
    keys: impl Fn(&HostFields) -> K,
) -> Result<(), Unreadable> {
    let mut beside_leases = BTreeSet::new();
    for group in by_id.values_mut() {
        if !group.has_lease_with_options || group.obstacle.is_some() {
            continue;
        }
        if group.numbers.is_empty() {
            group.obstacle = Some(LEASE_WITH_OPTIONS.to_owned());
        }
        beside_leases.extend(group.numbers.iter().copied());
    }
    if beside_leases.is_empty() {
        return Ok(());
    }

    for row in Reading::without(items, &beside_leases, Cluster::default())?.hosts {
        let Some(group) = by_id.get_mut(&group_of.of_item(row.place.line)) else {
            continue;
        };
        // The key of an alias has no MAC, and the name of the lease may have been one.
        let as_alias = HostFields {
            mac: None,
            ..row.host.clone()
        };
        let mut both_keys = keys(&row.host).into_iter().zip(keys(&as_alias));
        let is_new = both_keys
            .any(|(key, of_alias)| !group.keys.contains(&key) && !group.keys.contains(&of_alias));
        if is_new && group.has_lease_with_options && group.obstacle.is_none() {
            group.obstacle = Some(LEASE_WITH_OPTIONS.to_owned());
        }
    }
    Ok(())
}

const LEASE_WITH_OPTIONS: &str =
    "the cluster cannot store all of its static lease, such as options";

/// Whether the resolver answers a name because of `item`. The others stay, and stand in nobody's way.
fn gives_answers(item: &Item<'_>, reading: &Reading) -> bool {
    match item.kind {
        None => false,
        Some(EntryKind::Lease) => reading.serves_dhcp && item.addresses().next().is_some(),
        Some(_) => !item.is_blocking_or_local(),
    }
}

/// The edit that disables these `entries` of `file`; `None` if it would change nothing.
fn edit_without(
    file: &SettingsFile,
    entries: &[&Item<'_>],
    mark: Mark,
) -> Result<Option<Edit>, Unreadable> {
    if entries.is_empty() || !file.is_writable {
        return Ok(None);
    }
    let lines = entries.iter().flat_map(|entry| entry.lines.clone());
    let after = match file.syntax {
        Syntax::PiHole => {
            pihole_lists::without(file, entries).map_err(|why| Unreadable::new(&file.path, why))?
        }
        Syntax::Uci => uci_sections::disabled(&file.text, &lines.collect(), mark),
        _ => commenting::disabled(&file.text, &lines.collect(), mark),
    };
    Ok((after != file.text).then(|| Edit {
        path: file.path.clone(),
        syntax: file.syntax,
        before: file.text.clone(),
        after,
    }))
}

/// The edit that disables `items` in a file which has only them.
fn excerpt(file: &SettingsFile, items: &[&Item<'_>], mark: Mark) -> Result<Edit, Unreadable> {
    let (before, after) = match file.syntax {
        Syntax::PiHole => {
            pihole_lists::excerpt(file, items).map_err(|why| Unreadable::new(&file.path, why))?
        }
        _ => line_excerpt(file, items, mark),
    };
    Ok(Edit {
        path: file.path.clone(),
        syntax: file.syntax,
        before,
        after,
    })
}

/// The texts before and after that edit.
fn line_excerpt(file: &SettingsFile, items: &[&Item<'_>], mark: Mark) -> (String, String) {
    let lines = Vec::from_iter(file.text.split_inclusive('\n'));
    let mut head = "";
    let mut items = items.to_vec();
    if file.syntax == Syntax::Uci {
        // The values of `address` belong to this section.
        head = "config dnsmasq\n";
        items.sort_by_key(|item| item.kind != Some(EntryKind::Wildcard));
    }
    let mut entries = String::new();
    for item in items {
        entries += uci_sections::text_of(&lines, &item.lines).trim_end();
        entries.push('\n');
    }
    let numbers = (1..).zip(entries.lines()).map(|(number, _)| number);
    let disabled = commenting::disabled(&entries, &numbers.collect(), mark);
    (format!("{head}{entries}"), format!("{head}{disabled}"))
}
