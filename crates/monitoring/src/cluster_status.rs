//! Collects the states of the nodes for the status.

use crate::alarms::Outlook;
use crate::cluster_view::ClusterView;
use crate::http::OwnNames;
use crate::notes::Notes;
use crate::peer_monitor::{StaleFiles, UnreachablePeers};
use crate::problems::{self, Outages, Survey};
use crate::resolver::{ResolverState, wait_answering};
use crate::watchers::Watchers;
use ::third_vote::is_third_vote;
use cluster::clock_skew::Clocks;
use cluster::members::Members;
use cluster::peers::Peers;
use cluster::raft::{Raft, ServerState, WatchReceiver as _, known_leader, lease, read_index};
use cluster::stalled_disk::stall;
use cluster::third_vote::{CHECK_TIME, ThirdVote};
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use hosts::failover::{Own, Site, Target};
use hosts::{Revision, Timestamp, memory};
use identity::clock::Clock;
use identity::tls::Tls;
use identity::uri_name::ClusterId;
use parking_lot::Mutex;
use proto::cluster::{
    self as wire, NodeMemory, NodeStatus, PublishOutcome, Role, StatusResponse, StoreSize,
    publish_outcome,
};
use proto::convert::{timestamp_from_wire, timestamp_to_wire};
use publish::hooks::HookReport;
use publish::hooks::alarms::Alarm;
use publish::{self, Published};
use raft_store::disk::Work;
use raft_store::raft::Member;
use raft_store::{Applied, StoreStats};
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

mod backup;
pub mod destinations;
mod failover;
mod held_work;
pub mod hooks;
pub(crate) mod overview;
mod sinks;
pub(crate) mod third_vote;

pub use backup::Unsaved;

/// The sources of this node's status and the connections to its peers.
#[derive(Debug)]
pub struct StatusCollector {
    /// The cluster's id.
    pub cluster: ClusterId,
    /// This node's id.
    pub id: u64,
    /// This node's site.
    pub site: Option<Site>,
    /// The newest record format that this node reads.
    pub newest_format: u32,
    /// This node and the other members.
    pub members: Members,
    /// The Raft instance.
    pub raft: Raft,
    /// The other nodes.
    pub peers: Arc<Peers>,
    /// The newest applied projection.
    pub applied: watch::Receiver<Arc<Applied>>,
    /// The verdicts of this node while it decides alone.
    pub own_verdicts: watch::Receiver<Own>,
    /// The targets whose probes by this node fail.
    pub failing_targets: watch::Sender<Vec<Target>>,
    /// The state of this node's hosts file.
    pub published: watch::Receiver<Published>,
    /// Results of this node's hooks for the hosts file.
    pub hooks: watch::Receiver<Vec<HookReport>>,
    /// Results of this node's hooks for alarms.
    pub alarm_hooks: watch::Receiver<Vec<HookReport>>,
    /// The present problems, as the peer monitor finds them; `None` before its first poll.
    pub alarms: watch::Receiver<Option<Vec<Alarm>>>,
    /// What the tasks of the destinations need of the last poll.
    pub outlook: watch::Sender<Outlook>,
    /// Why the last attempt of this node to send to a destination has failed, by the name of the destination.
    pub delivery_errors: Mutex<HashMap<String, String>>,
    /// Deliveries and backups that this node knows of.
    pub notes: watch::Sender<Notes>,
    /// The virtual addresses of this machine, each with the beginning of its state.
    pub vips: Mutex<Vec<(wire::VirtualAddress, Instant)>>,
    /// The first change that the last backup lacks.
    pub unsaved: Mutex<Option<Unsaved>>,
    /// The result of the resolver check; `None` without `[resolver]` and without a secondary on this machine.
    pub resolver: Option<watch::Sender<ResolverState>>,
    /// Clients that watch this node.
    pub sinks: Watchers,
    /// Sizes on this node's disk.
    pub stats: StoreStats,
    /// This node's clock.
    pub clock: Arc<dyn Clock>,
    /// The memory limit of this node in bytes, if it has one.
    pub memory_limit: Option<u64>,
    /// Whether a reboot of this machine deletes the node's data.
    pub is_data_in_memory: bool,
    /// Whether the node could not start after that.
    pub loses_data: bool,
    /// This node's certificates.
    pub tls: watch::Receiver<Arc<Tls>>,
    /// The skew between this node's clock and its peers.
    pub clocks: watch::Receiver<Clocks>,
    /// The interval of scheduled snapshots while this node leads.
    pub snapshot_every: Option<Duration>,
    /// Peers that do not answer, each with the time since when.
    pub unreachable: UnreachablePeers,
    /// Nodes with an outdated hosts file.
    pub stale_files: StaleFiles,
    /// The other nodes at the last poll, for reports that must cause no calls.
    pub view: watch::Sender<ClusterView>,
    /// Why the port for health checks and metrics is not open; empty if it is, or if there is none.
    pub health_port_problem: watch::Sender<String>,
    /// The state of the page and the JSON API.
    pub web: watch::Sender<WebState>,
    /// The last term in which this node has led, and when a status first showed that.
    pub led_since: watch::Sender<Option<(u64, Timestamp)>>,
    /// The settings and the state of the DNS port; `None` without `[dns]`.
    pub dns_port: watch::Sender<Option<wire::DnsPort>>,
    /// The numbers and warnings of leases; `None` without `[leases]`.
    pub leases: watch::Sender<Option<wire::LeaseStatus>>,
    /// The files with hosts that this node had before it took the leader's state.
    pub saved_hosts: watch::Receiver<Vec<String>>,
    /// The nodes that a recovery or a restore of this one has left behind, and that do not stop.
    pub former_nodes: watch::Sender<Vec<String>>,
    /// The third vote of two nodes, as this node uses it.
    pub third_vote: Arc<ThirdVote>,
    /// Where the hash of the hosts file is calculated.
    pub work: Work,
}

