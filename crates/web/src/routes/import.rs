//! Imports a file.

use crate::call::Call;
use crate::error::ApiError;
use crate::extract::{Query, read_body};
use crate::reply::Reply;
use axum::body::Body;
use client::choices::Wait;
use client::choices::{Conflict, InvalidLines};
use client::{ImportFile, ImportRun, Listing, View};
use hosts::ConflictMode;
use hosts::limits::FILE_BYTES_MAX;
use hosts::memory::ImportRoom;
use importers::{
    Content, ContentError, FILE_COPIES, ImportFormat, LineCheck, Options, SheetOptions, Take,
};
use proto::Reason;
use reports::failure::{Failure, escaped};
use reports::import::{Imported, Imports, not_imported};
use serde::Deserialize;
use std::mem;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::spawn_blocking;
use tokio::time::timeout;
use tonic::Code;
use utoipa::IntoParams;

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct ImportOptions {
    /// The name of the file, for messages. Its suffix helps to recognise the format.
    name: Option<String>,
    /// The format, as for `import --from`; default: by the content.
    from: Option<String>,
    /// CSV: append this domain to each name without a dot.
    domain: Option<String>,
    /// CSV: the title, or the number from 1, of the column with the names.
    name_column: Option<String>,
    /// CSV: the title or number of the column with the IP addresses.
    ip_column: Option<String>,
    /// CSV: the title or number of the column with the MAC addresses.
    mac_column: Option<String>,
    #[serde(default)]
    #[param(inline)]
    conflict: Conflict,
    /// Also delete the hosts that are not in the file, and the records if its format can have some.
    #[serde(default)]
    exact: bool,
    /// Permit an exact import that deletes all hosts.
    #[serde(default)]
    delete_all: bool,
    #[serde(default)]
    #[param(inline)]
    invalid: InvalidLines,
    /// Return the result and the first 2,000 changed hosts, without changing anything.
    #[serde(default)]
    dry_run: bool,
    /// Move the followed names that it edits to the cluster.
    #[serde(default, rename = "move")]
    may_move: bool,
    #[serde(default)]
    #[param(inline)]
    wait: Wait,
}

/// How long an import waits for its turn.
const TURN_TIME: Duration = Duration::from_secs(30);

/// Time for the upload.
const UPLOAD_TIME: Duration = Duration::from_secs(300);

/// The most changed hosts that a dry run lists. Each needs about 1 KiB.
const CHANGES_MAX: usize = 2000;

/// Import a file as one change
///
/// The file has any format that `import` reads. Its hosts and its records are imported.
#[utoipa::path(post, path = "/import", tag = "hosts",
    params(ImportOptions, ("If-Match" = Option<String>, Header,
        description = "The revision of a dry run: only if no host has changed since.")),
    request_body(content = String, content_type = "application/octet-stream"),
    responses((status = 200, description = "As `import`.", body = Imported)))]
pub(crate) async fn import(
    mut call: Call,
    Query(options): Query<ImportOptions>,
    body: Body,
) -> Result<Reply, ApiError> {
    call.client.permit_move(options.may_move);
    let mode = match options.exact {
        true => ConflictMode::Exact,
        false => options.conflict.into(),
    };
    let turn = Arc::new(permit(&call.app.imports).await?);
    let mut content = read(&mut call, &options, mode, body, &turn).await?;
    let file = ImportFile {
        records: content.record_import(mode),
        bytes: mem::take(&mut content.bytes),
        format: content.format,
        mode: content.sent_mode(mode),
        skip_invalid: options.invalid == InvalidLines::Skip,
        delete_all: options.delete_all,
        unchanged_since: call.if_match()?,
    };
    let run = match options.dry_run {
        true => ImportRun::DryRun {
            changes_max: CHANGES_MAX,
        },
        false => ImportRun::Change(&call.key),
    };
    let answer = call.client.import_hosts(file, run, drop).await;
    let in_original = |failure: Failure| Failure {
        lines: failure.lines.in_original(&content),
        ..failure
    };
    let imported = answer.map_err(in_original)?.value;
    drop(turn);
    let at = match options.dry_run {
        true => Imports::DryRun {
            revision: call.revision()?,
            failover_warnings: call.client.take_warnings(),
        },
        false => Imports::Done(
            call.commit(call.request(options.wait).comparing(true))
                .await?,
        ),
    };
    let changes = imported.changes.filter(|_| options.dry_run);
    let report = Imported::new(imported.summary, changes, &content, at);
    let report = report.with_warnings(&(&content.warnings).into());
    Ok(call.reply(&report))
}

