//! The plugin `template`, as far as it gives fixed answers for a name or a domain.

use std::collections::BTreeSet;
use std::net::IpAddr;

use hosts::Hostname;

use super::blocks::{Block, Directive, Plugin};
use crate::mikrotik::domain_of;
use entries::readers::records::{Records, WhyLeftOut};
use entries::readers::zone_file::is_in;

/// The names that a zone or a pattern matches.
#[derive(Clone)]
pub(super) struct Names {
    domain: String,
    has_itself: bool,
    has_subdomains: bool,
}

/// The queries that end at the earlier templates of a block: their type, a domain, and whether they are for its subdomains.
#[derive(Default)]
pub(super) struct Taken(BTreeSet<(String, String, bool)>);

impl Taken {
    /// Adds all queries for one name.
    pub(super) fn add_name(&mut self, name: &str) {
        self.0.insert(("ANY".to_owned(), zone(name).domain, false));
    }

    fn add(&mut self, kind: &str, names: &Names) {
        for (has, is_below) in [(names.has_itself, false), (names.has_subdomains, true)] {
            if has {
                self.0
                    .insert((kind.to_owned(), names.domain.clone(), is_below));
            }
        }
    }

    pub(super) fn has(&self, kind: &str, domain: &str, is_below: bool) -> bool {
        let parents = domain
            .match_indices('.')
            .filter_map(|(at, _)| domain.get(at + 1..));
        let mut keys = parents
            .chain([""])
            .map(|it| (it, true))
            .chain([(domain, is_below)]);
        keys.any(|(domain, is_below)| {
            let has = |kind: &str| {
                self.0
                    .contains(&(kind.to_owned(), domain.to_owned(), is_below))
            };
            has(kind) || has("ANY")
        })
    }
}

/// Adds the answers of a template. `possible` gets the queries that it may take, if that is not certain.
pub(super) fn add(
    records: &mut Records,
    block: &Block<'_>,
    plugin: &Plugin<'_>,
    [taken, possible]: &mut [Taken; 2],
) {
    let Directive { line, text, .. } = plugin.head;
    let word = |at: usize| {
        plugin
            .head
            .words
            .get(at)
            .unwrap_or(&"ANY")
            .to_ascii_uppercase()
    };
    let kind = word(2);
    if !matches!(word(1).as_str(), "IN" | "ANY") {
        return records.leave_out(line, text, WhyLeftOut::Unused("its class is not IN"));
    }
    let options = |name| {
        let lines = plugin.body.iter().map(|line| line.words.as_slice());
        lines.filter_map(move |words| words.strip_prefix(&[name]))
    };
    let served: Vec<_> = block.zones().take(PARTS_MAX + 1).map(zone).collect();
    let zones: Vec<_> = match plugin.head.words.get(3..).unwrap_or_default() {
        [] if served.is_empty() => vec![zone("")],
        [] => served.clone(),
        zones => zones.iter().map(|it| zone(it)).collect(),
    };
    let names: Option<Vec<_>> = match options("match").next() {
        None => zones
            .iter()
            .map(|zone| names(&zone.domain, true, true))
            .collect(),
        Some(_) => options("match").flatten().map(|it| matched(it)).collect(),
    };
    let answers: Option<Vec<_>> = options("answer").map(answer).collect();
    let is_error = options("rcode")
        .flatten()
        .any(|it| !it.eq_ignore_ascii_case("NOERROR"));
    let is_few = |parts: usize| (1..=PARTS_MAX).contains(&parts);
    match (&names, answers) {
        (_, Some(answers)) if answers.is_empty() || is_error => {
            records.leave_out(line, text, WhyLeftOut::Blocked)
        }
        (Some(names), Some(answers)) if is_few(names.len()) && is_few(answers.len()) => {
            for names in names {
                if !(has_name(&served, &names.domain) && has_name(&zones, &names.domain)) {
                    let why =
                        WhyLeftOut::Unused("it is outside the zones of its template or block");
                    records.leave_out(line, &names.domain, why);
                    continue;
                }
                for answer in &answers {
                    let kind = match kind.as_str() {
                        "ANY" if answer.contains(':') => "AAAA",
                        "ANY" => "A",
                        kind => kind,
                    };
                    let is_free = |is_below| !taken.has(kind, &names.domain, is_below);
                    let free = Names {
                        domain: names.domain.clone(),
                        has_itself: names.has_itself && is_free(false),
                        has_subdomains: names.has_subdomains && is_free(true),
                    };
                    add_answer(records, line, &free, answer);
                }
            }
        }
        _ => records.leave_out(line, text, WhyLeftOut::Computed),
    }
    // Without `fallthrough`, the other names in its zones get an error.
    let ended = match options("match").next().and(options("fallthrough").next()) {
        None => zones,
        Some(_) => match names.filter(|all| all.iter().all(|it| has_name(&zones, &it.domain))) {
            Some(names) => names,
            None => return zones.iter().for_each(|zone| possible.add(&kind, zone)),
        },
    };
    for names in &ended {
        taken.add(&kind, names);
    }
}

