//! Finds the DHCP servers in the reports. [`leases::pair`] judges them.

use leases::pair::{self, ReportedServer, Scope};
use proto::cluster::{NodeStatus, ReservationFile, Router};

/// The servers of each network at each site. Routers come first, so that a remedy changes the node.
pub fn networks<'a>(nodes: &'a [NodeStatus], routers: &'a [Router]) -> Vec<Vec<Scope<'a>>> {
    let routers = routers.iter().filter_map(|router| {
        Some(ReportedServer {
            name: &router.name,
            site: &router.site,
            address: &router.address,
            is_router: true,
            settings: &file_of(router)?.settings,
        })
    });
    let nodes = nodes.iter().flat_map(|node| {
        let of_dnsmasq = node.reservations.iter().map(|file| &file.settings);
        let of_adguard = node.shared_rewrites.iter().map(|list| &list.dhcp_settings);
        of_dnsmasq.chain(of_adguard).map(|settings| ReportedServer {
            name: &node.name,
            site: &node.site,
            address: &node.address,
            is_router: false,
            settings,
        })
    });
    pair::networks(routers.chain(nodes))
}

/// The state of the reservations on a router with a copy.
pub fn file_of(router: &Router) -> Option<&ReservationFile> {
    router.report.as_ref()?.copy.as_ref()?.reservations.as_ref()
}
