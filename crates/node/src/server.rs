//! Runs a node: starts it, and stops it in order.
//!
//! Start, in [`start`]: certificates, store, Raft, port, parts. Stop, in [`shutdown`]: leadership is transferred while
//! calls still finish, the ports of the page and of Raft close, the parts stop (the hosts file in progress is finished,
//! and the servers file is parked before the DNS port closes), then Raft, and the store is flushed.
//! If a part ends early, the node stops in the same way, and the error names the part.
//!
//! If the hosts do not fit into the node's memory, or its last start has run out of memory ([`start_mark`]), it is
//! suspended instead of ended: see [`suspended`]. If they contradict the leader's log, it stops, takes the leader's
//! state and starts again: see [`repair`].

mod channels;
mod copy;
mod core;
mod dns;
mod error;
mod failover;
mod fetch;
mod following;
mod former_nodes;
mod former_resolvers;
mod free_space;
mod hooks;
mod hosts_file;
mod leases;
mod machines;
mod members;
mod missing_file;
mod monitoring;
mod own_address;
mod port;
mod repair;
mod replication;
mod resolver;
mod schedule;
mod services;
mod sharing;
mod shutdown;
mod start;
mod start_files;
mod start_mark;
mod suspended;
mod vip;
#[cfg(feature = "web")]
mod web;

#[cfg(feature = "web")]
pub use self::web::parse_tokens;
use ::monitoring::alarms::Alarms;
use cluster::clock_skew::Clocks;
use cluster::divergence::Divergence;
use cluster::forward::Forwarder;
use cluster::peers::Peers;
use cluster::raft::Raft;
use cluster::tasks::Tasks;
use cluster::third_vote::ThirdVote;
pub use error::NodeError;
use futures::FutureExt as _;
use futures::future::{BoxFuture, Shared};
use hosts::error_chain::chain;
use membership::certificates::AuthorityKeys;
use membership::members::Membership;
use node_config::Environment;
use node_config::config::Config;
use node_config::data_dir::FormationError;
use publish::outputs::CheckedFiles;
use publish::{Published, root};
use raft_store::blocking::run_blocking;
use raft_store::disk::{Disk, Work};
use raft_store::log::Log;
use raft_store::{Applied, LogTail, MemoryLimit};
use repair::{Repair, RepairPause};
use resolving::parking::{self, Parking};
pub use start_mark::Start;
use start_mark::StartMark;
use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use suspended::{Shortage, Suspension};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

/// A node that accepts calls.
#[derive(Clone, Debug)]
pub struct Serving {
    /// The node's name.
    pub name: String,
    pub id: u64,
    /// The address it listens on.
    pub address: SocketAddr,
    /// The internal state, to read. `None` while the hosts do not fit into the node's memory.
    pub internals: Option<NodeInternals>,
}

/// The internal state of a node, for the program that runs it: a simulation checks it after every step, changes the
/// members, and sends dynamic updates.
#[derive(Clone, Debug)]
pub struct NodeInternals {
    /// openraft; its metrics have the term, the role and the log indexes.
    pub raft: Raft,
    /// The log, for reading.
    pub log: Log,
    /// The applied state.
    pub applied: watch::Receiver<Arc<Applied>>,
    /// Sends writes to the leader.
    pub forwarder: Arc<Forwarder>,
    /// The state of the hosts file.
    pub published: watch::Receiver<Published>,
    /// The verdicts of this node while it decides alone.
    pub own: watch::Receiver<hosts::failover::Own>,
    /// Changes the members while this node leads.
    pub membership: Arc<Membership>,
    /// The third vote, as this node uses it.
    pub third_vote: Arc<ThirdVote>,
    /// The other nodes, and the stand-in for one of them.
    pub peers: Arc<Peers>,
}

