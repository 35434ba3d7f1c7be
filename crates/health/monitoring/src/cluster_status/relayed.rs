//! The statuses of nodes that this one does not reach, and another one does (ADR 90).

use super::StatusCollector;
use hosts::sort;
use proto::cluster::NodeStatus;
use proto::concurrent::join_all;
use std::collections::BTreeSet;

impl StatusCollector {
    /// The statuses of the `silent` members that one of the `answering` nodes gets. Only a node that has reached a member
    /// with its last call is asked, so a dead one costs no time after the first attempt.
    pub(crate) async fn relayed(
        &self,
        silent: &BTreeSet<u64>,
        answering: &[NodeStatus],
    ) -> Vec<NodeStatus> {
        let through_any = |&id: &u64| async move {
            let relays = answering
                .iter()
                .filter(|node| node.id != self.handles.id && node.answering.contains(&id));
            let relays = Vec::from_iter(relays.map(|node| node.id));
            let answers = relays
                .into_iter()
                .map(|via| self.handles.peers.relayed_status(via, id));
            join_all(answers).await.into_iter().flatten().next()
        };
        let statuses = join_all(silent.iter().map(through_any)).await;
        statuses.into_iter().flatten().collect()
    }

    /// Replaces the silent ones among `nodes` with what the others relay, and notes that as the broken links of this node.
    pub(super) async fn add_relayed(&self, nodes: &mut [NodeStatus]) {
        let silent = sort::set(
            nodes
                .iter()
                .filter(|node| !node.reachable)
                .map(|node| node.id),
        );
        let relayed = self.relayed(&silent, nodes).await;
        for node in nodes {
            if node.id == self.handles.id {
                node.cut_from = relayed.iter().map(|other| other.id).collect();
            } else if let Some(status) = relayed.iter().find(|other| other.id == node.id) {
                node.clone_from(status);
            }
        }
    }

    /// The members that the last poll has reached only through another node, and that have not answered since.
    pub(super) fn cut_from(&self) -> Vec<u64> {
        let view = self.board.view.borrow();
        let relayed = view.relayed.iter().map(|node| node.id);
        relayed
            .filter(|id| !self.handles.peers.answers(*id))
            .collect()
    }
}
