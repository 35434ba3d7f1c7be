//! DNS records: their data, commands, counts and rejections.
//!
//! An earlier version would skip these fields without an error, so whatever has one has the format [`RECORDS`].

use bytes::Bytes;
use hosts::{
    Data, Record, RecordCommand, RecordCounts, RecordName, RecordRejection, RecordType, Revision,
    Ttl,
};

use super::host::{
    PatchShape, host_id_bytes, host_id_from, hostname_from, patch_from, patch_shape,
};
use super::wire::{FieldError, required};
use super::{FIRST, RECORDS};

/// The data of a record.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct RecordShape {
    #[prost(uint32, tag = "1")]
    kind: u32,
    #[prost(bool, tag = "2")]
    wildcard: bool,
    #[prost(bytes = "bytes", tag = "3")]
    rdata: Bytes,
}

pub(crate) fn record_shape(record: &Record) -> RecordShape {
    RecordShape {
        kind: record.kind().number().into(),
        wildcard: record.is_wildcard(),
        rdata: Bytes::copy_from_slice(record.rdata()),
    }
}

pub(crate) fn record_from(shape: &RecordShape) -> Result<Record, FieldError> {
    match Data::from_wire(kind_from(shape.kind)?, shape.wildcard, &shape.rdata) {
        Ok(Data::Record(record)) => Ok(record),
        Ok(Data::Address(_)) => Err(FieldError::new("record", "it is the address of a host")),
        Err(cause) => Err(FieldError::new("record", cause)),
    }
}

fn kind_from(number: u32) -> Result<RecordType, FieldError> {
    let kind = u16::try_from(number).ok().and_then(RecordType::from_number);
    kind.ok_or_else(|| FieldError::new("kind", format!("{number} is not a known record type")))
}

pub(crate) fn ttl_from(field: &str, seconds: Option<u32>) -> Result<Option<Ttl>, FieldError> {
    let ttl = seconds.map(Ttl::try_from).transpose();
    ttl.map_err(|cause| FieldError::new(field, cause))
}

/// Numbers of changed records.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub(crate) struct RecordCountsShape {
    #[prost(uint32, tag = "1")]
    created: u32,
    #[prost(uint32, tag = "2")]
    updated: u32,
    #[prost(uint32, tag = "3")]
    deleted: u32,
}

/// Absent if no record was changed.
pub(crate) fn record_counts_shape(counts: RecordCounts) -> Option<RecordCountsShape> {
    let RecordCounts {
        created,
        updated,
        deleted,
    } = counts;
    (counts.total() > 0).then_some(RecordCountsShape {
        created,
        updated,
        deleted,
    })
}

pub(crate) fn record_counts_from(shape: Option<RecordCountsShape>) -> RecordCounts {
    let RecordCountsShape {
        created,
        updated,
        deleted,
    } = shape.unwrap_or_default();
    RecordCounts {
        created,
        updated,
        deleted,
    }
}

/// The oldest format that supports these counts.
pub(crate) const fn counts_format(counts: RecordCounts) -> u32 {
    match counts.total() {
        0 => FIRST,
        _ => RECORDS,
    }
}

/// A command: with `set` it deletes that; otherwise it updates the record `id`, or deletes it if there is no patch.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct RecordCommandShape {
    #[prost(bytes = "bytes", tag = "1")]
    id: Bytes,
    #[prost(message, optional, tag = "2")]
    patch: Option<PatchShape>,
    #[prost(uint64, optional, tag = "3")]
    expected: Option<u64>,
    #[prost(message, optional, tag = "4")]
    set: Option<SetShape>,
    #[prost(message, optional, tag = "5")]
    data: Option<RecordShape>,
}

/// A name and, where it matters, a type.
#[derive(Clone, PartialEq, prost::Message)]
struct SetShape {
    #[prost(string, tag = "1")]
    hostname: String,
    #[prost(bool, tag = "2")]
    wildcard: bool,
    #[prost(uint32, tag = "3")]
    kind: u32,
}

