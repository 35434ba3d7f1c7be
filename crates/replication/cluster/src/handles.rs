//! What a task needs to act as a member of the cluster.

use crate::members::Members;
use crate::peers::Peers;
use crate::raft::Raft;
use crate::third_vote::ThirdVote;
use identity::clock::Clock;
use identity::tls::Tls;
use identity::uri_name::ClusterId;
use raft_store::Applied;
use raft_store::disk::Work;
use std::sync::Arc;
use tokio::sync::watch;

/// The shared handles of a running node. They are cheap to clone, and hold no status.
#[derive(Clone, Debug)]
pub struct Handles {
    /// The cluster's id.
    pub cluster: ClusterId,
    /// This node's id.
    pub id: u64,
    /// The Raft instance.
    pub raft: Raft,
    /// The connections to the other nodes.
    pub peers: Arc<Peers>,
    /// This node and the other members.
    pub members: Members,
    /// The newest applied projection.
    pub applied: watch::Receiver<Arc<Applied>>,
    /// This node's certificates.
    pub tls: watch::Receiver<Arc<Tls>>,
    /// This node's clock.
    pub clock: Arc<dyn Clock>,
    /// The third vote of two nodes, as this node uses it.
    pub third_vote: Arc<ThirdVote>,
    /// Where blocking work runs.
    pub work: Work,
}

impl Handles {
    /// Whether this node needs no answer of the other one of its pair: it holds the third vote, or has a confirmation.
    pub fn commits_alone(&self) -> bool {
        self.third_vote.is_held() || self.peers.stand_in().absent().is_some()
    }
}
