//! Detects divergence, clock skew, dead peers, and slow or broken links of the leader.
//!
//! A node cannot detect these alone, so it requests the status of all others every two seconds, or every eight while
//! nothing happens. Nodes with different states at one log index are an alarm in the log and in every status, and a
//! node that differs from its leader takes the leader's state. A node whose clock is far from the median of all does
//! not stamp changes: every later stamp would have to follow the wrong time. If it leads, it transfers leadership. So
//! does a leader when another node has much faster links, or reaches more voters.

mod broken_links;
mod idle_polls;
mod slow_links;
mod stale_files;
mod starts;
mod unreachable;

use broken_links::{BrokenLinks, VoterLinks};
use hosts::sort;
use idle_polls::IdlePolls;
pub(crate) use stale_files::StaleFiles;
pub use unreachable::UnreachablePeers;

use crate::alarms::{Outlook, POLL_TIME, Pauses, Seen, derive};
use crate::cluster_status::{StatusCollector, silent_status};
use crate::cluster_view::ClusterView;
use crate::events::{EventLog, Observation};
use crate::problems::exported;
use crate::routers::Watched;
use cluster::clock_skew::{ClockReading, Clocks};
use cluster::divergence::{Diverged, Divergence};
use cluster::leader::EditSessions;
use cluster::members::is_witness;
use cluster::raft::WatchReceiver as _;
use cluster::{Handles, leadership_transfer};
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use proto::cluster::{NodeStatus, Role};
use proto::peer::PeerStatus;
use slow_links::{Comparisons, LeaderLinks, Successor};
use starts::Starts;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use third_vote::is_third_vote;
use tokio::sync::watch;
use tokio::time::{Instant, MissedTickBehavior};

/// The task that compares this node with its peers.
#[derive(Debug)]
pub struct PeerMonitor {
    /// Collects the states of the nodes.
    pub cluster: Arc<StatusCollector>,
    /// Raft, the peers and the clock.
    pub handles: Handles,
    /// Receives the result of each poll.
    pub view: watch::Sender<ClusterView>,
    /// Receives what the tasks of the destinations need of each poll.
    pub outlook: watch::Sender<Outlook>,
    /// Receives the verdict about the clocks.
    pub clocks: watch::Sender<Clocks>,
    /// The edit sessions of this node while it leads.
    pub edits: EditSessions,
    /// Receives a difference between the state of this node and the leader's.
    pub divergence: Arc<Divergence>,
    /// Receives the present alarms after each poll; `None` before the first.
    pub alarms: watch::Sender<Option<Arc<Seen>>>,
}

/// Time between two polls: an alarm comes within seconds, and the traffic is small.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

