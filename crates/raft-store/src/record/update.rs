//! Dynamic updates that a follower forwards, and their rejections.

use hosts::dynamic_update::{
    NameSet, NameUpdate, Operation, Prerequisite, UpdateFault, UpdateRejection,
};
use hosts::{Data, FollowedRejection, Hostname, MoveAdvice, RecordName, RecordType, Rejection};

use super::stored::{Stored, load, within};
use super::wire::{FieldError, required};

message! {
    NameUpdateShape for NameUpdate {
        1 prerequisites: repeated message(PartShape),
        2 operations: repeated message(PartShape),
    }
}

message! {
    /// A prerequisite or an operation.
    PartShape {
        1 form: uint32,
        2 hostname: string,
        3 wildcard: bool,
        // The number of the type; absent for all types.
        4 kind: optional uint32,
        5 rdata: bytes,
        6 ttl: uint32,
    }
}

const EXISTS: u32 = 1;
const ABSENT: u32 = 2;
const HAS: u32 = 3;
const ADD: u32 = 4;
const DELETE: u32 = 5;
const DELETE_SET: u32 = 6;

impl Stored<PartShape> for Prerequisite {
    fn store(&self) -> PartShape {
        match self {
            Self::Exists(set) => PartShape::of_set(EXISTS, set),
            Self::Absent(set) => PartShape::of_set(ABSENT, set),
            Self::Has(name, data) => PartShape::of_row(HAS, name, data),
        }
    }

    fn load(field: &'static str, part: PartShape) -> Result<Self, FieldError> {
        within(field, || match part.form {
            EXISTS => part.set().map(Self::Exists),
            ABSENT => part.set().map(Self::Absent),
            HAS => part.row().map(|(name, data)| Self::Has(name, data)),
            other => Err(FieldError::unknown("form", other, "form")),
        })
    }
}

impl Stored<PartShape> for Operation {
    fn store(&self) -> PartShape {
        match self {
            Self::Add(name, data, ttl) => PartShape {
                ttl: ttl.store(),
                ..PartShape::of_row(ADD, name, data)
            },
            Self::Delete(name, data) => PartShape::of_row(DELETE, name, data),
            Self::DeleteSet(set) => PartShape::of_set(DELETE_SET, set),
        }
    }

    fn load(field: &'static str, part: PartShape) -> Result<Self, FieldError> {
        within(field, || match part.form {
            ADD => {
                let ttl = load("ttl", part.ttl)?;
                part.row().map(|(name, data)| Self::Add(name, data, ttl))
            }
            DELETE => part.row().map(|(name, data)| Self::Delete(name, data)),
            DELETE_SET => part.set().map(Self::DeleteSet),
            other => Err(FieldError::unknown("form", other, "form")),
        })
    }
}

impl PartShape {
    fn of_set(form: u32, NameSet { name, kind }: &NameSet) -> Self {
        Self {
            form,
            hostname: name.hostname.store(),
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

    fn set(self) -> Result<NameSet, FieldError> {
        let kind = self.kind.map(|number| {
            let kind = u16::try_from(number).ok().and_then(RecordType::from_number);
            kind.ok_or_else(|| FieldError::unknown("kind", number, "type"))
        });
        Ok(NameSet {
            name: RecordName {
                hostname: load("hostname", self.hostname)?,
                wildcard: self.wildcard,
            },
            kind: kind.transpose()?,
        })
    }

    fn row(self) -> Result<(Hostname, Data), FieldError> {
        let rdata = self.rdata.clone();
        let NameSet { name, kind } = self.set()?;
        let data = Data::from_wire(required("kind", kind)?, name.wildcard, &rdata);
        let data = data.map_err(|cause| FieldError::new("rdata", cause))?;
        Ok((name.hostname, data))
    }
}

message! {
    UpdateRejectionShape {
        1 fault: uint32,
        2 hostname: string,
        3 wildcard: bool,
        // The node or router whose resolver the name follows; empty for the rejection of an update.
        4 followed_from: string,
        5 is_router: bool,
        6 question: optional string,
    }
}

impl UpdateRejectionShape {
    /// Earlier versions read this as a name that the caller does not own, so it needs no record format of its own.
    pub(super) fn of_followed(rejection: &FollowedRejection) -> Self {
        let FollowedRejection {
            name,
            machine,
            is_router,
            advice: _,
        } = rejection.clone();
        let fault = UpdateFault::NotOwned;
        Self {
            followed_from: machine,
            is_router,
            question: rejection.question().map(str::to_owned),
            ..UpdateRejection { name, fault }.store()
        }
    }

    pub(super) fn into_rejection(self, field: &'static str) -> Result<Rejection, FieldError> {
        let machine = self.followed_from.clone();
        let is_router = self.is_router;
        let question = self.question.clone();
        let rejection: UpdateRejection = load(field, self)?;
        if machine.is_empty() {
            return Ok(rejection.into());
        }
        Ok(Rejection::Followed(FollowedRejection {
            name: rejection.name,
            machine,
            is_router,
            advice: Box::new(question.map(MoveAdvice::Ask).unwrap_or_default()),
        }))
    }
}

impl Stored<UpdateRejectionShape> for UpdateRejection {
    fn store(&self) -> UpdateRejectionShape {
        let Self { name, fault } = self;
        UpdateRejectionShape {
            fault: fault.store(),
            hostname: name.hostname.store(),
            wildcard: name.wildcard,
            followed_from: String::new(),
            is_router: false,
            question: None,
        }
    }

    fn load(field: &'static str, wire: UpdateRejectionShape) -> Result<Self, FieldError> {
        within(field, || {
            Ok(Self {
                name: RecordName {
                    hostname: load("hostname", wire.hostname)?,
                    wildcard: wire.wildcard,
                },
                fault: load("fault", wire.fault)?,
            })
        })
    }
}

numbers! {
    UpdateFault as "fault" {
        1 NameInUse,
        2 NameNotInUse,
        3 SetExists,
        4 SetDiffers,
        5 OutsideDomain,
        6 NotOwned,
    }
}
