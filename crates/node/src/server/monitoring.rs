//! The parts that report the state of the node and the cluster: status, peer monitor, health checks and metrics.

use super::core::{Core, Owned};
use super::hosts_file::HostsFile;
use crate::alarms::{Alarms, Courier};
use crate::config::{Config, is_loopback};
use crate::seams::Seams;
use cluster::clock_skew::Clocks;
use cluster::tasks::Tasks;
use monitoring::cluster_status::StatusCollector;
use monitoring::http::{self, Calls, Sources};
use monitoring::peer_monitor::{PeerMonitor, StaleFiles, UnreachablePeers};
use monitoring::watchers::Watchers;
use parking_lot::Mutex;
use std::sync::Arc;
use tokio::sync::watch;

/// Builds the collector of the status, and the sources of health checks and metrics around it.
pub(super) fn build(
    core: &Core,
    owned: &Owned,
    config: &Config,
    seams: &Seams,
    file: &HostsFile,
) -> Sources {
    // A simulated disk is never in memory.
    let is_data_in_memory = seams.kernel_files.is_some() && config.data_is_in_memory();
    let cluster = Arc::new(StatusCollector {
        cluster: config.cluster,
        id: config.id,
        site: config.site.clone(),
        newest_format: seams.newest_format,
        members: core.members.clone(),
        raft: core.raft.clone(),
        peers: Arc::clone(&core.peers),
        applied: core.applied.clone(),
        own_verdicts: file.own.subscribe(),
        failing_targets: watch::Sender::default(),
        published: file.published.subscribe(),
        hooks: file.hook_reports.subscribe(),
        alarm_hooks: file.alarm_hook_reports.subscribe(),
        alarms: file.alarms.subscribe(),
        outlook: watch::Sender::default(),
        delivery_errors: Mutex::default(),
        notes: watch::Sender::default(),
        unsaved: Mutex::default(),
        vips: Mutex::default(),
        resolver: file.resolver.clone(),
        sinks: Watchers::default(),
        stats: core.stats.clone(),
        clock: Arc::clone(&seams.clock),
        memory_limit: core.memory.bytes(),
        is_data_in_memory,
        loses_data: is_data_in_memory && !config.expects_data_in_memory(),
        tls: core.tls.clone(),
        clocks: core.clocks.clone(),
        snapshot_every: config.snapshot_every,
        unreachable: UnreachablePeers::default(),
        stale_files: StaleFiles::default(),
        view: watch::Sender::default(),
        health_port_problem: watch::Sender::default(),
        web: watch::Sender::default(),
        led_since: watch::Sender::default(),
        dns_port: watch::Sender::default(),
        leases: watch::Sender::default(),
        former_nodes: watch::Sender::default(),
        saved_hosts: file.saved_hosts.subscribe(),
        third_vote: Arc::clone(&core.third_vote),
        work: core.work,
    });
    Sources {
        cluster,
        reads: core.reads.clone(),
        edits: core.edits.clone(),
        router: Arc::clone(&core.router),
        commits: owned.leader.commits(),
        publications: Arc::clone(&file.options.durations),
        calls: Arc::new(Calls::new()),
        checks: Arc::default(),
        dns: Arc::default(),
    }
}

/// Builds the task that polls the other nodes, judges the `clocks` and derives the alarms.
pub(super) fn peer_monitor(
    core: &Core,
    sources: &Sources,
    file: &HostsFile,
    clocks: watch::Sender<Clocks>,
) -> PeerMonitor {
    PeerMonitor {
        cluster: Arc::clone(&sources.cluster),
        peers: Arc::clone(&core.peers),
        clock: Arc::clone(&sources.cluster.clock),
        clocks,
        edits: core.edits.clone(),
        divergence: Arc::clone(&core.divergence),
        alarms: file.alarms.clone(),
    }
}

/// Builds the part that sends to destinations, and reads its notes.
pub(super) fn alarms(config: &Config, seams: &Seams, sources: &Sources) -> Arc<Alarms> {
    let alarms = Alarms {
        cluster: Arc::clone(&sources.cluster),
        courier: Courier {
            network: Arc::clone(&seams.network),
            is_on_loopback: is_loopback(config.peer_address()),
            work: sources.cluster.work,
        },
        disk: Arc::clone(&seams.store.disk),
        directory: config.data_dir.clone(),
    };
    alarms.read_notes();
    Arc::new(alarms)
}

/// Spawns the port for health checks and metrics, unless it is off.
pub(super) fn spawn_http(tasks: &mut Tasks, config: &Config, seams: &Seams, sources: Sources) {
    if let Some(listen) = config.health.clone() {
        let network = Arc::clone(&seams.network);
        tasks.spawn("monitoring", |stop| {
            http::run(sources, network, listen, stop)
        });
    }
}
