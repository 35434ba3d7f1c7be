//! Streams the set of published hosts to file sinks of the earlier server, and again after each change.
//!
//! A set is one frozen view, identified by a hash that is equal on all nodes of a site. A watcher that is slower than the
//! changes receives the newest set next and skips those between. It holds a view only while a set is being sent. After
//! each set there is a pause, which grows with the size of the set and the number of watchers.

use super::HostsApi;
use crate::api::call::{Call, StreamResult};
use crate::api::streaming::{AnswerStream, Selection};
use crate::api::{grpc_status, metadata};
use futures::future::BoxFuture;
use futures::{FutureExt as _, Stream, StreamExt as _, stream};
use hosts::failover::Site;
use hosts::{Actor, Digest, Query, Revision};
use monitoring::watchers::{WatchStream, Watchers};
use node_config::limits;
use proto::convert::{Consistency, timestamp_to_wire};
use proto::v1;
use proto::v1::watch_hosts_response::Payload;
use raft_store::Applied;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until};
use tonic::{Status, Streaming};

/// Version of the data that the templates of sinks receive.
const CONTRACT_VERSION: &str = "1";

impl HostsApi {
    /// Streams the set to a watcher, according to its first message.
    ///
    /// # Errors
    /// The limit of watchers is reached, or the first read fails.
    pub(super) async fn watch(
        &self,
        call: Call,
        mut requests: Streaming<v1::WatchHostsRequest>,
    ) -> StreamResult<v1::WatchHostsResponse> {
        let (by, metadata, from) = (call.by, &call.metadata, call.connection.remote.ip());
        let instance = metadata::instance(metadata)?.unwrap_or_else(|| from.to_string());
        let watch_stream = self.sinks.add_sink(by.clone(), instance);
        let mut watch_stream =
            watch_stream.map_err(|error| grpc_status::too_many_watchers(&error))?;
        let first = tokio::select! {
            first = requests.message() => first?,
            () = self.closing.cancelled() => return Err(grpc_status::stopping()),
            // This limit is independent of the caller's deadline, because a silent stream counts towards the limits.
            () = sleep(limits::CALL_TIME) => return Err(grpc_status::no_first_message()),
        };
        let Some(v1::WatchHostsRequest { follow, status }) = first else {
            // The client closed the stream without a request.
            return Ok(self.respond(stream::empty().boxed(), &self.reads.local()));
        };
        if let Some(status) = status {
            watch_stream.note(self.clock.now(), status.into());
        }
        let view = self.view(metadata, Consistency::Linearizable).await?;
        let sets = SetCursor {
            by,
            site: self.site_for(metadata)?,
            seen: inputs(&view),
            next: Some(Arc::clone(&view)),
            applied: follow.then(|| self.reads.follow()),
            sent: None,
            not_before: Instant::now(),
        };
        let watch = WatchResponse {
            sets: self.clone().sets(sets),
            requests: Some(requests),
            watch_stream,
            api: self.clone(),
            closing: self.closing.clone().cancelled_owned().boxed(),
            ended: false,
        };
        Ok(self.respond(watch.boxed(), &view))
    }

    /// Streams the sets one after the other.
    fn sets(self, sets: SetCursor) -> AnswerStream<v1::WatchHostsResponse> {
        let sets = stream::unfold(sets, move |mut sets| {
            let api = self.clone();
            async move {
                let set = match sets.next().await? {
                    Ok(view) => {
                        sets.start_pause(&view, &api.sinks);
                        api.set(&view)
                    }
                    Err(status) => {
                        sets.applied = None;
                        stream::iter([Err(status)]).boxed()
                    }
                };
                Some((set, sets))
            }
        });
        sets.flatten().boxed()
    }

    /// Streams all enabled hosts of a view, followed by `complete`.
    fn set(&self, view: &Arc<Applied>) -> AnswerStream<v1::WatchHostsResponse> {
        let sent = &view.projection;
        let complete = v1::SnapshotComplete {
            count: i32::try_from(sent.enabled_len()).unwrap_or(i32::MAX),
            generated_at: Some(timestamp_to_wire(self.clock.now())),
            contract_version: CONTRACT_VERSION.into(),
            change_id: sent.enabled_digest().to_string(),
        };
        let selection = Selection {
            query: Query::enabled(),
            ..Selection::of(view)
        };
        let message = |payload| v1::WatchHostsResponse {
            payload: Some(payload),
        };
        let entries = self
            .streams
            .entries(selection, move |entry| message(Payload::Entry(entry)));
        let complete = message(Payload::Complete(complete));
        entries.chain(stream::iter([Ok(complete)])).boxed()
    }
}

/// Selects the views that a watcher receives.
struct SetCursor {
    /// The watcher.
    by: Actor,
    /// The site whose selection it receives.
    site: Option<Site>,
    /// The [`inputs`] of the last view that was examined.
    seen: (Digest, Revision),
    /// The first view.
    next: Option<Arc<Applied>>,
    /// The source of later views; `None` for a watcher that does not follow.
    applied: Option<watch::Receiver<Arc<Applied>>>,
    /// The hash of the last set.
    sent: Option<Digest>,
    /// The end of the pause after the last set.
    not_before: Instant,
}

