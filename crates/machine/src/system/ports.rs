//! Tests whether a port accepts connections, and waits for those of a node that starts.

use crate::system::{own_node::load, with_node_error};
use reports::failure::{Failure, reasons};
use std::path::Path;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep, timeout};

/// Whether the node accepts connections at the address on which it listens. An unspecified one means this machine.
pub(crate) async fn is_open(listen: &str) -> bool {
    let ipv4 = listen
        .strip_prefix("[::]")
        .map(|port| format!("127.0.0.1{port}"));
    let connecting = TcpStream::connect(ipv4.as_deref().unwrap_or(listen));
    matches!(timeout(CONNECT_TIME, connecting).await, Ok(Ok(_)))
}

/// Waits until a node that was restarted accepts connections at `listen`.
pub(crate) async fn until_started(listen: &str) -> Result<(), Failure> {
    let what = format!("{listen} after its restart");
    until_open(listen, Instant::now() + START_TIME, &what).await
}

/// Waits until the node has opened each address of `[dns]`.
pub(crate) async fn until_dns_port_is_open(config: &Path) -> Result<(), Failure> {
    let deadline = Instant::now() + DNS_PORT_TIME;
    let addresses = load(config)?.dns.into_iter().flat_map(|dns| dns.listen);
    for address in addresses.filter(|address| address.port() != 0) {
        let what = format!("its DNS port {address}");
        until_open(&address.to_string(), deadline, &what).await?;
    }
    Ok(())
}

/// Waits until the node accepts connections at `address`. `what` names that address in the failure.
async fn until_open(address: &str, deadline: Instant, what: &str) -> Result<(), Failure> {
    while !is_open(address).await {
        if Instant::now() >= deadline {
            let message = format!("the node has not opened {what}");
            let failure = Failure::of(reasons::RESOLVER_SETUP, message);
            return Err(with_node_error(failure));
        }
        sleep(PAUSE).await;
    }
    Ok(())
}

/// How long a node may take to open its port: a router loads many hosts first.
const START_TIME: Duration = Duration::from_secs(60);

/// How long it may then take to open its DNS port.
const DNS_PORT_TIME: Duration = Duration::from_secs(10);

/// Timeout of a connection to this machine, and pause between two attempts.
const CONNECT_TIME: Duration = Duration::from_secs(1);
const PAUSE: Duration = Duration::from_millis(100);
