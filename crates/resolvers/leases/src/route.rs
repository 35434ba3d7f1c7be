//! The default of `networks`, from the routing table of Linux.

use std::net::{IpAddr, Ipv4Addr};

use hosts::Network;
use ipnet::Ipv4Net;

/// The network of a node's address: the narrowest route without a gateway in the text of `/proc/net/route` that has
/// it. For a loopback address, all of IPv4; without such a route, only the address itself.
pub fn default_network(proc_net_route: &str, address: IpAddr) -> Network {
    match address.to_canonical() {
        address if address.is_loopback() => network(Ipv4Addr::UNSPECIFIED.into(), 0),
        IpAddr::V4(address) => {
            let routes = proc_net_route.lines();
            let prefix = routes.filter_map(|line| direct_prefix(line, address)).max();
            network(address.into(), prefix.unwrap_or(32))
        }
        address => network(address, 128),
    }
}

/// The prefix length of a route to the neighbours of `address`.
pub(crate) fn direct_prefix(line: &str, address: Ipv4Addr) -> Option<u8> {
    let fields: Vec<&str> = line.split_ascii_whitespace().collect();
    let field = |place: usize| u32::from_str_radix(fields.get(place)?, 16).ok();
    let printed = [field(1)?, field(2)?, field(7)?];
    // The kernel prints the four bytes of an address as a number of its own machine, which may be a router with the other
    // byte order. A mask begins with its ones.
    let [.., mask] = printed;
    let is_big_endian = mask.leading_ones() == mask.count_ones();
    let [destination, gateway, mask] =
        printed.map(|it| if is_big_endian { it } else { it.swap_bytes() });
    let route = Ipv4Net::with_netmask(destination.into(), mask.into()).ok()?;
    let is_direct = gateway == 0 && route.contains(&address);
    // Wider routes, such as the two halves of the internet, lead into tunnels.
    Some(route.prefix_len()).filter(|prefix| is_direct && (8..32).contains(prefix))
}

pub(crate) fn network(address: IpAddr, prefix: u8) -> Network {
    Network::with_prefix(address, prefix).expect("the prefix is no longer than the address")
}
