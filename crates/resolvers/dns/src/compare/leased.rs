//! The further addresses that a DHCP server may give the name of a device.

use super::{Row, ip};
use crate::zone::View;
use hosts::{Address, Data, Hostname};
use std::net::IpAddr;

/// The device that has a compared name.
pub(super) struct Device<'a> {
    view: &'a View,
    name: &'a Hostname,
    /// The addresses of the name in the cluster.
    addresses: Vec<IpAddr>,
}

impl<'a> Device<'a> {
    pub(super) fn new(view: &'a View, name: &'a Hostname, rows: &[Row]) -> Self {
        let data = rows.iter().flat_map(|row| &row.cluster.data);
        let addresses = data.filter_map(ip).collect();
        Self {
            view,
            name,
            addresses,
        }
    }

    /// Whether a lease of this device explains `data`, which the cluster lacks. Nodes learn IPv6 addresses late, so an IPv4 lease
    /// explains each IPv6 address.
    pub(super) fn explains(&self, data: &Data) -> bool {
        let all = self.view.leases().rows();
        let mut own = all.iter().filter(|lease| self.owns(lease));
        match ip(data) {
            Some(IpAddr::V4(ip)) => own.any(|lease| lease.address == ip),
            Some(IpAddr::V6(ip)) => {
                !ip.is_loopback() && !ip.is_unspecified() && own.next().is_some()
            }
            None => false,
        }
    }

    fn owns(&self, lease: &leases::Row) -> bool {
        let leased = IpAddr::V4(lease.address);
        if self.addresses.contains(&leased) {
            return true;
        }

        let has_name = lease.name == *self.name
            || is_short_for(self.name, &lease.name)
            || is_short_for(&lease.name, self.name);
        if !has_name {
            return false;
        }

        // The lease of a renamed host keeps the old name, which may have gone to another device.
        let address = Address::new(leased);
        self.addresses.is_empty() || !self.view.visible().has_address_in(address, address)
    }
}

fn is_short_for(short: &Hostname, full: &Hostname) -> bool {
    full.as_str().split('.').next() == Some(short.as_str())
}
