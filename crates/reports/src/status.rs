//! The status of a cluster and its nodes, converted from the messages of `ClusterService`.
//!
//! The fields of these types are the keys of the JSON output.

use hosts::Timestamp;
use proto::cluster as pb;
use proto::convert::timestamp_from_wire;
use serde::{Serialize, Serializer};

mod alarm;
mod brief;
mod dns_port;
mod hook;
mod leases;
mod resolver;
mod sink;
mod table;
mod third_vote;

pub use alarm::Alarm;
pub use brief::{Brief, Overview};
pub use dns_port::DnsPort;
pub use hook::{Hook, HookState};
pub use leases::NodeLeases;
pub use resolver::{Resolver, ResolverState};
pub use sink::{Sink, Sinks};
pub use third_vote::ThirdVote;

/// The state of all nodes, as seen by the node that answered.
#[derive(Serialize, Clone, PartialEq, Debug, Default, utoipa::ToSchema)]
pub struct Status {
    /// The cluster's id, a ULID.
    pub cluster_id: String,
    /// `healthy`, `degraded`, `no quorum` or `unknown`.
    pub verdict: &'static str,
    /// The reason for the verdict, one line; may be empty.
    pub explanation: String,
    /// The id of the node that answered.
    pub answered_by: u64,
    /// How many more voters may fail before changes stop.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub spare_voters: Option<u32>,
    /// The log entries that the leader has proposed and not applied yet.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub queued: Option<u64>,
    /// Since when the leader leads, RFC 3339.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader_since: Option<String>,
    /// The third vote, if the cluster has two nodes and one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub third_vote: Option<ThirdVote>,
    /// Problems that have lasted for two minutes.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub alarms: Vec<Alarm>,
    /// The numbers of the short table; absent if the answering node does not know them.
    #[serde(skip)]
    pub overview: Option<Overview>,
    /// The newest record format that every member is known to read; 0 from earlier versions.
    #[serde(skip)]
    pub usable_format: u32,
    /// All nodes of the cluster.
    pub nodes: Vec<NodeStatus>,
}

/// The state of one node. If it is unreachable, only id, name and address are current.
#[derive(Serialize, Clone, PartialEq, Debug, Default, utoipa::ToSchema)]
pub struct NodeStatus {
    /// The node's id.
    pub id: u64,
    /// The node's name.
    pub name: String,
    /// The address for clients and other nodes, `HOST:PORT`.
    pub address: String,
    /// The site of the node. Nodes of one site have equal hosts files.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub site: Option<String>,
    /// The newest record format that the node reads; 0 from earlier versions.
    #[serde(skip)]
    pub newest_format: u32,
    /// `leader`, `voter`, `learner` or `unknown`.
    pub role: &'static str,
    /// Whether the node answered.
    pub reachable: bool,
    /// Why the node is unreachable.
    pub problem: Option<String>,
    /// The current Raft term.
    pub term: u64,
    /// Index of the last entry in the node's log.
    pub last_log_index: u64,
    /// Index of the last applied log entry.
    pub applied: u64,
    /// The last applied change of hosts.
    pub revision: u64,
    /// SHA-256 of the state at `applied`; equal on all nodes with the same index.
    pub digest: String,
    /// The node's hosts file, if it has written one.
    pub published: Option<Published>,
    /// End of the validity of the node's certificate.
    #[serde(serialize_with = "serialize_time")]
    #[schema(value_type = Option<String>)]
    pub certificate_expires_at: Option<Timestamp>,
    /// The version of router-hosts.
    pub version: String,
    /// Number of hosts.
    pub hosts: u64,
    /// Size of the data directory's log and snapshot.
    pub store: Option<StoreSize>,
    /// The estimated memory that the node needs; absent in versions that do not report it.
    pub memory: Option<Memory>,
    /// The hooks, in the order of the node's configuration.
    pub hooks: Vec<Hook>,
    /// The clients that watch the node.
    pub sinks: Sinks,
    /// The folder of the third vote on the node, if it has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub vote_folder: Option<String>,
    /// Why the node's port for health checks and metrics is not open.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub health_port_problem: Option<String>,
    /// The address of its page and JSON API, if it serves them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub web_url: Option<String>,
    /// Why it does not, although it is configured to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub web_problem: Option<String>,
    /// How many of the newest changes it has not applied.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub behind: Option<u64>,
    /// The round trip from the leader to it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub round_trip_ms: Option<u32>,
    /// How long a flush of its log takes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub flush_ms: Option<u32>,
    /// The resolver check, if the node has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resolver: Option<Resolver>,
    /// The DNS port, if the node has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dns: Option<DnsPort>,
    /// The leases, if the node has the table `[leases]`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leases: Option<NodeLeases>,
}

