//! Elects a new leader at once when the process of the leader has ended (ADR 48).
//!
//! The kernel closes the connections of a process that ends, and refuses new ones. A follower that sees both has evidence,
//! and requests pre-votes. A voter with evidence of its own grants them, although the lease of the leader has not ended.
//! Nothing changes before a majority agrees, so false evidence of a minority has no effect.
//!
//! False evidence of a majority deposes a live leader. That is safe: no read and no change relies on the lease.

use crate::peers::{Peers, Transport};
use crate::raft::{Raft, election_silence, lease};
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use openraft::async_runtime::WatchReceiver as _;
use openraft::network::RPCOption;
use openraft::{RaftNetworkFactory as _, RaftNetworkV2 as _};
use raft_store::raft::{
    Member, RaftMembership, RaftVote, TransferLeaderRequest, VoteRequest, VoteResponse,
};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use third_vote::is_third_vote;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

/// The task that starts an election when the leader is gone.
#[derive(Debug)]
pub struct LeaderWatch {
    /// The id of this node.
    pub own: u64,
    /// Whether this node writes no hosts file, so that the others should lead.
    pub is_witness: bool,
    /// The Raft instance.
    pub raft: Raft,
    /// The connections to the voters.
    pub transport: Transport,
    /// Cancelled when this node begins to stop. openraft's switch for elections does not cover those of this task.
    pub stopping: CancellationToken,
}

/// How long a voter waits for each voter before it: a pre-vote and a vote on a local network, with their flushes.
const TURN_TIME: Duration = Duration::from_millis(25);

/// The pause after a refused pre-vote: the voter may have evidence a moment later.
const ASK_INTERVAL: Duration = Duration::from_millis(10);

impl LeaderWatch {
    /// Watches the leader until this node begins to stop.
    pub async fn run(self) {
        tokio::select! {
            biased;
            () = self.stopping.cancelled() => {}
            () = self.watch() => {}
        }
    }

    async fn watch(&self) {
        let peers = &self.transport.peers;
        let mut closed = peers.closed_streams();
        // After this time, openraft starts an election itself.
        let time = election_silence(&self.raft);
        while closed.changed().await.is_ok() {
            let vote = self.raft.server_metrics().borrow_watched().vote;
            let (leader, term) = (vote.leader_id.voted_for, vote.leader_id.term);
            if !vote.is_committed() || leader == self.own {
                continue;
            }
            let replace = async {
                if peers.find_gone(leader, term).await {
                    tracing::info!(leader = %peers.name_of(leader), term, "the process of the leader has ended");
                    self.campaign(vote).await;
                }
            };
            tokio::select! {
                biased;
                () = self.vote_changed(vote) => {}
                () = sleep(time) => {}
                () = replace => {}
            }
        }
    }

    /// Returns when this node has another vote, or Raft has ended.
    async fn vote_changed(&self, vote: RaftVote) {
        let mut metrics = self.raft.server_metrics();
        while metrics.borrow_watched().vote == vote && metrics.changed().await.is_ok() {}
    }

    /// Starts an election if this node votes, and a majority agrees that the leader of `vote` is gone.
    async fn campaign(&self, vote: RaftVote) {
        let newest = Arc::clone(
            &self
                .raft
                .server_metrics()
                .borrow_watched()
                .membership_config,
        );
        let (members, leader) = (newest.membership(), vote.leader_id.voted_for);
        let Some(turn) = turn(members, self.own, leader, self.is_witness) else {
            return;
        };
        sleep(TURN_TIME * turn).await;
        let others = members
            .voter_ids()
            .filter(|id| ![self.own, leader].contains(id));
        let mut asked: FuturesUnordered<_> = others
            .filter_map(|id| Some(self.pre_vote_of(id, members.get_node(&id)?, vote)))
            .collect();
        let mut granted = BTreeSet::from([self.own]);
        while !is_majority(members, &granted) {
            match asked.next().await.flatten() {
                Some(voter) => granted.insert(voter),
                None => return,
            };
        }
        let peers = &self.transport.peers;
        if is_gone(peers, vote) && peers.starts_succession(vote.leader_id.term + 1) {
            // An election as after a transfer of leadership, in which voters ignore the lease. With another node as the
            // target, this call would switch the lease off for the rest of the term.
            let request = TransferLeaderRequest::new(vote, self.own, None);
            let result = self.raft.handle_transfer_leader(request).await;
            tracing::debug!(?result, "election requested");
        }
    }

