//! Repeats a wildcard below the hosts in its domain.
//!
//! `address=/lan/` of dnsmasq also answers `x.nas.lan`. In the cluster, the host `nas.lan` hides `*.lan` from that name (RFC 4592).

use std::collections::{BTreeMap, BTreeSet};

use hosts::{Comment, HostFields, RecordType};

use super::item::{EntryKind, Form, Items};
use super::reading::Reading;

/// The user has to maintain each copy. A resolver that needs more gets none, and the comparison shows the changed answers.
const COPIES_MAX: usize = 50;

/// The further wildcards that keep these answers, each after the number of its `address` entry.
pub(super) fn wildcards(items: &Items<'_>, reading: &Reading) -> Vec<(u32, HostFields)> {
    let mut names = BTreeSet::from_iter(reading.hosts.iter().flat_map(|row| row.host.names()));
    let mut by_domain = BTreeMap::<&str, Vec<_>>::new();
    for (number, record) in &reading.records {
        let is_address = items.get(*number).is_some_and(|item| {
            item.form == Form::Option && item.kind == Some(EntryKind::Wildcard)
        });
        if is_address && record.data.is_wildcard() {
            let of_domain = by_domain.entry(record.hostname.as_str()).or_default();
            of_domain.push((*number, record));
        } else if record.data.kind() == RecordType::CNAME && !record.data.is_wildcard() {
            names.insert(&record.hostname);
        }
    }

    let with_rule = domains_with_rule(items);
    let mut added = Vec::new();
    for name in names {
        // dnsmasq follows the rule with the longest domain.
        let mut domain = name.as_str();
        while !with_rule.contains(domain)
            && let Some((_, parent)) = domain.split_once('.')
        {
            domain = parent;
        }
        if domain == name.as_str() {
            continue;
        }
        for &(number, wildcard) in by_domain.get(domain).into_iter().flatten() {
            let copy = HostFields {
                hostname: name.clone(),
                comment: comment(domain),
                ..wildcard.clone()
            };
            if added.len() == COPIES_MAX {
                return Vec::new();
            }
            added.push((number, copy));
        }
    }
    added
}

/// The domains of the `address`, `local` and `server` options, in lower case.
fn domains_with_rule(items: &Items<'_>) -> BTreeSet<String> {
    let mut domains = BTreeSet::new();
    for (_, item) in items.numbered() {
        let mut words = item.words();
        if matches!(words.next(), Some("address" | "local" | "server")) {
            domains.extend(words.map(|word| word.trim_start_matches("*.").to_ascii_lowercase()));
        }
    }
    domains
}

fn comment(domain: &str) -> Option<Comment> {
    crate::readers::records::one_line(&format!("continues *.{domain} below this host"))
}
