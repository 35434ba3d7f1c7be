//! Downloads: the hosts as a file, and a backup.

use crate::call::{Call, required, revision};
use crate::error::ApiError;
use crate::extract::{Consistency, Query};
use crate::reply::Reply;
use axum::http::header::CONTENT_DISPOSITION;
use futures::StreamExt as _;
use proto::cluster::BackupRequest;
use proto::v1;
use serde::Deserialize;
use utoipa::{IntoParams, ToSchema};

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct ExportOptions {
    #[serde(default)]
    #[param(inline)]
    format: ExportFormat,
    /// The state after this revision.
    at: Option<u64>,
    #[serde(default)]
    #[param(inline)]
    consistency: Consistency,
}

/// The format of the file. Only JSON and CSV have all fields.
#[derive(Deserialize, ToSchema, Copy, Clone, Default)]
#[serde(rename_all = "lowercase")]
enum ExportFormat {
    #[default]
    Hosts,
    Json,
    Csv,
}

/// Export all hosts as a file
#[utoipa::path(get, path = "/export", tag = "hosts", params(ExportOptions),
    responses((status = 200, description = "As `host export`, as an attachment.",
        content((String = "text/plain"), (String = "text/csv"), (Vec<Object> = "application/json")))))]
pub(crate) async fn export(
    call: Call,
    Query(options): Query<ExportOptions>,
) -> Result<Reply, ApiError> {
    let (format, kind) = match options.format {
        ExportFormat::Hosts => ("hosts", "text/plain; charset=utf-8"),
        ExportFormat::Json => ("json", "application/json"),
        ExportFormat::Csv => ("csv", "text/csv; charset=utf-8"),
    };
    let message = v1::ExportHostsRequest {
        format: format.into(),
        edit_token: None,
        consistency: options.consistency.to_wire(),
        at_revision: options.at,
    };
    let (answer, chunks, _) = call.hosts().export_hosts(message).await?.into_parts();
    let attachment = format!(
        "attachment; filename=\"router-hosts-{}.{format}\"",
        revision(&answer)?
    );
    let chunks = chunks.map(|one| Ok(one?.chunk.into()));
    Ok(Reply::stream(kind, chunks.boxed())
        .at(&answer)
        .header(CONTENT_DISPOSITION, &attachment))
}

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct BackupOptions {
    #[serde(default)]
    #[param(inline)]
    consistency: Consistency,
}

/// Download a backup of the whole cluster
#[utoipa::path(get, path = "/backup", tag = "cluster", params(BackupOptions),
    responses((status = 200, description = "The file of `backup create`, as an attachment.",
        content((String = "application/octet-stream")))))]
pub(crate) async fn download_backup(
    call: Call,
    Query(options): Query<BackupOptions>,
) -> Result<Reply, ApiError> {
    let local = matches!(options.consistency, Consistency::Local);
    let answer = call.cluster().backup(BackupRequest { local }).await?;
    let (answer, mut messages, _) = answer.into_parts();
    let name = required(messages.message().await?)?.file_name;
    let chunks = messages.map(|one| Ok(one?.chunk.into()));
    Ok(Reply::stream("application/octet-stream", chunks.boxed())
        .at(&answer)
        .header(
            CONTENT_DISPOSITION,
            &format!("attachment; filename=\"{name}\""),
        ))
}
