//! gRPC channels to other nodes. A channel connects at its first call, and again after a connection loss.
//!
//! The certificate at the other end must be that of the expected node; otherwise the error names the node that
//! answered. HTTP/2 pings detect dead connections: a peer that lost power sends nothing, and without pings the next
//! call would wait minutes for the TCP timeout.

mod addresses;
mod revocable_stream;

use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::time::Duration;

use hyper_util::rt::TokioIo;
use proto::happy_eyeballs;
use rustls_pki_types::{CertificateDer, ServerName};
use thiserror::Error;
use tokio::io::AsyncBufReadExt;
use tokio::sync::watch;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tonic::Status;
use tonic::transport::{Channel, Endpoint};
use tower::service_fn;

use crate::network::{Io, Network};
use crate::tls_errors::chain;
use crate::{limits, tls_errors};
pub use addresses::Addresses;
use futures::future::ready;
use identity::revocation::Revoked;
use identity::tls::Tls;
use identity::uri_name::Peer;
pub(crate) use revocable_stream::RevocableStream;
use rustls::ClientConfig;

/// Network, certificates and timeouts for new connections. Clones share them.
#[derive(Clone, Debug)]
pub struct Dialer {
    /// Opens the byte streams.
    pub network: Arc<dyn Network>,
    /// The certificates of this node. Each connection uses the ones that are current when it begins.
    pub tls: watch::Receiver<Arc<Tls>>,
    /// Timeouts and ping intervals.
    pub timing: Timing,
}

/// Timeouts and ping intervals of a connection.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Timing {
    /// Timeout of name lookup, TCP, TLS and the server's first bytes together.
    pub connect: Duration,
    /// Interval of HTTP/2 pings on channels that send them only during calls.
    pub ping: Duration,
    /// Interval of HTTP/2 pings on channels that always send them. Each ping wakes two nodes.
    pub idle_ping: Duration,
    /// How long the answer to a ping may take before the connection is closed.
    pub pong: Duration,
}

/// When a channel sends pings.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Pings {
    /// Always, so that a call finds a working connection.
    Always,
    /// Only during calls: a call on a dead connection fails after one ping interval and its timeout. For rarely used
    /// channels, whose pings would wake two nodes for nothing.
    WhileUsed,
}

impl Default for Timing {
    fn default() -> Self {
        Self::for_heartbeat(Duration::ZERO)
    }
}

impl Timing {
    /// The times for a node with this heartbeat interval. A leader sends a heartbeat after two intervals at the latest, so a
    /// connection that carries them needs no pings.
    pub fn for_heartbeat(heartbeat: Duration) -> Self {
        let ping = heartbeat.saturating_mul(3).max(Duration::from_secs(1));
        Self {
            connect: Duration::from_secs(1),
            ping,
            idle_ping: ping.saturating_mul(5),
            pong: ping,
        }
    }
}

impl Dialer {
    /// Connects to `address`, `HOST:PORT`, where `peer` must answer, and waits for its first bytes. In TLS 1.3 the
    /// client's handshake completes before the server has verified the client's certificate. An HTTP/2 server sends
    /// first (RFC 9113, 3.4), so its first bytes show that it accepted us, and a TLS alert in their place shows why
    /// not. The bytes stay in the stream.
    ///
    /// # Errors
    /// [`ConnectError`]; no request has been sent.
    pub async fn connect(&self, address: &str, peer: Peer) -> Result<TlsStream<Io>, ConnectError> {
        let unreachable = |cause| ConnectError::Unreachable {
            peer,
            address: address.to_owned(),
            cause,
        };
        let handshake_failed = |cause: io::Error| ConnectError::Handshake {
            peer,
            address: address.to_owned(),
            reason: tls_errors::explain(&cause),
            is_revoked: tls_errors::is_revocation(&cause),
        };
        let attempt = async {
            let io = self.network.connect(address).await.map_err(unreachable)?;
            let config = self.tls.borrow().client(peer);
            let connecting = TlsConnector::from(config).connect(server_name(), io);
            let mut stream = connecting.await.map_err(handshake_failed)?;
            if stream
                .fill_buf()
                .await
                .map_err(handshake_failed)?
                .is_empty()
            {
                return Err(handshake_failed(io::Error::other(
                    "it closed the connection without sending data",
                )));
            }
            Ok(stream)
        };
        let limit = self.timing.connect;
        timeout(limit, attempt).await.unwrap_or_else(|_| {
            Err(ConnectError::Timeout {
                peer,
                address: address.to_owned(),
                limit,
            })
        })
    }

