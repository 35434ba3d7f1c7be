//! What the rules for names need to know about the resolver that gets the names.

use std::net::Ipv4Addr;

use hosts::{Address, Hostname};

/// The resolver of a node or a router. The defaults are safe for a dnsmasq whose settings are unknown.
pub trait LocalResolver {
    /// The addresses that `name` has because the resolver completes short names.
    fn completed(&self, _name: &Hostname) -> Vec<Address> {
        Vec::new()
    }

    /// Whether it answers the name of its own lease of this address. Otherwise it gets that name like all others.
    fn names_lease(&self, _address: Ipv4Addr) -> bool {
        true
    }

    /// Whether `name` is that of one of its own static leases, and so in no hosts file of the node. dnsmasq answers such a
    /// name only while it has the lease.
    fn has_static_lease(&self, _name: &Hostname) -> bool {
        false
    }

    /// Whether its DHCP server may give this address to any device.
    fn has_in_pool(&self, _address: Ipv4Addr) -> bool {
        true
    }

    /// Whether the first label of `name` can get `address` without an effect on the resolver's own names and reservations.
    /// `leased` is the IPv4 address of the device.
    fn accepts_short_name(&self, _name: &Hostname, _leased: Ipv4Addr, _address: Address) -> bool {
        false
    }
}

/// A resolver of which nothing is known.
pub(crate) struct UnknownResolver;

impl LocalResolver for UnknownResolver {}
