//! Reads and changes single hosts.

use crate::call::{Call, required};
use crate::error::ApiError;
use crate::extract::{
    EditOptions, Json, NoOptions, Path, Query, null_as_empty, parsed, ttl_update,
};
use crate::reply::Reply;
use axum::http::Uri;
use client::choices::{Consistency, Wait};
use client::services::Hosts;
use client::{ChangedHost, View};
use futures::StreamExt as _;
use hosts::{Host, HostRef, Hostname, Revision};
use proto::v1;
use reports::change::{Changed, Deleted, Outcome};
use reports::failure::{Exit, Failure, reasons};
use reports::host::HostView;
use reports::reservation::ReservationState;
use serde::Deserialize;
use utoipa::{IntoParams, ToSchema};

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct ListOptions {
    /// Search terms, as for `host search`.
    query: Option<String>,
    /// Only the hosts with this whole hostname or alias.
    name: Option<String>,
    /// Append the other hosts with the hostname of a returned one, also beyond `limit` and outside `query`.
    #[serde(default)]
    whole_names: bool,
    /// The most hosts to return. If there are more, the `Link` header has the next page.
    #[param(minimum = 1)]
    limit: Option<i32>,
    /// The number of hosts to skip.
    #[param(minimum = 0)]
    offset: Option<i32>,
    /// The state after this revision.
    at: Option<u64>,
    #[serde(default)]
    #[param(inline)]
    consistency: Consistency,
}

/// List or search hosts
#[utoipa::path(get, path = "/hosts", tag = "hosts", params(ListOptions),
    responses((status = 200, description = "As `host list`: by address, then by name.", body = Vec<HostView>)))]
pub(crate) async fn list_hosts(
    mut call: Call,
    uri: Uri,
    Query(options): Query<ListOptions>,
) -> Result<Reply, ApiError> {
    let ListOptions {
        query,
        name,
        whole_names,
        limit,
        offset,
        at,
        consistency,
    } = options;
    if limit == Some(0) {
        return Err(ApiError::invalid_field("limit", "it is 0"));
    }
    let message = v1::ListHostsRequest {
        filter: query,
        name,
        whole_names,
        limit,
        offset,
        edit_token: None,
        consistency: consistency.to_wire(),
        at_revision: at,
    };
    let hosts = call.read(message.clone(), Hosts::list_hosts).await?;
    let reply = Reply::array(hosts.map(|one| Ok(HostView::from(&host(one?.entry)?)))).at(&call);
    let Some(next) = limit.and_then(|limit| limit.checked_add(offset.unwrap_or(0))) else {
        return Ok(reply);
    };
    let at = call.revision()?;
    let further = v1::ListHostsRequest {
        whole_names: false,
        limit: Some(1),
        offset: Some(next),
        consistency: Consistency::Local.to_wire(),
        at_revision: Some(at),
        ..message
    };
    let mut further = call.read(further, Hosts::list_hosts).await?;
    Ok(match further.message().await? {
        Some(_) => reply.next_page(&uri, &[("offset", next.unsigned_abs().into()), ("at", at)]),
        None => reply,
    })
}

#[derive(Deserialize, IntoParams, Default)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct GetOptions {
    /// The state after this revision.
    at: Option<u64>,
    #[serde(default)]
    #[param(inline)]
    consistency: Consistency,
}

/// Get a host
#[utoipa::path(get, path = "/hosts/{host}", tag = "hosts",
    params(("host" = String, Path, description = "Its id, or a name that only it has."), GetOptions),
    responses((status = 200, description = "As `host get`. The `ETag` header has its version.", body = HostView)))]
pub(crate) async fn get_host(
    mut call: Call,
    Path(named): Path,
    Query(options): Query<GetOptions>,
) -> Result<Reply, ApiError> {
    let host = find(&mut call, &host_ref(&named)?, options).await?;
    Ok(call.reply(&HostView::from(&host)).version(host.version))
}

/// Get the state of a reservation
///
/// The node answers from its memory, also without quorum.
#[utoipa::path(get, path = "/hosts/{host}/reservation", tag = "hosts",
    params(("host" = String, Path, description = "Its id, or a name that only it has.")),
    responses((status = 200, description = "As `reservation` of `host get`; null unless the host is enabled and has a MAC.", body = Option<ReservationState>)))]
pub(crate) async fn get_reservation(
    mut call: Call,
    Path(named): Path,
    _: Query<NoOptions>,
) -> Result<Reply, ApiError> {
    let (at, consistency) = (None, Consistency::Local);
    let host = find(
        &mut call,
        &host_ref(&named)?,
        GetOptions { at, consistency },
    )
    .await?;
    Ok(Reply::json(&call.client.reservation(&host).await?))
}

