//! The changes of answers that connecting a resolver to the cluster makes on purpose.

use std::collections::BTreeSet;

use crate::questions::Question;
use crate::{Answer, RecordType};

/// What a resolver gets by its connection.
#[derive(Clone, Debug, Default)]
pub struct Connecting {
    /// The names that the cluster already has, in lower case: also reverse names, and wildcards as `*.lan`.
    pub cluster_names: BTreeSet<String>,
    /// The domain for the devices of a DHCP server that had none.
    pub dhcp_domain: Option<String>,
    /// The name in the line of 127.0.1.1, which gets the address of the machine.
    pub own_name: Option<String>,
}

impl Connecting {
    /// Whether the cluster can answer `name`: itself, by a wildcard, or by a short name with one of `domains`.
    pub(crate) fn has_name(&self, name: &str, domains: &BTreeSet<String>) -> bool {
        let is_completed = name.split_once('.').is_some_and(|(short, domain)| {
            self.cluster_names.contains(short) && domains.contains(domain)
        });
        let mut wildcards = name
            .match_indices('.')
            .map(|(dot, _)| format!("*{}", name.split_at(dot).1));
        self.cluster_names.contains(name)
            || is_completed
            || wildcards.any(|wildcard| self.cluster_names.contains(&wildcard))
    }
}

/// Whether the only change is that a short name has got `domain`.
pub(crate) fn is_domain_added(
    domain: &str,
    question: &Question,
    before: &Answer,
    after: &Answer,
) -> bool {
    if question.record_type == RecordType::PTR {
        let completed = before.data.iter().map(|short| format!("{short}.{domain}"));
        return before.has_data() && BTreeSet::from_iter(completed) == after.data;
    }
    let name = after.alias.as_ref().unwrap_or(&question.name);
    let is_in_domain = name.split_once('.').is_some_and(|(_, rest)| rest == domain);
    is_in_domain && !before.has_data() && after.is_local() && after.addresses().next().is_some()
}

/// Whether a reverse name has become `own_name` and was that name with a domain, as a router has it for a DHCP device.
pub(crate) fn is_shortened_to(own_name: &str, before: &Answer, after: &Answer) -> bool {
    let prefix = format!("{own_name}.");
    after.data.iter().eq([own_name]) && before.data.iter().any(|name| name.starts_with(&prefix))
}
