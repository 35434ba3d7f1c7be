//! The order of the lines of one address. Resolvers answer a reverse lookup with the first.

use std::sync::Arc;

use super::Projection;
use crate::host::{Host, HostId};
use crate::value::{Address, Hostname, Timestamp};

/// Whether the name of an address may be looked up. Block lists have thousands of names at the others.
pub(crate) const fn has_reverse_name(address: Address) -> bool {
    let ip = address.ip();
    !ip.is_loopback() && !ip.is_unspecified()
}

/// The host on the first line of an address in the hosts file.
pub(crate) fn first_line(hosts: &Projection, address: Address) -> Option<&Arc<Host>> {
    lines_of(hosts, address).min_by_key(|host| place(hosts, host))
}

/// The enabled hosts of an address.
pub(crate) fn lines_of(hosts: &Projection, address: Address) -> impl Iterator<Item = &Arc<Host>> {
    let of_address = hosts.hosts_between(address, address, None);
    of_address.filter(|host| host.enabled)
}

/// Sorts the lines of an address by age. Hosts that are older than the order of lines come first, sorted by name.
pub(crate) fn place<'a>(
    hosts: &Projection,
    host: &'a Host,
) -> (Option<(Timestamp, HostId)>, &'a Hostname) {
    let level = hosts.position().level;
    let is_ordered = level.is_some_and(|level| host.created >= level.since);
    (
        is_ordered.then_some((host.created, host.id)),
        &host.hostname,
    )
}
