//! The records of the cluster as directives of dnsmasq 2.86 or later, which then answers them without a node.
//!
//! | Record | Lines |
//! |---|---|
//! | a wildcard with addresses | `address=/*.DOMAIN/IP`, and `server=/*.DOMAIN/` for an empty answer to other types |
//! | a CNAME that is a wildcard, leads through one, or awaits its entry | `address=` with the addresses at the end of the chain |
//! | another CNAME; MX; SRV; PTR | `cname=`; `mx-host=`; `srv-host=`; `ptr-record=` |
//! | TXT and all other types | `dns-rr=NAME,TYPE,HEX`, and an empty `txt-record=` below the name |
//!
//! A settings file can run commands, so the lines have only validated names, addresses, numbers and hexadecimal digits.
//! `crates/resolvers/resolver-control/receiver/receiver.sh` accepts exactly these forms.

use super::{File, HEADER, NAMES_MAX, Rule, enabled_records};
use crate::local_domain::is_public;
use crate::short_names::ShortNames;
use dnsmasq::{Settings, Value};
use hosts::limits::CNAMES_MAX;
use hosts::{Host, Hostname, Lookup, Projection, Record, RecordType, hex};
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

/// Why dnsmasq has no directive for a record.
#[derive(Copy, Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Inexpressible {
    #[error("a wildcard of dnsmasq can have only addresses")]
    WildcardType,
    #[error("a wildcard of dnsmasq needs an address, and this CNAME leads to no host")]
    WildcardTarget,
    #[error("its CNAME records form a loop, or a chain of more than {CNAMES_MAX}")]
    Loop,
    #[error("its data do not fit into one line of dnsmasq")]
    TooLong,
}

/// The two files of a router that takes records.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RouterFiles {
    /// The directives, which dnsmasq reads only at its start; empty if there are no records.
    pub records: String,
    /// The servers file, which it reads again after a signal.
    pub servers: String,
}

/// The files for a router with these `settings`. If it `reads_servers`, that file has all lines for hosts, so that a new
/// host needs no restart.
pub fn for_router(hosts: &Projection, settings: &Settings, reads_servers: bool) -> RouterFiles {
    let mut writer = Writer::new(hosts, settings);
    writer.add_records(hosts);
    if !reads_servers {
        writer.add_hosts_below_wildcards();
    }
    let records = std::mem::replace(&mut writer.file.text, HEADER.to_owned());

    if reads_servers {
        writer.add_hosts_below_wildcards();
        let Writer { file, short, .. } = &mut writer;
        file.add_hosts(hosts, short, true, std::iter::empty());
    }
    RouterFiles {
        records,
        servers: writer.file.text,
    }
}

/// Why `row` has no directive; `None` for a host, and for a record that has one.
pub fn obstacle(hosts: &Projection, row: &Host) -> Option<Inexpressible> {
    let answered = hosts.with_own_entries();
    form(answered, &ShortNames::default(), row, row.record()?).err()
}

struct Writer<'h, 's> {
    /// All that the router answers, also from its own entries.
    hosts: &'h Projection,
    short: ShortNames,
    /// The aliases in the user's `cname=` lines. dnsmasq does not start with a second line for one of them.
    own_aliases: BTreeSet<String>,
    /// The addresses of each wildcard that has lines, by its domain.
    wildcards: BTreeMap<&'h str, Vec<IpAddr>>,
    /// The lines that leave the ACME challenges of hosts upstream.
    host_challenges: String,
    file: File<'s>,
}

impl<'h, 's> Writer<'h, 's> {
    fn new(hosts: &'h Projection, settings: &'s Settings) -> Self {
        Self {
            hosts: hosts.with_own_entries(),
            short: ShortNames::of(settings),
            own_aliases: own_aliases(settings),
            wildcards: BTreeMap::new(),
            host_challenges: String::new(),
            file: File {
                text: String::new(),
                rules: super::rules(settings),
                has_settings: true,
                port: "",
                relay: None,
            },
        }
    }

