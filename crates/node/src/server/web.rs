//! Runs the page and the JSON API: opens their port, and gives the crate `web` the services of this node.
//!
//! A port that cannot be opened and a file that cannot be read are reported as `web_problem` and tried again. They never
//! stop the node.

mod allow;
mod certificate;
mod cookie_key;
mod token_file;

pub use token_file::parse_tokens;

use super::core::Core;
use super::port::Apis;
use super::shutdown::WebPort;
use crate::api::cluster::sign_in_links::{SignIn, SignInLinks};
use crate::api::grpc_status::with_bound;
use allow::Allowed;
use certificate::PageCertificate;
use cluster::Handles;
use cluster::accept::{Connection, RevokedLater};
use cluster::network::{Listener, Network, accepted};
use cluster::reads::Reads;
use cluster::tasks::PartResult;
use cookie_key::CookieKey;
use futures::future::BoxFuture;
use futures::{FutureExt as _, StreamExt as _, stream};
use hosts::{Actor, Hostname, Projection, Sha256, Timestamp};
use identity::uri_name::{Caller, Principal};
use monitoring::WebState;
use monitoring::cluster_status::StatusCollector;
use monitoring::http::{CountCalls, CountedService};
use node_config::Environment;
use node_config::config::{Config, WebConfig};
use raft_store::blocking::run_blocking;
use rustls::ServerConfig;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Semaphore, watch};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;
use tonic::service::Routes;
use tower::{Layer as _, ServiceExt as _};

/// The page of this node.
pub(super) struct Page {
    config: WebConfig,
    cookie_key: Arc<CookieKey>,
    /// Whether the cluster has issued the certificate of this node.
    was_set_up: bool,
    memory: Option<u64>,
    imports: Arc<Semaphore>,
    network: Arc<dyn Network>,
    handles: Handles,
    cluster: Arc<StatusCollector>,
    state: watch::Sender<WebState>,
    routes: CountedService<Routes>,
    links: Arc<SignInLinks>,
    reads: Reads,
    certificate: Arc<PageCertificate>,
    port: WebPort,
}

/// Time between two attempts to open the port.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

impl Page {
    /// `None` without the table `[web]`.
    pub(super) fn new(
        core: &Core,
        config: &Config,
        environment: &Environment,
        apis: &Apis,
        state: watch::Sender<WebState>,
        port: WebPort,
    ) -> Option<Self> {
        let web = config.web.clone()?;
        let (handles, cluster) = (core.handles.clone(), Arc::clone(&apis.cluster.cluster));
        let keys = apis.cluster.enrolment.authorities.keys.clone();
        let directory = &config.data_dir;
        Some(Self {
            certificate: PageCertificate::new(handles, cluster, web.clone(), keys, directory),
            handles: core.handles.clone(),
            state,
            reads: core.reads.clone(),
            config: web,
            cookie_key: Arc::new(CookieKey::new(directory, &*core.handles.clock)),
            was_set_up: config.stage.is_some(),
            memory: core.memory.bytes(),
            imports: Arc::clone(&apis.hosts.imports),
            network: Arc::clone(&environment.network),
            cluster: Arc::clone(&apis.cluster.cluster),
            routes: CountCalls(Arc::clone(&apis.calls)).layer(apis.client_routes()),
            links: Arc::clone(&apis.cluster.links),
            port,
        })
    }

    /// Serves until its port closes, and ends with `stop`.
    pub(super) async fn run(self, stop: CancellationToken) -> PartResult {
        let open = self.port.open.subscribe();
        stop.run_until_cancelled(Arc::new(self).serve().boxed())
            .await;
        drop(open);
        stop.cancelled().await;
        Ok(())
    }

