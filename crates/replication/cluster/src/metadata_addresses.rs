//! The addresses to which neither probes nor alarms may go.

use hosts::{Address, Network};
use std::net::IpAddr;

/// Whether `ip` is link-local, or the address of a cloud's metadata service.
pub fn is_metadata(ip: IpAddr) -> bool {
    let parse = |text: &&str| text.parse::<Network>().expect("the constants are networks");
    METADATA
        .iter()
        .map(parse)
        .any(|one| one.contains(Address::new(ip)))
}

/// Where clouds give a machine its credentials.
const METADATA: &[&str] = &[
    "169.254.0.0/16",     // link-local, which most clouds use
    "fe80::/10",          // link-local
    "100.100.100.200",    // Alibaba Cloud
    "fd00:100::100:200",  // Alibaba Cloud
    "168.63.129.16",      // Azure
    "192.0.0.192",        // Oracle Cloud
    "fd00:c1::a9fe:a9fe", // Oracle Cloud
    "fd00:ec2::/32",      // AWS
    "fd20:ce::254",       // Google Cloud
    "fd00:42::42",        // Scaleway
    "fd00:a9fe:a9fe::1",  // Linode
];
