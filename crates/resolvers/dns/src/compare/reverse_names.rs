//! The names with which a resolver may answer a reverse query. Each kind of resolver prefers another one.

use super::{Compared, Row};
use crate::query::Answer;
use crate::reverse;
use crate::zone::View;
use hosts::{Data, Hostname, Lookup, Projection, RecordName, RecordType};
use std::collections::BTreeSet;

/// All names of one address: the targets of its PTR records, its hosts and its lease, also in their longer forms.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ReverseNames(BTreeSet<Hostname>);

impl ReverseNames {
    /// Empty unless `name` is the reverse name of an address, and the cluster answers it in `rows`.
    pub(super) fn of(view: &View, name: &RecordName, rows: &[Row]) -> Self {
        let Some(address) = reverse::address(name.hostname.as_str()) else {
            return Self::default();
        };
        let answered = rows.iter().flat_map(|row| &row.cluster.data);
        let mut names: BTreeSet<_> = answered.filter_map(target).collect();
        if names.is_empty() || name.wildcard {
            return Self::default();
        }

        let hosts = view.visible().with_own_entries();
        for host in hosts.hosts_between(address, address, None) {
            if host.enabled {
                names.extend(host.names().cloned());
            }
        }
        for lease in view.leases().rows() {
            if address.ip() == lease.address && names.contains(&lease.name) {
                names.extend(lease.node_name.clone());
            }
        }
        // With `expand-hosts`, dnsmasq prefers the completed name.
        if let Some(domain) = view.short_names().domain(address) {
            let short = names.iter().filter(|name| !name.as_str().contains('.'));
            let completed = short.map(|name| format!("{}.{}", name.as_str(), domain.as_str()));
            let completed = Vec::from_iter(completed.flat_map(|name| Hostname::stored(&name)));
            names.extend(completed);
        }
        Self(names)
    }

    /// Whether `answer` has some of these names, and nothing else.
    pub(crate) fn accepts(&self, answer: &Answer) -> bool {
        let is_known = |data| target(data).is_some_and(|name| self.0.contains(&name));
        !answer.data.is_empty() && answer.data.iter().all(is_known)
    }
}

impl Compared {
    /// Whether this is the reverse name of a line in the hosts file of `hosts`, and the resolver has answered without data.
    pub fn lacks_reverse_name(&self, hosts: &Projection) -> bool {
        let name = self.name.hostname.as_str();
        let has_line =
            reverse::address(name).is_some_and(|address| hosts.reverse(address).is_some());
        let has_record = matches!(hosts.lookup(name), Lookup::Rows(_));
        let mut answers = self.rows.iter().filter_map(|row| row.resolver.as_ref());
        has_line
            && !has_record
            && answers.any(|answer| answer.code.is_some() && answer.data.is_empty())
    }
}

/// The name in a PTR record.
fn target(data: &Data) -> Option<Hostname> {
    if data.kind() != RecordType::PTR {
        return None;
    }
    data.record()?.target()
}
