//! Which failure takes all upstream servers of a resolver with it. That resolver then answers only the cluster's names.
//!
//! One machine is often two of these servers: DHCP announces its IPv4 address, and a router advertisement its IPv6 address.

use super::settings::upstream_servers;
use super::{Judgement, Kind, Machine, Service, SiteMap};
use proto::cluster::{NodeStatus, Router};
use std::net::{IpAddr, SocketAddr};

/// Whether a failure takes all upstream servers, from the best case to the worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum UpstreamLoss {
    /// A server remains, or the servers are unknown.
    No,
    /// Each remaining server may be another address of a failed machine.
    Possible,
    /// No server remains.
    Certain,
}

impl Judgement<'_> {
    /// Whether `service` has no upstream server left without the machines that are `lost` and the router with the name
    /// `lost_router`.
    pub fn upstream_loss(
        &self,
        service: &Service<'_>,
        lost: &dyn Fn(&Machine<'_>) -> bool,
        lost_router: Option<&str>,
    ) -> UpstreamLoss {
        let failed = self.failed_servers(lost, lost_router);
        if let Kind::Router(router) = service.kind {
            let copy = router
                .report
                .as_ref()
                .and_then(|report| report.copy.as_ref());
            return copy.map_or(UpstreamLoss::No, |copy| {
                loss(&copy.upstream_servers, &failed)
            });
        }
        service
            .members
            .iter()
            .filter(|member| !lost(&member.machine) && member.serves().is_seen())
            .map(|member| loss(upstream_servers(member.machine.node), &failed))
            .min()
            .unwrap_or(UpstreamLoss::No)
    }

    /// The other machine without which `machine` has no upstream server, whether or not `machine` serves devices yet.
    pub fn only_upstream(&self, machine: &Machine<'_>) -> Option<&Machine<'_>> {
        self.machines.iter().find(|other| {
            let failed = [FailedServer::of_node(other.node)];
            other.node.id != machine.node.id
                && loss(upstream_servers(machine.node), &failed) == UpstreamLoss::Certain
        })
    }

    /// The other site that has all upstream servers of `machine`, and these servers.
    pub fn upstream_site<'m>(&self, machine: &'m Machine<'_>) -> Option<(String, &'m [String])> {
        let mut servers = upstream_servers(machine.node);
        // These are known seconds earlier after a start, and also for Unbound.
        if servers.is_empty() {
            servers = &machine.site_settings()?.upstream_servers;
        }
        Some((self.site_of_all(servers, machine.site)?, servers))
    }

    /// Whether `service` has no upstream server left without the networks of `site`.
    pub fn needs_upstream_at(&self, service: &Service<'_>, site: &str) -> bool {
        if let Kind::Router(router) = service.kind {
            let mut copy = router.report.iter().flat_map(|report| &report.copy);
            return copy.any(|copy| {
                self.site_of_all(&copy.upstream_servers, service.site)
                    .is_some_and(|found| found == site)
            });
        }
        let mut upstream_sites = service
            .members
            .iter()
            .filter(|member| member.machine.site != Some(site) && member.serves().is_seen())
            .map(|member| self.upstream_site(&member.machine))
            .peekable();
        upstream_sites.peek().is_some()
            && upstream_sites.all(|found| found.is_some_and(|(found, _)| found == site))
    }

    fn site_of_all(&self, servers: &[String], own_site: Option<&str>) -> Option<String> {
        let map = SiteMap::seen_from(own_site, &self.machines);
        map.other_site_of_all(&parsed(servers)).map(str::to_owned)
    }

    fn failed_servers(
        &self,
        lost: &dyn Fn(&Machine<'_>) -> bool,
        lost_router: Option<&str>,
    ) -> Vec<FailedServer> {
        let machines = self.machines.iter().filter(|machine| lost(machine));
        let mut failed =
            Vec::from_iter(machines.map(|machine| FailedServer::of_node(machine.node)));
        for service in &self.services {
            match service.kind {
                Kind::Virtual(address) if service.without(lost).has_ended() => {
                    failed.push(FailedServer::of_virtual_ip(address, service));
                }
                Kind::Router(router) if Some(&*router.name) == lost_router => {
                    failed.push(FailedServer::of_router(router));
                }
                _ => {}
            }
        }
        failed
    }
}

fn loss(upstream: &[String], failed: &[FailedServer]) -> UpstreamLoss {
    let upstream = parsed(upstream);
    let of_address = |address: &IpAddr| {
        if failed
            .iter()
            .any(|server| server.addresses.contains(address))
        {
            UpstreamLoss::Certain
        } else if failed
            .iter()
            .any(|server| server.may_have(*address, &upstream))
        {
            UpstreamLoss::Possible
        } else {
            UpstreamLoss::No
        }
    };
    upstream
        .iter()
        .map(of_address)
        .min()
        .unwrap_or(UpstreamLoss::No)
}

/// A node, router or virtual IP that no longer answers.
struct FailedServer {
    /// Its known addresses.
    addresses: Vec<IpAddr>,
    is_router: bool,
}

impl FailedServer {
    fn of_node(node: &NodeStatus) -> Self {
        let mut addresses = parsed(node.vips.iter().flat_map(|vip| &vip.own_addresses));
        addresses.retain(IpAddr::is_ipv6);
        if let Ok(address) = node.address.parse::<SocketAddr>() {
            addresses.push(address.ip());
        }
        Self {
            addresses,
            is_router: false,
        }
    }

    fn of_virtual_ip(address: &str, service: &Service<'_>) -> Self {
        let reports = service.members.iter().filter_map(|member| member.report);
        let mut addresses = parsed(reports.map(|report| &report.ipv6));
        addresses.extend(address.parse::<IpAddr>());
        Self {
            addresses,
            is_router: false,
        }
    }

    fn of_router(router: &Router) -> Self {
        let copy = router
            .report
            .iter()
            .filter_map(|report| report.copy.as_ref());
        let mut addresses = parsed(copy.flat_map(|copy| &copy.ipv6_addresses));
        addresses.extend(router.address.parse::<IpAddr>());
        Self {
            addresses,
            is_router: true,
        }
    }

    /// Whether `address`, one of the `upstream` servers, may be an unreported address of this server.
    fn may_have(&self, address: IpAddr, upstream: &[IpAddr]) -> bool {
        let is_family_known = self
            .addresses
            .iter()
            .any(|own| own.is_ipv4() == address.is_ipv4());
        if is_family_known || self.addresses.is_empty() {
            return false;
        }
        let is_upstream = self.addresses.iter().any(|own| upstream.contains(own));
        let is_in_lan = match address {
            IpAddr::V4(ip) => ip.is_private(),
            IpAddr::V6(ip) => ip.is_unique_local() || ip.is_unicast_link_local(),
        };
        is_upstream || (self.is_router && is_in_lan)
    }
}

fn parsed<'a>(addresses: impl IntoIterator<Item = &'a String>) -> Vec<IpAddr> {
    addresses
        .into_iter()
        .filter_map(|address| address.parse().ok())
        .collect()
}
