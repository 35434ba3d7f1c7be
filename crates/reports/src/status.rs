//! The status of a cluster and its nodes, converted from the messages of `ClusterService`.
//!
//! The fields of these types are the keys of the JSON output.

use crate::continuation::ExpectedMove;
use diagnosis::dns::{Judgement, Reports, judge};
use findings::Code;
use hosts::Timestamp;
use proto::cluster as pb;
use proto::convert::timestamp_from_wire;
use serde::{Serialize, Serializer};
use std::collections::BTreeMap;

mod brief;
mod dns;
mod dns_port;
mod hook;
mod leases;
mod machine;
mod pair;
mod problem;
mod resolver;
mod router;
mod settings;
mod sink;
mod states;
mod table;
mod third_vote;
mod vip;

pub use brief::{Brief, Overview};
pub use dns::{Dns, DnsAddress, DnsMachine, DnsState};
pub use dns_port::DnsPort;
pub use hook::{Hook, HookState};
pub use leases::NodeLeases;
pub use machine::{Forgotten, Machine, MachineAddress};
pub use pair::LoneNode;
pub use problem::{ListedProblem, Remedy, Subject};
pub use resolver::{Resolver, ResolverState};
pub use router::{RouterAnswer, RouterCopy, RouterState};
pub use settings::{
    Backups, Delivery, Destination, DestinationRemoved, Destinations, LastBackup, Schedule, Tested,
};
pub use sink::{Sink, Sinks};
pub use states::{AccessState, AddressKind, Role, RouterCheck, Verdict, VipState};
pub use third_vote::ThirdVote;
pub use vip::{Vip, Vips};

/// The state of all nodes, as seen by the node that answered.
#[derive(Serialize, Clone, PartialEq, Debug, Default, utoipa::ToSchema)]
pub struct Status {
    /// The cluster's id, a ULID.
    pub cluster_id: String,
    /// `healthy`, `degraded`, `no quorum` or `unknown`.
    #[schema(value_type = String)]
    pub verdict: Verdict,
    /// The reason for the verdict, one line; may be empty.
    pub explanation: String,
    /// Whether devices get answers, and from which machines.
    pub dns: Dns,
    /// The problems in the explanation, the worst first.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub problems: Vec<ListedProblem>,
    /// The id of the node that answered.
    pub answered_by: u64,
    /// How many more voters may fail before changes stop.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub spare_voters: Option<u32>,
    /// The votes; absent only if a node with version 0.10.0 has answered.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub votes: Option<Votes>,
    /// How far the last change is ahead of all clocks, if a wrong clock has stamped a change.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stamp_ahead_seconds: Option<u64>,
    /// The log entries that the leader has proposed and not applied yet.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub queued: Option<u64>,
    /// Since when the leader leads, RFC 3339.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader_since: Option<String>,
    /// The tiebreaker, if the cluster has two nodes and one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub third_vote: Option<ThirdVote>,
    /// The node of a pair that continues without the other one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub alone: Option<LoneNode>,
    /// The failover names that the answering node would move after `cluster continue`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    pub moves_if_alone: Vec<ExpectedMove>,
    /// Problems that have lasted for two minutes.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub alarms: Vec<Alarm>,
    /// The destinations of alarms.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub destinations: Vec<Destination>,
    /// The last backup and its schedule; absent if there is neither.
    #[serde(skip_serializing_if = "Backups::is_absent")]
    pub backup: Option<Backups>,
    /// What the cluster remembers of its machines, also of those that have left; by node id.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub machines: Vec<Machine>,
    /// The routers, by name.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub routers: Vec<RouterState>,
    /// The access points, by name.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub access_points: Vec<RouterState>,
    /// The numbers of the short table; absent if the answering node does not know them.
    #[serde(skip)]
    pub overview: Option<Overview>,
    /// The newest record format that every member is known to read.
    #[serde(skip)]
    pub usable_format: u32,
    /// All nodes of the cluster.
    pub nodes: Vec<NodeStatus>,
    /// The answer from which all this was made, with its codes.
    #[serde(skip)]
    pub answer: pb::StatusResponse,
}