/// Whether a node serves the page and the JSON API.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum WebState {
    /// It is not configured to, or is starting.
    #[default]
    Off,
    /// It does, at this URL.
    Open(String),
    /// It cannot, for this reason.
    Problem(String),
}

/// Timeout of a status request to a peer, which may wait for the folder of the third vote.
const ANSWER_TIME: Duration = CHECK_TIME.saturating_add(Duration::from_millis(700));

/// Timeout for the confirmation of a leader: longer than a leader with the default timings tries to reach a majority.
pub const CONFIRMATION_TIME: Duration = Duration::from_millis(1500);

impl StatusCollector {
    /// The state of this node, without the hash of its hosts file.
    pub fn own_status(&self) -> NodeStatus {
        let published = self.published.borrow().clone();
        self.status_of(published, None)
    }

    /// The state of this node. After a write, the first call calculates the hash of the hosts file.
    pub async fn own_status_with_hash(&self) -> NodeStatus {
        let published = self.published.borrow().clone();
        let hash = match &published.sha256 {
            // Without a thread, the status has all but the hash.
            Some(hash) => hash.calculate(self.work).await.ok(),
            None => None,
        };
        self.status_of(published, hash)
    }

    fn status_of(&self, published: Published, sha256: Option<[u8; 32]>) -> NodeStatus {
        let metrics = self.raft.metrics().borrow_watched().clone();
        let applied = Arc::clone(&self.applied.borrow());
        let Published {
            path,
            revision,
            writes,
            repairs,
            error,
            warnings,
            ahead,
            ..
        } = published;
        let ahead =
            ahead.then(|| format!("its hosts file has revision {revision}: {}", publish::AHEAD));
        let size = self.stats.sizes();
        let reports = self.sinks.reports();
        let failing = reports.iter().filter(|sink| sink.state.is_failing());
        let current_set = (!reports.is_empty()).then(|| {
            let published = applied.projection.visible(self.site.as_ref());
            published.enabled_digest().to_string()
        });
        let count = |number| u32::try_from(number).unwrap_or(u32::MAX);
        let memory_needed = applied.projection.memory_bytes();
        let memory_problem = self.memory_problem(memory_needed);
        let clock_problem = self.clock_problem();
        let (web_url, web_problem) = match self.web.borrow().clone() {
            WebState::Off => (String::new(), String::new()),
            WebState::Open(url) => (url, String::new()),
            WebState::Problem(problem) => (String::new(), problem),
        };
        let leads = metrics.state == ServerState::Leader;
        NodeStatus {
            web_url,
            web_problem,
            leader_since: leads.then(|| timestamp_to_wire(self.leader_since(metrics.current_term))),
            round_trips_ms: match leads {
                true => self.peers.round_trips().into_iter().collect(),
                false => HashMap::new(),
            },
            id: self.id,
            name: self.members.own.name.clone(),
            address: self.members.own.address.clone(),
            role: role(metrics.state).into(),
            reachable: true,
            problem: self
                .disk_problem()
                .or_else(|| clock_problem.clone())
                .or(ahead)
                .or(memory_problem)
                .unwrap_or_default(),
            term: metrics.current_term,
            last_log_index: metrics.last_log_index.unwrap_or(0),
            applied: applied.index().unwrap_or(0),
            revision: applied.projection.revision().get(),
            digest: applied.digest().to_string(),
            published: Some(wire::Published {
                path: path.display().to_string(),
                revision: revision.get(),
                sha256: sha256.map(|hash| hosts::hex(&hash)).unwrap_or_default(),
                writes,
                error: error.unwrap_or_default(),
                repairs,
                warnings,
            }),
            certificate_expires_at: Some(timestamp_to_wire(self.tls.borrow().not_after())),
            version: env!("CARGO_PKG_VERSION").into(),
            hosts: applied.projection.len() as u64,
            store: Some(StoreSize {
                log_bytes: size.log_bytes,
                log_segments: size.log_segments as u64,
                snapshot_index: size.snapshot_last.map_or(0, |id| id.index),
                snapshot_bytes: size.snapshot_bytes,
                purged_index: size.purged_index.unwrap_or(0),
            }),
            hooks: [&self.hooks, &self.alarm_hooks]
                .into_iter()
                .flat_map(|reports| reports.borrow().clone())
                .map(|report| hooks::to_wire(&report))
                .collect(),
            watchers: count(self.sinks.watchers()),
            sinks_total: count(reports.len()),
            sinks_failing: count(failing.count()),
            sinks: sinks::to_wire(reports, &current_set.unwrap_or_default()),
            unreached: match metrics.state {
                // A peer that is back answers before the next poll of the monitor.
                ServerState::Leader => {
                    let unreachable = self.unreachable.since().into_keys();
                    unreachable.filter(|id| !self.peers.answers(*id)).collect()
                }
                _ => Vec::new(),
            },
            // No flush ends on a disk that has stalled, so the last ones do not show it.
            flush_ms: stall(&self.stats)
                .or_else(|| self.stats.flush_time())
                .map(|time| u32::try_from(time.as_millis()).unwrap_or(u32::MAX)),
            memory: Some(NodeMemory {
                limit_bytes: self.memory_limit.unwrap_or(0),
                needed_bytes: memory_needed,
                suspended: false,
            }),
            vote_obstacle: self.vote_obstacle().unwrap_or_default().into(),
            vote_folder: Some(third_vote::to_wire(self.third_vote.report())),
            health_port_problem: self.health_port_problem.borrow().clone(),
            former_nodes: self.former_nodes.borrow().clone(),
            saved_hosts: self.saved_hosts.borrow().clone(),
            clock_problem: clock_problem.unwrap_or_default(),
            held_work: self.held_work(leads, &applied.projection),
            loses_data: self.loses_data,
            alarm_ids: match leads {
                true => self
                    .alarms
                    .borrow()
                    .iter()
                    .flatten()
                    .map(|it| it.id.clone())
                    .collect(),
                false => Vec::new(),
            },
            vips: Vec::from_iter(
                self.vips
                    .lock()
                    .iter()
                    .map(|(it, since)| wire::VirtualAddress {
                        seconds: since.elapsed().as_secs(),
                        ..it.clone()
                    }),
            ),
            delivery_errors: self.delivery_errors.lock().clone(),
            alone: self.alone(&applied.projection),
            failing_answers: self.failing_answers(&applied.projection),
            slow_majority_ms: match metrics.state {
                ServerState::Leader => self.slow_majority_ms().unwrap_or(0),
                _ => 0,
            },
            site: Site::text_of(self.site.as_ref()),
            newest_format: self.newest_format,
            resolver: self.resolver.as_ref().map(|state| state.borrow().to_wire()),
            dns: self.dns_port.borrow().clone(),
            leases: self.leases.borrow().clone(),
        }
    }

