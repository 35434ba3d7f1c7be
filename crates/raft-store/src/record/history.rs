//! Rows of the history: the hosts before and after a change, and its verdicts and moves.

use std::sync::Arc;

use bytes::Bytes;
use hosts::{Difference, PastRow, Revision, Timestamp};

use super::failover::{
    JudgementShape, MoveShape, judgement_from, judgement_shape, move_from, move_shape,
};
use super::host::{HostShape, host_from, host_shape};
use super::wire::{DecodeError, FieldError, encoded, list, message};
use crate::limits::ROW_BYTES_MAX;

/// Encodes a row of the history.
pub fn encode_past_row(row: &PastRow) -> Bytes {
    let PastRow {
        revision,
        piece,
        previous,
        previous_at,
        at,
        hosts,
        differences,
        verdicts,
        moves,
    } = row;
    encoded(&PastShape {
        revision: revision.get(),
        piece: *piece,
        previous: previous.get(),
        previous_at: previous_at.as_millis(),
        at: at.as_millis(),
        hosts: *hosts,
        differences: differences
            .iter()
            .map(|Difference { before, after }| DifferenceShape {
                before: before.as_deref().map(host_shape),
                after: after.as_deref().map(host_shape),
            })
            .collect(),
        verdicts: verdicts.iter().map(judgement_shape).collect(),
        moves: moves.iter().map(move_shape).collect(),
    })
}

/// Decodes a row of the history.
pub fn decode_past_row(bytes: &Bytes) -> Result<PastRow, DecodeError> {
    const WHAT: &str = "the row of a change";
    let PastShape {
        revision,
        piece,
        previous,
        previous_at,
        at,
        hosts,
        differences,
        verdicts,
        moves,
    } = message(WHAT, bytes, ROW_BYTES_MAX)?;
    let invalid = |error: FieldError| error.in_record(WHAT);
    Ok(PastRow {
        revision: Revision::new(revision),
        piece,
        previous: Revision::new(previous),
        previous_at: Timestamp::from_millis(previous_at),
        at: Timestamp::from_millis(at),
        hosts,
        differences: list("differences", differences, difference_from).map_err(invalid)?,
        verdicts: list("verdicts", verdicts, judgement_from).map_err(invalid)?,
        moves: list("moves", moves, move_from).map_err(invalid)?,
    })
}

#[derive(Clone, PartialEq, prost::Message)]
struct PastShape {
    #[prost(uint64, tag = "1")]
    revision: u64,
    #[prost(uint32, tag = "2")]
    piece: u32,
    #[prost(uint64, tag = "3")]
    previous: u64,
    #[prost(uint64, tag = "4")]
    at: u64,
    #[prost(uint32, tag = "5")]
    hosts: u32,
    #[prost(message, repeated, tag = "6")]
    differences: Vec<DifferenceShape>,
    #[prost(uint64, tag = "7")]
    previous_at: u64,
    #[prost(message, repeated, tag = "8")]
    verdicts: Vec<JudgementShape>,
    #[prost(message, repeated, tag = "9")]
    moves: Vec<MoveShape>,
}

/// A host before and after the change. Both are absent if the row of the request has the new host.
#[derive(Clone, PartialEq, prost::Message)]
struct DifferenceShape {
    #[prost(message, optional, tag = "1")]
    before: Option<HostShape>,
    #[prost(message, optional, tag = "2")]
    after: Option<HostShape>,
}

fn difference_from(
    DifferenceShape { before, after }: DifferenceShape,
) -> Result<Difference, FieldError> {
    let host = |name: &str, shape: Option<HostShape>| {
        let host = shape.map(host_from).transpose();
        host.map(|host| host.map(Arc::new))
            .map_err(|error| error.within(name))
    };
    Ok(Difference {
        before: host("before", before)?,
        after: host("after", after)?,
    })
}
