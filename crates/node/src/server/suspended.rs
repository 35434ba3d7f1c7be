//! Runs a node whose hosts do not fit into its memory.
//!
//! The node takes no part in Raft, so it can neither vote with a shortened log nor acknowledge an entry that it would
//! lose. Its hosts file stays as it is, and its servers file is parked.
//! The suspension is over when the memory limit was raised, or when a peer has
//! hosts that fit. In the second case the node gets a snapshot from that peer, and continues from it
//! ([`SuspendedStore`]).
//!
//! If the system has ended the last start, the estimate was wrong, or other programs have taken the memory. The node then
//! waits for a larger limit or fewer hosts, and otherwise tries again at growing intervals.

use super::fetch::fetch_snapshot;
use super::port::limited_server;
use super::{Environment, NodeError, OnServing, Serving, StopSignal, missing_file};
use crate::api::auth;
use crate::api::grpc_status::with_bound;
use crate::api::suspended::SuspendedNode;
use cluster::accept;
use cluster::connect::{Dialer, Timing};
use cluster::network::Listener;
use cluster::peers::Peers;
use cluster::tasks::{PartResult, Tasks};
use findings::NodeFault;
use hosts::Timestamp;
use hosts::error_chain::chain;
use hosts::memory::{self, OverMemory};
use identity::tls::Tls;
use identity::uri_name::Peer;
use membership::certificates::{Certificates, PinnedKeys};
use node_config::config::Config;
use node_config::{data_dir, limits};
use proto::cluster::NodeStatus;
use proto::concurrent::join_all;
use proto::peer::PeerStatus;
use raft_store::blocking::run_blocking;
use raft_store::raft::Member;
use raft_store::{Identity, MemoryLimit, SuspendedStore};
use resolving::parking::{Parking, park};
use std::error::Error;
use std::io;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, MissedTickBehavior, interval};
use tokio_util::sync::CancellationToken;
use tonic::service::interceptor::InterceptorLayer;
use tonic::{Request, Status};
use tower::service_fn;
use tower::util::MapResponseLayer;

/// Why a node is suspended.
#[derive(Clone, Copy, Debug, thiserror::Error)]
pub(super) enum Shortage {
    /// The hosts exceed the limit, by the estimate.
    #[error(transparent)]
    Estimated(OverMemory),
    /// The last `failed` starts have run out of memory.
    #[error(
        "the system ended its last start for lack of memory, and the limit is {} MiB",
        limit >> 20
    )]
    Killed { limit: u64, failed: u32 },
}

/// Why a suspension ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Suspension {
    /// The node must stop.
    Stopped,
    /// The hosts fit now: the node can start.
    Over,
}

/// Time between two requests for the status of the peers.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// Timeout of a status request.
const ANSWER_TIME: Duration = Duration::from_secs(1);

/// Pause after a snapshot that could not be used: the next attempt transfers it again.
const FETCH_PAUSE: Duration = Duration::from_secs(60);

/// Pause after the first start that has run out of memory. It doubles with each further one, up to an hour.
const RETRY_PAUSE: Duration = Duration::from_secs(60);

/// By how much the estimate must shrink for an earlier attempt: some 300 hosts.
const FREED_BYTES_MIN: u64 = 256 * 1024;

