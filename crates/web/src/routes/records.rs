//! DNS records that a hosts file cannot express.

use super::edits::EditsOptions;
use super::hosts::host;
use crate::call::Call;
use crate::error::ApiError;
use crate::extract::{EditOptions, Json, Path, Query, null_as_empty, ttl_update};
use crate::reply::Reply;
use client::ChangedHost;
use client::choices::{Consistency, Wait};
use client::services::{Hosts, Records};
use futures::StreamExt as _;
use hosts::Revision;
use proto::{records as pb, v1};
use reports::change::Deleted;
use reports::failure::{Failure, reasons};
use reports::record::{RecordAdded, RecordView};
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct RecordOptions {
    /// Only the records of this name and of the names below it.
    #[serde(default)]
    name: String,
    /// Only the records of this type.
    #[serde(default, rename = "type")]
    kind: String,
    /// The state after this revision.
    at: Option<u64>,
    #[serde(default)]
    #[param(inline)]
    consistency: Consistency,
}

/// List records
#[utoipa::path(get, path = "/records", tag = "records", params(RecordOptions),
    responses((status = 200, description = "As `record list`.", body = Vec<RecordView>)))]
pub(crate) async fn list_records(
    mut call: Call,
    Query(options): Query<RecordOptions>,
) -> Result<Reply, ApiError> {
    let message = pb::ListRecordsRequest {
        name: options.name,
        r#type: options.kind,
        consistency: options.consistency.to_wire(),
        at_revision: options.at,
        ..Default::default()
    };
    let records = call.read(message, Records::list_records).await?;
    Ok(Reply::array(records.map(|one| Ok(RecordView::from(&host(one?.entry)?)))).at(&call))
}

/// A new record. A and AAAA of a name without a wildcard become a host.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewRecord {
    /// It may begin with `*.`.
    #[schema(example = "files.lan")]
    name: String,
    #[serde(rename = "type")]
    #[schema(example = "CNAME")]
    kind: String,
    /// As in a zone file.
    #[schema(example = "nas.lan")]
    data: String,
    /// In seconds.
    ttl: Option<u32>,
    tags: Option<Vec<String>>,
    comment: Option<String>,
}

/// The result of the dry run of an addition.
#[derive(Serialize, ToSchema)]
struct TriedRecord {
    /// Always true.
    dry_run: bool,
    /// Why the change may not be what was meant.
    warnings: Vec<String>,
}

/// Add a record
#[utoipa::path(post, path = "/records", tag = "records", params(EditsOptions), request_body = NewRecord,
    responses((status = 201, description = "As `record add`.", body = RecordAdded),
        (status = 200, description = "After a dry run.", body = TriedRecord)))]
pub(crate) async fn add_record(
    mut call: Call,
    Query(EditsOptions {
        dry_run,
        may_move,
        wait,
    }): Query<EditsOptions>,
    Json(NewRecord {
        name,
        kind,
        data,
        ttl,
        tags,
        comment,
    }): Json<NewRecord>,
) -> Result<Reply, ApiError> {
    call.client.permit_move(may_move);
    let record = v1::NewRecord {
        name,
        r#type: kind,
        data,
        ttl,
        comment,
        tags: tags.unwrap_or_default(),
        disabled: false,
    };
    if dry_run {
        let edit = Some(v1::host_edit::Edit::AddRecord(record));
        let edits = vec![v1::HostEdit { edit }];
        call.read(v1::EditHostsRequest { edits, dry_run }, Hosts::edit_hosts)
            .await?;
        let warnings = call.client.take_all_warnings();
        return Ok(call.reply(&TriedRecord { dry_run, warnings }));
    }
    let message = pb::AddRecordRequest {
        record: Some(record),
        edit_token: None,
    };
    let added = call.change(message, Records::add_record).await?;
    let added = ChangedHost::new(added.entry, added.warnings)?;
    Ok(changed(call, added, wait).await?.created())
}

