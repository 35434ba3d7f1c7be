//! Finds another device that has a virtual address, with the probe of RFC 5227, which changes no ARP cache.

use nix::net::if_::InterfaceFlags;
use std::io;
use std::net::{Ipv4Addr, UdpSocket};

/// A probe that was sent. Sending and dropping it block for some milliseconds.
pub(super) struct Probe {
    /// A packet socket; this type only lends it its methods.
    socket: UdpSocket,
    address: Ipv4Addr,
    /// Linux answers on each of its interfaces in the LAN.
    own: Vec<[u8; 6]>,
}

impl Probe {
    /// Asks all devices at `interface` for `address`.
    #[cfg(target_os = "linux")]
    pub(super) fn send(interface: &str, address: Ipv4Addr) -> io::Result<Self> {
        use rustix::net::{AddressFamily, SocketFlags, SocketType, eth, socket_with};
        use std::os::fd::AsRawFd as _;
        let links = nix::ifaddrs::getifaddrs()?
            .filter_map(|it| Some((it.interface_name, *it.address?.as_link_addr()?)));
        let links = Vec::from_iter(links);
        let link = links.iter().find(|(name, _)| name == interface);
        let (_, link) = link.ok_or(io::ErrorKind::NotFound)?;
        let flags = SocketFlags::CLOEXEC | SocketFlags::NONBLOCK;
        let socket = socket_with(
            AddressFamily::PACKET,
            SocketType::RAW,
            flags,
            Some(eth::ARP),
        )?;
        nix::sys::socket::bind(socket.as_raw_fd(), link)?;
        let (socket, mac) = (UdpSocket::from(socket), link.addr().unwrap_or_default());
        // The type ARP, and a request for Ethernet and IPv4 (RFC 826).
        let request = b"\x08\x06\0\x01\x08\0\x06\x04\0\x01";
        let ip = address.octets();
        socket.send(&[&[0xff; 6][..], &mac, request, &mac, &[0; 10], &ip].concat())?;
        Ok(Self {
            socket,
            address,
            own: links.iter().filter_map(|(_, it)| it.addr()).collect(),
        })
    }

    #[cfg(not(target_os = "linux"))]
    pub(super) fn send(_: &str, _: Ipv4Addr) -> io::Result<Self> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// The MAC of another device that has used the address since then.
    pub(super) fn owner(self) -> Option<String> {
        let mut frame = [0; 42];
        let frames =
            (0..FRAMES_MAX).map_while(|_| self.socket.recv(&mut frame).ok().map(|_| frame));
        let mut senders = frames
            .filter(|it| it[28..32] == self.address.octets())
            .filter_map(|it| it[22..].first_chunk::<6>().copied());
        let mac = senders.find(|it| !self.own.contains(it))?;
        Some(mac.map(|byte| format!("{byte:02x}")).join(":"))
    }
}

/// Whether ARP is off on an `interface` that needs it. It still hears the holder, but reaches no device.
pub(super) fn is_off(interface: &str) -> bool {
    let off = InterfaceFlags::IFF_BROADCAST | InterfaceFlags::IFF_NOARP;
    let mut all = nix::ifaddrs::getifaddrs().into_iter().flatten();
    all.any(|it| it.interface_name == interface && it.flags.contains(off))
}

const FRAMES_MAX: usize = 1000;
