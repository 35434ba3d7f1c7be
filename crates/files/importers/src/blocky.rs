//! Blocky's configuration. It may be nested, as in the values of a Helm chart.
//!
//! A name in `zone` replaces the same name in `mapping`, and the names of both have their answers for all subdomains, too.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use hosts::{Hostname, sort};
use hosts_formats::ParseFault;
use saphyr_parser::{Event, ScalarStyle};

use crate::yaml::{self, LIST, Level};
use entries::readers::known::Known;
use entries::readers::records::dns::Attributes;
use entries::readers::records::{Records, WhyLeftOut};
use entries::readers::text::statements;
use entries::readers::zone_file::is_in;
use entries::readers::{unreadable, zone_file};

pub(crate) fn recognises(text: &str) -> bool {
    let own = [
        "customDNS",
        "hostsFile",
        "bootstrapDns",
        "clientGroupsBlock",
    ];
    let has_upstreams = text.starts_with("upstreams:") || text.contains("\nupstreams:");
    let mut keys = statements(text).filter_map(|line| Some(line.split_once(':')?.0));
    keys.any(|key| own.contains(&key) || key == "groups" && has_upstreams)
}

pub(crate) fn records(text: &str) -> Result<Records, (u32, ParseFault)> {
    let mut reader = Reader::default();
    yaml::walk(text, |levels, event, line| reader.read(levels, event, line))?;
    reader.finish()
}

#[derive(Default)]
struct Reader {
    records: Records,
    /// The line, the name and the addresses.
    mappings: Vec<(u32, String, String)>,
    /// The line, the domain of a query, and the domain in which it is looked up.
    rewrites: Vec<(u32, String, String)>,
    /// Its first line and its text.
    zone: (u32, String),
    /// The numbers of the open collections, and of those that have a section of Blocky.
    open: Vec<usize>,
    roots: BTreeSet<usize>,
    collections: usize,
    /// Unknown keys outside of the sections, with their collections and lines.
    others: Vec<(usize, u32, String)>,
}

impl Reader {
    fn read(
        &mut self,
        levels: &[Level],
        event: &Event<'_>,
        line: u32,
    ) -> Result<(), (u32, ParseFault)> {
        self.open.truncate(levels.len());
        if matches!(event, Event::MappingStart(..) | Event::SequenceStart(..)) {
            self.collections += 1;
            self.open.push(self.collections);
        }
        let keys = levels.iter().map(|level| match level {
            Level::Mapping(key) => key.as_deref().unwrap_or(KEY),
            Level::Sequence => LIST,
        });
        let path: Vec<_> = keys.skip_while(|key| !SECTIONS.contains(key)).collect();
        let text = match (path.as_slice(), event) {
            (["customDNS"] | ["customDNS", "mapping" | "zone", ..], Event::Alias(_)) => {
                return Err(unreadable(line, yaml::NO_REFERENCES));
            }
            (_, Event::Scalar(text, ..)) => &**text,
            _ => return Ok(()),
        };
        let records = &mut self.records;
        match *path.as_slice() {
            [] if matches!(levels.last(), Some(Level::Mapping(None))) => {
                let collection = self.open.last().copied().unwrap_or_default();
                if SECTIONS.contains(&text)
                    || matches!(text, "upstreams" | "blocking" | "bootstrapDns")
                {
                    self.roots.insert(collection);
                } else if !WITHOUT_NAMES.has(text) {
                    self.others.push((collection, line, text.to_owned()));
                }
            }
            ["customDNS", KEY] | ["customDNS", "mapping"] | ["customDNS"] if text.contains('.') => {
                records.leave_out(line, text, MISPLACED)
            }
            [section, KEY] if !OPTIONS.has(text) => {
                records.unknown(line, &format!("{section}.{text}"))
            }
            [.., KEY] => {}
            ["customDNS", "mapping", name, ..] => {
                // A longer name is invalid anyway, and would be copied for each address.
                let name = name.get(..name.floor_char_boundary(1024)).unwrap_or(name);
                self.mappings.push((line, name.to_owned(), text.to_owned()));
            }
            ["customDNS", "zone"] => {
                // The text begins in the line after the `|`.
                let is_below = matches!(event, Event::Scalar(_, ScalarStyle::Literal, ..));
                self.zone = (line + u32::from(is_below), text.to_owned());
            }
            ["customDNS", "rewrite", domain] => {
                self.rewrites
                    .push((line, domain.to_owned(), text.to_owned()))
            }
            ["conditional", "mapping" | "rewrite", name] => {
                records.leave_out(line, name, WhyLeftOut::Forwarder)
            }
            ["hostsFile", "sources", ..] if text.contains('\n') => {
                records.leave_out(line, text, WhyLeftOut::InlineHosts)
            }
            ["hostsFile", "sources" | "filePath", ..] => {
                records.leave_out(line, text, WhyLeftOut::OtherFile)
            }
            _ => {}
        }
        Ok(())
    }

