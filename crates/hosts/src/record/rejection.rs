//! Why a record is invalid, or a change of records is rejected.

use thiserror::Error;

use super::{RecordName, RecordType};
use crate::host::HostId;
use crate::limits::{HOSTNAME_BYTES_MAX, RECORD_BYTES_MAX, RECORDS_MAX};
use crate::value::{Hostname, InvalidAddress, InvalidHostname};

/// Why a name, type and data are no record. Quoted input is shortened.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum InvalidRecord {
    /// Its name, or a name in its data, is invalid.
    #[error(transparent)]
    Name(#[from] InvalidHostname),
    /// Its name has a misplaced `*`.
    #[error("a wildcard is `*.` in front of a domain, such as `*.apps.lan`")]
    Wildcard,
    /// Its name is too long together with `*.`.
    #[error("the name is longer than {HOSTNAME_BYTES_MAX} bytes")]
    NameTooLong,
    /// The type is unknown or not supported.
    #[error(
        "`{input}` is not a supported record type: use one of {}",
        RecordType::all_names()
    )]
    Type { input: String },
    /// The address is invalid.
    #[error(transparent)]
    Address(#[from] InvalidAddress),
    /// The text does not have the form of its type.
    #[error("`{input}` is not data of the type {kind}: write {}", kind.form())]
    Text { kind: RecordType, input: String },
    /// The bytes do not have the form of their type.
    #[error("the bytes are not data of the type {kind}")]
    Bytes { kind: RecordType },
    /// The data is too long.
    #[error("the data is longer than {RECORD_BYTES_MAX} bytes")]
    TooLong,
    /// A CNAME points to itself.
    #[error("the CNAME {name} points to itself")]
    OwnTarget { name: Hostname },
}

/// Why the rules for records do not allow a change.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum RecordRejection {
    /// Another record has the same name, type and data.
    #[error("{name} already has this {kind} record ({existing})")]
    Duplicate {
        name: RecordName,
        kind: RecordType,
        existing: HostId,
    },
    /// A CNAME would share its name with a host, an alias or another record, even a disabled one.
    #[error(
        "{name} would have a CNAME and another record or host: a CNAME must be alone at its name"
    )]
    CnameNotAlone { name: RecordName },
    /// No record matches.
    #[error("{name} has no such {kind} record")]
    NotFound { name: RecordName, kind: RecordType },
    /// There is no record with this id.
    #[error("there is no record {id}")]
    UnknownId { id: HostId },
    /// There would be too many records.
    #[error("there would be more than {RECORDS_MAX} records")]
    TooMany,
    /// A record is used as a host, or a host as a record.
    #[error(
        "a record is no host: it has no aliases, policy or end, and its name and type do not change"
    )]
    HostField,
    /// A host or record would have a name that means each machine itself.
    #[error("{name} is reserved: on every machine, it means that machine itself")]
    Localhost { name: RecordName },
}

impl RecordRejection {
    /// The reason code, stable across versions.
    pub const fn reason(&self) -> &'static str {
        match self {
            Self::Duplicate { .. } => "DUPLICATE_RECORD",
            Self::CnameNotAlone { .. } => "CNAME_CONFLICT",
            Self::NotFound { .. } | Self::UnknownId { .. } => "RECORD_NOT_FOUND",
            Self::TooMany => "TOO_MANY_RECORDS",
            Self::HostField => "INVALID_RECORD",
            Self::Localhost { .. } => "LOCALHOST",
        }
    }
}