    /// Since when this node leads in `term`. The peer monitor asks for the status within 2 s after an election.
    fn leader_since(&self, term: u64) -> Timestamp {
        let noted = self.led_since.borrow().filter(|(led, _)| *led == term);
        let (_, since) = noted.unwrap_or_else(|| (term, self.clock.now()));
        self.led_since.send_replace(Some((term, since)));
        since
    }

    /// The virtual addresses in the settings of this machine.
    pub fn virtual_addresses(&self) -> Vec<String> {
        let vips = self.vips.lock();
        let all = vips.iter().flat_map(|(it, _)| [&it.address, &it.ipv6]);
        all.filter(|ip| !ip.is_empty()).cloned().collect()
    }

    /// Whether a request with this `Host` header is meant for this node. `more` are further names or `HOST:PORT`.
    pub fn is_own_host(&self, header: &str, more: &[&str]) -> bool {
        let Member { name, address } = &self.members.own;
        // With a port, an IPv6 address stays whole.
        let shared: Vec<_> = self
            .virtual_addresses()
            .iter()
            .map(|ip| format!("{ip}:0"))
            .collect();
        let own = OwnNames::new(
            [name.as_str(), address]
                .into_iter()
                .chain(more.iter().copied())
                .chain(shared.iter().map(String::as_str)),
        );
        let applied = Arc::clone(&self.applied.borrow());
        own.include(header, |name| {
            let records = applied.projection.named(name);
            let in_use = records.iter().filter(|record| record.enabled);
            in_use.filter_map(|record| record.address()).collect()
        })
    }

