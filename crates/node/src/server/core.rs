//! Opens the store and starts Raft, and holds the handles that most parts of a node need.

use super::NodeError;
use cluster::Handles;
use cluster::alone::Marker;
use cluster::clock_skew::Clocks;
use cluster::connect::{Dialer, Timing};
use cluster::divergence::Divergence;
use cluster::forward::Forwarder;
use cluster::leader::{EditSessions, Leader, LeaderSettings};
use cluster::leader_gone::LeaderWatch;
use cluster::members::Members;
use cluster::peers::{Peers, Transport};
use cluster::raft::Raft;
use cluster::reads::{Reads, Rounds};
use cluster::third_vote::{ThirdVote, ThirdVoteParts};
use identity::uri_name::{ClusterId, Peer};
use membership::certificates::Certificates;
use membership::formation::{Formation, refuse_lost_data};
use node_config::Environment;
use node_config::config::{Config, Stage};
use node_config::data_dir::{
    FormationError, read_lineage, refuse_missing_log, refuse_second_cluster,
    revert_unfinished_recovery,
};
use probes::own_changes::OwnChanges;
use raft_store::log::Log;
use raft_store::raft::{Member, openraft_config};
use raft_store::snapshot::Snapshots;
use raft_store::state::StoredState;
use raft_store::{Identity, MemoryLimit, Store, StoreCloser, StoreOptions, StoreStats};
use std::sync::Arc;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

/// What the parts share. A part takes those that it needs, and never the whole.
pub(super) struct Core {
    pub(super) own: Peer,
    pub(super) handles: Handles,
    pub(super) formation: Arc<Formation>,
    pub(super) log: Log,
    pub(super) marker: Arc<Marker>,
    pub(super) snapshots: Snapshots,
    pub(super) stats: StoreStats,
    pub(super) memory: MemoryLimit,
    pub(super) forwarder: Arc<Forwarder>,
    pub(super) reads: Reads,
    pub(super) edits: EditSessions,
    pub(super) clocks: watch::Receiver<Clocks>,
    pub(super) divergence: Arc<Divergence>,
}

/// What is created with the [`Core`], and then belongs to one part each.
pub(super) struct Owned {
    pub(super) leader: Leader,
    pub(super) leader_watch: LeaderWatch,
    pub(super) rounds: Rounds,
    /// Sets [`Core::clocks`].
    pub(super) clocks: watch::Sender<Clocks>,
    pub(super) state: StoredState,
    pub(super) closer: StoreCloser,
    /// The lineage of the cluster, if this node forms it.
    pub(super) new_lineage: ClusterId,
}

impl Core {
    /// The handle for changes that this node makes itself while it leads.
    pub(super) fn own_changes(&self, environment: &Environment) -> OwnChanges {
        OwnChanges {
            id: self.own.node,
            forwarder: Arc::clone(&self.forwarder),
            clock: Arc::clone(&environment.clock),
        }
    }