    /// Asks `voter` until it grants a pre-vote, and returns its id. `None`: the leader of `vote` is back.
    async fn pre_vote_of(&self, voter: u64, member: &Member, vote: RaftVote) -> Option<u64> {
        let (peers, lease) = (&self.transport.peers, lease(&self.raft));
        // The file has no evidence of its own. A leader that lives takes the file when its lease ends, and needs a head
        // start: its link or its rename may be slower, and an earlier version asks only at its next heartbeat.
        let silence = lease + Duration::from_millis(self.raft.config().election_timeout_min) / 2;
        let mut transport = self.transport.clone();
        let mut link = transport.new_heartbeat_client(voter, member).await;
        while is_gone(peers, vote) {
            let request = VoteRequest {
                vote: RaftVote::new(vote.leader_id.term + 1, self.own),
                last_log_id: self.raft.data_metrics().borrow_watched().last_log,
                leadership_transfer_from: Some(vote),
            };
            if !is_third_vote(voter) || peers.is_silent(vote.leader_id.voted_for, silence) {
                let answer = link.pre_vote(request, RPCOption::new(lease)).await;
                if answer.is_ok_and(|answer| answer.vote_granted) {
                    return Some(voter);
                }
            }
            sleep(ASK_INTERVAL).await;
        }
        None
    }
}

/// Whether this node grants a pre-vote that openraft has refused with `refusal`: both nodes have evidence, and only the lease
/// is in the way.
pub fn overrides(peers: &Peers, request: &VoteRequest, refusal: &VoteResponse) -> bool {
    request.leadership_transfer_from.is_some()
        && is_gone(peers, refusal.vote)
        && request.vote.leader_id.term > refusal.vote.leader_id.term
        && request.last_log_id >= refusal.last_log_id
}

/// Whether this node has evidence that the leader of `vote` is gone.
fn is_gone(peers: &Peers, vote: RaftVote) -> bool {
    vote.is_committed() && peers.is_gone(vote.leader_id.voted_for, vote.leader_id.term)
}

/// For how many voters node `own` waits: those with a lower id, and a witness for all. `None`: it does not vote.
fn turn(members: &RaftMembership, own: u64, leader: u64, is_witness: bool) -> Option<u32> {
    let voters = || {
        members
            .voter_ids()
            .filter(|id| *id != leader && !is_third_vote(*id))
    };
    let lower = voters().position(|id| id == own)?;
    u32::try_from(lower + usize::from(is_witness) * voters().count()).ok()
}

/// Whether `granted` is a majority of each set of voters: there are two during a change of members.
fn is_majority(members: &RaftMembership, granted: &BTreeSet<u64>) -> bool {
    let mut sets = members.get_joint_config().iter();
    sets.all(|voters| 2 * voters.intersection(granted).count() > voters.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Voters 1 to 3 that become voters 2 to 4, and the learner 5.
    fn changing() -> RaftMembership {
        RaftMembership::new_with_defaults(vec![[1, 2, 3].into(), [2, 3, 4].into()], 1..=5)
    }

    #[test]
    fn voters_take_turns_by_id_with_witnesses_last_and_a_learner_has_no_turn() {
        let turns = [1, 3, 4, 5].map(|own| turn(&changing(), own, 2, false));
        assert_eq!(turns, [Some(0), Some(1), Some(2), None]);
        assert_eq!(turn(&changing(), 1, 2, true), Some(3));
    }

    #[test]
    fn a_change_of_members_needs_a_majority_of_both_sets() {
        assert!(!is_majority(&changing(), &[1, 3, 5].into()));
        assert!(!is_majority(&changing(), &[3, 4].into()));
        assert!(is_majority(&changing(), &[1, 3, 4].into()));
    }
}
