//! Lets this node of a pair continue without the other one, after an admin has confirmed that (ADR 88).

use super::{ANSWER_TIME, Membership, MembershipError, PAUSE};
use cluster::alone::{other_of_pair, takes_part};
use cluster::raft::led_term;
use futures::FutureExt as _;
use proto::concurrent::join_all;
use raft_store::blocking::run_blocking;
use std::io;
use std::sync::Arc;
use tokio::time::{Instant, sleep};

impl Membership {
    /// Marks this node, and returns the id of the absent one once changes are possible. A repetition changes nothing.
    ///
    /// # Errors
    /// As [`Self::absent_voter`]. After [`MembershipError::NotAloneYet`], the node has the mark.
    pub async fn continue_alone(
        &self,
        named: Option<&str>,
        deadline: Instant,
    ) -> Result<u64, MembershipError> {
        let turn = self.turn(deadline).await?;
        let absent = self.absent_voter(named).await?;
        let marker = Arc::clone(&self.marker);
        let marked = run_blocking(self.work, move || marker.begin(Some(absent))).await;
        let marked = marked.map_err(io::Error::from).flatten();
        marked.map_err(|cause| MembershipError::NotMarked(cause.to_string()))?;
        drop(turn);

        while led_term(&self.raft).is_none() {
            if Instant::now() + PAUSE >= deadline {
                return Err(MembershipError::NotAloneYet);
            }
            sleep(PAUSE).await;
        }
        Ok(absent)
    }

    /// The id of the node without which this one continues, or could. `named` is the node that the caller takes for absent.
    ///
    /// # Errors
    /// The cluster is no pair, or that node takes part.
    pub async fn absent_voter(&self, named: Option<&str>) -> Result<u64, MembershipError> {
        let stored = self.stored();
        let other = other_of_pair(self.own, &stored).ok_or(MembershipError::NoPair)?;
        let not_absent = |name: &str, reached_by: u64| MembershipError::NotAbsent {
            name: name.to_owned(),
            reached_by: self.name(reached_by),
        };
        let name = self.name(other);
        if let Some(named) = named
            && named != name
        {
            return Err(MembershipError::OtherIsAbsent {
                named: named.to_owned(),
                own: self.name(self.own),
                other: name,
            });
        }
        if self.peers.stand_in().absent() == Some(other) {
            return Ok(other);
        }

        let deadline = Instant::now() + ANSWER_TIME;
        let ids = stored.nodes().map(|(id, _)| *id);
        let ids: Vec<u64> = ids.filter(|id| *id != self.own).collect();
        let statuses = join_all(ids.iter().map(|id| self.peers.status(*id, deadline))).await;
        for (id, status) in ids.into_iter().zip(statuses) {
            match status {
                Ok(status) if id == other && takes_part(&status) => {
                    return Err(not_absent(&name, self.own));
                }
                // A firewall may stop only the calls of this node.
                Err(_) if id == other && self.peers.only_hears(other) => {
                    return Err(not_absent(&name, self.own));
                }
                // With a leader on each side, this learner would change sides again and again.
                Ok(status) if status.round_trips.iter().any(|trip| trip.node == other) => {
                    return Err(not_absent(&name, id));
                }
                Ok(_) | Err(_) => {}
            }
        }
        // A refusal is an answer, too: the other node has removed this one, which is about to stop.
        if self.peers.until_excluded().now_or_never().is_some() {
            return Err(MembershipError::NoPair);
        }
        Ok(other)
    }

    /// Checks that this node does not continue alone. The absent node would not know of a new voter or CA.
    ///
    /// # Errors
    /// [`MembershipError::ContinuesAlone`].
    pub fn check_not_alone(&self) -> Result<(), MembershipError> {
        match self.peers.stand_in().absent() {
            Some(absent) => Err(MembershipError::ContinuesAlone {
                own: self.name(self.own),
                absent: self.name(absent),
            }),
            None => Ok(()),
        }
    }
}
