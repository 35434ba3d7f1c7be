//! Finds the upstream servers of the resolver of this machine.

use super::find::Resolver;
use super::settings::upstream_addresses;
use std::net::IpAddr;

/// The upstream servers of the dnsmasq that runs on this machine; none for another resolver. Blocks on files.
pub(crate) fn present() -> Vec<IpAddr> {
    of(Resolver::find(None).as_ref())
}

/// The same for a resolver that is found already.
pub(crate) fn of(resolver: Option<&Resolver>) -> Vec<IpAddr> {
    let found = resolver.filter(|it| it.is_own_dnsmasq());
    found.map_or_else(Vec::new, |it| upstream_addresses(&it.settings))
}
