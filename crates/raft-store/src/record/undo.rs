//! The command that undoes a change, and its rejections.

use hosts::{RecordName, Revision, UndoRejection};

use super::wire::FieldError;

#[derive(Clone, Copy, PartialEq, prost::Message)]
pub(crate) struct UndoShape {
    #[prost(uint64, tag = "1")]
    pub(crate) revision: u64,
    #[prost(bool, tag = "2")]
    pub(crate) partial: bool,
}

/// A kind and a revision; of a conflict also its hosts.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct UndoRejectionShape {
    #[prost(uint32, tag = "1")]
    kind: u32,
    #[prost(uint64, tag = "2")]
    revision: u64,
    #[prost(string, repeated, tag = "3")]
    shown: Vec<String>,
    #[prost(uint32, tag = "4")]
    total: u32,
}

const NOT_FOUND: u32 = 1;
const NO_HOSTS: u32 = 2;
const VERDICT: u32 = 3;
const TOO_LARGE: u32 = 4;
const CONFLICT: u32 = 5;

pub(crate) fn undo_rejection_shape(rejection: &UndoRejection) -> UndoRejectionShape {
    let (kind, revision, shown, total): (_, _, &[RecordName], _) = match rejection {
        UndoRejection::NotFound(revision) => (NOT_FOUND, revision, &[], 0),
        UndoRejection::NoHosts(revision) => (NO_HOSTS, revision, &[], 0),
        UndoRejection::Verdict(revision) => (VERDICT, revision, &[], 0),
        UndoRejection::TooLarge(revision) => (TOO_LARGE, revision, &[], 0),
        UndoRejection::Conflict {
            revision,
            shown,
            total,
        } => (CONFLICT, revision, shown, *total),
    };
    UndoRejectionShape {
        kind,
        revision: revision.get(),
        shown: shown.iter().map(ToString::to_string).collect(),
        total,
    }
}

pub(crate) fn undo_rejection_from(
    UndoRejectionShape {
        kind,
        revision,
        shown,
        total,
    }: UndoRejectionShape,
) -> Result<UndoRejection, FieldError> {
    let revision = Revision::new(revision);
    let shown = shown.iter().map(|name| name.parse::<RecordName>());
    let shown = shown.collect::<Result<_, _>>();
    Ok(match kind {
        NOT_FOUND => UndoRejection::NotFound(revision),
        NO_HOSTS => UndoRejection::NoHosts(revision),
        VERDICT => UndoRejection::Verdict(revision),
        TOO_LARGE => UndoRejection::TooLarge(revision),
        CONFLICT => UndoRejection::Conflict {
            revision,
            shown: shown.map_err(|cause| FieldError::new("shown", cause))?,
            total,
        },
        other => return Err(FieldError::new("kind", format!("{other} is not known"))),
    })
}