    /// The round trip from this leader to a majority, if changes may fail because of it. A change needs a valid lease,
    /// which begins when a heartbeat is due: beyond two thirds of the lease, the answer leaves too little of it.
    fn slow_majority_ms(&self) -> Option<u32> {
        let time = self.peers.round_trip_to_majority(&self.members.voters())?;
        let is_slow = time > lease(&self.raft) * 2 / 3 && !self.third_vote.is_held();
        is_slow.then(|| u32::try_from(time.as_millis()).unwrap_or(u32::MAX))
    }

    /// Why this node must not get a vote, although it has all changes. Every condition that only the node itself can
    /// check belongs here.
    fn vote_obstacle(&self) -> Option<&'static str> {
        let after_reboot = "its data is in memory, so it would lose its votes at a reboot";
        self.is_data_in_memory.then_some(after_reboot)
    }

    /// The problem of a node that would not load its hosts again.
    fn memory_problem(&self, needed: u64) -> Option<String> {
        let over = memory::check(needed, self.memory_limit?).err()?;
        Some(format!(
            "{over}: it will not take part after its next start; {}",
            memory::REMEDY
        ))
    }

    /// The problem of a node that can store no changes at the moment.
    fn disk_problem(&self) -> Option<String> {
        stall(&self.stats).map(|_| {
            "its disk does not answer: check the disk and the kernel log, and restart the machine if this lasts"
                .to_owned()
        })
    }

    fn clock_problem(&self) -> Option<String> {
        let ms = self.clocks.borrow().own_off_ms?;
        if let Some(shown) = self.unset_clock() {
            return Some(format!(
                "its clock is not set and shows {shown}: this node cannot lead until it is set"
            ));
        }
        let way = if ms > 0 { "ahead of" } else { "behind" };
        Some(format!(
            "its clock is {} s {way} the other nodes: correct it, because this node cannot lead until then",
            ms.abs() / 1000
        ))
    }

    /// The time that this node's clock shows, if it was not set since the machine started.
    fn unset_clock(&self) -> Option<Timestamp> {
        let shown = self.clock.now();
        (shown < self.clock.earliest()).then_some(shown)
    }

    /// Requests the state of every member, has the leader confirmed by a majority, and derives the verdict. The hashes of
    /// the hosts files are left out unless `with_hashes`.
    pub async fn status(&self, with_hashes: bool) -> StatusResponse {
        let members = self.members.nodes();
        let mut answers: FuturesUnordered<_> = members
            .iter()
            .map(|(&id, member)| async move {
                if id == self.id {
                    self.third_vote.check().await;
                }
                let node = match (id == self.id, with_hashes) {
                    (true, true) => self.own_status_with_hash().await,
                    (true, false) => self.own_status(),
                    (false, _) => {
                        let hash = Some(self.notes.borrow().hash());
                        let (node, notes) =
                            peer_status(&self.peers, id, member, with_hashes, hash).await;
                        self.merge_notes(&notes);
                        node
                    }
                };
                let leads = node.role() == Role::Leader && self.is_confirmed(id).await;
                (node, leads)
            })
            .collect();
        let mut nodes = Vec::with_capacity(members.len());
        let mut confirmed = Vec::new();
        while let Some((node, leads)) = answers.next().await {
            if leads {
                confirmed.push(node.id);
            }
            nodes.push(node);
        }
        hosts::sort::by_key(&mut nodes, |node| node.id);
        let mut survey = self.survey(nodes);
        survey.confirmed = confirmed;
        let (verdict, explanation) = problems::verdict(&survey.problems(), survey.nodes.len());
        let hosts = &Arc::clone(&self.applied.borrow()).projection;
        let level = hosts.position().level;
        StatusResponse {
            backup: Some(self.counted_backup_status(hosts)),
            usable_format: usable_format(&survey.nodes).max(level.map_or(0, |level| level.format)),
            overview: Some(self.overview(verdict, &survey)),
            cluster_id: self.cluster.to_string(),
            verdict: verdict.into(),
            explanation,
            nodes: survey.nodes,
            destinations: survey.destinations,
            answered_by: self.id,
            third_vote: survey.third_vote,
            alarms: self.lasting_alarms(),
        }
    }

    /// Waits until every node has published `revision`, or until `deadline`. With `answering`, also until its resolver
    /// answers that revision, if it has a check.
    pub async fn wait_published(
        &self,
        revision: u64,
        answering: bool,
        deadline: Instant,
    ) -> Vec<PublishOutcome> {
        let members = self.members.nodes();
        let mut answers: FuturesUnordered<_> = members
            .iter()
            .map(|(&id, member)| async move {
                if id == self.id {
                    return self
                        .wait_published_here(revision, answering, deadline)
                        .await;
                }
                match self
                    .peers
                    .wait_published(id, revision, answering, deadline)
                    .await
                {
                    Ok(outcome) => outcome,
                    Err(error) => PublishOutcome {
                        id,
                        name: member.name.clone(),
                        result: publish_outcome::Result::Unreachable.into(),
                        revision: 0,
                        problem: error.to_string(),
                        ..PublishOutcome::default()
                    },
                }
            })
            .collect();
        let mut outcomes = Vec::with_capacity(members.len());
        while let Some(outcome) = answers.next().await {
            outcomes.push(outcome);
        }
        hosts::sort::by_key(&mut outcomes, |outcome| outcome.id);
        outcomes
    }

    /// Waits until this node has published `revision`, or until `deadline`. With `answering`, also until its resolver
    /// answers that revision, if it has a check.
    pub async fn wait_published_here(
        &self,
        revision: u64,
        answering: bool,
        deadline: Instant,
    ) -> PublishOutcome {
        let mut published = self.published.clone();
        let outcome =
            publish::wait_published(&mut published, Revision::new(revision), deadline).await;
        let (result, problem) = match outcome {
            publish::Waited::Published => (publish_outcome::Result::Published, String::new()),
            publish::Waited::Failed(error) => (publish_outcome::Result::Failed, error),
            publish::Waited::Pending => (publish_outcome::Result::Pending, String::new()),
        };
        let is_published = result == publish_outcome::Result::Published;
        let (resolver, problem) = match self.resolver.as_ref().filter(|_| answering && is_published)
        {
            Some(state) => {
                wait_answering(state.subscribe(), Revision::new(revision), deadline).await
            }
            None => (publish_outcome::Resolver::Unspecified, problem),
        };
        PublishOutcome {
            resolver: resolver.into(),
            id: self.id,
            name: self.members.own.name.clone(),
            result: result.into(),
            revision: self.published.borrow().revision.get(),
            problem,
        }
    }

    /// Adds what only this node knows to the states of all `nodes`. No leader is confirmed yet.
    pub(crate) fn survey(&self, nodes: Vec<NodeStatus>) -> Survey {
        let voters = self.members.voters();
        let is_off = self.clocks.borrow().own_off_ms.is_some();
        let tls_time = self.tls.borrow().now();
        let applied = Arc::clone(&self.applied.borrow());
        Survey {
            outages: Outages::of(&self.served(&applied.projection)),
            backup_problem: self.backup_status(&applied.projection).problem,
            destinations: destinations::all_to_wire(&applied.projection, &nodes),
            own: self.id,
            confirmed: Vec::new(),
            followed: known_leader(&self.raft),
            third_vote: self.collect_third_vote(&nodes, &voters),
            silent_since: self.unreachable.since(),
            stale_since: self.stale_files.since(),
            now: self.clock.now(),
            last_stamp: applied.projection.last_stamp(),
            tls_time,
            clock_ahead_ms: self.view.borrow().clocks_ahead_ms(),
            has_no_clock: !is_off && self.unset_clock().is_some(),
            nodes,
            voters,
        }
    }

    /// The third vote, as the nodes report it. If this node holds it, also the changes that only this node has.
    fn collect_third_vote(&self, nodes: &[NodeStatus], voters: &[u64]) -> Option<wire::ThirdVote> {
        let mut third_vote = third_vote::combined(nodes, voters)?;
        let mut others = voters.iter();
        let other = others.find(|id| **id != self.id && !is_third_vote(**id));
        if let (Some(other), Ok(since)) = (other, timestamp_from_wire("since", third_vote.since))
            && third_vote.held_by == self.id
        {
            (third_vote.changes_alone, third_vote.first_alone) = self.changes_alone(*other, since);
        }
        Some(third_vote)
    }

    /// The number of changes that node `other` has not confirmed, and the revision of the first one. If it has confirmed
    /// nothing to this leader, the changes after `since` count. Changes that have left the history are not counted.
    fn changes_alone(&self, other: u64, since: Timestamp) -> (u64, u64) {
        let confirmed = {
            let metrics = self.raft.metrics();
            let metrics = metrics.borrow_watched();
            let Some(replicated) = &metrics.replication else {
                // The other node leads, so it has them all.
                return (0, 0);
            };
            replicated.get(&other).copied().flatten()
        };
        let applied = Arc::clone(&self.applied.borrow());
        let newest_first = applied.projection.history().rev();
        let alone = newest_first.take_while(|change| match confirmed {
            Some(last) => change.revision.get() > last.index,
            None => change.time >= since,
        });
        alone.fold((0, 0), |(changes, _), change| {
            (changes + 1, change.revision.get())
        })
    }

    /// Whether a majority confirms now that node `id` leads. Without that, a change would fail.
    async fn is_confirmed(&self, id: u64) -> bool {
        let deadline = Instant::now() + CONFIRMATION_TIME;
        match id == self.id {
            true => matches!(
                timeout_at(deadline, read_index(&self.raft)).await,
                Ok(Ok(_))
            ),
            false => self.peers.read_index(id, deadline).await.is_ok(),
        }
    }
}

