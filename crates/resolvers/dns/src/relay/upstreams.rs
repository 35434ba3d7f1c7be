//! Where a dnsmasq sends a query if the node's servers file has no line for its name.

use crate::routes::name_and_parents;
use dnsmasq::{Settings, Switch, Target, plain_server};
use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv6Addr, SocketAddr};

/// The forwarding rules and the default servers of one dnsmasq.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Upstreams {
    /// The rules for a domain and the names below it. `#` matches all names.
    within: BTreeMap<String, Rules>,
    /// Those for `*.DOMAIN`.
    below: BTreeMap<String, Rules>,
    defaults: Vec<SocketAddr>,
    /// The domains with a trust anchor without a key; `None` if dnsmasq validates no answer.
    unsigned: Option<BTreeSet<String>>,
}

/// All rules for one pattern.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
struct Rules {
    is_local: bool,
    has_address: bool,
    /// Whether one leads to the default servers.
    has_default: bool,
    /// Whether one leads to a server, also to one that the node cannot ask.
    has_server: bool,
    servers: Vec<SocketAddr>,
}

/// The most servers that get one query.
const SERVERS_MAX: usize = 4;

impl Upstreams {
    /// No rule and no server.
    pub const NONE: Self = Self {
        within: BTreeMap::new(),
        below: BTreeMap::new(),
        defaults: Vec::new(),
        unsigned: None,
    };

    /// `listed` are the further default servers, as from resolv.conf. It leaves out dnsmasq itself, and each server for
    /// which the settings name a source or an interface: a query of the node could take another way.
    pub fn new(settings: &Settings, listed: &[SocketAddr]) -> Self {
        let is_other = |server: &SocketAddr| !is_own_address(settings, *server);
        let defaults = settings.plain_servers().chain(listed.iter().copied());
        let mut upstreams = Self {
            defaults: defaults.filter(is_other).collect(),
            ..Self::default()
        };
        if settings.is_on(Switch::Dnssec) {
            upstreams.unsigned = Some(settings.unsigned_domains().collect());
        }

        for rule in settings.domain_rules() {
            for (pattern, domain) in rule.patterns().zip(rule.domains()) {
                let all = if pattern.starts_with("*.") {
                    &mut upstreams.below
                } else {
                    &mut upstreams.within
                };
                let rules = all.entry(domain).or_default();
                match rule.target {
                    Target::Local => rules.is_local = true,
                    Target::Address(_) => rules.has_address = true,
                    Target::Server("#") => rules.has_default = true,
                    Target::Server(server) => {
                        rules.has_server = true;
                        rules.servers.extend(plain_server(server).filter(is_other));
                    }
                }
            }
        }
        upstreams
    }

    /// The first servers that get the queries for `name`, and that a node with its DNS server at `port` can ask.
    ///
    /// A dnsmasq that does not reach that port over loopback is in a container, and has a loopback of its own.
    pub fn servers(&self, name: &str, port: SocketAddr) -> Vec<SocketAddr> {
        let servers = match self.deciding(name) {
            Some(rules) if rules.is_local => return Vec::new(),
            Some(rules) if !rules.has_default => &rules.servers,
            _ => &self.defaults,
        };
        let is_in_reach = |server: &SocketAddr| {
            *server != port && (port.ip().is_loopback() || !server.ip().is_loopback())
        };
        let in_reach = servers.iter().copied().filter(is_in_reach);
        in_reach.take(SERVERS_MAX).collect()
    }

    /// Whether such a node can ask a server for a name without a rule of its own.
    pub fn has_default(&self, port: SocketAddr) -> bool {
        !self.servers("#", port).is_empty()
    }

    /// Whether no rule keeps `name` local.
    pub fn forwards(&self, name: &str) -> bool {
        self.deciding(name).is_none_or(|rules| !rules.is_local)
    }

    /// Whether an `address=` line answers `name`.
    pub(super) fn has_address(&self, name: &str) -> bool {
        let closest = self.matching(name).next();
        closest.is_some_and(|rules| rules.has_address)
    }

    /// Whether dnsmasq is sure to accept an answer without a signature for `name`.
    pub(crate) fn takes_unsigned(&self, name: &str) -> bool {
        self.unsigned
            .as_ref()
            .is_none_or(|domains| name_and_parents(name).any(|domain| domains.contains(domain)))
    }

    /// The longest match for the types that are no addresses. An `address=` line passes these on to the next one.
    fn deciding(&self, name: &str) -> Option<&Rules> {
        self.matching(name)
            .find(|rules| rules.is_local || rules.has_default || rules.has_server)
    }

    /// The rules for `name`, the longest match first.
    fn matching<'a>(&'a self, name: &str) -> impl Iterator<Item = &'a Rules> {
        let parents = name_and_parents(name).skip(1).chain(["#"]);
        let of_parents =
            parents.flat_map(|domain| [self.below.get(domain), self.within.get(domain)]);
        self.within
            .get(name)
            .into_iter()
            .chain(of_parents.flatten())
    }
}

/// Whether dnsmasq itself listens at `server`, as far as its settings tell.
fn is_own_address(settings: &Settings, server: SocketAddr) -> bool {
    let Some(own) = settings.address().filter(|own| own.port() == server.port()) else {
        return false;
    };
    own.ip() == server.ip()
        || (own.ip().is_loopback() && server.ip() == Ipv6Addr::LOCALHOST)
        || settings.listen_addresses().any(|ip| ip == server.ip())
}
