//! The handlers of `router_hosts.v1.HostsService`.

use super::HostsApi;
use crate::api::auth::Permission::{Read, Write};
use crate::api::auth::caller;
use crate::api::call::{
    Call, CallResult, StreamResult, parsed, required_token, unexpected_outcome,
};
use crate::api::stream_limits::with_permit;
use crate::api::streaming::{AnswerStream, Selection, WholeNames};
use crate::api::{grpc_status, health, metadata};
use cluster::forward::{FirstAttempt, WriteError};
use cluster::leader::{Submission, WriteOperation};
use futures::{StreamExt as _, stream};
use hosts::{Command, Difference, HostPatch, HostRef, Outcome, Projection, Revision};
use hosts_formats::{Export, FileFormat};
use proto::convert::{
    Consistency, CreateSnapshot, Get, List, ListSnapshots, RollBack, RollBackIfUnchanged, Search,
    edits_from_wire, file_format,
};
use proto::v1;
use proto::v1::hosts_service_server::HostsService;
use std::sync::Arc;
use tonic::{Request, Response, Status, Streaming};

impl HostsService for HostsApi {
    type PreviewPlanStream = AnswerStream<v1::PreviewPlanResponse>;
    type ApplyPlanStream = AnswerStream<v1::FinishEditResponse>;
    type ListHostsStream = AnswerStream<v1::ListHostsResponse>;
    type SearchHostsStream = AnswerStream<v1::SearchHostsResponse>;
    type ImportHostsStream = AnswerStream<v1::ImportHostsResponse>;
    type ExportHostsStream = AnswerStream<v1::ExportHostsResponse>;
    type WatchHostsStream = AnswerStream<v1::WatchHostsResponse>;
    type BulkAddHostsStream = AnswerStream<v1::BulkAddHostsResponse>;
    type ListSnapshotsStream = AnswerStream<v1::ListSnapshotsResponse>;

    async fn add_host(
        &self,
        request: Request<v1::AddHostRequest>,
    ) -> CallResult<v1::AddHostResponse> {
        let (call, message) = Call::open(request, Write)?;
        let call = call.in_session(message.edit_token.as_deref())?;
        let (command, begun) = (parsed(message.try_into())?, self.begin(&call).await);
        let answer = self.write(&call, command).await?;
        let Outcome::Added(host) = &answer.outcome else {
            return Err(unexpected_outcome("an add"));
        };
        let mut warnings = self.warnings(&call, begun, answer.revision, None).await;
        let message = v1::AddHostResponse {
            id: host.id.to_string(),
            entry: Some(host.as_ref().into()),
            warnings: warnings.take(),
        };
        Ok(warnings.attach(self.respond_at(message, answer.revision)))
    }

    async fn get_host(
        &self,
        request: Request<v1::GetHostRequest>,
    ) -> CallResult<v1::GetHostResponse> {
        let (call, message) = Call::open(request, Read)?;
        let call = call.in_session(message.edit_token.as_deref())?;
        let get: Get = parsed(message.try_into())?;
        let view = self.select_view(&call, get.consistency, get.at).await?;
        let host = view
            .projection
            .host(get.id)
            .filter(|host| !host.is_record())
            .ok_or_else(|| grpc_status::not_found(get.id))?;
        let message = v1::GetHostResponse {
            entry: Some(host.as_ref().into()),
        };
        Ok(self.respond(message, &view))
    }

    async fn update_host(
        &self,
        request: Request<v1::UpdateHostRequest>,
    ) -> CallResult<v1::UpdateHostResponse> {
        let (call, message) = Call::open(request, Write)?;
        let call = call.in_session(message.edit_token.as_deref())?;
        let version = message.expected_version.clone();
        let (host, patch, expected): (HostRef, HostPatch, _) = parsed(message.try_into())?;
        let command = |id| Command::UpdateHost {
            id,
            patch: patch.clone(),
            expected,
        };
        let begun = self.begin(&call).await;
        let answer = self
            .write_to(&call, host, patch.address, version, &command)
            .await?;
        let Outcome::Updated(host) = &answer.outcome else {
            return Err(unexpected_outcome("an update"));
        };
        let mut warnings = self.warnings(&call, begun, answer.revision, None).await;
        let message = v1::UpdateHostResponse {
            entry: Some(host.as_ref().into()),
            warnings: warnings.take(),
        };
        Ok(warnings.attach(self.respond_at(message, answer.revision)))
    }

