//! Rows of the history: the hosts before and after a change, and its verdicts and moves.

use bytes::Bytes;
use hosts::{Difference, PastRow};

use super::failover::{JudgementShape, MoveShape};
use super::host::HostShape;
use super::stored::Stored;
use super::wire::{DecodeError, FieldError, decode_row, encoded};

/// Encodes a row of the history.
pub fn encode_past_row(row: &PastRow) -> Bytes {
    encoded::<PastShape>(&row.store())
}

/// Decodes a row of the history.
pub fn decode_past_row(bytes: &Bytes) -> Result<PastRow, DecodeError> {
    decode_row::<PastShape, _>("the row of a change", bytes)
}

message! {
    PastShape for PastRow {
        1 revision: uint64,
        2 piece: uint32,
        3 previous: uint64,
        4 at: uint64,
        5 hosts: uint32,
        6 differences: repeated message(DifferenceShape),
        7 previous_at: uint64,
        8 verdicts: repeated message(JudgementShape),
        9 moves: repeated message(MoveShape),
        10 time: optional uint64,
    }
}

message! {
    /// A host before and after the change. Both are absent if the row of the request has the new host.
    DifferenceShape for Difference {
        1 before: optional message(HostShape),
        2 after: optional message(HostShape),
    }
}
