//! Judges DHCP servers that share a network, by their settings (ADR 60).

pub(crate) mod report;

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddrV4};

use dnsmasq::AddressOption;
use ipnet::Ipv4Net;

use crate::DhcpSettings;
use report::Report;

/// A node or a router, as the status has it.
#[derive(Clone, Copy, Debug)]
pub struct ReportedServer<'a> {
    /// Its name.
    pub name: &'a str,
    /// Its site; may be empty.
    pub site: &'a str,
    /// Its IP address, with or without a port.
    pub address: &'a str,
    /// A router does not report all options, so only its addresses are compared.
    pub is_router: bool,
    /// The text of [`crate::Server::report`].
    pub settings: &'a str,
}

/// One server in one of its networks.
#[derive(Debug)]
pub struct Scope<'a> {
    /// The server.
    pub server: ReportedServer<'a>,
    network: Ipv4Net,
    pools: Vec<(Ipv4Addr, Ipv4Addr)>,
    /// The addresses in the server's own entries.
    reserved: Vec<Ipv4Addr>,
    report: Report<'a>,
}

/// Why a server disturbs another one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Conflict {
    /// Both pools have the addresses from the first to the second.
    Overlap(Ipv4Addr, Ipv4Addr),
    /// Its pool has an address that only the other reserves.
    Reserved(Ipv4Addr),
    /// Its pool has an address that only the other has leased.
    Leased(Ipv4Addr),
    /// Both are authoritative, and wait this many seconds. Each refuses a request for the other's offer.
    EqualDelays(u32),
    /// It gives the first addresses in this option, and the other the second.
    Differs(AddressOption, BTreeSet<Ipv4Addr>, BTreeSet<Ipv4Addr>),
}

/// The servers of each network at each site.
pub fn networks<'a>(servers: impl IntoIterator<Item = ReportedServer<'a>>) -> Vec<Vec<Scope<'a>>> {
    let mut networks: BTreeMap<_, Vec<Scope<'a>>> = BTreeMap::new();
    for server in servers {
        let settings = DhcpSettings::parse(server.settings, "");
        let report = Report::parse(server.settings);
        for network in settings.networks() {
            let scope = Scope {
                server,
                network,
                pools: report.pools(network),
                reserved: settings.reserved_addresses().collect(),
                report: report.clone(),
            };
            let scopes = networks.entry((server.site, network)).or_default();
            // Two reports from one machine are about one server.
            if scope.ip().is_none() || scopes.iter().all(|other| other.ip() != scope.ip()) {
                scopes.push(scope);
            }
        }
    }
    networks.into_values().collect()
}

/// The conflicts in one network, each after the server to change and the other one.
pub fn conflicts<'a>(
    scopes: &[Scope<'a>],
) -> Vec<(ReportedServer<'a>, ReportedServer<'a>, Conflict)> {
    let mut all = Vec::new();
    for (index, second) in scopes.iter().enumerate() {
        for first in scopes.iter().take(index) {
            if let Some(conflict) = second.shared_address(first) {
                all.push((second.server, first.server, conflict));
            } else if let Some(conflict) = first.shared_address(second) {
                all.push((first.server, second.server, conflict));
            }
            for conflict in second.option_conflicts(first) {
                all.push((second.server, first.server, conflict));
            }
        }
    }
    all
}

impl Scope<'_> {
    /// Whether it has reported enough to rule out [`Conflict::Overlap`] and [`Conflict::EqualDelays`].
    pub fn is_known(&self) -> bool {
        self.report.has("dhcp-range")
            && (self.server.is_router || self.report.delay_seconds().is_some())
    }

    /// Whether `address` is in its network.
    pub fn contains(&self, address: Ipv4Addr) -> bool {
        self.network.contains(&address)
    }

    /// Whether it is known to serve devices without a reservation.
    pub fn has_pool(&self) -> bool {
        !self.pools.is_empty()
    }

    /// Whether it is known to give devices another machine as their gateway.
    pub fn has_other_gateway(&self) -> bool {
        match (self.ip(), self.given(AddressOption::Router)) {
            (Some(own), Some(gateways)) => !self.server.is_router && !gateways.contains(&own),
            _ => false,
        }
    }

    fn ip(&self) -> Option<Ipv4Addr> {
        let address = self.server.address;
        let with_port = address.parse::<SocketAddrV4>().map(|socket| *socket.ip());
        with_port.or_else(|_| address.parse()).ok()
    }

    fn given(&self, option: AddressOption) -> Option<BTreeSet<Ipv4Addr>> {
        let own = self.ip().filter(|ip| self.network.contains(ip));
        let addresses = self.report.addresses(option, self.network)?.into_iter();
        addresses
            .map(|address| {
                if address.is_unspecified() {
                    own
                } else {
                    Some(address)
                }
            })
            .collect()
    }

    fn may_give(&self, address: Ipv4Addr) -> bool {
        self.pools
            .iter()
            .any(|(start, end)| (*start..=*end).contains(&address))
            && !self.report.excluded.contains(&address)
            && self.ip() != Some(address)
    }

    fn shared_address(&self, other: &Self) -> Option<Conflict> {
        for (start, end) in &self.pools {
            for (other_start, other_end) in &other.pools {
                let first = *start.max(other_start);
                let last = *end.min(other_end);
                if first <= last {
                    return Some(Conflict::Overlap(first, last));
                }
            }
        }
        if let Some(address) = other
            .reserved
            .iter()
            .find(|address| self.may_give(**address))
        {
            return Some(Conflict::Reserved(*address));
        }
        let mut leases = self.report.foreign_leases.iter();
        let (address, _) = leases
            .find(|(address, server)| *server == other.server.name && self.may_give(*address))?;
        Some(Conflict::Leased(*address))
    }

    fn option_conflicts(&self, other: &Self) -> Vec<Conflict> {
        let mut all = Vec::new();
        if self.server.is_router || other.server.is_router {
            return all;
        }
        if self.report.has("dhcp-authoritative")
            && other.report.has("dhcp-authoritative")
            && let Some(seconds) = self.report.delay_seconds()
            && other.report.delay_seconds() == Some(seconds)
        {
            all.push(Conflict::EqualDelays(seconds));
        }
        for option in AddressOption::ALL {
            if let (Some(own), Some(others)) = (self.given(option), other.given(option))
                && own != others
            {
                all.push(Conflict::Differs(option, own, others));
            }
        }
        all
    }
}
