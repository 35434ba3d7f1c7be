//! Lists the names of DHCP devices and containers, and makes one a host.

use super::hosts::host;
use crate::call::Call;
use crate::error::ApiError;
use crate::extract::{ChangeOptions, Consistency, Path, Query, parsed};
use crate::reply::Reply;
use hosts::{Host, Hostname};
use proto::leases::ListLeasesRequest;
use proto::v1;
use reports::change::{Changed, Outcome};
use reports::lease::{Kept, Lease};
use serde::Deserialize;
use tonic::metadata::MetadataMap;
use utoipa::IntoParams;

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct LeaseOptions {
    /// Only the leases with this name or first label.
    name: Option<String>,
}

/// List the names of DHCP devices and containers
///
/// The node answers from its memory, also without a majority.
#[utoipa::path(get, path = "/leases", tag = "leases", params(LeaseOptions),
    responses((status = 200, description = "As `lease list`: by name.", body = Vec<Lease>)))]
pub(crate) async fn list_leases(
    call: Call,
    Query(LeaseOptions { name }): Query<LeaseOptions>,
) -> Result<Reply, ApiError> {
    let name = name
        .map(|name| parsed::<Hostname>("name", &name))
        .transpose()?;
    Ok(Reply::json(&named(&call, name.as_ref()).await?))
}

/// Make a lease a host
#[utoipa::path(post, path = "/leases/{name}/keep", tag = "leases",
    params(("name" = String, Path, description = "The name of the lease, or its first label."), ChangeOptions),
    responses((status = 201, description = "As `lease keep`.", body = Kept),
        (status = 200, description = "The host existed before.", body = Kept)))]
pub(crate) async fn keep_lease(
    call: Call,
    Path(name): Path,
    Query(ChangeOptions { wait }): Query<ChangeOptions>,
) -> Result<Reply, ApiError> {
    let name = parsed::<Hostname>("name", &name)?;
    let lease = Lease::choose(&name, named(&call, Some(&name)).await?)?;
    // A repeated request finds its host, which has displaced the lease.
    let (outcome, answer, kept, warnings) = match host_of(&call, &lease).await? {
        Some((answer, kept)) => (Outcome::Unchanged, answer, kept, Vec::new()),
        None => {
            let request = call.change(v1::AddHostRequest::from(&lease.host()?));
            let (answer, added, _) = call.hosts().add_host(request).await?.into_parts();
            (Outcome::Added, answer, host(added.entry)?, added.warnings)
        }
    };
    let added = Changed {
        warnings: warnings
            .into_iter()
            .map(|warning| warning.message)
            .collect(),
        ..Changed::new(outcome, (&kept).into(), call.commit(&answer, wait).await?)
    };
    let reply = Reply::json(&Kept::new(added, &lease));
    let reply = reply.at(&answer).version(kept.version);
    Ok(match outcome {
        Outcome::Added => reply.created(),
        Outcome::Updated | Outcome::Unchanged => reply,
    })
}

async fn named(call: &Call, name: Option<&Hostname>) -> Result<Vec<Lease>, ApiError> {
    let message = ListLeasesRequest {
        name: name.map(Hostname::to_string).unwrap_or_default(),
        ..ListLeasesRequest::default()
    };
    let answer = call.leases().list_leases(message).await?.into_inner();
    Ok(answer.leases.into_iter().map(Lease::from).collect())
}

/// The host that has the name and the address of this lease.
async fn host_of(call: &Call, lease: &Lease) -> Result<Option<(MetadataMap, Host)>, ApiError> {
    let message = v1::SearchHostsRequest {
        query: format!("ip:{}", lease.ip_address),
        edit_token: None,
        consistency: Consistency::default().to_wire(),
        at_revision: None,
    };
    let (answer, mut candidates, _) = call.hosts().search_hosts(message).await?.into_parts();
    while let Some(candidate) = candidates.message().await? {
        let candidate = host(candidate.entry)?;
        if lease.is_kept_by(&candidate) {
            return Ok(Some((answer, candidate)));
        }
    }
    Ok(None)
}