    /// Opens the store and starts Raft. The pinned keys of `certificates` are current afterwards.
    pub(super) async fn open(
        config: &Config,
        environment: &Environment,
        certificates: &Certificates,
        memory: MemoryLimit,
        instance: u64,
    ) -> Result<(Self, Owned), NodeError> {
        let own = Peer {
            cluster: config.cluster,
            node: config.id,
        };
        let (tls, disk, work) = (
            certificates.current(),
            &environment.store.disk,
            environment.store.work,
        );
        let dialer = Dialer {
            network: Arc::clone(&environment.network),
            tls: tls.clone(),
            timing: Timing::for_heartbeat(config.raft.heartbeat),
        };
        let peers =
            Peers::new(own, memory.bytes(), dialer, &config.initial).with_instance(instance);
        let peers = Arc::new(peers);
        let store = open_store(config, environment, &peers, memory.clone()).await?;
        let Store {
            log,
            machine,
            applied,
            snapshots,
            stats,
            state: stored_state,
            closer,
        } = store;
        let pinned_keys = certificates.pinned_keys();
        pinned_keys.update(&applied.borrow());

        let read_log = log.log().clone();
        // Before the first message of Raft, which names it.
        let logged = read_log.state();
        let has_log = logged.last.is_some() || logged.vote.is_some();
        let last = logged
            .last
            .map(|last| last.index)
            .max(applied.borrow().index());
        revert_unfinished_recovery(&**disk, &config.data_dir, last.unwrap_or(0))?;
        let lineage = read_lineage(&**disk, &config.data_dir, config.cluster, has_log)?;
        if let Some(lineage) = lineage {
            peers.set_lineage(lineage);
        }
        let marker = Marker::open(
            Arc::clone(disk),
            &config.data_dir,
            read_log.clone(),
            applied.clone(),
            Arc::clone(&peers),
            Arc::clone(&environment.clock),
        );
        let marker = Arc::new(marker.map_err(|cause| FormationError::Marker {
            file: "raft/ALONE",
            directory: config.data_dir.clone(),
            cause,
        })?);
        let third_vote = ThirdVote::new(ThirdVoteParts {
            own: config.id,
            log: read_log.clone(),
            marker: Arc::clone(&marker),
            peers: Arc::clone(&peers),
            access: Arc::clone(&environment.vote_folders),
            clock: Arc::clone(&environment.clock),
            work,
            // Just before a leader's lease ends, and before an election begins.
            ask_after: config
                .raft
                .election_max
                .saturating_sub(config.raft.heartbeat / 2),
            check_interval: config.vote_check_interval,
            folder: config.vote_folder.clone(),
        });
        let transport = Transport {
            peers: Arc::clone(&peers),
            third_vote: Arc::clone(&third_vote),
            work,
            lease: config.raft.election_max,
        };
        let raft = start_raft(config, transport.clone(), log, machine).await?;
        // Before the port opens: a certificate must not be accepted if the changes that Raft has just applied revoke it.
        pinned_keys.update(&applied.borrow());
        let began = raft.is_initialized().await;
        let began = began.map_err(|cause| NodeError::Raft(Box::new(cause)))?;
        let formation = Formation::open(
            raft.clone(),
            Arc::clone(&peers),
            Arc::clone(disk),
            config.data_dir.clone(),
            began,
        );
        let formation = Arc::new(formation?);
        let new_lineage = match config.stage {
            // The id in a configuration may have been in use before.
            None if !has_log => ClusterId::new(environment.clock.now(), environment.clock.seed()),
            _ => config.cluster,
        };

        let members = Members {
            id: config.id,
            own: Member {
                name: config.name.clone(),
                address: config.advertise.clone(),
            },
            raft: raft.clone(),
            peers: Arc::clone(&peers),
        };
        let handles = Handles {
            cluster: config.cluster,
            id: config.id,
            raft,
            peers,
            members,
            applied,
            tls,
            clock: Arc::clone(&environment.clock),
            third_vote,
            work,
        };
        let clocks = Clocks::new(environment.clock.earliest(), environment.settling_time);
        let (judging, clocks) = watch::channel(clocks);
        let (leader, proposer, edits) = Leader::new(
            handles.raft.clone(),
            Arc::clone(&handles.peers),
            handles.applied.clone(),
            Arc::clone(&environment.clock),
            clocks.clone(),
            work,
            LeaderSettings {
                retention: config.retention,
                session_idle: config.session_idle,
                newest_format: environment.newest_format,
            },
        );
        let forwarder = Arc::new(Forwarder::new(
            config.id,
            handles.raft.clone(),
            proposer,
            Arc::clone(&handles.peers),
            work,
            Arc::clone(&handles.third_vote),
        ));
        let (reads, rounds) = Reads::new(Arc::clone(&forwarder), handles.applied.clone());
        let divergence = Arc::new(Divergence::new(handles.clone(), read_log.clone()));
        let leader_watch = LeaderWatch {
            own: config.id,
            is_witness: config.is_witness,
            raft: handles.raft.clone(),
            transport,
            stopping: CancellationToken::new(),
        };
        let core = Self {
            own,
            handles,
            formation,
            log: read_log,
            marker,
            snapshots,
            stats,
            memory,
            forwarder,
            reads,
            edits,
            clocks,
            divergence,
        };
        Ok((
            core,
            Owned {
                leader,
                leader_watch,
                rounds,
                clocks: judging,
                state: stored_state,
                closer,
                new_lineage,
            },
        ))
    }
}

/// Opens the store, unless the node has lost its data.
async fn open_store(
    config: &Config,
    environment: &Environment,
    peers: &Peers,
    memory: MemoryLimit,
) -> Result<Store, NodeError> {
    let (disk, directory) = (&*environment.store.disk, &config.data_dir);
    if config.stage == Some(Stage::Belongs) {
        refuse_missing_log(disk, directory)?;
    }
    // A node that joins an existing cluster is empty at first.
    let others = if config.forms { &*config.initial } else { &[] };
    refuse_lost_data(disk, directory, config.id, others, peers).await?;
    refuse_second_cluster(disk, config)?;
    let identity = Identity {
        cluster: config.cluster.as_u128(),
        node: config.id,
    };
    let options = StoreOptions {
        memory,
        ..StoreOptions::default()
    };
    let opened = Store::open(environment.store.clone(), directory, identity, options);
    opened.map_err(|cause| NodeError::Store {
        directory: directory.clone(),
        cause: Box::new(cause),
    })
}

async fn start_raft(
    config: &Config,
    transport: Transport,
    log: raft_store::LogStore,
    machine: raft_store::StateMachine,
) -> Result<Raft, NodeError> {
    let options = openraft_config(&config.raft).map_err(|cause| NodeError::Raft(cause.into()))?;
    let raft = cluster::raft::start(config.id, options, transport, log, machine).await;
    raft.map_err(|cause| NodeError::Raft(Box::new(cause)))
}
