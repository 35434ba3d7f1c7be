//! Named snapshots.

use crate::call::{Call, checked, required};
use crate::error::ApiError;
use crate::extract::{ChangeOptions, Json, Path, Query, ReadOptions, TryOptions, parsed};
use crate::reply::Reply;
use client::choices::Consistency;
use client::services::{History, Hosts};
use futures::StreamExt as _;
use hosts::Snapshot;
use proto::convert::{RollBack, difference_from_wire};
use proto::{history, v1};
use reports::snapshot::{
    DifferenceView, RolledBack, SnapshotCreated, SnapshotDeleted, SnapshotView, TriedRollback,
};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// List the snapshots
#[utoipa::path(get, path = "/snapshots", tag = "history", params(ReadOptions),
    responses((status = 200, description = "As `snapshot list`: the newest first.", body = Vec<SnapshotView>)))]
pub(crate) async fn list_snapshots(
    mut call: Call,
    Query(options): Query<ReadOptions>,
) -> Result<Reply, ApiError> {
    let message = v1::ListSnapshotsRequest {
        consistency: options.consistency.to_wire(),
        ..Default::default()
    };
    let snapshots = call.read(message, Hosts::list_snapshots).await?;
    let views = snapshots.map(|one| {
        Ok(SnapshotView::from(&Snapshot::try_from(required(
            one?.snapshot,
        )?)?))
    });
    Ok(Reply::array(views).at(&call))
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
    mut call: Call,
    Query(ChangeOptions { wait }): Query<ChangeOptions>,
    Json(NewSnapshot { name, trigger }): Json<NewSnapshot>,
) -> Result<Reply, ApiError> {
    let snapshot = checked(v1::CreateSnapshotRequest {
        name: name.unwrap_or_default(),
        trigger: trigger.unwrap_or_default(),
    })?;
    let request = call.request(wait);
    let created = call.client.create_snapshot(&snapshot, &request).await?;
    Ok(call.reply(&created.report).created())
}

/// Delete a snapshot
#[utoipa::path(delete, path = "/snapshots/{id}", tag = "history", params(("id" = String, Path), ChangeOptions),
    responses((status = 200, description = "As `snapshot delete`.", body = SnapshotDeleted)))]
pub(crate) async fn delete_snapshot(
    mut call: Call,
    Path(id): Path,
    Query(ChangeOptions { wait }): Query<ChangeOptions>,
) -> Result<Reply, ApiError> {
    let (id, request) = (parsed("id", &id)?, call.request(wait));
    let deleted = call.client.delete_snapshot(id, &request).await?;
    Ok(call.reply(&deleted.report))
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
    mut call: Call,
    Path(from): Path,
    Query(options): Query<DiffOptions>,
) -> Result<Reply, ApiError> {
    let message = history::DiffSnapshotRequest {
        records: true,
        from,
        to: options.to,
        consistency: options.consistency.to_wire(),
    };
    let found = call.read(message, History::diff_snapshot).await?;
    let views = found.map(|one| Ok(DifferenceView::from(&difference_from_wire(one?)?)));
    Ok(Reply::array(views).at(&call))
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
#[utoipa::path(post, path = "/snapshots/{id}/rollback", tag = "history", params(("id" = String, Path), TryOptions,
        ("If-Match" = Option<String>, Header, description = "The revision of a dry run: only if no host has changed since.")),
    responses((status = 200, description = "As `snapshot rollback`. A dry run lists the first 2,000 differences.", body = Rollback)))]
pub(crate) async fn roll_back(
    mut call: Call,
    Path(id): Path,
    Query(TryOptions { dry_run, wait }): Query<TryOptions>,
) -> Result<Reply, ApiError> {
    let RollBack { to, .. } = checked(v1::RollbackToSnapshotRequest {
        snapshot_id: id,
        dry_run: Some(dry_run),
    })?;
    let request = call.request(wait);
    let since = call.if_match()?;
    let report = match dry_run {
        false => Rollback::Done(call.client.roll_back(to, since, &request).await?.report),
        true => Rollback::Tried(call.client.try_roll_back(to, DIFFERENCES_MAX).await?),
    };
    Ok(call.reply(&report))
}
