//! The rows that the entries of a resolver stand for by themselves, for a cluster that follows them (ADR 86).

use std::collections::BTreeSet;

use hosts::HostFields;

use super::item::{EntryKind, Items};
use super::reading::Reading;
use super::{Cluster, Remark, SettingsFile, Unreadable, remarks, unread_sources};

/// The entries of a resolver, converted for an empty cluster. So a CNAME is an alias only of a host in the same files.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct OwnRows {
    /// The hosts, and then the records.
    pub rows: Vec<OwnRow>,
    /// The entries that no row replaces, apart from blocking ones and the static leases of a DHCP server that is off.
    /// A static lease without an address is not listed either: its name reaches the other resolvers with its lease.
    /// The [`unread_sources`] come last.
    pub local: Vec<Remark>,
}

/// A row, with the place of its first entry.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OwnRow {
    pub fields: HostFields,
    pub path: String,
    pub line: u32,
}

/// Converts `files`, which are in the order in which the resolver reads them.
///
/// # Errors
/// As [`super::plan`].
pub fn own_rows(files: &[SettingsFile]) -> Result<OwnRows, Unreadable> {
    let items = Items::of(files)?;
    let mut reading = Reading::of(&items, &BTreeSet::new(), Cluster::default())?;

    let mut rows = Vec::new();
    let hosts = reading.hosts.into_iter();
    let hosts = hosts.map(|row| (row.place.line, row.host));
    for (number, fields) in hosts.chain(reading.records) {
        reading.kept.remove(&number);
        let item = items.get(number);
        rows.push(OwnRow {
            fields,
            path: item.map(|item| item.file.path.clone()).unwrap_or_default(),
            line: item.map_or(0, |item| *item.lines.start()),
        });
    }

    reading.kept.retain(|number, _| {
        items.get(*number).is_some_and(|item| {
            let reserves_address = reading.serves_dhcp && item.addresses().next().is_some();
            !item.is_blocking_or_local()
                && (reserves_address || item.kind != Some(EntryKind::Lease))
        })
    });
    let mut local = remarks(&items, &reading.kept);
    local.extend(unread_sources(files));
    Ok(OwnRows { rows, local })
}
