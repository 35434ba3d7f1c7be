//! Named snapshots: their rows and results.

use bytes::Bytes;
use hosts::{DropReason, OldRow, RollbackCounts, Snapshot, SnapshotMade};

use super::dns::RecordCountsShape;
use super::host::HostShape;
use super::stored::Stored;
use super::wire::{DecodeError, FieldError, decode_row, encoded};

/// Encodes the row of a named snapshot.
pub fn encode_snapshot_row(snapshot: &Snapshot) -> Bytes {
    encoded::<SnapshotShape>(&snapshot.store())
}

/// Decodes the row of a named snapshot.
pub fn decode_snapshot_row(bytes: &Bytes) -> Result<Snapshot, DecodeError> {
    decode_row::<SnapshotShape, _>("the row of a snapshot", bytes)
}

/// Encodes the old record of a host in a named snapshot.
pub fn encode_old_row(row: &OldRow) -> Bytes {
    encoded::<OldShape>(&row.store())
}

/// Decodes the old record of a host in a named snapshot.
pub fn decode_old_row(bytes: &Bytes) -> Result<OldRow, DecodeError> {
    decode_row::<OldShape, _>("the row of an old host", bytes)
}

message! {
    SnapshotShape for Snapshot {
        1 id: bytes,
        2 name: optional string,
        3 trigger: string,
        4 created: uint64,
        5 by: string,
        6 revision: uint64,
        7 hosts: uint32,
    }
}

message! {
    OldShape for OldRow {
        1 snapshot: uint64,
        2 id: bytes,
        // Absent if the host did not exist.
        3 host: optional message(HostShape),
    }
}

numbers! {
    DropReason as "reason" {
        1 Requested,
        2 Retired,
    }
}

message! {
    /// A created snapshot.
    MadeShape for SnapshotMade {
        1 id: bytes,
        2 created: uint64,
        3 hosts: uint32,
    }
}

message! {
    /// The result of a rollback.
    RolledBackShape for RollbackCounts {
        // Absent if nothing was changed.
        1 backup: optional bytes,
        2 hosts: uint32,
        3 created: uint32,
        4 updated: uint32,
        5 deleted: uint32,
        60 records: optional message(RecordCountsShape),
    }
}
