//! Finds another device that has a virtual address, with the probe of RFC 5227, which changes no ARP cache. Also tells
//! the devices which machine has an address.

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
    pub(super) fn send(interface: &str, address: Ipv4Addr) -> io::Result<Self> {
        let link = Link::open(interface)?;
        link.request(link.mac, Ipv4Addr::UNSPECIFIED, address)?;
        Ok(Self {
            socket: link.socket,
            address,
            own: link.all_macs,
        })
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

/// Tells the devices at `interface` that `address` is at the machine with the MAC `holder` (RFC 5227, section 2.3).
pub(super) fn announce(interface: &str, address: Ipv4Addr, holder: &str) -> io::Result<()> {
    let holder = hosts::Mac::parse(holder).map_err(io::Error::other)?;
    Link::open(interface)?.request(holder.octets(), address, address)
}

/// A packet socket for ARP at one interface.
struct Link {
    socket: UdpSocket,
    mac: [u8; 6],
    /// The MACs of all interfaces.
    all_macs: Vec<[u8; 6]>,
}

impl Link {
    #[cfg(target_os = "linux")]
    fn open(interface: &str) -> io::Result<Self> {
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
        Ok(Self {
            socket: socket.into(),
            mac: link.addr().unwrap_or_default(),
            all_macs: links.iter().filter_map(|(_, link)| link.addr()).collect(),
        })
    }

    #[cfg(not(target_os = "linux"))]
    fn open(_: &str) -> io::Result<Self> {
        Err(io::ErrorKind::Unsupported.into())
    }

    /// Asks all devices for `target`, in the name of the sender with this MAC and address.
    fn request(&self, mac: [u8; 6], sender: Ipv4Addr, target: Ipv4Addr) -> io::Result<()> {
        // The type ARP, and a request for Ethernet and IPv4 (RFC 826).
        let request = b"\x08\x06\0\x01\x08\0\x06\x04\0\x01";
        let head = [&[0xff; 6][..], &self.mac, request].concat();
        let body = [&mac[..], &sender.octets(), &[0; 6], &target.octets()].concat();
        self.socket.send(&[head, body].concat()).map(drop)
    }
}

/// Whether ARP is off on an `interface` that needs it. It still hears the holder, but reaches no device.
pub(super) fn is_off(interface: &str) -> bool {
    let off = InterfaceFlags::IFF_BROADCAST | InterfaceFlags::IFF_NOARP;
    let mut all = nix::ifaddrs::getifaddrs().into_iter().flatten();
    all.any(|it| it.interface_name == interface && it.flags.contains(off))
}

const FRAMES_MAX: usize = 1000;
