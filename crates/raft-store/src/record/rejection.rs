//! Rejections of commands, for followers.

use bytes::Bytes;
use hosts::trust::TrustRejection;
use hosts::{ExpiryRejection, Holder, ImportConflict, MacRejection, Rejection, UndoRejection};

use super::dns::RecordRejectionShape;
use super::failover::FailoverRejectionShape;
use super::stored::{Stored, load, load_required, within};
use super::trust::TrustRejectionShape;
use super::update::UpdateRejectionShape;
use super::wire::{DecodeError, FieldError, Nothing, encoded, required, versioned};
use super::{EXACT, FAILOVER, FIRST, LOGINS, RECORDS, RESERVATIONS, SNAPSHOTS, TRUST, WITHDRAWN};
use crate::limits::COMMAND_BYTES_MAX;

/// Encodes a rejection for a peer.
pub fn encode_rejection(rejection: &Rejection) -> Bytes {
    encoded(&RejectionRecord {
        format: match rejection {
            Rejection::SnapshotNotFound { .. }
            | Rejection::SnapshotTaken { .. }
            | Rejection::TooManySnapshots { .. }
            | Rejection::Overtaken { .. } => SNAPSHOTS,
            Rejection::RequestWithdrawn { .. } => WITHDRAWN,
            Rejection::Trust(TrustRejection::Login(_)) => LOGINS,
            Rejection::Undo(_)
            | Rejection::Expiry(_)
            | Rejection::Update(_)
            | Rejection::Followed(_)
            | Rejection::Trust(TrustRejection::ReservedName { .. }) => RECORDS,
            Rejection::Trust(_) => TRUST,
            Rejection::Failover(_) => FAILOVER,
            Rejection::Mac(_) => RESERVATIONS,
            Rejection::Record(hosts::RecordRejection::Localhost { .. }) => super::LOCALHOST,
            Rejection::Record(_) => RECORDS,
            Rejection::DeletesAll { .. } => EXACT,
            Rejection::ImportConflicts { shown, .. } if shown.iter().any(is_about_id) => EXACT,
            _ => FIRST,
        },
        rejection: Some(rejection.store()),
    })
}

/// Decodes a rejection from a peer.
pub fn decode_rejection(bytes: &Bytes) -> Result<Rejection, DecodeError> {
    const WHAT: &str = "a rejection";
    let RejectionRecord {
        format: _,
        rejection,
    } = versioned(WHAT, bytes, COMMAND_BYTES_MAX)?;
    load_required("", "rejection", rejection).map_err(|error| error.in_record(WHAT))
}

/// Whether a row conflicts because of its id, which only leaders of format 7 look at.
const fn is_about_id(conflict: &ImportConflict) -> bool {
    matches!(
        conflict.held_by,
        Holder::HostWithId(_) | Holder::RowWithId(_)
    )
}

oneof! {
    RejectionRecord { 1 format: uint32, rejection: RejectionKind } for Rejection {
        2 NotFound { id } as "not_found": bytes,
        3 IdTaken { id } as "id_taken": bytes,
        4 Duplicate as "duplicate": DuplicateShape {
            1 address: bytes,
            2 name: string,
            3 existing: bytes,
        },
        5 VersionMismatch as "version_mismatch": MismatchShape {
            1 id: bytes,
            2 expected: uint64,
            3 actual: uint64,
        },
        6 RequestReused { request } as "request_reused": string,
        7 RequestKnown { request } as "request_known": string,
        8 Moved { id } as "moved": bytes,
        9 ImportConflicts as "": ConflictsShape {
            1 shown: repeated message(ConflictShape),
            2 total: uint64,
        },
        10 ImportTooLarge as "": RowsShape {
            1 rows: uint64,
            2 limit: uint64,
        },
        11 TooManyHosts { limit } as "limit": uint64,
        12 ChangeTooLarge as "": EventsShape {
            1 events: uint64,
            2 limit: uint64,
        },
        13 RevisionBehind: BehindShape {
            1 at: uint64,
            2 current: uint64,
        },
        14 RequestForgotten { request } as "request_forgotten": string,
        15 RequestWithdrawn { request } as "request_withdrawn": string,
        24 SnapshotNotFound { id } as "snapshot_not_found": bytes,
        25 SnapshotTaken { id } as "snapshot_taken": bytes,
        26 TooManySnapshots { limit } as "limit": uint64,
        27 Overtaken: OvertakenShape {
            1 base: uint64,
            2 current: uint64,
        },
        28 DeletesAll { hosts } as "hosts": uint64,
        29 Trust(_) as "trust": message(TrustRejectionShape),
        30 Failover(_) as "failover": message(FailoverRejectionShape),
        60 Record(_) as "record": message(RecordRejectionShape),
        95 Undo(_) as "undo": message(UndoRejectionShape),
        98 Mac(_) as "mac": message(MacRejectionShape),
    }
    by hand {
        70 Update: message(UpdateRejectionShape),
        96 NoClock: message(Nothing),
        97 ExpiryWithPolicy: string,
    }
    store {
        Self::Update(rejection) => RejectionKind::Update(rejection.store()),
        Self::Followed(rejection) => RejectionKind::Update(UpdateRejectionShape::of_followed(rejection)),
        Self::Expiry(ExpiryRejection::NoClock) => RejectionKind::NoClock(Nothing {}),
        Self::Expiry(ExpiryRejection::Policy(name)) => RejectionKind::ExpiryWithPolicy(name.store()),
    }
    load {
        RejectionKind::Update(shape) => shape.into_rejection("update")?,
        RejectionKind::NoClock(Nothing {}) => ExpiryRejection::NoClock.into(),
        RejectionKind::ExpiryWithPolicy(name) => {
            ExpiryRejection::Policy(load("expiry_with_policy", name)?).into()
        }
    }
}

