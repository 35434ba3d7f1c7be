//! Rows of the state, and head and tail of a snapshot, which contains the same rows.

use bytes::Bytes;
use hosts::{Digest, FormatLevel, Host, Position, RequestRow, Timestamp};

use super::answer::AnswerShape;
use super::entry::{
    LogIdShape, StoredMembershipShape, log_id_from, log_id_shape, stored_membership_from,
    stored_membership_shape,
};
use super::event::level_from;
use super::host::HostShape;
use super::recovery::RecoveryShape;
use super::stored::{Stored, load, load_required, within};
use super::wire::{DecodeError, FieldError, decode_row, encoded, message, required, versioned};
use super::{FIRST, HISTORY, SNAPSHOTS};
use crate::limits::{FRAME_BYTES_MAX, ROW_BYTES_MAX};
use crate::raft::{RaftLogId, StoredMembership};

/// The position of a state in the log, and the expected counts and digest of its rows.
#[derive(Debug, Clone, PartialEq)]
pub struct PositionRow {
    /// The last entry applied.
    pub applied: Option<RaftLogId>,
    /// The last membership applied.
    pub membership: StoredMembership,
    /// The revisions and the last timestamp of the projection.
    pub position: Position,
    /// The digest of the projection.
    pub digest: Digest,
    /// The number of hosts.
    pub hosts: u64,
    /// The number of named snapshots.
    pub snapshots: u64,
    /// The number of changes in the history.
    pub changes: u64,
}

impl PositionRow {
    /// The oldest format that supports this state and its rows. It is never below the level: a
    /// version that does not read that could not read the next entries either.
    fn format(&self) -> u32 {
        let of_rows = match (self.snapshots, self.changes) {
            (0, 0) => FIRST,
            (_, 0) => SNAPSHOTS,
            _ => HISTORY,
        };
        let level = self.position.level.map_or(FIRST, |level| level.format);
        of_rows.max(level)
    }
}

/// The head of a snapshot.
#[derive(Debug, Clone, PartialEq)]
pub struct SnapshotHead {
    /// The cluster's id.
    pub cluster: u128,
    /// The position, counts and digest of the state.
    pub position: PositionRow,
}

/// The tail of a snapshot.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SnapshotTail {
    /// The number of rows of all kinds.
    pub rows: u64,
    /// The CRC32C of all bytes before the frame of this tail.
    pub crc: u32,
}

/// Encodes the row of a host.
pub fn encode_host_row(host: &Host) -> Bytes {
    encoded::<HostShape>(&host.store())
}

/// Decodes the row of a host.
pub fn decode_host_row(bytes: &Bytes) -> Result<Host, DecodeError> {
    decode_row::<HostShape, _>("the row of a host", bytes)
}

/// Encodes the row of a request.
pub fn encode_request_row(row: &RequestRow) -> Bytes {
    encoded::<RequestShape>(&row.store())
}

/// Decodes the row of a request.
pub fn decode_request_row(bytes: &Bytes) -> Result<RequestRow, DecodeError> {
    decode_row::<RequestShape, _>("the row of a request", bytes)
}

/// Encodes the position.
pub fn encode_position_row(row: &PositionRow) -> Bytes {
    encoded(&PositionRecord {
        format: row.format(),
        position: Some(row.store()),
    })
}

/// Decodes the position.
pub fn decode_position_row(bytes: &Bytes) -> Result<PositionRow, DecodeError> {
    const WHAT: &str = "the position of the state";
    let PositionRecord {
        format: _,
        position,
    } = versioned(WHAT, bytes, ROW_BYTES_MAX)?;
    load_required("", "position", position).map_err(|error| error.in_record(WHAT))
}

/// Encodes the head of a snapshot.
pub fn encode_snapshot_head(head: &SnapshotHead) -> Bytes {
    encode_head(head, head.position.format())
}

/// Encodes the head of the snapshot in a backup. An earlier version must refuse it: it would restore the blank secrets.
pub(crate) fn encode_backup_head(head: &SnapshotHead) -> Bytes {
    encode_head(head, head.position.format().max(super::SEALED_BACKUPS))
}

fn encode_head(head: &SnapshotHead, format: u32) -> Bytes {
    encoded(&HeadRecord {
        format,
        cluster: head.cluster.store(),
        position: Some(head.position.store()),
    })
}

