//! Configuration files of unbound (`unbound.conf(5)`).

use std::collections::{BTreeSet, HashMap};

use hosts::Address;
use hosts::limits::FILE_LINE_BYTES_MAX;
use hosts_formats::ParseFault;
use hosts_formats::unbound::{CLAUSES, attribute, value, without_quotes};

use crate::known::Known;
use crate::left_out::is_of_node;
use crate::records::dns::Attributes;
use crate::records::{Records, WhyLeftOut};
use crate::text::{Fit, fits, statements};
use crate::zone_file;

/// Whether a text is a configuration of unbound.
pub(crate) fn recognises(text: &str) -> bool {
    // Indented, this word is a key of many YAML files, too.
    let has_server = text.starts_with("server:") || text.contains("\nserver:");
    fits(statements(text).map(|line| match attribute(line) {
        None if line.starts_with(['"', '\'']) => Fit::Valid,
        None => Fit::Odd,
        Some(("server", _)) if has_server => Fit::Distinctive,
        Some(("include", file)) if file.contains(".conf") => Fit::Distinctive,
        Some((key, _)) if is_record(key) || DISTINCTIVE.contains(&key) => Fit::Distinctive,
        Some(_) => Fit::Valid,
    }))
}

/// Keys that no other program has.
const DISTINCTIVE: [&str; 6] = [
    "auth-zone",
    "auto-trust-anchor-file",
    "forward-zone",
    "include-toplevel",
    "remote-control",
    "stub-zone",
];

pub(crate) fn records(text: &str) -> Records {
    let reader = read(text, Reader::default());
    // The kind and the tags of a zone may follow its records.
    let may_hide_data = reader.has_data && reader.zones.values().any(|hides| *hides);
    if reader.tagged.is_empty() && !may_hide_data {
        return reader.records;
    }
    drop(reader.records);
    let again = Reader {
        tagged: reader.tagged,
        zones: reader.zones,
        is_second_pass: true,
        ..Reader::default()
    };
    read(text, again).records
}

fn read<'a>(text: &'a str, mut reader: Reader<'a>) -> Reader<'a> {
    for (line, text) in (1..).zip(text.lines()) {
        if reader.records.is_rejected() {
            break;
        }
        if text.len() > FILE_LINE_BYTES_MAX {
            reader.end_attribute();
            let why = ParseFault::LineTooLong.into();
            reader.records.leave_out(line, text, why);
        } else {
            reader.line(line, text);
        }
    }
    reader.end_attribute();
    reader
}

#[derive(Default)]
struct Reader<'a> {
    records: Records,
    /// The current one of [`CLAUSES`]; empty in a file that another one includes.
    clause: &'a str,
    /// The last attribute, whose values may follow on the next line.
    open: Option<Attribute<'a>>,
    /// The zones that exist only for clients with a tag.
    tagged: BTreeSet<String>,
    /// Whether each zone hides its local data.
    zones: HashMap<String, bool>,
    has_data: bool,
    /// Whether `zones` is complete.
    is_second_pass: bool,
}

struct Attribute<'a> {
    line: u32,
    key: &'a str,
    /// The first values, with their quotes.
    values: Vec<&'a str>,
}

impl Attribute<'_> {
    /// Whether it lacks a value. No attribute that is read has more than two.
    fn is_incomplete(&self) -> bool {
        let needed = match self.key {
            key if CLAUSES.contains(&key) => 0,
            "local-zone" => 2,
            _ => 1,
        };
        self.values.len() < needed
    }
}

impl<'a> Reader<'a> {
    /// Reads a line. Any white space separates keys and values, so it may have several attributes, or a part of one.
    fn line(&mut self, line: u32, text: &'a str) {
        let mut rest = text;
        let mut has_key = false;
        loop {
            if let Some((key, after)) = attribute(rest) {
                self.end_attribute();
                let values = Vec::new();
                self.open = Some(Attribute { line, key, values });
                (rest, has_key) = (after, true);
                continue;
            }
            let Some((value, after)) = value(rest) else {
                return;
            };
            match &mut self.open {
                Some(open) if open.is_incomplete() => open.values.push(value),
                // Other attributes may have any number of values.
                Some(open) if has_key && !is_record(open.key) && !CLAUSES.contains(&open.key) => {}
                _ => {
                    self.end_attribute();
                    let why = WhyLeftOut::Syntax("it is not `ATTRIBUTE: VALUE`");
                    return self.records.leave_out(line, rest, why);
                }
            }
            rest = after;
        }
    }

