//! Zone files (RFC 1035, section 5), as BIND, NSD, Knot and `CoreDNS` read them.
//!
//! The parsers of `domain` and `hickory-proto` stop at the first entry that they do not know, such as `$TTL 1h` or
//! `$GENERATE`. This one splits a file into words and leaves the data of each type to `hosts`.

use std::collections::BTreeSet;
use std::net::{Ipv4Addr, Ipv6Addr};

use hosts::{RecordType, zone_words};
use hosts_formats::ParseFault;

use crate::readers::limits::{ZONE_SERVERS_MAX, ZONE_WORDS_MAX};
use crate::readers::records::dns::Attributes;
use crate::readers::records::{Records, WhyLeftOut, one_line};
use crate::readers::unreadable;

/// The entries at the beginning of a file that tell its kind.
const ENTRIES: usize = 100;

/// Whether one of the first entries is a directive or an address record.
pub fn recognises(text: &str) -> bool {
    Entries::of(text).take(ENTRIES).any(|entry| {
        let Some(record) = entry.record() else {
            return matches!(entry.directive(), Some(("$ORIGIN" | "$TTL", _)));
        };
        let data = record.data.first().map_or("", |word| unquoted(word));
        match record.kind.as_str() {
            "A" => data.parse::<Ipv4Addr>().is_ok(),
            "AAAA" => data.parse::<Ipv6Addr>().is_ok(),
            "SOA" => record.data.len() > 2,
            _ => false,
        }
    })
}

/// Whether the first entry is a record of a supported type. A file without addresses has nothing more distinctive.
pub fn begins_with_record(text: &str) -> bool {
    first_record(text).is_some_and(|record| {
        let is_name = record
            .owner
            .is_some_and(|owner| hosts::Address::parse(owner).is_err());
        is_name && !record.data.is_empty() && record.kind.parse::<RecordType>().is_ok()
    })
}

/// Reads a zone file. The error has its line.
pub fn records(text: &str) -> Result<Records, (u32, ParseFault)> {
    add_to(Records::default(), text, |_| None)
}

/// Adds a zone to the records of another file. `hidden` has the reason if a name is left out.
pub fn add_to(
    mut records: Records,
    text: &str,
    hidden: impl Fn(&str) -> Option<WhyLeftOut>,
) -> Result<Records, (u32, ParseFault)> {
    let is_reverse = before_origin(text).take(ENTRIES).any(|it| it.is_reverse());
    let mut origin = zone_name(text, is_reverse);
    let no_origin = if is_reverse {
        NO_REVERSE_ORIGIN
    } else {
        NO_ORIGIN
    };
    let mut last_owner = None;
    for entry in Entries::of(text) {
        if records.is_rejected() {
            break;
        }
        let line = entry.line;
        let full = |name: &str, origin: Option<&str>| {
            absolute(name, origin).ok_or_else(|| unreadable(line, no_origin))
        };
        if entry.is_open {
            let why = "the parenthesis that opens in this record is never closed";
            return Err(unreadable(line, why));
        }
        let Some(record) = entry.record() else {
            match entry.directive() {
                Some(("$ORIGIN" | "$TTL", _)) if entry.words.len() > 2 => {
                    return Err(unreadable(
                        line,
                        "further words follow the value of this directive",
                    ));
                }
                Some(("$ORIGIN", name)) => origin = Some(full(name, origin.as_deref())?),
                Some(("$TTL", _)) => {}
                Some(("$INCLUDE", _)) => {
                    records.leave_out(line, entry.text, WhyLeftOut::OtherFile);
                }
                Some(_) => {
                    let why = "it generates records, which must be written out";
                    records.leave_out(line, entry.text, WhyLeftOut::Syntax(why));
                }
                None => records.leave_out(line, entry.text, WhyLeftOut::Syntax("it has no type")),
            }
            continue;
        };
        if let Some(owner) = record.owner {
            last_owner = Some(full(owner, origin.as_deref()));
        }
        records.attributes = record.attributes(entry.comment);
        match (record.kind.as_str(), record.data.as_slice()) {
            ("A" | "AAAA" | "CNAME" | "PTR" | "NS", [first, _, ..])
            | ("SOA", [first, _, _, _, _, _, _, _, ..])
                if record.is_internet && *first != r"\#" =>
            {
                records.leave_out(line, entry.text, MORE_WORDS)
            }
            _ if let Some(Ok(owner)) = &last_owner
                && let Some(why) = hidden(owner) =>
            {
                records.leave_out(line, entry.text, why)
            }
            // It describes the zone.
            ("SOA", _) => {}
            ("A" | "AAAA" | "CNAME" | "PTR", [data, ..]) if record.is_internet => {
                let Some(owner) = last_owner.clone().transpose()? else {
                    records.leave_out(line, entry.text, WhyLeftOut::NoName);
                    continue;
                };
                let target = || full(data, origin.as_deref());
                match record.kind.as_str() {
                    "CNAME" => records.alias(line, &owner, &target()?),
                    "PTR" => records.reverse(line, &owner, &target()?),
                    _ => records.host(line, unquoted(data), &[&owner], entry.comment),
                }
            }
            _ => {
                records.leave_out(line, entry.text, WhyLeftOut::OtherRecord);
                match &last_owner {
                    Some(Ok(owner)) => record.add(&mut records, owner, origin.as_deref()),
                    _ if record.kind == "NS" => {}
                    _ => records.candidate(Err(WhyLeftOut::Syntax(no_origin))),
                }
            }
        }
    }
    Ok(records)
}