/// Runs the node of `config` until `stop` completes, and calls `serving` once it accepts calls.
///
/// # Errors
/// [`NodeError`]: the node did not start, or a part of it failed.
pub fn serve<'a>(
    config: Config,
    environment: Environment,
    stop: impl Future<Output = ()> + Send + 'a,
    serving: impl FnOnce(&Serving) + Send + 'a,
) -> BoxFuture<'a, Result<(), NodeError>> {
    run(
        config,
        environment,
        stop.boxed(),
        Box::new(serving),
        watch::Sender::default(),
    )
}

/// As [`serve`], for a simulation: `internals` also follows a node that starts again in this process.
///
/// # Errors
/// As [`serve`].
pub fn serve_observed<'a>(
    config: Config,
    environment: Environment,
    stop: impl Future<Output = ()> + Send + 'a,
    internals: watch::Sender<Option<NodeInternals>>,
) -> BoxFuture<'a, Result<(), NodeError>> {
    run(
        config,
        environment,
        stop.boxed(),
        Box::new(|_| ()),
        internals,
    )
}

/// Completes when the node must stop.
type StopSignal<'a> = Shared<BoxFuture<'a, ()>>;

/// Called once, when the port is open.
type OnServing<'a> = Box<dyn FnOnce(&Serving) + Send + 'a>;

/// Boxes the future of the whole node, so that it is compiled here and not again in every crate that runs a node.
fn run<'a>(
    mut config: Config,
    mut environment: Environment,
    stop: BoxFuture<'a, ()>,
    serving: OnServing<'a>,
    internals: watch::Sender<Option<NodeInternals>>,
) -> BoxFuture<'a, Result<(), NodeError>> {
    // A node without a root service makes the checks of that service itself.
    if root::service().is_none() {
        environment.files = Arc::new(CheckedFiles::new(environment.files, config.outputs()));
    }
    let keys = AuthorityKeys::new(&config.data_dir, config.cluster);
    let (work, parking) = (environment.store.work, Parking::of(&config, &environment));
    let running = async move {
        let (stop, mut serving) = (stop.shared(), Some(serving));
        let failed = StartMark::failed_starts(&config, &environment);
        let limit = environment.memory(&config).filter(|_| failed > 0);
        let mut shortage = limit.map(|limit| Shortage::Killed { limit, failed });
        // Random bits. It stays the same if the node starts again in this process.
        #[expect(clippy::cast_possible_truncation, reason = "any 64 bits will do")]
        let instance = environment.clock.seed() as u64;
        let mut pause = RepairPause::default();
        loop {
            let mark = StartMark::set(&config, &environment, failed);
            if let Some(why) = shortage.take() {
                tracing::error!(%why, "this node does not take part until its hosts fit into its memory");
                match suspended::run(
                    &config,
                    &environment,
                    instance,
                    why,
                    &mut serving,
                    stop.clone(),
                )
                .await?
                {
                    Suspension::Stopped => return Ok(()),
                    Suspension::Over => tracing::info!("the hosts fit into the memory again"),
                }
                continue;
            }
            let memory = MemoryLimit::new(environment.memory(&config));
            let started = Node::start(
                config.clone(),
                environment.clone(),
                memory.clone(),
                instance,
            );
            let ended = match started.await {
                Ok(node) => {
                    if let Some(serving) = serving.take() {
                        serving(&node.serving);
                    }
                    internals.send_replace(Some(node.internals.clone()));
                    let third_vote = Arc::clone(&node.third_vote);
                    let ended = tokio::select! {
                        biased;
                        ended = node.run(stop.clone(), pause.time) => ended,
                        never = mark.expire() => match never {},
                    };
                    internals.send_replace(None);
                    // `cluster vote add` may have set it since the configuration was read.
                    config.vote_folder = third_vote.folder();
                    ended
                }
                Err(error) => Err(error),
            };
            let ended = match ended {
                Ok(Some(repair)) => {
                    tokio::select! {
                        () = stop.clone() => return Ok(()),
                        () = repair.run(&config, &environment) => pause.note(),
                    }
                    continue;
                }
                ended => ended.map(drop),
            };
            // Whatever ended the node then: it cannot run with its hosts.
            let over = memory.exceeded().filter(|_| stop.peek().is_none());
            let Some(over) = over else {
                return ended;
            };
            shortage = Some(Shortage::Estimated(over));
        }
    };
    let running = running.then(move |ended| async move {
        use FormationError::{Removed, Revoked};
        if let Err(NodeError::Formation(Removed { .. } | Revoked { .. })) = &ended {
            delete_authority_keys(keys, work).await;
        }
        // After a power cut, a node that does not start has the lines of its last run.
        parking::park(parking.filter(|_| ended.is_err()), None).await;
        ended
    });
    running.boxed()
}