impl Status {
    /// Who serves each address that devices ask, who stands by, and on what evidence.
    pub fn judgement(&self) -> Judgement<'_> {
        judge(&Reports::of(&self.answer))
    }

    /// Whether the status lists a problem with this code about the node, address or router with this `name`.
    pub fn has_problem(&self, code: Code, name: &str) -> bool {
        let mut problems = self
            .problems
            .iter()
            .filter(|problem| problem.has_code(code));
        problems.any(|problem| problem.subject.iter().any(|subject| subject.name == name))
    }

    /// Whether two voters answer, and each could continue without the other one after a confirmation.
    pub fn is_whole_pair(&self) -> bool {
        let able = self
            .nodes
            .iter()
            .filter(|node| node.other_of_pair.is_some());
        self.alone.is_none() && able.count() == 2
    }

    /// The name of the node of a pair without which the other one continues. New nodes get no vote meanwhile.
    pub fn absent_of_pair(&self) -> Option<&str> {
        if let Some(alone) = &self.alone {
            return Some(&alone.absent);
        }
        let holder = self.third_vote.as_ref()?.held_by.as_ref()?;
        let mut others = self.nodes.iter().filter(|node| node.name != *holder);
        let absent = others.find(|node| !node.reachable)?;
        Some(&absent.name)
    }

    /// The problems of nodes that are due to get a vote. A node in reserve has none.
    pub fn pending_votes(&self) -> impl Iterator<Item = &ListedProblem> {
        self.problems
            .iter()
            .filter(|problem| problem.has_code(Code::Learner))
    }
}

/// The votes of a cluster, with that of the tiebreaker.
#[derive(Serialize, Copy, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct Votes {
    /// The votes that answer.
    pub present: u32,
    /// All votes.
    pub all: u32,
    /// The votes that a change needs. A node of a pair that continues alone needs only its own.
    pub needed: u32,
}

/// The state of one node. If it is unreachable, only id, name, address and its vote are current.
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
    /// The newest record format that the node reads.
    #[serde(skip)]
    pub newest_format: u32,
    /// Whether the leader cannot give it changes.
    #[serde(skip)]
    pub is_cut_off: bool,
    /// Whether its hosts file lacks changes for longer than a write takes.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    pub is_outdated: bool,
    /// Whether the timer of its daily backup is disabled or stopped, or the directory is missing.
    #[serde(skip)]
    pub may_miss_backups: bool,
    /// The random number of the process that has answered; 0 if unknown.
    #[serde(skip)]
    pub instance: u64,
    /// Whether its machine has sudo.
    #[serde(skip)]
    pub has_sudo: bool,
    /// `leader`, `voter`, `learner` or `unknown`.
    #[schema(value_type = String)]
    pub role: Role,
    /// Whether it is a voter, also if it does not answer.
    pub has_vote: bool,
    /// How many further voters could fail after its removal; -1 if a quorum would be missing, or it is the only voter.
    /// Null without a vote.
    pub spare_without: Option<i32>,
    /// Whether the node answered.
    pub reachable: bool,
    /// The id of the other voter, if this node can continue without it after `cluster continue`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub other_of_pair: Option<u64>,
    /// Whether it has not heard that voter since its start, and so lacks what that one may have accepted alone.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub may_lack_changes: bool,
    /// Why the node is unreachable.
    pub problem: Option<String>,
    /// Since when it has not answered, RFC 3339.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub silent_since: Option<String>,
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
    /// The tiebreaker folder on the node, if it has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub vote_folder: Option<String>,
    /// Why the node's port for health checks and metrics is not open.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub health_port_problem: Option<String>,
    /// The address of its web UI and REST API, if it serves them.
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
    /// The built-in DNS server, if the node has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dns: Option<DnsPort>,
    /// The leases, if the node has the `[leases]` table.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leases: Option<NodeLeases>,
    /// Only while the node decides alone on autonomous names.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub alone: Option<Alone>,
    /// The virtual IPs of its machine.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub vips: Vec<Vip>,
}

/// A node without quorum that moves autonomous names by its own probes.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct Alone {
    /// The beginning, RFC 3339.
    pub since: Option<String>,
    /// The addresses of each name that it answers otherwise than the cluster.
    pub moves: BTreeMap<String, Vec<String>>,
}

/// A problem for which nodes run their alarm hooks.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct Alarm {
    /// The same for the same problem on every node.
    pub id: String,
    /// The kind of problem, such as `NODE_SILENT`.
    pub kind: String,
    /// The code of its problem.
    pub code: Option<String>,
    /// What has the problem; null without a code.
    pub subject: Option<Subject>,
    /// The node that has it; for a problem of the whole cluster, the one that answered.
    pub node: String,
    /// One sentence with the problem and the next step.
    pub text: String,
    /// When the node that answered first saw it.
    #[serde(serialize_with = "serialize_time")]
    #[schema(value_type = Option<String>)]
    pub since: Option<Timestamp>,
}

