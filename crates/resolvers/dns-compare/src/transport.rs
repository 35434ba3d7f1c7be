//! Chooses between UDP and TCP by a resolver's reaction to a query for its version.

use std::io;
use std::net::SocketAddr;
use std::pin::pin;

use dns_client::{Probe, ask_over_udp, read_message, write_message};
use futures::future::{Either, select};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

use crate::asker::{FIRST_WAIT, SECOND_WAIT};

/// How a resolver is asked. A truncated reply always leads to TCP.
#[derive(Clone, Copy)]
pub(crate) enum Transport {
    /// For dnsmasq, which drops no query for a limit. It forwards TCP as TCP, which would hide a firewall rule for UDP.
    Udp,
    /// A query that is unanswered after 1 s is repeated over TCP.
    UdpThenTcp,
    /// For AdGuard Home, whose limit for UDP is also that of the devices.
    Tcp,
}

impl Transport {
    /// AdGuard Home drops the query over UDP, and refuses it over TCP.
    pub(crate) async fn choose(server: SocketAddr) -> Self {
        let query = Probe::Version.query();
        let is_dnsmasq = |reply: &[u8]| String::from_utf8_lossy(reply).contains("dnsmasq");
        match timeout(FIRST_WAIT, ask_over_udp(server, None, query)).await {
            Ok(Ok(reply)) if is_dnsmasq(&reply) => Self::Udp,
            Ok(_) => Self::UdpThenTcp,
            Err(_) => match timeout(SECOND_WAIT, over_tcp(server, query)).await {
                Ok(Ok(reply)) if is_dnsmasq(&reply) => Self::Udp,
                Ok(Ok(_)) => Self::Tcp,
                _ => Self::UdpThenTcp,
            },
        }
    }

    /// Returns the reply to `query`. The caller limits the time.
    pub(crate) async fn exchange(self, server: SocketAddr, query: &[u8]) -> io::Result<Vec<u8>> {
        match self {
            Self::Udp => over_udp(server, query).await,
            Self::Tcp => over_tcp(server, query).await,
            Self::UdpThenTcp => {
                let first = pin!(over_udp(server, query));
                let repeated = pin!(async {
                    sleep(SECOND_WAIT / 2).await;
                    over_tcp(server, query).await
                });
                match select(first, repeated).await {
                    Either::Right((Err(_), first)) => first.await,
                    Either::Left((reply, _)) | Either::Right((reply, _)) => reply,
                }
            }
        }
    }
}

async fn over_udp(server: SocketAddr, query: &[u8]) -> io::Result<Vec<u8>> {
    let reply = ask_over_udp(server, None, query).await?;
    if reply
        .get(2)
        .is_some_and(|flags| flags & TRUNCATED_FLAG != 0)
    {
        return over_tcp(server, query).await;
    }
    Ok(reply)
}

async fn over_tcp(server: SocketAddr, query: &[u8]) -> io::Result<Vec<u8>> {
    let mut stream = TcpStream::connect(server).await?;
    write_message(&mut stream, query).await?;
    read_message(&mut stream).await
}

const TRUNCATED_FLAG: u8 = 0b10;
