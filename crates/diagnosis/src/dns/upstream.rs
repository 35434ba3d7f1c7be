//! Which failure takes all upstream servers of a resolver with it. That resolver then answers only the cluster's names.

use super::settings::upstream_servers;
use super::{Judgement, Kind, Machine, Service};
use std::net::SocketAddr;

impl Judgement<'_> {
    /// Whether `service` has no upstream server left without the machines that are `lost` and the router with the name
    /// `lost_router`. It is false if the upstream servers are unknown.
    pub fn loses_upstream(
        &self,
        service: &Service<'_>,
        lost: &dyn Fn(&Machine<'_>) -> bool,
        lost_router: Option<&str>,
    ) -> bool {
        let gone = self.addresses_gone(lost, lost_router);
        let are_gone =
            |servers: &[String]| !servers.is_empty() && servers.iter().all(|it| gone.contains(it));
        if let Kind::Router(router) = service.kind {
            let mut copies = router.report.iter().filter_map(|it| it.copy.as_ref());
            return copies.any(|copy| are_gone(&copy.upstream_servers));
        }
        let members = service.members.iter();
        let mut left = members
            .filter(|it| !lost(&it.machine) && it.serves().is_seen())
            .peekable();
        left.peek().is_some() && left.all(|it| are_gone(upstream_servers(it.machine.node)))
    }

    /// The addresses at which no resolver answers after that failure.
    fn addresses_gone(
        &self,
        lost: &dyn Fn(&Machine<'_>) -> bool,
        lost_router: Option<&str>,
    ) -> Vec<String> {
        let machines = self.machines.iter().filter(|it| lost(it));
        let of_machines = machines.filter_map(|it| it.node.address.parse::<SocketAddr>().ok());
        let of_services = self.services.iter().filter_map(|it| match it.kind {
            Kind::Virtual(address) if it.without(lost).has_ended() => Some(address.to_owned()),
            Kind::Router(router) if Some(&*router.name) == lost_router => {
                Some(router.address.clone())
            }
            _ => None,
        });
        let of_machines = of_machines.map(|address| address.ip().to_string());
        of_machines.chain(of_services).collect()
    }
}
