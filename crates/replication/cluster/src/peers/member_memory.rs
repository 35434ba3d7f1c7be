//! The memory limits of the members.
//!
//! Every node holds all hosts. So the leader rejects a change for which one member has too little memory, and a dry run
//! reports the same.

use super::{Peer, Peers};
use hosts::memory::OverMemory;
use hosts::{Change, Projection};
use proto::cluster::NodeMemory;
use proto::peer::PeerStatus;
use raft_store::record::MemberTooSmall;
use std::cell::LazyCell;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

/// What a peer last reported of its memory. A node that no longer answers keeps its limit, because it will need the same
/// hosts when it is back.
#[derive(Debug, Default)]
pub(super) struct ReportedMemory {
    /// In bytes; 0: none.
    limit: AtomicU64,
    is_suspended: AtomicBool,
}

impl ReportedMemory {
    pub(super) fn note(&self, status: &PeerStatus) {
        let memory = status.node.as_ref().and_then(|node| node.memory);
        let NodeMemory {
            limit_bytes,
            needed_bytes: _,
            suspended,
        } = memory.unwrap_or_default();
        self.limit.store(limit_bytes, Ordering::Relaxed);
        self.is_suspended.store(suspended, Ordering::Relaxed);
    }

    fn limit(&self) -> Option<u64> {
        let limit = self.limit.load(Ordering::Relaxed);
        (limit > 0).then_some(limit)
    }

    /// Whether the node answers, but does not take part in Raft.
    pub(super) fn is_suspended(&self) -> bool {
        self.is_suspended.load(Ordering::Relaxed)
    }
}

impl Peers {
    /// Whether node `id` can take over the leadership: it answered the last call and takes part in Raft.
    pub(crate) fn may_lead(&self, id: u64) -> bool {
        let peer = self.get(id);
        let is_absent = self.stand_in.absent() == Some(id);
        !is_absent && self.answers(id) && peer.is_some_and(|peer| !peer.memory.is_suspended())
    }

    /// Checks whether every member has enough memory for `change`.
    ///
    /// # Errors
    /// [`MemberTooSmall`] names the smallest member that has not.
    pub fn check_memory(&self, hosts: &Projection, change: &Change) -> Result<(), MemberTooSmall> {
        let needed = LazyCell::new(|| hosts.memory_for(change));
        let too_small = |limit: Option<u64>| {
            let limit = limit?;
            needed.check_member(limit).err()
        };
        let of_peer = |peer: &Peer| {
            let over = too_small(peer.memory.limit())?;
            Some((peer.name.clone(), over))
        };
        let own = too_small(self.memory).map(|over| (self.own_name.clone(), over));
        let known = self.known.iter();
        let all = known.filter_map(|peer| of_peer(&peer)).chain(own);
        let smallest = all.min_by_key(|(_, OverMemory { limit, .. })| *limit);
        smallest.map_or(Ok(()), |(node, over)| Err(MemberTooSmall { node, over }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proto::cluster::NodeStatus;

    #[test]
    fn a_node_is_suspended_until_it_reports_otherwise() {
        let peer = ReportedMemory::default();
        let seen_after = |memory: Option<NodeMemory>| {
            let node = NodeStatus {
                memory,
                ..Default::default()
            };
            peer.note(&PeerStatus {
                node: Some(node),
                ..Default::default()
            });
            (peer.limit(), peer.is_suspended())
        };
        let memory = |limit_bytes, suspended| NodeMemory {
            limit_bytes,
            needed_bytes: 50,
            suspended,
        };
        assert_eq!(seen_after(Some(memory(32, true))), (Some(32), true));
        assert_eq!(seen_after(Some(memory(64, false))), (Some(64), false));
        assert_eq!(seen_after(Some(memory(0, false))), (None, false));
        assert_eq!(seen_after(None), (None, false));
    }
}
