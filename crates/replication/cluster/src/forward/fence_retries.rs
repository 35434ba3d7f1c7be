//! Keeps delayed retries of refused requests from applying.
//!
//! An attempt may be stuck in a broken connection while its caller retries at another node and is refused there. If the
//! first attempt arrived later and were accepted by then, it would make a change that its caller believes was not made.
//! So before a repeated request is answered with "nothing changed", a withdrawal of its id is committed to the log.

use super::{FirstAttempt, Forwarder, LeaderAnswer, WriteError, WriteRequest};
use crate::leader::{CommitOutcome, Submission, is_long};
use hosts::{
    Answer, Command, EditToken, Fingerprint, HostLookupError, Outcome, Rejection, Revision,
};
use raft_store::blocking::run_blocking;
use std::sync::Arc;
use tokio::task::JoinError;
use tokio::time::Instant;

impl Forwarder {
    /// Finishes the edit session `token` of this node: commits its staged changes. `since` says whether there may have
    /// been earlier attempts.
    ///
    /// # Errors
    /// As [`Forwarder::write`], but only this node's leader task is tried.
    pub async fn finish(
        &self,
        submission: Submission,
        token: &EditToken,
        since: FirstAttempt,
    ) -> Result<Answer, WriteError> {
        let (FirstAttempt::New(begun) | FirstAttempt::Known(begun)) = since;
        let deadline = submission.deadline;
        let write = WriteRequest {
            command: Arc::new(Command::Withdraw),
            by: submission.by.clone(),
            from: submission.from,
            key: None,
            request: submission.request.clone(),
            since,
            fingerprint: Some(token.fingerprint()),
        };
        let outcome = self.proposer.propose(submission).await;
        let outcome = outcome.map_err(|error| self.not_here(error, begun).of_repeat(since));
        self.last_word(outcome, write, since.known(), deadline)
            .await
    }

    /// Returns the answer to `write`, after withdrawing the request if it changed nothing and other attempts may still
    /// arrive. `other_attempts`: a log index from before those attempts.
    pub async fn last_word(
        &self,
        outcome: Result<CommitOutcome, WriteError>,
        write: WriteRequest,
        other_attempts: Option<Revision>,
        deadline: Instant,
    ) -> Result<Answer, WriteError> {
        let outcome = match outcome {
            Ok(CommitOutcome::Committed(answer)) => return Ok(answer),
            Ok(CommitOutcome::Unchanged(answer)) => Ok(answer),
            Err(error) => Err(error),
        };
        match other_attempts {
            Some(since) if outcome.as_ref().err().is_none_or(WriteError::is_refusal) => {
                let earlier = Box::pin(self.withdraw(write, since, deadline)).await?;
                earlier.map_or(outcome, Ok)
            }
            _ => outcome,
        }
    }

    /// Withdraws a request that changed nothing, so that its other attempts, made after log index `since`, have no
    /// effect either. Returns the answer of an attempt that took effect before.
    ///
    /// # Errors
    /// [`WriteError::Unknown`]: the withdrawal may not have been committed.
    async fn withdraw(
        &self,
        write: WriteRequest,
        since: Revision,
        deadline: Instant,
    ) -> Result<Option<Answer>, WriteError> {
        let fingerprint = match write.fingerprint {
            Some(fingerprint) => fingerprint,
            None => {
                let read = self.fingerprint(&write.command).await;
                read.map_err(|_| WriteError::Unknown { since })?
            }
        };
        let withdrawal = WriteRequest {
            command: Arc::new(Command::Withdraw),
            since: FirstAttempt::Known(since),
            fingerprint: Some(fingerprint),
            ..write
        };
        match self.submit(&withdrawal, deadline).await {
            Ok(LeaderAnswer {
                outcome: Ok(CommitOutcome::Committed(answer)),
                ..
            }) => Ok(Some(answer).filter(|answer| answer.outcome != Outcome::Withdrawn)),
            Ok(LeaderAnswer {
                outcome: Err(Rejection::RequestWithdrawn { .. }),
                ..
            }) => Ok(None),
            Ok(_) | Err(_) => Err(WriteError::Unknown { since }),
        }
    }

    async fn fingerprint(&self, command: &Arc<Command>) -> Result<Fingerprint, JoinError> {
        if !is_long(command) {
            return Ok(command.fingerprint());
        }
        let command = Arc::clone(command);
        run_blocking(self.work, move || command.fingerprint()).await
    }
}

impl WriteError {
    /// Converts the error of a request that may have been sent before: this attempt had no effect, but an earlier one
    /// may have had.
    pub(super) fn of_repeat(self, since: FirstAttempt) -> Self {
        match (self, since.known()) {
            (
                Self::Busy | Self::NoLeader(_) | Self::OldLeader { .. } | Self::Stopped,
                Some(since),
            ) => Self::Unknown { since },
            (error, _) => error,
        }
    }

    /// Whether the change was refused for its content. Another attempt at the same request may still be accepted.
    fn is_refusal(&self) -> bool {
        match self {
            Self::Rejected(rejection) => !rejection.is_of_request(),
            Self::Session(_)
            | Self::TooLong(_)
            | Self::MemberTooSmall(_)
            | Self::OutdatedMembers(_) => true,
            Self::Lookup(error) => !matches!(error, HostLookupError::Request(_)),
            _ => false,
        }
    }
}

impl FirstAttempt {
    /// A log index from before the first attempt; `None` if this call is the first.
    pub const fn known(self) -> Option<Revision> {
        match self {
            Self::New(_) => None,
            Self::Known(since) => Some(since),
        }
    }
}
