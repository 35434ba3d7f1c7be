//! The table `[checks]`: the addresses that a node may probe.

use super::ConfigError;
use super::validate::Check;
use cluster::metadata_addresses::is_metadata;
use hosts::{Address, Network};
use serde::Deserialize;

#[derive(Deserialize, Default)]
#[serde(deny_unknown_fields)]
pub(super) struct ChecksTable {
    allow: Option<Vec<String>>,
}

/// The networks in which a node probes targets. By default these are the private ones.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AllowedNetworks {
    networks: Vec<Network>,
    is_default: bool,
}

impl AllowedNetworks {
    /// Exactly these networks.
    pub const fn new(networks: Vec<Network>) -> Self {
        Self {
            networks,
            is_default: false,
        }
    }

    /// The networks of a node in a test cluster: loopback instead of the default, and `more`.
    #[must_use]
    pub fn for_test_cluster(&self, more: impl IntoIterator<Item = Network>) -> Self {
        let own = match self.is_default {
            true => parsed(LOOPBACK).collect(),
            false => self.networks.clone(),
        };
        Self::new(own.into_iter().chain(more).collect())
    }

    /// Whether `address` may be probed. That of a cloud's metadata service never may.
    pub fn contains(&self, address: Address) -> bool {
        let is_allowed = self.networks.iter().any(|one| one.contains(address));
        is_allowed && !is_metadata(address.ip())
    }
}

impl Default for AllowedNetworks {
    fn default() -> Self {
        Self {
            networks: parsed(PRIVATE).collect(),
            is_default: true,
        }
    }
}

impl Check<'_> {
    pub(super) fn checks(&self, table: ChecksTable) -> Result<AllowedNetworks, ConfigError> {
        let ChecksTable { allow: Some(allow) } = table else {
            return Ok(AllowedNetworks::default());
        };
        let networks = allow.iter().map(|text| text.parse::<Network>());
        match networks.collect() {
            Ok(networks) => Ok(AllowedNetworks::new(networks)),
            Err(cause) => Err(self.invalid("checks.allow", cause.to_string())),
        }
    }
}

pub(super) fn parsed(networks: &[&str]) -> impl Iterator<Item = Network> {
    let parse = |text: &&str| text.parse().expect("the constants below are networks");
    networks.iter().map(parse)
}

/// RFC 1918, RFC 4193, and the shared addresses of RFC 6598, which VPNs use.
pub(super) const PRIVATE: &[&str] = &[
    "10.0.0.0/8",
    "172.16.0.0/12",
    "192.168.0.0/16",
    "100.64.0.0/10",
    "fc00::/7",
];

pub(super) const LOOPBACK: &[&str] = &["127.0.0.0/8", "::1"];

#[cfg(test)]
mod tests {
    use super::*;

    fn allowed_of<'a>(allowed: &AllowedNetworks, addresses: &[&'a str]) -> Vec<&'a str> {
        let is_allowed = |text: &&str| allowed.contains(Address::parse(text).unwrap());
        addresses.iter().copied().filter(is_allowed).collect()
    }

    #[test]
    fn the_default_allows_only_private_addresses() {
        let private = [
            "10.0.0.7",
            "172.31.255.255",
            "192.168.1.1",
            "100.64.0.1",
            "fd12::7",
        ];
        let others = ["127.0.0.1", "::1", "172.32.0.0", "192.0.2.1", "2001:db8::1"];
        let all = [private, others].concat();
        assert_eq!(allowed_of(&AllowedNetworks::default(), &all), private);
    }

    #[test]
    fn a_test_cluster_has_loopback_instead_of_the_default() {
        let all = ["127.0.0.2", "::1", "10.0.0.7", "10.1.0.7", "192.168.1.1"];
        let more = || parsed(&["10.1.0.0/16"]);
        let default = AllowedNetworks::default().for_test_cluster(more());
        assert_eq!(allowed_of(&default, &all), ["127.0.0.2", "::1", "10.1.0.7"]);
        let edited = AllowedNetworks::new(parsed(&["192.168.1.1"]).collect());
        let edited = edited.for_test_cluster(more());
        assert_eq!(allowed_of(&edited, &all), ["10.1.0.7", "192.168.1.1"]);
    }
}
