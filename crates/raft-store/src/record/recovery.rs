//! Recoveries: the message of their event, their answer, and the newest one in the position of a state.

use hosts::{LastRecovery, RecoveryKind, Revision};

use super::stored::Stored;
use super::wire::FieldError;

message! {
    /// The fields of a recovery. Each record has those that it needs.
    RecoveryShape {
        1 certain: uint64,
        2 serial: uint32,
        3 revision: uint64,
        4 kind: uint32,
    }
}

impl Stored<RecoveryShape> for LastRecovery {
    fn store(&self) -> RecoveryShape {
        let Self {
            revision,
            certain,
            serial,
        } = self;
        RecoveryShape {
            revision: revision.store(),
            certain: certain.store(),
            serial: *serial,
            ..RecoveryShape::default()
        }
    }

    fn load(_: &'static str, wire: RecoveryShape) -> Result<Self, FieldError> {
        Ok(Self {
            revision: Revision::new(wire.revision),
            certain: Revision::new(wire.certain),
            serial: wire.serial,
        })
    }
}

numbers! {
    RecoveryKind as "kind" {
        1 Recover,
        2 Restore,
    }
}
