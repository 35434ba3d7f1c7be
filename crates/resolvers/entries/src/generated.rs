//! The entries in the generated files of the earlier server: their tags, and the zone lines that go with them.

use std::collections::{BTreeMap, BTreeSet};

use hosts::HostFields;
use hosts_formats::earlier_server::{HEADER, has_header};
use hosts_formats::{Row, hosts_file};

use super::item::{EntryKind, Item, Items};
use super::{SettingsFile, Syntax};
use crate::readers::earlier_server::zone_entries;

/// The host from which that server has generated an entry.
pub(super) struct GeneratedHost {
    pub(super) fields: HostFields,
    /// The line that declares its zone; `None` in a hosts file.
    zone_line: Option<u32>,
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

/// The numbers of the items that declare the zones whose entries are all among `moved`.
pub(super) fn zone_lines(items: &Items<'_>, moved: &BTreeSet<u32>) -> Vec<u32> {
    let mut staying = BTreeSet::new();
    for (number, _, host) in generated(items) {
        if !moved.contains(&number) {
            staying.insert(&host.fields.hostname);
        }
    }
    let mut places = BTreeSet::new();
    for (_, item, host) in generated(items) {
        if let Some(line) = host.zone_line
            && !staying.contains(&host.fields.hostname)
        {
            places.insert((&item.file.path, line));
        }
    }
    let declaring = items
        .numbered()
        .filter(|(_, item)| places.contains(&(&item.file.path, *item.lines.start())));
    declaring.map(|(number, _)| number).collect()
}

fn generated<'a>(
    items: &'a Items<'a>,
) -> impl Iterator<Item = (u32, &'a Item<'a>, &'a GeneratedHost)> {
    items
        .numbered()
        .filter_map(|(number, item)| Some((number, item, item.generated.as_deref()?)))
}
