//! The rows of routers.

use std::net::SocketAddr;

use hosts::failover::Site;
use hosts::trust::{Router, RouterKind};

use crate::cluster as wire;

/// The settings of a router, without its key, a node and a report.
pub fn router_to_wire(router: &Router) -> wire::Router {
    let login = router.login.as_ref();
    wire::Router {
        name: router.name.clone(),
        address: router_address_to_wire(router.address),
        kind: router.kind.to_string(),
        site: Site::text_of(router.site.as_ref()),
        domains: router.domains.clone(),
        ssh_port: login.map_or(0, |it| it.port.into()),
        user: login.map(|it| it.user.clone()).unwrap_or_default(),
        host_key: login.map(|it| it.host_key.clone()).unwrap_or_default(),
        ..wire::Router::default()
    }
}

impl wire::Router {
    /// Whether it is no resolver.
    pub fn is_access_point(&self) -> bool {
        RouterKind::parse(&self.kind) == Some(RouterKind::AccessPoint)
    }
}

impl wire::StatusResponse {
    /// All rows of `router add`.
    pub fn routers_and_access_points(&self) -> impl Iterator<Item = &wire::Router> {
        self.routers.iter().chain(&self.access_points)
    }
}

/// The IP address, and the port unless it is 53.
pub fn router_address_to_wire(address: SocketAddr) -> String {
    match address.port() {
        DNS_PORT => address.ip().to_string(),
        _ => address.to_string(),
    }
}

/// Reads `IP` or `IP:PORT`, without a zone id.
pub fn router_address(text: &str) -> Option<SocketAddr> {
    let plain = |_| text.parse().map(|ip| SocketAddr::new(ip, DNS_PORT));
    let address: SocketAddr = text.parse().or_else(plain).ok()?;
    let is_usable = address.port() != 0 && !text.contains('%');
    is_usable.then(|| SocketAddr::new(address.ip().to_canonical(), address.port()))
}

/// Whether a text may be the user of a login with SSH.
pub fn is_router_user(text: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    (1..=32).contains(&text.len()) && !text.starts_with('-') && text.bytes().all(is_plain)
}

const DNS_PORT: u16 = 53;
