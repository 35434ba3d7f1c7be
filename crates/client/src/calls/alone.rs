//! The call that lets one node of a pair continue without the other one (ADR 88).

use super::Cluster;
use crate::{CHANGE, Client};
use proto::Reason;
use proto::cluster as pb;
use reports::continuation::Continuation;
use reports::failure::Failure;

impl Client {
    /// Lets the answering node accept changes without the node named `absent`. With `check_only`, it only tells whether
    /// that is possible. Needs the role admin. A repetition changes nothing.
    ///
    /// # Errors
    /// `NOT_TWO_NODES` unless the answering node is one of a pair; `NOT_ABSENT` if the other one takes part, or has
    /// another name.
    pub async fn continue_alone(
        &mut self,
        absent: &str,
        check_only: bool,
    ) -> Result<Continuation, Failure> {
        let message = pb::ContinueAloneRequest {
            absent: absent.to_owned(),
            check_only,
        };
        let operation = "continue with one node";
        let answer = self.read(operation, CHANGE, message, Cluster::continue_alone);
        let pb::ContinueAloneResponse {
            node,
            absent,
            was_alone,
            may_lack_changes,
            moves_if_alone,
        } = answer.await?;
        Ok(Continuation {
            node,
            absent,
            was_alone,
            may_lack_changes,
            moves_if_alone: moves_if_alone.into_iter().map(Into::into).collect(),
        })
    }

    /// Finds the node that could continue alone, and stays connected to it. Changes nothing.
    ///
    /// # Errors
    /// As [`Self::continue_alone`].
    pub async fn find_survivor(&mut self) -> Result<Continuation, Failure> {
        let mut untried = self.network().map_or(1, |network| network.endpoints.len());
        loop {
            let answer = self.continue_alone("", true).await;
            untried -= 1;
            // A learner beside a pair gives this answer, too.
            let is_no_pair =
                matches!(&answer, Err(failure) if failure.reason == Reason::NotTwoNodes);
            match self.network() {
                Some(network) if is_no_pair && untried > 0 => network.skip_node(),
                _ => return answer,
            }
        }
    }
}
