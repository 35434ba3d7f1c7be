//! Finds free ports for nodes, outside the range of ephemeral ports.
//!
//! A node that restarts must find its port free. The system could assign an ephemeral port to a peer that connects to
//! the node while it is down: that peer would be connected to itself and occupy the port. Ephemeral ports begin at
//! 32768 on Linux and at 49152 elsewhere (RFC 6335).

use std::io;
use std::net::{Ipv4Addr, TcpListener, UdpSocket};
use std::time::Duration;

use tokio::time::{Instant, sleep};

/// There are no suitable ports.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NoPort {
    /// The range exceeds the last port.
    #[error("{count} ports from {base} on exceed 65535")]
    Beyond { base: u16, count: u8 },
    /// A port is in use.
    #[error("port {port} of 127.0.0.1 cannot be used")]
    Taken {
        port: u16,
        #[source]
        cause: io::Error,
    },
    /// All ports in the range are in use.
    #[error("no {count} free ports on 127.0.0.1 between {FIRST} and {LAST}")]
    None { count: u8 },
}

/// Finds `count` free ports. `seed` selects where the search begins, so that clusters started at the same time rarely
/// collide.
pub(crate) fn free(count: u8, seed: u128) -> Result<Vec<u16>, NoPort> {
    let begin =
        u16::try_from(seed % u128::from(LAST - FIRST)).expect("a remainder of a u16") + FIRST;
    // Each listener stays open until the end, so that no port is found twice.
    let mut held = Vec::new();
    for port in (begin..LAST).chain(FIRST..begin) {
        if held.len() == usize::from(count) {
            break;
        }
        // A DNS port needs UDP, too.
        if let Ok(listener) = TcpListener::bind((Ipv4Addr::LOCALHOST, port))
            && UdpSocket::bind((Ipv4Addr::LOCALHOST, port)).is_ok()
        {
            held.push((port, listener));
        }
    }
    if held.len() < usize::from(count) {
        return Err(NoPort::None { count });
    }
    Ok(held.into_iter().map(|(port, _)| port).collect())
}

/// Returns `count` ports from `base` on, after checking that they are free.
pub(crate) fn from(base: u16, count: u8) -> Result<Vec<u16>, NoPort> {
    let ports: Vec<_> = (base..=u16::MAX).take(count.into()).collect();
    if ports.len() < usize::from(count) {
        return Err(NoPort::Beyond { base, count });
    }
    for &port in &ports {
        TcpListener::bind((Ipv4Addr::LOCALHOST, port))
            .map_err(|cause| NoPort::Taken { port, cause })?;
    }
    Ok(ports)
}

/// Waits until these addresses are free, up to [`ENDING`]: nodes of a killed `dev` may still be exiting.
pub(crate) async fn until_free(addresses: &[&str]) {
    let end = Instant::now() + ENDING;
    while Instant::now() < end && addresses.iter().any(|at| TcpListener::bind(at).is_err()) {
        sleep(INTERVAL).await;
    }
}

/// A process that is killed during disk I/O exits only after it.
const ENDING: Duration = Duration::from_secs(5);
const INTERVAL: Duration = Duration::from_millis(20);

/// Above the ports of well-known services.
const FIRST: u16 = 20_000;
const LAST: u16 = 32_000;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn free_ports_are_distinct_and_not_ephemeral() {
        for seed in [0, 1, u128::from(LAST - FIRST) - 1, u128::MAX] {
            let mut ports = free(9, seed).unwrap();
            assert!(
                ports.iter().all(|port| (FIRST..LAST).contains(port)),
                "{ports:?}"
            );
            ports.sort_unstable();
            ports.dedup();
            assert_eq!(ports.len(), 9);
        }
    }

    #[test]
    fn a_port_in_use_is_skipped_or_reported() {
        // Taken when it is found: another test could get a port that is only known to be free.
        let mut ports = FIRST..LAST;
        let taken = ports.find_map(|port| TcpListener::bind((Ipv4Addr::LOCALHOST, port)).ok());
        let taken = taken.unwrap();
        let port = taken.local_addr().unwrap().port();
        let seed = u128::from(port - FIRST);
        assert_ne!(free(1, seed).unwrap(), [port]);
        let error = from(port, 1).unwrap_err();
        assert!(error.to_string().contains(&port.to_string()), "{error}");
    }

    #[tokio::test(start_paused = true)]
    async fn the_wait_for_free_ports_is_bounded() {
        let taken = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let address = taken.local_addr().unwrap().to_string();
        let begun = Instant::now();
        until_free(&[&address]).await;
        assert!(begun.elapsed() >= ENDING);
    }

    #[test]
    fn ports_beyond_65535_are_rejected() {
        assert!(matches!(from(65_534, 3), Err(NoPort::Beyond { .. })));
    }
}
