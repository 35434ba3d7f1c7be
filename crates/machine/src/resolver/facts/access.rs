//! Finds the address at which the node can ask its resolver as a device does.

use super::System;
use crate::resolver::Kind;
use crate::resolver::container::Network;
use crate::resolver::find::Resolver;
use crate::system::own_node::OwnNode;
use crate::system::ports;
use findings::connection::ResolverKind;
use reports::failure::Failure;
use resolving::lan::DEVICE_PORT;
use resolving::resolver::permitted_address;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use vip::Interfaces;

/// The way from the node to its resolver.
pub(crate) struct Access {
    pub(crate) address: SocketAddr,
    /// Whether that address accepts connections; `None` if no step depends on that.
    pub(crate) is_open: Option<bool>,
    /// The address of another program at port 53, in front of a dnsmasq.
    pub(crate) front: Option<SocketAddr>,
    /// The kind of that program, if the node checks its answers.
    pub(crate) front_kind: Option<ResolverKind>,
    /// For a container with its own network: the address of the node, if the machine has it outside of loopback.
    pub(crate) machine: Option<IpAddr>,
}

impl Access {
    pub(crate) const fn at(address: SocketAddr) -> Self {
        Self {
            address,
            is_open: None,
            front: None,
            front_kind: None,
            machine: None,
        }
    }

    /// Takes the address from the node's configuration, else as `typed`, else from the resolver's settings.
    pub(super) async fn probe(
        node: &OwnNode,
        resolver: &Resolver,
        system: &System,
        typed: Option<SocketAddr>,
    ) -> Result<Self, Failure> {
        if resolver.has_own_network() {
            return Ok(Self::to_container(node, resolver.network(), typed).await);
        }
        let configured = node.config.resolver;
        if let Some(present) = configured
            && typed.is_some_and(|typed| typed != present)
        {
            return Err(Failure::usage(format!(
                "{} names the resolver {present}: correct it there, or omit --address",
                node.path.display()
            )));
        }
        let address = configured.or(typed).or_else(|| resolver.address());
        let mut access = Self::at(address.unwrap_or(LOOPBACK));
        // Devices may reach an AdGuard Home through a proxy at port 53.
        if resolver.kind == Kind::AdGuard
            && configured.or(typed).is_none()
            && is_open(LOOPBACK).await
        {
            access.address = LOOPBACK;
        }

        // Devices ask only port 53. If another program has that port, the node must check the answers of that program.
        if typed.is_none()
            && let Some(own) = resolver.settings.address()
            && own.port() != DEVICE_PORT
        {
            let front = SocketAddr::new(own.ip(), DEVICE_PORT);
            if is_open(front).await {
                access.front = Some(front);
                access.address = configured.unwrap_or(front);
            }
        }
        let is_behind = resolver
            .settings
            .address()
            .is_some_and(|own| own.port() != DEVICE_PORT);
        if is_behind && access.address.port() == DEVICE_PORT {
            // A program that is only stopped keeps its entry.
            let known = running_front().or(node.config.connection.front);
            access.front_kind = known.or(access.front.map(|_| ResolverKind::Other));
        }
        let asked = access
            .front_kind
            .unwrap_or(resolver.kind.profile().config_kind);
        if asked == ResolverKind::AdGuard && typed.is_none() {
            let network = node_config::Environment::real().network;
            access.address = permitted_address(&*network, access.address, node.lan_address()).await;
        }
        if !resolver.kind.is_detected() || !system.idle_hooks.is_empty() {
            access.is_open = Some(is_open(access.address).await);
        }
        Ok(access)
    }

    /// Devices ask the published port. A query to loopback would come from the bridge, and be answered when theirs are not.
    async fn to_container(node: &OwnNode, network: Network, typed: Option<SocketAddr>) -> Self {
        let Some(machine) = node.lan_address().filter(|ip| Interfaces::list().have(*ip)) else {
            return Self::at(LOOPBACK);
        };
        let chosen = typed.or(node
            .config
            .resolver
            .filter(|address| !address.ip().is_loopback()));
        let mut address = chosen.unwrap_or(SocketAddr::new(machine, DEVICE_PORT));

        // The machine has no way to its own macvlan containers, unless the user has made one. A rootless engine publishes ports.
        if let Network::Apart(ip) = network
            && chosen.is_none()
            && is_open((ip, DEVICE_PORT).into()).await
        {
            address = (ip, DEVICE_PORT).into();
        }
        Self {
            is_open: Some(is_open(address).await),
            machine: Some(machine),
            ..Self::at(address)
        }
    }
}

/// The known program that runs here with port 53 in its settings.
fn running_front() -> Option<ResolverKind> {
    let kinds = [Kind::AdGuard, Kind::PiHole, Kind::Unbound].into_iter();
    let mut running = kinds.filter_map(|kind| Resolver::find(Some(kind)));
    let front = running.find(|resolver| {
        resolver
            .address()
            .is_some_and(|address| address.port() == DEVICE_PORT)
    })?;
    Some(front.kind.profile().config_kind)
}

async fn is_open(address: SocketAddr) -> bool {
    ports::is_open(&address.to_string()).await
}

const LOOPBACK: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), DEVICE_PORT);