/// The hosts file of a node.
#[derive(Serialize, Clone, PartialEq, Debug, utoipa::ToSchema)]
pub struct Published {
    /// The path of the file.
    pub path: String,
    /// The revision in the file.
    pub revision: u64,
    /// SHA-256 of the whole file, or of the content of the managed block, in hexadecimal digits.
    pub sha256: String,
    /// Number of writes since the node started.
    pub writes: u64,
    /// Number of writes after another process had changed the file, since the node started.
    pub repairs: u64,
    /// Why the newest revision could not be written.
    pub error: Option<String>,
    /// Problems that do not prevent writes.
    pub warnings: Vec<String>,
}

/// The size of a node's log and snapshot.
#[derive(Serialize, Clone, PartialEq, Debug, utoipa::ToSchema)]
pub struct StoreSize {
    /// Size of the log.
    pub log_bytes: u64,
    /// Number of log files.
    pub log_segments: u64,
    /// Index of the last log entry in the snapshot.
    pub snapshot_index: u64,
    /// Size of the snapshot.
    pub snapshot_bytes: u64,
    /// Index of the last entry that was removed from the log. A node whose log ends before it needs a snapshot.
    pub purged_index: u64,
}

/// The memory that a node needs for its hosts and snapshots.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct Memory {
    /// The limit of the node, if one is known.
    pub limit_bytes: Option<u64>,
    /// The estimated need.
    pub needed_bytes: u64,
    /// The hosts do not fit, so the node does not take part in the cluster.
    pub suspended: bool,
}

/// Whether a node has published a revision in its hosts file.
#[derive(Serialize, Clone, PartialEq, Debug, utoipa::ToSchema)]
pub struct Publication {
    /// The node's id.
    pub id: u64,
    /// The node's name.
    pub name: String,
    /// The state of the publication.
    pub result: PublicationState,
    /// The revision in the node's file.
    pub revision: u64,
    /// Why the revision is not published, or the wrong answer of the resolver.
    pub problem: Option<String>,
    /// The result of the resolver check, if it was requested and the node has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resolver: Option<ResolverState>,
}

/// The state of a [`Publication`].
#[derive(Serialize, Copy, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum PublicationState {
    /// The file has the revision.
    Published,
    /// The node did not answer.
    Unreachable,
    /// The node could not write its file.
    Failed,
    /// The node had not written its file when the time was over.
    Pending,
    /// A state that this version does not know.
    Unknown,
}

impl From<pb::StatusResponse> for Status {
    fn from(message: pb::StatusResponse) -> Self {
        let pb::StatusResponse {
            cluster_id,
            verdict,
            explanation,
            nodes,
            answered_by,
            third_vote,
            alarms,
            overview,
            usable_format,
        } = message;
        let verdict = match pb::Verdict::try_from(verdict) {
            Ok(pb::Verdict::Healthy) => "healthy",
            Ok(pb::Verdict::Degraded) => "degraded",
            Ok(pb::Verdict::NoQuorum) => "no quorum",
            Ok(pb::Verdict::Unspecified) | Err(_) => "unknown",
        };
        let leaders = nodes.iter().filter(|node| node.role() == pb::Role::Leader);
        // A node that has lost its leadership may not know it yet.
        let leader = leaders.max_by_key(|node| node.term).cloned();
        let leader = leader.as_ref();
        let since =
            leader.and_then(|leader| timestamp_from_wire("leader_since", leader.leader_since).ok());
        let overview = overview.map(Overview::from);
        let complete = |node: NodeStatus| NodeStatus {
            behind: overview
                .as_ref()
                .and_then(|all| all.changes_behind.get(&node.id).copied()),
            round_trip_ms: leader.and_then(|leader| leader.round_trips_ms.get(&node.id).copied()),
            ..node
        };
        Self {
            spare_voters: overview.as_ref().map(|all| all.spare_voters),
            queued: leader.map(|leader| leader.last_log_index.saturating_sub(leader.applied)),
            leader_since: since.map(|since| since.to_string()),
            cluster_id,
            verdict,
            explanation,
            answered_by,
            usable_format,
            third_vote: third_vote.map(|vote| ThirdVote::new(vote, &nodes)),
            alarms: alarms.into_iter().map(Alarm::from).collect(),
            nodes: nodes.into_iter().map(node).map(complete).collect(),
            overview,
        }
    }
}

