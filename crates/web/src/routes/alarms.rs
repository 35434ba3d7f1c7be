//! The destinations of alarms.

use crate::call::{Call, required, revision};
use crate::error::ApiError;
use crate::extract::{Json, NoOptions, Path, Query};
use crate::reply::Reply;
use proto::cluster::change_setting_request::Change;
use proto::cluster::{self as pb, ChangeSettingRequest};
use reports::status::{Delivery, Destination, DestinationRemoved, Destinations, Status, Tested};
use serde::Deserialize;
use utoipa::ToSchema;

/// List the destinations of alarms
#[utoipa::path(get, path = "/alarms/destinations", tag = "cluster",
    responses((status = 200, description = "As `alarm list`.", body = Destinations)))]
pub(crate) async fn list_destinations(call: Call, _: Query<NoOptions>) -> Result<Reply, ApiError> {
    let message = pb::StatusRequest {
        without_file_hash: true,
    };
    let status = Status::from(call.cluster().status(message).await?.into_inner());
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
    call: Call,
    _: Query<NoOptions>,
    Json(new): Json<NewDestination>,
) -> Result<Reply, ApiError> {
    let change = Some(Change::Add(pb::NewDestination {
        url: new.url.trim().to_owned(),
        name: new.name.unwrap_or_default(),
        after_seconds: new.after_seconds,
        heartbeat: new.heartbeat,
        summary: new.summary,
    }));
    let request = call.change(ChangeSettingRequest { change });
    let (answer, response, _) = call.cluster().change_setting(request).await?.into_parts();
    let added = Destination::from(required(response.destination)?);
    let tested = test(&call, added.name.clone(), revision(&answer)?).await?;
    Ok(Reply::json(&Tested {
        added: Some(added),
        ..tested
    })
    .at(&answer))
}

/// Remove a destination
#[utoipa::path(delete, path = "/alarms/destinations/{name}", tag = "cluster", params(("name" = String, Path)),
    responses((status = 200, description = "As `alarm remove`.", body = DestinationRemoved)))]
pub(crate) async fn remove_destination(
    call: Call,
    Path(name): Path,
    _: Query<NoOptions>,
) -> Result<Reply, ApiError> {
    let change = Some(Change::Remove(name.clone()));
    let answer = call
        .cluster()
        .change_setting(call.change(ChangeSettingRequest { change }))
        .await?;
    Ok(Reply::json(&DestinationRemoved { removed: name }).at(answer.metadata()))
}

/// Test a destination from each node
#[utoipa::path(post, path = "/alarms/destinations/{name}/test", tag = "cluster", params(("name" = String, Path)),
    responses((status = 200, description = "As `alarm test NAME`.", body = Tested)))]
pub(crate) async fn test_destination(
    call: Call,
    Path(name): Path,
    _: Query<NoOptions>,
) -> Result<Reply, ApiError> {
    Ok(Reply::json(&test(&call, name, 0).await?))
}

async fn test(call: &Call, name: String, revision: u64) -> Result<Tested, ApiError> {
    let answer = call
        .cluster()
        .test_destinations(pb::TestDestinationsRequest { name, revision })
        .await?;
    let deliveries = answer
        .into_inner()
        .deliveries
        .into_iter()
        .map(Delivery::from)
        .collect();
    Ok(Tested {
        deliveries,
        ..Tested::default()
    })
}
