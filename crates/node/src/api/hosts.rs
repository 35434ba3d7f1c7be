//! `router_hosts.v1.HostsService`: reading and changing hosts.

mod bulk;
mod import;
mod watch;

use super::auth::{Permission, address, caller, connection};
use super::metadata::{self, ResponseMetadata};
use super::stream_limits::{StreamLimits, with_permit};
use super::streaming::{AnswerStream, ResponseStreams, Selection};
use super::{grpc_status, health};
use crate::limits;
use cluster::forward::Router;
use cluster::leader::EditSessions;
use cluster::reads::Reads;
use futures::{StreamExt as _, stream};
use hosts::failover::Site;
use hosts::format::{Export, FileFormat};
use hosts::{
    Actor, Command, EditToken, HostPatch, HostRef, Outcome, Projection, Revision, SnapshotId,
};
use identity::clock::Clock;
use import::ImportFailure;
use monitoring::watchers::Watchers;
use proto::convert::{
    Consistency, CreateSnapshot, Get, InvalidMessage, List, ListSnapshots, RollBack, Search,
    edit_token, file_format,
};
use proto::v1;
use proto::v1::hosts_service_server::HostsService;
use publish::Published;
use publish::hooks::HookReport;
use raft_store::Applied;
use raft_store::disk::Work;
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tonic::metadata::MetadataMap;
use tonic::{Request, Response, Status, Streaming};

/// The service of one node.
#[derive(Clone, Debug)]
pub struct HostsApi {
    pub(super) router: Arc<Router>,
    pub(super) reads: Reads,
    pub(super) site: Option<Site>,
    pub(super) edits: EditSessions,
    pub(super) clock: Arc<dyn Clock>,
    pub(super) published: watch::Receiver<Published>,
    pub(super) hooks: watch::Receiver<Vec<HookReport>>,
    pub(super) started: Instant,
    pub(super) response_metadata: ResponseMetadata,
    pub(super) imports: Arc<Semaphore>,
    pub(super) import_bytes_max: usize,
    pub(super) closing: CancellationToken,
    pub(super) sinks: Watchers,
    pub(super) streams: ResponseStreams,
    stream_limits: StreamLimits,
    pub(super) work: Work,
}

/// The parts that the service uses.
#[derive(Debug)]
pub struct HostsParts<'a> {
    /// The node's name.
    pub name: &'a str,
    /// The node's site.
    pub site: Option<Site>,
    /// Sends writes to the leader.
    pub router: Arc<Router>,
    /// Provides views of the hosts.
    pub reads: Reads,
    /// Access to the edit sessions.
    pub edits: EditSessions,
    /// Source of ids and times.
    pub clock: Arc<dyn Clock>,
    /// The state of the hosts file.
    pub published: watch::Receiver<Published>,
    /// Results of the hooks, in the order of the configuration.
    pub hooks: watch::Receiver<Vec<HookReport>>,
    /// Runs blocking work.
    pub work: Work,
    /// Cancelled when the node stops; ends all streams.
    pub closing: CancellationToken,
    /// The watching clients.
    pub sinks: Watchers,
    /// The memory limit of the node in bytes.
    pub memory: Option<u64>,
}

impl HostsApi {
    /// Creates the service.
    pub fn new(
        HostsParts {
            name,
            site,
            router,
            reads,
            edits,
            clock,
            published,
            hooks,
            work,
            closing,
            sinks,
            memory,
        }: HostsParts<'_>,
    ) -> Self {
        let (started, response_metadata) = (Instant::now(), ResponseMetadata::of(name));
        let imports = Arc::new(Semaphore::new(limits::IMPORTS_AT_ONCE));
        Self {
            router,
            reads,
            site,
            edits,
            clock,
            published,
            hooks,
            started,
            response_metadata,
            imports,
            import_bytes_max: limits::import_bytes_max(memory),
            closing,
            sinks,
            streams: ResponseStreams::new(work),
            stream_limits: StreamLimits::default(),
            work,
        }
    }

    /// Waits for a permit to send a long response; the number is limited per client.
    pub(super) async fn stream_permit(
        &self,
        metadata: &MetadataMap,
        by: Actor,
    ) -> Result<OwnedSemaphorePermit, Status> {
        let deadline = metadata::deadline(metadata, limits::CALL_TIME);
        self.stream_limits.stream_permit(by, deadline).await
    }