    /// Adds all `published` records without an [`obstacle`].
    fn add_records(&mut self, published: &'h Projection) {
        let mut plain = BTreeMap::<&str, Vec<Form>>::new();
        for row in enabled_records(published) {
            // Only the clients of dynamic updates read DHCID, and they ask a node.
            let Some(record) = row
                .record()
                .filter(|record| record.kind() != RecordType::DHCID)
            else {
                continue;
            };
            let name = row.hostname.as_str();
            match form(self.hosts, &self.short, row, record) {
                // The comparison and the export report these.
                Err(_) => {}
                Ok(Form::Addresses(addresses)) if record.is_wildcard() => {
                    self.wildcards.entry(name).or_default().extend(addresses);
                }
                Ok(form) => plain.entry(name).or_default().push(form),
            }
        }

        self.add_wildcards();
        for (name, forms) in plain {
            self.add_name(name, &forms);
        }
    }

    fn add_wildcards(&mut self) {
        let file = &mut self.file;
        self.wildcards
            .retain(|domain, _| !file.leads_elsewhere(domain, true));
        for (domain, addresses) in &self.wildcards {
            file.text.extend(
                addresses
                    .iter()
                    .map(|ip| format!("address=/*.{domain}/{ip}\n")),
            );
            file.line("*.", domain, "", "");
        }

        let domains = Vec::from_iter(self.wildcards.keys().copied());
        let challenges = file.challenges(self.hosts, &domains);
        file.text.push_str(&challenges.of_domains);
        self.host_challenges = challenges.of_hosts;

        file.rules.extend(
            domains
                .iter()
                .map(|domain| Rule::new(domain, true, Some(""))),
        );
        hosts::sort::by(&mut file.rules, |a, b| a.key().cmp(&b.key()));
    }

    fn add_name(&mut self, name: &str, forms: &[Form]) {
        let mut needs_rule = self.wildcard_above(name).is_some();
        let text = &mut self.file.text;
        for form in forms {
            match form {
                Form::Alias(_) if self.own_aliases.contains(name) => {}
                Form::Alias(target) => text.extend(["cname=", name, ",", target.as_str(), "\n"]),
                Form::Native(line) | Form::Generic(line) => text.extend([line.as_str(), "\n"]),
                Form::Addresses(addresses) => {
                    text.extend(addresses.iter().map(|ip| format!("address=/{name}/{ip}\n")));
                    needs_rule = true;
                }
            }
        }

        // `dns-rr` does not make its name exist, so other types would get NXDOMAIN. A host or a name below it does.
        let has_host = Hostname::stored(name)
            .is_ok_and(|name| super::rows(self.hosts, &name).any(|row| !row.is_record()));
        if !has_host
            && forms.iter().all(|form| matches!(form, Form::Generic(_)))
            && let Ok(below) = Hostname::stored(&format!("{HELPER_LABEL}.{name}"))
        {
            text.extend(["txt-record=", below.as_str(), "\n"]);
        }

        let is_forwarded = name
            .split_once('.')
            .is_some_and(|(_, domain)| self.file.forwards(domain, true));
        // The other types of a public name without an address keep their answers, from upstream or from a wildcard.
        let is_other_record = |form: &Form| matches!(form, Form::Native(_) | Form::Generic(_));
        if !has_host && is_public(name) && forms.iter().all(is_other_record) {
            return;
        }
        if needs_rule || is_forwarded {
            self.file.name(name, "", "");
        }
    }

    /// Adds the ACME challenges, and a rule for each host that would get its missing address family from a wildcard.
    fn add_hosts_below_wildcards(&mut self) {
        self.file.text.push_str(&self.host_challenges);

        let below = self
            .wildcards
            .keys()
            .flat_map(|domain| self.hosts.zone_rows(domain));
        let lacking = below
            .map(|(name, _)| name)
            .filter(|name| self.lacks_family(name));
        for name in hosts::sort::set(lacking.take(NAMES_MAX)) {
            self.file.name(name.as_str(), "", "");
        }
    }

    /// Whether `name` has only hosts, and the wildcard above it has an address family that they lack.
    fn lacks_family(&self, name: &Hostname) -> bool {
        let rows = || super::rows(self.hosts, name);
        let has_family = |ip: &IpAddr| {
            rows()
                .filter_map(|row| row.address())
                .any(|own| own.ip().is_ipv4() == ip.is_ipv4())
        };
        let covering = self.wildcard_above(name.as_str()).unwrap_or_default();
        !covering.iter().all(has_family) && !rows().any(|row| row.is_record())
    }

