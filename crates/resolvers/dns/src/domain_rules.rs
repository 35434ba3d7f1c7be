//! The settings about whole domains that one resolver of a site can take from another (ADR 82).
//!
//! They travel as lines of dnsmasq. Parsing keeps only valid names and addresses, so the lines of another node can add no
//! other option.

use crate::ShortNames;
use crate::local_domain::is_private;
use dnsmasq::{Settings, Switch, Target};
use hosts::Hostname;
use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};

/// The `domain`, `expand-hosts`, `local=/DOMAIN/` and `server=/DOMAIN/IP` options of a resolver.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct DomainRules {
    /// The values of `domain`.
    pub domains: Vec<String>,
    /// Whether short names get these domains.
    pub completes: bool,
    pub routes: BTreeSet<(Hostname, Route)>,
}

/// Where the queries for unknown names in a domain go.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Route {
    /// Nowhere.
    Local,
    /// To the upstream servers, as an exception to a rule for a parent domain.
    Upstream,
    Server(SocketAddr),
}

impl DomainRules {
    /// Leaves out block lists, and rules that work only on their own machine or with the provider's present prefix.
    pub fn of(settings: &Settings) -> Self {
        let mut routes = BTreeSet::new();
        for rule in settings.domain_rules() {
            let Some(route) = Route::of(rule.target) else {
                continue;
            };
            let domains = rule
                .patterns()
                .filter_map(|pattern| Hostname::parse(pattern.trim_matches('.')).ok());
            routes.extend(domains.map(|domain| (domain, route)));
        }
        if routes.len() > RULES_MAX {
            let own = BTreeSet::from_iter(settings.domains());
            routes.retain(|(domain, route)| {
                *route != Route::Local
                    || is_private(domain.as_str())
                    || own.contains(domain.as_str())
            });
        }

        let mut domains = ShortNames::of_domains(settings).options();
        domains.truncate(RULES_MAX);
        Self {
            completes: settings.is_on(Switch::ExpandHosts) && !domains.is_empty(),
            domains,
            routes: routes.into_iter().take(RULES_MAX).collect(),
        }
    }

    /// Reads the result of [`Self::lines`].
    pub fn parse(lines: &[String]) -> Self {
        Self::of(&Settings::of_file(&lines.join("\n")))
    }

    /// The rules as lines of dnsmasq.
    pub fn lines(&self) -> Vec<String> {
        let mut lines =
            Vec::from_iter(self.domains.iter().map(|domain| format!("domain={domain}")));
        if self.completes {
            lines.push("expand-hosts".to_owned());
        }
        for (domain, route) in &self.routes {
            let domain = domain.as_str();
            lines.push(match route {
                Route::Local => format!("local=/{domain}/"),
                Route::Upstream => format!("server=/{domain}/#"),
                Route::Server(server) if server.port() == 53 => {
                    format!("server=/{domain}/{}", server.ip())
                }
                Route::Server(server) => {
                    format!("server=/{domain}/{}#{}", server.ip(), server.port())
                }
            });
        }
        lines
    }
}

impl Route {
    fn of(target: Target<'_>) -> Option<Self> {
        match target {
            Target::Local => Some(Self::Local),
            Target::Server("#") => Some(Self::Upstream),
            Target::Server(text) => {
                let (ip, port) = text.split_once('#').unwrap_or((text, "53"));
                let server = SocketAddr::new(ip.parse().ok()?, port.parse().ok()?);
                is_lasting(server.ip()).then_some(Self::Server(server))
            }
            Target::Address(_) => None,
        }
    }
}

/// Whether the address means the same server on each machine of a site, also after the provider has changed the prefix.
pub const fn is_lasting(server: IpAddr) -> bool {
    match server {
        IpAddr::V4(ip) => !ip.is_loopback() && !ip.is_unspecified(),
        IpAddr::V6(ip) => ip.is_unique_local(),
    }
}

/// The most rules of each kind. More routes are taken for a block list.
const RULES_MAX: usize = 64;

#[cfg(test)]
mod tests {
    use super::*;

    fn taken(settings: &str) -> String {
        let rules = DomainRules::of(&Settings::of_file(&settings.replace(' ', "\n")));
        assert_eq!(DomainRules::parse(&rules.lines()), rules);
        rules.lines().join(" ")
    }

    #[test]
    fn rules_about_domains_keep_their_meaning() {
        assert_eq!(
            taken(
                "domain=iot,10.0.1.0/24 domain=LAN expand-hosts address=/a.net/ server=/b.net/c.net/10.0.0.1#54 server=/d.net/#"
            ),
            "domain=lan domain=iot,10.0.1.0,10.0.1.255 expand-hosts local=/a.net/ server=/b.net/10.0.0.1#54 \
             server=/c.net/10.0.0.1#54 server=/d.net/#"
        );
    }

    #[test]
    fn other_options_and_servers_of_one_machine_or_prefix_are_left_out() {
        let settings = "dhcp-script=/bin/sh server=/a/127.0.0.1#5335 server=/b/2001:db8::1 server=/c/10.0.0.1@eth1 \
            address=/ads.net/0.0.0.0 local=/#/ local=/*.d/ domain=guest,eth1 expand-hosts";
        assert_eq!(taken(settings), "");
    }

    #[test]
    fn a_block_list_is_left_out() {
        let list: String = (0..RULES_MAX)
            .map(|number| format!("local=/ad{number}.net/ "))
            .collect();
        assert_eq!(taken(&(list + "local=/lan/")), "local=/lan/");
    }
}
