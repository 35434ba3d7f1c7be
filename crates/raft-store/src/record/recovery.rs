//! Recoveries: their event, their answer, and the newest one in the position of a state.

use hosts::{Event, LastRecovery, Outcome, RecoveryKind, Revision};

use super::wire::FieldError;

/// The fields of a recovery. Each record has those that it needs.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub(crate) struct RecoveryShape {
    #[prost(uint64, tag = "1")]
    certain: u64,
    #[prost(uint32, tag = "2")]
    serial: u32,
    #[prost(uint64, tag = "3")]
    revision: u64,
    #[prost(uint32, tag = "4")]
    kind: u32,
}

impl RecoveryShape {
    pub(crate) fn of_event(certain: Revision, serial: u32) -> Self {
        Self {
            certain: certain.get(),
            serial,
            ..Self::default()
        }
    }

    pub(crate) const fn event(self) -> Event {
        Event::Recovered {
            certain: Revision::new(self.certain),
            serial: self.serial,
        }
    }

    pub(crate) fn of_outcome(kind: RecoveryKind, certain: Revision) -> Self {
        Self {
            certain: certain.get(),
            kind: kind_number(kind),
            ..Self::default()
        }
    }

    pub(crate) fn outcome(self) -> Result<Outcome, FieldError> {
        Ok(Outcome::Recovered {
            kind: kind_from(self.kind)?,
            certain: Revision::new(self.certain),
        })
    }

    pub(crate) fn of_position(last: LastRecovery) -> Self {
        Self {
            revision: last.revision.get(),
            ..Self::of_event(last.certain, last.serial)
        }
    }

    pub(crate) const fn position(self) -> LastRecovery {
        LastRecovery {
            revision: Revision::new(self.revision),
            certain: Revision::new(self.certain),
            serial: self.serial,
        }
    }
}

/// The encoded values of [`RecoveryKind`].
const RECOVER: u32 = 1;
const RESTORE: u32 = 2;

pub(crate) const fn kind_number(kind: RecoveryKind) -> u32 {
    match kind {
        RecoveryKind::Recover => RECOVER,
        RecoveryKind::Restore => RESTORE,
    }
}

pub(crate) fn kind_from(number: u32) -> Result<RecoveryKind, FieldError> {
    match number {
        RECOVER => Ok(RecoveryKind::Recover),
        RESTORE => Ok(RecoveryKind::Restore),
        other => {
            let text = format!("{other} is not a known kind");
            Err(FieldError::new("recovered", text))
        }
    }
}
