//! The parts that report the state of the node and the cluster: status, peer monitor, health checks and metrics.

use super::channels::Channels;
use super::core::{Core, Owned};
use cluster::clock_skew::Clocks;
use cluster::tasks::Tasks;
use findings::connection::{ConnectObstacle, Connection, ResolverKind};
use hosts::failover::Target;
use hosts::shell::Shell;
use monitoring::alarms::{Alarms, Courier, SharedGossip, TextFile};
use monitoring::client_certificates::ClientCertificates;
use monitoring::cluster_status::StatusCollector;
use monitoring::cluster_status::failover::Opinions;
use monitoring::cluster_view::ClusterView;
use monitoring::http::{self, Calls, Sources};
use monitoring::peer_monitor::PeerMonitor;
use monitoring::routers::Watched;
use monitoring::watchers::Watchers;
use monitoring::{NodeFacts, StatusBoard, WebState};
use node_config::Environment;
use node_config::config::{Config, is_loopback};
use node_config::data_dir::{CLIENTS, GOSSIP};
use node_config::image::{is_image, system_directory};
use proto::cluster::NodeShell;
use proto::cluster::{DnsPort, LeaseStatus, LowSpace, ReservationFile, Services, VirtualAddress};
use std::collections::{BTreeMap, HashMap};
use std::path::Path;
use std::sync::Arc;
use tokio::sync::{RwLock, watch};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

/// The senders of the [`StatusBoard`], besides those in [`Channels`]. Each moves to the part that writes its field.
#[derive(Default)]
pub(super) struct Senders {
    pub(super) view: watch::Sender<ClusterView>,
    pub(super) opinions: watch::Sender<Opinions>,
    pub(super) recoveries: watch::Sender<Vec<(Target, Instant)>>,
    pub(super) delivery_errors: watch::Sender<HashMap<String, String>>,
    pub(super) vips: watch::Sender<Option<Vec<(VirtualAddress, Instant)>>>,
    pub(super) dns_port: watch::Sender<Option<DnsPort>>,
    pub(super) leases: watch::Sender<Option<LeaseStatus>>,
    pub(super) reservations: watch::Sender<Option<ReservationFile>>,
    pub(super) routers: watch::Sender<BTreeMap<String, Watched>>,
    pub(super) following: watch::Sender<BTreeMap<String, proto::cluster::FollowedResolver>>,
    pub(super) web: watch::Sender<WebState>,
    pub(super) health_port_problem: watch::Sender<String>,
    pub(super) former_nodes: watch::Sender<Vec<String>>,
    pub(super) start_fault: watch::Sender<Option<findings::NodeFault>>,
    pub(super) low_space: watch::Sender<Option<LowSpace>>,
    pub(super) services: watch::Sender<Option<Services>>,
}

/// Builds the collector of the status, and the sources of health checks and metrics around it.
pub(super) fn build(
    core: &Core,
    owned: &Owned,
    config: &Config,
    environment: &Environment,
    channels: &Channels,
    senders: &Senders,
    gossip: &SharedGossip,
) -> Sources {
    // A simulated disk is never in memory.
    let is_data_in_memory = environment.kernel_files.is_some() && config.data_is_in_memory();
    let facts = NodeFacts {
        site: config.site.clone(),
        newest_format: environment.newest_format,
        memory_limit: core.memory.bytes(),
        is_data_in_memory,
        loses_data: is_data_in_memory && !config.expects_data_in_memory(),
        snapshot_every: config.snapshot_every,
        shell: environment
            .kernel_files
            .as_deref()
            .map(|root| shell(root, config))
            .unwrap_or_default(),
    };
    let clients = TextFile::new(&environment.store, &config.data_dir, CLIENTS);
    let board = StatusBoard {
        published: channels.file.published.subscribe(),
        hooks: channels.hooks.reports.subscribe(),
        alarm_hooks: channels.alarms.reports.subscribe(),
        own_verdicts: channels.file.own.subscribe(),
        opinions: senders.opinions.subscribe(),
        recoveries: senders.recoveries.subscribe(),
        view: senders.view.subscribe(),
        alarms: channels.alarms.seen.subscribe(),
        clocks: core.clocks.clone(),
        delivery_errors: senders.delivery_errors.subscribe(),
        vips: senders.vips.subscribe(),
        resolver: channels
            .resolver
            .state
            .as_ref()
            .map(watch::Sender::subscribe),
        dns_port: senders.dns_port.subscribe(),
        leases: senders.leases.subscribe(),
        reservations: senders.reservations.subscribe(),
        shared_list: channels.sharing.report.subscribe(),
        shared_rewrites: channels.sharing.rewrites.subscribe(),
        routers: senders.routers.subscribe(),
        following: senders.following.subscribe(),
        web: senders.web.subscribe(),
        health_port_problem: senders.health_port_problem.subscribe(),
        saved_hosts: channels.saved_hosts.subscribe(),
        saved_changes: channels.saved_changes.subscribe(),
        former_nodes: senders.former_nodes.subscribe(),
        start_fault: senders.start_fault.subscribe(),
        low_space: senders.low_space.subscribe(),
        services: senders.services.subscribe(),
        sinks: Watchers::default(),
        client_certificates: Arc::new(ClientCertificates::open(clients)),
        answered: channels.hooks.answered.clone(),
        key_refusals: Arc::default(),
        stats: core.stats.clone(),
    };
    let cluster = StatusCollector::new(core.handles.clone(), facts, board, gossip.clone());
    Sources {
        cluster: Arc::new(cluster),
        reads: core.reads.clone(),
        edits: core.edits.clone(),
        forwarder: Arc::clone(&core.forwarder),
        commits: owned.leader.commits(),
        publications: Arc::clone(&channels.file.options.durations),
        calls: Arc::new(Calls::new()),
        checks: Arc::default(),
        dns: Arc::default(),
        allows_edits: config.follow.resolver && config.follow.allow_edits,
    }
}