/// Receives the file, and converts it to a format that the nodes read.
async fn read(
    call: &mut Call,
    options: &ImportOptions,
    mode: ConflictMode,
    body: Body,
    turn: &Arc<OwnedSemaphorePermit>,
) -> Result<Content, ApiError> {
    let from = options
        .from
        .as_deref()
        .map(str::parse::<ImportFormat>)
        .transpose();
    let reading = Options {
        from: from.map_err(|cause| ApiError::invalid_field("from", cause))?,
        invalid: options.invalid.into(),
        take: Take::All,
        now: call.app.node.now(),
    };
    let domain = options
        .domain
        .as_deref()
        .map(SheetOptions::parse_domain)
        .transpose();
    let sheet = SheetOptions {
        domain: domain.map_err(|cause| ApiError::invalid_field("domain", cause))?,
        name_column: options.name_column.clone(),
        ip_column: options.ip_column.clone(),
        mac_column: options.mac_column.clone(),
    };
    let room = ImportRoom::beside(&call.app.node.state(), call.app.settings.memory);
    let bytes_max = room.file_bytes_max(FILE_COPIES).min(FILE_BYTES_MAX);
    let name = options.name.clone().unwrap_or_else(|| "the file".into());
    let shown = escaped(&name);
    let mut lines = LineCheck::default();
    let check = |chunk: &[u8]| {
        let checked = lines.add(chunk);
        checked.map_err(|error| ApiError::from(not_imported(&shown, &error)))
    };
    let file = match read_body(&call.headers, body, bytes_max, UPLOAD_TIME, check).await {
        Err(error) if error.has_reason(Reason::TooLarge) && bytes_max < FILE_BYTES_MAX => {
            return Err(no_room(call));
        }
        file => file?,
    };
    let job = move || Content::read_with(&name, file, reading, &sheet, room)?.for_mode(mode);
    let content = convert(call, &shown, turn, job).await?;
    if !content.needs_hosts(mode) && !content.needs_records(mode) {
        return Ok(content);
    }
    let mut existing = Vec::new();
    if content.needs_hosts(mode) {
        let rows = call.app.node.state().len() + content.summary.hosts;
        room.after_rows(rows).ok_or_else(|| no_room(call))?;
        existing = call.client.list_hosts(&Listing::default()).await?.value;
    }
    if content.needs_records(mode) {
        let records = call.client.list_records(None, None, View::default());
        existing.extend(records.await?.value);
    }
    convert(call, &shown, turn, move || content.beside(&existing, mode)).await
}

/// Runs `job` on another thread, which keeps the turn if the request is cancelled meanwhile.
async fn convert(
    call: &Call,
    name: &str,
    turn: &Arc<OwnedSemaphorePermit>,
    job: impl FnOnce() -> Result<Content, ContentError> + Send + 'static,
) -> Result<Content, ApiError> {
    let turn = (
        Arc::clone(turn),
        permit(&call.app.settings.node_imports).await?,
    );
    let (converted, _) = spawn_blocking(move || (job(), turn))
        .await
        .map_err(ApiError::internal)?;
    converted.map_err(|error| match &error {
        _ if error.is_no_room() => no_room(call),
        ContentError::Column { field, why } => {
            let failure = not_imported(name, &error).hint("give the title or number of the column");
            let parameter = format!("{}_column", field.as_str());
            ApiError::from(failure).at(&parameter, Some(why.clone()))
        }
        _ => not_imported(name, &error).into(),
    })
}

/// Waits for one of `permits`.
async fn permit(permits: &Arc<Semaphore>) -> Result<OwnedSemaphorePermit, ApiError> {
    let Ok(Ok(permit)) = timeout(TURN_TIME, Arc::clone(permits).acquire_owned()).await else {
        let message = "this node is busy with other imports; nothing was imported";
        return Err(Failure::answered(Code::Unavailable, Some(Reason::Busy), message).into());
    };
    Ok(permit)
}

/// This node lacks the memory to convert the file.
fn no_room(call: &Call) -> ApiError {
    let settings = &call.app.settings;
    let room = ImportRoom::beside(&call.app.node.state(), settings.memory);
    let message = room.refusal(&settings.node_name);
    let failure = Failure::answered(
        Code::ResourceExhausted,
        Some(Reason::NodeTooSmall),
        &message,
    );
    let hint =
        "`router-hosts import` needs less memory on the node: it converts the file on your machine";
    failure.hint(hint).into()
}
