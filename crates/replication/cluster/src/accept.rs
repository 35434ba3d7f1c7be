//! Accepts TLS connections from nodes and clients, each with a verified identity.
//!
//! Machines that join the cluster have no identity yet. The port has an endpoint for them ([`JoinEndpoint`]), which
//! leads to a service of their own.
//!
//! Handshakes run concurrently, each with a time limit, so a slow client does not delay others. Above the limit of
//! concurrent handshakes the oldest one is aborted. Rejected connections are logged with the reason, at a limited rate.
//! Only the stop token ends the stream: if no file descriptors are left, the listener retries with a backoff.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;
use std::{fmt, io};

use futures::Stream;
use futures::future::{AbortHandle, Abortable, BoxFuture};
use futures::stream::{self, FuturesUnordered, StreamExt as _};
use hosts::{Actor, Sha256};
use rustls::server::Acceptor;
use rustls_pki_types::CertificateDer;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tokio_rustls::LazyConfigAcceptor;
use tokio_rustls::server::TlsStream;
use tokio_util::sync::CancellationToken;
use tonic::transport::server::Connected;
use tracing::debug;

mod connection_counter;
mod join_endpoint;
mod rejected;

pub use join_endpoint::{JoinConnection, JoinEndpoint, KnownMember};

use crate::backoff::Backoff;
use crate::connect::RevocableStream;
use crate::network::{Io, Listener};
use connection_counter::{ConnectionCounter, CounterPermit};
use identity::revocation::{Revocation, Revoked};
use identity::tls::Tls;
use identity::tls::join::JOIN;
use identity::uri_name::{Caller, InvalidIdentity, Principal};
use identity::x509::Certificate;
use rejected::{RejectedConnection, RejectionLog};

/// The identity and address of the other side of a connection. Handlers find it in the extensions of a request.
#[derive(Clone, Debug)]
pub struct Connection {
    /// The identity in the certificate, of this cluster.
    pub caller: Arc<Caller>,
    /// The certificate; `None` for a caller of the JSON API.
    pub certificate: Option<Arc<CertificateDer<'static>>>,
    /// The certificate with its intermediate ones; empty for a caller of the JSON API.
    pub chain: Arc<[CertificateDer<'static>]>,
    /// The hash of the public key in the certificate; `None` for a caller with a password or a token.
    pub key: Option<Sha256>,
    /// The end of the certificate.
    pub valid_until: Option<hosts::Timestamp>,
    /// Whether the cluster has issued the certificate.
    pub is_issued: bool,
    /// The remote address.
    pub remote: SocketAddr,
    /// Tells which identities are revoked, also of clients whose calls a node forwards.
    pub revocation: Arc<dyn Revocation>,
    /// Whether the certificate was revoked since.
    pub revoked_later: RevokedLater,
}

/// A connection after its handshake, with what is known of the other side. It counts as open until it is dropped, and
/// ends a moment after its certificate is revoked.
pub struct Accepted<C = Connection> {
    stream: RevocableStream<TlsStream<Io>>,
    connection: C,
    _permit: Box<dyn Send>,
}

/// Accepts connections until `stop`. Each handshake uses the certificates that `tls` holds when it begins, so a renewed
/// certificate applies to the next connection. Those of new members go to `join_endpoint`; without it, they are
/// refused.
pub fn incoming(
    listener: Box<dyn Listener>,
    tls: watch::Receiver<Arc<Tls>>,
    join_endpoint: Option<JoinEndpoint>,
    stop: CancellationToken,
) -> impl Stream<Item = io::Result<Accepted>> + Send + 'static {
    let accepting = AcceptLoop {
        listener,
        tls,
        join_endpoint,
        stop,
        handshakes: FuturesUnordered::new(),
        running: BTreeMap::new(),
        next: 0,
        limits: ConnectionLimits::default(),
        backoff: AcceptBackoff::default(),
        log: RejectionLog::default(),
    };
    stream::unfold(accepting, |mut accepting| async move {
        let accepted = accepting.next().await?;
        Some((Ok(accepted), accepting))
    })
}