impl SetCursor {
    /// Waits for the next view: the newest one with another set than the last.
    async fn next(&mut self) -> Option<Result<Arc<Applied>, Status>> {
        if let Some(first) = self.next.take() {
            return Some(Ok(selected(first, self.site.as_ref())));
        }
        let applied = self.applied.as_mut()?;
        sleep_until(self.not_before).await;
        loop {
            // Its own connection ends soon after the revocation, but that of a node that forwards the call does not.
            let is_revoked = |view: &Arc<Applied>| view.projection.is_revoked(&self.by);
            let other = |view: &Arc<Applied>| inputs(view) != self.seen || is_revoked(view);
            let view = match applied.wait_for(other).await {
                Ok(view) if is_revoked(&view) => return Some(Err(grpc_status::revoked(&self.by))),
                Ok(view) => Arc::clone(&view),
                Err(_) => return Some(Err(grpc_status::stopping())),
            };
            self.seen = inputs(&view);
            let set = selected(view, self.site.as_ref());
            if Some(set.projection.enabled_digest()) != self.sent {
                return Some(Ok(set));
            }
        }
    }

    /// Records that `view` is being sent, and starts the pause.
    fn start_pause(&mut self, view: &Applied, sinks: &Watchers) {
        self.sent = Some(view.projection.enabled_digest());
        self.not_before =
            Instant::now() + pause_after_set(view.projection.enabled_len(), sinks.sink_count());
    }
}

/// What the set of a view depends on: its hosts, and the last change of verdicts. O(1), unlike the selection.
fn inputs(view: &Applied) -> (Digest, Revision) {
    let hosts = &view.projection;
    (hosts.enabled_digest(), hosts.position().rendered)
}

/// The view with the hosts that the nodes of `site` publish.
fn selected(view: Arc<Applied>, site: Option<&Site>) -> Arc<Applied> {
    if view.projection.has_policies() || view.projection.has_localhost() {
        return view.with_projection(view.projection.visible(site));
    }
    view
}

/// The pause after a set of `hosts` with this number of `watchers`: it bounds the processor time of all watchers
/// together.
fn pause_after_set(hosts: usize, watchers: usize) -> Duration {
    let entries = hosts.saturating_mul(watchers);
    let work = limits::WATCH_ENTRY_TIME.saturating_mul(u32::try_from(entries).unwrap_or(u32::MAX));
    work.max(limits::WATCH_REST)
}

/// The response stream of a watcher. It also reads the reports that the watcher sends.
struct WatchResponse {
    sets: AnswerStream<v1::WatchHostsResponse>,
    /// The watcher's messages; `None` after the last one.
    requests: Option<Streaming<v1::WatchHostsRequest>>,
    watch_stream: WatchStream,
    api: HostsApi,
    closing: BoxFuture<'static, ()>,
    ended: bool,
}

impl WatchResponse {
    /// Stores the reports that have arrived.
    fn read_reports(&mut self, cx: &mut Context<'_>) -> Result<(), Status> {
        for _ in 0..REPORTS_AT_ONCE {
            let Some(requests) = &mut self.requests else {
                return Ok(());
            };
            match requests.poll_next_unpin(cx) {
                Poll::Pending => return Ok(()),
                Poll::Ready(None) => self.requests = None,
                Poll::Ready(Some(request)) => {
                    // Only `follow` of the first message counts.
                    let request = request.map_err(grpc_status::bounded)?;
                    let v1::WatchHostsRequest { follow: _, status } = request;
                    if let Some(status) = status {
                        self.watch_stream.note(self.api.clock.now(), status.into());
                    }
                }
            }
        }
        cx.waker().wake_by_ref();
        Ok(())
    }
}

impl Stream for WatchResponse {
    type Item = Result<v1::WatchHostsResponse, Status>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        if self.ended {
            return Poll::Ready(None);
        }
        let ended = match self.read_reports(cx) {
            Err(status) => Err(status),
            Ok(()) if self.closing.poll_unpin(cx).is_ready() => Err(grpc_status::stopping()),
            Ok(()) => Ok(()),
        };
        if let Err(status) = ended {
            self.ended = true;
            return Poll::Ready(Some(Err(status)));
        }
        let next = self.sets.poll_next_unpin(cx);
        self.ended = matches!(next, Poll::Ready(None));
        next
    }
}

/// How many reports are read before the next message is sent.
const REPORTS_AT_ONCE: usize = 8;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pause_grows_with_hosts_and_watchers() {
        for (hosts, watchers, expected) in [
            (0, 1, limits::WATCH_REST),
            (1000, 3, limits::WATCH_REST),
            (100_000, 3, Duration::from_secs(6)),
            (1000, 1000, Duration::from_secs(20)),
            (usize::MAX, usize::MAX, limits::WATCH_ENTRY_TIME * u32::MAX),
        ] {
            assert_eq!(
                pause_after_set(hosts, watchers),
                expected,
                "{hosts} × {watchers}"
            );
        }
    }
}
