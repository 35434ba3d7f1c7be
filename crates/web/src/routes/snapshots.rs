//! Named snapshots.

use crate::call::{Call, required};
use crate::error::ApiError;
use crate::extract::{
    ChangeOptions, Consistency, Json, Path, Query, ReadOptions, TryOptions, parsed,
};
use crate::reply::Reply;
use futures::{StreamExt as _, TryStreamExt as _};
use hosts::{Difference, RollbackCounts, Snapshot};
use proto::convert::difference_from_wire;
use proto::{history, v1};
use reports::snapshot::{
    DifferenceView, Differences, RolledBack, SnapshotCreated, SnapshotDeleted, SnapshotView,
    TriedRollback,
};
use serde::{Deserialize, Serialize};
use tonic::{Response, Streaming};
use utoipa::{IntoParams, ToSchema};

/// List the snapshots
#[utoipa::path(get, path = "/snapshots", tag = "history", params(ReadOptions),
    responses((status = 200, description = "As `snapshot list`: the newest first.", body = Vec<SnapshotView>)))]
pub(crate) async fn list_snapshots(
    call: Call,
    Query(options): Query<ReadOptions>,
) -> Result<Reply, ApiError> {
    let message = v1::ListSnapshotsRequest {
        consistency: options.consistency.to_wire(),
        ..Default::default()
    };
    let (answer, snapshots, _) = call.hosts().list_snapshots(message).await?.into_parts();
    let views = snapshots.map(|one| {
        Ok(SnapshotView::from(&Snapshot::try_from(required(
            one?.snapshot,
        )?)?))
    });
    Ok(Reply::array(views).at(&answer))
}

/// A new snapshot.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewSnapshot {
    /// At most 64 characters.
    name: Option<String>,
    /// Why it is created; default: `manual`.
    trigger: Option<String>,
}

/// Create a snapshot
#[utoipa::path(post, path = "/snapshots", tag = "history", params(ChangeOptions), request_body = Option<NewSnapshot>,
    responses((status = 201, description = "As `snapshot create`.", body = SnapshotCreated)))]
pub(crate) async fn create_snapshot(
    call: Call,
    Query(ChangeOptions { wait }): Query<ChangeOptions>,
    Json(NewSnapshot { name, trigger }): Json<NewSnapshot>,
) -> Result<Reply, ApiError> {
    let request = call.change(v1::CreateSnapshotRequest {
        name: name.unwrap_or_default(),
        trigger: trigger.unwrap_or_default(),
    });
    let (answer, made, _) = call.hosts().create_snapshot(request).await?.into_parts();
    let done = call.commit(&answer, wait).await?;
    Ok(Reply::json(&SnapshotCreated::new(&made.try_into()?, done))
        .at(&answer)
        .created())
}

/// Delete a snapshot
#[utoipa::path(delete, path = "/snapshots/{id}", tag = "history", params(("id" = String, Path), ChangeOptions),
    responses((status = 200, description = "As `snapshot delete`.", body = SnapshotDeleted)))]
pub(crate) async fn delete_snapshot(
    call: Call,
    Path(snapshot_id): Path,
    Query(ChangeOptions { wait }): Query<ChangeOptions>,
) -> Result<Reply, ApiError> {
    let id = parsed("id", &snapshot_id)?;
    let request = call.change(v1::DeleteSnapshotRequest { snapshot_id });
    let (answer, _, _) = call.hosts().delete_snapshot(request).await?.into_parts();
    Ok(Reply::json(&SnapshotDeleted::new(id, call.commit(&answer, wait).await?)).at(&answer))
}

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct DiffOptions {
    /// The id of the snapshot to compare with; default: the present hosts.
    to: Option<String>,
    #[serde(default)]
    #[param(inline)]
    consistency: Consistency,
}

/// Compare a snapshot with the present hosts, or with another one
#[utoipa::path(get, path = "/snapshots/{id}/diff", tag = "history", params(("id" = String, Path), DiffOptions),
    responses((status = 200, description = "As `snapshot diff`.", body = Vec<DifferenceView>)))]
pub(crate) async fn diff_snapshot(
    call: Call,
    Path(from): Path,
    Query(options): Query<DiffOptions>,
) -> Result<Reply, ApiError> {
    let (answer, found, _) = diff(&call, from, options.to, options.consistency)
        .await?
        .into_parts();
    Ok(Reply::array(found.map(|one| Ok(DifferenceView::from(&difference(one)?)))).at(&answer))
}

/// The result of a rollback, or of its dry run.
#[derive(Serialize, ToSchema)]
#[serde(untagged)]
enum Rollback {
    Done(RolledBack),
    Tried(TriedRollback),
}

/// The most differences that a dry run lists. Each needs about 1 KiB.
const DIFFERENCES_MAX: usize = 2000;

/// Restore the hosts of a snapshot
#[utoipa::path(post, path = "/snapshots/{id}/rollback", tag = "history", params(("id" = String, Path), TryOptions),
    responses((status = 200, description = "As `snapshot rollback`. A dry run lists the first 2,000 differences.", body = Rollback)))]
pub(crate) async fn roll_back(
    call: Call,
    Path(id): Path,
    Query(TryOptions { dry_run, wait }): Query<TryOptions>,
) -> Result<Reply, ApiError> {
    let message = v1::RollbackToSnapshotRequest {
        snapshot_id: id.clone(),
        dry_run: Some(dry_run),
    };
    let request = call.change_or_try(message, dry_run);
    let (answer, counts, _) = call
        .hosts()
        .rollback_to_snapshot(request)
        .await?
        .into_parts();
    let counts = RollbackCounts::try_from(counts)?;
    let report = match dry_run {
        false => {
            let done = call.commit_comparing(&answer, wait, counts.records.total() > 0);
            Rollback::Done(RolledBack::new(&counts, done.await?))
        }
        true => {
            let since = diff(&call, id, None, Consistency::Linearizable)
                .await?
                .into_inner();
            let since: Vec<_> = since
                .take(DIFFERENCES_MAX)
                .map(difference)
                .try_collect()
                .await?;
            Rollback::Tried(TriedRollback::new(
                &counts,
                Differences::of(&since).reversed(),
                proto::metadata::all_warnings(&answer),
            ))
        }
    };
    Ok(Reply::json(&report).at(&answer))
}

async fn diff(
    call: &Call,
    from: String,
    to: Option<String>,
    consistency: Consistency,
) -> Result<Response<Streaming<history::DiffSnapshotResponse>>, ApiError> {
    let consistency = consistency.to_wire();
    let message = history::DiffSnapshotRequest {
        records: true,
        from,
        to,
        consistency,
    };
    Ok(call.history().diff_snapshot(message).await?)
}

fn difference(
    message: Result<history::DiffSnapshotResponse, tonic::Status>,
) -> Result<Difference, ApiError> {
    Ok(difference_from_wire(message?)?)
}
