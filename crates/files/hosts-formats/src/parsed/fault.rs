//! Why a line or a record of a file cannot be read, with the reason codes.

use thiserror::Error;

use hosts::failover::InvalidPolicy;
use hosts::limits::{
    FILE_BYTES_MAX, FILE_COLUMNS_MAX, FILE_LINE_BYTES_MAX, FILE_RECORD_BYTES_MAX, IMPORT_ROWS_MAX,
};
use hosts::{Address, InvalidAddress, InvalidHostname, InvalidMac, InvalidText, TooMany};

/// Errors of a line or a record. Quoted input is shortened.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum ParseFault {
    /// The file is too large; nothing of it was parsed.
    #[error("the file is larger than {FILE_BYTES_MAX} bytes")]
    FileTooLarge,
    /// A line of a hosts file is too long.
    #[error("it is longer than {FILE_LINE_BYTES_MAX} bytes")]
    LineTooLong,
    /// A record of a JSON or CSV file is too long.
    #[error("the record that begins here is longer than {FILE_RECORD_BYTES_MAX} bytes")]
    RecordTooLong,
    /// It contains a NUL: it is no text, or UTF-16 without a byte order mark at its start.
    #[error("it has a NUL: if the file is a text, save all of it as UTF-8")]
    Nul,
    /// The address is invalid.
    #[error(transparent)]
    Address(#[from] InvalidAddress),
    /// A name is invalid.
    #[error(transparent)]
    Hostname(#[from] InvalidHostname),
    /// The MAC address is invalid.
    #[error(transparent)]
    Mac(#[from] InvalidMac),
    /// A line of an editor has a second MAC address.
    #[error("a host has only one MAC address")]
    SeveralMacs,
    /// A tag or comment is invalid.
    #[error(transparent)]
    Text(#[from] InvalidText),
    /// A part of a policy is invalid.
    #[error(transparent)]
    Policy(#[from] InvalidPolicy),
    /// The address has no name.
    #[error("{0} has no name")]
    NoName(Address),
    /// The host has too many names or tags.
    #[error(transparent)]
    TooMany(#[from] TooMany),
    /// A field of a JSON or CSV record is invalid.
    #[error("`{field}`: {fault}")]
    Field {
        field: &'static str,
        fault: Box<Self>,
    },
    /// A spreadsheet has changed an address.
    #[error(
        "`{input}` is a number, to which a spreadsheet has converted an IP address: format the column as text"
    )]
    AddressAsNumber { input: String },
    /// A required field is missing.
    #[error("`{field}` is missing")]
    Missing { field: &'static str },
    /// It is not the JSON of a host. After invalid JSON, the rest of the file was not parsed.
    #[error("it is not the JSON of a host: {words}")]
    Json {
        /// The message of the JSON parser, shortened.
        words: String,
    },
    /// The file of another program cannot be read at all, for example because it is encrypted.
    #[error("{why}")]
    OtherFormat { why: String },
    /// The first record of a CSV file is not a valid header; the rest of the file was not parsed.
    #[error(
        "the first record must name the columns, `ip_address` and `hostname` among them: {why}"
    )]
    Header { why: String },
    /// The record has too many fields.
    #[error("it has more than {FILE_COLUMNS_MAX} fields")]
    TooManyFields,
    /// The record and the header differ in their number of fields.
    #[error(
        "it has {found} fields, and the header has {expected}: texts that contain the separator must be in straight quotes (\")"
    )]
    Fields { found: usize, expected: usize },
    /// The file ends in a record without all fields.
    #[error("the file ends after {found} of {expected} fields: if it is complete, add a line end")]
    Incomplete { found: usize, expected: usize },
    /// A Boolean field has another word.
    #[error("`{field}` is `{input}`, and must be true or false (also yes, no, x, 1, 0 or empty)")]
    NotABool { field: &'static str, input: String },
    /// A field for a time has another text, which is shortened.
    #[error("`{0}` is not a time of RFC 3339 from 1970 on, such as 2036-01-31T18:00:00Z")]
    NotATime(String),
    /// A quoted field has no end, or only in a later record.
    #[error(
        "a quoted text in the record that begins here has no end: write each quote inside of it twice, and one after it"
    )]
    OpenQuote,
    /// The file has too many hosts; the rest was not parsed.
    #[error("the file has more than {IMPORT_ROWS_MAX} hosts, the maximum of one import")]
    TooManyRows,
    /// The node that reads the file has no memory for more; the rest was not parsed.
    #[error("the node has too little memory for the file")]
    NoRoom,
}

impl ParseFault {
    /// The reason code, stable across versions.
    pub fn reason(&self) -> &'static str {
        match self {
            Self::FileTooLarge => "FILE_TOO_LARGE",
            Self::LineTooLong | Self::RecordTooLong => "TOO_LONG",
            Self::NoRoom => "NODE_TOO_SMALL",
            Self::Nul => "NUL",
            Self::Address(_) => "INVALID_ADDRESS",
            Self::Hostname(_) => "INVALID_HOSTNAME",
            Self::Mac(_) | Self::SeveralMacs => "INVALID_MAC",
            Self::Text(_) => "INVALID_TEXT",
            Self::Policy(_) => "INVALID_POLICY",
            Self::NoName(_) => "NO_NAME",
            Self::TooMany(_) => "TOO_MANY",
            Self::Field { fault, .. } => fault.reason(),
            Self::AddressAsNumber { .. } => "INVALID_ADDRESS",
            Self::Missing { .. } => "MISSING",
            Self::Json { .. } => "INVALID_JSON",
            Self::OtherFormat { .. } => "INVALID_FILE",
            Self::Header { .. } => "INVALID_HEADER",
            Self::TooManyFields | Self::Fields { .. } | Self::Incomplete { .. } => "FIELDS",
            Self::NotABool { .. } => "NOT_A_BOOL",
            Self::NotATime(_) => "INVALID_TIME",
            Self::OpenQuote => "OPEN_QUOTE",
            Self::TooManyRows => "TOO_MANY_ROWS",
        }
    }
}
