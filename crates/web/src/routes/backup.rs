//! Downloads a backup.

use crate::call::{Call, required};
use crate::error::ApiError;
use crate::extract::{Consistency, Query};
use crate::reply::Reply;
use axum::http::header::CONTENT_DISPOSITION;
use futures::StreamExt as _;
use proto::cluster::BackupRequest;
use serde::Deserialize;
use utoipa::IntoParams;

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
