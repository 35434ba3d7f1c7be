//! The raw sockets of the probe. They bind no port, so the DHCP client and server of this machine are not disturbed.
//!
//! `UdpSocket` only lends them its methods.

use super::link::Link;
use rustix::net::Protocol;
use std::io;
use std::net::{IpAddr, UdpSocket};

/// Sends the payload of one IP packet on `link`. Unlike a frame, it also reaches a server on this machine.
#[cfg(target_os = "linux")]
pub(super) fn send(
    link: &Link,
    protocol: Protocol,
    from: IpAddr,
    to: IpAddr,
    payload: &[u8],
) -> io::Result<()> {
    use nix::sys::socket::{setsockopt, sockopt};
    use rustix::net::AddressFamily;

    let family = if to.is_ipv4() {
        AddressFamily::INET
    } else {
        AddressFamily::INET6
    };
    let socket = open(family, protocol)?;
    setsockopt(
        &socket,
        sockopt::BindToDevice,
        &std::ffi::OsString::from(&link.name),
    )?;
    rustix::net::bind(&socket, &link.scoped(from, 0))?;
    if to.is_ipv4() {
        socket.set_broadcast(true)?;
    } else {
        // Routers ignore a solicitation with another hop limit.
        setsockopt(&socket, sockopt::Ipv6MulticastHops, &255)?;
    }
    socket.send_to(payload, link.scoped(to, 0)).map(drop)
}

/// A socket that gets all frames of `interface`, also those that this machine sends.
#[cfg(target_os = "linux")]
pub(super) fn listen(interface: &str) -> io::Result<UdpSocket> {
    use rustix::net::{AddressFamily, eth, sockopt};
    use std::os::fd::AsRawFd as _;

    let address = nix::ifaddrs::getifaddrs()?
        .filter(|entry| entry.interface_name == interface)
        .find_map(|entry| entry.address?.as_link_addr().copied())
        .ok_or(io::ErrorKind::NotFound)?;
    let socket = open(AddressFamily::PACKET, eth::ALL)?;
    nix::sys::socket::bind(socket.as_raw_fd(), &address)?;
    // Other traffic must not push the answers out.
    sockopt::set_socket_recv_buffer_size(&socket, 1 << 20)?;
    Ok(socket)
}

#[cfg(target_os = "linux")]
fn open(family: rustix::net::AddressFamily, protocol: Protocol) -> io::Result<UdpSocket> {
    use rustix::net::{SocketFlags, SocketType, socket_with};

    let flags = SocketFlags::CLOEXEC | SocketFlags::NONBLOCK;
    Ok(socket_with(family, SocketType::RAW, flags, Some(protocol))?.into())
}

#[cfg(not(target_os = "linux"))]
pub(super) fn send(_: &Link, _: Protocol, _: IpAddr, _: IpAddr, _: &[u8]) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

#[cfg(not(target_os = "linux"))]
pub(super) fn listen(_: &str) -> io::Result<UdpSocket> {
    Err(io::ErrorKind::Unsupported.into())
}