/// A name without the final dot, completed with the origin if it is relative; `None` if that is unknown.
fn absolute(name: &str, origin: Option<&str>) -> Option<String> {
    let name = unquoted(name);
    if let Some(name) = name.strip_suffix('.') {
        return Some(name.to_owned());
    }
    Some(match origin? {
        origin if name == "@" => origin.to_owned(),
        "" => name.to_owned(),
        origin => format!("{name}.{origin}"),
    })
}

/// A word without its quotes. The second one may be missing at the end of a line.
fn unquoted(word: &str) -> &str {
    let inner = word.strip_prefix('"');
    inner.map_or(word, |inner| inner.strip_suffix('"').unwrap_or(inner))
}

pub(crate) const MORE_WORDS: WhyLeftOut =
    WhyLeftOut::Syntax("further words follow its data: write one record on each line");
const NO_REVERSE_ORIGIN: &str = "the name of the reverse zone is not in the file: add it at the beginning, such as `$ORIGIN 1.168.192.in-addr.arpa.` for the network 192.168.1.0/24";
const NO_ORIGIN: &str = "the name of the zone is not in the file: add the line `$ORIGIN home.lan.`, with its name, at the beginning; for complete names such as `nas.lan`, `$ORIGIN .`";

/// The TTL of a record on one line.
pub(crate) fn attributes_of_line(line: &str) -> Attributes {
    let attributes = first_record(line.trim_start()).map(|record| record.attributes(None));
    attributes.unwrap_or_default()
}

fn first_record(text: &str) -> Option<Record<'_>> {
    Entries::of(text).next()?.record()
}

/// Adds a record on one line, whose names are absolute, for the entry that was just left out.
pub(crate) fn add_line(records: &mut Records, line: &str) {
    if let Some(record) = first_record(line.trim_start()) {
        record.add(records, record.owner.unwrap_or_default(), Some(""));
    }
}

impl Record<'_> {
    /// Only its own TTL counts: without one, the default of the cluster applies.
    fn attributes(&self, comment: Option<&str>) -> Attributes {
        Attributes {
            ttl: self.ttl.and_then(|ttl| ttl.parse().ok()),
            comment: comment.and_then(one_line),
        }
    }

    /// Whether it is a PTR record whose name is the last part of an address, relative to the zone.
    fn is_reverse(&self) -> bool {
        let is_digits = |label: &str| {
            label.parse::<u8>().is_ok() || matches!(label.as_bytes(), [b'a'..=b'f' | b'A'..=b'F'])
        };
        self.kind == "PTR"
            && self
                .owner
                .is_some_and(|owner| owner.split('.').all(is_digits))
    }

    /// Adds it for the entry that was just left out, if its type is supported.
    fn add(&self, records: &mut Records, owner: &str, origin: Option<&str>) {
        let Some(kind) = self.kind.parse().ok().filter(|_| self.is_internet) else {
            return;
        };
        let mut data = Vec::new();
        for (place, &word) in self.data.iter().enumerate() {
            data.push(match (kind, place) {
                _ if self.data.first() == Some(&r"\#") => word.to_owned(),
                (RecordType::TXT, _) | (RecordType::CAA, 2) => format!("\"{}\"", unquoted(word)),
                (RecordType::MX | RecordType::SVCB | RecordType::HTTPS, 1)
                | (RecordType::SRV, 3) => {
                    let Some(target) = absolute(word, origin) else {
                        return records.candidate(Err(WhyLeftOut::Syntax(NO_ORIGIN)));
                    };
                    target + "."
                }
                _ => word.to_owned(),
            });
        }
        records.instead(owner, &self.kind, &data.join(" "));
    }
}

