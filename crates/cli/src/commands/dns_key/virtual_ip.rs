//! Decides whether the client of a key can send its updates to a virtual IP.
//!
//! The address can move to each of its machines, so all of them must accept the updates there.

use reports::status::{DnsPort, NodeStatus, Role, Status, VipState};
use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

/// A virtual IP as a server for updates, by the reports of the nodes that answer.
pub(super) struct VirtualIp {
    pub(super) address: SocketAddr,
    /// The number of its machines.
    pub(super) machines: usize,
    /// Whether it moves when the holder's node fails. That needs two machines with the full rank.
    pub(super) moves: bool,
    /// Its machines that lack a zone, or do not listen at the address.
    pub(super) closed: Vec<String>,
    /// Its machines that have no vote, and so no keys.
    pub(super) learners: Vec<String>,
}

impl VirtualIp {
    /// The best one for updates in `zones`. Of those in several VLANs, it is the nearest to the address of a `voter`.
    pub(super) fn best(
        status: &Status,
        zones: &BTreeSet<String>,
        voter: SocketAddr,
    ) -> Option<Self> {
        let reports = status.nodes.iter().flat_map(|node| &node.vips);
        let addresses = reports.filter_map(|report| report.address.parse::<Ipv4Addr>().ok());
        let all = addresses.map(|ip| Self::at(ip, status, zones, voter.port()));
        all.min_by_key(|vip| {
            let distance = match (vip.address.ip(), voter.ip()) {
                (IpAddr::V4(ip), IpAddr::V4(voter)) => ip.to_bits() ^ voter.to_bits(),
                _ => 0,
            };
            (vip.machines < 2, !vip.accepts_updates(), distance)
        })
    }

    pub(super) const fn accepts_updates(&self) -> bool {
        self.closed.is_empty() && self.learners.is_empty()
    }

    fn at(ip: Ipv4Addr, status: &Status, zones: &BTreeSet<String>, default_port: u16) -> Self {
        let text = ip.to_string();
        let machines = Vec::from_iter(status.nodes.iter().filter_map(|node| {
            let report = node.vips.iter().find(|report| report.address == text)?;
            Some((node, report))
        }));
        let nodes = machines.iter().map(|(node, _)| *node);

        let servers = nodes.clone().filter_map(|node| node.dns.as_ref());
        let port = servers.flat_map(DnsPort::ports_at_all_addresses).min();
        let port = port.unwrap_or(default_port);

        let ready = machines.iter().filter(|(_, report)| {
            matches!(report.state, VipState::Holds | VipState::Standby) && report.has_full_rank()
        });
        let closed = nodes.clone().filter(|node| !serves(node, zones, port));
        let learners = nodes.filter(|node| node.role == Role::Learner);
        Self {
            address: (ip, port).into(),
            machines: machines.len(),
            moves: ready.count() >= 2,
            closed: closed.map(|node| node.name.clone()).collect(),
            learners: learners.map(|node| node.name.clone()).collect(),
        }
    }
}

/// Whether the node serves all `zones` at this port of every address.
fn serves(node: &NodeStatus, zones: &BTreeSet<String>, port: u16) -> bool {
    let Some(dns) = &node.dns else {
        return false;
    };
    let served = dns
        .zones
        .iter()
        .map(|zone| zone.trim_end_matches('.').to_owned());
    zones.is_subset(&served.collect()) && dns.ports_at_all_addresses().any(|open| open == port)
}
