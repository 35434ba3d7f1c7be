//! Finds the web interface and the DNS port of this machine's AdGuard Home among the sockets of its process.
//!
//! The address of a container on a bridge changes, so only its published ports count.

use crate::resolver::Kind;
use crate::resolver::container::Network;
use crate::resolver::find::{Resolver, native_process};
use crate::resolver::listeners;
use publish::container::process::Process;
use resolving::adguard::{Api, ApiError};
use std::net::{Ipv4Addr, SocketAddr};
use std::process::Command;

/// The first candidate that replies as AdGuard Home does. No login is sent.
pub(crate) async fn find() -> Option<SocketAddr> {
    for address in candidates() {
        let mut api = Api::new(&format!("http://{address}"), None).ok()?;
        match api.list().await {
            Ok(_) | Err(ApiError::LoginNeeded) => return Some(address),
            Err(cause) => tracing::info!(%address, %cause, "no web interface of AdGuard Home"),
        }
    }
    None
}

/// The addresses at which this machine reaches its TCP ports, apart from those for DNS.
pub(crate) fn candidates() -> Vec<SocketAddr> {
    let Some(resolver) = Resolver::find(Some(Kind::AdGuard)) else {
        return Vec::new();
    };
    let native = resolver.kind.profile().program.and_then(native_process);
    let Some(process) = native.or_else(|| resolver.processes_by_name().first().copied()) else {
        return Vec::new();
    };
    let mut found = Vec::new();
    for listener in listeners::of(process) {
        if listener.has_udp {
            continue;
        }
        let address = listener.address;
        let port = address.port();
        match resolver.network() {
            // The node's image may not see the files of other processes.
            Network::Shared if listener.is_own.is_none() && USUAL_PORTS.contains(&port) => {
                found.push(address)
            }
            Network::Shared if listener.is_own == Some(true) => found.push(address),
            Network::Shared => {}
            Network::Bridge => found.extend(published(process, port)),
            Network::Apart(ip) => found.push(published(process, port).unwrap_or((ip, port).into())),
        }
    }
    for address in &mut found {
        if address.ip().is_unspecified() {
            address.set_ip(Ipv4Addr::LOCALHOST.into());
        }
    }
    found
}

/// Where the machine has the DNS `port` of an instance in a container. Its IP address is unspecified if it has all.
pub(super) fn published_dns(port: u16) -> Option<SocketAddr> {
    let resolver = Resolver::find(Some(Kind::AdGuard)).filter(Resolver::has_own_network)?;
    published(*resolver.processes_by_name().first()?, port)
}

/// Where the machine has this port of a container. The node's image has no engine to ask, but sees Docker's proxies.
fn published(container: Process, port: u16) -> Option<SocketAddr> {
    if let Some((engine, id)) = container.container()
        && let Ok(output) = Command::new(engine)
            .args(["port", &id, &format!("{port}/tcp")])
            .output()
        && output.status.success()
    {
        return String::from_utf8_lossy(&output.stdout)
            .lines()
            .next()?
            .parse()
            .ok();
    }
    let addresses = crate::resolver::container::addresses(&container.text("net/fib_trie"));
    let proxies = Process::all().ok()?.filter(|process| {
        process.runs("docker-proxy") && process.text("status").contains("\nUid:\t0\t")
    });
    proxies
        .filter_map(|proxy| forwarded(&proxy.text("cmdline")))
        .find(|(_, inside)| {
            addresses
                .iter()
                .any(|ip| *inside == SocketAddr::from((*ip, port)))
        })
        .map(|(outside, _)| outside)
}

/// The outer and the inner TCP address in the arguments of a `docker-proxy`.
fn forwarded(arguments: &str) -> Option<(SocketAddr, SocketAddr)> {
    let value = |flag: &str| {
        arguments
            .split('\0')
            .skip_while(|word| *word != flag)
            .nth(1)
    };
    let address = |ip, port| {
        Some(SocketAddr::new(
            value(ip)?.parse().ok()?,
            value(port)?.parse().ok()?,
        ))
    };
    if value("-proto")? != "tcp" {
        return None;
    }
    Some((
        address("-host-ip", "-host-port")?,
        address("-container-ip", "-container-port")?,
    ))
}

/// The ports that its installer proposes.
const USUAL_PORTS: [u16; 2] = [80, 3000];

#[cfg(test)]
mod tests {
    use super::*;
    use crate::resolver::listeners::tests::{damaged, random_address};
    use test_support::SeededRng;

    #[test]
    fn the_flags_of_a_proxy_are_read_in_any_order_and_all_are_needed() {
        for seed in 0..2000 {
            let mut rng = SeededRng::from(seed);
            let (outside, _) = random_address(&mut rng);
            let (inside, _) = random_address(&mut rng);
            let mut flags = [
                "-proto\0tcp\0".to_owned(),
                format!("-host-ip\0{}\0", outside.ip()),
                format!("-host-port\0{}\0", outside.port()),
                format!("-container-ip\0{}\0", inside.ip()),
                format!("-container-port\0{}\0", inside.port()),
            ];
            for last in 1..flags.len() {
                flags.swap(last, rng.below(last + 1));
            }
            assert_eq!(
                forwarded(&flags.concat()),
                Some((outside, inside)),
                "seed {seed}"
            );

            let incomplete = damaged(&flags[1..].concat(), &mut rng);
            assert_eq!(forwarded(&incomplete), None, "seed {seed}");
        }
    }

    #[test]
    fn a_proxy_for_tcp_names_both_addresses() {
        let arguments = "docker-proxy -proto tcp -host-ip 0.0.0.0 -host-port 8080 -container-ip 172.18.0.2 -container-port 80";
        let arguments = arguments.replace(' ', "\0");
        let (outside, inside) = forwarded(&arguments).unwrap();
        assert_eq!(format!("{outside} {inside}"), "0.0.0.0:8080 172.18.0.2:80");
        assert_eq!(forwarded(&arguments.replace("tcp", "udp")), None);
    }
}