fn set_shape(name: &RecordName, kind: RecordType) -> SetShape {
    SetShape {
        hostname: name.hostname.to_string(),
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
    let hostname = hostname_from("set.hostname", &hostname)?;
    Ok((RecordName { hostname, wildcard }, kind_from(kind)?))
}

pub(crate) fn record_command_shape(command: &RecordCommand) -> RecordCommandShape {
    let (id, patch, expected) = match command {
        RecordCommand::Update {
            id,
            patch,
            expected,
        } => (id, Some(patch), expected),
        RecordCommand::Delete { id, expected } => (id, None, expected),
        RecordCommand::DeleteSet { name, kind, data } => {
            return RecordCommandShape {
                set: Some(set_shape(name, *kind)),
                data: data.as_ref().map(record_shape),
                ..RecordCommandShape::default()
            };
        }
    };
    RecordCommandShape {
        id: host_id_bytes(*id),
        patch: patch.map(patch_shape),
        expected: expected.map(Revision::get),
        ..RecordCommandShape::default()
    }
}

pub(crate) fn record_command_from(shape: RecordCommandShape) -> Result<RecordCommand, FieldError> {
    let RecordCommandShape {
        id,
        patch,
        expected,
        set,
        data,
    } = shape;
    if set.is_some() {
        let (name, kind) = set_from(set)?;
        let data = data.as_ref().map(record_from).transpose()?;
        return Ok(RecordCommand::DeleteSet { name, kind, data });
    }
    let (id, expected) = (host_id_from("id", &id)?, expected.map(Revision::new));
    Ok(match patch.map(patch_from).transpose()? {
        Some(patch) => RecordCommand::Update {
            id,
            patch,
            expected,
        },
        None => RecordCommand::Delete { id, expected },
    })
}

/// A kind, and those of the other fields that it has.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct RecordRejectionShape {
    #[prost(uint32, tag = "1")]
    kind: u32,
    #[prost(message, optional, tag = "2")]
    set: Option<SetShape>,
    #[prost(bytes = "bytes", tag = "3")]
    id: Bytes,
}

const DUPLICATE: u32 = 1;
const CNAME_NOT_ALONE: u32 = 2;
const NOT_FOUND: u32 = 3;
const UNKNOWN_ID: u32 = 4;
const TOO_MANY: u32 = 5;
const HOST_FIELD: u32 = 6;

pub(crate) fn record_rejection_shape(rejection: &RecordRejection) -> RecordRejectionShape {
    use RecordRejection as Is;
    let (kind, set, id) = match rejection {
        Is::Duplicate {
            name,
            kind,
            existing,
        } => (DUPLICATE, Some((name, *kind)), Some(*existing)),
        Is::CnameNotAlone { name } => (CNAME_NOT_ALONE, Some((name, RecordType::CNAME)), None),
        Is::NotFound { name, kind } => (NOT_FOUND, Some((name, *kind)), None),
        Is::UnknownId { id } => (UNKNOWN_ID, None, Some(*id)),
        Is::TooMany => (TOO_MANY, None, None),
        Is::HostField => (HOST_FIELD, None, None),
    };
    RecordRejectionShape {
        kind,
        set: set.map(|(name, kind)| set_shape(name, kind)),
        id: id.map(host_id_bytes).unwrap_or_default(),
    }
}

pub(crate) fn record_rejection_from(
    shape: RecordRejectionShape,
) -> Result<RecordRejection, FieldError> {
    use RecordRejection as Is;
    // Only the fields of the kind must be valid.
    let (set, id) = (set_from(shape.set), host_id_from("id", &shape.id));
    Ok(match shape.kind {
        DUPLICATE => {
            let ((name, kind), existing) = (set?, id?);
            Is::Duplicate {
                name,
                kind,
                existing,
            }
        }
        CNAME_NOT_ALONE => Is::CnameNotAlone { name: set?.0 },
        NOT_FOUND => set.map(|(name, kind)| Is::NotFound { name, kind })?,
        UNKNOWN_ID => Is::UnknownId { id: id? },
        TOO_MANY => Is::TooMany,
        HOST_FIELD => Is::HostField,
        other => {
            return Err(FieldError::new(
                "kind",
                format!("{other} is not a known value"),
            ));
        }
    })
}
