//! Calls about named snapshots.

use super::hosts::{HostsApi, unexpected_outcome};
use super::stream_limits::with_permit;
use super::streaming::AnswerStream;
use super::{grpc_status, metadata};
use crate::limits;
use futures::{StreamExt as _, stream};
use hosts::{Actor, Answer, Change, Command, Decision, Outcome, Reply, RollbackCounts, SnapshotId};
use proto::convert::{Consistency, CreateSnapshot, ListSnapshots, RollBack};
use proto::metadata::REQUEST_ID;
use proto::v1;
use raft_store::Applied;
use raft_store::blocking::drop_on_thread;
use std::sync::Arc;
use tonic::metadata::MetadataMap;
use tonic::{Response, Status};

impl HostsApi {
    /// Creates a snapshot.
    pub(super) async fn make_snapshot(
        &self,
        metadata: &MetadataMap,
        by: Actor,
        options: CreateSnapshot,
    ) -> Result<Response<v1::CreateSnapshotResponse>, Status> {
        let omits_time = is_version_0_8(metadata, &options);
        let answer = self.write_command(metadata, by, options.into()).await?;
        let Outcome::SnapshotCreated(made) = &answer.outcome else {
            return Err(unexpected_outcome("the creation of a snapshot"));
        };
        let mut message: v1::CreateSnapshotResponse = made.into();
        if omits_time {
            message.created_at = None;
        }
        Ok(self.respond_at(message, answer.revision))
    }

    /// Returns a page of the snapshots, newest first.
    pub(super) async fn snapshots(
        &self,
        metadata: &MetadataMap,
        by: Actor,
        page: ListSnapshots,
    ) -> Result<Response<AnswerStream<v1::ListSnapshotsResponse>>, Status> {
        let ListSnapshots {
            limit,
            offset,
            consistency,
        } = page;
        let permit = self.stream_permit(metadata, by).await?;
        let view = self.view(metadata, consistency).await?;
        let newest_first = view.projection.snapshots().rev();
        let page = newest_first.skip(offset).take(limit.unwrap_or(usize::MAX));
        // These are at most a thousand pointers; the messages are created as the client reads them.
        let page: Vec<_> = page.cloned().collect();
        let answers = stream::iter(page).map(|snapshot| {
            Ok(v1::ListSnapshotsResponse {
                snapshot: Some(snapshot.as_ref().into()),
            })
        });
        Ok(self.respond(with_permit(answers.boxed(), permit), &view))
    }

    /// Restores the hosts of a snapshot, or returns only the result that this would have.
    pub(super) async fn roll_back(
        &self,
        metadata: &MetadataMap,
        by: Actor,
        RollBack { to, dry_run }: RollBack,
    ) -> Result<Response<v1::RollbackToSnapshotResponse>, Status> {
        if dry_run {
            let (counts, view) = self.try_rollback(metadata, by, to).await?;
            let message = v1::RollbackToSnapshotResponse::of(&counts, true);
            return Ok(self.respond(message, &view));
        }
        let answer = self
            .write_command(metadata, by, Command::RollBack { to })
            .await?;
        let Outcome::RolledBack(counts) = &answer.outcome else {
            return Err(unexpected_outcome("a rollback"));
        };
        let message = v1::RollbackToSnapshotResponse::of(counts, false);
        Ok(self.respond_at(message, answer.revision))
    }

    /// Deletes a snapshot.
    pub(super) async fn drop_snapshot(
        &self,
        metadata: &MetadataMap,
        by: Actor,
        id: SnapshotId,
    ) -> Result<Response<v1::DeleteSnapshotResponse>, Status> {
        let command = Command::DeleteSnapshot { id };
        let answer = self.write_command(metadata, by, command).await?;
        let Outcome::SnapshotDeleted(_) = &answer.outcome else {
            return Err(unexpected_outcome("the deletion of a snapshot"));
        };
        let message = v1::DeleteSnapshotResponse { success: true };
        Ok(self.respond_at(message, answer.revision))
    }

    /// Sends `command` to the leader, outside of an edit session, and waits for the answer.
    pub(super) async fn write_command(
        &self,
        metadata: &MetadataMap,
        by: Actor,
        command: Command,
    ) -> Result<Answer, Status> {
        let deadline = metadata::deadline(metadata, limits::CALL_TIME);
        let command = Arc::new(command);
        let written = self.write(metadata, by, None, command, deadline).await?;
        written.map_err(|error| grpc_status::write_failed(&error))
    }

    /// Computes the result that a rollback would have, on the state of a new linearizable read.
    async fn try_rollback(
        &self,
        metadata: &MetadataMap,
        by: Actor,
        to: SnapshotId,
    ) -> Result<(RollbackCounts, Arc<Applied>), Status> {
        let view = self.view(metadata, Consistency::Linearizable).await?;
        let command = Arc::new(Command::RollBack { to });
        let decided = self.simulate(&view, by, command, ()).await?;
        let decision = decided.map_err(|error| grpc_status::write_failed(&error))?;
        let counts = match &decision {
            Decision::Commit(Change {
                reply: Reply::RolledBack(counts),
                ..
            })
            | Decision::Unchanged(Answer {
                outcome: Outcome::RolledBack(counts),
                ..
            }) => Ok(*counts),
            _ => Err(unexpected_outcome("a rollback")),
        };
        drop_on_thread(self.work, decision);
        Ok((counts?, view))
    }
}

/// Whether the caller is the command line of version 0.8 of the earlier server. It expects an integer in `created_at` and
/// cannot decode a time there. It sends no name, trigger or request id, and only the default user agent of tonic 0.14.
/// A caller that differs in any of these gets the time: later versions send `grpc-go/…`, and the client of this project
/// `router-hosts/… tonic/…`.
fn is_version_0_8(
    metadata: &MetadataMap,
    CreateSnapshot { name, trigger }: &CreateSnapshot,
) -> bool {
    let agent = metadata.get("user-agent");
    name.is_none()
        && trigger.is_none()
        && !metadata.contains_key(REQUEST_ID)
        && agent.is_some_and(|agent| agent.as_bytes().starts_with(b"tonic/0.14."))
}
