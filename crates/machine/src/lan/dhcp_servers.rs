//! Names the DHCP servers that have answered a probe, so that advice sends the user to the right settings.

use super::packets::Sender;
use diagnosis::dns::Machine;
use dnsmasq::Settings;
use std::net::{Ipv4Addr, SocketAddrV4};

/// A DHCP server that is a machine of the cluster, or another one beside the router.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct DhcpServer {
    /// The name of its node, or else its address.
    pub(crate) name: String,
    pub(crate) is_adguard: bool,
}

impl DhcpServer {
    /// `None` for a router without a node. `machines` are those of the probed site.
    pub(super) fn of(sender: Sender, machines: &[&Machine<'_>]) -> Option<Self> {
        let mut machines = machines.iter();
        let Some(machine) = machines.find(|machine| has_address(machine, sender.address)) else {
            return (!sender.is_router).then(|| Self {
                name: sender.address.to_string(),
                is_adguard: false,
            });
        };
        let mut of_dnsmasq = machine.node.reservations.iter();
        let is_dnsmasq = of_dnsmasq.any(|file| Settings::of_file(&file.settings).has_dhcp());
        Some(Self {
            name: machine.name().to_owned(),
            is_adguard: machine.has_adguard() && !is_dnsmasq,
        })
    }
}

fn has_address(machine: &Machine<'_>, ip: Ipv4Addr) -> bool {
    let node = machine.node;
    let mut of_vips = node.vips.iter().flat_map(|vip| &vip.own_addresses);
    of_vips.any(|own| own.parse() == Ok(ip))
        || node
            .address
            .parse()
            .is_ok_and(|own: SocketAddrV4| *own.ip() == ip)
}

#[cfg(test)]
mod tests {
    use super::*;
    use diagnosis::dns::{Reports, judge};
    use proto::cluster::NodeStatus;

    #[test]
    fn a_server_is_named_by_its_node_or_its_address_unless_it_is_the_router() {
        let node = |name: &str, last: u8, settings: &str| {
            let mut node = NodeStatus {
                name: name.into(),
                address: format!("10.0.0.{last}:50051"),
                shared_rewrites: vec![Default::default()],
                ..NodeStatus::default()
            };
            node.reservations.get_or_insert_default().settings = settings.into();
            node
        };
        let nodes = [
            node("attic", 11, ""),
            node("cellar", 12, "dhcp-range=10.0.0.100,10.0.0.150"),
        ];
        let judgement = judge(&Reports {
            nodes: &nodes,
            ..Reports::default()
        });
        let machines = Vec::from_iter(&judgement.machines);
        for (last, is_router, expected) in [
            (11, false, Some(("attic", true))),
            (12, true, Some(("cellar", false))),
            (2, false, Some(("10.0.0.2", false))),
            (1, true, None),
        ] {
            let address = [10, 0, 0, last].into();
            let server = DhcpServer::of(Sender { address, is_router }, &machines);
            let found = server
                .as_ref()
                .map(|server| (&*server.name, server.is_adguard));
            assert_eq!(found, expected);
        }
    }
}
