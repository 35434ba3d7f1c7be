//! Lists the names of DHCP devices and containers, and makes one a host.

use crate::call::Call;
use crate::error::ApiError;
use crate::extract::{Path, Query, parsed};
use crate::reply::Reply;
use client::choices::Wait;
use reports::change::Outcome;
use reports::lease::{Kept, Lease};
use serde::Deserialize;
use utoipa::IntoParams;

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct LeaseOptions {
    /// Only the leases with this name or first label.
    name: Option<String>,
    /// List the DHCP devices without a name instead.
    #[serde(default)]
    nameless: bool,
}

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct KeepOptions {
    #[serde(default)]
    #[param(inline)]
    wait: Wait,
    /// Keep the device with this address, and give it the name in the path.
    ip_address: Option<String>,
    /// Move the followed names that it edits to the cluster.
    #[serde(default, rename = "move")]
    may_move: bool,
}

/// List the names of DHCP devices and containers
///
/// The node answers from its memory, also without quorum.
#[utoipa::path(get, path = "/leases", tag = "leases", params(LeaseOptions),
    responses((status = 200, description = "As `lease list`: by name.", body = Vec<Lease>)))]
pub(crate) async fn list_leases(
    mut call: Call,
    Query(LeaseOptions { name, nameless }): Query<LeaseOptions>,
) -> Result<Reply, ApiError> {
    let name = name.map(|name| parsed("name", &name)).transpose()?;
    let leases = if !nameless {
        call.client.leases(name.as_ref()).await?
    } else if name.is_none() {
        call.client.nameless_leases().await?
    } else {
        let cause = "it cannot be combined with `nameless`".to_owned();
        return Err(ApiError::invalid_field("name", cause));
    };
    Ok(Reply::json(&leases.unwrap_or_default()))
}

/// Make a lease a host
#[utoipa::path(post, path = "/leases/{name}/keep", tag = "leases",
    params(("name" = String, Path, description = "The name of the lease, or its first label."), KeepOptions),
    responses((status = 201, description = "As `lease keep`.", body = Kept),
        (status = 200, description = "The host existed before.", body = Kept)))]
pub(crate) async fn keep_lease(
    mut call: Call,
    Path(name): Path,
    Query(KeepOptions {
        wait,
        ip_address,
        may_move,
    }): Query<KeepOptions>,
) -> Result<Reply, ApiError> {
    call.client.permit_move(may_move);
    let (name, request) = (parsed("name", &name)?, call.request(wait));
    let kept = match ip_address {
        Some(address) => {
            let address = parsed("ip_address", &address)?;
            call.client
                .name_device(address, &name, &request)
                .await?
                .report
        }
        None => call.client.keep_lease(&name, &request).await?.report,
    };
    let reply = call.reply(&kept).version(&kept.added.host.version);
    Ok(match kept.added.outcome {
        Outcome::Added => reply.created(),
        Outcome::Updated | Outcome::Unchanged => reply,
    })
}
