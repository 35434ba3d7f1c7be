//! The local data with which Unbound answers the names of the cluster (`unbound.conf(5)`, ADR 62).
//!
//! Local data of a name hide all other types of that name, so a name gets all its records or none. Wildcards and CNAME
//! records need a zone, and so does the top of a zone, whose SOA record must stay visible.
//!
//! A name is a transparent zone of its own in the file, unless it is in a static zone. Without that, a `redirect` zone of
//! the user above the name would keep Unbound from starting. The text has only validated names, addresses and hexadecimal digits.

use crate::name_set::NameSet;
use crate::response::{GENERATED_TTL, LEASE_TTL};
use crate::reverse;
use crate::zone::{View, Zones, is_within};
use hosts::{Address, Data, Host, Hostname, Lookup, RecordType};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::sync::Arc;

/// The records by their name. A record is a line of a zone file.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct LocalData(pub BTreeMap<String, Vec<String>>);

/// The first lines of the file.
pub const HEADER: &str =
    "# Written by router-hosts: the names of the cluster. Changes are overwritten.\nserver:\n";

/// The beginning of the comment for a name of which the running Unbound may still have old data.
const OUTDATED: &str = "# outdated: ";

/// The most bytes of data in a record. Unbound ends a control connection after a line of about 2,000 characters.
const DATA_BYTES_MAX: usize = 800;

/// Whether a file that begins with this line is one of [`LocalData::text`].
pub fn is_own_file(first_line: &[u8]) -> bool {
    first_line.ends_with(b".\n") && HEADER.as_bytes().starts_with(first_line)
}

/// Whether local data can have `row` at `name`, apart from the other rows of that name.
pub fn can_hold(zones: &Zones, name: &Hostname, row: &Host) -> bool {
    !row.data.is_wildcard()
        && row.data.kind() != RecordType::CNAME
        && row
            .record()
            .is_none_or(|record| record.rdata().len() <= DATA_BYTES_MAX)
        && zones.exactly(name.as_str()).is_none()
}

/// Local data that are read name by name, so that no copy of all records is needed.
pub trait Source {
    /// The records of a name, as lines of a zone file.
    fn records(&self, name: &str) -> Vec<String>;

    /// At least the names with records at and below `domain`. The empty domain is the root.
    fn names_within(&self, domain: &str) -> NameSet;

    /// At least the names whose records differ from those in `before`.
    fn changed_since(&self, before: &Self) -> NameSet;
}

/// The hosts, the records, the leases, and the reverse names of hosts and leases.
impl Source for View {
    fn records(&self, name: &str) -> Vec<String> {
        // A zone of this name would replace the built-in one, which also has the other address family.
        if name == "localhost" {
            return Vec::new();
        }
        let rows = match self.visible().lookup(name) {
            Lookup::Rows(rows) => rows,
            _ => Vec::new(),
        };
        let has_row =
            |kinds: &[RecordType]| rows.iter().any(|row| kinds.contains(&row.data.kind()));

        let mut records = stored_records(self, name, &rows);
        if let Some(address) = self.leases().address(name)
            && !has_row(&[RecordType::A, RecordType::AAAA, RecordType::CNAME])
        {
            records.push(format!("{name}. {LEASE_TTL} IN A {address}"));
        }
        if !has_row(&[RecordType::AAAA, RecordType::CNAME]) {
            for address in self.leases().ipv6_addresses(name) {
                records.push(format!("{name}. {LEASE_TTL} IN AAAA {address}"));
            }
        }
        if let Some((target, ttl)) = reverse_target(self, name)
            && !has_row(&[RecordType::PTR, RecordType::CNAME])
        {
            records.push(format!("{name}. {ttl} IN PTR {}.", target.as_str()));
        }
        records
    }

    fn names_within(&self, domain: &str) -> NameSet {
        let stored = self
            .visible()
            .zone_rows(domain)
            .map(|(name, _)| name.as_str().to_owned());
        let reverse = reverse::addresses(domain)
            .into_iter()
            .flat_map(|(first, last)| self.visible().hosts_between(first, last, None))
            .filter_map(|host| host.address().map(Address::reverse_name));
        let leased = leased_names(self).filter(|name| is_within(name, domain));
        stored.chain(reverse).chain(leased).collect()
    }

