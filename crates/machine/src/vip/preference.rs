//! Chooses the machine that gets `--prefer` by default: the one whose resolver the home had before.
//!
//! People edit their names there, and it blocks their ads. The cluster has no record of that, so the resolvers' work tells it.

use findings::connection::ResolverKind;
use proto::cluster::{NodeStatus, StatusResponse};
use std::cmp::Reverse;
use std::net::Ipv4Addr;

/// Whether the node `own_id` should prefer `address`, which it does not have yet. Of equal machines, the first node does.
pub(crate) fn is_due(status: &StatusResponse, own_id: u64, address: Ipv4Addr) -> bool {
    let Some(own) = status.nodes.iter().find(|node| node.id == own_id) else {
        return false;
    };
    let others = status.nodes.iter().filter(|node| node.id != own_id);
    // A silent machine may be the one.
    if others.clone().any(|node| !node.reachable) {
        return false;
    }

    let address = address.to_string();
    let is_better = |other: &NodeStatus| {
        let mut vips = other.vips.iter();
        vips.any(|vip| vip.address == address && vip.prefer)
            || (Work::of(other), Reverse(other.id)) > (Work::of(own), Reverse(own.id))
    };
    Work::of(own) != Work::default() && !others.filter(|node| node.site == own.site).any(is_better)
}

/// What a resolver does apart from the cluster's names. An earlier field outweighs the later ones.
#[derive(Default, PartialEq, Eq, PartialOrd, Ord)]
struct Work {
    blocks_ads: bool,
    serves_dhcp: bool,
    has_entries: bool,
}

impl Work {
    fn of(node: &NodeStatus) -> Self {
        let Some(check) = &node.resolver else {
            return Self::default();
        };
        let machine = diagnosis::wire::machine(node);
        let mut followed = node.following.iter();
        let has_entries = !check.unmigrated_names.is_empty()
            || followed.any(|resolver| resolver.router.is_empty() && resolver.rows > 0);
        let reservations = node.reservations.as_ref();
        Self {
            blocks_ads: machine
                .connection
                .kind
                .is_some_and(ResolverKind::blocks_ads),
            serves_dhcp: reservations.is_some_and(|file| file.dhcp_options.is_some()),
            // Devices do not ask an OpenWrt that serves no DHCP, and the main router may join later.
            has_entries: has_entries && !machine.shell.has_procd,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proto::cluster::{DhcpOptions, ReservationFile, VirtualAddress};

    const VIP: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 53);

    /// The ids of the nodes that would prefer. Each node has these words.
    fn preferring(nodes: &[&str]) -> Vec<u64> {
        let node = |(id, words): (u64, &&str)| {
            let mut node = NodeStatus {
                id,
                reachable: !words.contains("silent"),
                ..NodeStatus::default()
            };
            let check = node.resolver.insert(Default::default());
            if words.contains("entries") {
                check.unmigrated_names.push("nas.lan".to_owned());
            }
            if words.contains("dhcp") {
                node.reservations = Some(ReservationFile {
                    dhcp_options: Some(DhcpOptions::default()),
                    ..ReservationFile::default()
                });
            }
            if words.contains("far") {
                node.site = "far".to_owned();
            }
            node.vips.push(VirtualAddress {
                address: VIP.to_string(),
                prefer: words.contains("prefers"),
                ..VirtualAddress::default()
            });
            node
        };
        let status = StatusResponse {
            nodes: (1..).zip(nodes).map(node).collect(),
            ..StatusResponse::default()
        };
        let ids = status.nodes.iter().map(|node| node.id);
        ids.filter(|id| is_due(&status, *id, VIP)).collect()
    }

    #[test]
    fn the_first_of_the_busiest_resolvers_of_a_site_prefers() {
        assert_eq!(preferring(&["", "entries"]), [2]);
        assert_eq!(preferring(&["entries", "entries"]), [1]);
        assert_eq!(preferring(&["entries", "dhcp"]), [2]);
        assert_eq!(preferring(&["entries", "dhcp far"]), [1, 2]);
    }

    #[test]
    fn no_machine_prefers_without_evidence_or_beside_one_that_does() {
        for nodes in [["", ""], ["silent", "dhcp"], ["prefers", "dhcp"]] {
            assert!(preferring(&nodes).is_empty(), "{nodes:?}");
        }
    }
}
