//! Proposals: a change, or the parts of a large one.
//!
//! A proposal has the term in which it was decided; in an entry of a later term it is void. A
//! change that is too large for one entry is encoded, split into parts, and takes effect at the
//! entry that commits them.

use bytes::Bytes;
use hosts::{Change, Reply, sha256};

use super::change::{ChangeShape, ReplyOnly, change_format};
use super::stored::{Stored, load, load_required};
use super::wire::{
    DecodeError, FieldError, bounded, check_format, encoded, exact, id_bytes, message, required,
    versioned,
};
use super::{FIRST, LINES};
use crate::limits::{CHANGE_BYTES_MAX, ENTRY_BYTES_MAX, PARTS_SPAN_MAX};

/// The content of a proposed entry.
#[derive(Debug, Clone, PartialEq)]
pub enum Proposal {
    /// A complete change.
    Change {
        /// The term in which it was decided.
        term: u64,
        change: Change,
    },
    /// One part of a change that is too large for one entry.
    Part {
        /// The term in which the change was decided.
        term: u64,
        /// The format of the change, or 1 if every version that has parts reads it.
        format: u32,
        /// The id of the change, equal in all its parts.
        id: u128,
        /// The number of the part, counted from 0 without gaps.
        number: u32,
        /// The bytes of this part of the encoded change.
        bytes: Bytes,
    },
    /// Makes the preceding parts take effect, at the revision of this entry.
    Commit {
        /// The term in which the change was decided.
        term: u64,
        /// The same format as in the parts.
        format: u32,
        /// The id of the change.
        id: u128,
        parts: u32,
        /// The SHA-256 of the encoded change.
        digest: [u8; 32],
    },
}

impl Proposal {
    /// The term in which it was decided.
    pub const fn term(&self) -> u64 {
        match self {
            Self::Change { term, .. } | Self::Part { term, .. } | Self::Commit { term, .. } => {
                *term
            }
        }
    }
}

/// Encodes a proposal as the payload of its entry.
pub fn encode_proposal(proposal: &Proposal) -> Bytes {
    let format = match proposal {
        Proposal::Change { term: _, change } => change_format(change),
        Proposal::Part { format, .. } | Proposal::Commit { format, .. } => *format,
    };
    let body = match proposal {
        Proposal::Change { term: _, change } => Body::Change(Box::new(change.store())),
        Proposal::Part {
            term: _,
            format: _,
            id,
            number,
            bytes,
        } => Body::Part(PartShape {
            id: id_bytes(*id),
            number: *number,
            bytes: bytes.clone(),
        }),
        Proposal::Commit {
            term: _,
            format: _,
            id,
            parts,
            digest,
        } => Body::Commit(CommitShape {
            id: id_bytes(*id),
            parts: *parts,
            digest: Bytes::copy_from_slice(digest),
        }),
    };
    encode_body(format, proposal.term(), Some(body))
}

fn encode_body(format: u32, term: u64, body: Option<Body>) -> Bytes {
    let shape = ProposalShape { format, term, body };
    let mut bytes = Vec::with_capacity(1 + prost::Message::encoded_len(&shape));
    bytes.push(KIND);
    prost::Message::encode(&shape, &mut bytes).expect("a vector grows as needed");
    bytes.into()
}

/// Checks that this version reads the format of a proposed entry.
pub(super) fn check_proposal_format(bytes: &Bytes) -> Result<(), DecodeError> {
    check_format(WHAT, &bytes.slice(1..), ENTRY_BYTES_MAX)
}

