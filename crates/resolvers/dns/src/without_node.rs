//! Which records a dnsmasq answers while its node does not run (ADR 79).
//!
//! | Record | Without the node |
//! |---|---|
//! | a wildcard with only addresses | answered by its `address=` lines, once `dns connect` has added them |
//! | a followed CNAME that leads to a host | answered by a line of the hosts file |
//! | another CNAME that leads to a host | answered by the second hosts file, which a boot deletes |
//! | any other | not answered |

use crate::routes::aliases;
use crate::short_names::ShortNames;
use dnsmasq::Settings;
use dnsmasq::fallback::{self, UserLines};
use hosts::{Host, HostFields, Projection, RecordName, RecordType};
use std::collections::{BTreeMap, BTreeSet};

/// The names whose records a dnsmasq lacks after a boot without its node.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct NeedingNode {
    /// The first wildcards to which `dns connect` would give their `address=` lines, or current ones.
    pub without_fallback: Vec<String>,
    /// The first other names, for which no command changes that.
    pub others: Vec<String>,
}

/// The most names in each list.
pub const NAMES_MAX: usize = 8;

impl NeedingNode {
    /// Examines the records of a resolver's `view`. Its dnsmasq gets `address=` lines only if it `has_routes` that hide them.
    pub fn of(view: &Projection, settings: &Settings, has_routes: bool) -> Self {
        let mut by_name = BTreeMap::<RecordName, Vec<&HostFields>>::new();
        let is_asked = |row: &&Host| row.enabled && row.data.kind() != RecordType::DHCID;
        for row in view.records().map(|row| &**row).filter(is_asked) {
            by_name.entry(row.name()).or_default().push(row);
        }
        let in_hosts_file = followed_aliases(view);
        let in_hosts_file = BTreeSet::from_iter(in_hosts_file.iter().map(HostFields::name));
        let with_lines = BTreeMap::from_iter(fallback::wildcards(settings));
        let user_lines = UserLines::of(settings);

        let mut found = Self::default();
        for (name, rows) in by_name {
            // The status warns about a line of the user that differs from its wildcard. An outdated added line is hidden.
            let has_lines = has_routes
                && with_lines.get(&name).is_some_and(|addresses| {
                    user_lines.answer(&name.hostname)
                        || fallback::is_current(addresses, rows.iter().copied())
                });
            if has_lines || in_hosts_file.contains(&name) {
                continue;
            }
            let can_get_lines =
                has_routes && name.wildcard && !user_lines.wanted(&name.hostname, &rows).is_empty();
            let list = if can_get_lines {
                &mut found.without_fallback
            } else {
                &mut found.others
            };
            if list.len() < NAMES_MAX {
                list.push(name.to_string());
            }
        }
        found
    }
}

/// The further lines of the hosts file: one for each address of a followed CNAME that leads to a host. A migration stores
/// such a name as an alias of the host, with the same effect.
pub fn followed_aliases(view: &Projection) -> Vec<HostFields> {
    let mut lines = Vec::new();
    if !view.has_followed_records() {
        return lines;
    }
    for alias in aliases(view, &ShortNames::default()) {
        let rows = view.stored_at(&alias.name.clone().into());
        if rows.iter().all(|row| row.followed_from().is_none()) {
            continue;
        }
        // The first line of an address has its reverse name, and the resolver may read this file before its own.
        if view.reverse(alias.address).is_none() {
            lines.push(HostFields::new(alias.address, alias.first.clone()));
        }
        lines.push(HostFields::new(alias.address, alias.name.clone()));
    }
    lines
}