/// The name of a zone whose file has no `$ORIGIN` at the beginning, because the configuration of the server names it.
///
/// It is the name of the SOA record, or follows from a name server: if `ns1.home.lan.` serves the zone, and the file
/// has an address for `ns1`, then the zone is `home.lan`. Without such a record, the name server itself may have the
/// name of the zone: then the mailbox of the SOA record is in it. A guess that the file contradicts is dropped.
/// The name servers of a reverse zone are in another zone.
fn zone_name(text: &str, is_reverse: bool) -> Option<String> {
    let absolute = |name: &&str| name.ends_with('.').then(|| name.to_ascii_lowercase());
    let mut servers = BTreeSet::new();
    let mut apex = None;
    for record in before_origin(text) {
        match record.kind.as_str() {
            "SOA" if let Some(name) = record.owner.as_ref().and_then(absolute) => {
                return Some(without_dot(&name));
            }
            _ if is_reverse => {}
            "SOA" => {
                let mut names = record.data.iter().filter_map(absolute);
                if let (Some(server), Some(mailbox)) = (names.next(), names.next()) {
                    let is_apex = server != "localhost."
                        && mailbox
                            .split_once('.')
                            .is_some_and(|(_, zone)| zone == server);
                    apex = is_apex.then(|| without_dot(&server));
                    servers.insert(server);
                }
            }
            "NS" if servers.len() < ZONE_SERVERS_MAX => {
                servers.extend(record.data.first().and_then(absolute));
            }
            "A" | "AAAA" => {
                let Some(owner) = record.owner.filter(|owner| !owner.ends_with('.')) else {
                    continue;
                };
                let owner = format!("{}.", owner.to_ascii_lowercase());
                let zone = servers
                    .iter()
                    .find_map(|server| server.strip_prefix(&owner));
                if let Some(zone) = zone {
                    return Some(without_dot(zone)).filter(|zone| has_all_owners(zone, text));
                }
            }
            _ => {}
        }
    }
    apex.filter(|apex| has_all_owners(apex, text) && !is_only_a_host(apex, text))
}

/// The records before the first `$ORIGIN` with a full name.
fn before_origin(text: &str) -> impl Iterator<Item = Record<'_>> {
    let is_origin = |entry: &Entry<'_>| matches!(entry.directive(), Some(("$ORIGIN", name)) if name.ends_with('.'));
    let entries = Entries::of(text).take_while(move |entry| !is_origin(entry));
    entries.filter_map(|entry| entry.record())
}

/// Whether all records with a full name are in a zone. Small files have reverse names among their records.
fn has_all_owners(zone: &str, text: &str) -> bool {
    let records = before_origin(text).filter(|record| record.kind != "PTR");
    let mut owners = records.filter_map(|record| record.owner);
    owners.all(|owner| !owner.ends_with('.') || is_in(owner, zone))
}

/// Whether a name server is a host in the zone, and does not have its name: it is called like `ns1`, has an address under
/// its full name instead of `@`, or a record refers to a name beside it.
fn is_only_a_host(server: &str, text: &str) -> bool {
    let Some((label, parent)) = server.split_once('.') else {
        return false;
    };
    let label = label.trim_end_matches(|c: char| c.is_ascii_digit() || c == '-');
    let is_server = |name: &str| without_dot(name).eq_ignore_ascii_case(server);
    // Beside `example.com` are the zones of others.
    let is_beside = |name: &&str| {
        parent.contains('.') && name.ends_with('.') && is_in(name, parent) && !is_in(name, server)
    };
    matches!(label, "ns" | "dns")
        || before_origin(text).any(|record| match record.kind.as_str() {
            "A" | "AAAA" => parent.contains('.') && record.owner.is_some_and(is_server),
            "CNAME" | "MX" | "NS" | "SRV" => record.data.last().is_some_and(is_beside),
            _ => false,
        })
}

/// Whether a full name is that of a zone, or below it.
pub fn is_in(name: &str, zone: &str) -> bool {
    let name = without_dot(name).to_ascii_lowercase();
    let before = name.strip_suffix(zone);
    before.is_some_and(|before| before.is_empty() || before.ends_with('.'))
}

fn without_dot(name: &str) -> String {
    name.trim_end_matches('.').to_owned()
}

