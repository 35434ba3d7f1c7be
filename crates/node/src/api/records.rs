//! `router_hosts.records.v1.RecordService`: DNS records.

use super::auth::{Permission, caller};
use super::hosts::{HostsApi, parsed, token, unexpected_outcome};
use super::stream_limits::with_permit;
use super::streaming::AnswerStream;
use super::{grpc_status, metadata};
use crate::limits;
use futures::{StreamExt as _, stream};
use hosts::{Actor, Answer, Command, EditToken, HostFields, Outcome};
use proto::convert::{InvalidMessage, ListRecords};
use proto::records::record_service_server::RecordService;
use proto::records::{
    AddRecordRequest, AddRecordResponse, DeleteRecordsRequest, DeleteRecordsResponse,
    ListRecordsRequest, ListRecordsResponse, UpdateRecordRequest, UpdateRecordResponse,
};
use std::sync::Arc;
use tonic::metadata::MetadataMap;
use tonic::{Request, Response, Status};

/// The service of one node.
#[derive(Clone, Debug)]
pub struct RecordApi(pub HostsApi);

#[tonic::async_trait]
impl RecordService for RecordApi {
    type ListRecordsStream = AnswerStream<ListRecordsResponse>;

    async fn add_record(
        &self,
        request: Request<AddRecordRequest>,
    ) -> Result<Response<AddRecordResponse>, Status> {
        let Self(api) = self;
        let by = caller(&request, Permission::Write)?;
        let (metadata, _, AddRecordRequest { record, edit_token }) = request.into_parts();
        let token = token(edit_token.as_deref())?;
        let record = record.ok_or(InvalidMessage::Missing { field: "record" });
        let command = Command::AddHost(parsed(record.and_then(HostFields::try_from))?);
        let deadline = metadata::deadline(&metadata, limits::CALL_TIME);
        let answer = self
            .write(&metadata, by.clone(), token, command, None)
            .await?;
        let Outcome::Added(row) = &answer.outcome else {
            return Err(unexpected_outcome("an add"));
        };
        let message = AddRecordResponse {
            entry: Some(row.as_ref().into()),
            warnings: api
                .host_warnings(&metadata, &by, token, deadline, answer.revision, None, row)
                .await,
        };
        Ok(api.respond_at(message, answer.revision))
    }

    async fn update_record(
        &self,
        request: Request<UpdateRecordRequest>,
    ) -> Result<Response<UpdateRecordResponse>, Status> {
        let by = caller(&request, Permission::Write)?;
        let (metadata, _, message) = request.into_parts();
        let token = token(message.edit_token.as_deref())?;
        let version = message.expected_version.clone();
        let command = Command::Record(parsed(message.try_into())?);
        let answer = self.write(&metadata, by, token, command, version).await?;
        let Outcome::Updated(record) = &answer.outcome else {
            return Err(unexpected_outcome("an update"));
        };
        let entry = Some(record.as_ref().into());
        Ok(self
            .0
            .respond_at(UpdateRecordResponse { entry }, answer.revision))
    }

    async fn delete_records(
        &self,
        request: Request<DeleteRecordsRequest>,
    ) -> Result<Response<DeleteRecordsResponse>, Status> {
        let by = caller(&request, Permission::Write)?;
        let (metadata, _, message) = request.into_parts();
        let token = token(message.edit_token.as_deref())?;
        let version = message.expected_version.clone();
        let command = Command::Record(parsed(message.try_into())?);
        let answer = self.write(&metadata, by, token, command, version).await?;
        let deleted = match answer.outcome {
            Outcome::Deleted(_) => 1,
            Outcome::Edited(counts) => counts.records.deleted,
            _ => return Err(unexpected_outcome("a delete")),
        };
        Ok(self
            .0
            .respond_at(DeleteRecordsResponse { deleted }, answer.revision))
    }

    async fn list_records(
        &self,
        request: Request<ListRecordsRequest>,
    ) -> Result<Response<AnswerStream<ListRecordsResponse>>, Status> {
        let Self(api) = self;
        let by = caller(&request, Permission::Read)?;
        let (metadata, _, message) = request.into_parts();
        let token = token(message.edit_token.as_deref())?;
        let query: ListRecords = parsed(message.try_into())?;
        let permit = api.session_stream_permit(&metadata, &by, token).await?;
        let view = api.select_view(&metadata, &by, token, query.consistency, query.at);
        let view = view.await?;
        // These are at most 10,000 pointers; the messages are created as the client reads them.
        let found = view.projection.records().filter(|row| query.matches(row));
        let found: Vec<_> = found.cloned().collect();
        let answers = stream::iter(found).map(|record| {
            let entry = Some(record.as_ref().into());
            Ok(ListRecordsResponse { entry })
        });
        Ok(api.respond(with_permit(answers.boxed(), permit), &view))
    }
}

impl RecordApi {
    /// `version` is the expected one, as the caller has sent it.
    async fn write(
        &self,
        metadata: &MetadataMap,
        by: Actor,
        token: Option<EditToken>,
        command: Command,
        version: Option<String>,
    ) -> Result<Answer, Status> {
        let deadline = metadata::deadline(metadata, limits::CALL_TIME);
        let written = self
            .0
            .write(metadata, by, token, Arc::new(command), deadline);
        let answer = written.await?;
        answer.map_err(|error| grpc_status::change_failed(&error, version.as_deref()))
    }
}