/// The hosts file of a node.
#[derive(Serialize, Clone, PartialEq, Debug, utoipa::ToSchema)]
pub struct Published {
    /// The path of the file.
    pub path: String,
    /// The revision in the file.
    pub revision: u64,
    /// SHA-256 of the whole file, in hexadecimal digits. For a managed block, it is that of a whole file with the same hosts.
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
    /// The same for the routers that the node looks after. The node that has answered also has those without a node.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub routers: Vec<RouterAnswer>,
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
    fn from(answer: pb::StatusResponse) -> Self {
        let (message, judgement) = (answer.clone(), judge(&Reports::of(&answer)));
        let nodes = message.nodes;
        let verdict = match pb::Verdict::try_from(message.verdict) {
            Ok(pb::Verdict::Healthy) => Verdict::Healthy,
            Ok(pb::Verdict::Degraded) => Verdict::Degraded,
            Ok(pb::Verdict::NoQuorum) => Verdict::NoQuorum,
            Ok(pb::Verdict::Unspecified) | Err(_) => Verdict::Unknown,
        };
        let leaders = nodes.iter().filter(|node| node.role() == pb::Role::Leader);
        // A node that has lost its leadership may not know it yet.
        let leader = leaders.max_by_key(|node| node.term).cloned();
        let leader = leader.as_ref();
        let since =
            leader.and_then(|leader| timestamp_from_wire("leader_since", leader.leader_since).ok());
        let stamp_ahead = message.overview.as_ref().map(|all| all.stamp_ahead_seconds);
        let problems = message.overview.iter().flat_map(|all| &all.problems);
        let problems: Vec<_> = problems.cloned().map(ListedProblem::from).collect();
        let votes = message.overview.as_ref().and_then(|all| all.votes);
        let spare_without = |id: u64| answer.overview.as_ref()?.spare_without.get(&id).copied();
        let overview = message.overview.map(Overview::from);
        let complete = |node: NodeStatus| NodeStatus {
            has_vote: match votes {
                Some(_) => spare_without(node.id).is_some(),
                None => node.has_vote,
            },
            spare_without: spare_without(node.id),
            behind: overview
                .as_ref()
                .and_then(|all| all.changes_behind.get(&node.id).copied()),
            silent_since: overview
                .as_ref()
                .and_then(|all| Some(all.silent_since.get(&node.id)?.to_string())),
            round_trip_ms: leader.and_then(|leader| leader.round_trips_ms.get(&node.id).copied()),
            is_cut_off: leader
                .is_some_and(|it| it.stalled.contains(&node.id) || it.unreached.contains(&node.id)),
            is_outdated: judgement
                .machines
                .iter()
                .any(|it| it.node.id == node.id && it.is_outdated),
            vips: node
                .vips
                .into_iter()
                .map(|vip| vip.judged(node.id, &judgement))
                .collect(),
            resolver: node.resolver.map(|check| check.judged(node.id, &judgement)),
            ..node
        };
        let routers: Vec<_> = message.routers.into_iter().map(RouterState::from).collect();
        Self {
            dns: Dns::of(&judgement, &problems, &routers),
            spare_voters: overview.as_ref().map(|all| all.spare_voters),
            votes: votes.map(|votes| Votes {
                present: votes.present,
                all: votes.all,
                needed: votes.needed,
            }),
            stamp_ahead_seconds: stamp_ahead.filter(|seconds| *seconds > 0),
            queued: leader.map(|leader| leader.last_log_index.saturating_sub(leader.applied)),
            leader_since: since.map(|since| since.to_string()),
            cluster_id: message.cluster_id,
            verdict,
            explanation: message.explanation,
            problems,
            answered_by: message.answered_by,
            usable_format: message.usable_format,
            third_vote: message.third_vote.map(|vote| ThirdVote::new(vote, &nodes)),
            alone: LoneNode::among(&nodes),
            moves_if_alone: message.moves_if_alone.into_iter().map(Into::into).collect(),
            destinations: message
                .destinations
                .into_iter()
                .map(Destination::from)
                .collect(),
            backup: message.backup.map(|it| Backups::new(it, &nodes)),
            machines: message.machines.into_iter().map(Machine::from).collect(),
            routers,
            access_points: message.access_points.into_iter().map(Into::into).collect(),
            alarms: message.alarms.into_iter().map(Alarm::from).collect(),
            nodes: nodes.into_iter().map(node).map(complete).collect(),
            overview,
            answer,
        }
    }
}

