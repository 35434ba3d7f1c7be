//! What DHCP means for a virtual IP: devices may get further DNS servers, and its machines may need a lease.

use super::{Judgement, Kind, Service};
use proto::cluster::{DhcpOptions, NodeStatus, Router};

/// A router that gives devices a virtual IP, and may also give DNS servers outside the cluster. A device that changes to such
/// a server during a failover may stay there.
#[derive(Debug)]
pub struct Bypass<'a> {
    pub router: &'a Router,
    pub options: &'a DhcpOptions,
    /// The IP addresses of the known ones; an unspecified address is the router itself.
    pub servers: Vec<&'a str>,
}

impl<'a> Judgement<'a> {
    /// The routers whose devices can bypass `service`.
    pub fn bypasses(&self, service: &Service<'_>) -> Vec<Bypass<'a>> {
        let Some(address) = service.virtual_address() else {
            return Vec::new();
        };
        let nodes: Vec<_> = self.machines.iter().map(|machine| machine.node).collect();

        let mut bypasses = Vec::new();
        for (router, options) in self.routers_that_give(address) {
            let mut servers = foreign_servers(options, &nodes);
            // Silent nodes do not report the address.
            servers.retain(|server| *server != address);
            let may_bypass = !servers.is_empty() || !options.is_ipv6_known;
            if may_bypass && service.site.is_none_or(|site| site == router.site) {
                bypasses.push(Bypass {
                    router,
                    options,
                    servers,
                });
            }
        }
        bypasses
    }

    /// Whether a router has reported which DNS servers the devices of `service` get.
    pub fn knows_dhcp_options(&self, service: &Service<'_>) -> bool {
        self.dhcp_options()
            .any(|(router, _)| service.site.is_none_or(|site| site == router.site))
    }

    /// The routers that give devices this IPv4 address as a DNS server.
    pub(super) fn routers_that_give(
        &self,
        address: &str,
    ) -> impl Iterator<Item = (&'a Router, &'a DhcpOptions)> {
        self.dhcp_options()
            .filter(move |(_, options)| options.dns_servers.iter().any(|server| server == address))
    }

    fn dhcp_options(&self) -> impl Iterator<Item = (&'a Router, &'a DhcpOptions)> {
        self.services.iter().filter_map(|service| {
            let Kind::Router(router) = service.kind else {
                return None;
            };
            let options = router
                .report
                .as_ref()?
                .copy
                .as_ref()?
                .dhcp_options
                .as_ref()?;
            Some((router, options))
        })
    }
}

impl Service<'_> {
    /// Whether each machine of a virtual IP reports that it needs DHCP for its own address.
    pub fn depends_on_dhcp(&self) -> bool {
        let mut reports = self.members.iter().map(|member| member.report);
        !self.members.is_empty()
            && reports.all(|report| report.is_some_and(|report| report.depends_on_dhcp))
    }
}

/// The DNS servers of both families in `options` that are no addresses of `nodes`.
pub fn foreign_servers<'a>(options: &'a DhcpOptions, nodes: &[&NodeStatus]) -> Vec<&'a str> {
    let all = options.dns_servers.iter().chain(&options.ipv6_dns_servers);
    let foreign = all.filter(|server| !nodes.iter().any(|node| has_address(node, server)));
    foreign.map(String::as_str).collect()
}

fn has_address(node: &NodeStatus, ip: &str) -> bool {
    if let Some((host, _port)) = node.address.rsplit_once(':')
        && host.trim_matches(['[', ']']) == ip
    {
        return true;
    }
    node.vips.iter().any(|vip| {
        vip.address == ip || vip.ipv6 == ip || vip.own_addresses.iter().any(|own| own == ip)
    })
}
