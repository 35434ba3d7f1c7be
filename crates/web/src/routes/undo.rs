//! The undo of a change.

use crate::call::Call;
use crate::error::ApiError;
use crate::extract::{Path, Query, Wait, parsed};
use crate::reply::Reply;
use proto::convert::{Undo, UndoResult};
use proto::history::UndoChangeRequest;
use proto::metadata::all_warnings;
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
    call: Call,
    Path(revision): Path,
    Query(UndoOptions {
        partial,
        dry_run,
        wait,
    }): Query<UndoOptions>,
) -> Result<Reply, ApiError> {
    let revision = parsed("revision", &revision)?;
    let message = UndoChangeRequest::from(Undo {
        revision,
        partial,
        dry_run,
    });
    let request = call.change_or_try(message, dry_run);
    let (answer, result, _) = call.history().undo_change(request).await?.into_parts();
    let result = UndoResult::try_from(result)?;
    let report = match dry_run {
        true => UndoReport::Tried(TriedUndo::new(revision, &result, all_warnings(&answer))),
        false => UndoReport::Done(Undone::new(
            revision,
            &result,
            // The answer does not tell records from hosts.
            call.commit_comparing(&answer, wait, true).await?,
        )),
    };
    Ok(Reply::json(&report).at(&answer))
}