pub(crate) fn node(message: pb::NodeStatus) -> NodeStatus {
    let pb::NodeStatus {
        id,
        name,
        address,
        role,
        reachable,
        problem,
        term,
        last_log_index,
        applied,
        revision,
        digest,
        published,
        certificate_expires_at,
        version,
        hosts,
        store,
        hooks,
        watchers,
        sinks,
        sinks_total,
        sinks_failing,
        // Parts of the explanation.
        unreached: _,
        vote_obstacle: _,
        clock_problem: _,
        loses_data: _,
        slow_majority_ms: _,
        // The explanation and the alarms name them.
        saved_hosts: _,
        former_nodes: _,
        memory,
        // Its other fields are in the third vote of the cluster.
        vote_folder,
        health_port_problem,
        flush_ms,
        web_url,
        web_problem,
        // Parts of the status of the cluster.
        leader_since: _,
        round_trips_ms: _,
        site,
        newest_format,
        resolver,
        dns,
        leases,
    } = message;
    NodeStatus {
        web_url: some(web_url),
        web_problem: some(web_problem),
        behind: None,
        round_trip_ms: None,
        flush_ms,
        site: some(site),
        newest_format,
        id,
        name,
        address,
        role: match pb::Role::try_from(role) {
            Ok(pb::Role::Leader) => "leader",
            Ok(pb::Role::Voter) => "voter",
            Ok(pb::Role::Learner) => "learner",
            Ok(pb::Role::Unspecified) | Err(_) => "unknown",
        },
        reachable,
        problem: some(problem),
        term,
        last_log_index,
        applied,
        revision,
        digest,
        published: published.map(
            |pb::Published {
                 path,
                 revision,
                 sha256,
                 writes,
                 error,
                 repairs,
                 warnings,
             }| Published {
                path,
                revision,
                sha256,
                writes,
                repairs,
                error: some(error),
                warnings,
            },
        ),
        // An invalid date is shown as unknown, not as an error.
        certificate_expires_at: timestamp_from_wire(
            "certificate_expires_at",
            certificate_expires_at,
        )
        .ok(),
        version,
        hosts,
        store: store.map(
            |pb::StoreSize {
                 log_bytes,
                 log_segments,
                 snapshot_index,
                 snapshot_bytes,
                 purged_index,
             }| StoreSize {
                log_bytes,
                log_segments,
                snapshot_index,
                snapshot_bytes,
                purged_index,
            },
        ),
        memory: memory.map(
            |pb::NodeMemory {
                 limit_bytes,
                 needed_bytes,
                 suspended,
             }| Memory {
                limit_bytes: (limit_bytes > 0).then_some(limit_bytes),
                needed_bytes,
                suspended,
            },
        ),
        hooks: hooks.into_iter().map(Hook::from).collect(),
        sinks: Sinks {
            watchers,
            known: sinks_total,
            failing: sinks_failing,
            listed: sinks.into_iter().map(Sink::from).collect(),
        },
        vote_folder: vote_folder.and_then(|folder| some(folder.path)),
        health_port_problem: some(health_port_problem),
        resolver: resolver.map(Resolver::from),
        dns: dns.map(DnsPort::from),
        leases: leases.map(NodeLeases::from),
    }
}

impl From<pb::PublishOutcome> for Publication {
    fn from(message: pb::PublishOutcome) -> Self {
        use pb::publish_outcome::Result as Outcome;
        let pb::PublishOutcome {
            id,
            name,
            result,
            revision,
            problem,
            resolver,
        } = message;
        Self {
            resolver: ResolverState::after_wait(resolver),
            id,
            name,
            result: match Outcome::try_from(result) {
                Ok(Outcome::Published) => PublicationState::Published,
                Ok(Outcome::Unreachable) => PublicationState::Unreachable,
                Ok(Outcome::Failed) => PublicationState::Failed,
                Ok(Outcome::Pending) => PublicationState::Pending,
                Ok(Outcome::Unspecified) | Err(_) => PublicationState::Unknown,
            },
            revision,
            problem: some(problem),
        }
    }
}

fn some(text: String) -> Option<String> {
    (!text.is_empty()).then_some(text)
}

fn serialize_time<S: Serializer>(time: &Option<Timestamp>, into: S) -> Result<S::Ok, S::Error> {
    match time {
        Some(time) => into.collect_str(time),
        None => into.serialize_none(),
    }
}
