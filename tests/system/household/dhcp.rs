//! The devices of the hosts, which ask a DHCP server for an offer. They take no lease, whose name would be another answer.

use std::net::{Ipv4Addr, UdpSocket};
use std::time::Duration;

use super::following::LEASE;
use super::model::Model;
use super::network::NO_REPLY;
use super::steps::{HOSTS, Name};

/// What a device without a reservation gets.
pub(crate) const POOL: &str = "from the pool";

/// Lets a router serve the network of the hosts, with a pool of its own. The script `boot` has such lines for the node.
pub(crate) fn settings(gate: usize) -> String {
    let pool = format!("10.0.0.{}", 251 + gate);
    format!("no-ping shared-network=eth0,10.0.0.1 dhcp-range={pool},{pool},255.255.255.0")
}

fn octets(name: Name) -> [u8; 6] {
    let mut numbered = HOSTS.into_iter().chain([LEASE]).zip(1..);
    let (_, number) = numbered.find(|&(other, _)| other == name).unwrap();
    [0, 0, 0x5e, 0, 0x53, number]
}

pub(crate) fn mac(name: Name) -> String {
    octets(name).map(|it| format!("{it:02x}")).join(":")
}

impl Model {
    /// What the device of this host must be offered.
    pub(crate) fn offer(&self, name: Name) -> String {
        let entry = self.data.names.entries.get(name).filter(|it| it.has_mac);
        entry.map_or(POOL.to_owned(), |it| it.address())
    }
}

/// Sends a DHCPDISCOVER (RFC 2131) to one server, and returns the address in its reply.
pub(crate) fn offer(server: &str, name: Name) -> String {
    let mut message = [0; 300];
    // A request from Ethernet, whose reply is a broadcast.
    (message[0], message[1], message[2], message[10]) = (1, 1, 6, 0x80);
    message[28..34].copy_from_slice(&octets(name));
    message[236..244].copy_from_slice(&[99, 130, 83, 99, 53, 1, 1, 255]);
    let socket = UdpSocket::bind("0.0.0.0:68").unwrap();
    socket
        .set_read_timeout(Some(Duration::from_secs(1)))
        .unwrap();
    let sent = socket.send_to(&message, (server, 67));
    if sent.and_then(|_| socket.recv(&mut message)).is_err() {
        return NO_REPLY.to_owned();
    }
    match <[u8; 4]>::try_from(&message[16..20]).unwrap() {
        [10, 0, 0, 251..=254] => POOL.to_owned(),
        address => Ipv4Addr::from(address).to_string(),
    }
}
