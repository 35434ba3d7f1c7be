//! What this node knows of the cluster without a call: the answers to the last poll of the peer monitor.
//!
//! Metrics and health checks are requested as often as their callers like, so they must not make nodes call each other.

use crate::cluster_status::third_vote::combined;
use crate::cluster_status::{StatusCollector, overview};
use crate::peer_monitor::{StaleFiles, UnreachablePeers};
use crate::problems::{Exported, is_blocked, low_space};
use cluster::raft::known_leader;
use findings::faults::machine::LowSpace;
use hosts::{Projection, Revision};
use proto::cluster::NodeStatus;
use proto::peer::PeerStatus;
use raft_store::raft::Member;
use std::collections::{BTreeMap, BTreeSet};
use std::mem;

/// The other nodes, as the polls of the peer monitor have found them. Empty before the first poll.
#[derive(Clone, Debug, Default)]
pub struct ClusterView {
    /// The other members by id.
    pub others: BTreeMap<u64, SeenNode>,
    /// Whether nodes had different states at one log index or revision.
    pub states_differ: bool,
    /// The members that do not answer.
    pub unreachable: UnreachablePeers,
    /// The statuses of those of them that another node has relayed.
    pub(crate) relayed: Vec<NodeStatus>,
    /// The problems of the status, for the metrics.
    pub(crate) problems: BTreeSet<Exported>,
    /// The nodes with an outdated hosts file, including this node.
    pub(crate) stale_files: StaleFiles,
}

/// Another node.
#[derive(Clone, Debug, Default)]
pub struct SeenNode {
    pub name: String,
    /// Whether it has answered the last poll.
    pub is_up: bool,
    /// The newest status that it has reported; `None` if it has never answered.
    pub status: Option<NodeStatus>,
    /// How far its clock was ahead of this node's at that time, in milliseconds.
    pub clock_ahead_ms: i64,
}

impl ClusterView {
    /// Records a poll of `members` that the nodes in `answers` answered, each with how far its clock is ahead.
    pub(crate) fn note(
        &mut self,
        own: u64,
        members: BTreeMap<u64, Member>,
        answers: &BTreeMap<u64, (PeerStatus, i64)>,
    ) {
        let mut before = mem::take(&mut self.others);
        for (id, Member { name, .. }) in members.into_iter().filter(|(id, _)| *id != own) {
            let mut node = before.remove(&id).unwrap_or_default();
            node.name = name;
            node.is_up = false;
            if let Some((PeerStatus { node: status, .. }, ahead)) = answers.get(&id)
                && status.is_some()
            {
                node.is_up = true;
                node.status.clone_from(status);
                node.clock_ahead_ms = *ahead;
            }
            self.others.insert(id, node);
        }
    }

    /// How far the clocks of the nodes that have answered the last poll are ahead of this node's, by id.
    pub(crate) fn clocks_ahead_ms(&self) -> BTreeMap<u64, i64> {
        let up = self.others.iter().filter(|(_, node)| node.is_up);
        up.map(|(id, node)| (*id, node.clock_ahead_ms)).collect()
    }

    /// The lack of disk space in the newest status of each node, by id.
    pub(crate) fn low_space(&self) -> BTreeMap<u64, LowSpace> {
        let others = self.others.iter();
        others
            .filter_map(|(id, node)| Some((*id, low_space(node.status.as_ref()?)?)))
            .collect()
    }

    /// The newest revision that any other node has reported.
    pub fn newest_revision(&self) -> Revision {
        let reported = self.others.values().filter_map(|node| node.status.as_ref());
        let newest = reported.map(|status| status.revision).max();
        Revision::new(newest.unwrap_or(0))
    }
}

impl StatusCollector {
    /// Why changes fail although the leader has a majority for its heartbeats, as far as this node knows.
    pub fn commit_problem(&self) -> Option<String> {
        let id = known_leader(&self.handles.raft)?;
        let leader = match id == self.handles.id {
            true => self.own_status(),
            false => self.board.view.borrow().others.get(&id)?.status.clone()?,
        };
        let why = "commits no changes: too few nodes take its entries; see `router-hosts status`";
        is_blocked(&leader, &self.handles.members.voters())
            .then(|| format!("leader {} {why}", leader.name))
    }

    /// How many more voters may fail before changes stop, as far as this node knows. 0 if they have stopped.
    pub fn spare_voters(&self) -> usize {
        let voters = self.handles.members.voters();
        let own = self.own_status();
        let view = self.board.view.borrow();
        let others = view.others.values().filter(|node| node.is_up);
        let nodes = others.filter_map(|node| node.status.clone()).chain([own]);
        let nodes: Vec<_> = nodes.chain(view.relayed.iter().cloned()).collect();
        overview::spare_voters(&nodes, &voters, combined(&nodes, &voters).as_ref()) as usize
    }
}

/// The number of changes after revision `from` up to `to`. Those that are not in the history of `hosts` are counted by
/// their log indexes, so the result is an upper bound then. They count only from the last recovery on, which
/// skips indexes.
pub fn changes_between(hosts: &Projection, from: Revision, to: Revision) -> u64 {
    let (from_index, to_index) = (from.get(), to.get());
    match hosts.changes_after(from) {
        Ok(changes) => {
            let known = changes.take_while(|change| change.revision <= to).count();
            let unknown = to_index.saturating_sub(from_index.max(hosts.revision().get()));
            unknown.saturating_add(known as u64)
        }
        Err(_) => {
            let recovery = hosts.position().recovery.map(|last| last.revision.get());
            let skipped = recovery
                .filter(|at| *at <= to_index)
                .map_or(0, |at| at.saturating_sub(1));
            to_index.saturating_sub(from_index.max(skipped))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn member(id: u64) -> (u64, Member) {
        let member = Member {
            name: format!("n{id}"),
            address: format!("n{id}.test:1"),
        };
        (id, member)
    }

    fn answer(id: u64, revision: u64) -> (u64, (PeerStatus, i64)) {
        let node = NodeStatus {
            id,
            revision,
            ..NodeStatus::default()
        };
        let status = PeerStatus {
            node: Some(node),
            ..PeerStatus::default()
        };
        (id, (status, 20))
    }

    #[test]
    fn a_silent_node_keeps_its_last_status_and_a_removed_one_leaves() {
        let mut view = ClusterView::default();
        let members = BTreeMap::from([member(1), member(2), member(3)]);
        view.note(
            1,
            members.clone(),
            &BTreeMap::from([answer(2, 5), answer(3, 7)]),
        );
        assert_eq!(view.newest_revision(), Revision::new(7));
        view.note(1, members, &BTreeMap::from([answer(2, 6)]));
        let nodes = view.others.iter();
        let up: Vec<_> = nodes.map(|(id, node)| (*id, node.is_up)).collect();
        assert_eq!(up, [(2, true), (3, false)]);
        assert_eq!(view.newest_revision(), Revision::new(7));
        view.note(1, BTreeMap::from([member(1), member(2)]), &BTreeMap::new());
        assert!(view.others.keys().eq([&2]));
        assert_eq!(view.newest_revision(), Revision::new(6));
    }

    #[test]
    fn changes_that_this_node_does_not_have_count_by_their_indexes() {
        let hosts = Projection::new();
        let between = |from, to| changes_between(&hosts, Revision::new(from), Revision::new(to));
        assert_eq!((between(0, 0), between(0, 3), between(5, 3)), (0, 3, 0));
    }
}