    /// The addresses of the nearest wildcard above `name`.
    fn wildcard_above(&self, name: &str) -> Option<&[IpAddr]> {
        let mut domains = super::name_and_parents(name).skip(1);
        domains.find_map(|domain| self.wildcards.get(domain).map(Vec::as_slice))
    }
}

/// How dnsmasq gets one record.
enum Form {
    Addresses(Vec<IpAddr>),
    /// The target of a `cname=`.
    Alias(Hostname),
    /// A line with the directive for its type.
    Native(String),
    /// A `dns-rr=` line.
    Generic(String),
}

fn form(
    hosts: &Projection,
    short: &ShortNames,
    row: &Host,
    record: &Record,
) -> Result<Form, Inexpressible> {
    if let Some(ip) = record.ip() {
        return Ok(Form::Addresses(vec![ip]));
    }
    let name = row.hostname.as_str();
    let numbers = record.rdata().as_chunks::<2>().0.iter().take(3);
    let numbers = Vec::from_iter(numbers.map(|bytes| u16::from_be_bytes(*bytes)));
    match (record.kind(), record.target(), numbers.as_slice()) {
        (RecordType::CNAME, Some(target), _) => alias_form(hosts, short, row, target),
        _ if record.is_wildcard() => Err(Inexpressible::WildcardType),
        _ if !record.fits_dnsmasq(&row.hostname) => Err(Inexpressible::TooLong),
        (RecordType::PTR, Some(target), _) => Ok(Form::Native(format!(
            "ptr-record={name},{}",
            target.as_str()
        ))),
        (RecordType::MX, Some(target), [preference, ..]) => Ok(Form::Native(format!(
            "mx-host={name},{},{preference}",
            target.as_str()
        ))),
        (RecordType::SRV, Some(target), [priority, weight, port]) => Ok(Form::Native(format!(
            "srv-host={name},{},{port},{priority},{weight}",
            target.as_str()
        ))),
        (kind, ..) => Ok(Form::Generic(format!(
            "dns-rr={name},{},{}",
            kind.number(),
            hex(record.rdata())
        ))),
    }
}

/// dnsmasq has no CNAME for a wildcard, and follows none into a wildcard. Such a chain is replaced by its addresses.
///
/// So is a CNAME whose entry is expected back: dnsmasq would not start with that and a second `cname=`.
fn alias_form(
    hosts: &Projection,
    short: &ShortNames,
    row: &Host,
    target: Hostname,
) -> Result<Form, Inexpressible> {
    let is_wildcard = row.data.is_wildcard();
    let mut needs_addresses = is_wildcard || hosts.awaits_entry(row);
    let mut name = target.clone();
    for _ in 0..CNAMES_MAX {
        let found = short.lookup(hosts, name.as_str());
        needs_addresses |= matches!(found, Lookup::Wildcard(_));
        let rows = match found {
            Lookup::Rows(rows) | Lookup::Wildcard(rows) => rows,
            Lookup::Empty | Lookup::Absent => Vec::new(),
        };
        let cname = rows.iter().find(|row| row.data.kind() == RecordType::CNAME);
        if let Some(next) = cname.and_then(|row| row.record()?.target()) {
            name = next;
            continue;
        }

        let addresses = Vec::from_iter(rows.iter().filter_map(|row| match row.address() {
            Some(address) => Some(address.ip()),
            None => row.record()?.ip(),
        }));
        if needs_addresses && !addresses.is_empty() {
            return Ok(Form::Addresses(addresses));
        }
        if is_wildcard {
            return Err(Inexpressible::WildcardTarget);
        }
        return Ok(Form::Alias(target));
    }
    Err(Inexpressible::Loop)
}

/// The aliases of all lines `cname=ALIAS,…,TARGET[,TTL]`.
fn own_aliases(settings: &Settings) -> BTreeSet<String> {
    let mut aliases = BTreeSet::new();
    for directive in settings.directives() {
        if let Value::Cname(cname) = directive.value() {
            aliases.extend(
                cname
                    .aliases
                    .iter()
                    .map(|name| name.trim_end_matches('.').to_ascii_lowercase()),
            );
        }
    }
    aliases
}

/// Whether this line only makes the name above its own exist. No device asks for its name.
pub fn is_helper(line: &str) -> bool {
    line.starts_with(&format!("txt-record={HELPER_LABEL}."))
}

