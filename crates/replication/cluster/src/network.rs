//! Byte streams and datagrams to other machines, behind a trait that simulations replace.
//!
//! TLS and gRPC are added by `connect` and `accept`.

mod dns;

use std::net::SocketAddr;
use std::time::Duration;
use std::{fmt, io};

use futures::future::BoxFuture;
use proto::happy_eyeballs::connect;
use rustix::io::Errno;
use rustix::net::sockopt::set_socket_send_buffer_size;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpListener;
use tokio::time::sleep;
use tracing::debug;

use crate::limits;
use dns::DnsCache;

/// A connected stream of bytes.
pub type Io = Box<dyn IoStream>;

/// The operations of an [`Io`]. Implemented for every type that has them.
pub trait IoStream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> IoStream for T {}

/// Opens connections and listens for them.
pub trait Network: fmt::Debug + Send + Sync + 'static {
    /// Connects to `address`, `HOST:PORT`. Each call looks up the name, so changed records apply; if the lookup fails
    /// or is slow, the last successful result is used. There is no timeout: the caller sets one.
    ///
    /// # Errors
    /// The name is unknown, or none of its addresses answers.
    fn connect<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<Io>>;

    /// The addresses that [`Self::connect`] would try. By default only an IP address is known.
    ///
    /// # Errors
    /// The name is unknown.
    fn look_up<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<Vec<SocketAddr>>> {
        Box::pin(async move { Ok(vec![address.parse().map_err(io::Error::other)?]) })
    }

    /// Sends one UDP datagram from a new port, and returns the first one that `to` sends back. There is no timeout.
    ///
    /// # Errors
    /// The port is closed or cannot be reached. By default [`io::ErrorKind::Unsupported`]: the network has only streams.
    fn exchange<'a>(
        &'a self,
        _to: SocketAddr,
        _datagram: &'a [u8],
    ) -> BoxFuture<'a, io::Result<Vec<u8>>> {
        Box::pin(async { Err(io::ErrorKind::Unsupported.into()) })
    }

    /// Listens on `address`, `HOST:PORT`. Port 0 selects a free port, which [`Listener::local_addr`] returns.
    ///
    /// # Errors
    /// The address is not one of this machine, is in use or is not permitted.
    fn listen<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Listener>>>;
}

/// A bound address.
pub trait Listener: Send {
    /// Accepts the next connection, and returns its remote address. Dropping the future loses no connection.
    ///
    /// # Errors
    /// This connection failed, or no file descriptors are left. The listener remains usable.
    fn accept(&mut self) -> BoxFuture<'_, io::Result<(Io, SocketAddr)>>;

    /// The address that was bound.
    ///
    /// # Errors
    /// The operating system does not return it.
    fn local_addr(&self) -> io::Result<SocketAddr>;
}

/// The connection that a listener has accepted. After an error, it logs that `what` was not accepted, and returns `None`
/// a second later: there may be no file descriptors left.
pub async fn accepted<T>(result: io::Result<T>, what: &str) -> Option<T> {
    if let Err(error) = &result {
        debug!(%error, "cannot accept {what}");
        sleep(Duration::from_secs(1)).await;
    }
    result.ok()
}

/// TCP of the operating system, with `TCP_NODELAY`, because most messages are small and awaited. Outgoing connections
/// have a small send buffer: on a slow link, urgent messages would otherwise wait for all buffered bytes.
#[derive(Clone, Debug)]
pub struct Tcp {
    dns: DnsCache,
}

impl Tcp {
    /// The network of this machine, with an empty cache of names.
    pub fn new() -> Self {
        Self {
            dns: DnsCache::of_the_system(),
        }
    }
}

impl Default for Tcp {
    fn default() -> Self {
        Self::new()
    }
}

impl Network for Tcp {
    fn connect<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<Io>> {
        Box::pin(async move {
            let found = self.dns.find(address).await?;
            let stream = connect(&found).await?;
            stream.set_nodelay(true)?;
            set_socket_send_buffer_size(&stream, limits::SEND_BUFFER_BYTES)?;
            Ok(Box::new(stream) as Io)
        })
    }

    fn look_up<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<Vec<SocketAddr>>> {
        Box::pin(self.dns.find(address))
    }

    fn exchange<'a>(
        &'a self,
        to: SocketAddr,
        datagram: &'a [u8],
    ) -> BoxFuture<'a, io::Result<Vec<u8>>> {
        Box::pin(dns_client::ask_over_udp(to, None, datagram))
    }

    fn listen<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Listener>>> {
        Box::pin(async move {
            let bound = TcpListener::bind(address).await;
            let listener = match (bound, address.strip_prefix(ANY_ADDRESS)) {
                // The kernel has no IPv6: listen on all IPv4 addresses.
                (Err(error), Some(port)) if has_no_such_addresses(&error) => {
                    TcpListener::bind(format!("0.0.0.0{port}")).await?
                }
                (bound, _) => bound?,
            };
            Ok(Box::new(listener) as Box<dyn Listener>)
        })
    }
}

/// All IPv4 and IPv6 addresses, without the port.
const ANY_ADDRESS: &str = "[::]";

fn has_no_such_addresses(error: &io::Error) -> bool {
    error.raw_os_error() == Some(Errno::AFNOSUPPORT.raw_os_error())
}

impl Listener for TcpListener {
    fn accept(&mut self) -> BoxFuture<'_, io::Result<(Io, SocketAddr)>> {
        Box::pin(async move {
            let (stream, remote) = Self::accept(self).await?;
            if let Err(error) = stream.set_nodelay(true) {
                debug!(%remote, %error, "a connection was closed while it was accepted");
            }
            Ok((Box::new(stream) as Io, remote))
        })
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        Self::local_addr(self)
    }
}

#[cfg(test)]
mod tests {
    use futures::future::try_join;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    #[tokio::test]
    async fn a_connection_transfers_bytes() {
        let tcp = Tcp::new();
        let mut listener = tcp.listen("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let ((mut there, remote), mut here) = try_join(listener.accept(), tcp.connect(&address))
            .await
            .unwrap();
        assert!(remote.ip().is_loopback());
        here.write_all(b"ping").await.unwrap();
        let mut read = [0; 4];
        there.read_exact(&mut read).await.unwrap();
        assert_eq!(&read, b"ping");
    }

    #[tokio::test]
    async fn listening_on_a_used_address_fails() {
        let listener = Tcp::new().listen("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let Err(error) = Tcp::new().listen(&address).await else {
            panic!("{address} was bound twice");
        };
        assert_eq!(error.kind(), io::ErrorKind::AddrInUse);
    }
}
