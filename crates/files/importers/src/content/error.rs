//! The reasons for which a file is not imported.

use hosts::limits::TEXT_BYTES_MAX;
use hosts_formats::{ParseFault, Place};
use thiserror::Error;

use super::wording::invalid;
use super::{ImportFormat, Note, Notes};
use crate::sheet::SheetField;

/// Why a file is not imported.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum ContentError {
    /// It is a file of another program, and too large to be converted.
    #[error("it is larger than {TEXT_BYTES_MAX} bytes")]
    TooLarge,
    /// It is in the own format of a spreadsheet program.
    #[error("it is a spreadsheet: save it as CSV")]
    Spreadsheet,
    /// It is the configuration of Kea, and not its lease file.
    #[error("it is the configuration of Kea, whose reservations cannot be read")]
    KeaConfiguration,
    /// It is the configuration of ISC dhcpd, and not its lease file.
    #[error("it is the configuration of ISC dhcpd, whose reservations cannot be read")]
    DhcpdConfiguration,
    /// The import is exact, and the file says that it is a part of a longer list.
    #[error(
        "it is one page of a list, and an exact import would delete the names of the other pages"
    )]
    OnePage,
    /// The import is exact, and these statements of another program may hold names.
    #[error(
        "it has statements that may hold names and cannot be imported, and an exact import would delete those names"
    )]
    NotUnderstood(Notes),
    /// No format recognises it, and no line is one of a hosts file. The note is about one line.
    #[error("its format is unknown, and no line is that of a hosts file")]
    UnknownFormat(Note),
    /// The user must say which column of a CSV file has this field.
    #[error("{why}")]
    Column { field: SheetField, why: String },
    /// [`crate::SheetOptions`] were given for a file in this other format.
    #[error("a domain and columns can be chosen only for CSV, and it is read as {}", .0.words())]
    NotCsv(ImportFormat),
    /// It has invalid lines, or cannot be read at all.
    #[error("{why}")]
    Invalid {
        /// The cause, such as `2 lines are not valid`.
        why: String,
        lines: Notes,
        /// Whether it was read as a hosts file, and is JSON or CSV.
        is_other_format: bool,
    },
}

impl ContentError {
    /// The error for a fault that rejects the whole file.
    pub(crate) fn of_fault(place: Place, fault: &ParseFault) -> Self {
        invalid(fault.to_string(), Note::of_fault(place, fault).into())
    }

    /// Whether the file needs more memory than [`crate::Content::read_within`] was given.
    pub fn is_no_room(&self) -> bool {
        let is_cause = |note: &Note| note.reason == ParseFault::NoRoom.reason();
        matches!(self, Self::Invalid { lines, .. } if lines.shown.iter().any(is_cause))
    }

    /// Whether the listed faults concern single lines, so that the rest can be imported without them.
    pub fn can_be_skipped(&self) -> bool {
        let is_of_line = |note: &Note| REASONS_OF_LINES.contains(&note.reason.as_str());
        matches!(self, Self::Invalid { lines, .. } if lines.total > 0 && lines.shown.iter().all(is_of_line))
    }
}

/// The reason codes after which a reader continues with the next line or record.
const REASONS_OF_LINES: &[&str] = &[
    "CNAME_CONFLICT",
    "FIELDS",
    "INVALID_ADDRESS",
    "INVALID_HOSTNAME",
    "INVALID_MAC",
    "INVALID_POLICY",
    "INVALID_RECORD",
    "INVALID_TEXT",
    "INVALID_TIME",
    "MISSING",
    "NOT_A_BOOL",
    "NO_ADDRESS",
    "NO_NAME",
    "TOO_MANY",
];