/// Decodes the payload of a proposed entry.
pub fn decode_proposal(bytes: &Bytes) -> Result<Proposal, DecodeError> {
    bounded(WHAT, bytes.len(), ENTRY_BYTES_MAX)?;
    if bytes.first() != Some(&KIND) {
        return Err(FieldError::new("kind", "it is not a proposal").in_record(WHAT));
    }
    let ProposalShape { format, term, body } = versioned(WHAT, &bytes.slice(1..), ENTRY_BYTES_MAX)?;
    let read = || {
        Ok(match required("body", body)? {
            Body::Change(change) => Proposal::Change {
                term,
                change: load("change", *change)?,
            },
            Body::Part(PartShape { id, number, bytes }) => Proposal::Part {
                term,
                format,
                id: load("part.id", id)?,
                number,
                bytes,
            },
            Body::Commit(CommitShape { id, parts, digest }) => Proposal::Commit {
                term,
                format,
                id: load("commit.id", id)?,
                parts,
                digest: exact(&digest).map_err(|cause| FieldError::new("commit.digest", cause))?,
            },
        })
    };
    read().map_err(|error: FieldError| error.in_record(WHAT))
}

/// Splits `change` into proposals, to be proposed in this order: the change itself if it encodes to
/// at most `max` bytes, otherwise its parts and their commit. `id` must be unique.
pub fn split_change(
    term: u64,
    id: u128,
    change: &Change,
    max: usize,
) -> Result<Vec<Proposal>, ChangeTooLong> {
    let shape = change_record(change);
    let len = prost::Message::encoded_len(&shape);
    if len + OVERHEAD <= max {
        return Ok(vec![Proposal::Change {
            term,
            change: change.clone(),
        }]);
    }
    split_record(term, id, &shape, len, max)
}

/// Encodes the proposals of [`split_change`].
pub(crate) fn encode_change(
    term: u64,
    id: u128,
    change: &Change,
    max: usize,
) -> Result<Vec<Bytes>, ChangeTooLong> {
    let shape = change_record(change);
    let len = prost::Message::encoded_len(&shape);
    if len + OVERHEAD <= max {
        let body = shape.change.map(Box::new).map(Body::Change);
        return Ok(vec![encode_body(shape.format, term, body)]);
    }
    let proposals = split_record(term, id, &shape, len, max)?;
    drop(shape); // It may have a hundred megabytes.
    Ok(proposals.iter().map(encode_proposal).collect())
}

/// The parts of a change of `len` bytes, and their commit.
fn split_record(
    term: u64,
    id: u128,
    shape: &ChangeRecord,
    len: usize,
    max: usize,
) -> Result<Vec<Proposal>, ChangeTooLong> {
    let piece = max.saturating_sub(OVERHEAD).max(1);
    let parts = len.div_ceil(piece);
    let span = usize::try_from(PARTS_SPAN_MAX).unwrap_or(usize::MAX);
    if len > CHANGE_BYTES_MAX || parts >= span {
        return Err(ChangeTooLong { len });
    }
    let bytes = encoded(shape);
    let digest = sha256(&bytes);
    // A version that cannot read the change rejects the first part, and not only the commit.
    let format = match shape.format {
        ..=LINES => FIRST,
        newer => newer,
    };
    let mut proposals: Vec<_> = (0u32..)
        .zip((0..len).step_by(piece))
        .map(|(number, from)| Proposal::Part {
            term,
            format,
            id,
            number,
            bytes: bytes.slice(from..len.min(from + piece)),
        })
        .collect();
    let parts = u32::try_from(proposals.len()).expect("fewer parts than their span");
    proposals.push(Proposal::Commit {
        term,
        format,
        id,
        parts,
        digest,
    });
    Ok(proposals)
}

/// Checks that `change` is not too long for the log, as [`split_change`] does.
pub fn check_length(change: &Change) -> Result<(), ChangeTooLong> {
    let len = prost::Message::encoded_len(&change_record(change));
    match len > CHANGE_BYTES_MAX {
        true => Err(ChangeTooLong { len }),
        false => Ok(()),
    }
}

fn change_record(change: &Change) -> ChangeRecord {
    ChangeRecord {
        format: change_format(change),
        change: Some(change.store()),
    }
}

