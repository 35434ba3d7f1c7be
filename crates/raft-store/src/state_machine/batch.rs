//! Reads committed entries in batches, and estimates how long each batch takes to apply.

use std::io;

use futures::{Stream, TryStreamExt as _};
use hosts::{Projection, RecordsTouched};
use openraft::EntryPayload;
use openraft::storage::{ApplyResponder, EntryResponder};

use crate::limits::{APPLY_ENTRIES_MAX, READ_BYTES_MAX, RECORDS_APPLIED_INLINE};
use crate::raft::{RaftEntry, RaftLogId, RaftMembership, TypeConfig};
use crate::record::{DecodeError, Proposal};

/// Committed entries that are applied, published and answered together.
#[derive(Default)]
pub(super) struct Batch {
    pub(super) entries: Vec<CommittedEntry>,
    /// About how many records they write or remove.
    records: RecordsTouched,
    /// Whether one of them commits a change in parts. Only large changes are split, and they are decoded when applied.
    has_split_change: bool,
    /// The length of their proposals.
    bytes: usize,
}

/// A committed entry with its decoded content.
pub(super) struct CommittedEntry {
    pub(super) log_id: RaftLogId,
    pub(super) content: Content,
    /// Answers the proposer, if it is on this node.
    pub(super) responder: Option<ApplyResponder<TypeConfig>>,
}

/// The decoded content of an entry.
pub(super) enum Content {
    Blank,
    Membership(RaftMembership),
    Proposal(Result<Box<Proposal>, DecodeError>),
}

impl Batch {
    /// Reads up to [`APPLY_ENTRIES_MAX`] entries, and none after one that makes the batch long or
    /// completes [`READ_BYTES_MAX`]: the memory limit is checked only when they are applied. The
    /// second value is false at the end of `entries`. The batch is valid after an error, too.
    pub(super) async fn read<S>(hosts: &Projection, entries: &mut S) -> (Self, io::Result<bool>)
    where
        S: Stream<Item = io::Result<EntryResponder<TypeConfig>>> + Unpin,
    {
        let mut batch = Self::default();
        while batch.entries.len() < APPLY_ENTRIES_MAX
            && batch.bytes < READ_BYTES_MAX
            && !batch.is_long()
        {
            match entries.try_next().await {
                Ok(Some((entry, responder))) => {
                    let RaftEntry { log_id, payload } = entry;
                    let content = match payload {
                        EntryPayload::Blank => Content::Blank,
                        EntryPayload::Membership(members) => Content::Membership(members),
                        EntryPayload::Normal(proposal) => {
                            batch.bytes += proposal.bytes().len();
                            Content::Proposal(proposal.decode().map(Box::new))
                        }
                    };
                    batch.estimate(hosts, &content);
                    batch.entries.push(CommittedEntry {
                        log_id,
                        content,
                        responder,
                    });
                }
                Ok(None) => return (batch, Ok(false)),
                Err(error) => return (batch, Err(error)),
            }
        }
        (batch, Ok(true))
    }

    /// Whether applying it would block a thread for longer than a few milliseconds.
    pub(super) const fn is_long(&self) -> bool {
        self.has_split_change || self.records.count() > RECORDS_APPLIED_INLINE
    }

    /// Adds the work of one entry.
    fn estimate(&mut self, hosts: &Projection, content: &Content) {
        if let Content::Proposal(Ok(proposal)) = content {
            match proposal.as_ref() {
                Proposal::Change { term: _, change } => self.records.add(hosts, change),
                Proposal::Part { .. } => {}
                Proposal::Commit { .. } => self.has_split_change = true,
            }
        }
    }
}