    async fn delete_host(
        &self,
        request: Request<v1::DeleteHostRequest>,
    ) -> CallResult<v1::DeleteHostResponse> {
        let (call, message) = Call::open(request, Write)?;
        let call = call.in_session(message.edit_token.as_deref())?;
        let version = message.expected_version.clone();
        let (host, expected) = parsed(message.try_into())?;
        let command = |id| Command::DeleteHost { id, expected };
        let begun = self.begin(&call).await;
        let answer = self.write_to(&call, host, None, version, &command).await?;
        let Outcome::Deleted(id) = &answer.outcome else {
            return Err(unexpected_outcome("a delete"));
        };
        let mut warnings = self.warnings(&call, begun, answer.revision, None).await;
        let message = v1::DeleteHostResponse {
            success: true,
            id: id.to_string(),
            warnings: warnings.take(),
        };
        Ok(warnings.attach(self.respond_at(message, answer.revision)))
    }

    async fn edit_hosts(
        &self,
        request: Request<v1::EditHostsRequest>,
    ) -> CallResult<v1::EditHostsResponse> {
        let (call, v1::EditHostsRequest { edits, dry_run }) = Call::open(request, Write)?;
        let edits = edits_from_wire(edits).map_err(|error| grpc_status::invalid(&error))?;
        let command = Command::Edits(edits);
        let message = |counts, revision, differences: &[Difference]| v1::EditHostsResponse {
            result: Some(v1::FinishEditResponse::of(counts, revision)),
            differences: differences.iter().map(Into::into).collect(),
        };
        if dry_run {
            return self.try_edits(&call, command, message).await;
        }
        let begun = self.begin(&call).await;
        let answer = self.write(&call, command).await?;
        let Outcome::Edited(counts) = answer.outcome else {
            return Err(unexpected_outcome("edits"));
        };
        let message = message(counts, answer.revision, &[]);
        Ok(self
            .respond_changed(&call, begun, message, answer.revision)
            .await)
    }

    async fn apply_plan(
        &self,
        request: Request<Streaming<v1::ApplyPlanRequest>>,
    ) -> StreamResult<v1::FinishEditResponse> {
        let (call, parts) = Call::open(request, Write)?;
        let response = self.commit_plan(call, parts).await?;
        Ok(response.map(|message| stream::iter([Ok(message)]).boxed()))
    }

    async fn preview_plan(
        &self,
        request: Request<Streaming<v1::ApplyPlanRequest>>,
    ) -> StreamResult<v1::PreviewPlanResponse> {
        let (call, parts) = Call::open(request, Read)?;
        let response = self.try_plan(call, parts).await?;
        Ok(response.map(|message| stream::iter([Ok(message)]).boxed()))
    }

    async fn list_hosts(
        &self,
        request: Request<v1::ListHostsRequest>,
    ) -> StreamResult<v1::ListHostsResponse> {
        let (call, message) = Call::open(request, Read)?;
        let call = call.in_session(message.edit_token.as_deref())?;
        let list: List = parsed(message.try_into())?;
        let (permit, view) = self.stream_view(&call, list.consistency, list.at).await?;
        let selection = Selection {
            query: list.filter.unwrap_or_default().named(list.name),
            whole_names: list.whole_names.then(WholeNames::default),
            skip: list.offset,
            left: list.limit.unwrap_or(usize::MAX),
            ..Selection::of(&view)
        };
        let entry = |entry| v1::ListHostsResponse { entry: Some(entry) };
        let answers = with_permit(self.streams.entries(selection, entry), permit);
        Ok(self.respond(answers, &view))
    }

    async fn search_hosts(
        &self,
        request: Request<v1::SearchHostsRequest>,
    ) -> StreamResult<v1::SearchHostsResponse> {
        let (call, message) = Call::open(request, Read)?;
        let call = call.in_session(message.edit_token.as_deref())?;
        let Search {
            query,
            consistency,
            at,
        } = parsed(message.try_into())?;
        let (permit, view) = self.stream_view(&call, consistency, at).await?;
        let selection = Selection {
            query,
            ..Selection::of(&view)
        };
        let entry = |entry| v1::SearchHostsResponse { entry: Some(entry) };
        let answers = with_permit(self.streams.entries(selection, entry), permit);
        Ok(self.respond(answers, &view))
    }

    async fn import_hosts(
        &self,
        request: Request<Streaming<v1::ImportHostsRequest>>,
    ) -> StreamResult<v1::ImportHostsResponse> {
        let (call, chunks) = Call::open(request, Write)?;
        let imported = self.import(call, chunks).await;
        imported.or_else(|failure| match failure.lines {
            None => Err(failure.status),
            // The lines are sent as a message, because a status cannot hold all of them.
            Some(lines) => Ok(Response::new(
                stream::iter([Ok(*lines), Err(failure.status)]).boxed(),
            )),
        })
    }

