//! Tells by addresses whether two machines are in one network, and at which site a server is (ADR 82).

use super::Machine;
use hosts::{Address, Network};
use std::net::{IpAddr, SocketAddr};

/// The LANs of one or more machines.
#[derive(Clone, Debug, Default)]
pub struct Lans(Vec<Network>);

impl Lans {
    /// Parses the networks of a machine. Without any, it assumes the usual prefix length around `node_address`.
    pub fn new(networks: &[String], node_address: Option<IpAddr>) -> Self {
        if !networks.is_empty() {
            return Self(
                networks
                    .iter()
                    .filter_map(|text| text.parse().ok())
                    .collect(),
            );
        }
        let usual = |ip: IpAddr| Network::with_prefix(ip, if ip.is_ipv4() { 24 } else { 64 });
        Self(Vec::from_iter(node_address.and_then(usual)))
    }

    fn of(machine: &Machine<'_>) -> Self {
        Self::new(reported(machine), node_address(machine))
    }

    /// Whether `ip` is in one of them.
    pub fn contain(&self, ip: IpAddr) -> bool {
        self.0
            .iter()
            .any(|network| network.contains(Address::new(ip)))
    }

    /// Whether `machine` is in one of them; `None` if its node has a name instead of an address, and reports no networks.
    pub fn contain_machine(&self, machine: &Machine<'_>) -> Option<bool> {
        let address = node_address(machine);
        if address.is_some_and(|ip| ip.is_loopback() || self.contain(ip)) {
            return Some(true);
        }
        if reported(machine).is_empty() {
            return address.map(|_| false);
        }
        // The nodes of one LAN may talk through a VPN. IPv6 proves nothing: many routers have the same prefix, fd00::/64.
        let theirs = Self::of(machine);
        Some(self.contain_ipv4_start(&theirs) || theirs.contain_ipv4_start(self))
    }

    fn contain_ipv4_start(&self, other: &Self) -> bool {
        let mut starts = other.0.iter().map(|network| network.first().ip());
        starts.any(|ip| ip.is_ipv4() && self.contain(ip))
    }
}

/// The networks of the sites, as the machines of one site see them.
#[derive(Clone, Debug, Default)]
pub struct SiteMap {
    own: Lans,
    others: Vec<(String, Lans)>,
}

impl SiteMap {
    /// The view from `site`, by the machines that have a resolver.
    pub fn seen_from(site: Option<&str>, machines: &[Machine<'_>]) -> Self {
        let mut map = Self::default();
        for machine in machines.iter().filter(|machine| machine.has_resolver) {
            if machine.site == site {
                map.add_own(Lans::of(machine));
            } else if let Some(other) = machine.site {
                map.others.push((other.to_owned(), Lans::of(machine)));
            }
        }
        map
    }

    /// Adds networks of the own site.
    pub fn add_own(&mut self, lans: Lans) {
        self.own.0.extend(lans.0);
    }

    /// The other site that has `ip`. If the own site has the same numbers, the address is a local one.
    pub fn other_site(&self, ip: IpAddr) -> Option<&str> {
        if self.own.contain(ip) {
            return None;
        }
        let (site, _) = self.others.iter().find(|(_, lans)| lans.contain(ip))?;
        Some(site)
    }

    /// The other site that has all of these `servers`.
    pub fn other_site_of_all(&self, servers: &[IpAddr]) -> Option<&str> {
        let site = self.other_site(*servers.first()?)?;
        let has_all = servers.iter().all(|ip| self.other_site(*ip) == Some(site));
        has_all.then_some(site)
    }
}

fn reported<'a>(machine: &'a Machine<'_>) -> &'a [String] {
    machine
        .site_settings()
        .map_or(&[], |settings| &settings.networks)
}

fn node_address(machine: &Machine<'_>) -> Option<IpAddr> {
    let address: SocketAddr = machine.node.address.parse().ok()?;
    Some(address.ip())
}
