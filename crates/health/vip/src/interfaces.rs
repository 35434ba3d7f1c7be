//! The interfaces of this machine, and where a virtual address is on them.

use crate::Vip;
use if_addrs::{IfAddr, Ifv4Addr};
use std::fs;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// The addresses of this machine.
#[derive(Debug)]
pub struct Interfaces(Vec<if_addrs::Interface>);

impl Interfaces {
    /// The present ones; none if they cannot be listed.
    pub fn list() -> Self {
        let all = if_addrs::get_if_addrs();
        Self(
            all.inspect_err(
                |error| tracing::debug!(%error, "cannot list the addresses of this machine"),
            )
            .unwrap_or_default(),
        )
    }

    /// Each address with the name of its interface.
    pub fn all(&self) -> impl Iterator<Item = (IpAddr, &str)> {
        self.0.iter().map(|it| (it.ip(), &*it.name))
    }

    /// Whether `ip` is one of them.
    pub fn have(&self, ip: IpAddr) -> bool {
        self.all().any(|(own, _)| own == ip)
    }

    /// The prefix length of the own address `ip`.
    pub fn prefix_length(&self, ip: Ipv4Addr) -> Option<u8> {
        self.0.iter().find_map(|interface| match &interface.addr {
            IfAddr::V4(own) if own.ip == ip => Some(own.prefixlen),
            _ => None,
        })
    }

    /// Whether the interface with this name is up, and has a carrier.
    pub fn is_up(&self, name: &str) -> bool {
        let mut up = self.0.iter().filter(|it| it.is_oper_up());
        up.any(|it| it.name.split(':').next() == Some(name))
    }

    /// The interface whose network has `ip` as the address of a device, with the machine's own address there.
    pub fn lan_of(&self, ip: Ipv4Addr) -> Option<(&str, &Ifv4Addr)> {
        self.lans_of(ip).next()
    }

    pub(crate) fn lans_of(&self, ip: Ipv4Addr) -> impl Iterator<Item = (&str, &Ifv4Addr)> {
        self.0.iter().filter_map(move |it| {
            let IfAddr::V4(own) = &it.addr else {
                return None;
            };
            let (network, device) = (own.ip & own.netmask, ip & !own.netmask);
            let is_inside =
                ip & own.netmask == network && !device.is_unspecified() && device != !own.netmask;
            // An alias such as eth0:1 is no interface.
            let name = it.name.split(':').next().unwrap_or_default();
            (is_inside && own.ip != ip && !ip.is_loopback()).then_some((name, own))
        })
    }

    /// Whether `ip` is here as a virtual address: without a network of its own, beside another address in its network.
    pub fn is_virtual(&self, ip: IpAddr) -> bool {
        let is_it =
            |own: &Ifv4Addr| own.ip == ip && own.prefixlen == 32 && self.lan_of(own.ip).is_some();
        self.0
            .iter()
            .any(|it| matches!(&it.addr, IfAddr::V4(own) if is_it(own)))
    }
}

impl Vip {
    /// The interface that is now in the network of the address, with the machine's own address there.
    pub fn lan<'a>(&self, interfaces: &'a Interfaces) -> Option<(&'a str, Ipv4Addr)> {
        let all = interfaces.lans_of(self.address);
        let (name, own) = all.min_by_key(|(name, _)| *name != self.interface)?;
        Some((name, own.ip))
    }

    /// The machine's own address in the network of the second address. Without one, it cannot ask that address.
    pub fn own_ipv6(&self, interfaces: &Interfaces) -> Option<Ipv6Addr> {
        let second = self.ipv6.filter(|ip| !ip.is_unicast_link_local())?;
        let (name, _) = self.lan(interfaces)?;
        interfaces.0.iter().find_map(|it| match &it.addr {
            IfAddr::V6(own) if it.name == name && own.ip != second => {
                (own.ip & own.netmask == second & own.netmask).then_some(own.ip)
            }
            _ => None,
        })
    }

    /// Whether the address has a second one, which the interface refuses.
    pub fn is_ipv6_off(&self, interfaces: &Interfaces) -> bool {
        self.ipv6
            .and(self.lan(interfaces))
            .is_some_and(|(name, _)| {
                let setting =
                    fs::read_to_string(format!("/proc/sys/net/ipv6/conf/{name}/disable_ipv6"));
                !setting.is_ok_and(|it| it.trim() == "0")
            })
    }

    /// The second address, if this machine has only the first. The list of interfaces may omit link-local addresses.
    pub fn missing_ipv6(&self, interfaces: &Interfaces) -> Option<Ipv6Addr> {
        let second = self.ipv6.filter(|ip| !ip.is_unicast_link_local())?;
        (interfaces.have(self.address.into()) && !interfaces.have(second.into())).then_some(second)
    }
}