    fn end_attribute(&mut self) {
        let Some(Attribute { line, key, values }) = self.open.take() else {
            return;
        };
        let text = || format!("{key}: {}", values.join(" "));
        let mut plain = values.iter().map(|value| without_quotes(value));
        let value = plain.next().unwrap_or_default();
        let why = match key {
            _ if CLAUSES.contains(&key) => {
                self.clause = key;
                return;
            }
            _ if is_record(key) && (self.clause == "view" || self.is_tagged(key, value)) => {
                WhyLeftOut::SomeClients
            }
            "local-zone-tag" => {
                self.tagged
                    .insert(value.trim_end_matches('.').to_ascii_lowercase());
                return;
            }
            "access-control-tag-data" | "interface-tag-data" | "local-zone-override" => {
                WhyLeftOut::SomeClients
            }
            "local-data" | "local-data-ptr" if self.is_hidden(key, value) => {
                WhyLeftOut::Unused("the kind of its `local-zone` ignores local data")
            }
            "local-data" => return self.local_data(line, &text(), value),
            "local-data-ptr" => {
                self.has_data = true;
                let mut words = value.split_whitespace();
                let address = words.next().unwrap_or_default();
                // A time to live may precede the name.
                let name = words.next_back().unwrap_or_default();
                if words.any(|word| !zone_file::is_ttl(word) && !word.eq_ignore_ascii_case("IN")) {
                    return self.records.leave_out(line, &text(), zone_file::MORE_WORDS);
                }
                self.records.attributes = Attributes::default();
                return self.records.reverse(line, address, name);
            }
            "local-zone" => match self.zone(value, plain.next().unwrap_or_default()) {
                "redirect" | "inform_redirect" => {
                    self.records
                        .leave_out(line, &text(), WhyLeftOut::Subdomains);
                    return self.records.redirect_instead(value);
                }
                "static" => return self.records.local_domain(line, value),
                kind if blocks(kind) => WhyLeftOut::Blocked,
                "transparent" | "typetransparent" | "always_transparent" | "nodefault"
                | "inform" | "noview" | "ipset" | "block_a" => return,
                _ => WhyLeftOut::Unknown,
            },
            // The upstream servers.
            "name" if self.clause == "forward-zone" && value == "." => return,
            "include" | "include-toplevel" | "zonefile" if is_of_node(value) => return,
            "name" if matches!(self.clause, "forward-zone" | "stub-zone") => WhyLeftOut::Forwarder,
            "name" if self.clause != "view" => WhyLeftOut::OtherRecord,
            "include" | "include-toplevel" | "zonefile" => WhyLeftOut::OtherFile,
            _ if WITHOUT_NAMES.has(key) => return,
            _ => {
                let is_switch =
                    matches!(value, "yes" | "no") || value.bytes().all(|b| b.is_ascii_digit());
                return self.records.unknown_with(line, key, !is_switch);
            }
        };
        self.records.leave_out(line, &text(), why);
    }

