//! Identifies one name of an entry with its data, in stored states and between a node and the job that disables entries.

use hosts::{HostFields, Mac, RecordName, RecordSet};

use crate::entries::{Entries, Entry};
use crate::targets::is_cname_of;

/// The key of each name of `row`: `NAME TYPE DATA`, and for the first name of a static lease also its MAC.
pub fn keys(row: &HostFields) -> impl Iterator<Item = String> {
    row.record_sets().map(|set| key(&set, row))
}

/// The name in a `key`.
pub(crate) fn name_in(key: &str) -> Option<RecordName> {
    key.split(' ').next()?.parse().ok()
}

/// The key without a MAC.
pub(crate) fn data_key(set: &RecordSet, row: &HostFields) -> String {
    format!("{} {} {}", set.name, row.data.kind(), row.data)
}

fn key(set: &RecordSet, row: &HostFields) -> String {
    match mac_in(set, row) {
        Some(mac) => format!("{} {mac}", data_key(set, row)),
        None => data_key(set, row),
    }
}

/// The MAC of `row`, unless `set` is that of an alias.
pub(crate) fn mac_in(set: &RecordSet, row: &HostFields) -> Option<Mac> {
    if set.name.hostname != row.hostname {
        return None;
    }
    row.mac
}

/// Whether `row` gives the name of `set` all that `entry` does.
pub(crate) fn says_all_of(row: &HostFields, entry: &HostFields, set: &RecordSet) -> bool {
    let has_mac = mac_in(set, entry).is_none_or(|mac| row.mac == Some(mac));
    // As a CNAME, it would follow another host.
    let name = &set.name.hostname;
    let is_alias_of_other = name.as_str().contains('.')
        && ![&entry.hostname, &row.hostname].contains(&name)
        && !entry.names().any(|own| *own == row.hostname);
    row.enabled
        && has_mac
        && !is_alias_of_other
        && (row.data == entry.data || is_cname_of(row, entry))
}

/// One name of an entry.
pub(crate) struct EntryName<'a> {
    pub(crate) set: RecordSet,
    pub(crate) entry: &'a Entry,
    pub(crate) key: String,
}

impl<'a> EntryName<'a> {
    pub(crate) fn all(entries: &'a Entries) -> Vec<Self> {
        let mut names = Vec::new();
        for entry in &entries.rows {
            for set in entry.fields.record_sets() {
                let key = key(&set, &entry.fields);
                names.push(Self { set, entry, key });
            }
        }
        names
    }

    pub(crate) fn is_alias(&self) -> bool {
        self.set.name.hostname != self.entry.fields.hostname
    }

    pub(crate) fn equals(&self, row: &HostFields) -> bool {
        says_all_of(row, &self.entry.fields, &self.set)
    }
}