    fn finish(self) -> Result<Records, (u32, ParseFault)> {
        if self.roots.is_empty() {
            return Err(unreadable(1, "it has no section `customDNS`"));
        }
        let mut records = self.records;
        for (_, line, key) in self
            .others
            .iter()
            .filter(|(at, ..)| self.roots.contains(at))
        {
            records.unknown(*line, key);
        }
        let (line, zone) = self.zone;
        // The lines of the zone keep their numbers.
        let zone: String = (1..line).map(|_| "\n").chain([zone.as_str()]).collect();
        let in_zone = zone_file::records(&zone)?.names();
        let rewrites = self.rewrites.iter().filter(|it| it.1 != it.2);
        let domains = sort::set(rewrites.filter_map(|it| plain(&it.1)));
        let rewritten = |name: &str| {
            let name = plain(name.trim_start_matches('*'))?;
            let mut parents = name
                .match_indices('.')
                .filter_map(|(at, _)| name.get(at + 1..));
            parents.any(|it| domains.contains(it)).then_some(REWRITTEN)
        };
        for (line, name, addresses) in &self.mappings {
            let is_hidden = Hostname::parse(name).is_ok_and(|name| in_zone.contains(&name));
            let why = rewritten(name).or(is_hidden.then_some(WhyLeftOut::Overridden));
            for address in addresses.split(',').map(str::trim) {
                match why.clone() {
                    _ if records.is_rejected() => break,
                    Some(why) => records.leave_out(*line, &format!("{name}: {address}"), why),
                    None => records.host(*line, address, &[name], None),
                }
            }
        }
        let mut records = zone_file::add_to(records, &zone, rewritten)?;
        records.attributes = Attributes::default();
        let answers = records.answers();
        for (line, name, answer) in answers.iter().filter(|it| !domains.contains(it.1.as_str())) {
            add_subdomains(&mut records, *line, name.as_str(), answer);
        }
        add_rewrites(&mut records, &self.rewrites, &answers);
        Ok(records)
    }
}

fn add_subdomains(records: &mut Records, line: u32, name: &str, answer: &str) {
    records.leave_out(line, &format!("{name}: {answer}"), WhyLeftOut::Subdomains);
    records.wildcard_instead(name, answer);
}

/// Adds each name in the target domain of a rewrite under the other domain, too, and a wildcard if a name covers the whole
/// target. A rewrite is listed if that gives no name, or one that the file has already.
fn add_rewrites(
    records: &mut Records,
    rewrites: &[(u32, String, String)],
    answers: &[(u32, Hostname, String)],
) {
    let mut by_target = BTreeMap::<_, Vec<_>>::new();
    for (index, (line, domain, target)) in rewrites.iter().enumerate().take(REWRITES_MAX) {
        if let (Some(domain), Some(target)) = (plain(domain), plain(target)) {
            by_target
                .entry(target)
                .or_default()
                .push((index, *line, domain));
        }
    }
    let defined = records.names();
    let mut is_complete = BTreeMap::new();
    for (target, rewrites) in &by_target {
        let covering = answers.iter().filter(|it| is_in(target, it.1.as_str()));
        let nearest = covering.map(|it| &it.1).max_by_key(|it| it.as_str().len());
        for (_, _, answer) in answers.iter().filter(|it| Some(&it.1) == nearest) {
            for (index, line, domain) in rewrites {
                let is_free = Hostname::parse(domain).is_ok_and(|it| !defined.contains(&it));
                is_complete.insert(*index, is_free);
                if is_free {
                    let record = format!("*.{domain}: {answer}");
                    records.leave_out(*line, &record, WhyLeftOut::Wildcard);
                    records.wildcard_instead(domain, answer);
                }
            }
        }
    }
    for (_, name, answer) in answers {
        let parents = name
            .as_str()
            .match_indices('.')
            .filter_map(|(at, _)| name.as_str().split_at_checked(at + 1));
        for (labels, parent) in parents {
            for (index, line, domain) in by_target.get(parent).into_iter().flatten() {
                let other = format!("{labels}{domain}");
                let is_free = Hostname::parse(&other).is_ok_and(|other| !defined.contains(&other));
                *is_complete.entry(*index).or_insert(true) &= is_free;
                if !is_free || records.is_rejected() {
                    continue;
                }
                match answer.parse::<IpAddr>() {
                    Ok(_) => records.host(*line, answer, &[name.as_str(), &other], None),
                    Err(_) => records.alias(*line, &other, answer),
                }
                add_subdomains(records, *line, &other, answer);
            }
        }
    }
    for (index, (line, domain, target)) in rewrites.iter().enumerate() {
        if is_complete.get(&index) != Some(&true) {
            records.leave_out(*line, &format!("{domain}: {target}"), WhyLeftOut::Computed);
        }
    }
}

fn plain(domain: &str) -> Option<String> {
    let domain = Hostname::parse(domain.trim_start_matches('.')).ok()?;
    Some(domain.as_str().to_owned())
}

const REWRITTEN: WhyLeftOut = WhyLeftOut::Doubtful("a `rewrite` takes the queries for its name");

/// Rewrites that are imported; further ones are listed. Each may repeat all names.
const REWRITES_MAX: usize = 16;

/// A key in a path. No text has this character.
const KEY: &str = "\0";

/// The sections with names.
const SECTIONS: [&str; 3] = ["customDNS", "conditional", "hostsFile"];

/// Their keys.
static OPTIONS: Known = Known::new(
    "customTTL fallbackUpstream filePath filterLoopback filterUnmappedTypes hostsTTL loading mapping refreshPeriod rewrite
    sources zone",
);

/// The other keys of `Config` in Blocky's `config/config.go`, also those of earlier versions.
static WITHOUT_NAMES: Known = Known::new(
    "caching certFile clientLookup connectIPVersion disableIPv6 dns64 dnssec dohUserAgent ecs ede filtering fqdnOnly http3
    httpPort httpsCertFile httpsKeyFile httpsPort keyFile log logFormat logLevel logPrivacy logTimestamp minTlsServeVersion
    port ports prometheus queryLog rateLimit redis specialUseDomains startVerifyUpstream tlsPort upstream upstreamTimeout",
);

const MISPLACED: WhyLeftOut =
    WhyLeftOut::Syntax("it is not `NAME: ADDRESS`, indented below `mapping:`");
