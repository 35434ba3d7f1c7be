//! Requests for many edits as one change.

use super::host::host_id;
use super::record::data_patch;
use super::{InvalidMessage, timestamp_to_wire};
use crate::v1::{self, host_edit::Edit};
use hosts::{Host, HostEdit, HostFields, HostId, HostPatch, HostRef, Revision, Timestamp};
use prost::Message as _;
use prost::bytes::Bytes;
use std::collections::BTreeSet;
use thiserror::Error;

/// The most edits in one request.
const EDITS_MAX: usize = 1000;

/// Why a list of edits is invalid.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum InvalidEdits {
    /// There are too many.
    #[error("edits are too many: at most {EDITS_MAX} are possible")]
    TooMany,
    /// A field of the edit with this index is invalid.
    #[error("edits[{0}] is not valid")]
    Field(usize, #[source] InvalidMessage),
    /// The edit with this index is empty, has an edit token, or has a name instead of an id.
    #[error(
        "edits[{0}] is not valid: it must be an addition, or an update or deletion by id, outside of an edit session"
    )]
    Unsupported(usize),
    /// The edit with this index has the id of an earlier one.
    #[error("edits[{0}] is not valid: an earlier edit has the same id")]
    Repeated(usize),
}

/// Parses the edits of a request.
///
/// # Errors
/// [`InvalidEdits`] names the first invalid one.
pub fn edits_from_wire(edits: Vec<v1::HostEdit>) -> Result<Vec<HostEdit>, InvalidEdits> {
    if edits.len() > EDITS_MAX {
        return Err(InvalidEdits::TooMany);
    }
    let mut ids = BTreeSet::new();
    let parse = |(index, v1::HostEdit { edit })| {
        let invalid = |cause| InvalidEdits::Field(index, cause);
        let mut id = |host| match host {
            HostRef::Id(id) if ids.insert(id) => Ok(id),
            HostRef::Id(_) => Err(InvalidEdits::Repeated(index)),
            HostRef::Name(_) => Err(InvalidEdits::Unsupported(index)),
        };
        Ok(match edit {
            Some(Edit::Add(add)) if add.edit_token.is_none() => {
                match add.try_into().map_err(invalid)? {
                    (host, None) => HostEdit::Add(host),
                    (host, Some(lifetime)) => HostEdit::AddExpiring { host, lifetime },
                }
            }
            Some(Edit::AddRecord(record)) => HostEdit::Add(record.try_into().map_err(invalid)?),
            Some(Edit::UpdateRecord(v1::RecordDataUpdate {
                update: Some(update),
                name,
                r#type,
                data,
            })) if update.edit_token.is_none() => {
                let (host, patch, expected): (_, HostPatch, _) =
                    update.try_into().map_err(invalid)?;
                let new = data_patch(&name, &r#type, &data).map_err(invalid)?;
                HostEdit::Update {
                    id: id(host)?,
                    patch: HostPatch {
                        record: new.record,
                        hostname: patch.hostname.or(new.hostname),
                        ..patch
                    },
                    expected,
                }
            }
            Some(Edit::Update(update)) if update.edit_token.is_none() => {
                let (host, patch, expected) = update.try_into().map_err(invalid)?;
                HostEdit::Update {
                    id: id(host)?,
                    patch,
                    expected,
                }
            }
            Some(Edit::Delete(delete)) if delete.edit_token.is_none() => {
                let (host, expected) = delete.try_into().map_err(invalid)?;
                HostEdit::Delete {
                    id: id(host)?,
                    expected,
                }
            }
            _ => return Err(InvalidEdits::Unsupported(index)),
        })
    };
    edits.into_iter().enumerate().map(parse).collect()
}

/// The edits of a plan that have arrived so far.
#[derive(Debug, Default)]
pub struct PlanEdits {
    edits: Vec<HostEdit>,
    ids: BTreeSet<HostId>,
}

impl PlanEdits {
    /// Parses the next edit, and returns it.
    pub fn add(
        &mut self,
        v1::PlanEdit { id, row }: v1::PlanEdit,
    ) -> Result<&HostEdit, InvalidEdits> {
        let index = self.edits.len();
        let invalid = |cause| InvalidEdits::Field(index, cause);
        let id = (!id.is_empty()).then(|| host_id(&id));
        let id = id.transpose().map_err(invalid)?;
        if id.is_some_and(|id| !self.ids.insert(id)) {
            return Err(InvalidEdits::Repeated(index));
        }
        let fields = row.map(fields_from_wire).transpose().map_err(invalid)?;
        self.edits.push(match (id, fields) {
            (None, Some(fields)) => HostEdit::Add(fields),
            (Some(id), Some(fields)) => HostEdit::Replace { id, fields },
            (Some(id), None) => HostEdit::Delete { id, expected: None },
            (None, None) => return Err(InvalidEdits::Unsupported(index)),
        });
        Ok(self.edits.last().expect("an edit was just added"))
    }

    /// The edits, in their order.
    pub fn into_edits(self) -> Vec<HostEdit> {
        self.edits
    }
}

/// The parts of a plan that was made at `revision`. An edit has the id of an existing row, new fields, or both.
pub fn plan_to_wire<'a>(
    edits: impl Iterator<Item = (Option<HostId>, Option<&'a HostFields>)>,
    revision: Revision,
) -> Vec<v1::ApplyPlanRequest> {
    let mut parts = Vec::new();
    let mut part = v1::ApplyPlanRequest::default();
    let mut bytes = 0;
    for (id, fields) in edits {
        let edit = v1::PlanEdit {
            id: id.map(|id| id.to_string()).unwrap_or_default(),
            row: fields.map(fields_to_wire),
        };
        bytes += edit.encoded_len();
        part.edits.push(edit);
        if bytes > PART_BYTES {
            parts.push(std::mem::take(&mut part));
            bytes = 0;
        }
    }
    part.planned_at = Some(revision.get());
    parts.push(part);
    parts
}

/// The first `rows` that fit into one `CompareRequest`.
pub fn planned_rows_to_wire(rows: &[Host]) -> Vec<Bytes> {
    let mut encoded = Vec::new();
    let mut bytes = 0;
    for row in rows {
        let entry = v1::HostEntry::from(row).encode_to_vec();
        bytes += entry.len();
        if bytes > PLANNED_BYTES_MAX {
            break;
        }
        encoded.push(entry.into());
    }
    encoded
}

/// Parses one of the `planned_rows` of a `CompareRequest`; `None` if it is no valid host or record.
pub fn planned_row_from_wire(bytes: &[u8]) -> Option<Host> {
    Host::try_from(v1::HostEntry::decode(bytes).ok()?).ok()
}

fn fields_to_wire(fields: &HostFields) -> v1::HostEntry {
    v1::HostEntry::from(&Host {
        id: HostId::from_u128(0),
        fields: fields.clone(),
        version: Revision::default(),
        created: Timestamp::default(),
        updated: Timestamp::default(),
    })
}

fn fields_from_wire(row: v1::HostEntry) -> Result<HostFields, InvalidMessage> {
    let host = Host::try_from(v1::HostEntry {
        id: HostId::from_u128(0).to_string(),
        version: Revision::new(1).to_string(),
        created_at: Some(timestamp_to_wire(Timestamp::default())),
        updated_at: Some(timestamp_to_wire(Timestamp::default())),
        ..row
    })?;
    Ok(host.fields)
}

/// The size at which a part of a plan ends. With one more row, it stays below the 128 KiB that a node accepts.
const PART_BYTES: usize = 32 * 1024;

/// With their tags and lengths, planned rows of this size stay below that limit, too.
const PLANNED_BYTES_MAX: usize = 96 * 1024;
