//! Collects the states of the nodes for the status.

use crate::alarms::{SharedGossip, derive};
use crate::problems::{self, Maintenance, Outages, Survey};
use crate::{NodeFacts, StatusBoard, routers};
use ::third_vote::is_third_vote;
use backup::Unsaved;
use cluster::Handles;
use cluster::peers::Peers;
use cluster::raft::{WatchReceiver as _, known_leader, read_index};
use cluster::third_vote::CHECK_TIME;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use hosts::Timestamp;
use parking_lot::Mutex;
use proto::cluster::{self as wire, NodeStatus, Role, StatusResponse};
use proto::convert::timestamp_from_wire;
use raft_store::raft::Member;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

mod announced;
mod backup;
pub mod destinations;
pub mod domain_rules;
pub mod failover;
mod held_work;
pub mod hooks;
pub mod machines;
pub(crate) mod overview;
mod own;
mod published;
mod relayed;
mod sinks;
pub(crate) mod third_vote;
mod votes;

pub use announced::note_announced_dns;
pub use backup::note_backup;

/// Computes the status of this node and of the cluster. No part reports to it: the collector reads the board, and only
/// passes on the gossip entries that it receives.
#[derive(Debug)]
pub struct StatusCollector {
    pub(crate) handles: Handles,
    facts: NodeFacts,
    pub(crate) board: StatusBoard,
    pub(crate) gossip: SharedGossip,
    /// The first change that the last backup lacks, as an earlier status has found it.
    unsaved: Mutex<Option<Unsaved>>,
    /// The last term in which this node has led, and when a status first showed that.
    led_since: Mutex<Option<(u64, Timestamp)>>,
}

/// Timeout of a status request to a peer, which may wait for the folder of the third vote.
const ANSWER_TIME: Duration = CHECK_TIME.saturating_add(Duration::from_millis(700));

/// Timeout for the confirmation of a leader: longer than a leader with the default timings tries to reach a majority.
pub const CONFIRMATION_TIME: Duration = Duration::from_millis(1500);

impl StatusCollector {
    /// A collector that reads these sources.
    pub fn new(
        handles: Handles,
        facts: NodeFacts,
        board: StatusBoard,
        gossip: SharedGossip,
    ) -> Self {
        Self {
            handles,
            facts,
            board,
            gossip,
            unsaved: Mutex::default(),
            led_since: Mutex::default(),
        }
    }

    /// What the parts of this node report.
    pub const fn board(&self) -> &StatusBoard {
        &self.board
    }

