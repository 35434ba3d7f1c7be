//! The lease file for an OpenWrt without a DHCP server, from which its LuCI takes the name of each MAC address (ADR 59).

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;

use hosts::failover::Site;
use hosts::{Address, Hostname, Mac, Projection};

use crate::grant::Grant;

/// The leases and reservations of one site.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Devices {
    /// The file, in the format of dnsmasq. A reservation without a lease has no end.
    pub text: String,
    /// The number of MAC addresses in it.
    pub count: usize,
}

impl Devices {
    /// A device has the name of its reservation, or else that of a host with its address, or else the one that it has sent.
    pub fn of(hosts: &Projection, grants: &[Grant], site: Option<&Site>) -> Self {
        let visible = hosts.visible(site);
        let mut lines = BTreeMap::new();
        let mut reserved_names = BTreeMap::new();
        let mut reserved_addresses = BTreeSet::new();
        for (mac, address, host) in hosts.reservations(site) {
            lines.insert((address, mac), (0, Some(&host.hostname)));
            reserved_names.entry(mac).or_insert(&host.hostname);
            reserved_addresses.insert(address);
        }

        for grant in grants.iter().filter(|grant| grant.site.as_ref() == site) {
            let mut name = reserved_names.get(&grant.mac).copied();
            // The host of a reserved address is another device.
            if name.is_none() && !reserved_addresses.contains(&grant.address) {
                name = visible.reverse(Address::new(grant.address.into()));
            }
            let end = grant.ends.map_or(0, |end| end.as_millis() / 1000);
            let line = (end, name.or(grant.label.as_ref()));
            lines.insert((grant.address, grant.mac), line);
        }
        Self::of_lines(&lines)
    }

    fn of_lines(lines: &BTreeMap<(Ipv4Addr, Mac), (u64, Option<&Hostname>)>) -> Self {
        let mut text = HEADER.to_owned();
        let mut macs = BTreeSet::new();
        for ((address, mac), (end, name)) in lines {
            let name = name.map_or("*", Hostname::first_label);
            text += &format!("{end} {mac} {address} {name} *\n");
            macs.insert(mac);
        }
        Self {
            text,
            count: macs.len(),
        }
    }
}

/// The receiver recognises the file by this line. LuCI skips it. dnsmasq reads five words for each lease, whatever the lines
/// are, so after these two it finds no address: a DHCP server that is switched on later takes none of the leases as its own.
const HEADER: &str = "# router-hosts\n";