/// The newest record format that all these nodes report; 0 if one does not answer or is of an earlier version.
pub fn usable_format(nodes: &[NodeStatus]) -> u32 {
    let formats = nodes.iter().map(|node| node.newest_format);
    formats.min().unwrap_or(0)
}

/// The status that node `id` reports, or why it reports none. With the hash of other notes, also those of the node.
pub async fn peer_status(
    peers: &Peers,
    id: u64,
    member: &Member,
    with_hash: bool,
    notes: Option<u64>,
) -> (NodeStatus, String) {
    let deadline = Instant::now() + ANSWER_TIME;
    let answer = peers.checked_status(id, with_hash, notes, deadline).await;
    let problem = match answer {
        Ok(status) => match status.node {
            Some(node) if node.id == id => return (node, status.notes),
            _ => "another node answered at its address".into(),
        },
        Err(error) => error.to_string(),
    };
    (silent_status(id, member, problem), String::new())
}

/// The status of a node that has not answered, for this reason.
pub(crate) fn silent_status(id: u64, member: &Member, problem: String) -> NodeStatus {
    NodeStatus {
        id,
        name: member.name.clone(),
        address: member.address.clone(),
        problem,
        ..Default::default()
    }
}

fn role(state: ServerState) -> Role {
    match state {
        ServerState::Leader => Role::Leader,
        ServerState::Follower | ServerState::Candidate => Role::Voter,
        ServerState::Learner => Role::Learner,
        ServerState::Shutdown => Role::Unspecified,
    }
}
