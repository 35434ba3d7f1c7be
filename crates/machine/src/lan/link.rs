//! The interfaces of this machine on which a broadcast reaches a LAN.

use super::packets::Network;
use nix::net::if_::{InterfaceFlags, if_nametoindex};
use nix::sys::socket::SockaddrStorage;
use std::io;
use std::net::{IpAddr, Ipv6Addr, SocketAddr, SocketAddrV6};

/// An Ethernet or Wi-Fi interface, or a bridge.
pub(super) struct Link {
    pub(super) name: String,
    pub(super) index: u32,
    pub(super) mac: [u8; 6],
    /// Each with the own address.
    pub(super) networks: Vec<Network>,
}

impl Link {
    pub(super) fn all() -> io::Result<Vec<Self>> {
        let entries = Vec::from_iter(nix::ifaddrs::getifaddrs()?);
        let mut links = Vec::new();
        for entry in &entries {
            let Some(mac) = entry
                .address
                .and_then(|address| address.as_link_addr()?.addr())
            else {
                continue;
            };
            if !entry
                .flags
                .contains(InterfaceFlags::IFF_BROADCAST | InterfaceFlags::IFF_UP)
            {
                continue;
            }
            let name = &*entry.interface_name;
            // An address may have a label such as eth0:1.
            let networks = entries
                .iter()
                .filter(|other| other.interface_name.split(':').next() == Some(name))
                .filter_map(|other| network(&other.address?, &other.netmask?));
            links.push(Self {
                name: name.to_owned(),
                index: if_nametoindex(name)?,
                mac,
                networks: networks.collect(),
            });
        }
        Ok(links)
    }

    pub(super) fn has(&self, ip: IpAddr) -> bool {
        self.addresses().any(|own| own == ip)
    }

    pub(super) fn ipv4(&self) -> Option<IpAddr> {
        self.addresses().find(IpAddr::is_ipv4)
    }

    pub(super) fn link_local(&self) -> Option<Ipv6Addr> {
        self.addresses().find_map(|address| match address {
            IpAddr::V6(ip) if ip.is_unicast_link_local() => Some(ip),
            _ => None,
        })
    }

    /// A socket address with the scope that a link-local `ip` needs.
    pub(super) fn scoped(&self, ip: IpAddr, port: u16) -> SocketAddr {
        match ip {
            IpAddr::V4(ip) => (ip, port).into(),
            IpAddr::V6(ip) => SocketAddrV6::new(ip, port, 0, self.index).into(),
        }
    }

    fn addresses(&self) -> impl Iterator<Item = IpAddr> {
        self.networks.iter().map(|network| network.address)
    }
}

fn network(address: &SockaddrStorage, mask: &SockaddrStorage) -> Option<Network> {
    if let Some(address) = address.as_sockaddr_in() {
        return Some(Network {
            address: address.ip().into(),
            prefix_length: mask.as_sockaddr_in()?.ip().to_bits().leading_ones(),
        });
    }
    Some(Network {
        address: address.as_sockaddr_in6()?.ip().into(),
        prefix_length: mask.as_sockaddr_in6()?.ip().to_bits().leading_ones(),
    })
}
