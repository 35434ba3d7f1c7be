//! Health checks and metrics of a node, over HTTP/1.1 on a port of their own.
//!
//! The port is for programs on the same machine: it has no TLS and no sign-in, and listens on loopback by default. No
//! request changes anything. Only `/readyz` and `?current` make a call to another node; everything else is answered
//! from what the node knows. A port that cannot be opened is reported and retried, and never stops the node.
//!
//! ```text
//! port ──► answer ──► host_header   is the request meant for this node?
//!                 ├─► checks        /livez, /readyz, /healthz
//!                 ├─► status        /status, /version
//!                 └─► metrics       /metrics, written by exposition
//! ```

mod answer;
mod calls;
mod catch_up;
mod checks;
mod dns;
mod exposition;
mod failover;
mod file_lateness;
mod host_header;
mod metrics;
mod port;
pub mod query;
mod status;

pub use calls::{Calls, CountCalls, CountedService};
pub use dns::DnsCounts;
pub use failover::CheckCounts;
pub use host_header::OwnNames;

use crate::cluster_status::StatusCollector;
use crate::leader_contact::LeaderContact;
use cluster::forward::Forwarder;
use cluster::leader::EditSessions;
use cluster::network::Network;
use cluster::reads::Reads;
use file_lateness::FileLateness;
use hosts::Timestamp;
use raft_store::histogram::Histogram;
use std::sync::Arc;
use tokio::sync::watch;

/// The parts of a node that the answers come from.
#[derive(Debug)]
pub struct Sources {
    /// The state of this node, and what it knows of the others.
    pub cluster: Arc<StatusCollector>,
    /// Linearizable reads, for the readiness.
    pub reads: Reads,
    /// The edit sessions of this node while it leads.
    pub edits: EditSessions,
    /// Counts forwarded calls.
    pub forwarder: Arc<Forwarder>,
    /// How long the changes that this node proposed took.
    pub commits: Arc<Histogram>,
    /// How long the writes of the hosts file took.
    pub publications: Arc<Histogram>,
    /// The calls of clients.
    pub calls: Arc<Calls>,
    /// The probes and verdicts of this node.
    pub checks: Arc<CheckCounts>,
    /// The responses of the DNS port.
    pub dns: Arc<DnsCounts>,
    /// Whether edits elsewhere disable entries of the resolver beside the node.
    pub allows_edits: bool,
}

/// The sources, and what is observed while the port is in use.
#[derive(Debug)]
struct Node {
    sources: Sources,
    /// The address of the port, as configured.
    listen: String,
    /// Receives why the port is not open.
    port_problem: watch::Sender<String>,
    contact: LeaderContact,
    lateness: FileLateness,
    catch_up: catch_up::CatchUp,
    started: Timestamp,
}

/// Answers requests at `listen`, `HOST:PORT`. A port that cannot be opened is reported to `port_problem`, and tried again.
pub async fn run(
    sources: Sources,
    network: Arc<dyn Network>,
    listen: String,
    port_problem: watch::Sender<String>,
) {
    let node = Arc::new(Node {
        started: sources.cluster.handles.clock.now(),
        sources,
        listen,
        port_problem,
        contact: LeaderContact::default(),
        lateness: FileLateness::default(),
        catch_up: catch_up::CatchUp::default(),
    });
    let cluster = &node.sources.cluster;
    // None of the three returns.
    tokio::select! {
        () = port::serve(&node, &*network) => {}
        () = node.contact.follow(&cluster.handles) => {}
        () = node.lateness.follow(cluster) => {}
    }
}
