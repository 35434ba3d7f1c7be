//! Tells in which file or page a resolver has each name, for the question about a move.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use following::Entries;
use proto::cluster::EntryFile;

use super::git;

/// The files of a router. The largest one comes last, without its names.
pub(crate) fn of_router(entries: &Entries) -> Vec<EntryFile> {
    let mut by_list = BTreeMap::<&str, BTreeSet<String>>::new();
    for entry in &entries.rows {
        let names = entry.fields.record_sets().map(|set| set.name.to_string());
        by_list.entry(&entry.list).or_default().extend(names);
    }

    let mut files = Vec::from_iter(by_list.into_iter().map(|(place, names)| EntryFile {
        place: place.to_owned(),
        names: names.into_iter().collect(),
        is_tracked: false,
    }));
    files.sort_by_key(|file| file.names.len());
    if let Some(largest) = files.last_mut() {
        largest.names.clear();
    }
    files
}

/// As [`of_router`], and whether Git tracks each file. Blocks.
pub(super) fn of_own_machine(entries: &Entries) -> Vec<EntryFile> {
    let mut files = of_router(entries);
    for file in &mut files {
        let path = Path::new(&file.place);
        file.is_tracked = path.is_absolute() && git::is_tracked(path);
    }
    files
}

#[cfg(test)]
mod tests {
    use super::*;
    use entries::Syntax;
    use following::{EntryList, Location};

    #[test]
    fn a_static_lease_has_its_file_and_a_generated_entry_its_page() {
        let list = |path: &str, syntax, text: &str| EntryList {
            location: Location::File(path.into()),
            syntax,
            text: text.to_owned(),
        };
        let lease = "dhcp-range=10.0.0.100,10.0.0.200\ndhcp-host=00:00:5e:00:53:01,10.0.0.8,tv";
        let hosts = "10.0.0.7 nas.lan\n10.0.0.9 cam.lan";
        let lists = [
            list("/tmp/hosts/dhcp.cfg01411c", Syntax::Hosts, hosts),
            list("/etc/leases.conf", Syntax::Dnsmasq, lease),
        ];

        let files = of_router(&Entries::of(&lists).unwrap());
        let files = files
            .iter()
            .map(|file| (&*file.place, file.names.join(" ")));
        let expected = [
            ("/etc/leases.conf", "tv".to_owned()),
            ("LuCI's Network > DHCP and DNS", String::new()),
        ];
        assert_eq!(Vec::from_iter(files), expected);
    }
}
