//! The status of the cluster, its leader and its nodes.

use crate::call::Call;
use crate::error::ApiError;
use crate::extract::{Json, NoOptions, Path, Query, ReadOptions};
use crate::reply::Reply;
use proto::convert::Consistency;
use reports::continuation::Continuation;
use reports::doctor::Doctor;
use reports::member_changes::{Leader, NodeRemoved};
use reports::members::ClusterNode;
use reports::status::Status;
use serde::Deserialize;
use std::time::Duration;
use utoipa::{IntoParams, ToSchema};

/// Show the state of all nodes
///
/// It needs no quorum, with either consistency.
#[utoipa::path(get, path = "/cluster", tag = "cluster", params(ReadOptions),
    responses((status = 200, description = "As `cluster status`.", body = Status)))]
pub(crate) async fn status(mut call: Call, _: Query<ReadOptions>) -> Result<Reply, ApiError> {
    Ok(Reply::json(&call.client.status().await?))
}

/// Show what the next failure would cost
///
/// It needs no quorum, with either consistency.
#[utoipa::path(get, path = "/doctor", tag = "cluster", params(ReadOptions),
    responses((status = 200, description = "As `doctor`, also if a node is critical.", body = Doctor)))]
pub(crate) async fn doctor(mut call: Call, _: Query<ReadOptions>) -> Result<Reply, ApiError> {
    let status = call.client.status_without_hashes().await?;
    // A suspended node has no names. The answer then calls them unknown, and has the cause among its problems.
    let shown = call.client.show_failover(None, Consistency::Local).await;
    let names = shown.ok().map(|shown| shown.names);
    let mut doctor = client::doctor::examine(&status, names.as_deref());
    // The Setup page asks every few seconds.
    let age_max = Duration::from_mins(1);
    client::doctor::try_internet(&mut call.client, &status, age_max, &mut doctor).await?;
    client::doctor::find_lost_dhcp(&mut call.client, &status, &mut doctor).await?;
    Ok(Reply::json(&doctor))
}

/// The next leader.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewLeader {
    /// Its name or id; default: the most suitable node.
    node: Option<String>,
}

/// Transfer leadership
#[utoipa::path(put, path = "/cluster/leader", tag = "members", request_body = NewLeader,
    responses((status = 200, description = "As `cluster transfer-leader`.", body = Leader)))]
pub(crate) async fn transfer_leader(
    mut call: Call,
    _: Query<NoOptions>,
    Json(NewLeader { node }): Json<NewLeader>,
) -> Result<Reply, ApiError> {
    let to = find_node(&mut call, node).await?;
    let leader = call.client.transfer_leader(to.as_ref()).await?;
    Ok(Reply::json(&leader))
}

/// The node without which this one is to continue.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct AbsentNode {
    /// Its name.
    absent: String,
}

/// Let this node of a pair accept changes without the other one
///
/// It needs no quorum, and is refused while the other node takes part. A repetition changes nothing.
#[utoipa::path(post, path = "/cluster/continue", tag = "members", request_body = AbsentNode,
    responses((status = 200, description = "As `cluster continue`.", body = Continuation)))]
pub(crate) async fn continue_alone(
    mut call: Call,
    _: Query<NoOptions>,
    Json(AbsentNode { absent }): Json<AbsentNode>,
) -> Result<Reply, ApiError> {
    Ok(Reply::json(
        &call.client.continue_alone(&absent, false).await?,
    ))
}

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct RemoveOptions {
    /// Also if no further voter may fail afterwards.
    #[serde(default)]
    without_spare: bool,
}

/// Remove a node
#[utoipa::path(delete, path = "/cluster/nodes/{name}", tag = "members", params(("name" = String, Path), RemoveOptions),
    responses((status = 200, description = "As `cluster remove`.", body = NodeRemoved)))]
pub(crate) async fn remove_node(
    mut call: Call,
    Path(name): Path,
    Query(RemoveOptions { without_spare }): Query<RemoveOptions>,
) -> Result<Reply, ApiError> {
    let (removed, warning) = call.client.find_node_to_remove(&name).await?;
    let voters = call.client.remove_node(&removed, without_spare).await?;
    Ok(Reply::json(&NodeRemoved {
        removed,
        voters,
        warnings: vec![warning],
    }))
}

/// The node with this name or id, if one is given.
pub(crate) async fn find_node(
    call: &mut Call,
    name: Option<String>,
) -> Result<Option<ClusterNode>, ApiError> {
    match name {
        Some(name) => Ok(Some(call.client.find_node(&name).await?)),
        None => Ok(None),
    }
}
