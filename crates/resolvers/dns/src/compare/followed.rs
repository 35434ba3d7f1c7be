//! What is compared of the names that a followed resolver answers from its own files.
//!
//! Their data are not judged: the cluster has them from those files. But for the top of a public domain, the other resolvers
//! may forward the types that the name lacks. The status must know whether this resolver does the same.

use super::{Cause, Compared, NAMES_MAX, is_blocked, is_loopback};
use crate::routes::is_top_of_public_domain;
use crate::zone::View;
use hosts::{Data, HostFields, Hostname, Lookup, RecordName, ResolverEntries};
use std::collections::BTreeSet;

/// The first followed hosts that have the name of a public domain, such as `example.com`.
pub fn public_domains(entries: &ResolverEntries) -> Vec<RecordName> {
    let followed = entries.followed.iter().flat_map(|followed| &followed.rows);
    public_domains_of(followed.flatten())
        .take(NAMES_MAX)
        .map(|name| RecordName::from(name.clone()))
        .collect()
}

/// The note for the beginning of following, if the `rows` of a dnsmasq have such a host. The status is silent while all
/// resolvers forward alike.
pub fn forwarding_note<'a>(rows: impl Iterator<Item = &'a HostFields>) -> Option<String> {
    let names = hosts::sort::set(public_domains_of(rows));
    let first = names.first()?;
    let others = match names.len() - 1 {
        0 => String::new(),
        more => format!(" and {}", hosts::counted(more, "more name")),
    };
    Some(format!(
        "for {first}{others}, dnsmasq forwards the missing types, such as AAAA and HTTPS, unless a `local=` line covers \
         the name. Devices may then get the public answer, as `router-hosts explain {first}` shows"
    ))
}

/// The addresses that `expand-hosts` may add to the rows of `name` from the resolver's own short name. The resolver may lack
/// them: dnsmasq completes a name in a hosts file, but none in `address=` or `host-record=`.
pub(super) fn completed_data(view: &View, name: &Hostname) -> BTreeSet<Data> {
    let is_followed = Hostname::stored(name.first_label())
        .is_ok_and(|short| view.visible().leaves_to_resolver(&short.into()));
    if !is_followed {
        return BTreeSet::new();
    }
    let hosts = view.visible().with_own_entries();
    let Lookup::Rows(stored) = hosts.lookup(name.as_str()) else {
        return BTreeSet::new();
    };
    let completed = view.short_names().completed(hosts, name.as_str());
    completed
        .into_iter()
        .map(|row| row.data.clone())
        .filter(|data| stored.iter().all(|row| row.data != *data))
        .collect()
}

fn public_domains_of<'a>(
    rows: impl Iterator<Item = &'a HostFields>,
) -> impl Iterator<Item = &'a Hostname> {
    rows.filter(|row| !row.is_record() && !is_blocked(&row.data) && !is_loopback(&row.data))
        .flat_map(|host| host.names())
        .filter(|name| is_public_domain(name))
}

impl Compared {
    /// Marks the types for which a public domain gets the answer of the upstream server.
    pub(super) fn judge_followed(&mut self) {
        if self.name.wildcard || !is_public_domain(&self.name.hostname) {
            return;
        }
        for row in &mut self.rows {
            if row.cluster.data.is_empty() && row.further().next().is_some() {
                row.differs = true;
                self.cause = Some(Cause::Forwarded);
            }
        }
    }
}

fn is_public_domain(name: &Hostname) -> bool {
    name.as_str().contains('.') && is_top_of_public_domain(name.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;
    use hosts::Address;

    #[test]
    fn only_an_unblocked_host_with_the_name_of_a_public_domain_gets_the_note() {
        let note = |hosts: &[(&str, &str)]| {
            let rows = Vec::from_iter(hosts.iter().map(|(ip, name)| {
                HostFields::new(Address::new(ip.parse().unwrap()), name.parse().unwrap())
            }));
            forwarding_note(rows.iter())
        };
        let others = [
            ("10.0.0.7", "nas.lan"),
            ("10.0.0.7", "nas.example.com"),
            ("0.0.0.0", "example.net"),
        ];
        assert_eq!(note(&others), None);
        let domains = note(&[("10.0.0.1", "fritz.box"), ("10.0.0.7", "example.com")]).unwrap();
        assert!(domains.starts_with("for example.com and 1 more name, dnsmasq forwards"));
    }
}
