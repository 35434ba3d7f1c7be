//! Failover names, and the answer of each node for a name.

use crate::call::{Call, checked};
use crate::error::ApiError;
use crate::extract::{EditOptions, Json, NoOptions, Path, Query, ReadOptions, parsed, text_of};
use crate::reply::Reply;
use client::choices::Wait;
use client::services::Failover;
use hosts::failover::{ExpectedList, FailoverCommand, Machine, ProbeOptions};
use proto::{failover as pb, v1};
use reports::failover::{Explanation, FailoverChanged, FailoverPreview, Names};
use serde::Deserialize;
use utoipa::{IntoParams, ToSchema};

/// Show the answer of each node for a name, and why
///
/// Each node also asks its resolver. The name is that of a host, record, lease or container, a wildcard, or a name below one.
#[utoipa::path(get, path = "/explain/{name}", tag = "hosts", params(("name" = String, Path), ReadOptions),
    responses((status = 200, description = "As `explain`.", body = Explanation)))]
pub(crate) async fn explain(
    mut call: Call,
    Path(name): Path,
    Query(options): Query<ReadOptions>,
) -> Result<Reply, ApiError> {
    let (name, consistency) = (parsed("name", &name)?, options.consistency.into());
    let explained = call.client.explain(&name, consistency).await?;
    Ok(call.reply(&explained))
}

/// List the failover names
#[utoipa::path(get, path = "/failover", tag = "failover", params(ReadOptions),
    responses((status = 200, description = "As `failover show`.", body = Names)))]
pub(crate) async fn list_failover(
    mut call: Call,
    Query(options): Query<ReadOptions>,
) -> Result<Reply, ApiError> {
    let names = call
        .client
        .show_failover(None, options.consistency.into())
        .await?;
    Ok(call.reply(&names))
}

/// Get a failover name
#[utoipa::path(get, path = "/failover/{name}", tag = "failover", params(("name" = String, Path), ReadOptions),
    responses((status = 200, description = "As `failover show NAME`.", body = Names)))]
pub(crate) async fn get_failover(
    mut call: Call,
    Path(name): Path,
    Query(options): Query<ReadOptions>,
) -> Result<Reply, ApiError> {
    let (name, consistency) = (parsed("name", &name)?, options.consistency.into());
    let names = call.client.show_failover(Some(&name), consistency).await?;
    Ok(call.reply(&names))
}

/// The addresses of a name, their order and their check.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct FailoverSettings {
    /// Groups of addresses, the preferred one first. The healthy addresses of a group are answered together.
    addresses: Vec<Vec<String>>,
    /// `tcp:PORT`, `http:PORT/path` or `https:PORT/path`. A new target needs the admin role.
    check: Option<String>,
    /// The time between two probes; default: 1,000.
    interval_ms: Option<u32>,
    /// The time for one probe; default: the interval.
    timeout_ms: Option<u32>,
    /// The HTTP statuses that pass, such as `200-299,401`. Absent: as before; empty: 200 to 399.
    status: Option<String>,
    /// A text that the first 16 KiB of the body, or of the reply to a TCP check, must have. Absent: as before; empty: none.
    contains: Option<String>,
    /// A text that a TCP check sends, with escapes such as `\r\n`. It needs `contains`, and is kept only together with that.
    send: Option<String>,
    /// The `Host` and the TLS server name. Absent: as before; empty: the name.
    host: Option<String>,
    /// How long probes must fail; up to 600,000. Absent: as before; 0: two probes.
    down_after_ms: Option<u32>,
    #[serde(default)]
    mode: FailoverMode,
    /// Only the nodes of this site publish these addresses.
    site: Option<String>,
}

/// Whether the name returns to a preferred address that has recovered, stays, or follows the elected instance. An
/// autonomous name returns. A node without quorum moves an autonomous or an elected name alone.
#[derive(Deserialize, ToSchema, Copy, Clone, Default)]
#[serde(rename_all = "lowercase")]
enum FailoverMode {
    #[default]
    Failback,
    Stay,
    Elected,
    Autonomous,
}

