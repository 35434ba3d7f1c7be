//! The lasting faults of a run with alarms, and the problems that follow from them.

use crate::net::Site;
use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr};

pub(crate) const NODES: [Site; 3] = [1, 2, 3];

/// The faults that last.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct World {
    pub(crate) off: BTreeSet<Site>,
    /// Nodes that reach no other node.
    pub(crate) cut: BTreeSet<Site>,
    /// Nodes whose hosts file lacks a change, and cannot be written.
    pub(crate) full: BTreeSet<Site>,
    pub(crate) dead: BTreeSet<Service>,
}

/// The first choice of failover names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Service {
    /// It has many names.
    Proxy = 1,
    Database,
    /// The only address of an autonomous name.
    App,
}

impl Service {
    pub(crate) const ALL: [Self; 3] = [Self::Proxy, Self::Database, Self::App];

    pub(crate) fn address(self) -> IpAddr {
        Ipv4Addr::new(10, 9, 0, self as u8).into()
    }
}

impl World {
    /// The nodes of the majority; empty without one.
    pub(crate) fn majority(&self) -> Vec<Site> {
        let is_connected = |node: &Site| !self.off.contains(node) && !self.cut.contains(node);
        let connected: Vec<_> = NODES.into_iter().filter(is_connected).collect();
        Some(connected)
            .filter(|it| it.len() > NODES.len() / 2)
            .unwrap_or_default()
    }

    /// The running nodes without a majority.
    fn alone(&self) -> Vec<Site> {
        let majority = self.majority();
        let is_alone = |node: &Site| !self.off.contains(node) && !majority.contains(node);
        NODES.into_iter().filter(is_alone).collect()
    }

    pub(crate) fn has(&self, cause: Cause) -> bool {
        match cause {
            Cause::Silent(node) => self.off.contains(&node) || self.cut.contains(&node),
            Cause::Alone(node) => self.alone().contains(&node) || self.majority().is_empty(),
            Cause::Full(node) => self.full.contains(&node),
            Cause::Address(service) | Cause::Name(service) => self.dead.contains(&service),
        }
    }

    /// The nodes that must report the problem.
    pub(crate) fn witnesses(&self, cause: Cause) -> Vec<Site> {
        let majority = self.majority();
        match cause {
            Cause::Alone(node) | Cause::Full(node) if self.off.contains(&node) => Vec::new(),
            Cause::Alone(node) | Cause::Full(node) if !majority.contains(&node) => vec![node],
            Cause::Name(Service::App) if majority.is_empty() => self.alone(),
            _ => majority,
        }
    }
}

/// A problem that must be reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Cause {
    Silent(Site),
    Alone(Site),
    Full(Site),
    Address(Service),
    Name(Service),
}

impl Cause {
    pub(crate) const fn is_service(self) -> bool {
        matches!(self, Self::Address(_) | Self::Name(_))
    }
}
