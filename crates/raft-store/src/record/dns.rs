//! DNS records: their data, commands, counts and rejections.
//!
//! An earlier version would skip these fields without an error, so whatever has one has the format [`RECORDS`].

use bytes::Bytes;
use hosts::{Data, Record, RecordCommand, RecordCounts, RecordName, RecordRejection, RecordType};

use super::host::PatchShape;
use super::stored::{Stored, load, within};
use super::wire::{FieldError, required};
use super::{FIRST, RECORDS};

message! {
    /// The data of a record.
    RecordShape {
        1 kind: uint32,
        2 wildcard: bool,
        3 rdata: bytes,
    }
}

impl Stored<RecordShape> for Record {
    fn store(&self) -> RecordShape {
        RecordShape {
            kind: self.kind().number().into(),
            wildcard: self.is_wildcard(),
            rdata: Bytes::copy_from_slice(self.rdata()),
        }
    }

    fn load(field: &'static str, wire: RecordShape) -> Result<Self, FieldError> {
        within(field, || {
            match Data::from_wire(kind_from(wire.kind)?, wire.wildcard, &wire.rdata) {
                Ok(Data::Record(record)) => Ok(record),
                Ok(Data::Address(_)) => {
                    Err(FieldError::new("record", "it is the address of a host"))
                }
                Err(cause) => Err(FieldError::new("record", cause)),
            }
        })
    }
}

fn kind_from(number: u32) -> Result<RecordType, FieldError> {
    let kind = u16::try_from(number).ok().and_then(RecordType::from_number);
    kind.ok_or_else(|| FieldError::unknown("kind", number, "record type"))
}

message! {
    /// Numbers of changed records.
    RecordCountsShape for RecordCounts {
        1 created: uint32,
        2 updated: uint32,
        3 deleted: uint32,
    }
}

/// The message is absent if no record was changed.
impl Stored<Option<RecordCountsShape>> for RecordCounts {
    fn store(&self) -> Option<RecordCountsShape> {
        (self.total() > 0).then(|| self.store())
    }

    fn load(field: &'static str, wire: Option<RecordCountsShape>) -> Result<Self, FieldError> {
        load(field, wire.unwrap_or_default())
    }
}

/// The oldest format that supports these counts.
pub(crate) const fn counts_format(counts: RecordCounts) -> u32 {
    match counts.total() {
        0 => FIRST,
        _ => RECORDS,
    }
}

message! {
    /// A command: with `set` it deletes that; otherwise it updates the record `id`, or deletes it if there is no patch.
    RecordCommandShape {
        1 id: bytes,
        2 patch: optional message(PatchShape),
        3 expected: optional uint64,
        4 set: optional message(SetShape),
        5 data: optional message(RecordShape),
    }
}

impl Stored<RecordCommandShape> for RecordCommand {
    fn store(&self) -> RecordCommandShape {
        let (id, patch, expected) = match self {
            Self::Update {
                id,
                patch,
                expected,
            } => (id, Some(patch.store()), expected),
            Self::Delete { id, expected } => (id, None, expected),
            Self::DeleteSet { name, kind, data } => {
                return RecordCommandShape {
                    set: Some(set_shape(name, *kind)),
                    data: data.store(),
                    ..RecordCommandShape::default()
                };
            }
        };
        RecordCommandShape {
            id: id.store(),
            patch,
            expected: expected.store(),
            ..RecordCommandShape::default()
        }
    }

    fn load(field: &'static str, wire: RecordCommandShape) -> Result<Self, FieldError> {
        let RecordCommandShape {
            id,
            patch,
            expected,
            set,
            data,
        } = wire;
        within(field, || {
            if set.is_some() {
                let (name, kind) = set_from(set)?;
                let data = load("", data)?;
                return Ok(Self::DeleteSet { name, kind, data });
            }
            let (id, expected) = (load("id", id)?, load("expected", expected)?);
            Ok(match load("", patch)? {
                Some(patch) => Self::Update {
                    id,
                    patch,
                    expected,
                },
                None => Self::Delete { id, expected },
            })
        })
    }
}

message! {
    /// A name and, where it matters, a type.
    SetShape {
        1 hostname: string,
        2 wildcard: bool,
        3 kind: uint32,
    }
}

fn set_shape(name: &RecordName, kind: RecordType) -> SetShape {
    SetShape {
        hostname: name.hostname.store(),
        wildcard: name.wildcard,
        kind: kind.number().into(),
    }
}

fn set_from(shape: Option<SetShape>) -> Result<(RecordName, RecordType), FieldError> {
    let SetShape {
        hostname,
        wildcard,
        kind,
    } = required("set", shape)?;
    let hostname = load("set.hostname", hostname)?;
    Ok((RecordName { hostname, wildcard }, kind_from(kind)?))
}

message! {
    /// A kind, and those of the other fields that it has.
    RecordRejectionShape {
        1 kind: uint32,
        2 set: optional message(SetShape),
        3 id: bytes,
    }
}

const DUPLICATE: u32 = 1;
const CNAME_NOT_ALONE: u32 = 2;
const NOT_FOUND: u32 = 3;
const UNKNOWN_ID: u32 = 4;
const TOO_MANY: u32 = 5;
const HOST_FIELD: u32 = 6;
const LOCALHOST: u32 = 7;

impl Stored<RecordRejectionShape> for RecordRejection {
    fn store(&self) -> RecordRejectionShape {
        let (kind, set, id) = match self {
            Self::Duplicate {
                name,
                kind,
                existing,
            } => (DUPLICATE, Some((name, *kind)), Some(*existing)),
            Self::CnameNotAlone { name } => {
                (CNAME_NOT_ALONE, Some((name, RecordType::CNAME)), None)
            }
            Self::NotFound { name, kind } => (NOT_FOUND, Some((name, *kind)), None),
            Self::UnknownId { id } => (UNKNOWN_ID, None, Some(*id)),
            Self::TooMany => (TOO_MANY, None, None),
            Self::HostField => (HOST_FIELD, None, None),
            Self::Localhost { name } => (LOCALHOST, Some((name, RecordType::A)), None),
        };
        RecordRejectionShape {
            kind,
            set: set.map(|(name, kind)| set_shape(name, kind)),
            id: id.store(),
        }
    }

    fn load(field: &'static str, wire: RecordRejectionShape) -> Result<Self, FieldError> {
        // Only the fields of the kind must be valid.
        let (set, id) = (set_from(wire.set), load("id", wire.id));
        within(field, || {
            Ok(match wire.kind {
                DUPLICATE => {
                    let ((name, kind), existing) = (set?, id?);
                    Self::Duplicate {
                        name,
                        kind,
                        existing,
                    }
                }
                CNAME_NOT_ALONE => Self::CnameNotAlone { name: set?.0 },
                NOT_FOUND => set.map(|(name, kind)| Self::NotFound { name, kind })?,
                UNKNOWN_ID => Self::UnknownId { id: id? },
                TOO_MANY => Self::TooMany,
                HOST_FIELD => Self::HostField,
                LOCALHOST => Self::Localhost { name: set?.0 },
                other => return Err(FieldError::unknown("kind", other, "value")),
            })
        })
    }
}
