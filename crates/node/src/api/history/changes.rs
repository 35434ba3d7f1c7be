//! Accepted changes: pages of the history, the changes of one host, and a stream of new ones.
//!
//! All answers come from the history in the projection, which is equal on all nodes. A watcher holds a position in the
//! history and no queue, so a slow one costs only the memory of one message. If the history no longer reaches back to
//! its position, the stream ends with an error. Between two messages there is a pause, which grows with the number of
//! watchers.

use crate::api::call::{Call, StreamResult};
use crate::api::grpc_status;
use crate::api::hosts::HostsApi;
use crate::api::read_view::check_reached;
use crate::api::stream_limits::with_permit;
use futures::{StreamExt as _, stream};
use hosts::{
    Actor, HistoryEntry, HostId, HostLookupError, HostRef, Labels, Projection, RequestRow, Revision,
};
use monitoring::watchers::WatchStream;
use node_config::limits;
use proto::convert::{Consistency, FailoverFilter, ListChanges, WatchChanges, change_to_wire};
use proto::history::{Change, ListChangesResponse, WatchChangesResponse};
use raft_store::blocking::run_blocking;
use raft_store::{Applied, failpoint};
use std::slice;
use std::sync::Arc;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until, timeout};
use tonic::Status;
use tonic::metadata::MetadataMap;

impl HostsApi {
    /// Returns a page of the stored changes.
    pub(super) async fn changes(
        &self,
        call: Call,
        query: ListChanges,
    ) -> StreamResult<ListChangesResponse> {
        let (permit, view) = self.stream_view(&call, query.consistency, None).await?;
        let records = query.records;
        let base = Arc::clone(&view);
        // The job keeps the permit if the call is cancelled meanwhile.
        let selected = run_blocking(self.work, move || (select(&base, query), permit));
        let (selected, permit) = selected.await.map_err(grpc_status::internal)?;
        let (host, page) = selected?;

        // These are some thousand pointers; the messages are created as the client reads them.
        let seen = Arc::clone(&view);
        let answers = stream::iter(page).flat_map(move |change| {
            let labels = labels(&seen);
            let messages = match request(&seen, &change) {
                Ok(request) => match host {
                    None => pieces(&change, request, &labels, 0, records)
                        .map(Ok)
                        .collect(),
                    Some(id) => {
                        let touched = change
                            .difference(id)
                            .filter(|it| records || !it.is_record());
                        let touched = touched.map(slice::from_ref).unwrap_or_default();
                        vec![Ok(change_to_wire(
                            &change, request, &labels, touched, false,
                        ))]
                    }
                },
                Err(status) => vec![Err(status)],
            };
            let message = |change| ListChangesResponse {
                change: Some(change),
            };
            stream::iter(messages).map(move |one| one.map(message))
        });
        Ok(self.respond(with_permit(answers.boxed(), permit), &view))
    }

    /// Streams all changes after a revision, and then each new one when this node has applied it.
    pub(super) async fn watch_changes(
        &self,
        call: Call,
        WatchChanges {
            after,
            failover,
            consistency,
            records,
        }: WatchChanges,
    ) -> StreamResult<WatchChangesResponse> {
        let (by, metadata) = (call.by, &call.metadata);
        let watch_stream = self.sinks.add_change_reader(by.clone());
        let watch_stream = watch_stream.map_err(|error| grpc_status::too_many_watchers(&error))?;
        // The client's position may be from a node that is ahead of this one: wait for it.
        let view = self.view_reaching(metadata, consistency, after).await?;
        let through = after.unwrap_or_else(|| Revision::new(view.index().unwrap_or(0)));
        let later = view.projection.changes_after(through).map(drop);
        later.map_err(|error| grpc_status::history_unavailable(&error))?;
        let reader = ChangeReader {
            api: self.clone(),
            by,
            applied: self.reads.follow(),
            consistency,
            failover,
            records,
            first: Some(Arc::clone(&view)),
            through,
            pieces: 0,
            not_before: Instant::now(),
            _watch_stream: watch_stream,
        };
        let messages = stream::try_unfold(reader, |mut reader| async move {
            let message = reader.next().await?;
            Ok(Some((message, reader)))
        });
        Ok(self.respond(messages.boxed(), &view))
    }
}

/// The id of the host that `query` asks about, if any, and the changes that it selects, the oldest first.
fn select(
    view: &Applied,
    query: ListChanges,
) -> Result<(Option<HostId>, Vec<Arc<HistoryEntry>>), Status> {
    let ListChanges {
        after,
        before,
        search,
        request: request_id,
        limit,
        host,
        failover,
        consistency: _,
        records: _,
    } = query;
    let hosts = &view.projection;
    let after = match after {
        Some(after) => check_reached(after, view)?,
        None => hosts.history_begins(),
    };
    let later = hosts.changes_after(after);
    let later = later.map_err(|error| grpc_status::history_unavailable(&error))?;
    let host = host.map(|host| find(hosts, host)).transpose()?;
    let changes: Vec<_> = match host {
        None => later.collect(),
        Some(id) => hosts.changes_of(id),
    };

    let labels = labels(view);
    let mut page = Vec::new();
    for change in changes.into_iter().rev() {
        if change.revision <= after || limit == Some(page.len()) {
            break;
        }
        let request = request(view, change)?;
        if before.is_none_or(|before| change.revision < before)
            && passes(failover.as_ref(), change, hosts)
            && request_id.iter().all(|id| request.is_change_of(id))
            && search
                .iter()
                .all(|text| text.finds(change, request, &labels))
        {
            page.push(Arc::clone(change));
        }
    }
    page.reverse();
    Ok((host, page))
}

