//! Replies of DHCP and DHCPv6, and router advertisements, which any device in the network can send.

use machine::lan::packets::{Announcement, Device};

/// Parses the input as an Ethernet frame.
pub fn run(bytes: &[u8]) {
    let device = Device {
        mac: [2; 6],
        transaction: [1, 2, 3, 4],
    };
    let Some(read) = device.read(bytes) else {
        return;
    };
    let (Announcement::Offer(servers, ..)
    | Announcement::Dhcpv6(servers)
    | Announcement::Router { servers, .. }) = &read;
    assert!(4 * servers.len() < bytes.len());
    for server in servers {
        assert!(!server.is_unspecified());
        assert_eq!(server.is_ipv4(), matches!(read, Announcement::Offer(..)));
    }
    // The padding of a frame is no part of its packet.
    assert_eq!(device.read(&[bytes, &[6; 32]].concat()), Some(read));
}