    async fn serve(self: Arc<Self>) {
        let closing = self.port.closing.clone();
        let Some((settings, listener)) = closing.run_until_cancelled(self.open()).await else {
            return;
        };
        let allowed = Allowed::new(self.config.allow.clone());
        let incoming = stream::unfold((listener, allowed), |(mut listener, mut allowed)| async {
            let accepted = accept(&mut *listener, &mut allowed).await;
            Some((accepted, (listener, allowed)))
        });
        let certificate = Arc::clone(&self.certificate);
        tokio::select! {
            () = web::serve(self, settings, incoming.boxed(), closing) => {}
            () = certificate.follow() => {}
        }
    }

    /// Opens the port as soon as that is possible. Until then, the status of the node has the reason.
    async fn open(&self) -> (web::Settings, Box<dyn Listener>) {
        loop {
            match self.try_to_open().await {
                Ok(open) => return open,
                Err(why) => {
                    let problem = format!("the web UI is not served: {why}");
                    let state = WebState::Problem(problem.clone());
                    // Logged once, not at every attempt.
                    if self.state.send_replace(state.clone()) != state {
                        tracing::warn!("{problem}");
                    }
                }
            }
            sleep(RETRY_INTERVAL).await;
        }
    }

    async fn try_to_open(&self) -> Result<(web::Settings, Box<dyn Listener>), String> {
        let cookie_key = Arc::clone(&self.cookie_key);
        let path = self.config.token_file.clone();
        let read = run_blocking(self.handles.work, move || {
            let tokens = path.as_deref().map(token_file::tokens).transpose()?;
            cookie_key.load()?;
            Ok::<_, String>(tokens.unwrap_or_default())
        });
        let tokens = read.await.map_err(|error| error.to_string())??;
        // If the node cannot sign a certificate, its own will do, and `follow` logs the cause.
        let refreshed = self.certificate.refresh().await;
        if self.config.certificate.is_some() {
            refreshed?;
        }
        let listen = &self.config.listen;
        let closed =
            |cause| format!("cannot listen on {listen}: {cause}; see `listen` in the [web] table");
        let listener = self.network.listen(listen).await.map_err(closed)?;
        let own = &self.handles.members.own;
        let url = url(listener.local_addr().map_err(closed)?, &own.address);
        tracing::info!(%url, "page open");
        self.state.send_replace(WebState::Open(url));
        let settings = web::Settings {
            node_id: self.handles.id,
            node_name: own.name.clone(),
            tokens,
            origins: self.config.origins.clone(),
            rate: self.config.rate,
            proxy: web::Proxy {
                networks: self.config.proxy.clone(),
                user_header: self.config.user_header.clone(),
            },
            memory: self.memory,
            node_imports: Arc::clone(&self.imports),
        };
        Ok((settings, listener))
    }
}

/// The next connection from a network that may connect.
async fn accept(
    listener: &mut dyn Listener,
    allowed: &mut Allowed,
) -> (Box<dyn web::Io>, SocketAddr) {
    loop {
        let Some((stream, remote)) =
            accepted(listener.accept().await, "a connection for the web UI").await
        else {
            continue;
        };
        // A socket for both families shows IPv4 addresses as IPv6 ones.
        let remote = SocketAddr::new(remote.ip().to_canonical(), remote.port());
        if allowed.admits(remote.ip()) {
            return (Box::new(stream), remote);
        }
    }
}

/// The URL of a page that listens on `bound`, on the node with this address. Its certificate has the host of `address`.
fn url(bound: SocketAddr, address: &str) -> String {
    let (host, _) = address.rsplit_once(':').unwrap_or_default();
    match bound.ip().is_unspecified() {
        true => format!("https://{host}:{}", bound.port()),
        false => format!("https://{bound}"),
    }
}