impl PeerMonitor {
    /// Polls the other nodes, and reports problems in the log and in the status.
    pub async fn run(self) {
        // The first poll permits stamping, so the members must be known before it.
        self.until_member().await;
        let mut ticks = tokio::time::interval(POLL_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut alarms = Vec::new();
        let mut comparisons = Comparisons::default();
        let mut broken_links = BrokenLinks::default();
        let mut idle_polls = IdlePolls::default();
        let (mut starts, mut pauses) = (Starts::default(), Pauses::default());
        let mut events = EventLog::default();
        loop {
            ticks.tick().await;
            let applied = self.handles.applied.borrow().index().unwrap_or(0);
            let watches_links = comparisons.are_in_progress() || broken_links.are_suspected();
            if idle_polls.leaves_out(applied, self.is_steady() && !watches_links) {
                continue;
            }
            // Read the clock before the requests: a jump during them is detected at the next poll.
            let reading = self.clock_reading();
            let answers = self.ask().await;
            let Handles {
                id, members, clock, ..
            } = &self.handles;
            let others = members.nodes().into_keys();
            let silent = others.filter(|other| other != id && !answers.contains_key(other));
            let (silent, now): (BTreeSet<u64>, _) = (silent.collect(), clock.now());
            let nodes: Vec<NodeStatus> = answers
                .values()
                .filter_map(|(status, _)| status.node.clone())
                .collect();
            let relayed = self.cluster.relayed(&silent, &nodes).await;
            // The status of this node lists the silent members, so they are recorded first.
            self.view.send_modify(|view| {
                view.unreachable.note(&silent, now);
                view.relayed.clone_from(&relayed);
            });
            let own = self.cluster.own_status();
            idle_polls.note(&own, &nodes, members.nodes().len());
            let seen = diverging(&own, &nodes);
            for alarm in seen.iter().filter(|alarm| !alarms.contains(*alarm)) {
                tracing::error!(%alarm, "nodes hold different states");
            }
            let (members, now) = (members.nodes(), clock.now());
            self.view.send_modify(|view| {
                view.note(*id, members, &answers);
                view.stale_files.note(nodes.iter().chain([&own]), now);
                view.states_differ = !seen.is_empty();
            });
            alarms = seen;
            self.compare_with_leader(&own, &nodes);
            let instances = answers
                .iter()
                .map(|(id, (status, _))| (*id, status.instance));
            let starting = starts.note(instances.chain([(*id, 0)]), Instant::now());
            // The members refuse an excluded node while it stops. That is no lost quorum, and no node would end that alarm.
            if !self.handles.peers.is_excluded() {
                let known = [nodes, relayed].concat();
                self.note_alarms(&own, &known, starting, &mut pauses, &mut events);
            }
            let ahead = answers.iter().map(|(&id, (_, ahead))| (id, *ahead));
            self.judge_clocks(&ahead.collect(), reading).await;
            self.yield_to_older_clock(&answers).await;
            self.compare_reach(&mut broken_links, &own, &answers).await;
            self.compare_links(&mut comparisons, &broken_links, &own, &answers)
                .await;
        }
    }

    /// Two leaders of one term leave different entries with equal ids. Only the states show that.
    fn compare_with_leader(&self, own: &NodeStatus, others: &[NodeStatus]) {
        let leads = |node: &&NodeStatus| node.role() == Role::Leader && node.term == own.term;
        if let Some(leader) = others.iter().find(leads)
            && own.role() != Role::Leader
            && own.continues_alone.is_none()
            && !diverging(own, std::slice::from_ref(leader)).is_empty()
        {
            self.divergence.note(Diverged {
                leader: leader.id,
                term: leader.term,
            });
        }
    }

    /// Derives the alarms, the outlook and the events of the log after a poll that the nodes in `others` have answered, also through a relay.
    fn note_alarms(
        &self,
        own: &NodeStatus,
        others: &[NodeStatus],
        starting: Vec<u64>,
        pauses: &mut Pauses,
        events: &mut EventLog,
    ) {
        let members = self.handles.members.nodes();
        let nodes = members.iter().map(|(&id, member)| {
            let answer = others.iter().chain([own]).find(|node| node.id == id);
            answer.map_or_else(|| silent_status(id, member, String::new()), Clone::clone)
        });
        let mut survey = self.cluster.survey(nodes.collect());
        survey.confirmed = derive::reaching_majority(&survey);
        survey
            .confirmed
            .retain(|leader| !own.cut_from.contains(leader));
        survey.starting = starting;
        let applied = Arc::clone(&self.handles.applied.borrow());
        let certificates = &self.cluster.board.client_certificates;
        certificates.review(&survey.nodes, &applied.projection, survey.tls_time);

        let (survey, before) = (
            Arc::new(survey),
            self.alarms.borrow().clone().unwrap_or_default(),
        );
        let cluster = self.handles.cluster;
        let problems = survey.problems();
        let exported = exported(&problems, &survey.maintenance);
        self.view.send_modify(|view| view.problems = exported);
        let mut seen =
            derive::from_problems(cluster, Arc::clone(&survey), &problems, &before.alarms);
        pauses.note(&before.alarms, &mut seen.alarms, Instant::now());

        let observation = Observation {
            cluster,
            survey: &survey,
            problems: &problems,
            alarms: &seen.alarms,
            at: Instant::now(),
        };
        for event in events.observe(&observation) {
            event.log();
        }

        let seen = Arc::new(seen);
        let hosts = &Arc::clone(&self.handles.applied.borrow()).projection;
        let destinations = hosts.destinations().cloned().collect();
        self.outlook
            .send_replace(derive::outlook(destinations, &survey, &seen));
        self.alarms.send_replace(Some(seen));
    }

    /// Returns when this node knows the members of the cluster.
    async fn until_member(&self) {
        let mut metrics = self.handles.raft.metrics();
        loop {
            let membership = Arc::clone(&metrics.borrow_watched().membership_config);
            if membership.voter_ids().next().is_some() {
                // The configuration may not name them.
                for (id, member) in membership.nodes() {
                    self.handles.peers.add_member(*id, member);
                }
                return;
            }
            if metrics.changed().await.is_err() {
                // Raft has ended, and the node is about to stop.
                std::future::pending::<()>().await;
            }
        }
    }

    /// Whether this node's clock has not jumped, no call to another node has failed since the last poll, the links
    /// are as fast as before, no alarm waits for the evidence of its end, and no turn for a router depends on another node.
    fn is_steady(&self) -> bool {
        let members = self.handles.members.nodes().into_keys();
        let mut others = members.filter(|id| *id != self.handles.id);
        let seen = self.alarms.borrow().clone().unwrap_or_default();
        let is_own = |it: &Watched| it.report.looks_after && it.report.unreached_seconds.is_none();
        let has_all_routers = self.cluster.board.routers.borrow().values().all(is_own);
        self.clocks.borrow().may_stamp(self.handles.clock.now())
            && has_all_routers
            && seen.alarms.iter().all(|alarm| alarm.is_present)
            && others.all(|id| {
                self.handles.peers.has_reported(id) && self.handles.peers.has_steady_link(id)
            })
    }

    /// Requests the status of all other nodes. Returns the answers by node id, each with how far that node's clock is
    /// ahead of this one, in milliseconds.
    async fn ask(&self) -> BTreeMap<u64, (PeerStatus, i64)> {
        let requests: FuturesUnordered<_> = self
            .handles
            .members
            .nodes()
            .into_iter()
            .filter(|(id, _)| *id != self.handles.id)
            .map(|(id, _)| async move {
                let status = self.cluster.gossip.poll(id).await?;
                let own = i64::try_from(self.handles.clock.now().as_millis()).ok()?;
                let theirs = i64::try_from(status.clock_ms).ok()?;
                Some((id, (status, theirs.saturating_sub(own))))
            })
            .collect();
        requests.filter_map(std::future::ready).collect().await
    }

    fn clock_reading(&self) -> ClockReading {
        ClockReading {
            shown: self.handles.clock.now(),
            at: Instant::now(),
        }
    }

    async fn judge_clocks(&self, ahead: &BTreeMap<u64, i64>, reading: ClockReading) {
        let before = self.clocks.borrow().clone();
        let nodes = self.handles.members.nodes();
        let members = match self.handles.commits_alone() && ahead.is_empty() {
            // This node continues alone: as in a cluster of one, its clock needs no confirmation.
            true => 1,
            false => nodes.len(),
        };
        let mut now = before.judged(ahead, members, [reading, self.clock_reading()]);
        now.retain_members(&|id| nodes.contains_key(&id));
        match (before.own_off_ms, now.own_off_ms) {
            (None, Some(ms)) => {
                tracing::error!(
                    ahead_ms = ms,
                    "this node's clock is wrong: it accepts no changes until the clock is right"
                );
            }
            (Some(_), None) => tracing::info!("this node's clock is right again"),
            _ => {}
        }
        self.clocks.send_replace(now.clone());
        if now.own_off_ms.is_some() {
            let Handles {
                raft, peers, id, ..
            } = &self.handles;
            leadership_transfer::transfer_leadership(raft, peers, *id, &now.others_off).await;
        }
    }

    /// Transfers leadership if only two clocks can be compared, and this one has started behind the other one.
    async fn yield_to_older_clock(&self, answers: &BTreeMap<u64, (PeerStatus, i64)>) {
        let [(status, ahead_ms)] = Vec::from_iter(answers.values())[..] else {
            return;
        };
        // Such a node would hand the leadership back.
        if status
            .node
            .as_ref()
            .is_none_or(|node| is_witness(node) || !node.clock_problem.is_empty())
        {
            return;
        }
        let clocks = self.clocks.borrow().clone();
        if clocks.yields_to(*ahead_ms, Duration::from_secs(status.clock_steady_seconds)) {
            let Handles {
                raft, peers, id, ..
            } = &self.handles;
            leadership_transfer::transfer_leadership(raft, peers, *id, &clocks.others_off).await;
        }
    }

    /// Looks for broken links. Transfers leadership if this node leads, and another one has reached more voters for some
    /// time. `own` is this node's status.
    async fn compare_reach(
        &self,
        broken_links: &mut BrokenLinks,
        own: &NodeStatus,
        answers: &BTreeMap<u64, (PeerStatus, i64)>,
    ) {
        let Handles {
            raft, peers, id, ..
        } = &self.handles;
        let statuses = || answers.iter().map(|(&id, (status, _))| (id, status));
        let links = VoterLinks::new(*id, &self.voting_nodes(), &peers.round_trips(), statuses());
        let leader = self.leader_links(own);
        let found = leader.and_then(|leader| links.successor(&leader, statuses()));
        let Some(to) = broken_links.note(links.has_broken_link(), found) else {
            return;
        };
        if !self.may_transfer().await {
            return;
        }

        broken_links.note_transfer();
        tracing::info!(to = %peers.name_of(to), "transferring leadership to a node with links to more voters");
        leadership_transfer::transfer_to(raft, peers, *id, to).await;
    }

    /// Transfers leadership if this node leads, and another one has had much faster links for some time, or if this node is
    /// a witness. `own` is this node's status.
    async fn compare_links(
        &self,
        comparisons: &mut Comparisons,
        broken_links: &BrokenLinks,
        own: &NodeStatus,
        answers: &BTreeMap<u64, (PeerStatus, i64)>,
    ) {
        // A follower pauses, too: it may get the leadership because of this link, and must keep it if the link flaps.
        if broken_links.are_lasting() {
            comparisons.pause();
        }
        if broken_links.are_suspected() {
            comparisons.note(None);
            return;
        }

        let statuses = answers.iter().map(|(&id, (status, _))| (id, status));
        let leader = self.leader_links(own);
        let found = leader.and_then(|leader| match is_witness(own) {
            true => leader.nearest_with_file(statuses),
            false => leader.successor(statuses),
        });
        let Some(successor) = comparisons.note(found) else {
            return;
        };
        if !self.may_transfer().await {
            return;
        }
        comparisons.pause();
        let Successor {
            id: to,
            round_trip_ms,
            leader_round_trip_ms,
        } = successor;
        let name = self.handles.peers.name_of(to);
        if is_witness(own) {
            tracing::info!(to = %name, "transferring leadership to a node with a hosts file");
        } else {
            tracing::info!(
                to = %name,
                round_trip_ms,
                leader_round_trip_ms,
                "transferring leadership to a node with much faster links"
            );
        }
        let Handles {
            raft, peers, id, ..
        } = &self.handles;
        leadership_transfer::transfer_to(raft, peers, *id, to).await;
    }

    /// Whether this node leads, and a transfer would end no edit session and no long change.
    async fn may_transfer(&self) -> bool {
        let deadline = Instant::now() + POLL_TIME;
        matches!(self.edits.permit_transfer(deadline).await, Ok(true))
    }

    /// The voters, without a third vote: that has no link.
    fn voting_nodes(&self) -> BTreeSet<u64> {
        let metrics = self.handles.raft.metrics();
        let membership = Arc::clone(&metrics.borrow_watched().membership_config);
        sort::set(membership.voter_ids().filter(|id| !is_third_vote(*id)))
    }

    /// The links of this node and its possible successors, if it leads.
    fn leader_links(&self, own: &NodeStatus) -> Option<LeaderLinks> {
        let metrics = self.handles.raft.metrics().borrow_watched().clone();
        // Only a leader has these.
        let replicated = self.handles.peers.stand_in().confirmed(&metrics)?;
        let others_off = self.clocks.borrow().others_off.clone();
        let voters = self.voting_nodes();
        let is_candidate = |id: &u64| {
            let last = replicated.get(id);
            last.is_some_and(|last| *last >= metrics.last_applied) && !others_off.contains(id)
        };
        Some(LeaderLinks {
            id: self.handles.id,
            candidates: voters.iter().copied().filter(is_candidate).collect(),
            voters,
            round_trips: self.handles.peers.round_trips(),
            flush_ms: own.flush_ms.unwrap_or(0),
        })
    }
}

/// Returns an alarm for each pair of nodes that have different states at one log index or revision: a bug in
/// router-hosts, a damaged disk or old data. Two groups of nodes may have one revision at different indexes, because
/// elections add entries, too.
pub(crate) fn diverging(own: &NodeStatus, others: &[NodeStatus]) -> Vec<String> {
    let nodes: Vec<&NodeStatus> = std::iter::once(own)
        .chain(others)
        // A suspended node has no state.
        .filter(|node| node.reachable && !node.digest.is_empty())
        .collect();
    let mut alarms = Vec::new();
    for (n, a) in nodes.iter().enumerate() {
        for b in nodes.iter().skip(n + 1) {
            let at = if a.applied == b.applied {
                format!("log index {}", a.applied)
            } else if a.revision == b.revision {
                format!("revision {}", a.revision)
            } else {
                continue;
            };
            if a.digest != b.digest {
                alarms.push(format!(
                    "{} and {} differ at {at}: one may have run on an older copy of its data \
                     (docs/operate/data.md, An older copy of the data)",
                    a.name, b.name
                ));
            }
        }
    }
    alarms
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(id: u64, applied: u64, digest: &str) -> NodeStatus {
        NodeStatus {
            id,
            name: format!("n{id}"),
            reachable: true,
            applied,
            revision: applied,
            digest: digest.into(),
            ..Default::default()
        }
    }

    #[test]
    fn a_divergence_is_reported_only_at_the_same_log_index() {
        let others = [node(2, 5, "b"), node(3, 6, "c")];
        assert_eq!(
            diverging(&node(1, 5, "a"), &others),
            [
                "n1 and n2 differ at log index 5: one may have run on an older copy of its data \
                 (docs/operate/data.md, An older copy of the data)"
            ]
        );
        assert!(diverging(&node(1, 5, "b"), &others).is_empty());
        let silent = NodeStatus {
            reachable: false,
            ..node(2, 5, "b")
        };
        assert!(diverging(&node(1, 5, "a"), &[silent]).is_empty());
    }

    #[test]
    fn both_sides_report_a_divergence_at_one_revision() {
        let first = node(1, 5, "a");
        let second = NodeStatus {
            applied: 7,
            ..node(2, 5, "b")
        };
        for (own, other) in [(&first, &second), (&second, &first)] {
            let alarms = diverging(own, std::slice::from_ref(other)).join("; ");
            let words = format!("{} and {} differ at revision 5: ", own.name, other.name);
            assert!(alarms.starts_with(&words), "{alarms}");
        }
    }
}
