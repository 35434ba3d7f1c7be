//! The settings of a machine that cost devices answers, although no test between the machines shows that.

use findings::faults::vip_machine::{LoopTarget, Narrowness};
use proto::cluster::{NodeStatus, VirtualAddress};
use std::net::SocketAddr;

/// Why `own` answers fewer devices than `other`. The machines test each other only from their own addresses.
pub fn narrowness(own: &VirtualAddress, other: &VirtualAddress) -> Option<Narrowness> {
    let (mine, theirs) = own.reach.zip(other.reach)?;
    let interface = own.interface.clone();
    if mine.prefix_length > theirs.prefix_length {
        return Some(Narrowness::Prefix {
            own: mine.prefix_length,
            other: theirs.prefix_length,
        });
    }
    if own.ipv6 == other.ipv6 && own.own_addresses.len() < other.own_addresses.len() {
        let ipv6 = own.ipv6.clone();
        return Some(Narrowness::NoOwnIpv6 { ipv6, interface });
    }
    let other_serves_routed = theirs.has_default_route && theirs.is_local_only != Some(true);
    if !other_serves_routed {
        return None;
    }
    if !mine.has_default_route {
        return Some(Narrowness::NoDefaultRoute);
    }
    let is_only_local = (mine.is_local_only, theirs.is_local_only) == (Some(true), Some(false));
    is_only_local.then_some(Narrowness::LocalService { interface })
}

/// Where the resolver of `node` forwards, if it gets its own queries back from there.
pub fn forwarding_loop(node: &NodeStatus, nodes: &[NodeStatus]) -> Option<LoopTarget> {
    let mut own = node.vips.iter().flat_map(|it| [&it.address, &it.ipv6]);
    if let Some(ip) = own.find(|ip| upstream_servers(node).contains(ip)) {
        return Some(LoopTarget::OwnAddress(ip.clone()));
    }
    let mut others = nodes.iter().filter(|other| other.id != node.id);
    let partner = others.find(|other| forwards_to(node, other) && forwards_to(other, node))?;
    Some(LoopTarget::Member(partner.name.clone()))
}

fn forwards_to(from: &NodeStatus, to: &NodeStatus) -> bool {
    let address = to.address.parse::<SocketAddr>();
    address.is_ok_and(|it| upstream_servers(from).contains(&it.ip().to_string()))
}

/// The service of a virtual address knows the servers better than the check, because it also sees the command line.
pub(super) fn upstream_servers(node: &NodeStatus) -> &[String] {
    match (node.vips.first(), &node.resolver) {
        (Some(report), _) => &report.upstream_servers,
        (None, Some(check)) => &check.upstream_servers,
        (None, None) => &[],
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proto::cluster::Reach;

    #[test]
    fn only_a_setting_that_costs_devices_is_a_difference() {
        let machine = |(prefix_length, has_default_route, is_local_only)| VirtualAddress {
            reach: Some(Reach {
                prefix_length,
                has_default_route,
                is_local_only,
                lacks_ipv6: false,
            }),
            ..Default::default()
        };
        let (debian, open) = ((24, true, Some(true)), (24, true, Some(false)));
        let interface = String::new();
        for (own, other, expected) in [
            (debian, debian, None),
            (open, debian, None),
            (debian, (24, true, None), None),
            ((24, false, Some(true)), debian, None),
            (
                (25, true, Some(true)),
                debian,
                Some(Narrowness::Prefix { own: 25, other: 24 }),
            ),
            (debian, open, Some(Narrowness::LocalService { interface })),
            (
                (24, false, Some(false)),
                open,
                Some(Narrowness::NoDefaultRoute),
            ),
        ] {
            assert_eq!(
                narrowness(&machine(own), &machine(other)),
                expected,
                "{own:?} {other:?}"
            );
        }
    }
}
