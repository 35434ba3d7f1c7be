//! The names and addresses of the static leases in the settings.
//!
//! dnsmasq answers such a name only while its device has the lease. The cluster always answers it.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use crate::answer::{Answer, RecordType};
use crate::words::Words;

/// The reserved addresses by name: the short and full names of each lease, and their CNAMEs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StaticLeases(BTreeMap<String, BTreeSet<IpAddr>>);

impl StaticLeases {
    /// `domains` are those that the resolver may append to a short name.
    pub(crate) fn of(lines: &[Words], domains: &[&String]) -> Self {
        let entries =
            lines.chunk_by(|one, next| one.section.is_some() && one.section == next.section);
        let mut leases = Self::default();
        for entry in entries.clone() {
            if !entry.iter().any(|words| words.is_lease) {
                continue;
            }
            let addresses = entry
                .iter()
                .flat_map(|words| &words.addresses)
                .copied()
                .collect();
            for name in entry.iter().flat_map(|words| &words.names) {
                let short = name.split('.').next().unwrap_or(name);
                leases.add(name, &addresses);
                leases.add(short, &addresses);
                for domain in domains {
                    leases.add(&format!("{short}.{domain}"), &addresses);
                }
            }
        }

        for entry in entries {
            let names = Vec::from_iter(entry.iter().flat_map(|words| &words.names));
            if entry
                .iter()
                .any(|words| words.record_type == Some(RecordType::CNAME))
                && let Some((target, aliases)) = names.split_last()
                && let Some(addresses) = leases.0.get(*target).cloned()
            {
                for alias in aliases {
                    leases.add(alias, &addresses);
                }
            }
        }
        leases
    }

    /// Whether the answer consists of addresses that are reserved for `name`.
    pub(crate) fn explains(&self, name: &str, answer: &Answer) -> bool {
        let answered = BTreeSet::from_iter(answer.addresses());
        !answered.is_empty()
            && self
                .0
                .get(name)
                .is_some_and(|reserved| answered.is_subset(reserved))
    }

    fn add(&mut self, name: &str, addresses: &BTreeSet<IpAddr>) {
        let reserved = self.0.entry(name.to_owned()).or_default();
        reserved.extend(addresses.iter().take(ADDRESSES_MAX));
    }
}

/// The most addresses that one entry gives a name.
const ADDRESSES_MAX: usize = 8;