    /// Like [`Self::stream_permit`], for a response about the edit session of `token`, if there is one. An invalid
    /// token fails immediately.
    pub(super) async fn session_stream_permit(
        &self,
        metadata: &MetadataMap,
        by: &Actor,
        token: Option<EditToken>,
    ) -> Result<OwnedSemaphorePermit, Status> {
        if let Some(token) = token {
            self.session_state(metadata, by, token).await?;
        }
        self.stream_permit(metadata, by.clone()).await
    }

    /// The site whose selection a call gets: that of the node that the caller has connected to.
    pub(super) fn site_for(&self, metadata: &MetadataMap) -> Result<Option<Site>, Status> {
        match metadata.get(proto::metadata::SITE) {
            None => Ok(self.site.clone()),
            Some(text) => Site::parse_optional(&String::from_utf8_lossy(text.as_bytes()))
                .map_err(|error| grpc_status::invalid(&error)),
        }
    }

    pub(super) fn respond_at<T>(&self, message: T, revision: Revision) -> Response<T> {
        self.response_metadata
            .on(message, revision, &self.reads.local())
    }

    pub(super) fn respond<T>(&self, message: T, view: &Applied) -> Response<T> {
        self.response_metadata
            .on(message, view.projection.revision(), view)
    }
}

#[tonic::async_trait]
impl HostsService for HostsApi {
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
    ) -> Result<Response<v1::AddHostResponse>, Status> {
        let by = caller(&request, Permission::Write)?;
        let (metadata, _, message) = request.into_parts();
        let token = token(message.edit_token.as_deref())?;
        let command = Arc::new(parsed(Command::try_from(message))?);
        let deadline = metadata::deadline(&metadata, limits::CALL_TIME);
        let write = self.write(&metadata, by.clone(), token, command, deadline);
        let written = write.await?;
        let answer = written.map_err(|error| grpc_status::write_failed(&error))?;
        let Outcome::Added(host) = &answer.outcome else {
            return Err(unexpected_outcome("an add"));
        };
        let message = v1::AddHostResponse {
            id: host.id.to_string(),
            entry: Some(host.as_ref().into()),
            warnings: self
                .host_warnings(&metadata, &by, token, deadline, answer.revision, None, host)
                .await,
        };
        Ok(self.respond_at(message, answer.revision))
    }

    async fn get_host(
        &self,
        request: Request<v1::GetHostRequest>,
    ) -> Result<Response<v1::GetHostResponse>, Status> {
        let by = caller(&request, Permission::Read)?;
        let (metadata, _, message) = request.into_parts();
        let token = token(message.edit_token.as_deref())?;
        let Get {
            id,
            consistency,
            at,
        } = parsed(message.try_into())?;
        let view = self
            .select_view(&metadata, &by, token, consistency, at)
            .await?;
        let host = view
            .projection
            .host(id)
            .filter(|host| !host.is_record())
            .ok_or_else(|| grpc_status::not_found(id))?;
        let message = v1::GetHostResponse {
            entry: Some(host.as_ref().into()),
        };
        Ok(self.respond(message, &view))
    }

    async fn update_host(
        &self,
        request: Request<v1::UpdateHostRequest>,
    ) -> Result<Response<v1::UpdateHostResponse>, Status> {
        let by = caller(&request, Permission::Write)?;
        let (metadata, _, message) = request.into_parts();
        let token = token(message.edit_token.as_deref())?;
        let version = message.expected_version.clone();
        let (host, patch, expected): (HostRef, HostPatch, _) = parsed(message.try_into())?;
        let command = |id| Command::UpdateHost {
            id,
            patch: patch.clone(),
            expected,
        };
        let version = version.as_deref();
        let deadline = metadata::deadline(&metadata, limits::CALL_TIME);
        let seen = self.hosts_here(&metadata, &by, token).await;
        let answer = self.write_to(&metadata, by.clone(), token, host, version, command);
        let answer = answer.await?;
        let Outcome::Updated(host) = &answer.outcome else {
            return Err(unexpected_outcome("an update"));
        };
        let message = v1::UpdateHostResponse {
            entry: Some(host.as_ref().into()),
            warnings: self
                .host_warnings(
                    &metadata,
                    &by,
                    token,
                    deadline,
                    answer.revision,
                    Some(seen),
                    host,
                )
                .await,
        };
        Ok(self.respond_at(message, answer.revision))
    }

    async fn delete_host(
        &self,
        request: Request<v1::DeleteHostRequest>,
    ) -> Result<Response<v1::DeleteHostResponse>, Status> {
        let by = caller(&request, Permission::Write)?;
        let (metadata, _, message) = request.into_parts();
        let token = token(message.edit_token.as_deref())?;
        let version = message.expected_version.clone();
        let (host, expected) = parsed(message.try_into())?;
        let command = |id| Command::DeleteHost { id, expected };
        let version = version.as_deref();
        let answer = self.write_to(&metadata, by, token, host, version, command);
        let answer = answer.await?;
        let Outcome::Deleted(id) = &answer.outcome else {
            return Err(unexpected_outcome("a delete"));
        };
        let message = v1::DeleteHostResponse {
            success: true,
            id: id.to_string(),
        };
        Ok(self.respond_at(message, answer.revision))
    }

    async fn edit_hosts(
        &self,
        request: Request<v1::EditHostsRequest>,
    ) -> Result<Response<v1::EditHostsResponse>, Status> {
        let by = caller(&request, Permission::Write)?;
        let (metadata, _, message) = request.into_parts();
        self.edit(&metadata, by, message).await
    }

    async fn list_hosts(
        &self,
        request: Request<v1::ListHostsRequest>,
    ) -> Result<Response<AnswerStream<v1::ListHostsResponse>>, Status> {
        let by = caller(&request, Permission::Read)?;
        let (metadata, _, message) = request.into_parts();
        let token = token(message.edit_token.as_deref())?;
        let List {
            filter,
            limit,
            offset,
            consistency,
            at,
        } = parsed(message.try_into())?;
        let permit = self.session_stream_permit(&metadata, &by, token).await?;
        let view = self
            .select_view(&metadata, &by, token, consistency, at)
            .await?;
        let selection = Selection {
            query: filter.unwrap_or_default(),
            skip: offset,
            left: limit.unwrap_or(usize::MAX),
            ..Selection::of(&view)
        };
        let entry = |entry| v1::ListHostsResponse { entry: Some(entry) };
        let answers = with_permit(self.streams.entries(selection, entry), permit);
        Ok(self.respond(answers, &view))
    }

    async fn search_hosts(
        &self,
        request: Request<v1::SearchHostsRequest>,
    ) -> Result<Response<AnswerStream<v1::SearchHostsResponse>>, Status> {
        let by = caller(&request, Permission::Read)?;
        let (metadata, _, message) = request.into_parts();
        let token = token(message.edit_token.as_deref())?;
        let Search {
            query,
            consistency,
            at,
        } = parsed(message.try_into())?;
        let permit = self.session_stream_permit(&metadata, &by, token).await?;
        let view = self
            .select_view(&metadata, &by, token, consistency, at)
            .await?;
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
    ) -> Result<Response<AnswerStream<v1::ImportHostsResponse>>, Status> {
        let by = caller(&request, Permission::Write)?;
        let (metadata, _, chunks) = request.into_parts();
        match self.import(&metadata, by, chunks).await {
            Ok(answer) => Ok(answer),
            Err(ImportFailure {
                lines: None,
                status,
            }) => Err(status),
            // The lines are sent as a message, because a status cannot hold all of them.
            Err(ImportFailure {
                lines: Some(lines),
                status,
            }) => Ok(Response::new(
                stream::iter([Ok(lines), Err(status)]).boxed(),
            )),
        }
    }

    async fn export_hosts(
        &self,
        request: Request<v1::ExportHostsRequest>,
    ) -> Result<Response<AnswerStream<v1::ExportHostsResponse>>, Status> {
        let by = caller(&request, Permission::Read)?;
        let (metadata, _, message) = request.into_parts();
        let v1::ExportHostsRequest {
            format,
            edit_token,
            consistency,
            at_revision,
        } = message;
        let token = token(edit_token.as_deref())?;
        let format = parsed(file_format(&format))?;
        let consistency = parsed(Consistency::from_wire(consistency))?;
        let permit = self.session_stream_permit(&metadata, &by, token).await?;
        let at = at_revision.map(Revision::new);
        let view = self
            .select_view(&metadata, &by, token, consistency, at)
            .await?;
        let hosts = match format {
            FileFormat::Hosts => view.projection.visible(self.site_for(&metadata)?.as_ref()),
            FileFormat::Json | FileFormat::Csv => Projection::clone(&view.projection),
        };
        let export = Export::new(hosts, format);
        let answers = with_permit(self.streams.pieces(export, Arc::clone(&view)), permit);
        Ok(self.respond(answers, &view))
    }

    async fn watch_hosts(
        &self,
        request: Request<Streaming<v1::WatchHostsRequest>>,
    ) -> Result<Response<AnswerStream<v1::WatchHostsResponse>>, Status> {
        let by = caller(&request, Permission::Read)?;
        let from = address(&request)?;
        let (metadata, _, messages) = request.into_parts();
        self.watch(&metadata, by, from, messages).await
    }

    async fn bulk_add_hosts(
        &self,
        request: Request<Streaming<v1::BulkAddHostsRequest>>,
    ) -> Result<Response<AnswerStream<v1::BulkAddHostsResponse>>, Status> {
        let by = caller(&request, Permission::Write)?;
        let from = connection(&request)?.clone();
        let (metadata, _, rows) = request.into_parts();
        self.bulk_add(metadata, by, from, rows).await
    }

    async fn start_edit(
        &self,
        request: Request<v1::StartEditRequest>,
    ) -> Result<Response<v1::StartEditResponse>, Status> {
        let by = caller(&request, Permission::Write)?;
        self.open_session(request.metadata(), by).await
    }

    async fn finish_edit(
        &self,
        request: Request<v1::FinishEditRequest>,
    ) -> Result<Response<v1::FinishEditResponse>, Status> {
        let by = caller(&request, Permission::Write)?;
        let (metadata, _, message) = request.into_parts();
        self.finish_session(&metadata, by, message).await
    }

    async fn cancel_edit(
        &self,
        request: Request<v1::CancelEditRequest>,
    ) -> Result<Response<v1::CancelEditResponse>, Status> {
        let by = caller(&request, Permission::Write)?;
        let (metadata, _, message) = request.into_parts();
        self.cancel_session(&metadata, by, message).await
    }

    async fn compact_aggregates(
        &self,
        request: Request<v1::CompactAggregatesRequest>,
    ) -> Result<Response<v1::CompactAggregatesResponse>, Status> {
        caller(&request, Permission::Write)?;
        Ok(Response::new(v1::CompactAggregatesResponse::default()))
    }

    async fn create_snapshot(
        &self,
        request: Request<v1::CreateSnapshotRequest>,
    ) -> Result<Response<v1::CreateSnapshotResponse>, Status> {
        let by = caller(&request, Permission::Write)?;
        let (metadata, _, message) = request.into_parts();
        let options: CreateSnapshot = parsed(message.try_into())?;
        self.make_snapshot(&metadata, by, options).await
    }

    async fn list_snapshots(
        &self,
        request: Request<v1::ListSnapshotsRequest>,
    ) -> Result<Response<AnswerStream<v1::ListSnapshotsResponse>>, Status> {
        let by = caller(&request, Permission::Read)?;
        let (metadata, _, message) = request.into_parts();
        let page: ListSnapshots = parsed(message.try_into())?;
        self.snapshots(&metadata, by, page).await
    }

    async fn rollback_to_snapshot(
        &self,
        request: Request<v1::RollbackToSnapshotRequest>,
    ) -> Result<Response<v1::RollbackToSnapshotResponse>, Status> {
        let by = caller(&request, Permission::Write)?;
        let (metadata, _, message) = request.into_parts();
        let options: RollBack = parsed(message.try_into())?;
        self.roll_back(&metadata, by, options).await
    }

    async fn delete_snapshot(
        &self,
        request: Request<v1::DeleteSnapshotRequest>,
    ) -> Result<Response<v1::DeleteSnapshotResponse>, Status> {
        let by = caller(&request, Permission::Write)?;
        let (metadata, _, message) = request.into_parts();
        let id: SnapshotId = parsed(message.try_into())?;
        self.drop_snapshot(&metadata, by, id).await
    }

    async fn liveness(
        &self,
        _: Request<v1::LivenessRequest>,
    ) -> Result<Response<v1::LivenessResponse>, Status> {
        Ok(Response::new(v1::LivenessResponse { alive: true }))
    }

    async fn readiness(
        &self,
        _: Request<v1::ReadinessRequest>,
    ) -> Result<Response<v1::ReadinessResponse>, Status> {
        Ok(Response::new(health::readiness(self).await))
    }

    async fn health(
        &self,
        request: Request<v1::HealthRequest>,
    ) -> Result<Response<v1::HealthResponse>, Status> {
        caller(&request, Permission::Read)?;
        Ok(Response::new(health::health(self).await))
    }
}

pub(super) fn parsed<T>(result: Result<T, InvalidMessage>) -> Result<T, Status> {
    result.map_err(|error| grpc_status::invalid(&error))
}

/// Parses the token of the edit session of a request.
pub(super) fn token(text: Option<&str>) -> Result<Option<EditToken>, Status> {
    parsed(edit_token(text))
}

pub(super) fn unexpected_outcome(what: &str) -> Status {
    grpc_status::internal(format!("{what} returned an outcome of another kind"))
}