/// The position of a watcher in the history.
struct ChangeReader {
    api: HostsApi,
    by: Actor,
    applied: watch::Receiver<Arc<Applied>>,
    consistency: Consistency,
    failover: Option<FailoverFilter>,
    /// Whether the client asks for the differences of records.
    records: bool,
    /// The view for the first message, which is sent immediately.
    first: Option<Arc<Applied>>,
    /// All changes up to this revision have been sent.
    through: Revision,
    /// Number of pieces of the next change that have been sent.
    pieces: usize,
    /// The end of the pause before the next message.
    not_before: Instant,
    _watch_stream: WatchStream,
}

impl ChangeReader {
    /// Waits for the next message: new changes, or an empty message after [`limits::WATCH_SILENCE`].
    async fn next(&mut self) -> Result<WatchChangesResponse, Status> {
        let view = match self.first.take() {
            Some(first) => first,
            None => self.news().await?,
        };
        // Its own connection ends soon after the revocation, but that of a node that forwards the call does not.
        if view.projection.is_revoked(&self.by) {
            return Err(grpc_status::revoked(&self.by));
        }
        let readers = u32::try_from(self.api.sinks.change_readers()).unwrap_or(u32::MAX);
        self.not_before = Instant::now() + limits::WATCH_MESSAGE_TIME * readers;
        failpoint::WATCH.reach();
        let changes = self.next_messages(&view)?;
        Ok(WatchChangesResponse {
            changes,
            through: self.through.get(),
        })
    }

    /// Waits for a view with a new change, or returns one without after [`limits::WATCH_SILENCE`].
    async fn news(&mut self) -> Result<Arc<Applied>, Status> {
        let closing = self.api.closing.clone();
        let through = self.through;
        let news = |view: &Arc<Applied>| view.projection.revision() > through;
        let found = async {
            sleep_until(self.not_before).await;
            match timeout(limits::WATCH_SILENCE, self.applied.wait_for(news)).await {
                Ok(Ok(view)) => return Ok(Arc::clone(&view)),
                Ok(Err(_)) => return Err(grpc_status::stopping()),
                Err(_) => {}
            }
            // A linearizable read fails on an isolated node. Without it the stream would stay silent forever instead of
            // ending, and the client would not try another node.
            self.api.view(&MetadataMap::new(), self.consistency).await
        };
        tokio::select! {
            view = found => view,
            () = closing.cancelled() => Err(grpc_status::stopping()),
        }
    }

    /// Collects the next changes of a view, up to the size of one message.
    fn next_messages(&mut self, view: &Applied) -> Result<Vec<Change>, Status> {
        let later = view.projection.changes_after(self.through);
        let (mut messages, mut bytes, labels) = (Vec::new(), 0, labels(view));
        for change in later.map_err(|error| grpc_status::history_unavailable(&error))? {
            if self.pieces == 0 && !passes(self.failover.as_ref(), change, &view.projection) {
                self.through = change.revision;
                continue;
            }
            let request = request(view, change)?;
            for piece in pieces(change, request, &labels, self.pieces, self.records) {
                let more = piece.more;
                messages.push(piece);
                if more {
                    self.pieces += 1;
                    return Ok(messages);
                }
            }
            (self.through, self.pieces) = (change.revision, 0);
            bytes += change.bytes();
            if bytes >= cluster::limits::CHUNK_BYTES {
                return Ok(messages);
            }
        }
        // The position includes log entries without a change.
        self.through = self.through.max(Revision::new(view.index().unwrap_or(0)));
        Ok(messages)
    }
}

/// Whether a change passes the filter of a request, if there is one.
fn passes(filter: Option<&FailoverFilter>, change: &HistoryEntry, hosts: &Projection) -> bool {
    filter.is_none_or(|filter| change.is_about_failover(filter.name(), hosts))
}

/// The pieces of a change, without the first `sent` ones. Earlier clients cannot read `records`.
fn pieces<'a>(
    change: &'a HistoryEntry,
    request: &'a RequestRow,
    labels: &'a Labels<'a>,
    sent: usize,
    records: bool,
) -> impl Iterator<Item = Change> + 'a {
    let pieces = change.pieces();
    let last = pieces.len();
    let left = (1..).zip(pieces).skip(sent);
    left.map(move |(number, piece)| {
        let asked = piece.iter().filter(|it| records || !it.is_record());
        let asked: Vec<_> = asked.cloned().collect();
        change_to_wire(change, request, labels, &asked, number < last)
    })
}

fn labels(view: &Applied) -> Labels<'_> {
    let members = view.membership.nodes();
    let members = members.map(|(id, member)| (*id, member.name.clone()));
    Labels::new(&view.projection, members.collect())
}

/// The request of a change. Requests are stored at least as long as the history.
fn request<'a>(view: &'a Applied, change: &HistoryEntry) -> Result<&'a RequestRow, Status> {
    let request = view.projection.request_at(change.revision);
    let request = request.map(Arc::as_ref);
    request.ok_or_else(|| grpc_status::internal("the history has a change without a request"))
}

/// Resolves a reference to a host. A name is that of a current host, or else of the deleted or renamed host that had it
/// last.
fn find(hosts: &Projection, host: HostRef) -> Result<HostId, Status> {
    let name = match host {
        HostRef::Id(id) => return Ok(id),
        HostRef::Name(name) => name,
    };
    match hosts.named(&name).as_slice() {
        [host] => Ok(host.id),
        [] => hosts
            .last_named(&name)
            .ok_or_else(|| grpc_status::lookup_failed(&HostLookupError::Unknown { name })),
        several => Err(grpc_status::lookup_failed(&HostLookupError::Ambiguous {
            name,
            hosts: several.iter().map(|host| Arc::clone(host)).collect(),
        })),
    }
}
