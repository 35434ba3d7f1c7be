//! The entries of a resolver as rows, each with its place.

use std::collections::{BTreeMap, BTreeSet};

use dnsmasq::{Key, Line, SYSTEM_HOSTS, Settings};
use entries::{
    Marks, Remark, SettingsFile, Syntax, Unreadable, loopback_entries, own_rows, with_marked_lines,
};
use findings::faults::following::{SkipReason, SkippedEntry};
use hosts::{Address, HostFields, RecordType, Tags};

use crate::keys::keys;

mod list;

pub use list::{EntryList, Location};

/// The most rows that follow one resolver.
pub const ROWS_MAX: usize = 10_000;

/// What the files of a resolver say, without blocking entries.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Entries {
    pub rows: Vec<Entry>,
    /// The entries that the cluster cannot have.
    pub local: Vec<SkippedEntry>,
    /// The same for static leases, each with its address.
    pub local_leases: Vec<(Address, SkippedEntry)>,
    /// The domains in which dnsmasq answers the names of its leases, in lower case.
    pub lease_domains: BTreeSet<String>,
    /// Whether the DHCP server is off, so that the static leases are no rows.
    pub lacks_dhcp: bool,
    /// The rows that the next boot removes from the files.
    pub transient: Transient,
    /// The numbers of all marks in the files or in the settings of uci, on disabled and on enabled entries.
    pub marks: BTreeSet<u64>,
    /// The lines that 0.10.0 has disabled, without the `# moved to router-hosts: ` before them, and trimmed.
    pub old_marks: BTreeSet<String>,
    /// The files that have such lines, each as [`Entry::list`].
    pub(crate) files_with_old_marks: BTreeSet<String>,
    /// The mark of each disabled line that still has its text, by the [`keys`] of that entry.
    pub(crate) disabled: BTreeMap<String, u64>,
}

/// Rows that only a generated /etc/hosts has, and not its template (ADR 90), each as `NAME TYPE`.
pub type Transient = BTreeSet<String>;

/// A row without tags and comment, which are not followed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Entry {
    pub fields: HostFields,
    /// Where the user edits it, as [`Location::place`] shows that. No row stores them: one new line would change all rows.
    pub place: String,
    /// The same without the line.
    pub list: String,
    /// Entries with one number can only be disabled together.
    pub group: u32,
}

impl Entries {
    /// Converts the `lists` of a resolver.
    ///
    /// # Errors
    /// A file is invalid as a whole, or the files have more than [`ROWS_MAX`] rows.
    pub fn of(lists: &[EntryList]) -> Result<Self, Unreadable> {
        let files = Vec::from_iter(lists.iter().map(EntryList::to_file));
        let own = own_rows(&files)?;
        if let Some(row) = own.rows.get(ROWS_MAX) {
            return Err(Unreadable {
                path: row.path.clone(),
                why: format!("the resolver has more than {ROWS_MAX} entries"),
            });
        }

        let paths = files.iter().map(|file| file.path.as_str());
        let by_path = BTreeMap::from_iter(paths.zip(lists));
        let mut entries = Self::default();
        let mut records = BTreeSet::new();
        for row in own.rows {
            let is_host = !row.fields.is_record();
            // The importers merge equal hosts, but repeat equal records.
            if !is_host && !records.insert((row.fields.name(), row.fields.data.clone())) {
                continue;
            }
            let option = option_of(&row.fields);
            let list = by_path.get(row.path.as_str());
            let place = list.map(|list| list.location.place(row.line, option));
            entries.rows.push(Entry {
                fields: HostFields {
                    tags: Tags::default(),
                    comment: None,
                    ..row.fields
                },
                place: place.unwrap_or_default(),
                list: list.map_or_else(String::new, |list| list.location.list(option)),
                group: row.group,
            });
        }

        let mut local = own.local;
        local.extend(files.iter().flat_map(loopback_entries));
        let skipped = |remark: Remark| {
            let list = by_path.get(remark.path.as_str())?;
            Some(list.location.skipped(remark))
        };
        entries.local.extend(local.into_iter().filter_map(skipped));
        for (address, remark) in own.local_leases {
            let lease = skipped(remark).map(|entry| (address, entry));
            entries.local_leases.extend(lease);
        }
        entries.lacks_dhcp = true;
        for file in files.iter().filter(|file| file.syntax == Syntax::Dnsmasq) {
            let mut options = file.text.lines().filter_map(Line::parse);
            entries.lacks_dhcp &= options.all(|option| Key::of(&option.name) != Key::DhcpRange);
            let settings = Settings::of_file(&file.text);
            let domains = settings.domains().map(str::to_ascii_lowercase);
            entries.lease_domains.extend(domains);
        }

        for list in lists {
            let mut marks = Marks::default();
            marks.add(list.syntax, &list.text);
            if !marks.old.is_empty() && matches!(list.location, Location::File(_)) {
                entries
                    .files_with_old_marks
                    .insert(list.location.to_string());
            }
            entries.marks.extend(marks.numbers);
            entries.old_marks.extend(marks.old);
        }
        entries.disabled = disabled_keys(files)?;
        Ok(entries)
    }

