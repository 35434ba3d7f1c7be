//! Decides for which domains `local=/DOMAIN/` is safe.
//!
//! With this line, dnsmasq forwards no query for the domain. Without it, the AAAA query for a name with only an IPv4
//! address goes upstream, and without the Internet a device waits 15 s for it. But the line also hides the names that
//! another server has in the domain.

pub mod added;

use dnsmasq::{Rule, Settings};
use hosts::{Hostname, sort};
use std::net::{IpAddr, SocketAddr};

/// A domain that a private upstream server seems to serve.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Served {
    pub server: SocketAddr,
    /// The domain of its own name, or a search domain.
    pub domain: Hostname,
}

/// The decision for a domain that is not local yet.
#[derive(Clone, PartialEq, Eq, Debug, derive_more::Display)]
pub enum Safety {
    /// The line hides nothing, as far as is known.
    #[display("it is private")]
    Safe,
    /// The domain may have names on the Internet.
    #[display("it may have names on the Internet")]
    Public,
    /// A rule forwards it to this server.
    #[display("a rule forwards it to {_0}")]
    Forwarded(String),
    /// This upstream server seems to have names in it.
    #[display("the upstream server {} seems to have names in it", _0.ip())]
    Served(SocketAddr),
    /// `address=` gives this name in the domain an address. With the line, dnsmasq would answer NXDOMAIN for the other types of the name.
    #[display(
        "musl, the C library of Alpine and OpenWrt, would no longer find {_0}, which has an `address=` line"
    )]
    Addressed(String),
    /// `address=` for a parent domain, or for all names, answers its names. The line would deny them.
    #[display("an `address=` line answers its names")]
    Covered,
}

/// The most domains that are examined: each safe one is a line, and each other one a message.
pub const DOMAINS_MAX: usize = 16;

/// Domains that never exist on the Internet.
const PRIVATE: [&str; 5] = ["lan", "home", "home.arpa", "internal", "localdomain"];

/// Examines `lan`, the domains of DHCP names and those of `names`; private and short ones first. Leaves out those that
/// are local already, or below a safe one.
pub fn examine<'a>(
    settings: &Settings,
    served: &[Served],
    names: impl Iterator<Item = &'a Hostname>,
) -> Vec<(Hostname, Safety)> {
    let mut rules = settings.rules();
    let mut examined = Vec::new();
    for domain in candidates(settings, names) {
        let text = domain.as_str();
        let safety = match rule_for(&rules, text).map(|rule| rule.server.clone()) {
            Some(None) => continue,
            Some(Some(server)) => Safety::Forwarded(server),
            None if !is_private(text) => Safety::Public,
            None if added::is_covered(settings, text) => Safety::Covered,
            None => {
                let overlaps = |one: &&Served| {
                    is_within(text, one.domain.as_str()) || is_within(one.domain.as_str(), text)
                };
                let found = served.iter().find(overlaps);
                let addressed = settings.addressed().find(|name| is_within(name, text));
                match (found, addressed) {
                    (Some(found), _) => Safety::Served(found.server),
                    (None, Some(name)) => Safety::Addressed(name),
                    (None, None) => Safety::Safe,
                }
            }
        };
        if safety == Safety::Safe {
            rules.push(Rule {
                domain: text.to_owned(),
                server: None,
            });
        }
        examined.push((domain, safety));
        if examined.len() == DOMAINS_MAX {
            break;
        }
    }
    examined
}

/// The private ones among the domains that [`examine`] considers, short ones first.
pub fn private_domains<'a>(
    settings: &Settings,
    names: impl Iterator<Item = &'a Hostname>,
) -> Vec<Hostname> {
    let mut domains = candidates(settings, names);
    domains.retain(|domain| is_private(domain.as_str()));
    domains
}

fn candidates<'a>(settings: &Settings, names: impl Iterator<Item = &'a Hostname>) -> Vec<Hostname> {
    let own = ["lan"].into_iter().chain(settings.domains());
    let own = own.filter_map(|domain| Hostname::parse(domain).ok());
    let rank = |domain: Hostname| (!is_private(domain.as_str()), domain.as_str().len(), domain);
    let ranked = sort::set(own.chain(names.filter_map(domain_of)).map(rank));
    ranked.into_iter().map(|(.., domain)| domain).collect()
}

/// Whether dnsmasq forwards no query for this domain.
pub fn is_local(settings: &Settings, domain: &Hostname) -> bool {
    rule_for(&settings.rules(), domain.as_str()).is_some_and(|rule| rule.server.is_none())
}

/// The domain of a name: its parent, but never a public top-level domain.
pub fn domain_of(name: &Hostname) -> Option<Hostname> {
    let (_, parent) = name.as_str().split_once('.')?;
    match parent.contains('.') || is_private(parent) {
        true => Hostname::parse(parent).ok(),
        false => Some(name.clone()),
    }
}

/// Whether a server at this address is part of the own network, and so may have names of its own.
pub fn is_private_server(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(ip) => {
            let is_shared = matches!(ip.octets(), [100, 64..=127, ..]);
            ip.is_private() || ip.is_loopback() || ip.is_link_local() || is_shared
        }
        IpAddr::V6(ip) => ip.is_unique_local() || ip.is_loopback() || ip.is_unicast_link_local(),
    }
}

