//! Transfers leadership to another node.
//!
//! A leader does this before it stops or when its clock is wrong, so that no call has to wait for an election. It also
//! does this when another node has much faster links, and when an operator requests it.

use crate::limits;
use crate::peers::Peers;
use crate::raft::Raft;
use openraft::async_runtime::WatchReceiver as _;
use openraft::errors::{Fatal, RaftError};
use raft_store::raft::{RaftLogId, RaftVote, TypeConfig, VoteRequest, VoteResponse};
use std::cmp::Reverse;
use std::collections::BTreeSet;
use third_vote::is_third_vote;
use tokio::time::timeout;

/// Transfers leadership to the [`successor`], if this node leads. Without one, the other nodes elect a leader when this
/// one is gone.
pub async fn transfer_leadership(raft: &Raft, peers: &Peers, own: u64, off: &BTreeSet<u64>) {
    if let Some(successor) = successor(raft, peers, own, off) {
        transfer_to(raft, peers, own, successor).await;
    }
}

/// The reachable voter with the most log entries, if this node leads. Of several, the nearest is chosen: one with slow
/// links would only transfer leadership again. So would voters whose clocks are `off`: they are left out.
pub fn successor(raft: &Raft, peers: &Peers, own: u64, off: &BTreeSet<u64>) -> Option<u64> {
    let metrics = raft.metrics().borrow_watched().clone();
    let voters = metrics.membership_config.membership().voter_ids();
    let candidates =
        voters.filter(|voter| *voter != own && peers.may_lead(*voter) && !off.contains(voter));
    let confirmed = peers.stand_in().confirmed(&metrics);
    let matched = confirmed.as_ref();
    let round_trips = peers.round_trips();
    let round_trip = |voter: u64| round_trips.get(&voter).copied().unwrap_or(u32::MAX);
    candidates
        .filter_map(|voter| Some((*matched?.get(&voter)?, Reverse(round_trip(voter)), voter)))
        .max()
        .filter(|_| metrics.current_leader == Some(own))
        .map(|(_, _, voter)| voter)
}

/// Transfers leadership from this node to `successor`, and waits until another node leads, `limits::TRANSFER_TIME` at
/// most. Returns that node; `None` if the transfer has failed, after which the nodes elect a leader.
pub async fn transfer_to(raft: &Raft, peers: &Peers, own: u64, successor: u64) -> Option<u64> {
    let led = raft.server_metrics().borrow_watched().vote;
    let mut metrics = raft.metrics();
    let moved = async {
        // This waits, too, while a slow disk blocks Raft.
        raft.trigger().transfer_leader(successor).await?;
        loop {
            let leader = metrics.borrow_watched().current_leader;
            if leader.is_some_and(|leader| leader != own) || metrics.changed().await.is_err() {
                return Ok::<_, Fatal<TypeConfig>>(leader.filter(|leader| *leader != own));
            }
        }
    };
    // If all nodes stop at once, the successor stops before it takes over.
    let successor_gone = async {
        let mut ticks = tokio::time::interval(limits::TRANSFER_POLL_INTERVAL);
        while peers.answers(successor) {
            ticks.tick().await;
        }
    };
    let to = peers.name_of(successor);
    tokio::select! {
        moved = moved => match moved {
            Ok(Some(leader)) => {
                tracing::info!(to = %peers.name_of(leader), "leadership transferred");
                return Some(leader);
            }
            // Raft has stopped.
            Ok(None) => return None,
            Err(error) => tracing::warn!(%error, "cannot transfer leadership"),
        },
        () = successor_gone => tracing::info!(%to, "leadership not transferred: the successor is gone"),
        () = tokio::time::sleep(limits::TRANSFER_TIME) => {
            tracing::warn!(%to, "leadership not transferred in time");
        }
    }
    if still_leads_beside_third_vote(raft, own, led) {
        // openraft's leader accepts no changes after the start of a transfer, and campaigns only after an election timeout.
        resign(raft, led, successor).await;
    }
    None
}

/// Whether node `own` may have to continue alone with a third vote, and has won no election since that of the vote `led`.
fn still_leads_beside_third_vote(raft: &Raft, own: u64, led: RaftVote) -> bool {
    let metrics = raft.server_metrics();
    let metrics = metrics.borrow_watched();
    let mut voters = metrics.membership_config.membership().voter_ids();
    metrics.current_leader == Some(own) && metrics.vote == led && voters.any(is_third_vote)
}

/// Ends the leadership of this node that has the vote `led`.
pub(crate) async fn resign(raft: &Raft, led: RaftVote, successor: u64) {
    // This node votes for its successor in the next term. The answer is not needed: the successor still has to ask for the
    // vote, and then its log is compared.
    let term = led.leader_id.term + 1;
    let request = VoteRequest {
        vote: RaftVote::new(term, successor),
        // Newer than each entry of this node.
        last_log_id: Some(RaftLogId::new_term_index(term, 0)),
        leadership_transfer_from: Some(led),
    };
    // If a slow disk blocks Raft, this takes effect later.
    if let Ok(Err(error)) = timeout(limits::TRANSFER_TIME, raft.vote(request)).await {
        tracing::warn!(%error, "cannot end the leadership");
    }
}

/// Answers the request of another node for a vote. openraft ignores the lease only for a transfer by the leader that this
/// node follows. The message does not name that leader, which has led the term before the candidate's.
///
/// # Errors
/// Raft has stopped.
pub async fn vote(
    raft: &Raft,
    mut request: VoteRequest,
) -> Result<VoteResponse, RaftError<TypeConfig>> {
    if request.leadership_transfer_from.is_some() {
        let own = raft.with_raft_state(|state| *state.vote_ref()).await?;
        let is_next = own.leader_id.term + 1 == request.vote.leader_id.term;
        request.leadership_transfer_from = is_next.then_some(own);
    }
    raft.vote(request).await
}