    /// As [`Self::of`], for a machine that generates /etc/hosts from `template` at each boot.
    ///
    /// # Errors
    /// As [`Self::of`].
    pub fn of_generated(lists: &[EntryList], template: &str) -> Result<Self, Unreadable> {
        let template = BTreeSet::from_iter(template.lines().map(words));
        let mut next_lists = lists.to_vec();
        for list in &mut next_lists {
            if list.location == Location::File(SYSTEM_HOSTS.into()) {
                let lines = list.text.split_inclusive('\n');
                list.text = lines
                    .filter(|line| template.contains(&words(line)))
                    .collect();
            }
        }

        let mut entries = Self::of(lists)?;
        let lasting = Self::of(&next_lists)?.keys();
        entries.transient = &entries.keys() - &lasting;
        Ok(entries)
    }

    /// All rows, in the form of [`Transient`].
    pub fn keys(&self) -> BTreeSet<String> {
        self.rows.iter().map(|entry| key(&entry.fields)).collect()
    }
}

/// The value of [`Entries::disabled`].
fn disabled_keys(mut files: Vec<SettingsFile>) -> Result<BTreeMap<String, u64>, Unreadable> {
    let mut marks = BTreeMap::new();
    for file in &mut files {
        let (text, by_line) = with_marked_lines(&file.text);
        file.text = text;
        for (line, mark) in by_line {
            marks.insert((file.path.clone(), line), mark);
        }
    }

    let mut disabled = BTreeMap::new();
    if marks.is_empty() {
        return Ok(disabled);
    }
    for row in own_rows(&files)?.rows {
        if let Some(&mark) = marks.get(&(row.path, row.line)) {
            disabled.extend(keys(&row.fields).map(|key| (key, mark)));
        }
    }
    Ok(disabled)
}

/// The element of [`Transient`] for a row.
pub(crate) fn key(row: &HostFields) -> String {
    format!("{} {}", row.name(), row.data.kind())
}

/// The address and the names in a line of a hosts file.
fn words(line: &str) -> Vec<&str> {
    let entry = line.split('#').next().unwrap_or_default();
    entry.split_whitespace().collect()
}

impl Entry {
    pub(crate) fn skipped(&self, name: String, reason: SkipReason) -> SkippedEntry {
        SkippedEntry {
            name,
            place: self.place.clone(),
            reason,
        }
    }
}