/// The rule that dnsmasq uses: that of the longest domain, and of two, the local one.
fn rule_for<'a>(rules: &'a [Rule], domain: &str) -> Option<&'a Rule> {
    let matching = rules.iter().filter(|rule| is_within(domain, &rule.domain));
    matching.max_by_key(|rule| (rule.domain.len(), rule.server.is_none()))
}

/// Whether this domain never exists on the Internet.
pub fn is_private(domain: &str) -> bool {
    PRIVATE.iter().any(|private| is_within(domain, private))
}

/// Whether a server on the Internet may have addresses for this name.
pub fn is_public(name: &str) -> bool {
    name.contains('.') && !is_private(name) && !is_reverse(name)
}

/// Whether this is the reverse name of an address or a network.
pub(crate) fn is_reverse(name: &str) -> bool {
    name.ends_with(".in-addr.arpa") || name.ends_with(".ip6.arpa")
}

/// Whether a label begins with an underscore, as in `_acme-challenge`. No device connects to such a name.
pub fn names_service(name: &str) -> bool {
    name.split('.').any(|label| label.starts_with('_'))
}

/// The topmost private domain that has `name`, such as `home.arpa`.
pub fn private_top(name: &str) -> Option<Hostname> {
    let top = PRIVATE.iter().find(|private| is_within(name, private))?;
    Hostname::parse(top).ok()
}

/// Whether `name` is `domain`, or below it.
fn is_within(name: &str, domain: &str) -> bool {
    let rest = name.strip_suffix(domain);
    !domain.is_empty() && rest.is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
}

#[cfg(test)]
mod tests {
    use super::*;

    const ROUTER: &str = "192.168.1.1:53";

    fn examined(settings: &str, served: &[&str], names: &str) -> Vec<(String, Safety)> {
        let name = |text: &str| Hostname::parse(text).unwrap();
        let served = served.iter().map(|domain| Served {
            server: ROUTER.parse().unwrap(),
            domain: name(domain),
        });
        let served: Vec<_> = served.collect();
        let names: Vec<_> = names.split_whitespace().map(name).collect();
        let examined = examine(&Settings::of_file(settings), &served, names.iter());
        let text = |(domain, safety): (Hostname, _)| (domain.as_str().to_owned(), safety);
        examined.into_iter().map(text).collect()
    }

    #[test]
    fn only_private_domains_are_safe() {
        let names = "tv.lan a.b.lan nas.home.arpa db.corp.internal www.example.com example.org printer my.plan";
        let expected = [
            ("lan", Safety::Safe),
            ("home", Safety::Safe),
            ("home.arpa", Safety::Safe),
            ("corp.internal", Safety::Safe),
            ("my.plan", Safety::Public),
            ("example.com", Safety::Public),
            ("example.org", Safety::Public),
        ];
        let found = examined("domain=home,10.0.0.0/24", &[], names);
        assert_eq!(
            found,
            expected.map(|(domain, safety)| (domain.to_owned(), safety))
        );
    }

    #[test]
    fn a_domain_whose_names_are_upstream_is_not_safe() {
        let served = Safety::Served(ROUTER.parse().unwrap());
        for (settings, upstream, expected) in [
            ("", "lan", served.clone()),
            ("", "dhcp.lan", served),
            ("", "fritz.box", Safety::Safe),
            (
                "server=/lan/10.0.0.1",
                "box",
                Safety::Forwarded("10.0.0.1".into()),
            ),
            // dnsmasq prefers the longer rule.
            ("server=/dhcp.lan/10.0.0.1", "box", Safety::Safe),
        ] {
            let found = examined(settings, &[upstream], "");
            assert_eq!(
                found,
                [("lan".to_owned(), expected)],
                "{settings} {upstream}"
            );
        }
    }

    #[test]
    fn a_domain_with_a_name_of_an_address_line_is_not_safe() {
        let found = examined("address=/example.com/nuc.lan/192.168.1.29", &[], "");
        assert_eq!(
            found,
            [("lan".to_owned(), Safety::Addressed("nuc.lan".into()))]
        );
    }

    #[test]
    fn a_domain_below_an_address_line_is_not_safe() {
        let found = examined("address=/#/192.168.1.5", &[], "");
        assert_eq!(found, [("lan".to_owned(), Safety::Covered)]);
    }

    #[test]
    fn a_local_domain_needs_no_line() {
        for settings in ["local=/lan/", "server=/home/LAN/", "address=/lan/"] {
            assert_eq!(examined(settings, &["lan"], "a.b.lan"), [], "{settings}");
        }
    }

    #[test]
    fn the_number_of_domains_is_limited() {
        let names: String = (0..100).map(|n| format!("a.d{n}.example ")).collect();
        let found = examined("", &[], &(names + "nas.localdomain"));
        assert_eq!(found.len(), DOMAINS_MAX);
        assert_eq!(found[1], ("localdomain".to_owned(), Safety::Safe));
    }
}
