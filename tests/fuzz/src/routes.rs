//! The routing table in `/proc/net/route`: the default network always has the node's address, and is never the internet.
//! The list of mounts: a device is in memory only if the list has a file system of that kind.

use std::net::{IpAddr, Ipv4Addr};

use hosts::Address;
use leases::default_network;

/// Finds the network of one address, and the file system of one device.
pub fn run(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    if node_config::config::is_in_memory(&text, "0:25", |_| true) {
        assert!(
            ["tmpfs", "ramfs", "rootfs"]
                .iter()
                .any(|kind| text.contains(kind))
        );
    }
    let address = IpAddr::V4(Ipv4Addr::new(192, 168, 1, 1));
    let network = default_network(&text, address);
    assert!(network.contains(Address::new(address)), "{network}");
    assert!(
        !network.contains(Address::parse("193.0.0.1").unwrap()),
        "{network}"
    );
}
