//! Keeps the ACME challenges (RFC 8555, section 8.4) of a public domain visible beside its wildcard.
//!
//! A client that renews a certificate puts a TXT record into the public zone, and waits until its resolver has it. A running
//! node relays each challenge. These lines also work on a router, while the node is stopped, and if it knows no upstream server.

use super::{File, NAMES_MAX, name_and_parents, rows};
use crate::local_domain::is_private;
use hosts::{Hostname, Projection};

/// The lines that send challenges where they would go without the wildcards.
pub(super) struct Challenges {
    /// For the names directly below the domains.
    pub(super) of_domains: String,
    /// For the names directly below the hosts and CNAME records in the domains.
    pub(super) of_hosts: String,
}

impl File<'_> {
    /// The lines for the wildcards of `domains`, which must not be among the rules yet.
    pub(super) fn challenges(&self, hosts: &Projection, domains: &[&str]) -> Challenges {
        let public = hosts::sort::set(domains.iter().copied().filter(|domain| !is_private(domain)));
        let below = public
            .iter()
            .flat_map(|domain| hosts.zone_rows(domain))
            .filter(|(_, row)| row.data.kind().gives_address())
            .map(|(name, _)| name.as_str())
            .filter(|name| !name.starts_with('_') && !public.contains(name));
        let below = hosts::sort::set(below.take(NAMES_MAX));

        let lines = |name: &&str| self.challenge(hosts, name);
        Challenges {
            of_domains: public.iter().flat_map(lines).collect(),
            of_hosts: below.iter().flat_map(lines).collect(),
        }
    }

    /// The lines for the challenge of `name`; none if the cluster has it, or the user's settings keep it local.
    fn challenge(&self, hosts: &Projection, name: &str) -> Vec<String> {
        let Ok(challenge) = Hostname::stored(&format!("_acme-challenge.{name}")) else {
            return Vec::new();
        };
        if rows(hosts, &challenge).next().is_some()
            || !self.at(challenge.as_str(), false).is_empty()
        {
            return Vec::new();
        }

        // An `address=` rule passes TXT on to the next shorter match.
        let mut servers = name_and_parents(name)
            .chain(["#"])
            .flat_map(|domain| [self.at(domain, true), self.at(domain, false)])
            .map(|rules| Vec::from_iter(rules.iter().filter_map(|rule| rule.server)))
            .find(|servers| !servers.is_empty())
            .unwrap_or_else(|| vec!["#"]);
        servers.retain(|server| !server.is_empty() && *server != self.port);
        let line = |server| format!("server=/{}/{server}\n", challenge.as_str());
        servers.into_iter().map(line).collect()
    }
}