/// The fields to change; `null` clears one. Name and type stay.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct RecordPatch {
    /// As in a zone file.
    data: Option<String>,
    /// In seconds.
    #[serde(default, deserialize_with = "ttl_update")]
    #[schema(value_type = Option<u32>)]
    ttl: Option<v1::TtlUpdate>,
    #[serde(default, deserialize_with = "null_as_empty")]
    tags: Option<Vec<String>>,
    #[serde(default, deserialize_with = "null_as_empty")]
    comment: Option<String>,
    disabled: Option<bool>,
}

/// Change a record
#[utoipa::path(patch, path = "/records/{id}", tag = "records", request_body = RecordPatch,
    params(("id" = String, Path), EditOptions,
        ("If-Match" = Option<String>, Header, description = "Only if it has this version.")),
    responses((status = 200, description = "The record after the change.", body = RecordAdded)))]
pub(crate) async fn update_record(
    mut call: Call,
    Path(id): Path,
    Query(EditOptions { may_move, wait }): Query<EditOptions>,
    Json(RecordPatch {
        data,
        ttl,
        tags,
        comment,
        disabled,
    }): Json<RecordPatch>,
) -> Result<Reply, ApiError> {
    call.client.permit_move(may_move);
    let (name, kind) = match data {
        Some(_) => name_and_type(&mut call, &id).await?,
        None => Default::default(),
    };
    let message = pb::UpdateRecordRequest {
        id,
        data,
        name,
        r#type: kind,
        ttl,
        tags: tags.map(|values| v1::TagsUpdate { values }),
        comment,
        disabled,
        expected_version: call
            .if_match::<Revision>()?
            .map(|version| version.to_string()),
        edit_token: None,
    };
    let updated = call.change(message, Records::update_record).await?;
    let updated = ChangedHost::new(updated.entry, updated.warnings)?;
    changed(call, updated, wait).await
}

async fn changed(mut call: Call, changed: ChangedHost, wait: Wait) -> Result<Reply, ApiError> {
    let done = call.commit(call.request(wait).comparing(changed.host.is_record()));
    let report = RecordAdded::new(&changed.host, done.await?, changed.warnings);
    Ok(call.reply(&report).version(&report.record.version))
}

/// The name and type of a record, which new data must fit.
pub(super) async fn name_and_type(call: &mut Call, id: &str) -> Result<(String, String), ApiError> {
    let message = pb::ListRecordsRequest {
        id: id.to_owned(),
        ..Default::default()
    };
    let mut found = call.read(message, Records::list_records).await?;
    let missing = || {
        Failure::of(
            reasons::RECORD_NOT_FOUND,
            format!("there is no record {id}"),
        )
    };
    let record = host(found.message().await?.ok_or_else(missing)?.entry)?;
    Ok((record.name().to_string(), record.data.kind().to_string()))
}

/// Delete a record
#[utoipa::path(delete, path = "/records/{id}", tag = "records",
    params(("id" = String, Path), EditOptions,
        ("If-Match" = Option<String>, Header, description = "Only if it has this version.")),
    responses((status = 200, description = "As for a host.", body = Deleted)))]
pub(crate) async fn delete_record(
    mut call: Call,
    Path(id): Path,
    Query(EditOptions { may_move, wait }): Query<EditOptions>,
) -> Result<Reply, ApiError> {
    call.client.permit_move(may_move);
    let message = pb::DeleteRecordsRequest {
        id: id.clone(),
        expected_version: call
            .if_match::<Revision>()?
            .map(|version| version.to_string()),
        ..Default::default()
    };
    call.change(message, Records::delete_records).await?;
    let report = Deleted {
        id: Some(id.clone()),
        named: id,
        deleted: true,
        warnings: Vec::new(),
        done: Some(call.commit(call.request(wait).comparing(true)).await?),
    };
    Ok(call.reply(&report))
}
