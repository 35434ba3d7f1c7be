//! A lease as a claim to its address, whether it has a name or not.

use std::net::Ipv4Addr;
use std::sync::Arc;

use hosts::failover::Site;
use hosts::{Hostname, Mac, Timestamp};

use crate::file::Source;

/// An address that a DHCP server has given to a device.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Grant {
    /// The address of the device.
    pub address: Ipv4Addr,
    /// Its hardware address.
    pub mac: Mac,
    /// The node or the router with the server.
    pub node: Arc<str>,
    /// The site of that.
    pub site: Option<Site>,
    /// The end of the lease.
    pub ends: Option<Timestamp>,
    pub(crate) label: Option<Hostname>,
    /// The kind of the server.
    pub source: Source,
    /// Whether the server runs on OpenWrt.
    pub on_openwrt: bool,
    pub(crate) remembered: bool,
}

impl Grant {
    /// Its end in words.
    pub fn until(&self) -> String {
        until(self.ends)
    }

    /// Says that the device has the address of `host`. dnsmasq names a lease after the host with its address, so such a name
    /// tells nothing.
    pub fn taken_from(&self, host: &Hostname, with_mac: bool) -> String {
        let is_telling = |it: &&Hostname| host.as_str().split('.').next() != Some(it.as_str());
        let label = self.label.iter().find(is_telling).map(ToString::to_string);
        let words = label
            .into_iter()
            .chain(with_mac.then(|| self.mac.to_string()));
        let device = String::from_iter(words.map(|it| format!(", {it}")));
        let (node, address, until) = (&self.node, self.address, self.until());
        format!("{node} has leased {address} to another device{device}, {until}")
    }

    /// Whether it is in the lease file of a dnsmasq.
    pub(crate) const fn is_of_dnsmasq(&self) -> bool {
        matches!(self.source, Source::Dnsmasq | Source::PiHole) && !self.remembered
    }

    /// How to free the address. `file` is the `dhcp-leasefile` of its server.
    pub(crate) fn remedy(&self, file: Option<&str>) -> String {
        let (node, address) = (&self.node, self.address);
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "/._-".contains(c);
        let file = file.filter(|it| it.starts_with('/') && it.chars().all(is_plain));
        let (service, usual) = match self.source {
            _ if self.remembered => return "choose a free address".to_owned(),
            _ if !self.is_of_dnsmasq() => {
                return format!(
                    "end that lease in the DHCP server of {node}, or choose a free address"
                );
            }
            Source::PiHole => ("pihole-FTL", "/etc/pihole/dhcp.leases"),
            _ if self.on_openwrt => ("dnsmasq", "/tmp/dhcp.leases"),
            _ => ("dnsmasq", "/var/lib/misc/dnsmasq.leases"),
        };
        let [stop, start] = ["stop", "start"].map(|verb| match self.on_openwrt {
            true => format!("/etc/init.d/{service} {verb}"),
            false => format!("systemctl {verb} {service}"),
        });
        format!(
            "connect that device again, or choose a free address. If it is gone, run as root on {node}: \
             `{stop}; sed -i '/ {address} /d' {}; {start}`",
            file.unwrap_or(usual)
        )
    }
}

/// The end of a lease in words.
pub fn until(ends: Option<Timestamp>) -> String {
    ends.map_or_else(
        || "with no expiry time".to_owned(),
        |it| format!("until {}", it.short()),
    )
}
