//! A lease as users see it, with the reason why its name is not used.

use std::fmt;
use std::net::Ipv4Addr;
use std::sync::Arc;

use hosts::{Address, Hostname, Mac, Timestamp};

use crate::file::Source;

/// A lease, or a name of a container.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Row {
    /// Its name, such as `phone.lan`; without the domain if it is forbidden or too long.
    pub name: Hostname,
    /// Its name below its node, such as `phone.attic.lan`, if that resolves.
    pub node_name: Option<Hostname>,
    /// The address of the device.
    pub address: Ipv4Addr,
    /// The node that reports it.
    pub node: Arc<str>,
    /// Whether that node runs OpenWrt.
    pub on_openwrt: bool,
    /// Where that node read it.
    pub source: Source,
    /// The hardware address of the device.
    pub mac: Option<Mac>,
    /// Its end. On other nodes, it follows a renewal within 10 minutes.
    pub ends: Option<Timestamp>,
    /// Whether its file no longer has it, as after a reboot.
    pub remembered: bool,
    /// Why `name` does not resolve to it.
    pub unused: Option<Unused>,
}

impl Row {
    /// Whether its name resolves to its address because of it.
    pub const fn is_used(&self) -> bool {
        self.unused.is_none()
    }

    /// Whether it is a lease whose name resolves to its address, also through a host.
    pub fn is_named_device(&self) -> bool {
        self.source != Source::Container && matches!(self.unused, None | Some(Unused::Kept { .. }))
    }

    /// The text for the column NOTE.
    pub fn note(&self) -> Option<String> {
        match &self.unused {
            // The device has its name or its address from the cluster, so nothing is lost.
            Some(why @ (Unused::Node | Unused::Kept { .. })) => Some(why.to_string()),
            Some(why) => Some(format!("not used: {why}")),
            None => self
                .remembered
                .then(|| "remembered: no longer in the lease file".to_owned()),
        }
    }
}

/// Why the name of a lease is not used.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Unused {
    /// It is the name of a node.
    Node,
    /// Programs configure themselves by this name.
    Forbidden,
    /// With the node and the domain, it is longer than DNS permits.
    TooLong,
    /// The address is not in the `networks` of its node.
    Outside,
    /// Its node is at another site.
    OtherSite,
    /// A host has the same name and address.
    Kept {
        /// Whether the host also has the MAC address of the lease.
        is_reserved: bool,
    },
    /// A host or a CNAME has the name.
    Record {
        /// The first address of the name; `None` for a CNAME.
        address: Option<Address>,
    },
    /// A container has the name.
    Container { node: Arc<str> },
    /// A lease that was renewed later has the name.
    Newer { node: Arc<str>, address: Ipv4Addr },
}

impl fmt::Display for Unused {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Node => out.write_str("named like a node of the cluster"),
            Self::Forbidden => out.write_str("forbidden name"),
            Self::TooLong => out.write_str("the name is too long with its domain"),
            Self::Outside => out.write_str("the address is not in `networks`"),
            Self::OtherSite => out.write_str("its node is at another site"),
            Self::Kept { is_reserved: true } => out.write_str("reserved"),
            Self::Kept { is_reserved: false } => out.write_str("kept as a host"),
            Self::Record {
                address: Some(address),
            } => write!(out, "a host has this name, with {address}"),
            Self::Record { address: None } => out.write_str("a CNAME record has this name"),
            Self::Container { node } => write!(out, "a container on {node} has this name"),
            Self::Newer { node, address } => {
                write!(out, "a newer lease on {node} has this name, with {address}")
            }
        }
    }
}
