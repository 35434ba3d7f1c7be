//! `router_hosts.records.v1.RecordService`: DNS records.

use super::auth::Permission::{Read, Write};
use super::call::{Call, CallResult, StreamResult, parsed, unexpected_outcome};
use super::hosts::HostsApi;
use super::stream_limits::with_permit;
use super::streaming::AnswerStream;
use futures::{StreamExt as _, stream};
use hosts::{Command, HostFields, Outcome};
use proto::convert::{InvalidMessage, ListRecords};
use proto::records::record_service_server::RecordService;
use proto::records::{
    AddRecordRequest, AddRecordResponse, DeleteRecordsRequest, DeleteRecordsResponse,
    ListRecordsRequest, ListRecordsResponse, UpdateRecordRequest, UpdateRecordResponse,
};
use tonic::Request;

/// The service of one node.
#[derive(Clone, Debug)]
pub struct RecordApi(pub HostsApi);

impl RecordService for RecordApi {
    type ListRecordsStream = AnswerStream<ListRecordsResponse>;

    async fn add_record(
        &self,
        request: Request<AddRecordRequest>,
    ) -> CallResult<AddRecordResponse> {
        let Self(api) = self;
        let (call, AddRecordRequest { record, edit_token }) = Call::open(request, Write)?;
        let call = call.in_session(edit_token.as_deref())?;
        let record = record.ok_or(InvalidMessage::Missing { field: "record" });
        let command = Command::AddHost(parsed(record.and_then(HostFields::try_from))?);
        let begun = api.begin(&call).await;
        let answer = api.write(&call, command).await?;
        let Outcome::Added(row) = &answer.outcome else {
            return Err(unexpected_outcome("an add"));
        };
        let mut warnings = api.warnings(&call, begun, answer.revision, None).await;
        let message = AddRecordResponse {
            entry: Some(row.as_ref().into()),
            warnings: warnings.take(),
        };
        Ok(warnings.attach(api.respond_at(message, answer.revision)))
    }

    async fn update_record(
        &self,
        request: Request<UpdateRecordRequest>,
    ) -> CallResult<UpdateRecordResponse> {
        let Self(api) = self;
        let (call, message) = Call::open(request, Write)?;
        let call = call.in_session(message.edit_token.as_deref())?;
        let version = message.expected_version.clone();
        let command = Command::Record(parsed(message.try_into())?);
        let begun = api.begin(&call).await;
        let answer = api.write_expecting(&call, command, version).await?;
        let Outcome::Updated(record) = &answer.outcome else {
            return Err(unexpected_outcome("an update"));
        };
        let mut warnings = api.warnings(&call, begun, answer.revision, None).await;
        let message = UpdateRecordResponse {
            entry: Some(record.as_ref().into()),
            warnings: warnings.take(),
        };
        Ok(warnings.attach(api.respond_at(message, answer.revision)))
    }

    async fn delete_records(
        &self,
        request: Request<DeleteRecordsRequest>,
    ) -> CallResult<DeleteRecordsResponse> {
        let Self(api) = self;
        let (call, message) = Call::open(request, Write)?;
        let call = call.in_session(message.edit_token.as_deref())?;
        let version = message.expected_version.clone();
        let command = Command::Record(parsed(message.try_into())?);
        let begun = api.begin(&call).await;
        let answer = api.write_expecting(&call, command, version).await?;
        let deleted = match answer.outcome {
            Outcome::Deleted(_) => 1,
            Outcome::Edited(counts) => counts.records.deleted,
            _ => return Err(unexpected_outcome("a delete")),
        };
        let message = DeleteRecordsResponse { deleted };
        Ok(api
            .respond_changed(&call, begun, message, answer.revision)
            .await)
    }

    async fn list_records(
        &self,
        request: Request<ListRecordsRequest>,
    ) -> StreamResult<ListRecordsResponse> {
        let Self(api) = self;
        let (call, message) = Call::open(request, Read)?;
        let call = call.in_session(message.edit_token.as_deref())?;
        let query: ListRecords = parsed(message.try_into())?;
        let (permit, view) = api.stream_view(&call, query.consistency, query.at).await?;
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
