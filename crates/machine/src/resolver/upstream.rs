//! Finds the upstream servers of the resolver of this machine.

use super::find::Resolver;
use super::settings::upstream_addresses;
use std::net::IpAddr;

/// The upstream servers of a dnsmasq outside of a container; none for another resolver. Blocks on files.
pub(crate) fn of(resolver: Option<&Resolver>) -> Vec<IpAddr> {
    let found = resolver.filter(|it| it.is_own_dnsmasq());
    found.map_or_else(Vec::new, |it| upstream_addresses(&it.settings))
}
