//! The routing table in `/proc/net/route`: the default network always has the node's address, and is never the internet.

use std::net::{IpAddr, Ipv4Addr};

use hosts::Address;
use leases::default_network;

/// Finds the network of one address.
pub fn run(bytes: &[u8]) {
    let address = IpAddr::V4(Ipv4Addr::new(192, 168, 1, 1));
    let network = default_network(&String::from_utf8_lossy(bytes), address);
    assert!(network.contains(Address::new(address)), "{network}");
    assert!(
        !network.contains(Address::parse("193.0.0.1").unwrap()),
        "{network}"
    );
}