const HELPER_LABEL: &str = "_exists";

#[cfg(test)]
mod tests {
    use super::*;
    use crate::answer::tests::{projection, try_apply_as};
    use hosts::{Command, HostEdit, HostFields, Origin};

    fn files(rows: &str, settings: &str) -> RouterFiles {
        let files = for_router(&projection(rows), &Settings::of_file(settings), true);
        for line in files.records.lines() {
            let name = crate::routes::name_in_directive(line);
            assert!(name.is_some(), "root would refuse {line}");
        }
        files
    }

    #[test]
    fn each_type_has_its_directive_and_text_is_hexadecimal() {
        for (row, expected) in [
            (
                "*.a.lan AAAA fd00::9",
                "address=/*.a.lan/fd00::9 server=/*.a.lan/",
            ),
            (
                "*.a.lan CNAME nas.lan",
                "address=/*.a.lan/10.0.0.5 server=/*.a.lan/",
            ),
            ("a.lan CNAME laptop.lan", "cname=a.lan,laptop.lan"),
            ("a.lan MX 10 nas.lan", "mx-host=a.lan,nas.lan,10"),
            (
                "_a._tcp.lan SRV 1 2 445 nas.lan",
                "srv-host=_a._tcp.lan,nas.lan,445,1,2",
            ),
            ("_a._tcp.lan PTR nas.lan", "ptr-record=_a._tcp.lan,nas.lan"),
            (
                r#"a.lan TXT "\010#,""#,
                "dns-rr=a.lan,16,030a232c txt-record=_exists.a.lan",
            ),
            ("nas.lan TXT x", "dns-rr=nas.lan,16,0178"),
            ("off a.lan TXT x", ""),
        ] {
            let records = files(&format!("nas.lan A 10.0.0.5; {row}"), "local=/lan/").records;
            assert_eq!(records.trim().replace('\n', " "), expected);
        }
    }

    #[test]
    fn a_record_without_a_directive_is_listed_with_its_reason() {
        let long = format!("a.lan TXT {}", "x".repeat(600));
        for (rows, expected) in [
            ("*.a.lan TXT x", Inexpressible::WildcardType),
            ("*.a.lan CNAME laptop.lan", Inexpressible::WildcardTarget),
            ("a.lan CNAME b.lan; b.lan CNAME a.lan", Inexpressible::Loop),
            (long.as_str(), Inexpressible::TooLong),
        ] {
            let hosts = projection(rows);
            assert_eq!(files(rows, "").records, "");
            assert_eq!(
                obstacle(&hosts, hosts.records().next().unwrap()),
                Some(expected)
            );
        }
    }

    #[test]
    fn an_alias_of_the_router_gets_no_second_line() {
        let rows = "a.lan CNAME b.lan; b.lan CNAME nas.lan";
        let records = files(rows, "local=/lan/\ncname=x.lan, A.lan,b.lan,60").records;
        assert_eq!(records, "cname=b.lan,nas.lan\n");
    }

    #[test]
    fn a_released_cname_gets_no_line_that_its_returning_entry_would_repeat() {
        for (kind, expected) in [
            (Origin::Release, "address=/a.lan/10.0.0.5"),
            (Origin::Following, "cname=a.lan,nas.lan"),
        ] {
            let mut hosts = projection("nas.lan A 10.0.0.5");
            let cname = HostFields::parse_record("a.lan", "CNAME", "nas.lan").unwrap();
            let command = Command::Edits(vec![HostEdit::Add(cname)]);
            try_apply_as(&mut hosts, &command, kind.kind()).unwrap();
            let records = for_router(&hosts, &Settings::of_file("local=/lan/"), true).records;
            assert_eq!(records.lines().next(), Some(expected));
        }
    }

    #[test]
    fn a_host_below_a_wildcard_changes_only_the_servers_file() {
        let wildcard = "*.h.example.com AAAA fd00::9";
        let with_host = files(&format!("{wildcard}; a.h.example.com A 10.0.0.5"), "");
        assert_eq!(with_host.records, files(wildcard, "").records);
        let lines = "server=/_acme-challenge.a.h.example.com/#\nserver=/a.h.example.com/\nserver=/*.a.h.example.com/\n";
        assert_eq!(with_host.servers, format!("{HEADER}{lines}"));
    }
}
