//! Changes that a leader makes itself, as `node:ID`: verdicts, expiries and scheduled snapshots.
//!
//! They are never forwarded, and no leader accepts them from a peer. The one change of any node is its return after it has
//! decided alone.

use cluster::forward::{FirstAttempt, Forwarder, WriteError, WriteRequest};
use cluster::leader::{Submission, WriteOperation};
use cluster::raft::{Raft, term_begun, term_over};
use hosts::trust::node_identity;
use hosts::{Answer, Command, RequestId, Revision};
use identity::clock::Clock;
use raft_store::record::ForwardOutcome;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The handle with which a node submits its own changes.
pub struct OwnChanges {
    /// This node's id.
    pub id: u64,
    /// Sends writes to the leader.
    pub forwarder: Arc<Forwarder>,
    /// This node's clock.
    pub clock: Arc<dyn Clock>,
}

impl OwnChanges {
    /// A new request id that begins with `kind`.
    pub(crate) fn request_id(&self, kind: &'static str) -> RequestId {
        let request = format!("{kind}-{:032x}", self.clock.seed());
        RequestId::parse(&request).expect("visible characters, fewer than 128")
    }

    /// Sends `command` to the leader, as a request that is new after the revision `since`.
    ///
    /// # Errors
    /// Why the change is not known to be committed.
    pub async fn send(
        &self,
        request: RequestId,
        command: Command,
        since: Revision,
    ) -> Result<Answer, WriteError> {
        let request = WriteRequest {
            command: Arc::new(command),
            by: node_identity(self.id),
            from: None,
            key: None,
            request,
            since: FirstAttempt::New(since),
            fingerprint: None,
        };
        self.forwarder
            .write(request, Instant::now() + SUBMIT_TIME)
            .await
    }

    /// Submits `command`, which was found due on the state at `applied`. Its request id begins with `kind`. Returns the
    /// answer, or `None` if nothing had to be changed any more.
    ///
    /// # Errors
    /// Why the change is not committed.
    pub async fn submit(
        &self,
        kind: &'static str,
        command: Command,
        applied: Revision,
    ) -> Result<Option<Answer>, String> {
        let submission = Submission {
            order: WriteOperation::Command(Arc::new(command)),
            by: node_identity(self.id),
            from: None,
            request: self.request_id(kind),
            since: Some(applied),
            fingerprint: None,
            deadline: Instant::now() + SUBMIT_TIME,
        };
        Err(match self.forwarder.write_here(submission).await {
            ForwardOutcome::Answered(answer) => return Ok(Some(answer)),
            ForwardOutcome::Unchanged(_) => return Ok(None),
            ForwardOutcome::Rejected(cause) => cause.to_string(),
            ForwardOutcome::TooLong(cause) => cause.to_string(),
            ForwardOutcome::MemberTooSmall(cause) => cause.to_string(),
            ForwardOutcome::OutdatedMembers(cause) => cause.to_string(),
            ForwardOutcome::NotLeader => "this node accepts no changes".into(),
            ForwardOutcome::Busy => "the leader has not decided in time".into(),
            ForwardOutcome::Unknown => "no majority has answered in time".into(),
        })
    }
}

/// Runs the future of `work` in each term that this node leads, until the term ends. Returns when Raft ends.
pub async fn while_leading<F: Future<Output = ()>>(raft: &Raft, work: impl Fn() -> F) {
    while let Some(term) = term_begun(raft).await {
        tokio::select! {
            biased;
            () = term_over(raft, term) => {}
            () = work() => {}
        }
        // If Raft has ended, its last metrics still name this term.
        sleep(TERM_PAUSE).await;
    }
}

/// How long a change may wait for its commit. After that it is decided again, on a newer state.
pub const SUBMIT_TIME: Duration = Duration::from_secs(2);

/// The pause after a term.
const TERM_PAUSE: Duration = Duration::from_millis(100);
