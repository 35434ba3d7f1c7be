//! `router_hosts.history.v1.HistoryService`: snapshots, changes and their undo.

mod changes;

use super::auth::Permission::{Read, Write};
use super::call::{Call, CallResult, StreamResult, unexpected_outcome};
use super::grpc_status;
use super::hosts::HostsApi;
use super::stream_limits::with_permit;
use super::streaming::{AnswerStream, Selection};
use futures::{StreamExt as _, stream};
use hosts::{Command, Outcome, Point};
use proto::convert::{DiffSnapshot, FindRevision, ShowSnapshot, Undo};
use proto::history::history_service_server::HistoryService;
use proto::history::show_snapshot_response::Payload;
use proto::history::{
    DiffSnapshotRequest, DiffSnapshotResponse, FindRevisionRequest, FindRevisionResponse,
    ListChangesRequest, ListChangesResponse, ShowSnapshotRequest, ShowSnapshotResponse,
    UndoChangeRequest, UndoChangeResponse, WatchChangesRequest, WatchChangesResponse,
};
use raft_store::blocking::run_blocking;
use std::sync::Arc;
use tonic::Request;

/// The service of one node.
#[derive(Clone, Debug)]
pub struct HistoryApi(pub HostsApi);

impl HistoryService for HistoryApi {
    type ShowSnapshotStream = AnswerStream<ShowSnapshotResponse>;
    type DiffSnapshotStream = AnswerStream<DiffSnapshotResponse>;
    type ListChangesStream = AnswerStream<ListChangesResponse>;
    type WatchChangesStream = AnswerStream<WatchChangesResponse>;

    async fn show_snapshot(
        &self,
        request: Request<ShowSnapshotRequest>,
    ) -> StreamResult<ShowSnapshotResponse> {
        let Self(api) = self;
        let (call, show): (_, ShowSnapshot) = Call::parse(request, Read)?;
        let (permit, view) = api.stream_view(&call, show.consistency, None).await?;
        let base = Arc::clone(&view);
        let shown = run_blocking(api.work, move || {
            let snapshot = base.projection.snapshot(show.id)?.clone();
            let hosts = base.projection.as_of_snapshot(show.id)?;
            Some((snapshot, base.with_projection(hosts)))
        });
        let Some((snapshot, shown)) = shown.await.map_err(grpc_status::internal)? else {
            return Err(grpc_status::no_snapshot(show.id));
        };
        let payload = |payload| ShowSnapshotResponse {
            payload: Some(payload),
        };
        let first = payload(Payload::Snapshot(snapshot.as_ref().into()));
        let entry = move |entry| payload(Payload::Entry(entry));
        let entries = api.streams.entries(Selection::of(&shown), entry);
        let records = shown.projection.records().take_while(|_| show.records);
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
    ) -> StreamResult<DiffSnapshotResponse> {
        let Self(api) = self;
        let (call, diff): (_, DiffSnapshot) = Call::parse(request, Read)?;
        let (permit, view) = api.stream_view(&call, diff.consistency, None).await?;
        let (from, to) = (diff.from, diff.to);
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
        found.retain(|difference| diff.records || !difference.is_record());
        // These are pointers into the view; the messages are created as the client reads them.
        let answers = stream::iter(found).map(|difference| Ok((&difference).into()));
        Ok(api.respond(with_permit(answers.boxed(), permit), &view))
    }

    async fn list_changes(
        &self,
        request: Request<ListChangesRequest>,
    ) -> StreamResult<ListChangesResponse> {
        let (call, query) = Call::parse(request, Read)?;
        self.0.changes(call, query).await
    }

    async fn watch_changes(
        &self,
        request: Request<WatchChangesRequest>,
    ) -> StreamResult<WatchChangesResponse> {
        let (call, query) = Call::parse(request, Read)?;
        self.0.watch_changes(call, query).await
    }

    async fn find_revision(
        &self,
        request: Request<FindRevisionRequest>,
    ) -> CallResult<FindRevisionResponse> {
        let Self(api) = self;
        let (call, FindRevision { time, consistency }) = Call::parse(request, Read)?;
        let view = api.view(&call.metadata, consistency).await?;
        let hosts = &view.projection;
        let Some(revision) = hosts.revision_at(time) else {
            return Err(grpc_status::time_unavailable(time, hosts.history_begins()));
        };
        let revision = revision.get();
        Ok(api.respond(FindRevisionResponse { revision }, &view))
    }

    async fn undo_change(
        &self,
        request: Request<UndoChangeRequest>,
    ) -> CallResult<UndoChangeResponse> {
        let Self(api) = self;
        let (call, message) = Call::open(request, Write)?;
        let undo = Undo::from(message);
        let (revision, partial) = (undo.revision, undo.partial);
        let command = Command::Undo { revision, partial };
        if undo.dry_run {
            let message = |counts, _, differences: &_| UndoChangeResponse::of(counts, differences);
            return api.try_edits(&call, command, message).await;
        }
        let begun = api.begin(&call).await;
        let answer = api.write(&call, command).await?;
        let Outcome::Undone(counts) = answer.outcome else {
            return Err(unexpected_outcome("an undo"));
        };
        let message = UndoChangeResponse::of(counts, &[]);
        Ok(api
            .respond_changed(&call, begun, message, answer.revision)
            .await)
    }
}
