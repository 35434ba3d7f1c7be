//! Dynamic updates that a follower forwards, and their rejections.

use bytes::Bytes;
use hosts::dynamic_update::{
    NameSet, NameUpdate, Operation, Prerequisite, UpdateFault, UpdateRejection,
};
use hosts::{Data, Hostname, RecordName, RecordType, Ttl};

use super::host::hostname_from;
use super::wire::{FieldError, list, required};

#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct NameUpdateShape {
    #[prost(message, repeated, tag = "1")]
    prerequisites: Vec<PartShape>,
    #[prost(message, repeated, tag = "2")]
    operations: Vec<PartShape>,
}

/// A prerequisite or an operation.
#[derive(Clone, PartialEq, prost::Message)]
struct PartShape {
    #[prost(uint32, tag = "1")]
    form: u32,
    #[prost(string, tag = "2")]
    hostname: String,
    #[prost(bool, tag = "3")]
    wildcard: bool,
    /// The number of the type; absent for all types.
    #[prost(uint32, optional, tag = "4")]
    kind: Option<u32>,
    #[prost(bytes = "bytes", tag = "5")]
    rdata: Bytes,
    #[prost(uint32, tag = "6")]
    ttl: u32,
}

const EXISTS: u32 = 1;
const ABSENT: u32 = 2;
const HAS: u32 = 3;
const ADD: u32 = 4;
const DELETE: u32 = 5;
const DELETE_SET: u32 = 6;

pub(crate) fn name_update_shape(update: &NameUpdate) -> NameUpdateShape {
    let NameUpdate {
        prerequisites,
        operations,
    } = update;
    let prerequisites = prerequisites.iter().map(|one| match one {
        Prerequisite::Exists(set) => PartShape::of_set(EXISTS, set),
        Prerequisite::Absent(set) => PartShape::of_set(ABSENT, set),
        Prerequisite::Has(name, data) => PartShape::of_row(HAS, name, data),
    });
    let operations = operations.iter().map(|one| match one {
        Operation::Add(name, data, ttl) => PartShape {
            ttl: ttl.seconds(),
            ..PartShape::of_row(ADD, name, data)
        },
        Operation::Delete(name, data) => PartShape::of_row(DELETE, name, data),
        Operation::DeleteSet(set) => PartShape::of_set(DELETE_SET, set),
    });
    NameUpdateShape {
        prerequisites: prerequisites.collect(),
        operations: operations.collect(),
    }
}

pub(crate) fn name_update_from(shape: NameUpdateShape) -> Result<NameUpdate, FieldError> {
    let unknown = |form| FieldError::new("form", format!("{form} is not a known form"));
    let prerequisite = |part: PartShape| match part.form {
        EXISTS => part.set().map(Prerequisite::Exists),
        ABSENT => part.set().map(Prerequisite::Absent),
        HAS => part.row().map(|(name, data)| Prerequisite::Has(name, data)),
        form => Err(unknown(form)),
    };
    let operation = |part: PartShape| match part.form {
        ADD => {
            let ttl = Ttl::try_from(part.ttl).map_err(|cause| FieldError::new("ttl", cause))?;
            let (name, data) = part.row()?;
            Ok(Operation::Add(name, data, ttl))
        }
        DELETE => part.row().map(|(name, data)| Operation::Delete(name, data)),
        DELETE_SET => part.set().map(Operation::DeleteSet),
        form => Err(unknown(form)),
    };
    Ok(NameUpdate {
        prerequisites: list("prerequisites", shape.prerequisites, prerequisite)?,
        operations: list("operations", shape.operations, operation)?,
    })
}

impl PartShape {
    fn of_set(form: u32, NameSet { name, kind }: &NameSet) -> Self {
        Self {
            form,
            hostname: name.hostname.as_str().to_owned(),
            wildcard: name.wildcard,
            kind: kind.map(|kind| kind.number().into()),
            ..Self::default()
        }
    }

    fn of_row(form: u32, name: &Hostname, data: &Data) -> Self {
        Self {
            rdata: data.rdata().into(),
            ..Self::of_set(form, &NameSet::of(name, data))
        }
    }

    fn set(&self) -> Result<NameSet, FieldError> {
        let kind = self.kind.map(|number| {
            let kind = u16::try_from(number).ok().and_then(RecordType::from_number);
            kind.ok_or_else(|| FieldError::new("kind", format!("{number} is not a known type")))
        });
        Ok(NameSet {
            name: RecordName {
                hostname: hostname_from("hostname", &self.hostname)?,
                wildcard: self.wildcard,
            },
            kind: kind.transpose()?,
        })
    }

    fn row(&self) -> Result<(Hostname, Data), FieldError> {
        let NameSet { name, kind } = self.set()?;
        let data = Data::from_wire(required("kind", kind)?, name.wildcard, &self.rdata);
        let data = data.map_err(|cause| FieldError::new("rdata", cause))?;
        Ok((name.hostname, data))
    }
}

#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct UpdateRejectionShape {
    #[prost(uint32, tag = "1")]
    fault: u32,
    #[prost(string, tag = "2")]
    hostname: String,
    #[prost(bool, tag = "3")]
    wildcard: bool,
}

pub(crate) fn update_rejection_shape(
    UpdateRejection { name, fault }: &UpdateRejection,
) -> UpdateRejectionShape {
    UpdateRejectionShape {
        fault: match fault {
            UpdateFault::NameInUse => 1,
            UpdateFault::NameNotInUse => 2,
            UpdateFault::SetExists => 3,
            UpdateFault::SetDiffers => 4,
            UpdateFault::OutsideDomain => 5,
            UpdateFault::NotOwned => 6,
        },
        hostname: name.hostname.as_str().to_owned(),
        wildcard: name.wildcard,
    }
}

pub(crate) fn update_rejection_from(
    shape: &UpdateRejectionShape,
) -> Result<UpdateRejection, FieldError> {
    Ok(UpdateRejection {
        name: RecordName {
            hostname: hostname_from("hostname", &shape.hostname)?,
            wildcard: shape.wildcard,
        },
        fault: match shape.fault {
            1 => UpdateFault::NameInUse,
            2 => UpdateFault::NameNotInUse,
            3 => UpdateFault::SetExists,
            4 => UpdateFault::SetDiffers,
            5 => UpdateFault::OutsideDomain,
            6 => UpdateFault::NotOwned,
            other => {
                let text = format!("{other} is not a known fault");
                return Err(FieldError::new("fault", text));
            }
        },
    })
}