/// Builds the task that polls the other nodes, judges the `clocks` and derives the alarms.
pub(super) fn peer_monitor(
    core: &Core,
    sources: &Sources,
    channels: &Channels,
    clocks: watch::Sender<Clocks>,
    view: watch::Sender<ClusterView>,
) -> PeerMonitor {
    PeerMonitor {
        cluster: Arc::clone(&sources.cluster),
        handles: core.handles.clone(),
        view,
        outlook: watch::Sender::default(),
        clocks,
        edits: core.edits.clone(),
        divergence: Arc::clone(&core.divergence),
        alarms: channels.alarms.seen.clone(),
    }
}

/// Builds the part that sends to destinations, and reads its gossip.
pub(super) fn alarms(
    config: &Config,
    environment: &Environment,
    monitor: &PeerMonitor,
    gossip: SharedGossip,
    errors: watch::Sender<HashMap<String, String>>,
) -> Arc<Alarms> {
    let alarms = Alarms {
        handles: monitor.handles.clone(),
        outlook: monitor.outlook.subscribe(),
        gossip,
        errors,
        courier: Courier {
            network: Arc::clone(&environment.network),
            is_on_loopback: is_loopback(config.peer_address()),
            work: environment.store.work,
        },
        file: TextFile::new(&environment.store, &config.data_dir, GOSSIP),
        requests: RwLock::default(),
    };
    alarms.read_gossip();
    Arc::new(alarms)
}

/// Spawns the port for health checks and metrics, unless it is off. `close` ends it before the other parts.
pub(super) fn spawn_http(
    tasks: &mut Tasks,
    config: &Config,
    environment: &Environment,
    sources: Sources,
    problem: watch::Sender<String>,
    close: CancellationToken,
) {
    if let Some(listen) = config.health.clone() {
        let network = Arc::clone(&environment.network);
        let port = http::run(sources, network, listen, problem);
        tasks.until_stop("monitoring", async move {
            close.run_until_cancelled(port).await;
        });
    }
}

/// What a command for the machine with the directory `root` must respect.
fn shell(root: &Path, config: &Config) -> NodeShell {
    let found = Shell::find(|path| root.join(path).exists());
    let file = std::path::absolute(&config.path).unwrap_or_else(|_| config.path.clone());
    let directory = file.parent().filter(|it| *it != system_directory());
    let Connection {
        kind,
        front,
        is_contained,
        obstacle,
    } = config.connection;
    NodeShell {
        resolver_kind: kind.map_or("", ResolverKind::as_str).to_owned(),
        resolver_front: front.map_or("", ResolverKind::as_str).to_owned(),
        is_resolver_contained: is_contained,
        connect_obstacle: obstacle.map_or("", ConnectObstacle::as_str).to_owned(),
        has_sudo: found.has_sudo,
        has_procd: found.has_procd,
        is_image: is_image(),
        directory: directory
            .map(|it| it.display().to_string())
            .unwrap_or_default(),
    }
}
