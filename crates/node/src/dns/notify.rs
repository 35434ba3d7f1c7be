//! Tells a secondary that the zones have a new serial (RFC 1996). One that misses it asks at its next refresh.

use crate::config::DnsConfig;
use dns::{UDP_BYTES_MAX, Zone, rcode};
use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;
use tokio::net::UdpSocket;
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

/// The least time between two serials that are announced.
pub(super) const INTERVAL: Duration = Duration::from_millis(100);

/// How often a request is sent.
const ATTEMPTS: u32 = 5;

/// The wait for the first response. Each further one is twice as long.
const WAIT: Duration = Duration::from_millis(500);

/// Notifies the secondary `to` of the present serial, and of each new one.
pub(super) async fn follow(config: &DnsConfig, to: SocketAddr, mut serials: watch::Receiver<u32>) {
    let mut last_problem = None;
    loop {
        let serial = *serials.borrow_and_update();
        let changed = tokio::select! {
            result = announce(config, to, serial) => {
                let problem = result.err().map(|error| error.to_string());
                if let Some(problem) = problem.as_ref().filter(|_| problem != last_problem) {
                    tracing::warn!(secondary = %to, problem, "NOTIFY has failed: the secondary gets changes at its next refresh");
                }
                last_problem = problem;
                serials.changed().await
            }
            changed = serials.changed() => changed,
        };
        if changed.is_err() {
            return;
        }
    }
}

/// Sends a request for each zone until it is answered.
async fn announce(config: &DnsConfig, to: SocketAddr, serial: u32) -> io::Result<()> {
    // Each serial has a new socket, and so a new port: a late response to an earlier one does not arrive.
    let socket = UdpSocket::bind((source(&config.listen, to.ip()), 0)).await?;
    let mut open: BTreeMap<u16, &Zone> = (1..).zip(config.zones.iter()).collect();
    let (mut response, mut result) = ([0; UDP_BYTES_MAX as usize], Ok(()));
    for attempt in 0..ATTEMPTS {
        for (id, zone) in &open {
            socket.send_to(&dns::notify(*id, zone, serial), to).await?;
        }
        let end = Instant::now() + WAIT * 2_u32.pow(attempt);
        while !open.is_empty()
            && let Ok(received) = timeout_at(end, socket.recv_from(&mut response)).await
        {
            let (length, from) = received?;
            let bytes = response.get(..length).filter(|_| from.ip() == to.ip());
            if let Some((id, code)) = bytes.and_then(dns::notified)
                && let Some(zone) = open.remove(&id)
                && code != rcode::NOERROR
            {
                let refusal = format!("response code {code} for the zone {zone}");
                result = Err(io::Error::other(refusal));
            }
        }
        if open.is_empty() {
            return result;
        }
    }
    Err(io::Error::other("no response"))
}

/// The address to send from. A secondary accepts NOTIFY only from its primary, which is an address of `listen`.
fn source(listen: &[SocketAddr], to: IpAddr) -> IpAddr {
    let reaches =
        |ip: &IpAddr| ip.is_ipv4() == to.is_ipv4() && ip.is_loopback() == to.is_loopback();
    let mut usable = listen.iter().map(SocketAddr::ip).filter(reaches);
    match (usable.next(), usable.next(), to) {
        (Some(only), None, _) => only,
        // The route to the secondary decides.
        (.., IpAddr::V4(_)) => Ipv4Addr::UNSPECIFIED.into(),
        (.., IpAddr::V6(_)) => Ipv6Addr::UNSPECIFIED.into(),
    }
}