    async fn export_hosts(
        &self,
        request: Request<v1::ExportHostsRequest>,
    ) -> StreamResult<v1::ExportHostsResponse> {
        let (call, message) = Call::open(request, Read)?;
        let v1::ExportHostsRequest {
            format,
            edit_token,
            consistency,
            at_revision,
        } = message;
        let call = call.in_session(edit_token.as_deref())?;
        let format = (format != Export::ALL).then(|| file_format(&format));
        let format = parsed(format.transpose())?;
        let consistency = parsed(Consistency::from_wire(consistency))?;
        let at = at_revision.map(Revision::new);
        let (permit, view) = self.stream_view(&call, consistency, at).await?;
        let hosts = match format {
            Some(FileFormat::Hosts) => view
                .projection
                .visible(self.site_for(&call.metadata)?.as_ref()),
            _ => Projection::clone(&view.projection),
        };
        let export = match format {
            Some(format) => Export::new(hosts, format),
            None => Export::complete(hosts),
        };
        let answers = with_permit(self.streams.pieces(export, Arc::clone(&view)), permit);
        Ok(self.respond(answers, &view))
    }

    async fn watch_hosts(
        &self,
        request: Request<Streaming<v1::WatchHostsRequest>>,
    ) -> StreamResult<v1::WatchHostsResponse> {
        let (call, messages) = Call::open(request, Read)?;
        self.watch(call, messages).await
    }

    async fn bulk_add_hosts(
        &self,
        request: Request<Streaming<v1::BulkAddHostsRequest>>,
    ) -> StreamResult<v1::BulkAddHostsResponse> {
        let (call, rows) = Call::open(request, Write)?;
        self.bulk_add(call, rows).await
    }

    /// Opens a session on the current hosts.
    async fn start_edit(
        &self,
        request: Request<v1::StartEditRequest>,
    ) -> CallResult<v1::StartEditResponse> {
        let (call, _) = Call::open(request, Write)?;
        let deadline = call.deadline();
        let request = metadata::request_id(&call.metadata, &*self.clock)?;
        let view = self.reads.linearizable(deadline).await;
        let view = view.map_err(|error| grpc_status::read_failed(&error))?;
        let (at, secret) = (self.clock.now(), self.clock.seed());
        let hosts = Arc::clone(&view.projection);
        let started = self
            .edits
            .start(hosts, call.by, request, at, secret, deadline);
        let (token, base) = started.await.map_err(|error| self.refused(error))?;
        let message = v1::StartEditResponse {
            edit_token: token.to_string(),
        };
        Ok(self.respond_at(message, base))
    }

    /// Commits the staged changes as one change.
    async fn finish_edit(
        &self,
        request: Request<v1::FinishEditRequest>,
    ) -> CallResult<v1::FinishEditResponse> {
        let (call, message) = Call::open(request, Write)?;
        let call = call.for_all_hosts();
        let since = self.since(&call.metadata)?;
        let (FirstAttempt::New(first) | FirstAttempt::Known(first)) = since;
        let token = required_token(&message.edit_token)?;
        let submission = Submission {
            order: WriteOperation::FinishEdit {
                token,
                rebase: message.rebase,
            },
            from: call.origin().0,
            request: metadata::request_id(&call.metadata, &*self.clock)?,
            since: Some(first),
            fingerprint: None,
            deadline: call.deadline(),
            by: call.by.clone(),
        };
        let begun = self.begin(&call).await;
        let finished = self.forwarder.finish(submission, &token, since).await;
        let answer = finished.map_err(|error| grpc_status::write_failed(&error))?;
        let Outcome::Edited(counts) = answer.outcome else {
            return Err(unexpected_outcome("the end of an edit session"));
        };
        let message = v1::FinishEditResponse::of(counts, answer.revision);
        Ok(self
            .respond_changed(&call, begun, message, answer.revision)
            .await)
    }

    /// Discards a session and its staged changes.
    async fn cancel_edit(
        &self,
        request: Request<v1::CancelEditRequest>,
    ) -> CallResult<v1::CancelEditResponse> {
        let (call, message) = Call::open(request, Write)?;
        let (token, deadline) = (required_token(&message.edit_token)?, call.deadline());
        let cancelled = self.edits.cancel(token, call.by, deadline).await;
        cancelled.map_err(|error| self.refused(error))?;
        let message = v1::CancelEditResponse { success: true };
        Ok(self.respond(message, &self.reads.local()))
    }

