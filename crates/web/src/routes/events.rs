//! Server-sent events: changes, the status, the failover names and the leases.
//!
//! A stream holds a position in the history and no queue. It reads only this node, so it goes on without a majority.

use crate::App;
use crate::auth::identify;
use crate::call::Call;
use crate::error::{ApiError, Refusal};
use crate::extract::{Query, parsed, text_of};
use crate::live::Shared;
use axum::response::sse::{Event, KeepAlive, Sse};
use axum::response::{IntoResponse as _, Response};
use client::PartialChange;
use client::choices::Consistency;
use client::services::History;
use futures::{FutureExt as _, StreamExt as _, stream};
use proto::Reason;
use proto::history::{WatchChangesRequest, WatchChangesResponse};
use reports::history::ChangeView;
use serde::Deserialize;
use std::collections::VecDeque;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch::Receiver;
use tonic::Streaming;
use utoipa::IntoParams;

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct EventOptions {
    /// Begin after this revision; default: now. The `Last-Event-ID` header takes precedence.
    after: Option<u64>,
}

/// The most open streams of a node. Each may have a connection of its own, and other requests need some, too.
const STREAMS_MAX: usize = 48;

/// Proxies close a connection that is silent for long.
const COMMENT_INTERVAL: Duration = Duration::from_secs(15);

/// Stream changes and the status
///
/// `change` has an element of `/changes`, and its revision as the id. `status` has `/cluster`, `failover` has
/// `/failover`, and `leases` has `/leases` without `mac`, as `nameless` has `/leases?nameless=true`. `reset` says that
/// changes are missing, because the history no longer reaches back. `left` is the last event of a node that the cluster
/// has removed.
#[utoipa::path(get, path = "/events", tag = "stream", params(EventOptions),
    responses((status = 200, description = "Server-sent events.", body = String, content_type = "text/event-stream")))]
pub(crate) async fn events(
    mut call: Call,
    Query(EventOptions { after }): Query<EventOptions>,
) -> Result<Response, ApiError> {
    let resumed = text_of(&call.headers, "last-event-id");
    let after = resumed
        .map(|id| parsed("Last-Event-ID", &id))
        .transpose()?
        .or(after);
    let Some([status, failover, leases, nameless]) = call.app.live.subscribe(STREAMS_MAX) else {
        let message = format!("this node has {STREAMS_MAX} open event streams");
        return Err(ApiError::of(Refusal::TOO_MANY_STREAMS, message));
    };
    let (changes, ready) = match watch(&mut call, after).await {
        Err(error) if is_gap(&error) => (watch(&mut call, None).await?, [reset()].into()),
        changes => (changes?, VecDeque::new()),
    };
    let app = Arc::clone(&call.app);
    let reader = Reader {
        call,
        changes,
        partial: PartialChange::default(),
        status,
        failover,
        leases,
        nameless,
        ready,
    };
    let events = stream::unfold(reader, |mut reader| async move {
        let event = reader
            .next()
            .await
            .inspect_err(|error| tracing::debug!(?error, "an event stream ends"));
        Some((event.ok()?, reader))
    });
    let events = events
        .take_until(until_ended(Arc::clone(&app)))
        .chain(stream::once(farewell(app)).flat_map(stream::iter))
        .map(Ok::<_, Infallible>);
    let events = Sse::new(events.boxed()).keep_alive(KeepAlive::new().interval(COMMENT_INTERVAL));
    // nginx would collect the events.
    Ok(([("x-accel-buffering", "no")], events).into_response())
}

/// Completes when the node stops, or knows that it is removed.
async fn until_ended(app: Arc<App>) {
    let removed = app.node.until_removed();
    app.closing.run_until_cancelled(removed).await;
}

/// The last event of a stream, if the node is removed.
async fn farewell(app: Arc<App>) -> Option<Event> {
    app.node.until_removed().now_or_never()?;
    Some(Event::default().event("left").data("{}"))
}

struct Reader {
    call: Call,
    changes: Streaming<WatchChangesResponse>,
    partial: PartialChange,
    status: Receiver<Shared>,
    failover: Receiver<Shared>,
    leases: Receiver<Shared>,
    nameless: Receiver<Shared>,
    /// The events of the last message.
    ready: VecDeque<Event>,
}

impl Reader {
    /// The next event, if the credentials of the stream still count.
    async fn next(&mut self) -> Result<Event, ApiError> {
        loop {
            if let Some(event) = self.ready.pop_front() {
                let (app, caller) = (&self.call.app, &self.call.caller);
                return match identify(app, &self.call.headers, caller.remote)?.actor == caller.actor
                {
                    true => Ok(event),
                    false => Err(ApiError::of(
                        Refusal::UNAUTHENTICATED,
                        "the role has changed",
                    )),
                };
            }
            tokio::select! {
                message = self.changes.message() => match message.map_err(ApiError::from) {
                    Err(error) if is_gap(&error) => {
                        self.changes = watch(&mut self.call, None).await?;
                        self.partial = PartialChange::default();
                        self.ready.push_back(reset());
                    }
                    message => self.take(message?.ok_or_else(|| ApiError::internal("the changes have ended"))?)?,
                },
                Ok(()) = self.status.changed() => self.ready.extend(shared("status", &mut self.status)),
                Ok(()) = self.failover.changed() => self.ready.extend(shared("failover", &mut self.failover)),
                Ok(()) = self.leases.changed() => self.ready.extend(shared("leases", &mut self.leases)),
                Ok(()) = self.nameless.changed() => self.ready.extend(shared("nameless", &mut self.nameless)),
            }
        }
    }

    fn take(
        &mut self,
        WatchChangesResponse { changes, through }: WatchChangesResponse,
    ) -> Result<(), ApiError> {
        if changes.is_empty() {
            // A client that has seen no change yet must also resume without a gap.
            self.ready
                .push_back(Event::default().id(through.to_string()));
        }
        for piece in changes {
            if let Some(change) = self.partial.add(piece)? {
                let json = serde_json::to_string(&ChangeView::from(&change))
                    .map_err(ApiError::internal)?;
                self.ready.push_back(
                    Event::default()
                        .event("change")
                        .id(change.revision.to_string())
                        .data(json),
                );
                self.call.app.live.hurry();
            }
        }
        Ok(())
    }
}

async fn watch(
    call: &mut Call,
    after: Option<u64>,
) -> Result<Streaming<WatchChangesResponse>, ApiError> {
    let message = WatchChangesRequest {
        after,
        consistency: Consistency::Local.to_wire(),
        failover: None,
        records: true,
    };
    call.read(message, History::watch_changes).await
}

/// Whether the history does not have the position of a client: it is too old, or of a cluster that was created again.
fn is_gap(error: &ApiError) -> bool {
    error.has_reason(Reason::Compacted) || error.has_reason(Reason::FutureRevision)
}

fn reset() -> Event {
    Event::default().event("reset").data("{}")
}

fn shared(kind: &str, receiver: &mut Receiver<Shared>) -> Option<Event> {
    let json = receiver.borrow_and_update().clone()?;
    Some(Event::default().event(kind).data(json))
}
