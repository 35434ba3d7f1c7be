//! Computes the result that a change would have, without making it.

use super::call::{Call, CallResult, unexpected_outcome};
use super::hosts::HostsApi;
use super::{grpc_status, metadata};
use cluster::forward::WriteError;
use hosts::{
    Actor, Answer, Change, Command, Decision, Difference, EditCounts, IdSeeds, Outcome, Projection,
    Reply, Revision, SnapshotId, Stamp,
};
use proto::convert::Consistency;
use proto::v1;
use raft_store::blocking::{drop_on_thread, run_blocking};
use raft_store::{Applied, record};
use std::sync::Arc;
use tokio::sync::OwnedSemaphorePermit;
use tonic::Status;

impl HostsApi {
    /// Answers the dry run of edits or of an undo with a `message` of the counts, the current revision and the
    /// differences. These fit into one message: those of an undo are as large as those in the history, 1 MiB at most.
    pub(super) async fn try_edits<T: Send + 'static>(
        &self,
        call: &Call,
        command: Command,
        message: fn(EditCounts, Revision, &[Difference]) -> T,
    ) -> CallResult<T> {
        let permit = self.stream_permit(call).await?;
        let (decision, view) = self.try_command(call, command).await?;
        let (Decision::Commit(Change {
            reply: Reply::Edited(counts) | Reply::Undone(counts),
            ..
        })
        | Decision::Unchanged(Answer {
            outcome: Outcome::Edited(counts) | Outcome::Undone(counts),
            ..
        })) = decision
        else {
            return Err(unexpected_outcome("a dry run"));
        };
        let hosts = Arc::clone(&view.projection);
        let previewed = run_blocking(self.work, move || {
            let _permit = permit;
            let preview = hosts::preview(&hosts, &decision);
            preview.map(|preview| message(counts, hosts.revision(), &preview.differences))
        });
        let message = previewed.await.map_err(grpc_status::internal)?;
        let message = message.map_err(|rejection| grpc_status::rejected(&rejection))?;
        Ok(self.respond(message, &view))
    }

    /// Answers the dry run of a rollback.
    pub(super) async fn try_rollback(
        &self,
        call: &Call,
        to: SnapshotId,
    ) -> CallResult<v1::RollbackToSnapshotResponse> {
        let (decision, view) = self.try_command(call, Command::RollBack { to }).await?;
        let message = match &decision {
            Decision::Commit(Change {
                reply: Reply::RolledBack(counts),
                ..
            })
            | Decision::Unchanged(Answer {
                outcome: Outcome::RolledBack(counts),
                ..
            }) => Ok(v1::RollbackToSnapshotResponse::of(counts, true)),
            _ => Err(unexpected_outcome("a rollback")),
        };
        drop_on_thread(self.work, decision);
        Ok(self.respond(message?, &view))
    }

    /// Decides `command` on the state of a new linearizable read, and returns that state with the decision.
    async fn try_command(
        &self,
        call: &Call,
        command: Command,
    ) -> Result<(Decision, Arc<Applied>), Status> {
        let view = self.view(&call.metadata, Consistency::Linearizable).await?;
        let decided = self.simulate(&view, call.by.clone(), Arc::new(command), None);
        let decision = decided
            .await?
            .map_err(|error| grpc_status::write_failed(&error))?;
        Ok((decision, view))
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
        let (seen, router) = (Arc::clone(view), Arc::clone(&self.router));
        let decide = move || -> Result<Decision, WriteError> {
            let _permit = permit;
            let decision = hosts::decide(&seen.projection, &command, stamp);
            let decision = decision.map_err(WriteError::Rejected)?;
            if let Decision::Commit(change) = &decision {
                record::check_length(change).map_err(WriteError::TooLong)?;
            }
            router.check_memory(&seen.projection, &decision)?;
            Ok(decision)
        };
        run_blocking(self.work, decide)
            .await
            .map_err(grpc_status::internal)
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
