//! The zones for the Unbound of this machine. They lack its followed entries, so that a deleted entry ends without the node,
//! too (ADR 79).
//!
//! An entry that is adopted or released changes these zones, but no answer of the cluster. So their serial counts each revision.

use std::net::SocketAddr;

use dns::{Asker, View};
use hosts::Address;
use node_config::config::{Config, DnsConfig};

use super::Port;

/// The secondary that gets local data from this node, unless another one may send its requests from the same address.
pub(super) fn address(node: &Config, config: &DnsConfig) -> Option<SocketAddr> {
    let (Some(unbound), Some(_)) = (node.resolver, &node.unbound) else {
        return None;
    };
    let mut alike = config.transfer.clone();
    alike.retain(|other| other.ip().is_loopback() || other.ip() == unbound.ip());
    (alike == [unbound]).then_some(unbound)
}

impl Port {
    /// Whether a request is unsigned, and has the source address of that Unbound.
    pub(super) fn may_be_own_unbound(&self, source: SocketAddr, asker: Asker) -> bool {
        let is_source = |unbound| self.is_from(unbound, Address::new(source.ip()));
        asker.verified.is_none() && self.own_unbound.is_some_and(is_source)
    }

    /// The part of `view` that this Unbound transfers.
    pub(super) fn zones_for_own_unbound(&self, view: &View) -> View {
        let owner = self.own_resolver.lock().owner();
        match owner {
            Some(owner) => view.clone().for_zones_of(&owner),
            None => view.clone(),
        }
    }
}
