//! Many edits as one change.

use super::hosts::{HostPatch, NewHost};
use crate::call::{Call, required, revision};
use crate::error::ApiError;
use crate::extract::{Json, Query, TryOptions};
use crate::reply::Reply;
use hosts::{Difference, EditCounts};
use proto::v1::{self, host_edit};
use reports::record::ChangedRecords;
use reports::session::SessionFinished;
use reports::snapshot::Differences;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value};
use utoipa::ToSchema;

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

/// `id`, optionally `version`, and the fields of `HostPatch`.
#[derive(ToSchema)]
#[schema(value_type = Object)]
struct Update(Box<v1::UpdateHostRequest>);

/// With `flatten`, serde would not refuse unknown fields.
impl<'a> Deserialize<'a> for Update {
    fn deserialize<D: Deserializer<'a>>(from: D) -> Result<Self, D::Error> {
        let fields = Map::<String, Value>::deserialize(from)?.into_iter();
        let (selected, patch) = fields.partition(|(name, _)| name == "id" || name == "version");
        let Selected { id, version } =
            Selected::deserialize(Value::Object(selected)).map_err(D::Error::custom)?;
        let patch = HostPatch::deserialize(Value::Object(patch)).map_err(D::Error::custom)?;
        Ok(Self(Box::new(v1::UpdateHostRequest {
            id,
            expected_version: version,
            ..patch.into()
        })))
    }
}

impl From<Edit> for v1::HostEdit {
    fn from(edit: Edit) -> Self {
        let edit = match edit {
            Edit::Add(host) => host_edit::Edit::Add(host.into()),
            Edit::Update(Update(update)) => host_edit::Edit::Update(*update),
            Edit::Delete(Selected { id, version }) => {
                host_edit::Edit::Delete(v1::DeleteHostRequest {
                    id,
                    expected_version: version,
                    ..Default::default()
                })
            }
        };
        Self { edit: Some(edit) }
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
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
}

/// Add, change and delete hosts and records as one change
#[utoipa::path(post, path = "/edits", tag = "hosts", params(TryOptions), request_body = Edits,
    responses((status = 200, description = "As `session finish`; after a dry run, the differences.", body = Edited)))]
pub(crate) async fn edit(
    call: Call,
    Query(TryOptions { dry_run, wait }): Query<TryOptions>,
    Json(Edits { edits }): Json<Edits>,
) -> Result<Reply, ApiError> {
    let edits = edits.into_iter().map(Into::into).collect();
    let message = v1::EditHostsRequest { edits, dry_run };
    let request = call.change_or_try(message, dry_run);
    // The number of edits bounds the answer.
    let mut hosts = call.hosts().max_decoding_message_size(usize::MAX);
    let (answer, edited, _) = hosts.edit_hosts(request).await?.into_parts();
    let counts = EditCounts::try_from(required(edited.result)?)?;
    let differences: Result<Vec<_>, _> = edited
        .differences
        .into_iter()
        .map(Difference::try_from)
        .collect();
    let report = match dry_run {
        false => Edited::Done(SessionFinished::new(
            counts,
            call.commit_comparing(&answer, wait, counts.records.total() > 0)
                .await?,
        )),
        true => Edited::Tried(TriedEdits {
            dry_run,
            created: counts.created,
            updated: counts.updated,
            deleted: counts.deleted,
            records: ChangedRecords::of(counts.records),
            revision: revision(&answer)?,
            differences: Differences::of(&differences?),
            warnings: proto::metadata::all_warnings(&answer),
        }),
    };
    Ok(Reply::json(&report).at(&answer))
}
