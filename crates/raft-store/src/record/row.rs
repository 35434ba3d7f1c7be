//! Rows of the state, and head and tail of a snapshot, which contains the same rows.

use bytes::Bytes;
use hosts::{Digest, FormatLevel, Host, Position, RequestRow, Revision, Timestamp};

use super::answer::{AnswerShape, answer_from, answer_shape};
use super::change::{
    actor_from, fingerprint_bytes, fingerprint_from, ip_bytes, ip_from, request_from,
};
use super::entry::{
    LogIdShape, StoredMembershipShape, log_id_from, log_id_shape, stored_membership_from,
    stored_membership_shape,
};
use super::event::level_from;
use super::host::{HostShape, host_from, host_shape};
use super::recovery::RecoveryShape;
use super::wire::{
    DecodeError, FieldError, array, encoded, id, id_bytes, message, required, versioned,
};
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
    encoded(&host_shape(host))
}

/// Decodes the row of a host.
pub fn decode_host_row(bytes: &Bytes) -> Result<Host, DecodeError> {
    const WHAT: &str = "the row of a host";
    let shape: HostShape = message(WHAT, bytes, ROW_BYTES_MAX)?;
    host_from(shape).map_err(|error| error.in_record(WHAT))
}

/// Encodes the row of a request.
pub fn encode_request_row(row: &RequestRow) -> Bytes {
    let RequestRow {
        by,
        from,
        request,
        fingerprint,
        answer,
    } = row;
    encoded(&RequestShape {
        by: by.to_string(),
        request: request.as_str().to_owned(),
        fingerprint: fingerprint_bytes(fingerprint),
        answer: Some(answer_shape(answer)),
        from: ip_bytes(*from),
    })
}

/// Decodes the row of a request.
pub fn decode_request_row(bytes: &Bytes) -> Result<RequestRow, DecodeError> {
    const WHAT: &str = "the row of a request";
    let RequestShape {
        by,
        request,
        fingerprint,
        answer,
        from,
    } = message(WHAT, bytes, ROW_BYTES_MAX)?;
    let read = || {
        Ok(RequestRow {
            by: actor_from("by", &by)?,
            from: ip_from("from", &from)?,
            request: request_from("request", &request)?,
            fingerprint: fingerprint_from("fingerprint", &fingerprint)?,
            answer: required("answer", answer)
                .and_then(answer_from)
                .map_err(|error| error.within("answer"))?,
        })
    };
    read().map_err(|error: FieldError| error.in_record(WHAT))
}

/// Encodes the position.
pub fn encode_position_row(row: &PositionRow) -> Bytes {
    encoded(&PositionRecord {
        format: row.format(),
        position: Some(position_shape(row)),
    })
}

/// Decodes the position.
pub fn decode_position_row(bytes: &Bytes) -> Result<PositionRow, DecodeError> {
    const WHAT: &str = "the position of the state";
    let PositionRecord {
        format: _,
        position,
    } = versioned(WHAT, bytes, ROW_BYTES_MAX)?;
    required("position", position)
        .and_then(position_from)
        .map_err(|error| error.in_record(WHAT))
}