pub(crate) fn node(message: pb::NodeStatus) -> NodeStatus {
    NodeStatus {
        has_vote: message.role() != pb::Role::Learner,
        spare_without: None,
        web_url: some(message.web_url),
        web_problem: some(message.web_problem),
        behind: None,
        is_cut_off: false,
        is_outdated: false,
        instance: message.instance,
        may_miss_backups: message.services.is_some_and(|it| {
            let mut units = it.disabled.iter();
            !it.missing_directory.is_empty()
                || units.any(|unit| unit == "cron" || unit.contains("backup"))
        }),
        silent_since: None,
        round_trip_ms: None,
        flush_ms: message.flush_ms,
        site: some(message.site),
        has_sudo: message.shell.is_some_and(|it| it.has_sudo),
        newest_format: message.newest_format,
        id: message.id,
        name: message.name,
        address: message.address,
        role: match pb::Role::try_from(message.role) {
            Ok(pb::Role::Leader) => Role::Leader,
            Ok(pb::Role::Voter) => Role::Voter,
            Ok(pb::Role::Learner) => Role::Learner,
            Ok(pb::Role::Unspecified) | Err(_) => Role::Unknown,
        },
        reachable: message.reachable,
        other_of_pair: (message.other_of_pair != 0).then_some(message.other_of_pair),
        may_lack_changes: message.may_lack_changes,
        problem: some(message.problem),
        term: message.term,
        last_log_index: message.last_log_index,
        applied: message.applied,
        revision: message.revision,
        digest: message.digest,
        published: message.published.map(|file| Published {
            path: file.path,
            revision: file.revision,
            sha256: file.sha256,
            writes: file.writes,
            repairs: file.repairs,
            error: some(file.error),
            warnings: file.warnings,
        }),
        // An invalid date is shown as unknown, not as an error.
        certificate_expires_at: timestamp_from_wire("time", message.certificate_expires_at).ok(),
        version: message.version,
        hosts: message.hosts,
        store: message.store.map(|size| StoreSize {
            log_bytes: size.log_bytes,
            log_segments: size.log_segments,
            snapshot_index: size.snapshot_index,
            snapshot_bytes: size.snapshot_bytes,
            purged_index: size.purged_index,
        }),
        memory: message.memory.map(|it| Memory {
            limit_bytes: (it.limit_bytes > 0).then_some(it.limit_bytes),
            needed_bytes: it.needed_bytes,
            suspended: it.suspended,
        }),
        hooks: message.hooks.into_iter().map(Hook::from).collect(),
        sinks: Sinks {
            watchers: message.watchers,
            known: message.sinks_total,
            failing: message.sinks_failing,
            listed: message.sinks.into_iter().map(Sink::from).collect(),
        },
        vote_folder: message.vote_folder.and_then(|folder| some(folder.path)),
        health_port_problem: some(message.health_port_problem),
        alone: message.alone.map(|alone| Alone {
            since: timestamp_from_wire("since", alone.since)
                .ok()
                .map(|it| it.to_string()),
            moves: alone
                .moves
                .into_iter()
                .map(|it| (it.name, it.addresses))
                .collect(),
        }),
        vips: message.vips.into_iter().map(Vip::from).collect(),
        resolver: message.resolver.map(Resolver::from),
        dns: message.dns.map(DnsPort::from),
        leases: message.leases.map(NodeLeases::from),
    }
}

impl From<pb::Alarm> for Alarm {
    fn from(message: pb::Alarm) -> Self {
        Self {
            id: message.id,
            kind: message.kind,
            code: some(message.code),
            subject: message.subject.map(Subject::from),
            node: message.node,
            text: message.text,
            // An invalid time is shown as unknown, not as an error.
            since: timestamp_from_wire("since", message.since).ok(),
        }
    }
}

impl From<pb::PublishOutcome> for Publication {
    fn from(message: pb::PublishOutcome) -> Self {
        use pb::publish_outcome::Result as Outcome;
        Self {
            resolver: ResolverState::after_wait(message.resolver),
            routers: message.routers.into_iter().map(Into::into).collect(),
            id: message.id,
            name: message.name,
            result: match Outcome::try_from(message.result) {
                Ok(Outcome::Published) => PublicationState::Published,
                Ok(Outcome::Unreachable) => PublicationState::Unreachable,
                Ok(Outcome::Failed) => PublicationState::Failed,
                Ok(Outcome::Pending) => PublicationState::Pending,
                Ok(Outcome::Unspecified) | Err(_) => PublicationState::Unknown,
            },
            revision: message.revision,
            problem: some(message.problem),
        }
    }
}

pub(crate) fn some(text: String) -> Option<String> {
    (!text.is_empty()).then_some(text)
}

fn serialize_time<S: Serializer>(time: &Option<Timestamp>, into: S) -> Result<S::Ok, S::Error> {
    match time {
        Some(time) => into.collect_str(time),
        None => into.serialize_none(),
    }
}