/// Runs the suspended node until its hosts fit, or until `stop`.
pub(super) async fn run(
    config: &Config,
    environment: &Environment,
    instance: u64,
    why: Shortage,
    serving: &mut Option<OnServing<'_>>,
    stop: StopSignal<'_>,
) -> Result<Suspension, NodeError> {
    park(Parking::of(config, environment), None).await;
    let over = match why {
        Shortage::Estimated(over) => {
            // Before the store is locked: this opens it, too.
            missing_file::write_if_missing(config, environment).await;
            over
        }
        // Only this much is known of the need.
        Shortage::Killed { limit, .. } => OverMemory {
            needed: limit,
            limit,
        },
    };
    let own = Peer {
        cluster: config.cluster,
        node: config.id,
    };
    let identity = Identity {
        cluster: config.cluster.as_u128(),
        node: config.id,
    };
    let certificates = Certificates::load(config, environment).await?;
    let (tls, pinned_keys) = (certificates.current(), certificates.pinned_keys());
    let dialer = Dialer {
        network: Arc::clone(&environment.network),
        tls: tls.clone(),
        timing: Timing::for_heartbeat(config.raft.heartbeat),
    };
    let limit = environment.memory(config);
    let store = SuspendedStore::open(
        environment.store.clone(),
        &config.data_dir,
        identity,
        MemoryLimit::new(limit),
    );
    let store = store.map_err(|cause| NodeError::Store {
        directory: config.data_dir.clone(),
        cause: Box::new(cause),
    })?;
    let listen = |cause| NodeError::Listen {
        address: config.listen.clone(),
        cause,
    };
    let listener = environment
        .network
        .listen(&config.listen)
        .await
        .map_err(listen)?;
    let address = listener.local_addr().map_err(listen)?;
    let port = CancellationToken::new();
    let peers = Peers::new(own, limit, dialer, &config.initial).with_instance(instance);
    let disk = &*environment.store.disk;
    // Only a member of a cluster has hosts.
    let lineage = data_dir::read_lineage(disk, &config.data_dir, config.cluster, true)?;
    peers.set_lineage(lineage.unwrap_or(config.cluster));
    let node = Arc::new(SuspendedNode {
        own,
        member: Member {
            name: config.name.clone(),
            address: config.advertise.clone(),
        },
        over,
        fault: fault(config, environment, why).await,
        tls: tls.clone(),
        term: store.term(),
        last_index: store.last_index(),
        site: config.site.clone(),
        newest_format: environment.newest_format,
        clock: Arc::clone(&environment.clock),
        peers: Arc::new(peers),
        leader: AtomicU64::new(0),
        methods: proto::methods::paths(),
        closing: port.clone(),
    });
    let mut tasks = Tasks::default();
    let served = serve(Arc::clone(&node), listener, tls);
    tasks.spawn("port", |_| served);
    let peers = Arc::clone(&node.peers);
    tasks.try_until_stop("certificates", certificates.run(peers));
    if let Some(serving) = serving.take() {
        serving(&Serving {
            name: config.name.clone(),
            id: config.id,
            address,
            internals: None,
        });
    }
    let peers = Arc::clone(&node.peers);
    // A node that joined later learns of its removal when its hosts fit: only its log knows since when it is a member.
    if config.forms {
        peers.set_member_since(0);
    }
    let suspended = Suspended {
        config,
        environment,
        node,
        pinned_keys,
        store: Arc::new(store),
    };
    let ended = tokio::select! {
        () = stop => Suspension::Stopped,
        why = peers.until_excluded() => {
            return Err(data_dir::leave(&*environment.store.disk, &config.data_dir, why).into());
        }
        () = suspended.until_hosts_fit(why) => Suspension::Over,
        ended = tasks.ended_early() => return Err(ended.into()),
    };
    port.cancel();
    if let Err(error) = tasks.stop(limits::CALLS_END_TIME).await {
        tracing::warn!(
            error = chain(&error),
            "open calls did not end in time and are aborted"
        );
    }
    Ok(ended)
}

/// The reason of the suspension for the status, with the next step and the age of the hosts file.
async fn fault(config: &Config, environment: &Environment, why: Shortage) -> NodeFault {
    let (files, path) = (Arc::clone(&environment.files), config.hosts_path.clone());
    let mark = run_blocking(environment.store.work, move || files.mark(&path)).await;
    let file = match mark.map_err(io::Error::from).flatten() {
        Ok(Some(mark)) => {
            let written = u64::try_from(mark.modified / 1_000_000).unwrap_or_default();
            let written = Timestamp::from_millis(written);
            format!("its hosts file of {written} stays in use")
        }
        Ok(None) => "it has no hosts file".to_owned(),
        Err(cause) => format!("its hosts file cannot be read: {cause}"),
    };
    let shortage = why.to_string();
    NodeFault::Suspended { shortage, file }
}

/// Serves the port until it is closed.
async fn serve(
    node: Arc<SuspendedNode>,
    listener: Box<dyn Listener>,
    tls: watch::Receiver<Arc<Tls>>,
) -> PartResult {
    // Only the others know which nodes were removed.
    let still_valid = InterceptorLayer::new(|call: Request<()>| {
        auth::refuse_revoked(auth::connection(&call)?, |_| false)?;
        Ok::<_, Status>(call)
    });
    let closing = node.closing.clone();
    limited_server(node.peers.timing())
        .layer(still_valid)
        .layer(MapResponseLayer::new(with_bound))
        .serve_with_incoming_shutdown(
            service_fn(move |request| Arc::clone(&node).answer(request)),
            accept::incoming(listener, tls, None, closing.clone()),
            closing.cancelled_owned(),
        )
        .await?;
    Ok(())
}

