//! The entries in the generated files of the earlier server: their tags, and the zone lines that go with them.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use hosts::HostFields;
use hosts::error_chain::chain;
use hosts_formats::earlier_server::{HEADER, has_header};
use hosts_formats::{Row, hosts_file};

use super::definition::definitions;
use super::item::{EntryKind, Item, Items};
use super::{Plan, SettingsFile, Syntax, remarks};
use crate::earlier_server::{LACKS_ALIASES, zone_entries};

/// The host from which that server has generated an entry.
pub(super) struct GeneratedHost {
    pub(super) fields: HostFields,
    /// The line that declares its zone; `None` in a hosts file.
    zone_line: Option<u32>,
    warnings: Vec<String>,
}

/// The zones that a migration ends. They have also answered for all names below their host.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct EndedZones {
    addresses: BTreeMap<String, BTreeSet<IpAddr>>,
    /// The names that have an entry of their own.
    defined: BTreeSet<String>,
}

impl EndedZones {
    /// The names of the zones.
    pub fn names(&self) -> Vec<String> {
        self.addresses.keys().cloned().collect()
    }

    /// Whether no zone ends.
    pub fn is_empty(&self) -> bool {
        self.addresses.is_empty()
    }

    /// Whether one of the zones has given this answer to a name below it, so that the answer is meant to change.
    pub fn have_answered(&self, name: &str, mut answer: impl Iterator<Item = IpAddr>) -> bool {
        if self.defined.contains(name) {
            return false;
        }
        let mut rest = name;
        while let Some((_, parent)) = rest.split_once('.') {
            if let Some(of_zone) = self.addresses.get(parent) {
                return answer.all(|address| of_zone.contains(&address));
            }
            rest = parent;
        }
        false
    }
}

/// Sets [`Item::generated`] for the `items` of one file, if it is from that server.
pub(super) fn mark(file: &SettingsFile, items: &mut [Item<'_>]) {
    if !has_header(file.text.as_bytes()) {
        return;
    }
    let lines = BTreeMap::from_iter((1..).zip(file.text.lines()));
    let in_zones = zone_entries(&file.text);
    for item in items {
        let number = item.lines.start();
        let in_zone = in_zones.get(number);
        let line = match (in_zone, lines.get(number)) {
            (Some(entry), _) => entry.hosts_line(),
            (None, Some(line)) if file.syntax == Syntax::Hosts => (*line).to_owned(),
            _ => continue,
        };
        // The importer of the file's syntax reports an invalid entry.
        if let Ok(parsed) = hosts_file::parse(format!("{HEADER}\n{line}").as_bytes())
            && let [row] = parsed.rows.as_slice()
        {
            item.kind = Some(EntryKind::Host);
            item.comment = None;
            item.generated = Some(Box::new(GeneratedHost {
                fields: row.host.clone(),
                zone_line: in_zone.map(|entry| entry.zone_line),
                warnings: parsed
                    .warnings
                    .iter()
                    .map(|warning| chain(&warning.kind))
                    .collect(),
            }));
        }
    }
}

/// Gives the new hosts their tags and comments, also if another file has the same entry.
pub(super) fn add_tags(items: &Items<'_>, rows: &mut [Row]) {
    let mut by_name = BTreeMap::new();
    for (_, _, host) in generated(items) {
        by_name.insert(
            (host.fields.address(), host.fields.hostname.clone()),
            &host.fields,
        );
    }
    for Row { host, .. } in rows.iter_mut().filter(|row| row.id.is_none()) {
        let found = host
            .names()
            .find_map(|name| by_name.get(&(host.address(), name.clone())));
        if let Some(original) = found {
            host.tags = original.tags.clone();
            host.comment = original.comment.clone().or(host.comment.take());
        }
    }
}

impl Plan {
    /// Notes the zones whose entries are all among `moved`, and returns the numbers of the items that declare them.
    pub(super) fn end_zones(&mut self, items: &Items<'_>, moved: &BTreeSet<u32>) -> Vec<u32> {
        let mut staying = BTreeSet::new();
        for (number, _, host) in generated(items) {
            if !moved.contains(&number) {
                staying.insert(&host.fields.hostname);
            }
        }
        let mut places = BTreeSet::new();
        for (_, item, host) in generated(items) {
            let name = &host.fields.hostname;
            if let Some(line) = host.zone_line
                && !staying.contains(name)
            {
                places.insert((&item.file.path, line));
                let addresses = self.ended_zones.addresses.entry(name.to_string());
                addresses.or_default().extend(item.addresses());
            }
        }
        if places.is_empty() {
            return Vec::new();
        }

        let mut numbers = Vec::new();
        for (number, item) in items.numbered() {
            let names = definitions(item)
                .into_iter()
                .map(|definition| definition.name);
            self.ended_zones.defined.extend(names);
            if places.contains(&(&item.file.path, *item.lines.start())) {
                numbers.push(number);
            }
        }
        numbers
    }

    /// Notes what the import changes in the entries with these numbers.
    pub(super) fn add_warnings(&mut self, items: &Items<'_>, imported: &BTreeSet<u32>) {
        let mut reasons = BTreeMap::new();
        let mut zone_files = BTreeSet::new();
        for (number, item, host) in
            generated(items).filter(|(number, ..)| imported.contains(number))
        {
            if !host.warnings.is_empty() {
                reasons.insert(number, host.warnings.join("; "));
            }
            if host.zone_line.is_some() && zone_files.insert(&item.file.path) {
                self.warnings
                    .push(format!("{}: {LACKS_ALIASES}", item.file.path));
            }
        }
        self.warnings
            .extend(remarks(items, &reasons).iter().map(ToString::to_string));
    }
}

fn generated<'a>(
    items: &'a Items<'a>,
) -> impl Iterator<Item = (u32, &'a Item<'a>, &'a GeneratedHost)> {
    items
        .numbered()
        .filter_map(|(number, item)| Some((number, item, item.generated.as_deref()?)))
}