    /// Both views must have the same zones.
    fn changed_since(&self, before: &Self) -> NameSet {
        let mut names = self.changed_names(before);
        if !Arc::ptr_eq(self.leases(), before.leases()) {
            names.extend(leased_names(before).chain(leased_names(self)));
        }
        names
    }
}

impl Source for LocalData {
    fn records(&self, name: &str) -> Vec<String> {
        self.0.get(name).cloned().unwrap_or_default()
    }

    fn names_within(&self, domain: &str) -> NameSet {
        self.0
            .keys()
            .filter(|name| is_within(name, domain))
            .collect()
    }

    fn changed_since(&self, before: &Self) -> NameSet {
        let names = self.0.keys().chain(before.0.keys());
        names
            .filter(|name| self.0.get(*name) != before.0.get(*name))
            .collect()
    }
}

impl LocalData {
    /// A copy of all local data of a view.
    pub fn of(view: &View) -> Self {
        let mut data = Self::default();
        for name in view.names_within("").iter() {
            let records = view.records(name);
            if !records.is_empty() {
                data.0.insert(name.to_owned(), records);
            }
        }
        data
    }

    /// The file for Unbound. `outdated` are the names of which the running Unbound may have old data.
    pub fn text(&self, needs_zone: impl Fn(&str) -> bool, outdated: &BTreeSet<String>) -> String {
        let mut text = HEADER.to_owned();
        text.extend(outdated.iter().map(|name| outdated_line(name)));
        for (name, records) in &self.0 {
            text.push_str(&lines_of(name, records, needs_zone(name)));
        }
        text
    }

    /// The data and the outdated names in a [`Self::text`]. It skips all other lines.
    pub fn parse(text: &str) -> (Self, BTreeSet<String>) {
        let mut data = Self::default();
        let mut outdated = BTreeSet::new();
        for line in text.lines().filter_map(Line::parse) {
            match line {
                Line::Outdated(name) => _ = outdated.insert(name.to_owned()),
                Line::Zone(_) => {}
                Line::Record { name, record } => {
                    data.0
                        .entry(name.to_owned())
                        .or_default()
                        .push(record.to_owned());
                }
            }
        }
        (data, outdated)
    }
}

/// A line of the file about a name.
#[derive(Clone, Copy, Debug)]
pub enum Line<'a> {
    /// The running Unbound may have old data for this name.
    Outdated(&'a str),
    /// The zone of this name.
    Zone(&'a str),
    /// A record, as a line of a zone file.
    Record { name: &'a str, record: &'a str },
}

impl<'a> Line<'a> {
    /// Reads a line without its line break. `None` for any other line, and for an invalid name.
    pub fn parse(text: &'a str) -> Option<Self> {
        let line = if let Some(name) = text.strip_prefix(OUTDATED) {
            Self::Outdated(name)
        } else if let Some(rest) = text.strip_prefix("local-zone: \"") {
            Self::Zone(rest.strip_suffix(".\" transparent")?)
        } else {
            let record = text.strip_prefix("local-data: \"")?.strip_suffix('"')?;
            let (name, _) = record.split_once(". ")?;
            Self::Record { name, record }
        };
        Hostname::stored(line.name()).is_ok().then_some(line)
    }

    /// The name that the line is about.
    pub const fn name(self) -> &'a str {
        let (Self::Outdated(name) | Self::Zone(name) | Self::Record { name, .. }) = self;
        name
    }
}

/// The text of a [`Line::Outdated`].
pub fn outdated_line(name: &str) -> String {
    format!("{OUTDATED}{name}\n")
}

/// The lines of the file for one name; none without records.
pub fn lines_of(name: &str, records: &[String], needs_zone: bool) -> String {
    let mut text = String::new();
    if needs_zone && !records.is_empty() {
        text.extend(["local-zone: \"", name, ".\" transparent\n"]);
    }
    for record in records {
        text.extend(["local-data: \"", record, "\"\n"]);
    }
    text
}

