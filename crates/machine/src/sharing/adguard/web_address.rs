//! Finds the web interface of this machine's AdGuard Home among the sockets of its process.
//!
//! The address of a container on a bridge changes, so only its published ports count.

use crate::resolver::Kind;
use crate::resolver::container::Network;
use crate::resolver::find::{Resolver, native_process};
use publish::container::process::Process;
use resolving::adguard::{Api, ApiError};
use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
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
    let mut listeners = sockets(
        &(process.text("net/tcp") + &process.text("net/tcp6")),
        TCP_LISTENS,
    );
    let udp = sockets(
        &(process.text("net/udp") + &process.text("net/udp6")),
        UDP_UNCONNECTED,
    );
    listeners.retain(|(tcp, _)| udp.iter().all(|(udp, _)| udp.port() != tcp.port()));

    let mut found = Vec::new();
    let open_files = open_files(process);
    for (address, inode) in listeners {
        let port = address.port();
        match resolver.network() {
            // The node's image may not see the files of other processes.
            Network::Shared if open_files.is_empty() && USUAL_PORTS.contains(&port) => {
                found.push(address)
            }
            Network::Shared if open_files.contains(&format!("socket:[{inode}]")) => {
                found.push(address)
            }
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

/// The local address and the inode of each socket in this state, from a table in /proc/net.
fn sockets(table: &str, wanted_state: &str) -> Vec<(SocketAddr, String)> {
    let mut found = Vec::new();
    for line in table.lines() {
        if let [_, local, _, state, _, _, _, _, _, inode, ..] =
            *Vec::from_iter(line.split_whitespace())
            && state == wanted_state
            && let Some(address) = socket_address(local)
        {
            found.push((address, inode.to_owned()));
        }
    }
    found
}

/// The kernel prints an address as 32-bit words in the byte order of the machine.
fn socket_address(text: &str) -> Option<SocketAddr> {
    let (words, port) = text.split_once(':')?;
    let mut bytes = Vec::new();
    for start in (0..words.len()).step_by(8) {
        bytes.extend(
            u32::from_str_radix(words.get(start..start + 8)?, 16)
                .ok()?
                .to_ne_bytes(),
        );
    }
    let ip = match <[u8; 4]>::try_from(bytes) {
        Ok(ipv4) => IpAddr::from(ipv4),
        Err(bytes) => IpAddr::from(<[u8; 16]>::try_from(bytes).ok()?),
    };
    Some(SocketAddr::new(ip, u16::from_str_radix(port, 16).ok()?))
}

fn open_files(process: Process) -> BTreeSet<String> {
    let entries = process
        .path("fd")
        .read_dir()
        .into_iter()
        .flatten()
        .flatten();
    let targets = entries.filter_map(|entry| entry.path().read_link().ok());
    targets.map(|target| target.display().to_string()).collect()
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

const TCP_LISTENS: &str = "0A";
const UDP_UNCONNECTED: &str = "07";

/// The ports that its installer proposes.
const USUAL_PORTS: [u16; 2] = [80, 3000];

#[cfg(test)]
mod tests {
    use super::*;
    use test_support::SeededRng;

    #[test]
    #[cfg(target_os = "linux")]
    fn a_listener_is_among_the_sockets_of_its_process() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let all = sockets(&Process::own().text("net/tcp"), TCP_LISTENS);
        let (_, inode) = all
            .iter()
            .find(|(address, _)| *address == listener.local_addr().unwrap())
            .unwrap();
        assert!(open_files(Process::own()).contains(&format!("socket:[{inode}]")));
    }

    /// An address, and its text in a table of sockets.
    fn random_address(rng: &mut SeededRng) -> (SocketAddr, String) {
        let bytes: [u8; 16] = std::array::from_fn(|_| u8::try_from(rng.below(256)).unwrap());
        let (words, _) = bytes.as_chunks::<4>();
        let (ip, count) = rng.pick(&[(IpAddr::from(words[0]), 1), (IpAddr::from(bytes), 4)]);
        let port = u16::try_from(rng.below(1 << 16)).unwrap();
        let digits = words
            .iter()
            .take(count)
            .map(|word| format!("{:08X}", u32::from_ne_bytes(*word)));
        (
            (ip, port).into(),
            format!("{}:{port:04X}", String::from_iter(digits)),
        )
    }

    /// The ASCII `text` with other characters in place of a random part.
    fn damaged(text: &str, rng: &mut SeededRng) -> String {
        let start = rng.below(text.len());
        let end = text.len().min(start + rng.below(12));
        let mut text = text.to_owned();
        text.replace_range(
            start..end,
            rng.pick(&["", " ", ":", "\0", "\n", "€", "FFFFFFFF"]),
        );
        text
    }

    #[test]
    fn any_socket_is_read_back_also_after_a_damaged_line() {
        for seed in 0..2000 {
            let mut rng = SeededRng::from(seed);
            let (address, local) = random_address(&mut rng);
            let inode = rng.draw().to_string();
            let line = format!(" 7: {local} 00000000:0000 0A 0:0 00:0 0 101 0 {inode} 2");
            assert_eq!(sockets(&line, UDP_UNCONNECTED), [], "seed {seed}");

            let table = format!("{}\n{line}", damaged(&line, &mut rng));
            assert_eq!(
                sockets(&table, TCP_LISTENS).pop(),
                Some((address, inode)),
                "seed {seed}"
            );
        }
    }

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
