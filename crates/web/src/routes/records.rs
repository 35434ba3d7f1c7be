//! DNS records that a hosts file cannot express.

use super::hosts::host;
use crate::call::Call;
use crate::error::ApiError;
use crate::extract::{ChangeOptions, Consistency, Json, Path, Query, null_as_empty, ttl_update};
use crate::reply::Reply;
use futures::StreamExt as _;
use proto::{records as pb, v1};
use reports::change::Deleted;
use reports::failure::{Failure, reasons};
use reports::record::{RecordAdded, RecordView};
use serde::Deserialize;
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
    call: Call,
    Query(options): Query<RecordOptions>,
) -> Result<Reply, ApiError> {
    let message = pb::ListRecordsRequest {
        name: options.name,
        r#type: options.kind,
        consistency: options.consistency.to_wire(),
        at_revision: options.at,
        ..Default::default()
    };
    let (answer, records, _) = call.records().list_records(message).await?.into_parts();
    Ok(Reply::array(records.map(|one| Ok(RecordView::from(&host(one?.entry)?)))).at(&answer))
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

/// Add a record
#[utoipa::path(post, path = "/records", tag = "records", params(ChangeOptions), request_body = NewRecord,
    responses((status = 201, description = "As `record add`.", body = RecordAdded)))]
pub(crate) async fn add_record(
    call: Call,
    Query(ChangeOptions { wait }): Query<ChangeOptions>,
    Json(NewRecord {
        name,
        kind,
        data,
        ttl,
        tags,
        comment,
    }): Json<NewRecord>,
) -> Result<Reply, ApiError> {
    let record = v1::NewRecord {
        name,
        r#type: kind,
        data,
        ttl,
        comment,
        tags: tags.unwrap_or_default(),
        disabled: false,
    };
    let request = call.change(pb::AddRecordRequest {
        record: Some(record),
        edit_token: None,
    });
    let (answer, added, _) = call.records().add_record(request).await?.into_parts();
    let record = host(added.entry)?;
    let done = call.commit_comparing(&answer, wait, record.is_record());
    let warnings = added.warnings.into_iter().map(|warning| warning.message);
    let report = RecordAdded::new(&record, done.await?, warnings.collect());
    Ok(Reply::json(&report)
        .at(&answer)
        .version(&report.record.version)
        .created())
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
    params(("id" = String, Path), ChangeOptions,
        ("If-Match" = Option<String>, Header, description = "Only if it has this version.")),
    responses((status = 200, description = "The record after the change.", body = RecordAdded)))]
pub(crate) async fn update_record(
    call: Call,
    Path(id): Path,
    Query(ChangeOptions { wait }): Query<ChangeOptions>,
    Json(RecordPatch {
        data,
        ttl,
        tags,
        comment,
        disabled,
    }): Json<RecordPatch>,
) -> Result<Reply, ApiError> {
    let (name, kind) = match data {
        Some(_) => name_and_type(&call, &id).await?,
        None => Default::default(),
    };
    let request = call.change(pb::UpdateRecordRequest {
        id,
        data,
        name,
        r#type: kind,
        ttl,
        tags: tags.map(|values| v1::TagsUpdate { values }),
        comment,
        disabled,
        expected_version: call.if_match()?.map(|version| version.to_string()),
        edit_token: None,
    });
    let (answer, updated, _) = call.records().update_record(request).await?.into_parts();
    let done = call.commit_comparing(&answer, wait, true).await?;
    let warnings = updated.warnings.into_iter().map(|warning| warning.message);
    let report = RecordAdded::new(&host(updated.entry)?, done, warnings.collect());
    Ok(Reply::json(&report)
        .at(&answer)
        .version(&report.record.version))
}

/// The name and type of a record, which new data must fit.
async fn name_and_type(call: &Call, id: &str) -> Result<(String, String), ApiError> {
    let message = pb::ListRecordsRequest {
        id: id.to_owned(),
        ..Default::default()
    };
    let mut found = call.records().list_records(message).await?.into_inner();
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
    params(("id" = String, Path), ChangeOptions,
        ("If-Match" = Option<String>, Header, description = "Only if it has this version.")),
    responses((status = 200, description = "As for a host.", body = Deleted)))]
pub(crate) async fn delete_record(
    call: Call,
    Path(id): Path,
    Query(ChangeOptions { wait }): Query<ChangeOptions>,
) -> Result<Reply, ApiError> {
    let request = call.change(pb::DeleteRecordsRequest {
        id: id.clone(),
        expected_version: call.if_match()?.map(|version| version.to_string()),
        ..Default::default()
    });
    let (answer, _, _) = call.records().delete_records(request).await?.into_parts();
    let report = Deleted {
        id: Some(id.clone()),
        named: id,
        deleted: true,
        warnings: Vec::new(),
        done: Some(call.commit_comparing(&answer, wait, true).await?),
    };
    Ok(Reply::json(&report).at(&answer))
}
