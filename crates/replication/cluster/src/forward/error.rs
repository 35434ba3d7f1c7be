//! Why a write or a linearizable read failed.

use hosts::{HostLookupError, Rejection, Revision, SessionError};
use raft_store::raft::Member;
use raft_store::record;

/// Why a write failed.
#[derive(Debug, thiserror::Error)]
pub enum WriteError {
    /// Rejected by the rules; nothing changed.
    #[error(transparent)]
    Rejected(Rejection),
    /// The edit session does not exist or cannot be finished; nothing changed.
    #[error(transparent)]
    Session(SessionError),
    /// The name does not lead to one host; nothing changed.
    #[error(transparent)]
    Lookup(HostLookupError),
    /// No leader was found in time; nothing changed.
    #[error("no leader: {0}")]
    NoLeader(UnreachableVoters),
    /// The leader did not decide on the command in time; nothing changed.
    #[error(
        "the leader has not decided on the change before the deadline, because it is busy or the change is large; nothing was changed"
    )]
    Busy,
    /// The change does not fit into log entries; nothing changed.
    #[error(transparent)]
    TooLong(record::ChangeTooLong),
    /// A member has too little memory for the change; nothing changed.
    #[error(transparent)]
    MemberTooSmall(record::MemberTooSmall),
    /// A member cannot read the change; nothing changed.
    #[error(transparent)]
    OutdatedMembers(record::OutdatedMembers),
    /// The leader is of a version that does not know the command; nothing changed.
    #[error(
        "node {node} leads the cluster, and its version does not know this change: upgrade it; nothing was changed"
    )]
    OldLeader { node: u64 },
    /// The change was submitted and not answered: it may still take effect.
    #[error(
        "the outcome is unknown: the leader was lost, or too slow, while the change was in flight"
    )]
    Unknown {
        /// A log index from before the first attempt; a retry must carry it.
        since: Revision,
    },
    /// The node is stopping; nothing changed.
    #[error("the node is stopping")]
    Stopped,
    /// The answer of the leader cannot be decoded; the change may have taken effect.
    #[error("cannot decode the answer of node {node}")]
    Garbled {
        node: u64,
        #[source]
        cause: record::DecodeError,
    },
}

/// Why a linearizable read failed.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// No leader was found that a majority confirms.
    #[error("no leader: {0}")]
    NoLeader(UnreachableVoters),
    /// This node did not apply the read index in time.
    #[error("this node is behind: it has not applied log index {index} in time")]
    Behind { index: u64 },
    /// The node is stopping.
    #[error("the node is stopping")]
    Stopped,
}

/// The voters that this node cannot reach.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnreachableVoters {
    /// The names of the nodes.
    pub unreachable: Vec<String>,
    /// Why this node cannot use the third vote.
    pub third_vote: Option<String>,
    /// The number of all voters.
    pub voters: usize,
    /// A leader whose heartbeats arrive, although the calls to it fail.
    pub heard: Option<Member>,
    /// The names of this node and the other one of its pair, if an admin could let this one continue alone.
    pub pair: Option<Box<[String; 2]>>,
}

impl std::fmt::Display for UnreachableVoters {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        if self.voters == 0 {
            return f.write_str("the cluster is not formed yet");
        }
        if let Some(Member { name, address }) = &self.heard {
            return write!(
                f,
                "this node hears leader {name}, but cannot call it at {address}"
            );
        }
        let needed = self.voters / 2 + 1;
        let mut obstacles = Vec::new();
        if !self.unreachable.is_empty() {
            obstacles.push(format!(
                "cannot reach {}",
                findings::listed(&self.unreachable)
            ));
        }
        if let Some(reason) = &self.third_vote {
            obstacles.push(format!("cannot use the tiebreaker ({reason})"));
        }
        match obstacles.is_empty() {
            true => f.write_str("the nodes have not elected one yet")?,
            false => write!(f, "this node {}", obstacles.join(", and "))?,
        }
        write!(f, "; a change needs {needed} of {} votes", self.voters)
    }
}
