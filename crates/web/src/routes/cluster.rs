//! The status of the cluster, its leader and its nodes.

use crate::call::Call;
use crate::error::ApiError;
use crate::extract::{Json, NoOptions, Path, Query, ReadOptions};
use crate::reply::Reply;
use proto::cluster as pb;
use reports::doctor::Doctor;
use reports::failover::Names;
use reports::members::{ClusterNode, find};
use reports::status::Status;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// Show the state of all nodes
///
/// It needs no majority, with either consistency.
#[utoipa::path(get, path = "/cluster", tag = "cluster", params(ReadOptions),
    responses((status = 200, description = "As `cluster status`.", body = Status)))]
pub(crate) async fn status(call: Call, _: Query<ReadOptions>) -> Result<Reply, ApiError> {
    let answer = call.cluster().status(pb::StatusRequest::default()).await?;
    Ok(Reply::json(&Status::from(answer.into_inner())))
}

/// Show what the next failure would cost
///
/// It needs no majority, with either consistency.
#[utoipa::path(get, path = "/doctor", tag = "cluster", params(ReadOptions),
    responses((status = 200, description = "As `doctor`, also if a node is critical.", body = Doctor)))]
pub(crate) async fn doctor(call: Call, _: Query<ReadOptions>) -> Result<Reply, ApiError> {
    let status = status_without_hashes(&call).await?;
    let message = proto::failover::ShowFailoverRequest {
        name: String::new(),
        consistency: proto::v1::Consistency::Local.into(),
    };
    // A suspended node has no names. The answer then calls them unknown, and has the cause among its problems.
    let shown = call.failover().show_failover(message).await.ok();
    let names = shown.map(|it| Names::from(it.into_inner()).names);
    Ok(Reply::json(&Doctor::of(&status, names.as_deref())))
}

/// The next leader.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewLeader {
    /// Its name or id; default: the most suitable node.
    node: Option<String>,
}

/// The node that leads now.
#[derive(Serialize, ToSchema)]
struct Leader {
    leader: ClusterNode,
}

/// Transfer leadership
#[utoipa::path(put, path = "/cluster/leader", tag = "members", request_body = NewLeader,
    responses((status = 200, description = "As `cluster transfer-leader`.", body = Leader)))]
pub(crate) async fn transfer_leader(
    call: Call,
    _: Query<NoOptions>,
    Json(NewLeader { node }): Json<NewLeader>,
) -> Result<Reply, ApiError> {
    let message = pb::TransferLeaderRequest {
        to: node_id(&call, node).await?,
        from: 0,
    };
    let pb::TransferLeaderResponse { id, name } =
        call.cluster().transfer_leader(message).await?.into_inner();
    let leader = ClusterNode { id, name };
    Ok(Reply::json(&Leader { leader }))
}

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct RemoveOptions {
    /// Also if no further voter may fail afterwards.
    #[serde(default)]
    without_spare: bool,
}

/// A node that was removed.
#[derive(Serialize, ToSchema)]
struct NodeRemoved {
    removed: ClusterNode,
    /// The number of voters that are left.
    voters: u32,
}

/// Remove a node
#[utoipa::path(delete, path = "/cluster/nodes/{name}", tag = "members", params(("name" = String, Path), RemoveOptions),
    responses((status = 200, description = "As `cluster remove`.", body = NodeRemoved)))]
pub(crate) async fn remove_node(
    call: Call,
    Path(name): Path,
    Query(RemoveOptions { without_spare }): Query<RemoveOptions>,
) -> Result<Reply, ApiError> {
    let removed = find_node(&call, &name).await?;
    let message = pb::RemoveNodeRequest {
        id: removed.id,
        without_spare,
    };
    let voters = call
        .cluster()
        .remove_node(message)
        .await?
        .into_inner()
        .voters;
    Ok(Reply::json(&NodeRemoved { removed, voters }))
}

/// The id of the node with this name; 0 without a name.
pub(crate) async fn node_id(call: &Call, name: Option<String>) -> Result<u64, ApiError> {
    match name {
        Some(name) => Ok(find_node(call, &name).await?.id),
        None => Ok(0),
    }
}

async fn find_node(call: &Call, name: &str) -> Result<ClusterNode, ApiError> {
    Ok(find(&status_without_hashes(call).await?.nodes, name)?)
}

async fn status_without_hashes(call: &Call) -> Result<Status, ApiError> {
    let message = pb::StatusRequest {
        without_file_hash: true,
    };
    Ok(call.cluster().status(message).await?.into_inner().into())
}
