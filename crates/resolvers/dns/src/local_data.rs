//! The local data with which Unbound answers the names of the cluster (`unbound.conf(5)`, ADR 79).
//!
//! Local data of a name hide all other types of that name, so a name gets all its records or none. The top of a zone
//! gets none, because its SOA record must stay visible. Only a public name without an address keeps its other types ([`zone_type`]).
//!
//! A name is a transparent zone of its own in the file, unless it is in a static zone. Without that, a `redirect` zone of
//! the user above the name would keep Unbound from starting. The text has only validated names, addresses and hexadecimal digits.

mod derived;

use crate::local_domain::{is_public, names_service};
use crate::name_set::NameSet;
use crate::response::{GENERATED_TTL, LEASE_TTL};
use crate::reverse;
use crate::zone::{View, Zones, is_within};
pub use derived::{Wildcard, is_derived, is_flattened, public_challenge};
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

/// The same for a domain that the running Unbound may still redirect.
const ENDED: &str = "# ended wildcard: ";

/// The end of the line for a zone without records.
const EXCEPTION: &str = ".\" transparent # not in the wildcard";

const TRANSPARENT: &str = "transparent";
const TYPE_TRANSPARENT: &str = "typetransparent";

/// The most bytes of data in a record. Unbound ends a control connection after a line of about 2,000 characters.
const DATA_BYTES_MAX: usize = 800;

/// Whether a file that begins with this line is one of [`LocalData::text`].
pub fn is_own_file(first_line: &[u8]) -> bool {
    first_line.ends_with(b".\n") && HEADER.as_bytes().starts_with(first_line)
}

/// Whether local data can have `row` itself at `name`, apart from the other rows of that name.
pub fn can_hold(zones: &Zones, name: &Hostname, row: &Host) -> bool {
    !row.data.is_wildcard()
        && row.data.kind() != RecordType::CNAME
        && fits(row)
        && zones.exactly(name.as_str()).is_none()
}

fn fits(row: &Host) -> bool {
    row.record()
        .is_none_or(|record| record.rdata().len() <= DATA_BYTES_MAX)
}

/// Local data that are read name by name, so that no copy of all records is needed.
pub trait Source {
    /// The records of a name, as lines of a zone file.
    fn records(&self, name: &str) -> Vec<String>;

    /// At least the names with records at and below `domain`. The empty domain is the root.
    fn names_within(&self, domain: &str) -> NameSet;

    /// At least the names whose records differ from those in `before`.
    fn changed_since(&self, before: &Self) -> NameSet;

    /// The wildcards, by their domain. The other methods leave them out.
    fn wildcards(&self) -> BTreeMap<String, Wildcard> {
        BTreeMap::new()
    }

    /// Whether Unbound transfers a zone with this name.
    fn is_transferred(&self, _name: &str) -> bool {
        false
    }
}

/// The hosts with their completed names, the records, the leases, and the reverse names of hosts and leases.
impl Source for View {
    fn records(&self, name: &str) -> Vec<String> {
        let rows = match self.lookup(name) {
            Lookup::Rows(rows) => rows,
            _ => Vec::new(),
        };
        if let Some(cname) = derived::cname_among(&rows) {
            return derived::flattened(self, cname).unwrap_or_default();
        }

        let mut records = stored_records(self, name, &rows);
        if !records.is_empty() {
            let inherited =
                Vec::from_iter(self.inherited(name, &rows).into_iter().map(|row| &**row));
            records.extend(rendered(self, name, &inherited, u32::MAX));
        }
        records.extend(leased_records(self, name, name, &rows));
        if let Some((target, ttl)) = reverse_target(self, name)
            && rows.iter().all(|row| row.data.kind() != RecordType::PTR)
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
        stored
            .chain(reverse)
            .chain(leased)
            .chain(completed_within(self, domain))
            .collect()
    }

    /// Both views must have the same zones, and complete short names alike.
    fn changed_since(&self, before: &Self) -> NameSet {
        let mut names = self.changed_names(before);
        if !Arc::ptr_eq(self.leases(), before.leases()) {
            names.extend(leased_names(before).chain(leased_names(self)));
        }
        let records = self.visible().records();
        // These can have the addresses of another name.
        let derived = records
            .filter(|row| row.data.kind() == RecordType::CNAME || is_public(row.hostname.as_str()))
            .map(|row| row.hostname.as_str());
        names.extend(derived.filter(|name| self.records(name) != before.records(name)));
        let completed = NameSet::from_iter(
            names
                .iter()
                .flat_map(|name| self.short_names().full_names(name)),
        );
        names.extend(completed.iter());
        names
    }

    fn wildcards(&self) -> BTreeMap<String, Wildcard> {
        derived::wildcards(self)
    }