    /// Requests the state of every member, has the leader confirmed by a majority, and derives the verdict. The hashes of
    /// the hosts files are left out unless `with_hashes`.
    pub async fn status(&self, with_hashes: bool) -> StatusResponse {
        let members = self.handles.members.nodes();
        let mut answers: FuturesUnordered<_> = members
            .iter()
            .map(|(&id, member)| async move {
                if id == self.handles.id {
                    self.handles.third_vote.check().await;
                }
                let mut node = match (id == self.handles.id, with_hashes) {
                    (true, true) => self.own_status_with_hash().await,
                    (true, false) => self.own_status(),
                    (false, _) => {
                        let hash = Some(self.gossip.read().hash());
                        let (node, gossip) =
                            peer_status(&self.handles.peers, id, member, with_hashes, hash).await;
                        self.gossip.merge(&gossip);
                        node
                    }
                };
                if id == self.handles.id {
                    node.instance = self.handles.peers.instance();
                }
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
        self.add_relayed(&mut nodes).await;
        hosts::sort::by_key(&mut nodes, |node| node.id);
        let mut survey = self.survey(nodes);
        survey.confirmed = confirmed;
        let (verdict, explanation) = problems::verdict(&survey.problems(), survey.nodes.len());
        let hosts = &Arc::clone(&self.handles.applied.borrow()).projection;
        let level = hosts.position().level;
        StatusResponse {
            backup: Some(self.counted_backup_status(hosts)),
            usable_format: usable_format(&survey.nodes).max(level.map_or(0, |level| level.format)),
            overview: Some(self.overview(verdict, &survey)),
            cluster_id: self.handles.cluster.to_string(),
            verdict: verdict.into(),
            explanation,
            machines: self.with_domain_rules(survey.machines),
            routers: survey.routers,
            access_points: survey.access_points,
            announced_dns: survey.announced_dns,
            // The API adds them: the probes are above this crate.
            moves_if_alone: Vec::new(),
            nodes: survey.nodes,
            destinations: survey.destinations,
            answered_by: self.handles.id,
            third_vote: survey.third_vote,
            alarms: derive::lasting(self.board.alarms.borrow().as_deref()),
        }
    }

    /// Adds what only this node knows to the states of all `nodes`. No leader is confirmed yet.
    pub(crate) fn survey(&self, mut nodes: Vec<NodeStatus>) -> Survey {
        // The leader has not answered this time, so this node need not wait for further failures.
        let is_silent = |id: &u64| {
            nodes.iter().any(|node| {
                (node.id == *id && !node.reachable)
                    || (node.id == self.handles.id && node.cut_from.contains(id))
            })
        };
        let leader = known_leader(&self.handles.raft).filter(is_silent);
        let leader = leader.filter(|id| self.handles.peers.only_hears(*id));
        if let Some(own) = nodes.iter_mut().find(|it| it.id == self.handles.id) {
            own.uncalled_leader = leader.unwrap_or(0);
        }
        let voters = self.handles.members.voters();
        let is_off = self.board.clocks.borrow().own_off_ms.is_some();
        let tls_time = self.handles.tls.borrow().now();
        let applied = Arc::clone(&self.handles.applied.borrow());
        let (silent_since, stale_since, clock_ahead_ms, last_low_space) = {
            let view = self.board.view.borrow();
            (
                view.unreachable.since(),
                view.stale_files.since(),
                view.clocks_ahead_ms(),
                view.low_space(),
            )
        };
        let vacant = machines::vacant_sites(&applied.projection, &nodes);
        let (backup, backup_end) = self.backup_status_and_end(&applied.projection);
        let announced_dns = announced::all(&self.gossip.read(), self.handles.clock.now());
        Survey {
            outages: Outages::without(&self.served(&applied.projection), &vacant, &nodes),
            maintenance: Maintenance::of(&applied.projection, self.handles.clock.now()),
            site_only_names: machines::site_only_names(&applied.projection, &vacant),
            backup,
            backup_end,
            announced_dns,
            destinations: destinations::all_to_wire(&applied.projection, &nodes),
            machines: machines::to_wire(&applied.projection, &nodes),
            routers: routers::all_to_wire(&applied.projection, &nodes),
            access_points: routers::access_points_to_wire(&applied.projection, &nodes),
            hosts_by_site: machines::hosts_by_site(&applied.projection),
            own: self.handles.id,
            confirmed: Vec::new(),
            starting: Vec::new(),
            heard: Vec::from_iter(
                nodes
                    .iter()
                    .map(|node| node.id)
                    .filter(|id| self.handles.peers.only_hears_for_long(*id)),
            ),
            followed: known_leader(&self.handles.raft),
            third_vote: self.collect_third_vote(&nodes, &voters),
            silent_since,
            last_low_space,
            stale_since,
            now: self.handles.clock.now(),
            last_stamp: applied.projection.last_stamp(),
            tls_time,
            clock_ahead_ms,
            has_no_clock: !is_off && self.unset_clock().is_some(),
            nodes,
            voters,
        }
    }

    /// The third vote, as the nodes report it. If this node holds the vote, also the changes that only it has.
    fn collect_third_vote(&self, nodes: &[NodeStatus], voters: &[u64]) -> Option<wire::ThirdVote> {
        let mut third_vote = third_vote::combined(nodes, voters)?;
        let mut others = voters.iter();
        let other = others.find(|id| **id != self.handles.id && !is_third_vote(**id));
        if let (Some(other), Ok(since)) = (other, timestamp_from_wire("since", third_vote.since))
            && third_vote.held_by == self.handles.id
        {
            (third_vote.changes_alone, third_vote.first_alone) = self.changes_alone(*other, since);
        }
        Some(third_vote)
    }

    /// The number of changes that node `other` has not confirmed, and the revision of the first one. If `other` has
    /// confirmed nothing to this leader, the changes after `since` count. Changes that have left the history are not counted.
    fn changes_alone(&self, other: u64, since: Timestamp) -> (u64, u64) {
        let confirmed = {
            let metrics = self.handles.raft.metrics();
            let metrics = metrics.borrow_watched();
            let Some(replicated) = self.handles.peers.stand_in().confirmed(&metrics) else {
                // The other node leads, so it has them all.
                return (0, 0);
            };
            replicated.get(&other).copied().flatten()
        };
        let applied = Arc::clone(&self.handles.applied.borrow());
        let newest_first = applied.projection.history().rev();
        let asked_at = self.handles.third_vote.asked_at();
        let alone = newest_first.take_while(|change| match confirmed {
            Some(last) => change.revision.get() > last.index,
            None => third_vote::is_during_hold(change.revision.get(), change.time, since, asked_at),
        });
        alone.fold((0, 0), |(changes, _), change| {
            (changes + 1, change.revision.get())
        })
    }

    /// Whether a majority confirms now that node `id` leads. Without that, a change would fail.
    async fn is_confirmed(&self, id: u64) -> bool {
        let deadline = Instant::now() + CONFIRMATION_TIME;
        match id == self.handles.id {
            true => matches!(
                timeout_at(deadline, read_index(&self.handles.raft)).await,
                Ok(Ok(_))
            ),
            false => self.handles.peers.read_index(id, deadline).await.is_ok(),
        }
    }
}

/// The newest record format that all these nodes report; 0 if one does not answer.
pub fn usable_format(nodes: &[NodeStatus]) -> u32 {
    let formats = nodes.iter().map(|node| node.newest_format);
    formats.min().unwrap_or(0)
}

/// The status that node `id` reports, or why it reports none. The second value has the lines of that node's gossip
/// entries, if their hash differs from `gossip`.
pub async fn peer_status(
    peers: &Peers,
    id: u64,
    member: &Member,
    with_hash: bool,
    gossip: Option<u64>,
) -> (NodeStatus, String) {
    let deadline = Instant::now() + ANSWER_TIME;
    let answer = peers.checked_status(id, with_hash, gossip, deadline).await;
    let problem = match answer {
        Ok(status) => match status.node {
            Some(mut node) if node.id == id => {
                node.instance = status.instance;
                return (node, status.notes);
            }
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