    async fn compact_aggregates(
        &self,
        request: Request<v1::CompactAggregatesRequest>,
    ) -> CallResult<v1::CompactAggregatesResponse> {
        caller(&request, Write)?;
        Ok(Response::new(v1::CompactAggregatesResponse::default()))
    }

    async fn create_snapshot(
        &self,
        request: Request<v1::CreateSnapshotRequest>,
    ) -> CallResult<v1::CreateSnapshotResponse> {
        let (call, options): (_, CreateSnapshot) = Call::parse(request, Write)?;
        let answer = self.write(&call, options.into()).await?;
        let Outcome::SnapshotCreated(made) = &answer.outcome else {
            return Err(unexpected_outcome("the creation of a snapshot"));
        };
        Ok(self.respond_at(made.into(), answer.revision))
    }

    /// Returns a page of the snapshots, newest first.
    async fn list_snapshots(
        &self,
        request: Request<v1::ListSnapshotsRequest>,
    ) -> StreamResult<v1::ListSnapshotsResponse> {
        let (call, list): (_, ListSnapshots) = Call::parse(request, Read)?;
        let (permit, view) = self.stream_view(&call, list.consistency, None).await?;
        let newest_first = view.projection.snapshots().rev();
        let page = newest_first.skip(list.offset);
        let page = page.take(list.limit.unwrap_or(usize::MAX));
        // These are at most a thousand pointers; the messages are created as the client reads them.
        let page: Vec<_> = page.cloned().collect();
        let answers = stream::iter(page).map(|snapshot| {
            Ok(v1::ListSnapshotsResponse {
                snapshot: Some(snapshot.as_ref().into()),
            })
        });
        Ok(self.respond(with_permit(answers.boxed(), permit), &view))
    }

    async fn rollback_to_snapshot(
        &self,
        request: Request<v1::RollbackToSnapshotRequest>,
    ) -> CallResult<v1::RollbackToSnapshotResponse> {
        let (call, RollBack { to, dry_run }) = Call::parse(request, Write)?;
        let call = call.for_all_hosts();
        if dry_run {
            return self.try_rollback(&call, to).await;
        }
        self.roll_back(&call, Command::RollBack { to }, grpc_status::write_failed)
            .await
    }

    async fn rollback_if_unchanged(
        &self,
        request: Request<v1::RollbackIfUnchangedRequest>,
    ) -> CallResult<v1::RollbackToSnapshotResponse> {
        let (call, RollBackIfUnchanged { to, since }) = Call::parse(request, Write)?;
        let import = Arc::new(Command::RollBack { to });
        let command = Command::IfUnchanged { since, import };
        self.roll_back(
            &call.for_all_hosts(),
            command,
            grpc_status::previewed_change_failed,
        )
        .await
    }

    async fn delete_snapshot(
        &self,
        request: Request<v1::DeleteSnapshotRequest>,
    ) -> CallResult<v1::DeleteSnapshotResponse> {
        let (call, id) = Call::parse(request, Write)?;
        let answer = self.write(&call, Command::DeleteSnapshot { id }).await?;
        let Outcome::SnapshotDeleted(_) = &answer.outcome else {
            return Err(unexpected_outcome("the deletion of a snapshot"));
        };
        let message = v1::DeleteSnapshotResponse { success: true };
        Ok(self.respond_at(message, answer.revision))
    }

    async fn liveness(&self, _: Request<v1::LivenessRequest>) -> CallResult<v1::LivenessResponse> {
        Ok(Response::new(v1::LivenessResponse { alive: true }))
    }

    async fn readiness(
        &self,
        _: Request<v1::ReadinessRequest>,
    ) -> CallResult<v1::ReadinessResponse> {
        Ok(Response::new(health::readiness(self).await))
    }

    async fn health(&self, request: Request<v1::HealthRequest>) -> CallResult<v1::HealthResponse> {
        caller(&request, Read)?;
        Ok(Response::new(health::health(self).await))
    }
}

impl HostsApi {
    /// Executes a rollback. `failed` converts its error.
    async fn roll_back(
        &self,
        call: &Call,
        command: Command,
        failed: fn(&WriteError) -> Status,
    ) -> CallResult<v1::RollbackToSnapshotResponse> {
        let begun = self.begin(call).await;
        let request = self.write_request(call, Arc::new(command))?;
        let written = self.submit(call, request, call.deadline()).await;
        let answer = written.map_err(|error| failed(&error))?;
        let Outcome::RolledBack(counts) = &answer.outcome else {
            return Err(unexpected_outcome("a rollback"));
        };
        let message = v1::RollbackToSnapshotResponse::of(counts, false);
        Ok(self
            .respond_changed(call, begun, message, answer.revision)
            .await)
    }
}