/// Encodes the head of a snapshot.
pub fn encode_snapshot_head(head: &SnapshotHead) -> Bytes {
    encoded(&HeadRecord {
        format: head.position.format(),
        cluster: id_bytes(head.cluster),
        position: Some(position_shape(&head.position)),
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
            cluster: id("cluster", &cluster)?,
            position: position_from(required("position", position)?)?,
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

#[derive(Clone, PartialEq, prost::Message)]
struct RequestShape {
    #[prost(string, tag = "1")]
    by: String,
    #[prost(string, tag = "2")]
    request: String,
    #[prost(bytes = "bytes", tag = "3")]
    fingerprint: Bytes,
    #[prost(message, optional, tag = "4")]
    answer: Option<AnswerShape>,
    #[prost(bytes = "bytes", tag = "5")]
    from: Bytes,
}

#[derive(Clone, PartialEq, prost::Message)]
struct PositionRecord {
    #[prost(uint32, tag = "1")]
    format: u32,
    #[prost(message, optional, tag = "2")]
    position: Option<PositionShape>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct HeadRecord {
    #[prost(uint32, tag = "1")]
    format: u32,
    #[prost(bytes = "bytes", tag = "2")]
    cluster: Bytes,
    #[prost(message, optional, tag = "3")]
    position: Option<PositionShape>,
}

#[derive(Clone, Copy, PartialEq, prost::Message)]
struct TailRecord {
    #[prost(uint64, tag = "1")]
    rows: u64,
    #[prost(fixed32, tag = "2")]
    crc: u32,
}

#[derive(Clone, PartialEq, prost::Message)]
struct PositionShape {
    #[prost(message, optional, tag = "1")]
    applied: Option<LogIdShape>,
    #[prost(message, optional, tag = "2")]
    membership: Option<StoredMembershipShape>,
    #[prost(uint64, tag = "3")]
    revision: u64,
    #[prost(uint64, tag = "4")]
    rendered: u64,
    #[prost(uint64, tag = "5")]
    rendered_with_comments: u64,
    #[prost(uint64, tag = "6")]
    last_stamp: u64,
    #[prost(bytes = "bytes", tag = "7")]
    digest: Bytes,
    #[prost(uint64, tag = "8")]
    hosts: u64,
    #[prost(uint64, tag = "9")]
    snapshots: u64,
    #[prost(uint64, tag = "10")]
    changes: u64,
    /// Absent before the first level.
    #[prost(message, optional, tag = "11")]
    level: Option<LevelShape>,
    /// Absent before the first recovery.
    #[prost(message, optional, tag = "110")]
    recovery: Option<RecoveryShape>,
}

/// The newest record format that changes may use, and the time of the first such level.
#[derive(Clone, Copy, PartialEq, prost::Message)]
struct LevelShape {
    #[prost(uint32, tag = "1")]
    format: u32,
    #[prost(uint64, tag = "2")]
    since: u64,
}

fn position_shape(row: &PositionRow) -> PositionShape {
    let PositionRow {
        applied,
        membership,
        position:
            Position {
                revision,
                rendered,
                rendered_with_comments,
                last_stamp,
                level,
                recovery,
            },
        digest,
        hosts,
        snapshots,
        changes,
    } = row;
    PositionShape {
        applied: applied.as_ref().map(log_id_shape),
        membership: Some(stored_membership_shape(membership)),
        revision: revision.get(),
        rendered: rendered.get(),
        rendered_with_comments: rendered_with_comments.get(),
        last_stamp: last_stamp.as_millis(),
        digest: Bytes::copy_from_slice(digest.as_bytes()),
        hosts: *hosts,
        snapshots: *snapshots,
        changes: *changes,
        recovery: recovery.map(RecoveryShape::of_position),
        level: level.map(|FormatLevel { format, since }| LevelShape {
            format,
            since: since.as_millis(),
        }),
    }
}

fn position_from(
    PositionShape {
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
    }: PositionShape,
) -> Result<PositionRow, FieldError> {
    Ok(PositionRow {
        applied: applied.map(log_id_from),
        membership: required("membership", membership)
            .and_then(stored_membership_from)
            .map_err(|error| error.within("membership"))?,
        position: Position {
            revision: Revision::new(revision),
            rendered: Revision::new(rendered),
            rendered_with_comments: Revision::new(rendered_with_comments),
            last_stamp: Timestamp::from_millis(last_stamp),
            level: level.map(format_level_from).transpose()?,
            recovery: recovery.map(RecoveryShape::position),
        },
        digest: array("digest", &digest).map(Digest::from_bytes)?,
        hosts,
        snapshots,
        changes,
    })
}

fn format_level_from(LevelShape { format, since }: LevelShape) -> Result<FormatLevel, FieldError> {
    Ok(FormatLevel {
        format: level_from("level.format", format)?,
        since: Timestamp::from_millis(since),
    })
}