/// A new host.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewHost {
    /// An IPv4 or IPv6 address.
    #[schema(example = "10.0.0.7")]
    ip_address: String,
    #[schema(example = "nas.lan")]
    hostname: String,
    aliases: Option<Vec<String>>,
    tags: Option<Vec<String>>,
    comment: Option<String>,
    /// Only the nodes of this site publish it.
    site: Option<String>,
    /// The TTL of its DNS answers in seconds.
    ttl: Option<u32>,
    /// The leader deletes the host after this time. Not together with `site`.
    #[schema(minimum = 1)]
    expires_in_seconds: Option<u64>,
    /// DHCP servers give the address to the device with this MAC address. It needs the admin role.
    mac: Option<String>,
}

impl From<NewHost> for v1::AddHostRequest {
    fn from(
        NewHost {
            ip_address,
            hostname,
            aliases,
            tags,
            comment,
            site,
            ttl,
            expires_in_seconds,
            mac,
        }: NewHost,
    ) -> Self {
        Self {
            ip_address,
            hostname,
            aliases: aliases.unwrap_or_default(),
            tags: tags.unwrap_or_default(),
            comment,
            site: site.unwrap_or_default(),
            ttl,
            expires_in_seconds,
            mac: mac.unwrap_or_default(),
            ..Self::default()
        }
    }
}

/// Add a host
#[utoipa::path(post, path = "/hosts", tag = "hosts", params(EditOptions), request_body = NewHost,
    responses((status = 201, description = "As `host add`.", body = Changed)))]
pub(crate) async fn add_host(
    mut call: Call,
    Query(EditOptions { may_move, wait }): Query<EditOptions>,
    Json(new): Json<NewHost>,
) -> Result<Reply, ApiError> {
    call.client.permit_move(may_move);
    let added = call
        .change(v1::AddHostRequest::from(new), Hosts::add_host)
        .await?;
    let added = ChangedHost::new(added.entry, added.warnings)?;
    Ok(changed(call, Outcome::Added, added, wait).await?.created())
}

/// The fields to change. A list replaces the old one; `null` clears a list or a text, as `[]` and `""` do.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct HostPatch {
    ip_address: Option<String>,
    /// The short alias follows it, unless the request has `aliases`.
    hostname: Option<String>,
    #[serde(default, deserialize_with = "null_as_empty")]
    aliases: Option<Vec<String>>,
    #[serde(default, deserialize_with = "null_as_empty")]
    tags: Option<Vec<String>>,
    #[serde(default, deserialize_with = "null_as_empty")]
    comment: Option<String>,
    disabled: Option<bool>,
    #[serde(default, deserialize_with = "null_as_empty")]
    site: Option<String>,
    /// In seconds.
    #[serde(default, deserialize_with = "ttl_update")]
    #[schema(value_type = Option<u32>)]
    ttl: Option<v1::TtlUpdate>,
    /// The leader deletes the host so long after this change; `null` removes the end.
    #[serde(default, deserialize_with = "end_update")]
    #[schema(value_type = Option<u64>)]
    expires_in_seconds: Option<v1::EndUpdate>,
    /// It needs the admin role.
    #[serde(default, deserialize_with = "null_as_empty")]
    mac: Option<String>,
}

fn end_update<'a, D: serde::Deserializer<'a>>(from: D) -> Result<Option<v1::EndUpdate>, D::Error> {
    Option::deserialize(from).map(|in_seconds| Some(v1::EndUpdate { in_seconds }))
}

impl From<HostPatch> for v1::UpdateHostRequest {
    fn from(
        HostPatch {
            ip_address,
            hostname,
            aliases,
            tags,
            comment,
            disabled,
            site,
            ttl,
            expires_in_seconds: end,
            mac,
        }: HostPatch,
    ) -> Self {
        Self {
            ip_address,
            hostname,
            aliases: aliases.map(|values| v1::AliasesUpdate { values }),
            tags: tags.map(|values| v1::TagsUpdate { values }),
            comment,
            disabled,
            site,
            ttl,
            end,
            mac,
            ..Self::default()
        }
    }
}

/// Change a host
#[utoipa::path(patch, path = "/hosts/{host}", tag = "hosts", request_body = HostPatch,
    params(("host" = String, Path, description = "Its id, or a name that only it has."), EditOptions,
        ("If-Match" = Option<String>, Header, description = "Only if it has this version.")),
    responses((status = 200, description = "As `host update`.", body = Changed)))]
