//! The call that undoes a change.

use super::grpc_status;
use super::hosts::{HostsApi, unexpected_outcome};
use hosts::{Actor, Answer, Change, Command, Decision, Outcome, Reply};
use proto::convert::{Consistency, Undo};
use proto::history::UndoChangeResponse;
use raft_store::blocking::run_blocking;
use std::sync::Arc;
use tonic::metadata::MetadataMap;
use tonic::{Response, Status};

impl HostsApi {
    /// Undoes a change, or returns only the result that this would have.
    pub(super) async fn undo(
        &self,
        metadata: &MetadataMap,
        by: Actor,
        Undo {
            revision,
            partial,
            dry_run,
        }: Undo,
    ) -> Result<Response<UndoChangeResponse>, Status> {
        let command = Command::Undo { revision, partial };
        if dry_run {
            return self.try_undo(metadata, by, command).await;
        }
        let answer = self.write_command(metadata, by, command).await?;
        let Outcome::Undone(counts) = answer.outcome else {
            return Err(unexpected_outcome("an undo"));
        };
        Ok(self.respond_at(UndoChangeResponse::of(counts, &[]), answer.revision))
    }

    /// Computes the result of `command` on the state of a new linearizable read. The differences are as large as those
    /// in the history, 1 MiB at most, so they fit into one message.
    async fn try_undo(
        &self,
        metadata: &MetadataMap,
        by: Actor,
        command: Command,
    ) -> Result<Response<UndoChangeResponse>, Status> {
        let permit = self.stream_permit(metadata, by.clone()).await?;
        let view = self.view(metadata, Consistency::Linearizable).await?;
        let decided = self.simulate(&view, by, Arc::new(command), ()).await?;
        let decision = decided.map_err(|error| grpc_status::write_failed(&error))?;
        let (Decision::Commit(Change {
            reply: Reply::Undone(counts),
            ..
        })
        | Decision::Unchanged(Answer {
            outcome: Outcome::Undone(counts),
            ..
        })) = decision
        else {
            return Err(unexpected_outcome("an undo"));
        };
        let seen = Arc::clone(&view);
        let message = run_blocking(self.work, move || {
            let _permit = permit;
            let preview = hosts::preview(&seen.projection, &decision);
            preview.map(|preview| UndoChangeResponse::of(counts, &preview.differences))
        });
        let message = message.await.map_err(grpc_status::internal)?;
        let message = message.map_err(|rejection| grpc_status::rejected(&rejection))?;
        Ok(self.respond(message, &view))
    }
}
