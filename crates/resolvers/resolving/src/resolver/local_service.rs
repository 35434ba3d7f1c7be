//! Explains the silence of a dnsmasq that answers only the network of its container.

use findings::faults::resolver::Difference;
use publish::container::process::Process;
use publish::resolver_settings::ResolverSettings;
use std::net::IpAddr;

/// The cause, if `local-service` makes the resolver `process` ignore the queries to the address `asked`. It reads /proc.
pub(super) fn cause(
    found: &ResolverSettings,
    process: Process,
    asked: IpAddr,
) -> Option<Difference> {
    if !found.settings.is_local_only() || !is_outside(process, asked) {
        return None;
    }
    let remedy = if found.is_pihole {
        "set the variable `FTLCONF_dns_listeningMode` to `ALL` in its compose file (version 5: `DNSMASQ_LISTENING` to `all`), \
         and run `docker compose up -d`"
    } else {
        "remove `local-service` from its settings, and restart the container"
    };
    Some(Difference::by_hand(
        "it answers only the network of its container",
        remedy,
    ))
}

/// Whether the container lacks `address`, so that queries arrive through a published port. False if that is unknown.
fn is_outside(process: Process, address: IpAddr) -> bool {
    let routes = process.text("net/fib_trie");
    if routes.is_empty() || !address.is_ipv4() {
        return false;
    }
    let address = address.to_string();
    routes.split_whitespace().all(|word| word != address)
}
