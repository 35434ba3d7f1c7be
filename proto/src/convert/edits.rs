//! Requests for many edits as one change.

use super::InvalidMessage;
use crate::v1::{self, host_edit::Edit};
use hosts::{HostEdit, HostRef};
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
                HostEdit::Add(add.try_into().map_err(invalid)?)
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