/// The option of dnsmasq for a row, as far as its place depends on that.
fn option_of(row: &HostFields) -> Key {
    if row.mac.is_some() {
        Key::DhcpHost
    } else if row.data.kind() == RecordType::CNAME {
        Key::Cname
    } else {
        Key::Other
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn list(path: &str, syntax: Syntax, text: &str) -> EntryList {
        EntryList {
            location: Location::File(path.into()),
            syntax,
            text: text.to_owned(),
        }
    }

    #[test]
    fn the_place_of_a_generated_entry_is_its_page() {
        let host = "10.0.0.7 nas.lan";
        let cname = "cname=files.lan,nas.lan";
        let lease = "dhcp-range=10.0.0.100,10.0.0.200\ndhcp-host=00:00:5e:00:53:01,10.0.0.8,tv";
        for (path, syntax, text, place) in [
            ("/etc/hosts", Syntax::Hosts, host, "/etc/hosts:1"),
            ("/tmp/hosts/mine", Syntax::Hosts, host, "/tmp/hosts/mine:1"),
            (
                "/tmp/hosts/dhcp.cfg01411c",
                Syntax::Hosts,
                host,
                "LuCI's Network > DHCP and DNS",
            ),
            (
                "/srv/pihole/hosts/custom.list",
                Syntax::Hosts,
                host,
                "Pi-hole's Local DNS Records",
            ),
            (
                "/etc/pihole/dnsmasq.conf",
                Syntax::Dnsmasq,
                cname,
                "Pi-hole's Local DNS Records",
            ),
            (
                "/etc/pihole/dnsmasq.conf",
                Syntax::Dnsmasq,
                lease,
                "Pi-hole's DHCP settings",
            ),
        ] {
            let entries = Entries::of(&[list(path, syntax, text)]).unwrap();
            assert_eq!(entries.rows[0].place, place);
        }
    }

    #[test]
    fn an_enabled_line_is_the_plain_entry_and_keeps_its_mark() {
        let dhcp = list("/dhcp", Syntax::Dnsmasq, "dhcp-range=10.0.0.100,10.0.0.200");
        for (syntax, line) in [
            (Syntax::Hosts, "10.0.0.8 nas.lan"),
            (Syntax::Dnsmasq, "host-record=nas.lan,10.0.0.8"),
            (Syntax::Dnsmasq, "address=/apps.lan/10.0.0.8"),
            (Syntax::DhcpHosts, "02:00:00:00:00:08,10.0.0.8,nas"),
            (Syntax::Ethers, "02:00:00:00:00:08 10.0.0.8"),
            (Syntax::Unbound, "local-data: \"nas.lan. A 10.0.0.8\""),
        ] {
            let read =
                |text: &str| Entries::of(&[list("/names", syntax, text), dhcp.clone()]).unwrap();
            let enabled =
                format!("{line} # router-hosts 41: to enable it, remove only the first #");
            assert_eq!(read(&enabled).rows, read(line).rows, "{line}");
            assert_eq!(read(&enabled).marks, [41].into(), "{line}");

            let disabled = read(&format!("#{enabled}\n# moved to router-hosts: {line}"));
            assert_eq!(disabled.rows, [], "{line}");
            assert_eq!(disabled.marks, [41].into(), "{line}");
            assert_eq!(disabled.old_marks, [line.to_owned()].into());
            let rows = read(line).rows;
            let of_line = rows.iter().flat_map(|entry| keys(&entry.fields));
            assert_eq!(
                disabled.disabled,
                of_line.map(|key| (key, 41)).collect(),
                "{line}"
            );
        }
    }

    #[test]
    fn the_address_decides_whether_a_name_of_the_machine_is_followed() {
        let text = "127.0.0.1 localhost attic\n127.0.1.1 attic.lan attic\n0.0.0.0 pi.hole\n\
            10.0.0.20 attic.example.com\nfd00::2 attic.lan\n10.0.0.21 pi.hole\n";
        let entries = Entries::of(&[list(SYSTEM_HOSTS, Syntax::Hosts, text)]).unwrap();
        let expected = ["attic.example.com A", "attic.lan AAAA", "pi.hole A"];
        assert_eq!(Vec::from_iter(entries.keys()), expected);
        assert_eq!(entries.local, []);
    }
}