impl<C: Clone + Send + Sync + 'static> Connected for Accepted<C> {
    type ConnectInfo = C;

    fn connect_info(&self) -> C {
        self.connection.clone()
    }
}

/// The state of the accept loop.
struct AcceptLoop {
    listener: Box<dyn Listener>,
    tls: watch::Receiver<Arc<Tls>>,
    join_endpoint: Option<JoinEndpoint>,
    stop: CancellationToken,
    handshakes: FuturesUnordered<Handshake>,
    /// Unfinished handshakes by number, oldest first.
    running: BTreeMap<u64, AbortHandle>,
    next: u64,
    limits: ConnectionLimits,
    backoff: AcceptBackoff,
    log: RejectionLog,
}

/// A running handshake. It returns its number and result.
type Handshake = BoxFuture<'static, (u64, Result<Arrival, RejectedConnection>)>;

/// A connection after its handshake.
enum Arrival {
    /// Of a node or client.
    Member(Accepted),
    /// Of a machine that joins.
    Joining(Accepted<JoinConnection>),
}

impl AcceptLoop {
    /// Returns the next accepted connection, or `None` after the stop.
    async fn next(&mut self) -> Option<Accepted> {
        loop {
            tokio::select! {
                () = self.stop.cancelled() => return None,
                Some((number, ended)) = self.handshakes.next() => {
                    self.running.remove(&number);
                    match ended {
                        Ok(Arrival::Member(accepted)) => return Some(accepted),
                        Ok(Arrival::Joining(accepted)) => {
                            if let Some(join_endpoint) = &self.join_endpoint {
                                join_endpoint.pass(accepted);
                            }
                        }
                        Err(rejection) => self.log.rejected(&rejection),
                    }
                }
                next = accept_next(&mut *self.listener, &self.backoff) => match next {
                    Ok((io, remote)) => {
                        self.backoff = AcceptBackoff::default();
                        self.begin(io, remote);
                    }
                    Err(error) => {
                        self.backoff = self.backoff.doubled();
                        self.log.cannot_accept(&error);
                    }
                },
            }
        }
    }

    fn begin(&mut self, io: Io, mut remote: SocketAddr) {
        // A dual-stack socket reports 10.0.0.7 as ::ffff:10.0.0.7.
        remote.set_ip(remote.ip().to_canonical());
        if self.running.len() >= HANDSHAKES_MAX
            && let Some((_, oldest)) = self.running.pop_first()
        {
            oldest.abort();
        }
        let tls = Arc::clone(&self.tls.borrow());
        let handshake = handshake(
            tls,
            self.join_endpoint.clone(),
            io,
            remote,
            self.limits.clone(),
        );
        let (handle, registration) = AbortHandle::new_pair();
        let number = self.next;
        self.next += 1;
        self.running.insert(number, handle);
        self.handshakes.push(Box::pin(async move {
            let ended = Abortable::new(handshake, registration)
                .await
                .unwrap_or(Err(RejectedConnection::Displaced { remote }));
            (number, ended)
        }));
    }
}

async fn handshake(
    tls: Arc<Tls>,
    join_endpoint: Option<JoinEndpoint>,
    io: Io,
    remote: SocketAddr,
    limits: ConnectionLimits,
) -> Result<Arrival, RejectedConnection> {
    let failed = |cause| RejectedConnection::Handshake { remote, cause };
    let accepted = async {
        let hello = LazyConfigAcceptor::new(Acceptor::default(), io).await;
        let hello = hello.map_err(failed)?;
        let joins = (hello.client_hello().alpn())
            .is_some_and(|mut protocols| protocols.any(|protocol| protocol == JOIN));
        if let Some(join_endpoint) = join_endpoint.filter(|_| joins) {
            return join_endpoint
                .accept(&tls, hello, remote)
                .await
                .map(Arrival::Joining);
        }
        let stream = hello.into_stream(tls.server()).await.map_err(failed)?;
        member(&tls, stream, remote, &limits).map(Arrival::Member)
    };
    let accepted = timeout(HANDSHAKE_TIME_MAX, accepted).await;
    accepted.unwrap_or(Err(RejectedConnection::HandshakeTimeout { remote }))
}

