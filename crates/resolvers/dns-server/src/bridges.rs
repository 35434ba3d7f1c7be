//! The networks of this machine's containers.
//!
//! Docker and Podman give each network a bridge, and are known by the names of these. The bridge of a LAN, such as `br-lan`,
//! has another name.

use hosts::{Address, Network};
use nix::ifaddrs::getifaddrs;
use std::net::IpAddr;

/// The IPv4 networks on the bridges of container engines.
#[derive(Debug, Default)]
pub struct Bridges(Vec<Network>);

impl Bridges {
    /// The present ones; none if the interfaces cannot be listed.
    pub fn list() -> Self {
        let all =
            getifaddrs().inspect_err(|error| tracing::debug!(%error, "cannot list the interfaces"));
        let bridges = all
            .into_iter()
            .flatten()
            .filter(|it| is_of_engine(&it.interface_name));
        let networks = bridges.filter_map(|it| {
            let (ip, mask) = (
                it.address?.as_sockaddr_in()?.ip(),
                it.netmask?.as_sockaddr_in()?.ip(),
            );
            Network::with_mask(ip.into(), mask.into())
        });
        Self(networks.collect())
    }

    /// Whether `ip` is in one of these networks.
    pub fn have(&self, ip: IpAddr) -> bool {
        self.0
            .iter()
            .any(|network| network.contains(Address::new(ip)))
    }
}

/// Whether Docker or Podman gives its bridges such a name.
pub fn is_of_engine(interface: &str) -> bool {
    let is_id = |id: &str| id.len() == 12 && id.bytes().all(|byte| byte.is_ascii_hexdigit());
    let stem = interface.trim_end_matches(|c: char| c.is_ascii_digit());
    ["docker", "podman", "cni-podman"].contains(&stem)
        || interface.strip_prefix("br-").is_some_and(is_id)
}

#[cfg(test)]
mod tests {
    use super::is_of_engine;

    #[test]
    fn the_bridge_of_a_lan_is_none_of_an_engine() {
        assert!(
            ["docker0", "br-0a1b2c3d4e5f", "podman1", "cni-podman0"]
                .into_iter()
                .all(is_of_engine)
        );
        assert!(
            !["br-lan", "br0", "br-guestnetwork", "eth0", "vmbr0"]
                .into_iter()
                .any(is_of_engine)
        );
    }
}