impl web::Node for Page {
    fn services(&self, caller: &web::Caller) -> web::Transport {
        let connection = Connection {
            caller: Arc::new(Caller {
                cluster: self.handles.cluster,
                principal: Principal::Client(caller.actor.clone()),
            }),
            certificate: None,
            chain: Arc::new([]),
            key: caller.key,
            valid_until: None,
            is_issued: false,
            remote: caller.remote,
            revocation: Arc::clone(self.handles.tls.borrow().revocation()),
            revoked_later: RevokedLater::default(),
        };
        let routes = self.routes.clone();
        web::Transport::InProcess(Arc::new(move |mut request| {
            request.extensions_mut().insert(connection.clone());
            let answer = routes.clone().oneshot(request);
            answer.map(|Ok(response)| with_bound(response)).boxed()
        }))
    }

    fn counts(&self, actor: &Actor, key: Option<&Sha256>) -> bool {
        let revocation = Arc::clone(self.handles.tls.borrow().revocation());
        !revocation.is_revoked(actor, key)
    }

    fn redeem_link(&self, code: &str) -> Option<(Actor, Option<Sha256>, Timestamp)> {
        let SignIn {
            actor,
            key,
            not_after,
            ..
        } = self.links.redeem(code)?;
        Some((actor, key, not_after?))
    }

    fn password_link(&self, code: &str) -> Option<(Actor, u64)> {
        self.links.for_password(code)
    }

    fn state(&self) -> Arc<Projection> {
        Arc::clone(&self.reads.local().projection)
    }

    fn catch_up(&self, time: Duration) -> BoxFuture<'_, bool> {
        let read = self.reads.linearizable(Instant::now() + time);
        read.map(|state| state.is_ok()).boxed()
    }

    fn until_removed(&self) -> BoxFuture<'_, ()> {
        self.handles.peers.until_excluded().map(drop).boxed()
    }

    fn is_own_host(&self, host: &str) -> bool {
        let names = self.config.names.iter().map(Hostname::as_str);
        let more: Vec<_> = names.chain([self.config.listen.as_str()]).collect();
        self.cluster.is_own_host(host, &more)
    }

    fn tls(&self) -> Arc<ServerConfig> {
        self.certificate.server()
    }

    fn secret(&self) -> Sha256 {
        self.cookie_key.secret()
    }

    fn is_signed_out(&self, session: u128) -> bool {
        self.cookie_key.is_signed_out(session)
    }

    fn sign_out(&self, session: u128, until: Timestamp) -> BoxFuture<'_, Result<(), String>> {
        let key = Arc::clone(&self.cookie_key);
        let clock = Arc::clone(&self.handles.clock);
        let now = self.now();
        let note = move || key.sign_out(session, until, now, &*clock);
        let noted = run_blocking(self.handles.work, note);
        async { noted.await.map_err(|error| error.to_string())? }.boxed()
    }

    fn authority(&self) -> Sha256 {
        let applied = Arc::clone(&self.handles.applied.borrow());
        // The first invitation replaces no authority: it stores that of `cluster init`, or adds one beside those made by hand.
        match applied.projection.authorities().next_back() {
            Some(signing)
                if signing.link.is_some() || (self.was_set_up && signing.generation > 1) =>
            {
                Sha256::of(signing.certificate.as_der())
            }
            _ => Sha256::of(self.handles.cluster.to_string()),
        }
    }

    fn now(&self) -> Timestamp {
        self.handles.tls.borrow().time_of_day(Timestamp::default())
    }

    fn random(&self) -> u128 {
        self.handles.clock.seed()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_url_has_the_host_of_the_node_unless_the_page_listens_on_one_address() {
        for (bound, address, expected) in [
            ("[::]:8053", "192.168.1.1:50051", "https://192.168.1.1:8053"),
            ("0.0.0.0:443", "attic.lan:50051", "https://attic.lan:443"),
            ("[::]:8053", "[fd00::1]:50051", "https://[fd00::1]:8053"),
            (
                "127.0.0.1:8053",
                "192.168.1.1:50051",
                "https://127.0.0.1:8053",
            ),
        ] {
            assert_eq!(url(bound.parse().unwrap(), address), expected);
        }
    }
}
