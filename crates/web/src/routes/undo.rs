//! The undo of a change.

use crate::call::Call;
use crate::error::ApiError;
use crate::extract::{Path, Query, parsed};
use crate::reply::Reply;
use client::choices::Wait;
use reports::undo::{TriedUndo, Undone};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct UndoOptions {
    /// Leave out hosts that were changed again, and restore the others.
    #[serde(default)]
    partial: bool,
    /// Return the result without changing anything.
    #[serde(default)]
    dry_run: bool,
    /// Move the followed names that it edits to the cluster.
    #[serde(default, rename = "move")]
    may_move: bool,
    #[serde(default)]
    #[param(inline)]
    wait: Wait,
}

/// The result of an undo, or of its dry run.
#[derive(Serialize, ToSchema)]
#[serde(untagged)]
enum UndoReport {
    Done(Undone),
    Tried(TriedUndo),
}

/// Undo a change
#[utoipa::path(post, path = "/changes/{revision}/undo", tag = "history", params(("revision" = u64, Path), UndoOptions),
    responses((status = 200, description = "As `undo`.", body = UndoReport)))]
pub(crate) async fn undo_change(
    mut call: Call,
    Path(revision): Path,
    Query(options): Query<UndoOptions>,
) -> Result<Reply, ApiError> {
    let (revision, partial) = (parsed("revision", &revision)?, options.partial);
    call.client.permit_move(options.may_move);
    let request = call.request(options.wait);
    let report = match options.dry_run {
        true => UndoReport::Tried(call.client.try_undo(revision, partial).await?),
        false => UndoReport::Done(call.client.undo(revision, partial, &request).await?.report),
    };
    Ok(call.reply(&report))
}