pub(crate) async fn update_host(
    mut call: Call,
    Path(named): Path,
    Query(EditOptions { may_move, wait }): Query<EditOptions>,
    Json(patch): Json<HostPatch>,
) -> Result<Reply, ApiError> {
    call.client.permit_move(may_move);
    let named = host_ref(&named)?;
    let expected = call.if_match::<Revision>()?;
    let before = match (expected, call.is_retry) {
        (None, false) => match find(&mut call, &named, GetOptions::default()).await {
            // An earlier attempt may have renamed it.
            Err(error) if matches!(error.failure.exit, Exit::NotFound | Exit::Usage) => None,
            found => Some(found?.version),
        },
        // Before a retry, the host may already have the change, so its version proves nothing.
        _ => expected,
    };
    let v1::DeleteHostRequest { id, name, .. } = (&named).into();
    let message = v1::UpdateHostRequest {
        id,
        name,
        expected_version: expected.map(|version| version.to_string()),
        ..patch.into()
    };
    let updated = call.change(message, Hosts::update_host).await?;
    let updated = ChangedHost::new(updated.entry, updated.warnings)?;
    let outcome = match before == Some(updated.host.version) {
        true => Outcome::Unchanged,
        false => Outcome::Updated,
    };
    changed(call, outcome, updated, wait).await
}

/// Delete a host
#[utoipa::path(delete, path = "/hosts/{host}", tag = "hosts",
    params(("host" = String, Path, description = "Its id, or a name that only it has."), EditOptions,
        ("If-Match" = Option<String>, Header, description = "Only if it has this version.")),
    responses((status = 200, description = "As `host delete`.", body = Deleted)))]
pub(crate) async fn delete_host(
    mut call: Call,
    Path(named): Path,
    Query(EditOptions { may_move, wait }): Query<EditOptions>,
) -> Result<Reply, ApiError> {
    call.client.permit_move(may_move);
    let message = v1::DeleteHostRequest {
        expected_version: call
            .if_match::<Revision>()?
            .map(|version| version.to_string()),
        ..(&host_ref(&named)?).into()
    };
    let deleted = call.change(message, Hosts::delete_host).await?;
    let report = Deleted {
        id: Some(deleted.id),
        named,
        deleted: true,
        warnings: deleted.warnings.into_iter().map(|it| it.message).collect(),
        done: Some(call.commit(call.request(wait)).await?),
    };
    Ok(call.reply(&report))
}

async fn changed(
    mut call: Call,
    outcome: Outcome,
    changed: ChangedHost,
    wait: Wait,
) -> Result<Reply, ApiError> {
    let report = changed.report(outcome, call.commit(call.request(wait)).await?);
    Ok(call.reply(&report).version(&report.host.version))
}

/// The host in an answer.
pub(crate) fn host(entry: Option<v1::HostEntry>) -> Result<Host, ApiError> {
    Ok(Host::try_from(required(entry)?)?)
}

/// A text that is both an id and a name counts as an id; with a final dot it is a name.
pub(crate) fn host_ref(text: &str) -> Result<HostRef, ApiError> {
    match text.parse() {
        Ok(id) => Ok(HostRef::Id(id)),
        Err(_) => parsed::<Hostname>("host", text).map(HostRef::Name),
    }
}

async fn find(
    call: &mut Call,
    named: &HostRef,
    GetOptions { at, consistency }: GetOptions,
) -> Result<Host, ApiError> {
    let name = match named {
        HostRef::Name(name) => name,
        HostRef::Id(id) => {
            let message = v1::GetHostRequest {
                id: id.to_string(),
                edit_token: None,
                consistency: consistency.to_wire(),
                at_revision: at,
            };
            let found = call.read(message, Hosts::get_host).await?;
            return host(found.entry);
        }
    };
    let view = View {
        consistency: consistency.into(),
        at: at.map(Revision::new),
    };
    let mut found = call.client.hosts_named(name, view).await?.value.into_iter();
    match (found.next(), found.next()) {
        (Some(host), None) => Ok(host),
        (Some(first), Some(second)) => {
            let message = format!(
                "several hosts are named {name}, such as {} and {}",
                first.id, second.id
            );
            Err(Failure::of(reasons::AMBIGUOUS, message).into())
        }
        (None, _) => {
            Err(Failure::of(reasons::NOT_FOUND, format!("no host is named {name}")).into())
        }
    }
}