/// A record or directive, which may span several lines in parentheses.
struct Entry<'a> {
    line: u32,
    /// Its first line, without comment.
    text: &'a str,
    /// The first words, with their quotes.
    words: Vec<&'a str>,
    comment: Option<&'a str>,
    /// Whether it begins with white space, and so belongs to the owner of the record before it.
    is_indented: bool,
    /// Whether its parenthesis is not closed.
    is_open: bool,
}

struct Record<'a> {
    owner: Option<&'a str>,
    ttl: Option<&'a str>,
    /// Whether its class is IN.
    is_internet: bool,
    /// Its type, in capitals.
    kind: String,
    data: Vec<&'a str>,
}

impl<'a> Entry<'a> {
    /// A directive in capitals, and its first argument.
    fn directive(&self) -> Option<(&'static str, &'a str)> {
        let (name, arguments) = self.words.split_first()?;
        let known = ["$ORIGIN", "$TTL", "$INCLUDE", "$GENERATE"];
        let known = known
            .into_iter()
            .find(|known| known.eq_ignore_ascii_case(name))?;
        Some((known, arguments.first()?))
    }

    /// Splits a record. DNS servers of Windows add the time of the last update, such as `[AGE:3650000]`, after the owner.
    fn record(&self) -> Option<Record<'a>> {
        let mut words = self.words.iter().copied();
        let owner = if self.is_indented {
            None
        } else {
            words.next().map(unquoted)
        };
        if owner.is_some_and(|owner| owner.starts_with(['$', '#'])) {
            return None;
        }
        let (mut is_internet, mut ttl) = (true, None);
        let kind = words.find(|word| match word.to_ascii_uppercase().as_str() {
            "IN" => false,
            "CH" | "HS" | "CS" => {
                is_internet = false;
                false
            }
            _ if is_ttl(word) => {
                ttl = Some(*word);
                false
            }
            _ => !word.starts_with("[AGE:"),
        })?;
        let is_kind = |c: char| c.is_ascii_alphanumeric() || c == '-';
        (kind.starts_with(|c: char| c.is_ascii_alphabetic()) && kind.chars().all(is_kind)).then(
            || Record {
                owner,
                ttl,
                is_internet,
                kind: kind.to_ascii_uppercase(),
                data: words.collect(),
            },
        )
    }
}

/// Whether a word is a time to live: `3600`, or `1h30m` in BIND.
pub(crate) fn is_ttl(word: &str) -> bool {
    let unit = |c: char| c.is_ascii_digit() || "smhdwSMHDW".contains(c);
    word.starts_with(|c: char| c.is_ascii_digit()) && word.chars().all(unit)
}

struct Entries<'a> {
    rest: &'a str,
    line: u32,
}

impl<'a> Entries<'a> {
    const fn of(text: &'a str) -> Self {
        Self {
            rest: text,
            line: 1,
        }
    }

    /// The next line of the file, without its end.
    fn next_line(&mut self) -> Option<&'a str> {
        if self.rest.is_empty() {
            return None;
        }
        self.line += 1;
        let (line, rest) = self.rest.split_once('\n').unwrap_or((self.rest, ""));
        self.rest = rest;
        Some(line)
    }
}

impl<'a> Iterator for Entries<'a> {
    type Item = Entry<'a>;

    fn next(&mut self) -> Option<Entry<'a>> {
        loop {
            let mut entry = Entry {
                line: self.line,
                text: "",
                words: Vec::new(),
                comment: None,
                is_indented: self.rest.starts_with(char::is_whitespace),
                is_open: false,
            };
            let first = self.next_line()?;
            let comment = entry.add_words(first);
            entry.text = first.get(..comment).unwrap_or_default().trim();
            entry.comment = first.get(comment + 1..);
            while entry.is_open
                && let Some(line) = self.next_line()
            {
                entry.add_words(line);
            }
            if !entry.words.is_empty() || entry.is_open {
                return Some(entry);
            }
        }
    }
}

impl<'a> Entry<'a> {
    /// Adds the words of a line, and returns where its comment begins, or its length.
    fn add_words(&mut self, line: &'a str) -> usize {
        for word in zone_words(line) {
            match word {
                "(" | ")" => self.is_open = word == "(",
                _ if word.starts_with(';') => return line.len() - word.len(),
                _ if self.words.len() < ZONE_WORDS_MAX => self.words.push(word),
                _ => {}
            }
        }
        line.len()
    }
}
