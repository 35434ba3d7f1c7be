//! Finds the entries that can only be disabled together: those that share a line or a name, with their CNAMEs and their
//! reverse records (ADR 86).

use std::collections::{BTreeMap, BTreeSet};

use hosts::{HostFields, RecordType};

use super::definition::{Meaning, canonical, definitions};
use super::item::{EntryKind, Form, Item, Items};
use super::reading::Reading;

/// The groups of the entries of one resolver. A group has the number of its first item.
#[derive(Default)]
pub(super) struct Groups {
    /// For an item, an earlier one of its group.
    earlier: BTreeMap<u32, u32>,
    /// For a name or a MAC, an item that has it.
    holders: BTreeMap<String, u32>,
}

impl Groups {
    pub(super) fn of(items: &Items<'_>, reading: &Reading) -> Self {
        let mut groups = Self::default();
        for (number, item) in items.numbered() {
            if item.kind.is_some() && !item.is_blocking_or_local() {
                for name in names_of(item) {
                    groups.add(number, name);
                }
            }
        }

        // The rows have the completed names. A wildcard that is repeated below a host stays apart from that host.
        let hosts = reading.hosts.iter().map(|row| (row.place.line, &row.host));
        let records = reading.records.iter().map(|(number, row)| (*number, row));
        let is_repeated =
            |row: &HostFields| reading.repeated_wildcards.contains(&row.name().to_string());
        let rows = Vec::from_iter(hosts.chain(records).filter(|(_, row)| !is_repeated(row)));
        let names = BTreeSet::from_iter(rows.iter().flat_map(|(_, row)| row.names()));
        for (number, row) in rows.iter().copied() {
            let target = row.cname_target().filter(|target| names.contains(target));
            for name in row.names().chain(&target) {
                groups.add(number, canonical(name.as_str()));
            }
            if let Some(mac) = row.mac {
                groups.add(number, mac.to_string());
            }
        }
        groups
    }

    /// The group of the item with this `number`.
    pub(super) fn of_item(&self, mut number: u32) -> u32 {
        while let Some(&earlier) = self.earlier.get(&number) {
            number = earlier;
        }
        number
    }

    fn add(&mut self, number: u32, name: String) {
        let holder = *self.holders.entry(name).or_insert(number);
        let groups = [self.of_item(holder), self.of_item(number)];
        let first = groups[0].min(groups[1]);
        for member in groups.into_iter().chain([holder, number]) {
            if member != first {
                self.earlier.insert(member, first);
            }
        }
    }
}

fn names_of(item: &Item<'_>) -> Vec<String> {
    let mut names = Vec::new();
    for definition in definitions(item) {
        if definition.meaning == Meaning::Record(Some(RecordType::PTR)) {
            names.extend(item.words().last().map(canonical));
        }
        names.push(definition.name);
    }
    // A `redirect` zone has no data of its own.
    if item.form == Form::Unbound && item.kind == Some(EntryKind::Wildcard) {
        names.extend(item.words().nth(1).map(canonical));
    }
    names
}

#[cfg(test)]
mod tests {
    use super::super::{SettingsFile, Syntax, own_rows};
    use super::*;

    /// The names of each group.
    fn groups(syntax: Syntax, text: &str) -> Vec<String> {
        let file = SettingsFile {
            path: "/etc/settings".into(),
            syntax,
            text: text.to_owned(),
            is_writable: true,
        };
        let mut names = BTreeMap::<_, BTreeSet<_>>::new();
        for row in own_rows(&[file]).unwrap().rows {
            let sets = row.fields.record_sets().map(|set| set.name.to_string());
            names.entry(row.group).or_default().extend(sets);
        }
        let lines = names.into_values().map(Vec::from_iter);
        lines.map(|names| names.join(" ")).collect()
    }

    #[test]
    fn a_line_a_name_or_a_cname_joins_entries_but_an_address_does_not() {
        let text = "host-record=nas.lan,10.0.0.7\nhost-record=nas.lan,store.lan,fd00::7\n\
            cname=files.lan,nas.lan\naddress=/apps.lan/b.lan/10.0.0.9\nhost-record=tv.lan,10.0.0.9\n\
            address=/nas.lan/tv.lan/::\n";
        let expected = [
            "files.lan nas.lan store.lan",
            "*.apps.lan *.b.lan apps.lan b.lan",
            "tv.lan",
        ];
        assert_eq!(groups(Syntax::Dnsmasq, text), expected);
    }

    #[test]
    fn a_wildcard_does_not_join_the_hosts_below_it() {
        let text = "address=/lan/10.0.0.9\nhost-record=nas.lan,10.0.0.7\n";
        let expected = ["*.lan *.nas.lan lan", "nas.lan"];
        assert_eq!(groups(Syntax::Dnsmasq, text), expected);
    }

    #[test]
    fn a_redirect_zone_is_one_group_with_its_data() {
        let text = "server:\nlocal-zone: \"apps.lan.\" redirect\nlocal-data: \"apps.lan. A 10.0.0.9\"\n\
            local-data: \"nas.lan. A 10.0.0.7\"\n";
        assert_eq!(
            groups(Syntax::Unbound, text),
            ["*.apps.lan apps.lan", "nas.lan"]
        );
    }
}