    /// Completes when the certificate of the node at the other end is revoked.
    fn revoked(&self, stream: &TlsStream<Io>) -> Revoked {
        let (_, session) = stream.get_ref();
        self.tls.borrow().revoked(session.peer_certificates())
    }

    /// Connects to `peer` at the first of its addresses where it answers.
    ///
    /// # Errors
    /// As [`Dialer::connect`], for the last address that failed.
    async fn connect_to_any(
        &self,
        addresses: &Addresses,
        peer: Peer,
    ) -> Result<TlsStream<Io>, ConnectError> {
        let attempts = addresses.in_order().into_iter().map(|address| {
            let dialer = self.clone();
            async move {
                let stream = dialer.connect(&address, peer).await?;
                Ok::<_, ConnectError>((address, stream))
            }
        });
        let connected = happy_eyeballs::first(attempts).await;
        let (address, stream) =
            connected.map_err(|error| error.unwrap_or(ConnectError::NoAddress { peer }))?;
        addresses.set_good(&address);
        Ok(stream)
    }
}

/// Creates a channel to `peer`. It connects at the first call, to the first of the `addresses` where the peer answers; a
/// call without a connection fails with a status for which [`never_connected`] is true. `pings` selects when pings are
/// sent.
pub fn channel(dialer: &Dialer, addresses: &Arc<Addresses>, peer: Peer, pings: Pings) -> Channel {
    lazy_channel(endpoint(dialer, pings), dialer, addresses, peer)
}

/// Like [`channel`], for responses that a client may leave unread: the flow-control windows are such that one unread
/// response does not block the others on the connection.
pub(crate) fn shared_channel(dialer: &Dialer, addresses: &Arc<Addresses>, peer: Peer) -> Channel {
    let endpoint = endpoint(dialer, Pings::WhileUsed)
        .initial_stream_window_size(limits::SHARED_WINDOW_BYTES)
        .initial_connection_window_size(limits::SHARED_WINDOW_BYTES * limits::CALLS_PER_CONNECTION);
    lazy_channel(endpoint, dialer, addresses, peer)
}

fn endpoint(dialer: &Dialer, pings: Pings) -> Endpoint {
    let Timing {
        ping,
        idle_ping,
        pong,
        ..
    } = dialer.timing;
    let interval = match pings {
        Pings::Always => idle_ping,
        Pings::WhileUsed => ping,
    };
    Endpoint::from_static(AUTHORITY)
        .http2_keep_alive_interval(interval)
        .keep_alive_timeout(pong)
        .keep_alive_while_idle(pings == Pings::Always)
}

fn lazy_channel(
    endpoint: Endpoint,
    dialer: &Dialer,
    addresses: &Arc<Addresses>,
    peer: Peer,
) -> Channel {
    let (dialer, addresses) = (dialer.clone(), Arc::clone(addresses));
    let connector = service_fn(move |_| {
        let (dialer, addresses) = (dialer.clone(), Arc::clone(&addresses));
        async move {
            let stream = dialer.connect_to_any(&addresses, peer).await?;
            // A node whose certificate is revoked gets nothing more from this one.
            let revoked = dialer.revoked(&stream);
            Ok::<_, ConnectError>(TokioIo::new(RevocableStream::new(stream, revoked)))
        }
    });
    endpoint.connect_with_connector_lazy(connector)
}

/// Whether a call failed because there was no connection, so that it had no effect on the peer.
pub fn never_connected(status: &Status) -> bool {
    chain(status)
        .into_iter()
        .any(|error| error.is::<ConnectError>())
}

/// Whether a call failed because nothing listens at the address of the peer, or a firewall says so.
pub(crate) fn is_refused(status: &Status) -> bool {
    let mut causes = chain(status).into_iter();
    matches!(
        causes.find_map(|cause| cause.downcast_ref()),
        Some(ConnectError::Unreachable { cause, .. }) if cause.kind() == io::ErrorKind::ConnectionRefused
    )
}

