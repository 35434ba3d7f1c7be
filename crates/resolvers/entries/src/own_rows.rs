//! The rows that the entries of a resolver stand for by themselves, for a cluster that follows them (ADR 86).

use hosts::{Address, HostFields};

use super::groups::Groups;
use super::item::{EntryKind, Items};
use super::reading::Reading;
use super::{Cluster, Remark, SettingsFile, Unreadable, unread_sources};

/// The entries of a resolver, converted for an empty cluster. So a CNAME is an alias only of a host in the same files.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct OwnRows {
    /// The hosts, and then the records.
    pub rows: Vec<OwnRow>,
    /// The entries that no row replaces, apart from blocking ones, SOA and NS records, and the static leases of a DHCP server that is off.
    /// A static lease without an address is not listed either: its name reaches the other resolvers with its lease.
    /// The [`unread_sources`] come last.
    pub local: Vec<Remark>,
    /// The static leases that no row replaces, each with its address. They are not in `local`.
    pub local_leases: Vec<(Address, Remark)>,
}

/// A row, with the place of its first entry.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OwnRow {
    pub fields: HostFields,
    pub path: String,
    pub line: u32,
    /// Rows with one number can only be disabled together.
    pub group: u32,
}

/// Converts `files`, which are in the order in which the resolver reads them.
///
/// # Errors
/// A file is invalid as a whole, or the entries exceed the limits of an import.
pub fn own_rows(files: &[SettingsFile]) -> Result<OwnRows, Unreadable> {
    let items = Items::of(files)?;
    let mut reading = Reading::of(&items, Cluster::default())?;

    let groups = Groups::of(&items, &reading);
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
            group: groups.of_item(number),
        });
    }

    let mut local = Vec::new();
    let mut local_leases = Vec::new();
    for (number, why) in reading.kept {
        let Some(item) = items.get(number) else {
            continue;
        };
        if item.is_blocking_or_local() || item.describes_zone() {
            continue;
        }
        let remark = Remark::of(item, why);
        if item.kind != Some(EntryKind::Lease) {
            local.push(remark);
        } else if reading.serves_dhcp
            && let Some(ip) = item.addresses().next()
        {
            local_leases.push((Address::new(ip), remark));
        }
    }
    local.extend(unread_sources(files));
    Ok(OwnRows {
        rows,
        local,
        local_leases,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Syntax;

    #[test]
    fn the_soa_and_ns_records_of_a_local_zone_need_no_other_resolver() {
        let text = "server:\nlocal-zone: \"lan.\" static\n\
            local-data: \"lan. 3600 IN SOA ns.lan. admin.lan. 1 3600 600 86400 60\"\n\
            local-data: \"lan. NS ns.lan.\"\nlocal-data: \"ns.lan. A 10.0.0.2\"\n\
            local-data: \"ns.lan. HINFO a b\"\n";
        let file = SettingsFile {
            path: "/etc/unbound/unbound.conf".to_owned(),
            syntax: Syntax::Unbound,
            text: text.to_owned(),
            is_writable: true,
        };
        let own = own_rows(&[file]).unwrap();
        assert_eq!(own.rows.len(), 1);
        assert_eq!(Vec::from_iter(own.local.iter().map(|left| left.line)), [6]);
    }
}