/// A change that is too large even for parts.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("a change of {len} bytes is longer than the {CHANGE_BYTES_MAX} allowed")]
pub struct ChangeTooLong {
    /// The length of the encoded change in bytes.
    pub len: usize,
}

/// Decodes the reply of a change in parts, without its events. `None` if the parts are invalid,
/// which [`join_parts`] reports.
pub(crate) fn reply_of_parts(parts: &[Bytes]) -> Option<Reply> {
    let ReplyRecord { change } = message(WHOLE, &joined(parts), CHANGE_BYTES_MAX).ok()?;
    change?.reply()
}

fn joined(parts: &[Bytes]) -> Bytes {
    let mut bytes = Vec::with_capacity(parts.iter().map(Bytes::len).sum());
    for part in parts {
        bytes.extend_from_slice(part);
    }
    bytes.into()
}

/// Decodes a change from its parts, in their order.
pub fn join_parts(parts: &[Bytes], digest: &[u8; 32]) -> Result<Change, InvalidParts> {
    let bytes = joined(parts);
    if sha256(&bytes) != *digest {
        return Err(InvalidParts::Digest {
            parts: parts.len(),
            len: bytes.len(),
        });
    }
    let ChangeRecord { format: _, change } =
        versioned(WHOLE, &bytes, CHANGE_BYTES_MAX).map_err(InvalidParts::Decode)?;
    load_required("", "change", change)
        .map_err(|error| InvalidParts::Decode(error.in_record(WHOLE)))
}

/// Why parts do not form a change.
#[derive(Debug, thiserror::Error)]
pub enum InvalidParts {
    /// The digest differs from that in the commit.
    #[error("{parts} parts with {len} bytes do not match the digest of their commit")]
    Digest {
        parts: usize,
        /// Their total length in bytes.
        len: usize,
    },
    /// The digest matches, but the bytes are not a valid change.
    #[error("cannot decode the parts of a change")]
    Decode(#[source] DecodeError),
}

/// The first byte of a proposal's payload.
pub(super) const KIND: u8 = 1;

const WHAT: &str = "a proposal";
const WHOLE: &str = "a change in parts";

/// Maximum size in bytes of the fields around a change or part in its entry: kind, format, term,
/// id, number and lengths.
const OVERHEAD: usize = 64;

#[derive(Clone, PartialEq, prost::Message)]
struct ProposalShape {
    #[prost(uint32, tag = "1")]
    format: u32,
    #[prost(uint64, tag = "2")]
    term: u64,
    #[prost(oneof = "Body", tags = "3, 4, 5")]
    body: Option<Body>,
}

#[derive(Clone, PartialEq, prost::Oneof)]
enum Body {
    #[prost(message, boxed, tag = "3")]
    Change(Box<ChangeShape>),
    #[prost(message, tag = "4")]
    Part(PartShape),
    #[prost(message, tag = "5")]
    Commit(CommitShape),
}

#[derive(Clone, PartialEq, prost::Message)]
struct PartShape {
    #[prost(bytes = "bytes", tag = "1")]
    id: Bytes,
    #[prost(uint32, tag = "2")]
    number: u32,
    #[prost(bytes = "bytes", tag = "3")]
    bytes: Bytes,
}

#[derive(Clone, PartialEq, prost::Message)]
struct CommitShape {
    #[prost(bytes = "bytes", tag = "1")]
    id: Bytes,
    #[prost(uint32, tag = "2")]
    parts: u32,
    #[prost(bytes = "bytes", tag = "3")]
    digest: Bytes,
}

#[derive(Clone, PartialEq, prost::Message)]
struct ChangeRecord {
    #[prost(uint32, tag = "1")]
    format: u32,
    #[prost(message, optional, tag = "2")]
    change: Option<ChangeShape>,
}

/// A [`ChangeRecord`] without its events; the codec skips them.
#[derive(Clone, PartialEq, prost::Message)]
struct ReplyRecord {
    #[prost(message, optional, tag = "2")]
    change: Option<ReplyOnly>,
}
