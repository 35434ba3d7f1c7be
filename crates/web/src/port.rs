//! The connections of the port: their limits, TLS, and HTTP/1.1 or HTTP/2.

mod unread;

use crate::App;
use axum::Router;
use futures::StreamExt as _;
use futures::stream::BoxStream;
use hyper::Request;
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto::Builder;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::io::{AsyncBufReadExt as _, AsyncRead, AsyncWrite, BufReader};
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsAcceptor;
use tower::ServiceExt as _;
use unread::Unread;

/// A connected stream of bytes.
pub trait Io: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Io for T {}

/// The other side of a connection, in the extensions of its requests.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Peer {
    pub(crate) remote: SocketAddr,
    pub(crate) has_tls: bool,
}

/// Whether a request of a connection has had valid credentials. Clones share it, and each request has one in its
/// extensions.
#[derive(Clone, Default)]
pub(crate) struct Authenticated(Arc<AtomicBool>);

impl Authenticated {
    /// Lets the connection keep its place.
    pub(crate) fn set(&self) {
        self.0.store(true, Ordering::Relaxed);
    }

    fn is_set(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

/// A connection that has a place.
struct Open {
    remote: SocketAddr,
    authenticated: Authenticated,
    task: AbortHandle,
}

/// The most open connections. One more closes the oldest one without credentials, or else is closed itself.
const CONNECTIONS_MAX: usize = 64;

/// The same for one address, unless it is a proxy. A browser needs one or two.
const PER_ADDRESS_MAX: usize = 16;

/// The most open requests of an HTTP/2 connection.
const STREAMS_MAX: u32 = 32;

/// The most bytes that a connection holds of requests that are not read yet.
const RECEIVED_BYTES_MAX: u32 = 128 * 1024;

/// The most bytes of the headers of a request, and of a response that is not sent yet. Browsers also send the cookies
/// of other ports.
const BUFFER_BYTES_MAX: u32 = 32 * 1024;

/// Time for the TLS handshake, for the headers of a request, and for the answer to a ping.
const PATIENCE: Duration = Duration::from_secs(10);

/// After this time a connection takes no new requests, so idle ones do not keep their places.
const CONNECTION_TIME: Duration = Duration::from_secs(300);

/// Time for open requests when the node stops.
const END_TIME: Duration = Duration::from_secs(2);

/// The first byte of a TLS connection: a handshake record (RFC 8446, section 5.1).
const HANDSHAKE: u8 = 22;

/// Answers connections until the node stops.
pub(crate) async fn serve(
    app: &Arc<App>,
    router: Router,
    mut incoming: BoxStream<'static, (Box<dyn Io>, SocketAddr)>,
) {
    let mut tasks = JoinSet::new();
    let mut open: Vec<Open> = Vec::new();
    while let Some(Some((stream, remote))) = app.closing.run_until_cancelled(incoming.next()).await
    {
        while tasks.try_join_next().is_some() {}
        if !make_room(
            &mut open,
            remote.ip(),
            app.settings.proxy.includes(remote.ip()),
        ) {
            tracing::debug!(%remote, "too many connections to the web UI");
            continue;
        }
        let authenticated = Authenticated::default();
        let served = connection(
            Arc::clone(app),
            router.clone(),
            stream,
            remote,
            authenticated.clone(),
        );
        let task = tasks.spawn(async move {
            if let Err(error) = served.await {
                tracing::debug!(%remote, %error, "a connection to the web UI failed");
            }
        });
        open.push(Open {
            remote,
            authenticated,
            task,
        });
    }
    drop(incoming);
    let ended = async { while tasks.join_next().await.is_some() {} };
    if timeout(END_TIME, ended).await.is_err() {
        tracing::debug!("requests to the web UI did not end in time and are aborted");
    }
}

/// Returns whether a further connection from `ip` has a place among the `open` ones, of which the oldest is first. An
/// address that has its share displaces only its own connections.
fn make_room(open: &mut Vec<Open>, ip: IpAddr, is_proxy: bool) -> bool {
    open.retain(|other| !other.task.is_finished());
    let is_own = |other: &Open| other.remote.ip() == ip;
    let has_its_share =
        !is_proxy && open.iter().filter(|other| is_own(other)).count() >= PER_ADDRESS_MAX;
    if open.len() < CONNECTIONS_MAX && !has_its_share {
        return true;
    }
    let yields = |other: &Open| !other.authenticated.is_set() && (is_own(other) || !has_its_share);
    let Some(oldest) = open.iter().position(yields) else {
        return false;
    };
    let Open { remote, task, .. } = open.remove(oldest);
    tracing::debug!(%remote, "a connection to the web UI without credentials is displaced");
    task.abort();
    true
}

async fn connection(
    app: Arc<App>,
    router: Router,
    stream: Box<dyn Io>,
    remote: SocketAddr,
    authenticated: Authenticated,
) -> io::Result<()> {
    // Browsers open connections in advance, and these must not delay a stop.
    let greeted = timeout(PATIENCE, handshake(&app, stream));
    let Some(greeted) = app.closing.run_until_cancelled(greeted).await else {
        return Ok(());
    };
    let (stream, has_tls) = greeted??;
    let service = service_fn(move |mut request: Request<Incoming>| {
        request.extensions_mut().insert(Peer { remote, has_tls });
        request.extensions_mut().insert(authenticated.clone());
        router.clone().oneshot(request.map(Unread::new))
    });
    let mut http = Builder::new(TokioExecutor::new());
    http.http1()
        .timer(TokioTimer::new())
        .header_read_timeout(PATIENCE)
        .max_buf_size(BUFFER_BYTES_MAX as usize);
    http.http2()
        .timer(TokioTimer::new())
        .keep_alive_interval(2 * PATIENCE)
        .keep_alive_timeout(PATIENCE)
        .max_concurrent_streams(STREAMS_MAX)
        .initial_connection_window_size(RECEIVED_BYTES_MAX)
        .initial_stream_window_size(RECEIVED_BYTES_MAX / 2)
        .max_header_list_size(BUFFER_BYTES_MAX)
        .max_send_buf_size(BUFFER_BYTES_MAX as usize);
    let mut served = pin!(http.serve_connection(TokioIo::new(stream), service));
    tokio::select! {
        ended = &mut served => return ended.map_err(io::Error::other),
        () = sleep(CONNECTION_TIME) => {}
        () = app.closing.cancelled() => {}
    }
    served.as_mut().graceful_shutdown();
    served.await.map_err(io::Error::other)
}

/// Completes the TLS handshake, if the client begins one, and returns whether it has.
async fn handshake(app: &App, stream: Box<dyn Io>) -> io::Result<(Box<dyn Io>, bool)> {
    // Longer reads bypass this buffer.
    let mut stream = BufReader::with_capacity(1, stream);
    if stream.fill_buf().await? != [HANDSHAKE] {
        return Ok((Box::new(stream), false));
    }
    let stream = TlsAcceptor::from(app.node.tls()).accept(stream).await?;
    Ok((Box::new(stream), true))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Default)]
    struct Port {
        open: Vec<Open>,
        tasks: JoinSet<()>,
    }

