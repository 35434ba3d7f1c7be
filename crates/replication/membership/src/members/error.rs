//! Why the leader or the members were not changed.

use super::FolderProblem;
use cluster::voters::Voters;
use node_config::limits::MEMBERS_MAX;

/// Why a request had no effect. After [`Self::Unconfirmed`] and [`Self::LeadershipLost`] a change may still take effect;
/// the request can be repeated.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MembershipError {
    /// This node does not lead, or no longer.
    #[error("this node does not lead")]
    NotLeader,
    /// This node has written the change, and lost its leadership or its majority before it was confirmed. The next leader
    /// knows whether it takes effect.
    #[error("the leader was lost before a majority has confirmed the change")]
    LeadershipLost,
    /// Earlier requests took all the time.
    #[error("another change of the leader or the members is in progress")]
    Busy,
    /// No member has this id.
    #[error("the cluster has no node with the id {id}")]
    UnknownNode { id: u64 },
    /// The node must not or cannot lead now.
    #[error("{name} cannot lead now: {why}")]
    CannotLead { name: String, why: String },
    /// No other node can lead now.
    #[error("no other node can lead now: none that votes answers and has a correct clock")]
    NoSuccessor,
    /// The node did not become the leader in time.
    #[error("{name} did not take over in time, so an election decides which node leads")]
    NotTransferred { name: String },
    /// Without this node there would be no cluster.
    #[error(
        "{name} is the only voter, so it cannot be removed: `router-hosts cluster leave` on it deletes the cluster"
    )]
    OnlyVoter { name: String },
    /// The voters that answer could not make the change, or would accept no changes after it.
    #[error("{name} cannot be removed now: {voters}")]
    TooFewVoters {
        name: String,
        /// The voters before or after the change, of which too few answer.
        voters: Voters,
    },
    /// The change would leave no voter that may fail, and this was not confirmed.
    #[error("without {name}, {voters}")]
    NoSpareVoter { name: String, voters: Voters },
    /// The cluster has as many members as it can have.
    #[error("a cluster has at most {MEMBERS_MAX} nodes")]
    TooManyNodes,
    /// A third vote needs exactly two nodes that vote.
    #[error("a tiebreaker is for two nodes that vote, and this cluster has {count}")]
    NotTwoNodes { count: usize },
    /// Only a node of a pair continues alone.
    #[error(
        "only one of exactly two voters without a tiebreaker can continue alone: see `router-hosts status`"
    )]
    NoPair,
    /// The other node of the pair runs.
    #[error("{name} is not absent: {reached_by} reaches it")]
    NotAbsent { name: String, reached_by: String },
    /// The request was meant for another node.
    #[error("{own} has answered, which can only continue without {other}, not without {named}")]
    OtherIsAbsent {
        named: String,
        own: String,
        other: String,
    },
    /// The mark cannot be written, for this reason.
    #[error("cannot write raft/ALONE in the data directory: {0}")]
    NotMarked(String),
    /// The node has its mark, and has not elected itself in time.
    #[error("this node will continue alone, but does not accept changes yet")]
    NotAloneYet,
    /// The request needs both nodes of the pair.
    #[error("this is not possible while {own} continues without {absent}")]
    ContinuesAlone { own: String, absent: String },
    /// There is nothing to test or to remove.
    #[error("this cluster has no tiebreaker")]
    NoThirdVote,
    /// A node cannot use its folder for the third vote, or the folder does not suit two nodes.
    #[error("{node} cannot use {folder} for the tiebreaker: {why}")]
    VoteFolder {
        node: String,
        /// The path of the folder, as the node sees it.
        folder: String,
        /// The reason, with the next step.
        why: FolderProblem,
    },
    /// The members have just been changed, or a new leader has not committed its first entry yet.
    #[error("the members are being changed")]
    Overtaken,
    /// No majority has confirmed the change in time.
    #[error("a majority has not confirmed the change in time")]
    Unconfirmed,
    /// Raft rejects the change, which is a bug.
    #[error("Raft rejects the change: {0}")]
    Rejected(String),
}

impl MembershipError {
    /// Whether the change may still take effect.
    pub(super) const fn is_open(&self) -> bool {
        matches!(self, Self::LeadershipLost | Self::Unconfirmed)
    }
}
