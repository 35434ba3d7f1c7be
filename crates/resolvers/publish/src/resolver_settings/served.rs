//! Finds the domains in which the private upstream servers of a dnsmasq seem to have names.

use super::{RESOLV_CONF, listed_servers, resolv_text, text};
use dns::local_domain::{Served, is_private_server};
use dns::query::Question;
use dnsmasq::{Settings, resolv_conf};
use hosts::{Hostname, sort};
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::time::Duration;
use tokio::time::timeout;

/// The servers that are asked, one after the other.
const SERVERS_MAX: usize = 4;

/// How long a server in the own network has for its answer.
const ANSWER_TIME: Duration = Duration::from_secs(1);

/// For each private upstream server: the search domains of this machine, and the domain of the server's own name.
/// `own` is the address of the dnsmasq itself.
pub async fn served(settings: &Settings, own: SocketAddr) -> Vec<Served> {
    let servers = Vec::from_iter(settings.servers().chain(listed_servers(settings)));
    served_by(&servers, settings, own).await
}

/// As [`served`], for these upstream servers instead of those in the `settings`.
pub async fn served_by(
    servers: &[SocketAddr],
    settings: &Settings,
    own: SocketAddr,
) -> Vec<Served> {
    let mut servers = sort::set(servers.iter().copied());
    let own_ipv6 = text(Path::new("/proc/net/if_inet6"));
    servers.retain(|one| {
        *one != own && (is_private_server(one.ip()) || is_in_own_prefix(one.ip(), &own_ipv6))
    });
    let all = text(Path::new(RESOLV_CONF)) + "\n" + &resolv_text(settings);
    let searched = resolv_conf(&all, "search").chain(resolv_conf(&all, "domain"));
    let searched: Vec<_> = searched
        .filter_map(|domain| Hostname::parse(domain).ok())
        .collect();
    let mut served = Vec::new();
    for server in servers.into_iter().take(SERVERS_MAX) {
        let names = timeout(ANSWER_TIME, names_of(server)).await.ok().flatten();
        let parent = |name: Hostname| Hostname::parse(name.as_str().split_once('.')?.1).ok();
        let domains = names
            .into_iter()
            .flatten()
            .filter_map(parent)
            .chain(searched.clone());
        served.extend(domains.map(|domain| Served { server, domain }));
    }
    served
}

/// Whether the server shares a /64 with an address in the kernel's `table`, as the global address of the router does.
fn is_in_own_prefix(server: IpAddr, table: &str) -> bool {
    let IpAddr::V6(server) = server else {
        return false;
    };
    let prefix = format!("{:016x}", server.to_bits() >> 64);
    table.lines().any(|line| line.starts_with(&prefix))
}

/// The names that a server has for its own address; `None` if it gives no answer. Over UDP, because many routers accept
/// no TCP.
async fn names_of(server: SocketAddr) -> Option<Vec<Hostname>> {
    let question = Question::names(1, server.ip()).ok()?;
    let reply = dns_client::ask_over_udp(server, None, question.bytes()).await;
    Some(question.reply(&reply.ok()?).ok()?.names)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_global_address_of_the_router_is_no_public_server() {
        let table = "20010db8000100000000000000000012 02 40 00 00 eth0";
        assert!(is_in_own_prefix("2001:db8:1::1".parse().unwrap(), table));
        assert!(!is_in_own_prefix("2001:db8:2::1".parse().unwrap(), table));
    }
}