/// The records for the `rows` of a name.
fn stored_records(view: &View, name: &str, rows: &[&Arc<Host>]) -> Vec<String> {
    let owner = rows
        .first()
        .and_then(|row| row.names().find(|own| own.as_str() == name));
    let Some(owner) = owner else {
        return Vec::new();
    };
    let rows = rows.iter().map(|row| &***row);
    let (held, others): (Vec<&Host>, Vec<_>) =
        rows.partition(|row| can_hold(view.zones(), owner, row));
    // Within a zone, a record that is too long stays visible only without local data at its name.
    if !others.is_empty() && view.zones().find(name).is_some() {
        return Vec::new();
    }

    let mut records = Vec::new();
    for row in &held {
        let set = held
            .iter()
            .copied()
            .filter(|other| other.data.kind() == row.data.kind());
        let record = format!("{name}. {} IN {}", view.ttl(set), notation(&row.data));
        if !records.contains(&record) {
            records.push(record);
        }
    }
    records
}

/// The host or the lease that has the reverse name `name`, and the TTL of its PTR record.
fn reverse_target<'a>(view: &'a View, name: &str) -> Option<(&'a Hostname, u32)> {
    let address = reverse::address(name)?;
    if let Some(host) = view.visible().reverse(address) {
        return Some((host, GENERATED_TTL));
    }
    Some((view.leases().reverse(address)?, LEASE_TTL))
}

/// The names and the reverse names of all leases.
fn leased_names(view: &View) -> impl Iterator<Item = String> {
    view.leases().rows().iter().flat_map(|lease| {
        let names = [&lease.name].into_iter().chain(&lease.node_name);
        let reverse = Address::new(lease.address.into()).reverse_name();
        let ipv6 = view.leases().ipv6_addresses(lease.name.as_str());
        names
            .map(|name| name.as_str().to_owned())
            .chain([reverse])
            .chain(ipv6.iter().copied().map(Address::reverse_name))
    })
}

/// The type and the data. A record has the generic form of RFC 3597, which needs no quotes in any version of Unbound.
fn notation(data: &Data) -> String {
    match data {
        Data::Address(address) => format!("{} {address}", data.kind()),
        Data::Record(record) => {
            let mut text = format!(
                r"TYPE{} \# {} ",
                record.kind().number(),
                record.rdata().len()
            );
            for byte in record.rdata() {
                write!(text, "{byte:02x}").expect("a string takes all text");
            }
            text
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::answer::tests::{leases::with_leases, projection};

    fn data(rows: &str) -> LocalData {
        let zones = Zones::new(vec!["lan".parse().unwrap()], true);
        LocalData::of(&View::new(&projection(rows), None, zones))
    }

    #[test]
    fn a_name_gets_all_its_records_and_an_address_its_reverse_name() {
        let data = data(
            "nas.example.com A 10.0.0.5; nas.example.com TXT a; *.apps.lan A 10.0.0.9; www.lan CNAME nas.example.com; lan TXT top",
        );
        let text = data.text(
            |name| name != "nas.example.com",
            &["old.lan".to_owned()].into(),
        );
        let expected = r#"# outdated: old.lan
local-zone: "5.0.0.10.in-addr.arpa." transparent
local-data: "5.0.0.10.in-addr.arpa. 60 IN PTR nas.example.com."
local-data: "nas.example.com. 60 IN A 10.0.0.5"
local-data: "nas.example.com. 60 IN TYPE16 \# 2 0161"
"#;
        assert_eq!(text.strip_prefix(HEADER), Some(expected));
        assert_eq!(
            LocalData::parse(&text),
            (data, ["old.lan".to_owned()].into())
        );
    }

    #[test]
    fn a_lease_has_its_name_and_its_reverse_name() {
        let view = with_leases("");
        let address = view.leases().address("phone.lan").unwrap();
        let data = LocalData::of(&view).0;
        assert_eq!(data["phone.lan"], [format!("phone.lan. 5 IN A {address}")]);
        assert!(data.contains_key(&Address::new(address.into()).reverse_name()));
    }
}
