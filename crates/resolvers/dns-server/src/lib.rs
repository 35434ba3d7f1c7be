//! The DNS port, on nodes with the table `[dns]`.
//!
//! It has a thread with a runtime of its own, and a thread for each UDP socket, so no load on it delays a heartbeat. The
//! crate `dns` makes the answers, from the newest state that this node has applied. An address that cannot be opened is
//! reported and retried, and never stops the node.
//!
//! ```text
//! port ──► udp, tcp ──► dns::answer
//!   │         ├───────► relay                  queries of dnsmasq that no row is about
//!   │         └───────► signed ──► exchange    updates and signed messages
//!   └────► notify                              tells secondaries about a new serial, and checks theirs
//! ```
#![forbid(unsafe_code)]

mod bridges;
mod exchange;
mod keys;
mod notify;
mod own_resolver;
mod own_unbound;
mod port;
mod relay;
mod signed;
mod sockets;
mod tcp;
mod transferred;
mod udp;

use dns::samples::Hosts;
use node_config::config::Config;
use std::net::SocketAddr;

pub use bridges::{Bridges, is_of_engine};
pub use notify::secondaries;
pub use port::{Dnsmasq, Inputs, Port, Reports};
pub use signed::Signed;

/// The address of the resolver on the machine of a node: that of `[resolver]`, or else that of a secondary.
pub fn local_resolver(config: &Config) -> Option<SocketAddr> {
    let mut secondaries = config.dns.iter().flat_map(secondaries);
    let local = || secondaries.find(|one| one.is_local).map(|one| one.address);
    config.resolver.or_else(local)
}

/// How that resolver gets the hosts.
pub fn hosts_path(config: &Config) -> Hosts {
    let is_secondary = |address| {
        config
            .dns
            .iter()
            .any(|dns| dns.servers_file.is_none() && dns.transfer.contains(&address))
    };
    if config.resolver_rewrites().is_some() {
        Hosts::Rewrites
    } else if config.unbound.is_some() {
        Hosts::LocalData
    } else if config.resolver_gets_only_zones || local_resolver(config).is_some_and(is_secondary) {
        Hosts::Zones
    } else {
        Hosts::File
    }
}