/// Admits a node or client after its handshake.
fn member(
    tls: &Tls,
    stream: TlsStream<Io>,
    remote: SocketAddr,
    limits: &ConnectionLimits,
) -> Result<Accepted, RejectedConnection> {
    let (caller, key, certificate) =
        caller(&stream).map_err(|cause| RejectedConnection::NoIdentity { remote, cause })?;
    let permit = limits
        .admit(&caller)
        .ok_or_else(|| RejectedConnection::TooManyConnections {
            remote,
            caller: caller.clone(),
        })?;
    debug!(%remote, %caller, "connected");
    let chain = stream.get_ref().1.peer_certificates();
    let revoked = tls.revoked(chain);
    let chain = chain.unwrap_or_default().into();
    let revoked_later = RevokedLater::default();
    let closing = revoked_later.closing(&caller.principal, revoked);
    let parsed = Certificate::parse(&certificate).ok();
    Ok(Accepted {
        stream: RevocableStream::new(stream, closing),
        connection: Connection {
            valid_until: parsed.as_ref().map(|parsed| parsed.not_after),
            is_issued: parsed.is_some_and(|parsed| parsed.is_renewable),
            caller: Arc::new(caller),
            certificate: Some(Arc::new(certificate)),
            chain,
            key: Some(key),
            remote,
            revocation: Arc::clone(tls.revocation()),
            revoked_later,
        },
        _permit: Box::new(permit),
    })
}

/// The client certificate, which the handshake has verified, with its identity and the hash of its key.
fn caller(
    stream: &TlsStream<Io>,
) -> Result<(Caller, Sha256, CertificateDer<'static>), InvalidIdentity> {
    let (_, session) = stream.get_ref();
    let Some([own, ..]) = session.peer_certificates() else {
        return Err(InvalidIdentity::Missing);
    };
    let parsed = Certificate::parse(own).map_err(InvalidIdentity::Certificate)?;
    Ok((Caller::of(&parsed)?, parsed.key_hash(), own.clone()))
}

async fn accept_next(
    listener: &mut dyn Listener,
    backoff: &AcceptBackoff,
) -> io::Result<(Io, SocketAddr)> {
    if let Some(until) = backoff.until {
        sleep_until(until).await;
    }
    listener.accept().await
}

/// Limits of open connections. Nodes have a limit of their own, so a program that leaks connections cannot separate the
/// cluster. Each client has a limit too, so it cannot lock out others.
#[derive(Clone, Debug)]
struct ConnectionLimits {
    nodes: Arc<Semaphore>,
    clients: Arc<Semaphore>,
    by_client: ConnectionCounter<Actor>,
}

/// A permit for one connection, returned when dropped.
struct ConnectionPermit {
    _permit: OwnedSemaphorePermit,
    _client: Option<CounterPermit<Actor>>,
}

impl Default for ConnectionLimits {
    fn default() -> Self {
        Self {
            nodes: Arc::new(Semaphore::new(NODE_CONNECTIONS_MAX)),
            clients: Arc::new(Semaphore::new(CLIENT_CONNECTIONS_MAX)),
            by_client: ConnectionCounter::default(),
        }
    }
}

impl ConnectionLimits {
    fn admit(&self, caller: &Caller) -> Option<ConnectionPermit> {
        let (limits, client_permit) = match &caller.principal {
            Principal::Node(_) => (&self.nodes, None),
            Principal::Client(client) => {
                let permit = self.by_client.admit(client, CONNECTIONS_PER_CLIENT)?;
                (&self.clients, Some(permit))
            }
        };
        Some(ConnectionPermit {
            _permit: limits.clone().try_acquire_owned().ok()?,
            _client: client_permit,
        })
    }
}

