//! Computes the result that a change would have, without making it.

use super::call::{Call, CallResult, unexpected_outcome};
use super::hosts::HostsApi;
use super::warnings::Warnings;
use super::{grpc_status, metadata};
use cluster::forward::WriteError;
use hosts::{
    Actor, Answer, Change, Command, Decision, Difference, EditCounts, IdSeeds, Outcome, Projection,
    Reply, Revision, SnapshotId, Stamp,
};
use proto::convert::Consistency;
use proto::v1;
use raft_store::blocking::run_blocking;
use raft_store::{Applied, record};
use std::sync::Arc;
use tokio::sync::OwnedSemaphorePermit;
use tonic::{Response, Status};

impl HostsApi {
    /// Answers the dry run of edits or of an undo with a `message` of the counts, the current revision and the
    /// differences. These fit into one message: those of an undo are as large as those in the history, 1 MiB at most.
    pub(super) async fn try_edits<T: Send + 'static>(
        &self,
        call: &Call,
        command: Command,
        message: fn(EditCounts, Revision, &[Difference]) -> T,
    ) -> CallResult<T> {
        let message = move |decision: &Decision, changed: &[Difference], revision| match decision {
            Decision::Commit(Change {
                reply: Reply::Edited(counts) | Reply::Undone(counts),
                ..
            })
            | Decision::Unchanged(Answer {
                outcome: Outcome::Edited(counts) | Outcome::Undone(counts),
                ..
            }) => Some(message(*counts, revision, changed)),
            _ => None,
        };
        self.try_command(call, command, message).await
    }

    /// Answers the dry run of a rollback.
    pub(super) async fn try_rollback(
        &self,
        call: &Call,
        to: SnapshotId,
    ) -> CallResult<v1::RollbackToSnapshotResponse> {
        let message = |decision: &Decision, _: &[Difference], _| match decision {
            Decision::Commit(Change {
                reply: Reply::RolledBack(counts),
                ..
            })
            | Decision::Unchanged(Answer {
                outcome: Outcome::RolledBack(counts),
                ..
            }) => Some(v1::RollbackToSnapshotResponse::of(counts, true)),
            _ => None,
        };
        self.try_command(call, Command::RollBack { to }, message)
            .await
    }

    /// Answers with the message and the warnings of [`Self::trial`].
    async fn try_command<T: Send + 'static>(
        &self,
        call: &Call,
        command: Command,
        message: impl FnOnce(&Decision, &[Difference], Revision) -> Option<T> + Send + 'static,
    ) -> CallResult<T> {
        let (response, warnings) = self.trial(call, command, message).await?;
        Ok(warnings.attach(response))
    }

    /// Decides `command` on the state of a new linearizable read. Returns the warnings, and a response with a `message` of
    /// the decision, its differences and the revision of that state.
    pub(super) async fn trial<T: Send + 'static>(
        &self,
        call: &Call,
        command: Command,
        message: impl FnOnce(&Decision, &[Difference], Revision) -> Option<T> + Send + 'static,
    ) -> Result<(Response<T>, Warnings), Status> {
        let permit = self.stream_permit(call).await?;
        let view = self.view(&call.metadata, Consistency::Linearizable).await?;
        self.check_reservable(&command)?;
        let command = call.with_move(Arc::new(command));
        let decided = self.simulate(&view, call.by.clone(), command, None);
        let decision = decided
            .await?
            .map_err(|error| grpc_status::write_failed(&error))?;
        let hosts = Arc::clone(&view.projection);
        let previewed = run_blocking(self.work, move || {
            let _permit = permit;
            let preview = hosts::preview(&hosts, &decision);
            preview.map(|it| {
                (
                    message(&decision, &it.differences, hosts.revision()),
                    it.hosts,
                )
            })
        });
        let previewed = previewed.await.map_err(grpc_status::internal)?;
        let (message, after) = previewed.map_err(|rejection| grpc_status::rejected(&rejection))?;
        let message = message.ok_or_else(|| unexpected_outcome("a dry run"))?;
        let warnings = self.trial_warnings(&view.projection, after, None).await;
        Ok((self.respond(message, &view), warnings))
    }

    /// Computes the result of `command` on the hosts of `view` without changing them. Fails if a member has too little
    /// memory for it. `permit` is held until the work ends, also if the call is cancelled.
    pub(super) async fn simulate(
        &self,
        view: &Arc<Applied>,
        by: Actor,
        command: Arc<Command>,
        permit: Option<Arc<OwnedSemaphorePermit>>,
    ) -> Result<Result<Decision, WriteError>, Status> {
        let stamp = self.stamp_of_trial(by, &view.projection);
        let (seen, forwarder) = (Arc::clone(view), Arc::clone(&self.forwarder));
        let decide = move || -> Result<Decision, WriteError> {
            let _permit = permit;
            let decision = hosts::decide(&seen.projection, &command, stamp);
            let decision = decision.map_err(WriteError::Rejected)?;
            if let Decision::Commit(change) = &decision {
                record::check_length(change).map_err(WriteError::TooLong)?;
            }
            forwarder.check_memory(&seen.projection, &decision)?;
            Ok(decision)
        };
        let decided = run_blocking(self.work, decide).await;
        let decided = decided.map_err(grpc_status::internal)?;
        Ok(decided.map_err(|error| self.with_place(error)))
    }

    /// The stamp of a change of `hosts` that is only computed.
    pub(super) fn stamp_of_trial(&self, by: Actor, hosts: &Projection) -> Stamp {
        let (now, random) = (self.clock.now(), self.clock.seed());
        let (at, seed) = IdSeeds::default().next(now, hosts.last_stamp(), random);
        Stamp {
            at,
            clock: None,
            by,
            from: None,
            request: metadata::own_request_id(&*self.clock),
            since: Some(hosts.revision()),
            // It is only compared with that of a request with the same id, and there is none.
            fingerprint: Command::Withdraw.fingerprint(),
            seed,
        }
    }
}
