//! What the cluster remembers of the files of each machine (ADR 54). A row starts nothing: the files stay authoritative.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::num::NonZeroU8;
use std::sync::Arc;

use super::{Setting, SettingChange};
use crate::digest::CanonicalEncoder;
use crate::failover::Site;
use crate::projection::Projection;

/// The row of the machine of one node. It is *vacant* if that node is no member any more.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Machine {
    /// The id of the node.
    pub node: u64,
    /// The name of the node.
    pub name: String,
    /// The site of the node.
    pub site: Option<Site>,
    /// Whether the node checks a resolver.
    pub checks_resolver: bool,
    /// The virtual addresses, in ascending order.
    pub addresses: Vec<MachineAddress>,
    /// The last upstream servers of its dnsmasq that were outside the cluster. Needs format 16.
    pub upstream: Vec<IpAddr>,
}

/// A virtual address with the options of `vip add`. It has no interface, because interfaces differ between machines.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct MachineAddress {
    pub address: Ipv4Addr,
    /// The id of VRRP.
    pub router_id: NonZeroU8,
    /// Whether the address returns to this machine.
    pub prefer: bool,
    /// A second address that moves with the first.
    pub ipv6: Option<Ipv6Addr>,
    /// Whether the rank ignores the upstream server.
    pub no_upstream_check: bool,
}

/// How the name of the setting begins. The name of a destination has no space.
pub(super) const PREFIX: &str = "machine ";

impl Machine {
    /// Whether the row has nothing that another machine could take over.
    pub const fn is_empty(&self) -> bool {
        self.site.is_none() && !self.checks_resolver && self.addresses.is_empty()
    }

    /// Whether the machine has this virtual address.
    pub fn has(&self, address: Ipv4Addr) -> bool {
        self.addresses.iter().any(|it| it.address == address)
    }

    /// The change that deletes the row.
    pub fn removal(&self) -> SettingChange {
        SettingChange::Remove(self.setting_name())
    }

    pub(super) fn setting_name(&self) -> String {
        format!("{PREFIX}{} (node {})", self.name, self.node)
    }

    /// The name of the machine in the key under which its row is stored; `None` for another key.
    pub fn name_in_key(key: &str) -> Option<&str> {
        let (name, _node) = key.strip_prefix(PREFIX)?.rsplit_once(" (node ")?;
        Some(name)
    }

    pub(super) fn add_to<'c>(&self, encoder: &'c mut CanonicalEncoder) -> &'c mut CanonicalEncoder {
        let Self {
            node,
            name,
            site,
            checks_resolver,
            addresses,
            upstream,
        } = self;
        encoder.number(*node).text(name);
        encoder.text(&Site::text_of(site.as_ref()));
        encoder.byte((*checks_resolver).into());
        encoder.number(addresses.len() as u64);
        for &MachineAddress {
            address,
            router_id,
            prefer,
            ipv6,
            no_upstream_check,
        } in addresses
        {
            encoder
                .number(address.to_bits().into())
                .byte(router_id.get());
            encoder.text(&ipv6.map(|ip| ip.to_string()).unwrap_or_default());
            encoder.byte(prefer.into()).byte(no_upstream_check.into());
        }
        // A row without any has the digest of format 14.
        for server in upstream {
            encoder.byte(16).text(&server.to_string());
        }
        encoder
    }
}

impl Projection {
    /// The rows of all machines, by node id: the oldest first.
    pub fn machines(&self) -> Vec<&Arc<Machine>> {
        let rows = self.trust().settings().filter_map(|setting| match setting {
            Setting::Machine(machine) => Some(machine),
            _ => None,
        });
        let mut rows = Vec::from_iter(rows);
        crate::sort::by_key(&mut rows, |row| row.node);
        rows
    }
}