/// Whether a call failed because the peer refuses the certificate of this node as revoked.
pub(crate) fn is_revoked(status: &Status) -> bool {
    let causes = chain(status).into_iter();
    let mut causes = causes.filter_map(|cause| cause.downcast_ref::<ConnectError>());
    causes.any(|cause| match cause {
        ConnectError::Handshake { is_revoked, .. } => *is_revoked,
        _ => false,
    })
}

/// A connection to a node cannot be established.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum ConnectError {
    /// No address is known.
    #[error("the address of {peer} is unknown")]
    NoAddress { peer: Peer },
    /// The address does not answer.
    #[error("cannot reach {peer} at {address}")]
    Unreachable {
        peer: Peer,
        /// Its address, `HOST:PORT`.
        address: String,
        #[source]
        cause: io::Error,
    },
    /// [`Timing::connect`] has passed.
    #[error("cannot reach {peer} at {address} within {limit:?}")]
    Timeout {
        peer: Peer,
        /// Its address, `HOST:PORT`.
        address: String,
        limit: Duration,
    },
    /// Another program or node answered, or the peer rejects our certificate.
    #[error("no TLS connection to {peer} at {address}: {reason}")]
    Handshake {
        peer: Peer,
        /// Its address, `HOST:PORT`.
        address: String,
        /// The explanation from [`tls_errors`], with what to do.
        reason: String,
        /// Whether the peer rejects our certificate as revoked.
        is_revoked: bool,
    },
}

impl ConnectError {
    /// The error with its causes, for a reader who knows which node was called.
    pub(crate) fn without_ids(&self) -> String {
        let line = match self {
            Self::NoAddress { .. } => "the address of the node is unknown".to_owned(),
            Self::Unreachable { address, .. } => format!("cannot reach the node at {address}"),
            Self::Timeout { address, limit, .. } => {
                format!("cannot reach the node at {address} within {limit:?}")
            }
            Self::Handshake {
                address, reason, ..
            } => format!("no TLS connection to the node at {address}: {reason}"),
        };
        hosts::error_chain::with_causes(line, self)
    }
}

/// The authority in requests. It is a placeholder: the connector knows the address.
const AUTHORITY: &str = "http://router-hosts";

/// A placeholder for the server name that rustls requires. It is neither sent nor compared: the verifier compares
/// identities.
fn server_name() -> ServerName<'static> {
    IpAddr::from(Ipv4Addr::UNSPECIFIED).into()
}

/// The join endpoint of whichever node has an address: one that is no member any more.
///
/// The server has shown its certificate. Nothing has checked that, and the server may still refuse ours.
pub struct AnyNode(TlsStream<Io>);

/// Timeout of [`AnyNode::connect`]: name lookup, TCP and TLS together.
const ANY_NODE_TIME: Duration = Duration::from_secs(3);

impl AnyNode {
    /// Connects to `address`, `HOST:PORT`, with a configuration of [`identity::tls::join`].
    ///
    /// # Errors
    /// Nothing answers there in time, or it has no join endpoint.
    pub async fn connect(
        network: &dyn Network,
        address: &str,
        tls: Arc<ClientConfig>,
    ) -> io::Result<Self> {
        let attempt = async {
            let io = network.connect(address).await?;
            TlsConnector::from(tls).connect(server_name(), io).await
        };
        timeout(ANY_NODE_TIME, attempt).await?.map(Self)
    }

    /// The certificates that the server has sent. It has the key of the first one.
    pub fn certificates(&self) -> &[CertificateDer<'static>] {
        self.0.get_ref().1.peer_certificates().unwrap_or_default()
    }

    /// A channel on this connection. It never connects again, so it reaches no other server.
    ///
    /// # Errors
    /// The server has closed the connection.
    pub async fn channel(self) -> Result<Channel, tonic::transport::Error> {
        let mut stream = Some(TokioIo::new(self.0));
        let closed = || io::Error::from(io::ErrorKind::NotConnected);
        let connector = service_fn(move |_| ready(stream.take().ok_or_else(closed)));
        let endpoint = Endpoint::from_static(AUTHORITY);
        endpoint.connect_with_connector(connector).await
    }
}

impl std::fmt::Debug for AnyNode {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("AnyNode").finish_non_exhaustive()
    }
}
