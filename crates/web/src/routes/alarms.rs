//! The destinations of alarms.

use crate::call::Call;
use crate::error::ApiError;
use crate::extract::{Json, NoOptions, Path, Query};
use crate::reply::Reply;
use proto::cluster as pb;
use proto::cluster::change_setting_request::Change;
use reports::status::{DestinationRemoved, Destinations, Tested};
use serde::Deserialize;
use utoipa::ToSchema;

/// List the destinations of alarms
#[utoipa::path(get, path = "/alarms/destinations", tag = "cluster",
    responses((status = 200, description = "As `alarm list`.", body = Destinations)))]
pub(crate) async fn list_destinations(
    mut call: Call,
    _: Query<NoOptions>,
) -> Result<Reply, ApiError> {
    let status = call.client.status_without_hashes().await?;
    Ok(Reply::json(&Destinations(status.destinations)))
}

/// A URL to which the nodes should send alarms.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewDestination {
    /// A secret: no answer has more than its origin.
    url: String,
    /// Default: the host of the URL.
    name: Option<String>,
    /// How long a problem lasts before it is sent; default: 120.
    after_seconds: Option<u32>,
    /// Send a sign of life every five minutes instead of alarms.
    #[serde(default)]
    heartbeat: bool,
    /// Send three alarms of each kind about names, and one summary for the rest. Needs record format 14.
    #[serde(default)]
    summary: bool,
}

/// Add a destination, and test it from each node
#[utoipa::path(post, path = "/alarms/destinations", tag = "cluster", request_body = NewDestination,
    responses((status = 200, description = "As `alarm add`. The destination stays also if no test arrives.", body = Tested)))]
pub(crate) async fn add_destination(
    mut call: Call,
    _: Query<NoOptions>,
    Json(new): Json<NewDestination>,
) -> Result<Reply, ApiError> {
    let new = pb::NewDestination {
        url: new.url,
        name: new.name.unwrap_or_default(),
        after_seconds: new.after_seconds,
        heartbeat: new.heartbeat,
        summary: new.summary,
    };
    // The node refuses this if the destination exists with other values.
    call.client
        .change_setting(Change::Find(new.clone()), &call.key)
        .await?;
    let tested = call.client.add_destination(new, &call.key).await?;
    Ok(call.reply(&tested))
}

/// Remove a destination
#[utoipa::path(delete, path = "/alarms/destinations/{name}", tag = "cluster", params(("name" = String, Path)),
    responses((status = 200, description = "As `alarm remove`.", body = DestinationRemoved)))]
pub(crate) async fn remove_destination(
    mut call: Call,
    Path(name): Path,
    _: Query<NoOptions>,
) -> Result<Reply, ApiError> {
    let change = Change::Remove(name.clone());
    call.client.change_setting(change, &call.key).await?;
    Ok(call.reply(&DestinationRemoved { removed: name }))
}

/// Test a destination from each node
#[utoipa::path(post, path = "/alarms/destinations/{name}/test", tag = "cluster", params(("name" = String, Path)),
    responses((status = 200, description = "As `alarm test NAME`.", body = Tested)))]
pub(crate) async fn test_destination(
    mut call: Call,
    Path(name): Path,
    _: Query<NoOptions>,
) -> Result<Reply, ApiError> {
    let deliveries = call.client.test_destinations(&name, None).await?;
    Ok(Reply::json(&Tested {
        deliveries,
        ..Tested::default()
    }))
}
