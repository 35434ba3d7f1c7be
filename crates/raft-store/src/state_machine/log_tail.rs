//! The log entries after the last applied change, for a node that gives up its log (ADR 30).
//!
//! The commit index is flushed with the next write, or seconds later. After a crash, the last changes
//! that the node has acknowledged may thus be in its log, but not in its state.

use std::io;

use hosts::{Projection, Revision};

use crate::change_parts::Parts;
use crate::log::Log;
use crate::log_store::entry_from;
use crate::raft::{RaftEntry, RaftMembership, RaftPayload};
use crate::record::{Proposal, join_parts};

/// The end of a log, committed or not.
#[derive(Debug)]
pub struct LogTail(Vec<RaftEntry>);

impl LogTail {
    /// Reads the entries after the last change of `applied`. Blocks.
    pub fn read(log: &Log, applied: &Projection) -> io::Result<Self> {
        let end = log.state().last.map_or(0, |last| last.index + 1);
        let start = match applied.revision().get() {
            // No change is applied, and entry 0 has the first members.
            0 => 0,
            last_change => end.min(last_change + 1),
        };
        let entries = log.read(start..end, None)?.into_iter().map(entry_from);
        entries.collect::<io::Result<_>>().map(Self)
    }

    /// The last membership in the entries after the index `applied`.
    pub(crate) fn membership_after(&self, applied: Option<u64>) -> Option<&RaftMembership> {
        let mut newest_first = self.0.iter().rev();
        newest_first.find_map(|RaftEntry { log_id, payload }| match payload {
            RaftPayload::Membership(members) if Some(log_id.index) > applied => Some(members),
            _ => None,
        })
    }

    /// Applies the changes that `projection` lacks, as if all were committed.
    pub fn apply_to(self, mut projection: Projection) -> io::Result<Projection> {
        let mut parts = Parts::default();
        for RaftEntry { log_id, payload } in self.0 {
            let revision = Revision::new(log_id.index);
            let RaftPayload::Normal(proposal) = payload else {
                continue;
            };
            let proposal = proposal.decode().map_err(io::Error::other)?;
            if revision <= projection.revision() || proposal.term() != log_id.leader_id.term {
                continue;
            }
            parts.discard_void(log_id);
            let applied = match proposal {
                Proposal::Change { change, .. } => projection.apply(revision, &change),
                Proposal::Part {
                    id, number, bytes, ..
                } => {
                    match number {
                        0 => parts.begin(log_id, id, bytes),
                        _ => parts.add(id, number, bytes),
                    }
                    continue;
                }
                Proposal::Commit {
                    id,
                    parts: count,
                    digest,
                    ..
                } => {
                    let Some(bytes) = parts.commit(id, count) else {
                        continue;
                    };
                    let change = join_parts(&bytes, &digest).map_err(io::Error::other)?;
                    projection.apply(revision, &change)
                }
            };
            if let Err(rejection) = applied {
                tracing::debug!(%revision, %rejection, "a change in the log has no effect");
            }
        }
        Ok(projection)
    }
}
