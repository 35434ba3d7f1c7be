//! The nodes of the cluster, as the newest membership in this node's log lists them.
//!
//! Raft counts the third vote of two nodes as a member. [`Members::nodes`] leaves it out.

use crate::peers::Peers;
use crate::raft::Raft;
use openraft::async_runtime::WatchReceiver as _;
use proto::cluster::NodeStatus;
use raft_store::raft::Member;
use std::collections::BTreeMap;
use std::sync::Arc;
use third_vote::is_third_vote;

/// A handle that reads the present members.
#[derive(Clone, Debug)]
pub struct Members {
    /// This node's id.
    pub id: u64,
    /// This node's name and address.
    pub own: Member,
    /// The Raft instance.
    pub raft: Raft,
    /// The other nodes.
    pub peers: Arc<Peers>,
}

impl Members {
    /// The nodes among the members in the log, each with its current address. Before the log has any, those of the
    /// configuration. This node is always one of them.
    pub fn nodes(&self) -> BTreeMap<u64, Member> {
        let newest = {
            let metrics = self.raft.metrics();
            Arc::clone(&metrics.borrow_watched().membership_config)
        };
        let nodes = newest.membership().nodes();
        let mut members: BTreeMap<_, _> = nodes
            .filter(|(id, _)| !is_third_vote(**id))
            .map(|(&id, member)| match self.peers.get(id) {
                Some(peer) => (id, peer.member()),
                None => (id, member.clone()),
            })
            .collect();
        if members.is_empty() {
            members = self.peers.members();
        }
        members.entry(self.id).or_insert_with(|| self.own.clone());
        members
    }

    /// The ids of all voters in the log, with that of the third vote.
    pub fn voters(&self) -> Vec<u64> {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        metrics.membership_config.membership().voter_ids().collect()
    }
}

/// Whether the node does not take part in Raft, because its hosts do not fit into its memory.
pub fn is_suspended(node: &NodeStatus) -> bool {
    node.memory.as_ref().is_some_and(|memory| memory.suspended)
}

/// Whether the node writes no hosts file.
pub fn is_witness(node: &NodeStatus) -> bool {
    let published = node.published.as_ref();
    published.is_some_and(|published| published.path.is_empty())
}

/// Whether one of this many reliable learners gets a vote next to this many voting nodes. The third vote of two nodes
/// does not count: it leaves when a third node votes.
pub const fn is_due(voters: usize, learners: usize) -> bool {
    match voters {
        // The first of two: then there is an even number for a moment.
        3 | 5 => learners >= 2,
        1 | 2 | 4 | 6 => learners >= 1,
        _ => false,
    }
}
