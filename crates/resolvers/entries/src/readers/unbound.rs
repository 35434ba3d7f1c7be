//! Configuration files of unbound (`unbound.conf(5)`).

use std::collections::{BTreeSet, HashMap};

use hosts::limits::FILE_LINE_BYTES_MAX;
use hosts_formats::ParseFault;
use hosts_formats::unbound::{
    Clause, Directive, LocalRecord, Reader, ReversePair, Statement, ZoneType, attribute,
    defines_names,
};

use crate::readers::known::Known;
use crate::readers::left_out::is_of_node;
use crate::readers::records::dns::Attributes;
use crate::readers::records::{Records, WhyLeftOut};
use crate::readers::text::{Fit, fits, statements};
use crate::readers::zone_file;

/// Whether a text is a configuration of unbound.
pub fn recognises(text: &str) -> bool {
    // Indented, this word is a key of many YAML files, too.
    let has_server = text.starts_with("server:") || text.contains("\nserver:");
    fits(statements(text).map(|line| match attribute(line) {
        None if line.starts_with(['"', '\'']) => Fit::Valid,
        None => Fit::Odd,
        Some(("server", _)) if has_server => Fit::Distinctive,
        Some(("include", file)) if file.contains(".conf") => Fit::Distinctive,
        Some((key, _)) if defines_names(key) || DISTINCTIVE.contains(&key) => Fit::Distinctive,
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

/// Reads one file of Unbound.
pub fn records(text: &str) -> Records {
    let mut first = Import::default();
    first.read(text);
    // The kind and the tags of a zone may follow its records.
    let may_hide_data = first.has_data && first.zones.values().any(|kind| kind.ignores_data());
    if first.tagged.is_empty() && !may_hide_data {
        return first.records;
    }

    drop(first.records);
    let mut second = Import {
        tagged: first.tagged,
        zones: first.zones,
        is_second_pass: true,
        ..Import::default()
    };
    second.read(text);
    second.records
}

/// One pass over a file.
#[derive(Default)]
struct Import {
    records: Records,
    /// The zones that exist only for clients with a tag.
    tagged: BTreeSet<String>,
    /// Of two zones with the same name, the last counts.
    zones: HashMap<String, ZoneType>,
    has_data: bool,
    /// Whether `zones` is complete.
    is_second_pass: bool,
}

impl Import {
    fn read(&mut self, text: &str) {
        let mut reader = Reader::default();
        for (number, text) in (1..).zip(text.lines()) {
            if self.records.is_rejected() {
                break;
            }
            if text.len() > FILE_LINE_BYTES_MAX {
                self.add_all(reader.end().as_slice());
                self.records
                    .leave_out(number, text, ParseFault::LineTooLong.into());
                continue;
            }
            let line = reader.line(number, text);
            self.add_all(&line.statements);
            if let Some(stray) = line.stray {
                let why = WhyLeftOut::Syntax("it is not `ATTRIBUTE: VALUE`");
                self.records.leave_out(number, stray, why);
            }
        }
        self.add_all(reader.end().as_slice());
    }

    fn add_all(&mut self, statements: &[Statement]) {
        for statement in statements {
            self.add(statement);
        }
    }

    fn add(&mut self, statement: &Statement) {
        let directive = statement.directive();
        let owner = directive.owner();
        if let Some(owner) = &owner
            && (statement.clause == Clause::View || self.is_tagged(owner))
        {
            return self.leave_out(statement, WhyLeftOut::SomeClients);
        }

        let owner = owner.unwrap_or_default();
        let why = match directive {
            Directive::Clause => return,
            Directive::TaggedZone(name) => {
                self.tagged
                    .insert(name.trim_end_matches('.').to_ascii_lowercase());
                return;
            }
            Directive::ClientOverride => WhyLeftOut::SomeClients,
            Directive::LocalData(_) | Directive::LocalDataPtr(_) if self.is_hidden(&owner) => {
                WhyLeftOut::Unused("the kind of its `local-zone` ignores local data")
            }
            Directive::LocalData(record) => return self.local_data(statement, record),
            Directive::LocalDataPtr(pair) => return self.reverse(statement, pair),
            Directive::LocalZone(name, kind) => {
                if !self.is_second_pass && kind != ZoneType::NoDefault {
                    self.zones.insert(owner, kind);
                }
                return self.zone(statement, name, kind);
            }
            Directive::Name(name) => match statement.clause {
                Clause::View => return,
                // The upstream servers.
                Clause::ForwardZone if name == "." => return,
                Clause::ForwardZone | Clause::StubZone => WhyLeftOut::Forwarder,
                Clause::Server | Clause::AuthZone | Clause::Other => WhyLeftOut::OtherRecord,
            },
            Directive::Include(path) | Directive::ZoneFile(path) if is_of_node(path) => return,
            Directive::Include(_) | Directive::ZoneFile(_) => WhyLeftOut::OtherFile,
            Directive::Other { key, .. } if WITHOUT_NAMES.has(key) => return,
            Directive::Other { key, is_switch } => {
                return self.records.unknown_with(statement.line, key, !is_switch);
            }
        };
        self.leave_out(statement, why);
    }

    fn zone(&mut self, statement: &Statement, name: &str, kind: ZoneType) {
        match kind {
            ZoneType::Redirect => {
                self.leave_out(statement, WhyLeftOut::Subdomains);
                self.records.redirect_instead(name);
            }
            ZoneType::Static => self.records.local_domain(statement.line, name),
            ZoneType::Blocking | ZoneType::AlwaysBlocking => {
                self.leave_out(statement, WhyLeftOut::Blocked)
            }
            ZoneType::Unknown => self.leave_out(statement, WhyLeftOut::Unknown),
            ZoneType::Transparent
            | ZoneType::TypeTransparent
            | ZoneType::AlwaysTransparent
            | ZoneType::BlockA
            | ZoneType::NoDefault => {}
        }
    }

    /// Whether the closest zone of `name` hides local data.
    fn is_hidden(&self, name: &str) -> bool {
        if !self.is_second_pass {
            return false;
        }
        let closest = zones_of(name)
            .filter_map(|zone| self.zones.get(zone))
            .last();
        closest.is_some_and(|kind| kind.ignores_data())
    }

    /// Whether `name` is in a zone with tags.
    fn is_tagged(&self, name: &str) -> bool {
        !self.tagged.is_empty() && zones_of(name).any(|zone| self.tagged.contains(zone))
    }

    fn local_data(&mut self, statement: &Statement, record: LocalRecord<'_>) {
        self.has_data = true;
        let LocalRecord {
            text, name, data, ..
        } = record;
        if name.starts_with("*.") {
            let why = "`*` is no wildcard in `local-data`; to get one, use `record add`";
            return self.leave_out(statement, WhyLeftOut::Unused(why));
        }

        let kind = record.kind.to_ascii_uppercase();
        // Most lines are hosts without a TTL, which need not be parsed again.
        self.records.attributes = match kind.as_str() {
            "A" | "AAAA" if !record.has_ttl => Attributes::default(),
            _ => zone_file::attributes_of_line(text),
        };
        match kind.as_str() {
            "A" | "AAAA" | "CNAME" | "PTR" if record.has_more_data => {
                self.leave_out(statement, zone_file::MORE_WORDS)
            }
            "A" | "AAAA" => self.records.host(statement.line, data, &[name], None),
            "CNAME" => self.records.alias(statement.line, name, data),
            "PTR" => self.records.reverse(statement.line, name, data),
            _ => {
                self.leave_out(statement, WhyLeftOut::OtherRecord);
                zone_file::add_line(&mut self.records, text);
            }
        }
    }

    fn reverse(&mut self, statement: &Statement, pair: ReversePair<'_>) {
        self.has_data = true;
        let mut between = pair.ttl_and_class.split_whitespace();
        if between.any(|word| !zone_file::is_ttl(word) && !word.eq_ignore_ascii_case("IN")) {
            return self.leave_out(statement, zone_file::MORE_WORDS);
        }
        self.records.attributes = Attributes::default();
        self.records
            .reverse(statement.line, pair.address, pair.name);
    }

    fn leave_out(&mut self, statement: &Statement, why: WhyLeftOut) {
        self.records
            .leave_out(statement.line, &statement.to_string(), why);
    }
}

/// The zones that may contain a name, from the root to the name itself.
fn zones_of(name: &str) -> impl Iterator<Item = &str> {
    let dots = name.rmatch_indices('.');
    let parents = dots.filter_map(|(at, _)| name.get(at + 1..));
    // No valid name has more labels.
    [""].into_iter().chain(parents.take(127)).chain([name])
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
