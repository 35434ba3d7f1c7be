//! Opens the sockets of an address. Those for dnsmasq outlive a restart of the node, in the root service (ADR 79).

use publish::root::{Client, DnsSockets, Returns};
use std::convert::Infallible;
use std::io;
use std::net::{SocketAddr, TcpListener, UdpSocket};

/// The ports that are tried for port 0: one that is free for UDP may be taken for TCP.
const FREE_PORT_ATTEMPTS: usize = 16;

/// The sockets that `keeper` has for `address`, or else new ones.
pub(super) fn open(address: SocketAddr, keeper: Option<&Client>) -> io::Result<DnsSockets> {
    let kept = keeper.map(Client::take_dns_sockets).transpose();
    // The status reports an absent service.
    let kept =
        kept.inspect_err(|error| tracing::debug!(%error, "cannot take the last DNS sockets"));
    let is_at_address = |kept: &DnsSockets| kept.udp.local_addr().ok() == Some(address);
    let sockets = match kept.ok().flatten().flatten().filter(is_at_address) {
        Some(kept) => kept,
        None => bind(address)?,
    };
    sockets.udp.set_nonblocking(false)?;
    sockets.tcp.set_nonblocking(true)?;
    Ok(sockets)
}

/// Binds UDP and TCP to one port.
fn bind(address: SocketAddr) -> io::Result<DnsSockets> {
    let mut attempts = 1;
    loop {
        let udp = UdpSocket::bind(address)?;
        match TcpListener::bind(udp.local_addr()?) {
            Ok(tcp) => return Ok(DnsSockets { udp, tcp }),
            Err(_) if address.port() == 0 && attempts < FREE_PORT_ATTEMPTS => attempts += 1,
            Err(cause) => return Err(cause),
        }
    }
}

/// Gives the root service copies of the `sockets`, also after each of its restarts. Without one, it only waits.
pub(super) async fn keep(sockets: &DnsSockets, keeper: Option<&Client>) -> Infallible {
    let mut returns = Returns::from_now();
    loop {
        let _in_use = keeper.map(|keeper| {
            keeper.keep_dns_sockets(sockets).inspect_err(|error| {
                tracing::debug!(%error, "queries may fail at the next restart of the node");
            })
        });
        returns.next().await;
    }
}
