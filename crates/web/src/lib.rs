//! The page and the JSON API of a node.
//!
//! Each request gets a [`Client`] that calls the node's own gRPC services, without a socket. So roles, forwarding,
//! history and request ids work as for the command line, and the answers are its reports.
//!
//! ```text
//! port ──► front ──► files                        the page, and the OpenAPI document
//!                └─► routes ──► auth ──► call ──► Client ──► Node::services
//! ```
#![forbid(unsafe_code)]

mod account;
mod auth;
mod call;
mod error;
mod extract;
mod files;
mod front;
mod live;
#[cfg(test)]
mod openapi;
mod password;
mod port;
mod proxy;
mod rate;
mod reply;
mod routes;
mod session;

pub use auth::{Caller, Credential};
pub use client::Transport;
pub use port::Io;
pub use proxy::Proxy;
pub use session::Session;

use client::Client;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use hosts::{Actor, Projection, Sha256, Timestamp};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;
use tokio_rustls::rustls::ServerConfig;
use tokio_util::sync::CancellationToken;

/// What the page and the API need of their node.
pub trait Node: Send + Sync + 'static {
    /// The gRPC services, for calls in the name of `caller`.
    fn services(&self, caller: &Caller) -> Transport;

    /// Whether `actor` is not revoked, and its `key` is not replaced.
    fn counts(&self, actor: &Actor, key: Option<&Sha256>) -> bool;

    /// Uses up a sign-in link. Returns who has created it, with which key, and the end of that certificate.
    fn redeem_link(&self, code: &str) -> Option<(Actor, Option<Sha256>, Timestamp)>;

    /// The account whose password this link sets, and the version for which it counts.
    fn password_link(&self, code: &str) -> Option<(Actor, u64)>;

    /// The state that this node has applied, for its accounts and tokens.
    fn state(&self) -> Arc<Projection>;

    /// Waits until this node has applied all changes that are committed now. Returns whether a majority has confirmed
    /// that within `time`.
    fn catch_up(&self, time: Duration) -> BoxFuture<'_, bool>;

    /// Completes once the node knows that the cluster has removed it. It stops soon afterwards.
    fn until_removed(&self) -> BoxFuture<'_, ()>;

    /// Whether a request with this `Host` is meant for the node.
    fn is_own_host(&self, host: &str) -> bool;

    /// The TLS configuration of the next connection.
    fn tls(&self) -> Arc<ServerConfig>;

    /// The node's secret, from which the key of cookies is derived.
    fn secret(&self) -> Sha256;

    /// Whether the session with this id was signed out.
    fn is_signed_out(&self, session: u128) -> bool;

    /// Notes a session as signed out, `until` all its cookies have expired. After an error, a restart forgets that.
    fn sign_out(&self, session: u128, until: Timestamp) -> BoxFuture<'_, Result<(), String>>;

    /// Identifies the signing authority of the cluster. A new one ends all sessions.
    fn authority(&self) -> Sha256;

    /// The time that tokens and sessions are checked against, which is sensible also if the clock is not set.
    fn now(&self) -> Timestamp;

    /// 128 secret random bits.
    fn random(&self) -> u128;
}

/// The settings of the page and the API.
pub struct Settings {
    /// The node's id.
    pub node_id: u64,
    /// The node's name.
    pub node_name: String,
    /// The identities of `token_file`, by the hashes of their tokens.
    pub tokens: BTreeMap<Sha256, Actor>,
    /// The sites whose scripts may call the API with a token.
    pub origins: Vec<String>,
    /// Requests per second and caller; `None`: no limit.
    pub rate: Option<NonZeroU32>,
    /// The reverse proxies whose headers count.
    pub proxy: Proxy,
    /// The memory limit of the node in bytes.
    pub memory: Option<u64>,
    /// The node's permits for imports: the conversion of a file needs one, too.
    pub node_imports: Arc<Semaphore>,
}

/// What all requests share.
struct App {
    node: Arc<dyn Node>,
    settings: Settings,
    live: live::Live,
    requests: rate::Requests,
    passwords: password::Passwords,
    /// Limits the uploaded files that are in memory.
    imports: Arc<Semaphore>,
    /// Cancelled when the node stops.
    closing: CancellationToken,
}

impl App {
    fn new(node: Arc<dyn Node>, settings: Settings, closing: CancellationToken) -> Self {
        let uploads = settings.node_imports.available_permits();
        Self {
            node,
            requests: rate::Requests::new(settings.rate),
            passwords: password::Passwords::default(),
            settings,
            live: live::Live::default(),
            imports: Arc::new(Semaphore::new(uploads.clamp(1, IMPORTS_AT_ONCE))),
            closing,
        }
    }

    /// A client that calls this node in the name of `caller`.
    fn client(&self, caller: &Caller) -> Client {
        Client::in_process(self.node.services(caller), WAIT_MAX)
    }
}

/// Answers the `incoming` connections until `closing`, and then lets open requests end.
pub async fn serve(
    node: Arc<dyn Node>,
    settings: Settings,
    incoming: BoxStream<'static, (Box<dyn Io>, SocketAddr)>,
    closing: CancellationToken,
) {
    let app = Arc::new(App::new(node, settings, closing));
    tokio::select! {
        () = port::serve(&app, front::router(&app), incoming) => {}
        () = live::poll(&app) => {}
    }
}

/// One file can be uploaded while another one is imported, unless the node has memory for only one.
const IMPORTS_AT_ONCE: usize = 2;

/// How long the parameter `wait` waits at most.
const WAIT_MAX: Duration = Duration::from_secs(10);