/// Decodes the head of a snapshot.
pub fn decode_snapshot_head(bytes: &Bytes) -> Result<SnapshotHead, DecodeError> {
    const WHAT: &str = "the head of a snapshot";
    let HeadRecord {
        format: _,
        cluster,
        position,
    } = versioned(WHAT, bytes, FRAME_BYTES_MAX)?;
    let read = || {
        Ok(SnapshotHead {
            cluster: load("cluster", cluster)?,
            position: load_required("", "position", position)?,
        })
    };
    read().map_err(|error: FieldError| error.in_record(WHAT))
}

/// Encodes the tail of a snapshot.
pub fn encode_snapshot_tail(tail: SnapshotTail) -> Bytes {
    let SnapshotTail { rows, crc } = tail;
    encoded(&TailRecord { rows, crc })
}

/// Decodes the tail of a snapshot.
pub fn decode_snapshot_tail(bytes: &Bytes) -> Result<SnapshotTail, DecodeError> {
    let TailRecord { rows, crc } = message("the tail of a snapshot", bytes, FRAME_BYTES_MAX)?;
    Ok(SnapshotTail { rows, crc })
}

message! {
    RequestShape for RequestRow {
        1 by: string,
        2 request: string,
        3 fingerprint: bytes,
        4 answer: message(AnswerShape),
        5 from: bytes,
    }
}

message! {
    PositionRecord {
        1 format: uint32,
        2 position: message(PositionShape),
    }
}

message! {
    HeadRecord {
        1 format: uint32,
        2 cluster: bytes,
        3 position: message(PositionShape),
    }
}

message! {
    TailRecord {
        1 rows: uint64,
        2 crc: fixed32,
    }
}

message! {
    PositionShape {
        1 applied: optional message(LogIdShape),
        2 membership: message(StoredMembershipShape),
        3 revision: uint64,
        4 rendered: uint64,
        5 rendered_with_comments: uint64,
        6 last_stamp: uint64,
        7 digest: bytes,
        8 hosts: uint64,
        9 snapshots: uint64,
        10 changes: uint64,
        // Absent before the first level.
        11 level: optional message(LevelShape),
        12 serial_raise: uint32,
        // Absent before the first recovery.
        110 recovery: optional message(RecoveryShape),
    }
}

impl Stored<PositionShape> for PositionRow {
    fn store(&self) -> PositionShape {
        let Self {
            applied,
            membership,
            position,
            digest,
            hosts,
            snapshots,
            changes,
        } = self;
        let Position {
            revision,
            rendered,
            rendered_with_comments,
            last_stamp,
            level,
            recovery,
            serial_raise,
        } = position;
        PositionShape {
            applied: applied.as_ref().map(log_id_shape),
            membership: Some(stored_membership_shape(membership)),
            revision: revision.store(),
            rendered: rendered.store(),
            rendered_with_comments: rendered_with_comments.store(),
            last_stamp: last_stamp.store(),
            digest: digest.store(),
            hosts: *hosts,
            snapshots: *snapshots,
            changes: *changes,
            recovery: recovery.store(),
            serial_raise: *serial_raise,
            level: level.map(|FormatLevel { format, since }| LevelShape {
                format,
                since: since.store(),
            }),
        }
    }

    fn load(field: &'static str, wire: PositionShape) -> Result<Self, FieldError> {
        let PositionShape {
            applied,
            membership,
            revision,
            rendered,
            rendered_with_comments,
            last_stamp,
            digest,
            hosts,
            snapshots,
            changes,
            level,
            recovery,
            serial_raise,
        } = wire;
        within(field, || {
            Ok(Self {
                applied: applied.map(log_id_from),
                membership: within("membership", || {
                    stored_membership_from(required("membership", membership)?)
                })?,
                position: Position {
                    revision: load("revision", revision)?,
                    rendered: load("rendered", rendered)?,
                    rendered_with_comments: load("rendered_with_comments", rendered_with_comments)?,
                    last_stamp: load("last_stamp", last_stamp)?,
                    level: level.map(format_level_from).transpose()?,
                    recovery: load("recovery", recovery)?,
                    serial_raise,
                },
                digest: load("digest", digest)?,
                hosts,
                snapshots,
                changes,
            })
        })
    }
}

message! {
    /// The newest record format that changes may use, and the time of the first such level.
    LevelShape {
        1 format: uint32,
        2 since: uint64,
    }
}

fn format_level_from(LevelShape { format, since }: LevelShape) -> Result<FormatLevel, FieldError> {
    Ok(FormatLevel {
        format: level_from("level.format", format)?,
        since: Timestamp::from_millis(since),
    })
}
