//! The plugin `template`, as far as it gives fixed answers for a name or a domain.

use std::net::IpAddr;

use hosts::Hostname;

use super::blocks::{Block, Directive, Plugin};
use crate::mikrotik::domain_of;
use crate::records::{Records, WhyLeftOut};

/// The names that a zone or a pattern matches.
struct Names {
    domain: String,
    has_itself: bool,
    has_subdomains: bool,
}

pub(super) fn add(records: &mut Records, block: &Block<'_>, plugin: &Plugin<'_>) {
    let Directive { line, text, .. } = plugin.head;
    let options = |name| {
        let lines = plugin.body.iter().map(|line| line.words.as_slice());
        lines.filter_map(move |words| words.strip_prefix(&[name]))
    };
    let zones: Vec<_> = match plugin.head.words.get(3..).unwrap_or_default() {
        [] => block.zones().take(PARTS_MAX + 1).collect(),
        zones => zones.to_vec(),
    };
    let names: Option<Vec<_>> = match options("match").next() {
        None => zones
            .into_iter()
            .map(|zone| names(zone, true, true))
            .collect(),
        Some(_) => options("match").flatten().map(|it| matched(it)).collect(),
    };
    let answers: Option<Vec<_>> = options("answer").map(answer).collect();
    let is_few = |parts: usize| (1..=PARTS_MAX).contains(&parts);
    match (names, answers) {
        (_, Some(answers)) if answers.is_empty() => {
            records.leave_out(line, text, WhyLeftOut::Blocked)
        }
        (Some(names), Some(answers)) if is_few(names.len()) && is_few(answers.len()) => {
            for (names, answer) in names
                .iter()
                .flat_map(|it| answers.iter().map(move |answer| (it, *answer)))
            {
                let domain = names.domain.as_str();
                let why = match (names.has_itself, answer.parse::<IpAddr>()) {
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
                    records.leave_out(line, &format!("{domain} {answer}"), why);
                    records.wildcard_instead(domain, answer);
                }
            }
        }
        _ => records.leave_out(line, text, WhyLeftOut::Computed),
    }
}

/// Zones, patterns or answers of one template. Each answer belongs to each name.
const PARTS_MAX: usize = 16;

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