/// The pause after this many starts in a row have run out of memory.
fn retry_pause(failed: u32) -> Duration {
    RETRY_PAUSE * 2_u32.saturating_pow(failed.saturating_sub(1)).min(60)
}

/// The search for hosts that fit.
struct Suspended<'a> {
    config: &'a Config,
    environment: &'a Environment,
    node: Arc<SuspendedNode>,
    pinned_keys: Arc<PinnedKeys>,
    store: Arc<SuspendedStore>,
}

impl Suspended<'_> {
    /// Returns when the node can start.
    async fn until_hosts_fit(&self, why: Shortage) {
        let mut ticks = interval(POLL_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let began = Instant::now();
        let mut next_fetch = began;
        // The largest estimate of a peer so far.
        let mut most = 0;
        loop {
            ticks.tick().await;
            // The limit of a service or container can change while it runs.
            let limit = self.environment.memory(self.config).unwrap_or(u64::MAX);
            let (is_raised, is_retry_due) = match why {
                Shortage::Estimated(over) => (memory::check(over.needed, limit).is_ok(), false),
                Shortage::Killed {
                    limit: before,
                    failed,
                } => (limit > before, began.elapsed() >= retry_pause(failed)),
            };
            if is_raised {
                return;
            }
            let nodes = self.ask().await;
            let needed = |node: &NodeStatus| {
                let memory = node.memory.filter(|memory| !memory.suspended);
                memory.map(|memory| memory.needed_bytes)
            };
            most = nodes.iter().filter_map(needed).fold(most, u64::max);
            let fits = |needed: u64| {
                let is_worth_trying = matches!(why, Shortage::Estimated(_))
                    || is_retry_due
                    || needed.saturating_add(FREED_BYTES_MIN) <= most;
                is_worth_trying && memory::check(needed, limit).is_ok()
            };
            let usable = |node: &&NodeStatus| {
                needed(node).is_some_and(fits) && node.applied >= self.node.last_index
            };
            let newest = nodes.iter().filter(usable).max_by_key(|node| node.applied);
            let Some(newest) = newest.filter(|_| next_fetch <= Instant::now()) else {
                if is_retry_due {
                    return; // with its own data
                }
                continue;
            };
            match self.fetch(newest).await {
                Ok(()) => return,
                Err(error) => {
                    let error = chain(&*error);
                    tracing::warn!(from = %newest.name, error, "cannot continue from a snapshot");
                    next_fetch = Instant::now() + FETCH_PAUSE;
                }
            }
        }
    }

    /// Requests the status of all peers, and notes the leader and the pinned keys that they report.
    async fn ask(&self) -> Vec<NodeStatus> {
        let peers = &self.node.peers;
        let deadline = Instant::now() + ANSWER_TIME;
        let members = peers.members().into_keys();
        let answers = join_all(members.map(|id| peers.status_with_pinned_keys(id, deadline))).await;
        let answers: Vec<_> = answers.into_iter().flatten().collect();
        let applied = |status: &&PeerStatus| status.node.as_ref().map_or(0, |node| node.applied);
        if let Some(newest) = answers.iter().max_by_key(applied) {
            self.pinned_keys.learn(&newest.passes);
            self.pinned_keys.learn_authorities(&newest.open_authorities);
        }
        // A node that was cut off still reports an earlier leader.
        let following = answers.iter().filter(|status| status.leader > 0);
        let term = |status: &&PeerStatus| status.node.as_ref().map_or(0, |node| node.term);
        let newest = following.max_by_key(term);
        self.node
            .note_leader(newest.map_or(0, |status| status.leader));
        answers
            .into_iter()
            .filter_map(|status| status.node)
            .collect()
    }

    /// Gets a snapshot with everything that `from` has applied, and makes it durable.
    async fn fetch(&self, from: &NodeStatus) -> Result<(), Box<dyn Error + Send + Sync>> {
        if from.continues_alone.is_some() && self.store.is_marked() {
            return Err(
                "both nodes have continued alone: this one needs more memory to save its changes"
                    .into(),
            );
        }
        let work = self.environment.store.work;
        let snapshot = fetch_snapshot(&self.node.peers, from, self.store.snapshots(), work).await?;
        let len = snapshot.snapshot.len();
        let store = Arc::clone(&self.store);
        run_blocking(work, move || store.adopt(snapshot)).await??;
        tracing::info!(from = %from.name, bytes = len, "continuing from a snapshot");
        Ok(())
    }
}