/// The delay before the next accept after a failure. Without free file descriptors, accept fails immediately until some
/// are closed.
#[derive(Debug, Default)]
struct AcceptBackoff {
    delay: Duration,
    until: Option<Instant>,
}

impl AcceptBackoff {
    fn doubled(&self) -> Self {
        let delay = PAUSES.after(self.delay);
        Self {
            delay,
            until: Some(Instant::now() + delay),
        }
    }
}

/// Maximum duration of a handshake: many times that of the slowest link, and short enough to free the place of a silent
/// client.
const HANDSHAKE_TIME_MAX: Duration = Duration::from_secs(5);

/// Maximum number of concurrent handshakes; it bounds their memory and descriptors. A handshake takes about 10 ms on a
/// slow router, so legitimate clients do not reach it.
const HANDSHAKES_MAX: usize = 64;

/// Maximum number of open connections from nodes: a few channels from each of up to nine nodes, and as many again that
/// restarted nodes left behind and that pings have not detected yet.
const NODE_CONNECTIONS_MAX: usize = 128;

/// Maximum number of open connections from clients, at about 50 KB each: far more than the clients of a site need.
const CLIENT_CONNECTIONS_MAX: usize = 512;

/// Maximum number of open connections of one client: a program that leaks connections blocks only itself. `bench` opens
/// at most 64.
const CONNECTIONS_PER_CLIENT: usize = 128;

/// The pauses after connections that could not be accepted.
const PAUSES: Backoff = Backoff::new(Duration::from_millis(10), Duration::from_secs(1));

impl<C: fmt::Debug> fmt::Debug for Accepted<C> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("Accepted")
            .field("connection", &self.connection)
            .finish_non_exhaustive()
    }
}

impl<C: Unpin> AsyncRead for Accepted<C> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(cx, buf)
    }
}

impl<C: Unpin> AsyncWrite for Accepted<C> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, buf)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

/// Whether the certificate of a connection was revoked after the handshake. Clones share it.
///
/// Such a connection takes no further calls, and is closed a moment later, so that the answers to earlier
/// calls arrive. One of these calls may be the cause: a node also forwards the request to remove itself, and its
/// administrator may have sent it.
#[derive(Clone, Debug, Default)]
pub struct RevokedLater(Arc<AtomicBool>);

/// Time for the last answers to a node. Within this time it also sends a message, and learns from the answer that it
/// was removed.
const NODE_TIME: Duration = Duration::from_secs(10);

/// Time for the last answers to a client.
const CLIENT_TIME: Duration = Duration::from_millis(500);

impl RevokedLater {
    /// Whether the connection takes no further calls.
    pub fn is_set(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }

    /// Completes when the connection of `caller` must be closed. `revoked` completes at the revocation.
    fn closing(&self, caller: &Principal, revoked: Revoked) -> Revoked {
        let time = match caller {
            Principal::Node(_) => NODE_TIME,
            Principal::Client(_) => CLIENT_TIME,
        };
        let Self(is_set) = self.clone();
        Box::pin(async move {
            revoked.await;
            is_set.store(true, Ordering::Relaxed);
            sleep(time).await;
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt as _;
    use std::future::ready;
    use tokio::time::advance;

    #[tokio::test(start_paused = true)]
    async fn a_revoked_connection_takes_no_calls_and_stays_open_for_a_moment() {
        let later = RevokedLater::default();
        let mut closing = later.closing(&Principal::Node(7), Box::pin(ready(())));
        assert!(!later.is_set());
        assert!(closing.as_mut().now_or_never().is_none());
        assert!(later.is_set());
        advance(NODE_TIME).await;
        closing.await;
    }
}
