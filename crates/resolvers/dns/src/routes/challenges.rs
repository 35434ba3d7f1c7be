//! Keeps the ACME challenges (RFC 8555, section 8.4) of a public domain visible beside its wildcard.
//!
//! A client that renews a certificate puts a TXT record into the public zone, and waits until its resolver has it.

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

/// The limit of these lines, for a user whose wildcards for `domains` enter the cluster; `None` if none is public.
///
/// An `address=` line forwards the challenge of each name. It also forwards AAAA and HTTPS, which can lead devices to the
/// public server, and no rule of dnsmasq tells these from TXT.
pub fn hidden_challenges<'a>(domains: impl IntoIterator<Item = &'a Hostname>) -> Option<String> {
    let public = domains
        .into_iter()
        .filter(|domain| !is_private(domain.as_str()));
    let public = hosts::sort::set(public);
    let first = public.first()?;
    let others = match public.len() - 1 {
        0 => String::new(),
        more => format!(" and {}", hosts::counted(more, "more wildcard")),
    };
    Some(format!(
        "a resolver that gets *.{first}{others} from the cluster hides the public `_acme-challenge` records of the \
         names that are no hosts. If such a name has a certificate of its own, add it as a host, or let its ACME client \
         ask a public resolver"
    ))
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