fn add_answer(records: &mut Records, line: u32, names: &Names, answer: &str) {
    let domain = names.domain.as_str();
    let record = format!("{domain} {answer}");
    let why = match (names.has_itself, answer.parse::<IpAddr>()) {
        (false, _) if !names.has_subdomains => {
            let why = WhyLeftOut::Unused("an earlier template takes its queries");
            return records.leave_out(line, &record, why);
        }
        (false, _) => WhyLeftOut::Wildcard,
        (true, Ok(_)) => {
            records.host(line, answer, &[domain], None);
            WhyLeftOut::Subdomains
        }
        (true, Err(_)) => {
            records.alias(line, domain, answer);
            WhyLeftOut::Subdomains
        }
    };
    if names.has_subdomains {
        records.leave_out(line, &record, why);
        records.wildcard_instead(domain, answer);
    }
}

/// The names of a zone. The domain of the root is empty.
pub(super) fn zone(name: &str) -> Names {
    Names {
        domain: name.trim_end_matches('.').to_ascii_lowercase(),
        has_itself: true,
        has_subdomains: true,
    }
}

/// Whether a name may be in one of the zones. A snippet has none, and a variable may be any.
pub(super) fn has_name(zones: &[Names], name: &str) -> bool {
    let has = |zone: &str| zone.is_empty() || zone.contains('{') || is_in(name, zone);
    !(1..=PARTS_MAX).contains(&zones.len()) || zones.iter().any(|zone| has(&zone.domain))
}

/// Zones, patterns or answers of one template. Each answer belongs to each name.
pub(super) const PARTS_MAX: usize = 16;

fn names(domain: &str, has_itself: bool, has_subdomains: bool) -> Option<Names> {
    let domain = Hostname::parse(domain).ok()?.as_str().to_owned();
    Some(Names {
        domain,
        has_itself,
        has_subdomains,
    })
}

/// The names of `^nas\.lan\.$`, `.*\.apps\.lan` or `(^|\.)apps\.lan\.$`.
fn matched(pattern: &str) -> Option<Names> {
    let pattern = pattern.replace("[.]", r"\.").replace("(.*)", ".*");
    let open = pattern.strip_suffix('$').unwrap_or(&pattern);
    let open = open.strip_suffix(r"\.").unwrap_or(open);
    let plain = |name: &str| name.replace(r"\.", ".");
    if let Some(domain) = domain_of(open) {
        return names(&domain, false, true);
    }
    let both = [r"(^|\.)", r"^(.*\.)?"];
    match both.iter().find_map(|any| open.strip_prefix(any)) {
        Some(domain) => names(&plain(domain), true, true),
        None => names(&plain(open.strip_prefix('^')?), true, false),
    }
}

/// The address or the target in `{{ .Name }} 60 IN A 10.0.0.9`.
fn answer<'a>(words: &[&'a str]) -> Option<&'a str> {
    let (["{{", ".Name", "}}", rest @ ..] | ["{{.Name}}", rest @ ..]) = words else {
        return None;
    };
    match *rest {
        [.., "A" | "AAAA", address] if address.parse::<IpAddr>().is_ok() => Some(address),
        [.., "CNAME", target] if Hostname::parse(target).is_ok() => Some(target),
        _ => None,
    }
}