    /// Notes a zone, and returns its kind. Of two with the same name, the last counts.
    fn zone<'k>(&mut self, name: &str, kind: &'k str) -> &'k str {
        if !self.is_second_pass && kind != "nodefault" {
            let hides = kind.starts_with("always_") && kind != "always_null" || kind == "block_a";
            self.zones.insert(first_name(name), hides);
        }
        kind
    }

    /// Whether the closest zone of an attribute's name hides local data.
    fn is_hidden(&self, key: &str, value: &str) -> bool {
        self.is_second_pass
            && zones_of(&owner(key, value))
                .filter_map(|zone| self.zones.get(zone))
                .last()
                == Some(&true)
    }

    /// Whether an attribute's name is in a zone with tags.
    fn is_tagged(&self, key: &str, value: &str) -> bool {
        !self.tagged.is_empty()
            && zones_of(&owner(key, value)).any(|zone| self.tagged.contains(zone))
    }

    /// Adds a record such as `nas.lan. 3600 IN A 10.0.0.5`.
    fn local_data(&mut self, line: u32, text: &str, record: &str) {
        self.has_data = true;
        let mut words = record.split_whitespace();
        let name = words.next().unwrap_or_default();
        if name.starts_with("*.") {
            let why = "`*` is no wildcard in `local-data`; to get one, use `record add`";
            return self.records.leave_out(line, text, WhyLeftOut::Unused(why));
        }
        // Time to live and class are optional, in any order.
        let is_ttl = |word: &str| word.starts_with(|c: char| c.is_ascii_digit());
        let kind = words.find(|word| !is_ttl(word) && !word.eq_ignore_ascii_case("IN"));
        let data = words.next().unwrap_or_default();
        let kind = kind.unwrap_or_default().to_ascii_uppercase();
        // Most lines are hosts without a TTL, which need not be parsed again.
        let has_ttl = record.split_whitespace().rev().skip(1).any(is_ttl);
        self.records.attributes = match kind.as_str() {
            "A" | "AAAA" if !has_ttl => Attributes::default(),
            _ => zone_file::attributes_of_line(record),
        };
        match kind.as_str() {
            "A" | "AAAA" | "CNAME" | "PTR"
                if words.next().is_some_and(|it| !it.starts_with(';')) =>
            {
                self.records.leave_out(line, text, zone_file::MORE_WORDS)
            }
            "A" | "AAAA" => self.records.host(line, data, &[name], None),
            "CNAME" => self.records.alias(line, name, data),
            "PTR" => self.records.reverse(line, name, data),
            _ => {
                self.records.leave_out(line, text, WhyLeftOut::OtherRecord);
                zone_file::add_line(&mut self.records, record);
            }
        }
    }
}

/// The name at the start of a value, in lower case and without a final dot.
fn first_name(value: &str) -> String {
    let name = value.split_whitespace().next().unwrap_or_default();
    name.trim_end_matches('.').to_ascii_lowercase()
}

/// The name that an attribute defines: for `local-data-ptr`, the reverse name of its address.
fn owner(key: &str, value: &str) -> String {
    let name = first_name(value);
    let address = (key == "local-data-ptr").then(|| Address::parse(&name).ok());
    address.flatten().map_or(name, Address::reverse_name)
}

/// The zones that may contain a name, from the root to the name itself.
fn zones_of(name: &str) -> impl Iterator<Item = &str> {
    let dots = name.rmatch_indices('.');
    let parents = dots.filter_map(|(at, _)| name.get(at + 1..));
    // No valid name has more labels.
    [""].into_iter().chain(parents.take(127)).chain([name])
}

/// Whether an attribute defines local names.
fn is_record(key: &str) -> bool {
    matches!(key, "local-data" | "local-data-ptr" | "local-zone")
}

/// Whether unbound answers for no name of such a zone.
fn blocks(kind: &str) -> bool {
    kind.starts_with("always_") && kind != "always_transparent"
        || matches!(kind, "deny" | "refuse" | "inform_deny")
}

/// The attributes in `unbound.conf(5)` that define no names.
static WITHOUT_NAMES: Known = Known::new(
    "access-control access-control-tag access-control-tag-action access-control-view add-holddown additional-*
    aggressive-nsec allow-notify answer-cookie auto-trust-anchor-file backend cache-* cachedb-* caps-* chroot
    client-subnet-* control-* cookie-* define-tag del-holddown delay-close deny-any directory disable-* discard-timeout
    dlv-* dns-error-reporting dns64-* dnscrypt-* dnstap-* do-* domain-insecure ede ede-* edns-* extended-statistics
    fallback-enabled fast-server-* for-* forward-* harden-* hide-* http-* https-port identity ignore-cd-flag
    incoming-num-tcp infra-* insecure-lan-zones interface interface-action interface-automatic* interface-tag
    interface-tag-action interface-view ip-* ipsecmod-* iter-* jostle-timeout keep-missing key-cache-* log-* logfile
    master max-* min-* minimal-responses module-config msg-* name name-v4 name-v6 nat64-prefix neg-cache-size nsid num-*
    outbound-msg-retry outgoing-* pad-* permit-small-holddown pidfile port prefer-* prefetch* primary private-*
    proxy-protocol-port qname-* quic-* ratelimit* redis-* response-ip response-ip-tag root-* rpz-* rrset-* secret-seed
    send-client-subnet serve-* server-* shm-* so-* sock-queue-timeout ssl-* statistics-* stream-wait-size stub-* tags
    target-fetch-policy tcp-* tls-* trust* udp-* unblock-lan-zones unknown-server-time-limit unwanted-reply-threshold
    url use-* username val-* verbosity version view-first wait-limit* zonemd-*",
);