    impl Port {
        /// Connects from `10.0.0.HOST`, without credentials. Returns whether that gets a place.
        fn connect(&mut self, host: u8) -> bool {
            let remote = SocketAddr::from(([10, 0, 0, host], 1));
            let is_proxy = false;
            let has_place = make_room(&mut self.open, remote.ip(), is_proxy);
            if has_place {
                self.open.push(Open {
                    remote,
                    authenticated: Authenticated::default(),
                    task: self.tasks.spawn(std::future::pending()),
                });
            }
            has_place
        }

        fn has(&self, host: u8) -> bool {
            let ip = IpAddr::from([10, 0, 0, host]);
            self.open.iter().any(|open| open.remote.ip() == ip)
        }
    }

    #[tokio::test]
    async fn a_full_port_closes_the_oldest_connection_without_credentials() {
        let mut port = Port::default();
        port.connect(0);
        port.open[0].authenticated.set();
        assert!((1..=64).all(|host| port.connect(host)));
        let remaining = [0, 1, 2, 64].map(|host| port.has(host));
        assert_eq!(remaining, [true, false, true, true]);

        port.open.iter().for_each(|open| open.authenticated.set());
        assert!(!port.connect(65));
        assert_eq!(port.open.len(), CONNECTIONS_MAX);
    }

    #[tokio::test]
    async fn one_address_displaces_no_other() {
        let mut port = Port::default();
        port.connect(1);
        assert!((0..100).all(|_| port.connect(2)));
        assert!(port.has(1));
        assert_eq!(port.open.len(), 1 + PER_ADDRESS_MAX);
    }
}
