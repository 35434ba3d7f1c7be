//! Many edits as one change.

use super::hosts::{HostPatch, NewHost};
use super::records::name_and_type;
use crate::call::{Call, required};
use crate::error::ApiError;
use crate::extract::{Json, Query, fields};
use crate::reply::Reply;
use client::choices::Wait;
use client::services::Hosts;
use hosts::{Difference, EditCounts};
use proto::v1::{self, host_edit};
use reports::record::ChangedRecords;
use reports::session::SessionFinished;
use reports::snapshot::Differences;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use utoipa::{IntoParams, ToSchema};

#[derive(Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct EditsOptions {
    /// Return the result without changing anything.
    #[serde(default)]
    pub(super) dry_run: bool,
    /// Move the followed names that it edits to the cluster.
    #[serde(default, rename = "move")]
    pub(super) may_move: bool,
    #[serde(default)]
    #[param(inline)]
    pub(super) wait: Wait,
}

/// At most 1,000 edits, each about another host or record.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Edits {
    edits: Vec<Edit>,
}

#[derive(Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
enum Edit {
    Add(NewHost),
    Update(Update),
    Delete(Selected),
}

/// A host or record.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct Selected {
    id: String,
    /// Only if it has this version.
    version: Option<String>,
}

/// `id`, optionally `version`, and the fields of `HostPatch` or `RecordPatch`.
#[derive(Deserialize, ToSchema)]
#[schema(value_type = Object)]
struct Update(Map<String, Value>);

/// The fields of an update that `HostPatch` lacks.
#[derive(Deserialize)]
struct UpdateHead {
    id: String,
    version: Option<String>,
    data: Option<String>,
}

impl Update {
    /// With `flatten`, serde would not refuse unknown fields.
    async fn into_wire(self, index: usize, call: &mut Call) -> Result<host_edit::Edit, ApiError> {
        let place = format!(" in edits[{index}]");
        let is_head =
            |(name, _): &(String, Value)| matches!(name.as_str(), "id" | "version" | "data");
        let (head, patch) = self.0.into_iter().partition(is_head);
        let UpdateHead { id, version, data } = fields(Value::Object(head), &place)?;
        let patch: HostPatch = fields(Value::Object(patch), &place)?;
        let update = v1::UpdateHostRequest {
            id,
            expected_version: version,
            ..patch.into()
        };
        let Some(data) = data else {
            return Ok(host_edit::Edit::Update(update));
        };
        let (name, kind) = name_and_type(call, &update.id).await?;
        Ok(host_edit::Edit::UpdateRecord(v1::RecordDataUpdate {
            update: Some(update),
            name,
            r#type: kind,
            data,
        }))
    }
}

impl Edit {
    async fn into_wire(self, index: usize, call: &mut Call) -> Result<v1::HostEdit, ApiError> {
        let edit = match self {
            Self::Add(host) => host_edit::Edit::Add(host.into()),
            Self::Update(update) => update.into_wire(index, call).await?,
            Self::Delete(Selected { id, version }) => {
                host_edit::Edit::Delete(v1::DeleteHostRequest {
                    id,
                    expected_version: version,
                    ..Default::default()
                })
            }
        };
        Ok(v1::HostEdit { edit: Some(edit) })
    }
}

/// The result of edits, or of their dry run.
#[derive(Serialize, ToSchema)]
#[serde(untagged)]
enum Edited {
    Done(SessionFinished),
    Tried(TriedEdits),
}

/// What edits would change.
#[derive(Serialize, ToSchema)]
struct TriedEdits {
    /// Always true.
    dry_run: bool,
    created: u32,
    updated: u32,
    deleted: u32,
    #[serde(skip_serializing_if = "Option::is_none")]
    records: Option<ChangedRecords>,
    /// The revision that the edits were tried on.
    revision: u64,
    differences: Differences,
    /// Why the change may not be what was meant.
    warnings: Vec<String>,
}

/// Add, change and delete hosts and records as one change
#[utoipa::path(post, path = "/edits", tag = "hosts", params(EditsOptions), request_body = Edits,
    responses((status = 200, description = "As `session finish`; after a dry run, the differences.", body = Edited)))]
pub(crate) async fn edit(
    mut call: Call,
    Query(EditsOptions {
        dry_run,
        may_move,
        wait,
    }): Query<EditsOptions>,
    Json(Edits { edits }): Json<Edits>,
) -> Result<Reply, ApiError> {
    call.client.permit_move(may_move);
    let mut message = v1::EditHostsRequest {
        edits: Vec::new(),
        dry_run,
    };
    for (index, edit) in edits.into_iter().enumerate() {
        message.edits.push(edit.into_wire(index, &mut call).await?);
    }
    let key = (!dry_run).then_some(&call.key);
    let edited = call.client.send(key, message, Hosts::edit_hosts).await?;
    let result = required(edited.result)?;
    let revision = result.revision;
    let counts = EditCounts::try_from(result)?;
    let differences: Result<Vec<_>, _> = edited
        .differences
        .into_iter()
        .map(Difference::try_from)
        .collect();
    let report = match dry_run {
        false => {
            let request = call.request(wait).comparing(counts.records.total() > 0);
            Edited::Done(SessionFinished::new(counts, call.commit(request).await?))
        }
        true => Edited::Tried(TriedEdits {
            dry_run,
            created: counts.created,
            updated: counts.updated,
            deleted: counts.deleted,
            records: ChangedRecords::of(counts.records),
            revision,
            differences: Differences::of(&differences?),
            warnings: call.client.take_all_warnings(),
        }),
    };
    Ok(call.reply(&report))
}
