//! `router_hosts.history.v1.HistoryService`: snapshots, changes and their undo.

mod changes;

use super::auth::{Permission, caller};
use super::grpc_status;
use super::hosts::{HostsApi, parsed};
use super::stream_limits::with_permit;
use super::streaming::{AnswerStream, Selection};
use futures::{StreamExt as _, stream};
use hosts::Point;
use proto::convert::{DiffSnapshot, ShowSnapshot};
use proto::history::history_service_server::HistoryService;
use proto::history::show_snapshot_response::Payload;
use proto::history::{
    DiffSnapshotRequest, DiffSnapshotResponse, FindRevisionRequest, FindRevisionResponse,
    ListChangesRequest, ListChangesResponse, ShowSnapshotRequest, ShowSnapshotResponse,
    UndoChangeRequest, UndoChangeResponse, WatchChangesRequest, WatchChangesResponse,
};
use raft_store::blocking::run_blocking;
use std::sync::Arc;
use tonic::{Request, Response, Status};

/// The service of one node.
#[derive(Clone, Debug)]
pub struct HistoryApi(pub HostsApi);

#[tonic::async_trait]
impl HistoryService for HistoryApi {
    type ShowSnapshotStream = AnswerStream<ShowSnapshotResponse>;
    type DiffSnapshotStream = AnswerStream<DiffSnapshotResponse>;
    type ListChangesStream = AnswerStream<ListChangesResponse>;
    type WatchChangesStream = AnswerStream<WatchChangesResponse>;

    async fn show_snapshot(
        &self,
        request: Request<ShowSnapshotRequest>,
    ) -> Result<Response<AnswerStream<ShowSnapshotResponse>>, Status> {
        let Self(api) = self;
        let by = caller(&request, Permission::Read)?;
        let (metadata, _, message) = request.into_parts();
        let ShowSnapshot {
            id,
            consistency,
            records,
        } = parsed(message.try_into())?;
        let permit = api.stream_permit(&metadata, by).await?;
        let view = api.view(&metadata, consistency).await?;
        let base = Arc::clone(&view);
        let shown = run_blocking(api.work, move || {
            let snapshot = base.projection.snapshot(id)?.clone();
            let hosts = base.projection.as_of_snapshot(id)?;
            Some((snapshot, base.with_projection(hosts)))
        });
        let Some((snapshot, shown)) = shown.await.map_err(grpc_status::internal)? else {
            return Err(grpc_status::no_snapshot(id));
        };
        let payload = |payload| ShowSnapshotResponse {
            payload: Some(payload),
        };
        let first = payload(Payload::Snapshot(snapshot.as_ref().into()));
        let entry = move |entry| payload(Payload::Entry(entry));
        let entries = api.streams.entries(Selection::of(&shown), entry);
        let records = shown.projection.records().take_while(|_| records);
        let records = stream::iter(records.cloned().collect::<Vec<_>>());
        let records = records.map(move |record| Ok(entry(record.as_ref().into())));
        let answers = stream::iter([Ok(first)])
            .chain(entries)
            .chain(records)
            .boxed();
        Ok(api.respond(with_permit(answers, permit), &view))
    }

    async fn diff_snapshot(
        &self,
        request: Request<DiffSnapshotRequest>,
    ) -> Result<Response<AnswerStream<DiffSnapshotResponse>>, Status> {
        let Self(api) = self;
        let by = caller(&request, Permission::Read)?;
        let (metadata, _, message) = request.into_parts();
        let DiffSnapshot {
            from,
            to,
            records,
            consistency,
        } = parsed(message.try_into())?;
        let permit = api.stream_permit(&metadata, by).await?;
        let view = api.view(&metadata, consistency).await?;
        let base = Arc::clone(&view);
        let found = run_blocking(api.work, move || {
            base.projection.differences(Point::Snapshot(from), to)
        });
        let Some(mut found) = found.await.map_err(grpc_status::internal)? else {
            let missing = match to {
                Point::Snapshot(to) if view.projection.snapshot(from).is_some() => to,
                _ => from,
            };
            return Err(grpc_status::no_snapshot(missing));
        };
        found.retain(|difference| records || !difference.is_record());
        // These are pointers into the view; the messages are created as the client reads them.
        let answers = stream::iter(found).map(|difference| Ok((&difference).into()));
        Ok(api.respond(with_permit(answers.boxed(), permit), &view))
    }

    async fn list_changes(
        &self,
        request: Request<ListChangesRequest>,
    ) -> Result<Response<AnswerStream<ListChangesResponse>>, Status> {
        let by = caller(&request, Permission::Read)?;
        let (metadata, _, message) = request.into_parts();
        let query = parsed(message.try_into())?;
        self.0.changes(&metadata, by, query).await
    }

    async fn watch_changes(
        &self,
        request: Request<WatchChangesRequest>,
    ) -> Result<Response<AnswerStream<WatchChangesResponse>>, Status> {
        let by = caller(&request, Permission::Read)?;
        let (metadata, _, message) = request.into_parts();
        let query = parsed(message.try_into())?;
        self.0.watch_changes(&metadata, by, query).await
    }

    async fn find_revision(
        &self,
        request: Request<FindRevisionRequest>,
    ) -> Result<Response<FindRevisionResponse>, Status> {
        caller(&request, Permission::Read)?;
        let (metadata, _, message) = request.into_parts();
        let query = parsed(message.try_into())?;
        self.0.revision_at(&metadata, query).await
    }

    async fn undo_change(
        &self,
        request: Request<UndoChangeRequest>,
    ) -> Result<Response<UndoChangeResponse>, Status> {
        let by = caller(&request, Permission::Write)?;
        let (metadata, _, message) = request.into_parts();
        self.0.undo(&metadata, by, message.into()).await
    }
}
