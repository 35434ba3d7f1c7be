//! The change log, and the edit sessions of the command line.

use super::hosts::host_ref;
use crate::call::{Call, required};
use crate::error::ApiError;
use crate::extract::{NoOptions, Path, Query, parsed};
use crate::reply::Reply;
use axum::http::Uri;
use client::PartialChange;
use client::choices::Consistency;
use client::services::History;
use futures::{StreamExt as _, stream};
use hosts::{HostRef, RequestId};
use proto::history;
use reports::history::ChangeView;
use reports::session::{SessionEnded, SessionView};
use serde::Deserialize;
use std::collections::VecDeque;
use tokio::task::yield_now;
use utoipa::IntoParams;

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct LogOptions {
    /// Only changes after this revision.
    after: Option<u64>,
    /// Only changes before this revision.
    before: Option<u64>,
    /// The most changes, counted from the newest; 0: all. Default: 50, and all with `after`. The `Link` header has the
    /// older ones.
    limit: Option<u32>,
    /// Only changes of the host with this id or name.
    host: Option<String>,
    /// Only verdicts and moves of this name; empty: of any name.
    failover: Option<String>,
    /// Only changes with this text, in any letter case: in a name, alias, address or record data before or after the
    /// change, in a move of a failover name, in the object or in the author.
    query: Option<String>,
    /// Only the change that was made with this `Idempotency-Key`; the newest, if several callers have used it.
    request: Option<String>,
    #[serde(default)]
    #[param(inline)]
    consistency: Consistency,
}

/// The default of `limit`, as for `log`.
const LISTED: u32 = 50;

/// List changes
#[utoipa::path(get, path = "/changes", tag = "history", params(LogOptions),
    responses((status = 200, description = "As `log`: the oldest first.", body = Vec<ChangeView>)))]
pub(crate) async fn list_changes(
    mut call: Call,
    uri: Uri,
    Query(options): Query<LogOptions>,
) -> Result<Reply, ApiError> {
    let LogOptions {
        after,
        before,
        limit,
        host,
        failover,
        query,
        request,
        consistency,
    } = options;
    let request: Option<RequestId> = request.map(|id| parsed("request", &id)).transpose()?;
    let limit = limit
        .or(after.is_none().then_some(LISTED))
        .filter(|limit| *limit > 0);
    let (id, name) = match host.as_deref().map(host_ref).transpose()? {
        None => (String::new(), String::new()),
        Some(HostRef::Id(id)) => (id.to_string(), String::new()),
        Some(HostRef::Name(name)) => (String::new(), name.to_string()),
    };
    let message = history::ListChangesRequest {
        records: true,
        after,
        before,
        limit: match request {
            Some(_) => 1,
            // One more shows whether there is a next page.
            None => limit.map_or(0, |limit| limit.saturating_add(1)),
        },
        query: query.unwrap_or_default(),
        request_id: request.map(|id| id.to_string()).unwrap_or_default(),
        id,
        name,
        consistency: consistency.to_wire(),
        failover,
    };
    let mut pieces = call.read(message, History::list_changes).await?;
    let (mut partial, mut changes, mut has_older) =
        (PartialChange::default(), VecDeque::new(), false);
    while let Some(piece) = pieces.message().await? {
        changes.extend(partial.add(required(piece.change)?)?);
        if limit.is_some_and(|limit| changes.len() > limit as usize) {
            has_older = changes.pop_front().is_some();
        }
        yield_now().await;
    }
    let next = changes
        .front()
        .filter(|_| has_older)
        .map(|oldest| oldest.revision.get());
    let reply =
        Reply::array(stream::iter(changes).map(|change| Ok(ChangeView::from(&change)))).at(&call);
    Ok(match next {
        Some(before) => reply.next_page(&uri, &[("before", before)]),
        None => reply,
    })
}

/// List the open edit sessions
#[utoipa::path(get, path = "/edit-sessions", tag = "history",
    responses((status = 200, description = "As `session list`.", body = Vec<SessionView>)))]
pub(crate) async fn list_edit_sessions(
    mut call: Call,
    _: Query<NoOptions>,
) -> Result<Reply, ApiError> {
    let sessions = call.client.list_sessions().await?;
    let views: Vec<_> = sessions.iter().map(SessionView::from).collect();
    Ok(Reply::json(&views))
}

/// End an edit session, and drop its changes
#[utoipa::path(delete, path = "/edit-sessions/{id}", tag = "history", params(("id" = String, Path)),
    responses((status = 200, description = "As `session break`.", body = SessionEnded)))]
pub(crate) async fn break_edit_session(
    mut call: Call,
    Path(id): Path,
    _: Query<NoOptions>,
) -> Result<Reply, ApiError> {
    let id = parsed("id", &id)?;
    call.client.break_session(id).await?;
    Ok(Reply::json(&SessionEnded::new(id)))
}
