//! Whether this machine has an address. The service may not list the interfaces, so both tests use a socket that sends nothing.

use std::io::ErrorKind;
use std::net::{IpAddr, Ipv4Addr, UdpSocket};

/// Whether this machine is known not to have `ip`.
pub fn lacks(ip: IpAddr) -> bool {
    UdpSocket::bind((ip, 0)).is_err_and(|error| error.kind() == ErrorKind::AddrNotAvailable)
}

/// The private address that this machine has in place of `old`: the one from which it would call `old`.
pub fn successor(old: IpAddr) -> Option<IpAddr> {
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).ok()?;
    socket.connect((old, DISCARD_PORT)).ok()?;
    let own = socket.local_addr().ok()?.ip();
    matches!(own, IpAddr::V4(ip) if ip.is_private()).then_some(own)
}

const DISCARD_PORT: u16 = 9;