    fn is_transferred(&self, name: &str) -> bool {
        self.zones().exactly(name).is_some()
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
    /// A copy of the local data of a view, without its wildcards.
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
                Line::Zone(_) | Line::Redirect(_) | Line::Exception(_) => {}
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
    /// The running Unbound may redirect the names below this one to it.
    Redirect(&'a str),
    /// A zone without records, which keeps a wildcard from covering this name.
    Exception(&'a str),
    /// A record, as a line of a zone file.
    Record { name: &'a str, record: &'a str },
}

impl<'a> Line<'a> {
    /// Reads a line without its line break. `None` for any other line, and for an invalid name.
    pub fn parse(text: &'a str) -> Option<Self> {
        let line = if let Some(name) = text.strip_prefix(OUTDATED) {
            Self::Outdated(name)
        } else if let Some(rest) = text.strip_prefix("local-zone: \"") {
            match rest.strip_suffix(EXCEPTION) {
                Some(name) => Self::Exception(name),
                None => match rest.split_once(".\" ")? {
                    (name, TRANSPARENT | TYPE_TRANSPARENT) => Self::Zone(name),
                    _ => return None,
                },
            }
        } else if let Some(rest) = text.strip_prefix("local-zone-override: \"") {
            Self::Redirect(rest.split_once(".\" ")?.0)
        } else if let Some(name) = text.strip_prefix(ENDED) {
            Self::Redirect(name)
        } else {
            let record = text.strip_prefix("local-data: \"")?.strip_suffix('"')?;
            let (name, _) = record.split_once(". ")?;
            Self::Record { name, record }
        };
        Hostname::is_stored(line.name()).then_some(line)
    }

    /// The name that the line is about.
    pub const fn name(self) -> &'a str {
        let (Self::Outdated(name)
        | Self::Zone(name)
        | Self::Redirect(name)
        | Self::Exception(name)
        | Self::Record { name, .. }) = self;
        name
    }
}

/// The text of a [`Line::Outdated`].
pub fn outdated_line(name: &str) -> String {
    format!("{OUTDATED}{name}\n")
}

/// The lines that redirect the zone `domain` for all clients. With the zone type `redirect` instead, any later data of the
/// user below the domain would keep Unbound from starting.
pub fn redirect_lines(domain: &str) -> String {
    ["0.0.0.0/0", "::/0"]
        .map(|clients| format!("local-zone-override: \"{domain}.\" {clients} redirect\n"))
        .concat()
}

/// The text of a [`Line::Redirect`] for a wildcard that the file no longer has.
pub fn ended_line(domain: &str) -> String {
    format!("{ENDED}{domain}\n")
}

/// The text of a [`Line::Exception`].
pub fn exception_line(name: &str) -> String {
    format!("local-zone: \"{name}{EXCEPTION}\n")
}

/// The type of the zone of a name with these `records`. Unbound forwards the other types of a public name without an
/// address. Beside an address, it would also forward the other address family.
pub fn zone_type(name: &str, records: &[String]) -> &'static str {
    let is_address = |record: &String| matches!(record.split(' ').nth(3), Some("A" | "AAAA"));
    let has_only_others = !records.is_empty() && !records.iter().any(is_address);
    if has_only_others && is_public(name) && !names_service(name) {
        TYPE_TRANSPARENT
    } else {
        TRANSPARENT
    }
}

/// The lines of the file for one name; none without records.
pub fn lines_of(name: &str, records: &[String], needs_zone: bool) -> String {
    let mut text = String::new();
    if needs_zone && !records.is_empty() {
        text.extend([
            "local-zone: \"",
            name,
            ".\" ",
            zone_type(name, records),
            "\n",
        ]);
    }
    for record in records {
        text.extend(["local-data: \"", record, "\"\n"]);
    }
    text
}

/// At least the completed names at and below `domain`. Only a domain of short names, or its parent, needs a pass over all names.
fn completed_within(view: &View, domain: &str) -> Vec<String> {
    let short_names = view.short_names();
    let mut names = Vec::new();
    if !short_names.completed(view.visible(), domain).is_empty() {
        names.push(domain.to_owned());
    }
    if short_names.domains().any(|own| is_within(own, domain)) {
        for (name, _) in view.visible().zone_rows("") {
            names.extend(
                short_names
                    .full_names(name.as_str())
                    .filter(|full| is_within(full, domain)),
            );
        }
    }
    names
}

/// The records for the `rows` of a name.
fn stored_records(view: &View, name: &str, rows: &[&Arc<Host>]) -> Vec<String> {
    if rows.is_empty() {
        return Vec::new();
    }
    let Ok(owner) = Hostname::stored(name) else {
        return Vec::new();
    };
    let rows = rows.iter().map(|row| &***row);
    let (held, others): (Vec<&Host>, Vec<_>) =
        rows.partition(|row| can_hold(view.zones(), &owner, row));
    // Within a zone, a record that is too long stays visible only without local data at its name.
    if !others.is_empty() && view.zones().find(name).is_some() {
        return Vec::new();
    }
    rendered(view, name, &held, u32::MAX)
}

/// The `rows` as records of `name`.
fn rendered(view: &View, name: &str, rows: &[&Host], ttl_max: u32) -> Vec<String> {
    let mut records = Vec::new();
    for row in rows {
        let set = rows
            .iter()
            .copied()
            .filter(|other| other.data.kind() == row.data.kind());
        let ttl = view.ttl(set).min(ttl_max);
        let record = format!("{name}. {ttl} IN {}", notation(&row.data));
        if !records.contains(&record) {
            records.push(record);
        }
    }
    records
}

/// The addresses of the lease `device` that its stored `rows` do not hide, as records of `name`.
fn leased_records(view: &View, name: &str, device: &str, rows: &[&Arc<Host>]) -> Vec<String> {
    let has_row = |kind| rows.iter().any(|row| row.data.kind() == kind);
    let mut records = Vec::new();
    if has_row(RecordType::AAAA) {
        return records;
    }
    if let Some(address) = view.leases().address(device)
        && !has_row(RecordType::A)
    {
        records.push(format!("{name}. {LEASE_TTL} IN A {address}"));
    }
    for address in view.leases().ipv6_addresses(device) {
        records.push(format!("{name}. {LEASE_TTL} IN AAAA {address}"));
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

/// The names and the reverse names of all leases, and the aliases that get their IPv6 addresses.
fn leased_names(view: &View) -> impl Iterator<Item = String> {
    let of_leases = view.leases().rows().iter().flat_map(|lease| {
        let names = [&lease.name].into_iter().chain(&lease.node_name);
        let reverse = Address::new(lease.address.into()).reverse_name();
        let ipv6 = view.leases().ipv6_addresses(lease.name.as_str());
        names
            .map(|name| name.as_str().to_owned())
            .chain([reverse])
            .chain(ipv6.iter().copied().map(Address::reverse_name))
    });
    of_leases.chain(view.leases().with_ipv6().map(str::to_owned))
}

/// The type and the data. All but addresses have the generic form of RFC 3597, which needs no quotes in any version of Unbound.
fn notation(data: &Data) -> String {
    match data {
        Data::Address(address) => format!("{} {address}", data.kind()),
        Data::Record(record) => {
            if let Some(ip) = record.ip() {
                return format!("{} {ip}", data.kind());
            }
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
            "nas.example.com A 10.0.0.5; nas.example.com TXT a; *.apps.lan A 10.0.0.9; www.lan CNAME example.net; lan TXT top",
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
    fn a_public_name_without_an_address_keeps_its_public_one_or_that_of_its_wildcard() {
        let rows = "shop.example.com TXT a; x.h.example.com TXT a; a.lan TXT a";
        let without = data(rows);
        let with = data(&format!("{rows}; *.h.example.com A 10.0.0.9"));
        let kind = |data: &LocalData, name: &str| zone_type(name, &data.0[name]);
        assert_eq!(kind(&with, "shop.example.com"), "typetransparent");
        assert_eq!(kind(&with, "a.lan"), "transparent");
        assert_eq!(kind(&without, "x.h.example.com"), "typetransparent");
        assert_eq!(kind(&with, "x.h.example.com"), "transparent");
        assert_eq!(
            with.0["x.h.example.com"][1],
            "x.h.example.com. 60 IN A 10.0.0.9"
        );

        let text = with.text(|_| true, &BTreeSet::new());
        assert!(text.lines().skip(2).all(|line| Line::parse(line).is_some()));
    }

    #[test]
    fn a_completed_name_comes_and_goes_with_its_short_name() {
        let view = |rows| {
            let zones = Zones::new(vec!["lan".parse().unwrap()], true);
            let short_names = crate::ShortNames::of_options(&["lan".into()]).unwrap();
            View::new(&projection(rows), None, zones).with_short_names(short_names)
        };
        let without = view("door.lan CNAME camera.lan");
        let with = view("door.lan CNAME camera.lan; camera A 10.0.0.3");
        for name in ["camera", "camera.lan", "door.lan"] {
            assert_eq!(
                LocalData::of(&with).0[name],
                [format!("{name}. 60 IN A 10.0.0.3")]
            );
            assert!(with.changed_since(&without).contains(name), "{name}");
            assert!(without.changed_since(&with).contains(name), "{name}");
        }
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