/// Set the addresses of a failover name
#[utoipa::path(put, path = "/failover/{name}", tag = "failover", request_body = FailoverSettings,
    params(("name" = String, Path), EditOptions,
        ("If-Match" = Option<String>, Header, description = "Only if the list of this site has this version."),
        ("If-None-Match" = Option<String>, Header, description = "`*`: only if the name has no list for this site.")),
    responses((status = 200, description = "As `failover set`.", body = FailoverChanged)))]
pub(crate) async fn set_failover(
    mut call: Call,
    Path(name): Path,
    Query(EditOptions { may_move, wait }): Query<EditOptions>,
    Json(settings): Json<FailoverSettings>,
) -> Result<Reply, ApiError> {
    call.client.permit_move(may_move);
    let expected = expected_list(&call)?;
    change(call, checked(set_request(name, settings)?)?, expected, wait).await
}

/// The condition in `If-Match` or `If-None-Match`.
fn expected_list(call: &Call) -> Result<Option<ExpectedList>, ApiError> {
    let version = call.if_match()?.map(ExpectedList::Version);
    match text_of(&call.headers, "if-none-match").as_deref() {
        None => Ok(version),
        Some("*") if version.is_none() => Ok(Some(ExpectedList::Absent)),
        Some(_) => Err(ApiError::invalid_field(
            "If-None-Match",
            "it can only be `*`, and not together with If-Match",
        )),
    }
}

/// Show what the lists of other sites would lose by these settings
///
/// Nothing is changed.
#[utoipa::path(post, path = "/failover/{name}/preview", tag = "failover", params(("name" = String, Path)),
    request_body = FailoverSettings,
    responses((status = 200, description = "What `failover set` shows before it asks.", body = FailoverPreview)))]
pub(crate) async fn preview_failover(
    mut call: Call,
    Path(name): Path,
    _: Query<NoOptions>,
    Json(settings): Json<FailoverSettings>,
) -> Result<Reply, ApiError> {
    let message = set_request(name, settings)?;
    checked::<FailoverCommand>(message.clone())?;
    // The losses are the same, and nothing moves.
    call.client.permit_move(true);
    let preview = call.read(message, Failover::preview_failover).await?;
    Ok(call.reply(&FailoverPreview::from(preview)))
}

fn set_request(
    name: String,
    settings: FailoverSettings,
) -> Result<pb::SetFailoverRequest, ApiError> {
    let FailoverSettings {
        addresses,
        check,
        interval_ms,
        timeout_ms,
        status,
        contains,
        send,
        host,
        down_after_ms,
        mode,
        site,
    } = settings;
    let has_text = [&status, &contains, &host, &send]
        .into_iter()
        .any(Option::is_some);
    if check.is_none() && (has_text || down_after_ms.is_some()) {
        let message = "status, send, contains, host and down_after_ms need one";
        return Err(ApiError::invalid_field("check", message));
    }
    // Each text alone, so that a form can show the error at its field.
    for (place, field, text) in [
        (0, "status", &status),
        (1, "contains", &contains),
        (2, "host", &host),
        (3, "send", &send),
    ] {
        let texts =
            std::array::from_fn(|at| text.as_deref().filter(|_| at == place).unwrap_or_default());
        ProbeOptions::parse(texts).map_err(|fault| ApiError::invalid_field(field, fault))?;
    }
    if check.is_none() && interval_ms.or(timeout_ms).is_some() {
        return Err(ApiError::invalid_field(
            "check",
            "interval_ms and timeout_ms need one",
        ));
    }
    let mode = match mode {
        FailoverMode::Failback => v1::failover::Mode::Failback,
        FailoverMode::Stay => v1::failover::Mode::Stay,
        FailoverMode::Elected => v1::failover::Mode::Elected,
        FailoverMode::Autonomous => v1::failover::Mode::Autonomous,
    };
    Ok(pb::SetFailoverRequest {
        name,
        site: site.unwrap_or_default(),
        pools: addresses
            .into_iter()
            .map(|addresses| pb::Pool { addresses })
            .collect(),
        check: check.map(|probe| v1::Check {
            probe,
            interval_ms: interval_ms.unwrap_or(0),
            timeout_ms: timeout_ms.unwrap_or(0),
            status,
            contains,
            send,
            host,
            down_after_ms,
        }),
        mode: mode.into(),
    })
}

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct DeleteOptions {
    /// Only the hosts of this site.
    #[serde(default)]
    site: String,
    #[serde(default)]
    #[param(inline)]
    wait: Wait,
}