oneof! {
    MacRejectionShape { kind: MacRejectionKind } for MacRejection {
        1 NotIpv4 as "not_ipv4": NotIpv4Shape {
            1 name: string,
            2 address: bytes,
        },
        2 Failover { name } as "failover": string,
        3 Taken as "taken": TakenShape {
            1 name: string,
            2 other: string,
            3 address: bytes,
            4 mac: bytes,
        },
        4 NeedsAdmin { name } as "needs_admin": string,
    }
}

oneof! {
    ConflictShape {
        1 row: uint64,
        2 address: bytes,
        3 name: string,
        held_by: HolderKind
    } for Holder {
        4 Host(_) as "host": bytes,
        5 Row(_) as "row": uint64,
        6 HostWithId(_) as "host_with_id": bytes,
        7 RowWithId(_) as "row_with_id": uint64,
    }
}

impl Stored<ConflictShape> for ImportConflict {
    fn store(&self) -> ConflictShape {
        let Self {
            row,
            address,
            name,
            held_by,
        } = self;
        ConflictShape {
            row: row.store(),
            address: address.store(),
            name: name.store(),
            held_by: Some(held_by.store()),
        }
    }

    fn load(field: &'static str, wire: ConflictShape) -> Result<Self, FieldError> {
        let ConflictShape {
            row,
            address,
            name,
            held_by,
        } = wire;
        within(field, || {
            Ok(Self {
                row: load("row", row)?,
                address: load("address", address)?,
                name: load("name", name)?,
                held_by: load("held_by", required("held_by", held_by)?)?,
            })
        })
    }
}

message! {
    /// A kind and a revision; of a conflict also its hosts.
    UndoRejectionShape {
        1 kind: uint32,
        2 revision: uint64,
        3 shown: repeated string,
        4 total: uint32,
    }
}

const NOT_FOUND: u32 = 1;
const NO_HOSTS: u32 = 2;
const VERDICT: u32 = 3;
const TOO_LARGE: u32 = 4;
const CONFLICT: u32 = 5;

impl Stored<UndoRejectionShape> for UndoRejection {
    fn store(&self) -> UndoRejectionShape {
        let (kind, revision, shown, total) = match self {
            Self::NotFound(revision) => (NOT_FOUND, revision, Vec::new(), 0),
            Self::NoHosts(revision) => (NO_HOSTS, revision, Vec::new(), 0),
            Self::Verdict(revision) => (VERDICT, revision, Vec::new(), 0),
            Self::TooLarge(revision) => (TOO_LARGE, revision, Vec::new(), 0),
            Self::Conflict {
                revision,
                shown,
                total,
            } => (CONFLICT, revision, shown.store(), *total),
        };
        UndoRejectionShape {
            kind,
            revision: revision.store(),
            shown,
            total,
        }
    }

    fn load(field: &'static str, wire: UndoRejectionShape) -> Result<Self, FieldError> {
        let UndoRejectionShape {
            kind,
            revision,
            shown,
            total,
        } = wire;
        within(field, || {
            let revision = load("revision", revision)?;
            Ok(match kind {
                NOT_FOUND => Self::NotFound(revision),
                NO_HOSTS => Self::NoHosts(revision),
                VERDICT => Self::Verdict(revision),
                TOO_LARGE => Self::TooLarge(revision),
                CONFLICT => Self::Conflict {
                    revision,
                    shown: load("shown", shown)?,
                    total,
                },
                other => return Err(FieldError::new("kind", format!("{other} is not known"))),
            })
        })
    }
}
