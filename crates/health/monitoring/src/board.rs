//! The inputs of a node's status: the facts that never change, and what the parts of the node report.

use crate::alarms::Seen;
use crate::client_certificates::ClientCertificates;
use crate::cluster_status::failover::Opinions;
use crate::cluster_view::ClusterView;
use crate::key_refusals::KeyRefusals;
use crate::resolver::ResolverState;
use crate::routers::Watched;
use crate::watchers::Watchers;
use cluster::clock_skew::Clocks;
use hosts::Revision;
use hosts::failover::{Own, Site, Target};
use proto::cluster::{DnsPort, LeaseStatus, LowSpace, ReservationFile, Services, VirtualAddress};
use publish::Published;
use publish::hooks::HookReport;
use raft_store::StoreStats;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::Instant;

/// What stays the same while a node runs.
#[derive(Debug)]
pub struct NodeFacts {
    /// This node's site.
    pub site: Option<Site>,
    /// The newest record format that this node reads.
    pub newest_format: u32,
    /// The memory limit of this node in bytes, if it has one.
    pub memory_limit: Option<u64>,
    /// Whether a reboot of this machine deletes the node's data.
    pub is_data_in_memory: bool,
    /// Whether a reboot would leave the node without the data that it needs to start.
    pub loses_data: bool,
    /// The interval of scheduled snapshots while this node leads.
    pub snapshot_every: Option<Duration>,
    /// What a command for this machine must respect.
    pub shell: proto::cluster::NodeShell,
}

/// What the parts of a node report. The comment of a field begins with the part that has its sender.
#[derive(Debug)]
pub struct StatusBoard {
    /// Publisher: the state of this node's hosts file.
    pub published: watch::Receiver<Published>,
    /// Hooks: their results for the hosts file.
    pub hooks: watch::Receiver<Vec<HookReport>>,
    /// Alarm hooks: their results.
    pub alarm_hooks: watch::Receiver<Vec<HookReport>>,
    /// The part that decides alone: the verdicts of this node while it has no majority.
    pub own_verdicts: watch::Receiver<Own>,
    /// Probes: the opinions of this node.
    pub opinions: watch::Receiver<Opinions>,
    /// Judge, and the part that decides alone: when the targets that work again get the verdict "up".
    pub recoveries: watch::Receiver<Vec<(Target, Instant)>>,
    /// Peer monitor: the other nodes at the last poll, for reports that must cause no calls.
    pub view: watch::Receiver<ClusterView>,
    /// Peer monitor: the present alarms; `None` before the first poll.
    pub alarms: watch::Receiver<Option<Arc<Seen>>>,
    /// Peer monitor: the skew between this node's clock and the clocks of its peers.
    pub clocks: watch::Receiver<Clocks>,
    /// Destinations: why the last attempt to send has failed, by the name of the destination.
    pub delivery_errors: watch::Receiver<HashMap<String, String>>,
    /// Virtual addresses: those of this machine, each with the beginning of its state; `None` until they are read.
    pub vips: watch::Receiver<Option<Vec<(VirtualAddress, Instant)>>>,
    /// Resolver check, comparison and DNS port: the state of the paths to the resolver. `None` without `[resolver]` and
    /// without a secondary on this machine.
    pub resolver: Option<watch::Receiver<ResolverState>>,
    /// Routers: those of this node's site, by name. No health check reads them.
    pub routers: watch::Receiver<BTreeMap<String, Watched>>,
    /// DNS port: its settings and its state; `None` without `[dns]`.
    pub dns_port: watch::Receiver<Option<DnsPort>>,
    /// Leases: their numbers and warnings; `None` without `[leases]`.
    pub leases: watch::Receiver<Option<LeaseStatus>>,
    /// Reservations: the state of their file; `None` without `[reservations]`.
    pub reservations: watch::Receiver<Option<ReservationFile>>,
    /// Sharing: the state of the resolver's own list; `None` without `[shared_list]`.
    pub shared_list: watch::Receiver<Option<proto::cluster::SharedList>>,
    /// Sharing: the state of each list of AdGuard Home, by its URL.
    pub shared_rewrites: watch::Receiver<BTreeMap<String, proto::cluster::SharedList>>,
    /// Following: the state of each followed resolver, by the name of its router.
    pub following: watch::Receiver<BTreeMap<String, proto::cluster::FollowedResolver>>,
    /// Page: whether it and the JSON API are served.
    pub web: watch::Receiver<WebState>,
    /// Port for health checks and metrics: why it is not open; empty if it is open or off.
    pub health_port_problem: watch::Receiver<String>,
    /// Saved hosts and former nodes: the files with hosts that the cluster lacks.
    pub saved_hosts: watch::Receiver<Vec<String>>,
    /// Those of them that can be merged.
    pub saved_changes: watch::Receiver<Vec<proto::cluster::SavedChanges>>,
    /// Former nodes: those that a recovery or a restore has left behind, and that do not stop.
    pub former_nodes: watch::Receiver<Vec<String>>,
    /// Start files: why the node could not start again, if such a fault is known.
    pub start_fault: watch::Receiver<Option<findings::NodeFault>>,
    /// Free space: the file system that has too little of it, if one is known.
    pub low_space: watch::Receiver<Option<LowSpace>>,
    /// Services: those that would not run when they are due.
    pub services: watch::Receiver<Option<Services>>,
    /// Hosts API: the clients that watch this node.
    pub sinks: Watchers,
    /// Port: the certificates with which clients call this node.
    pub client_certificates: Arc<ClientCertificates>,
    /// Waits for the resolver: the last revision that one has seen answered. The hooks read it.
    pub answered: watch::Sender<Revision>,
    /// DNS port: the refused updates of valid keys.
    pub key_refusals: Arc<KeyRefusals>,
    /// Store: the sizes on this node's disk, and the duration of flushes.
    pub stats: StoreStats,
}

impl StatusBoard {
    /// The virtual addresses in the settings of this machine.
    pub fn virtual_addresses(&self) -> Vec<String> {
        let vips = self.vips.borrow();
        let all = vips
            .iter()
            .flatten()
            .flat_map(|(it, _)| [&it.address, &it.ipv6]);
        all.filter(|ip| !ip.is_empty()).cloned().collect()
    }
}

/// Whether a node serves the page and the JSON API.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum WebState {
    /// The node has no `[web]`, or is starting.
    #[default]
    Off,
    /// The page is served at this URL.
    Open(String),
    /// The page cannot be served, for this reason.
    Problem(String),
}
