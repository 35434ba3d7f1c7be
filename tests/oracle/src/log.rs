//! The committed log as a list of changes with their indexes.
//!
//! Decodes the entries independently of the state machine: it joins the parts of large changes, and drops proposals of
//! another term.

use std::collections::BTreeMap;

use bytes::Bytes;
use hosts::Change;
use raft_store::log::Entry;
use raft_store::log_id::LogId;
use raft_store::raft::{RaftMembership, RaftPayload};
use raft_store::record::{self, DecodeError, InvalidParts, Proposal};
use thiserror::Error;

/// Committed entries by index.
#[derive(Clone, Debug, Default)]
pub struct CommittedLog {
    entries: BTreeMap<u64, (u64, Bytes)>,
}

/// Errors in the committed log.
#[derive(Debug, Error)]
pub enum LogError {
    /// Two nodes have committed different entries at one index.
    #[error("two different entries were committed at index {index}")]
    Diverged {
        /// The index.
        index: u64,
    },
    /// An entry is missing before later ones.
    #[error("the entry at index {index} is missing")]
    Missing {
        /// The index.
        index: u64,
    },
    /// An entry cannot be decoded.
    #[error("the entry at index {index} cannot be read")]
    Unreadable {
        /// The index.
        index: u64,
        /// The cause.
        #[source]
        cause: DecodeError,
    },
}

impl CommittedLog {
    /// Adds committed entries of one node. Entries of several nodes may overlap.
    ///
    /// # Errors
    /// [`LogError::Diverged`] if the log already has another entry at the same index.
    pub fn take(&mut self, entries: impl IntoIterator<Item = Entry>) -> Result<(), LogError> {
        for Entry { id, payload } in entries {
            let LogId { term, index } = id;
            let known = self
                .entries
                .entry(index)
                .or_insert_with(|| (term, payload.clone()));
            if *known != (term, payload) {
                return Err(LogError::Diverged { index });
            }
        }
        Ok(())
    }

    /// The index of the last entry.
    pub fn last(&self) -> Option<u64> {
        self.entries.keys().next_back().copied()
    }

    /// The term of the entry at this index.
    pub fn term(&self, index: u64) -> Option<u64> {
        self.entries.get(&index).map(|(term, _)| *term)
    }

    /// All memberships in order, each with its index.
    ///
    /// # Errors
    /// [`LogError::Unreadable`].
    pub fn memberships(&self) -> Result<Vec<(u64, RaftMembership)>, LogError> {
        let mut memberships = Vec::new();
        for (&index, (_, payload)) in &self.entries {
            let decoded = record::decode_payload(payload);
            let decoded = decoded.map_err(|cause| LogError::Unreadable { index, cause })?;
            if let RaftPayload::Membership(membership) = decoded {
                memberships.push((index, membership));
            }
        }
        Ok(memberships)
    }

    /// All changes in order, including refused ones.
    ///
    /// # Errors
    /// [`LogError::Missing`] or [`LogError::Unreadable`].
    pub fn changes(&self) -> Result<Vec<(u64, Change)>, LogError> {
        let mut changes = Vec::new();
        let mut parts: Option<Parts> = None;
        let first = self.entries.keys().next().copied().unwrap_or_default();
        for (expected, (&index, (term, payload))) in (first..).zip(&self.entries) {
            if index != expected {
                return Err(LogError::Missing { index: expected });
            }
            let unreadable = |cause| LogError::Unreadable { index, cause };
            let RaftPayload::Normal(proposal) =
                record::decode_payload(payload).map_err(unreadable)?
            else {
                continue;
            };
            let proposal = proposal.decode().map_err(unreadable)?;
            if proposal.term() != *term {
                continue;
            }
            match proposal {
                Proposal::Change { term: _, change } => changes.push((index, change)),
                Proposal::Part {
                    term,
                    format: _,
                    id,
                    number,
                    bytes,
                } => parts = Parts::with(parts, (term, id), number, bytes, index),
                Proposal::Commit {
                    term,
                    format: _,
                    id,
                    parts: count,
                    digest,
                } => {
                    let whole = parts
                        .take()
                        .filter(|parts| parts.are(term, id, count, index));
                    let joined = whole.map(|parts| record::join_parts(&parts.bytes, &digest));
                    match joined {
                        Some(Ok(change)) => changes.push((index, change)),
                        Some(Err(InvalidParts::Decode(cause))) => return Err(unreadable(cause)),
                        Some(Err(InvalidParts::Digest { .. })) | None => {}
                    }
                }
            }
        }
        Ok(changes)
    }
}

/// The first parts of one large change, in order.
struct Parts {
    of: (u64, u128),
    first: u64,
    bytes: Vec<Bytes>,
}

impl Parts {
    fn with(
        before: Option<Self>,
        of: (u64, u128),
        number: u32,
        part: Bytes,
        index: u64,
    ) -> Option<Self> {
        if number == 0 {
            return Some(Self {
                of,
                first: index,
                bytes: vec![part],
            });
        }
        let mut parts = before?;
        let next = u32::try_from(parts.bytes.len()).ok()?;
        if parts.of != of || next != number {
            return None;
        }
        parts.bytes.push(part);
        Some(parts)
    }

    fn are(&self, term: u64, id: u128, count: u32, at: u64) -> bool {
        self.of == (term, id)
            && u32::try_from(self.bytes.len()) == Ok(count)
            && at - self.first <= raft_store::limits::PARTS_SPAN_MAX
    }
}
