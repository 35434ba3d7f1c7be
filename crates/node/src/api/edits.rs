//! Many edits as one change.

use super::hosts::{HostsApi, unexpected_outcome};
use super::{grpc_status, metadata};
use crate::limits;
use hosts::{Actor, Answer, Change, Command, Decision, Outcome, Preview, Reply, preview};
use proto::convert::{Consistency, edits_from_wire};
use proto::v1;
use raft_store::blocking::run_blocking;
use std::sync::Arc;
use tonic::metadata::MetadataMap;
use tonic::{Response, Status};

impl HostsApi {
    /// Has the edits applied, or returns only the result that they would have.
    pub(super) async fn edit(
        &self,
        metadata: &MetadataMap,
        by: Actor,
        v1::EditHostsRequest { edits, dry_run }: v1::EditHostsRequest,
    ) -> Result<Response<v1::EditHostsResponse>, Status> {
        let edits = edits_from_wire(edits).map_err(|error| grpc_status::invalid(&error))?;
        let command = Arc::new(Command::Edits(edits));
        if dry_run {
            return self.try_edits(metadata, by, command).await;
        }
        let deadline = metadata::deadline(metadata, limits::CALL_TIME);
        let written = self.write(metadata, by, None, command, deadline).await?;
        let answer = written.map_err(|error| grpc_status::write_failed(&error))?;
        let Outcome::Edited(counts) = answer.outcome else {
            return Err(unexpected_outcome("edits"));
        };
        let message = v1::EditHostsResponse {
            result: Some(v1::FinishEditResponse::of(counts, answer.revision)),
            differences: Vec::new(),
        };
        Ok(self.respond_at(message, answer.revision))
    }

    async fn try_edits(
        &self,
        metadata: &MetadataMap,
        by: Actor,
        command: Arc<Command>,
    ) -> Result<Response<v1::EditHostsResponse>, Status> {
        let _permit = self.stream_permit(metadata, by.clone()).await?;
        let view = self.view(metadata, Consistency::Linearizable).await?;
        let decided = self.simulate(&view, by, command, ()).await?;
        let decision = decided.map_err(|error| grpc_status::write_failed(&error))?;
        let (Decision::Commit(Change {
            reply: Reply::Edited(counts),
            ..
        })
        | Decision::Unchanged(Answer {
            outcome: Outcome::Edited(counts),
            ..
        })) = decision
        else {
            return Err(unexpected_outcome("edits"));
        };
        let hosts = Arc::clone(&view.projection);
        let previewed = run_blocking(self.work, move || {
            preview(&hosts, &decision).map(|Preview { differences, .. }| v1::EditHostsResponse {
                result: Some(v1::FinishEditResponse::of(counts, hosts.revision())),
                differences: differences.iter().map(Into::into).collect(),
            })
        });
        let message = previewed.await.map_err(grpc_status::internal)?;
        let message = message.map_err(|rejection| grpc_status::rejected(&rejection))?;
        Ok(self.respond(message, &view))
    }
}
