//! Advertisements of VRRP, which any device in the network can send.

use vip::vrrp::Advertisement;

/// Parses the input as an IPv4 packet.
pub fn run(bytes: &[u8]) {
    if let Some(read) = Advertisement::parse(bytes) {
        assert!([2, 3].contains(&read.version));
        assert!(8 + 4 * read.addresses.len() <= bytes.len());
    }
}