/// End the failover of a name, and keep its present answer
#[utoipa::path(delete, path = "/failover/{name}", tag = "failover", params(("name" = String, Path), DeleteOptions,
        ("If-Match" = Option<String>, Header, description = "Only if the list of this site has this version.")),
    responses((status = 200, description = "As `failover delete`.", body = FailoverChanged)))]
pub(crate) async fn delete_failover(
    call: Call,
    Path(name): Path,
    Query(DeleteOptions { site, wait }): Query<DeleteOptions>,
) -> Result<Reply, ApiError> {
    let message = pb::DeleteFailoverRequest { name, site };
    let expected = call.if_match()?.map(ExpectedList::Version);
    change(call, checked(message)?, expected, wait).await
}

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct ReturnOptions {
    /// Only the list of this site; empty: the list without a site. Default: all lists.
    site: Option<String>,
    #[serde(default)]
    #[param(inline)]
    wait: Wait,
}

/// Move a name back to its first healthy address
#[utoipa::path(post, path = "/failover/{name}/return", tag = "failover", params(("name" = String, Path), ReturnOptions),
    responses((status = 200, description = "As `failover return`.", body = FailoverChanged)))]
pub(crate) async fn return_failover(
    call: Call,
    Path(name): Path,
    Query(ReturnOptions { site, wait }): Query<ReturnOptions>,
) -> Result<Reply, ApiError> {
    let command = match site {
        Some(site) => checked(pb::ReturnFailoverListRequest { name, site })?,
        None => checked(pb::ReturnFailoverRequest { name })?,
    };
    change(call, command, None, wait).await
}

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct DrainOptions {
    /// Only this failover name. Default: all names of the addresses.
    name: Option<String>,
    #[serde(default)]
    #[param(inline)]
    wait: Wait,
}

/// Take addresses out of their failover names
#[utoipa::path(post, path = "/addresses/{address}/drain", tag = "failover", params(("address" = String, Path, description = "Addresses or host names, with commas between them."), DrainOptions),
    responses((status = 200, description = "As `failover drain`.", body = FailoverChanged)))]
pub(crate) async fn drain_address(
    call: Call,
    Path(address): Path,
    Query(DrainOptions { name, wait }): Query<DrainOptions>,
) -> Result<Reply, ApiError> {
    let only = name.map(|name| parsed("name", &name)).transpose()?;
    let command = FailoverCommand::drain(machines(&address)?).limited_to(only);
    change(call, command, None, wait).await
}

/// Use drained addresses again
#[utoipa::path(post, path = "/addresses/{address}/resume", tag = "failover", params(("address" = String, Path, description = "Addresses or host names, with commas between them."), DrainOptions),
    responses((status = 200, description = "As `failover resume`.", body = FailoverChanged)))]
pub(crate) async fn resume_address(
    call: Call,
    Path(address): Path,
    Query(DrainOptions { name, wait }): Query<DrainOptions>,
) -> Result<Reply, ApiError> {
    let only = name.map(|name| parsed("name", &name)).transpose()?;
    let command = FailoverCommand::resume(machines(&address)?).limited_to(only);
    change(call, command, None, wait).await
}

fn machines(list: &str) -> Result<Vec<Machine>, ApiError> {
    let machines = list.split(',').map(str::to_owned).collect();
    checked(pb::MachinesRequest { machines })
}

async fn change(
    mut call: Call,
    command: FailoverCommand,
    expected: Option<ExpectedList>,
    wait: Wait,
) -> Result<Reply, ApiError> {
    let request = call.request(wait);
    let changed = call
        .client
        .change_failover(command, expected, &request)
        .await?;
    Ok(call.reply(&changed.report))
}
