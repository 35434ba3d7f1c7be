//! The routers.

use crate::call::Call;
use crate::error::ApiError;
use crate::extract::{Json, NoOptions, Path, Query};
use crate::reply::Reply;
use hosts::trust::RouterKind;
use proto::cluster as pb;
use reports::router::{RouterAdded, RouterRemoved, Routers};
use serde::Deserialize;
use utoipa::ToSchema;

/// List the routers
#[utoipa::path(get, path = "/routers", tag = "cluster",
    responses((status = 200, description = "As `router list`.", body = Routers)))]
pub(crate) async fn list_routers(mut call: Call, _: Query<NoOptions>) -> Result<Reply, ApiError> {
    let status = call.client.status_without_hashes().await?;
    Ok(Reply::json(&Routers(status.routers_and_access_points())))
}

/// A router that needs no SSH.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewRouter {
    /// Its IP address; `IP:PORT` if it answers DNS at another port than 53.
    address: String,
    /// `opnsense`, `pfsense`, `unifi`, `routeros` or `other`; `fritzbox` only returns the steps.
    kind: String,
    /// Default: the address.
    name: Option<String>,
    /// Default: the site of this node. Empty: none.
    site: Option<String>,
    /// The domains to transfer or forward; default: those with names.
    #[serde(default)]
    domains: Vec<String>,
}

/// Add a router, and get its settings
#[utoipa::path(post, path = "/routers", tag = "cluster", request_body = NewRouter,
    responses((status = 200, description = "As `router add --no-wait`. A second call duplicates and replaces nothing.", body = RouterAdded)))]
pub(crate) async fn add_router(
    mut call: Call,
    _: Query<NoOptions>,
    Json(NewRouter {
        address,
        kind,
        name,
        site,
        domains,
    }): Json<NewRouter>,
) -> Result<Reply, ApiError> {
    if kind == "fritzbox" {
        return Ok(Reply::json(
            &call
                .client
                .fritzbox_settings(&address, site.as_deref())
                .await?,
        ));
    }
    if RouterKind::parse(&kind).is_some_and(RouterKind::has_receiver) {
        return Err(ApiError::invalid(format!(
            "a router of the kind {kind} needs your SSH login: run `router-hosts router add ADDRESS --kind {kind}`"
        )).at("kind", None));
    }
    let new = pb::AddRouterRequest {
        address,
        kind,
        name: name.unwrap_or_default(),
        site,
        domains,
        only_create: true,
        ..pb::AddRouterRequest::default()
    };
    let stored = call.client.add_router(new, &call.key).await?;
    Ok(call.reply(&stored.report))
}

/// Remove a router
#[utoipa::path(delete, path = "/routers/{name}", tag = "cluster", params(("name" = String, Path)),
    responses((status = 200, description = "As `router remove`.", body = RouterRemoved)))]
pub(crate) async fn remove_router(
    mut call: Call,
    Path(name): Path,
    _: Query<NoOptions>,
) -> Result<Reply, ApiError> {
    let removed = call.client.remove_router(&name, &call.key).await?;
    Ok(call.reply(&removed))
}
