//! Judges the DNS servers that the network of a site gives to devices (ADR 83).

use super::{Judgement, Kind, Machine, Service};
use findings::faults::announced::{AnnouncedFault, ServerFault};
use findings::{Finding, Subject, SubjectKind};
use proto::cluster::announced_server::Outcome;
use proto::cluster::{AnnouncedDns, AnnouncedServer};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

/// The most servers in the result of a probe. With them, the result fits into a gossip entry.
pub const ANNOUNCED_SERVERS_MAX: usize = 16;

impl<'a> Judgement<'a> {
    /// The ways on which the devices of a site can get the names of the cluster.
    pub fn services_of(&self, site: &str) -> impl Iterator<Item = &Service<'a>> {
        self.services
            .iter()
            .filter(move |service| service.is_for(site))
    }

    /// The addresses of the resolvers and virtual IPs of a site. The nodes check these all the time.
    pub fn own_servers(&self, site: &str) -> Vec<IpAddr> {
        let mut own = Vec::new();
        for service in self.services_of(site) {
            own.extend(virtual_ips(service));
            own.extend(
                service
                    .members
                    .iter()
                    .filter_map(|member| lan_ip(&member.machine)),
            );
        }
        own
    }

    /// The servers that the probed network should announce: its virtual IP, or else the routers, or else the resolvers.
    pub fn wanted_servers(&self, announced: &AnnouncedDns) -> Vec<IpAddr> {
        let services = || self.services_of(&announced.site);
        // A site can have a virtual IP in each of its networks; the longest common prefix selects one.
        let bits = |ip: &str| ip.parse().map_or(0, Ipv4Addr::to_bits);
        let nearest = services()
            .filter_map(|service| Some((service, service.virtual_address()?)))
            .min_by_key(|(_, address)| bits(address) ^ bits(&announced.asked_from));
        if let Some((service, _)) = nearest {
            return virtual_ips(service);
        }

        let routers = Vec::from_iter(services().filter_map(|service| match service.kind {
            Kind::Router(router) => ip_of(&router.address),
            _ => None,
        }));
        if !routers.is_empty() {
            return routers;
        }
        self.own_servers(&announced.site)
    }

    /// The finding about the servers that lack the names, if the site still has a resolver or a router.
    pub fn wrong_servers(&self, announced: &AnnouncedDns) -> Option<Finding> {
        self.services_of(&announced.site).next()?;
        let own = self.own_servers(&announced.site);
        let mut servers = Vec::from_iter(announced.servers.iter().filter_map(fault_of));
        // A server may have joined the cluster since the probe.
        servers.retain(|(address, _)| !own.contains(address));
        if servers.is_empty() {
            return None;
        }

        let mut wanted = self.wanted_servers(announced);
        wanted.retain(|address| servers.iter().all(|(wrong, _)| wrong != address));
        let subject = match &*announced.site {
            "" => Subject::cluster(),
            site => SubjectKind::Site.named(site),
        };
        Some(subject.has(AnnouncedFault {
            has_others: servers.len() < announced.servers.len(),
            servers,
            name: announced.name.clone(),
            wanted,
            age: announced.age_seconds.map(Duration::from_secs),
        }))
    }
}

impl Service<'_> {
    /// Whether it serves the devices of `site`, which is empty for the nodes without a site.
    pub fn is_for(&self, site: &str) -> bool {
        match self.kind {
            Kind::Router(router) => router.site == site,
            _ => self.is_at((!site.is_empty()).then_some(site)),
        }
    }
}

fn fault_of(server: &AnnouncedServer) -> Option<(IpAddr, ServerFault)> {
    let fault = match server.outcome() {
        Outcome::Unspecified | Outcome::Own | Outcome::Answers => return None,
        Outcome::Lacks => ServerFault::Lacks,
        Outcome::Differs => ServerFault::Differs,
        Outcome::Silent => ServerFault::Silent,
        Outcome::Outside => ServerFault::Outside,
    };
    Some((server.address.parse().ok()?, fault))
}

fn virtual_ips(service: &Service<'_>) -> Vec<IpAddr> {
    let mut reports = service.members.iter().filter_map(|member| member.report);
    let ipv6 = reports.find_map(|report| ip_of(&report.ipv6));
    let ipv4 = service.virtual_address().and_then(ip_of);
    ipv4.into_iter().chain(ipv6).collect()
}

fn lan_ip(machine: &Machine<'_>) -> Option<IpAddr> {
    let node = machine.node;
    let test = node.resolver.as_ref().and_then(|check| check.lan.as_ref());
    test.and_then(|test| ip_of(&test.ip))
        .or_else(|| ip_of(&node.address))
}

/// Parses an IP address, with or without a port.
fn ip_of(text: &str) -> Option<IpAddr> {
    let with_port = text.parse().map(|address: SocketAddr| address.ip());
    with_port.or_else(|_| text.parse()).ok()
}