/// Deletes the keys with which a node that is no member could give access to anyone. A node that was off at its removal
/// learns only that it is revoked. If it is a member with another certificate, it gets the keys from the others again.
async fn delete_authority_keys(keys: AuthorityKeys, work: Work) {
    let deleted = run_blocking(work, move || keys.delete_all()).await;
    let error = match deleted {
        Ok(Ok(0)) => return,
        Ok(Ok(_)) => return tracing::info!("the cluster's CA key is deleted"),
        Ok(Err(error)) => chain(&error),
        Err(error) => error.to_string(),
    };
    tracing::error!(
        error,
        "this machine still has the cluster's CA key: delete its data directory"
    );
}

/// A running node.
struct Node {
    serving: Serving,
    internals: NodeInternals,
    divergence: Arc<Divergence>,
    tasks: Tasks,
    /// Ends the elections that this node starts when its leader is gone.
    stopping: CancellationToken,
    hand_over: vip::HandOver,
    alarms: Arc<Alarms>,
    web_port: shutdown::WebPort,
    /// Closes the port, before the other parts stop.
    port: CancellationToken,
    port_closed: watch::Receiver<bool>,
    raft: Raft,
    peers: Arc<Peers>,
    clocks: watch::Receiver<Clocks>,
    third_vote: Arc<ThirdVote>,
    store: raft_store::StoreCloser,
    /// Where the store is closed.
    work: Work,
    disk: Arc<dyn Disk>,
    data_dir: PathBuf,
    /// Set when another node continues the cluster.
    known_change: watch::Receiver<Option<u64>>,
}

impl Node {
    /// Runs until `stop`, until a part ends early, or until the cluster does not accept this node any more. After
    /// `pause`, it also stops if its data contradicts the leader's, and returns what the repair needs.
    async fn run(
        mut self,
        stop: StopSignal<'_>,
        pause: Duration,
    ) -> Result<Option<Repair>, NodeError> {
        let diverged = async {
            tokio::time::sleep(pause).await;
            self.divergence.next().await
        };
        tokio::select! {
            () = stop.clone() => {
                tracing::info!("stopping");
                self.stop().await.map(|()| None)
            }
            diverged = diverged => {
                tracing::error!(leader = %self.peers.name_of(diverged.leader), %diverged, "stopping to take the state of the leader");
                let (peers, internals) = (Arc::clone(&self.peers), self.internals.clone());
                let (log, state) = (internals.log.clone(), Arc::clone(&internals.applied.borrow()));
                let tail = run_blocking(self.work, move || LogTail::read(&log, &state.projection)).await;
                let tail = tail.unwrap_or_else(|panicked| Err(io::Error::other(panicked)));
                self.stop_for_repair().await?;
                let applied = Arc::clone(&internals.applied.borrow());
                Ok(Some(Repair { diverged, peers, applied, tail, log: internals.log.state() }))
            }
            why = self.peers.until_excluded() => {
                tracing::error!(?why, "the cluster does not accept this node any more; stopping");
                Err(self.stop_excluded(why, stop).await.into())
            }
            ended = self.tasks.ended_early() => {
                tracing::error!(part = ended.part, "a part ended early; stopping");
                self.stop_after_failure().await;
                Err(ended.into())
            }
        }
    }
}
