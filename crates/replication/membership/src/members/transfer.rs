//! Transfers leadership to another member, on request.

use super::{ANSWER_TIME, Membership, MembershipError};
use cluster::leadership_transfer::{successor, transfer_to};
use cluster::raft::led_term_soon;
use openraft::async_runtime::WatchReceiver as _;
use third_vote::is_third_vote;
use tokio::time::Instant;

impl Membership {
    /// Transfers leadership to the node `to`, or else to the most suitable one, and returns the new leader. If `to`
    /// leads already, nothing changes.
    ///
    /// # Errors
    /// [`MembershipError`] has the reason; after [`MembershipError::NotTransferred`], any node may lead.
    pub async fn transfer_leader(
        &self,
        to: Option<u64>,
        deadline: Instant,
    ) -> Result<u64, MembershipError> {
        let _turn = self.turn(deadline).await?;
        let led = led_term_soon(&self.raft).await;
        led.ok_or(MembershipError::NotLeader)?;
        let next = match to {
            Some(to) if to == self.own => return Ok(to),
            Some(to) => self.check_successor(to).await.map(|()| to)?,
            None => {
                let off = self.clocks.borrow().others_off.clone();
                let found = successor(&self.raft, &self.peers, self.own, &off);
                found.ok_or(MembershipError::NoSuccessor)?
            }
        };
        match transfer_to(&self.raft, &self.peers, self.own, next).await {
            // If the successor is late, a third node can win the election. That suits only a caller who named no node.
            Some(leader) if leader == next || to.is_none() => Ok(leader),
            _ => Err(MembershipError::NotTransferred {
                name: self.name(next),
            }),
        }
    }

    /// Checks that the node `id` can lead well.
    async fn check_successor(&self, id: u64) -> Result<(), MembershipError> {
        self.check_not_alone()?;
        let stored = self.stored();
        let membership = stored.membership();
        let member = membership.get_node(&id).filter(|_| !is_third_vote(id));
        let Some(member) = member else {
            return Err(MembershipError::UnknownNode { id });
        };
        let cannot = |why: String| MembershipError::CannotLead {
            name: member.name.clone(),
            why,
        };
        if !membership.voter_ids().any(|voter| voter == id) {
            return Err(cannot("it does not vote".into()));
        }

        // Entries that are appended during the call must not count as missing.
        let metrics = self.raft.metrics();
        let last_index = metrics.borrow_watched().last_log_index.unwrap_or(0);
        let status = self.peers.status(id, Instant::now() + ANSWER_TIME).await;
        let status = status.map_err(|error| cannot(format!("it does not answer: {error}")))?;
        let node = status.node.unwrap_or_default();
        if !node.problem.is_empty() {
            return Err(cannot(node.problem));
        }
        if self.clocks.borrow().others_off.contains(&id) {
            return Err(cannot("its clock is wrong".into()));
        }

        // The node's own report counts: a new leader does not know yet which entries the others have.
        let lacks = last_index.saturating_sub(node.last_log_index);
        if lacks > LACKED_BY_SUCCESSOR_MAX {
            return Err(cannot(format!("it lacks the last {lacks} log entries")));
        }
        Ok(())
    }
}

/// How many log entries a node that is to lead may lack. While they are sent to it, no node accepts changes.
const LACKED_BY_SUCCESSOR_MAX: u64 = 1000;
