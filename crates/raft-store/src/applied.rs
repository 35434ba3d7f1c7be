//! The state after an applied entry, as it is published, stored and written to snapshots.
//!
//! `state_machine` publishes each one as the newest value of a `watch`.

use std::sync::{Arc, OnceLock};

use hosts::{Digest, Projection};

use crate::blocking::drop_on_thread;
use crate::disk::Work;
use crate::limits::RECORDS_FREED_INLINE;
use crate::raft::{RaftLogId, StoredMembership};
use crate::record::PositionRow;

/// The state after the last applied entry. Immutable: later entries create a new one.
///
/// Two nodes that report the same applied index must report the same [`Applied::digest`]; otherwise
/// they have diverged.
#[derive(Debug, Clone, Default)]
pub struct Applied {
    /// Hosts, answered requests, named snapshots and history. Its revision is lower than `applied`
    /// if the last entries were blank, memberships, parts or rejected changes.
    pub projection: Arc<Projection>,
    /// The last applied entry; `None` before the first one.
    pub applied: Option<RaftLogId>,
    /// The last applied membership.
    pub membership: StoredMembership,
    /// Frees the projection on a thread if that takes long. Keep an [`Applied`], not only its
    /// projection, where the last owner may be a task.
    pub(crate) release: Arc<Release>,
}

impl Applied {
    /// The index of the last applied entry.
    pub fn index(&self) -> Option<u64> {
        self.applied.map(|id| id.index)
    }

    /// The same log position with another projection.
    pub fn with_projection(&self, projection: Projection) -> Arc<Self> {
        let projection = Arc::new(projection);
        let release = self.release.next();
        release.keep(Arc::clone(&projection));
        Arc::new(Self {
            projection,
            release: Arc::new(release),
            ..self.clone()
        })
    }

    /// Notes that a large change has replaced `before` by this state, so that they share little
    /// memory.
    pub(crate) fn separate_from(&mut self, before: &Self) {
        self.release = Arc::new(before.release.next());
        before.release.keep(Arc::clone(&before.projection));
    }

    /// The digest of the projection, to be compared between nodes at equal indexes.
    pub fn digest(&self) -> Digest {
        self.projection.digest()
    }

    /// The metadata that is stored with the rows of this state.
    pub(crate) fn position_row(&self) -> PositionRow {
        PositionRow {
            applied: self.applied,
            membership: self.membership.clone(),
            position: self.projection.position(),
            digest: self.projection.digest(),
            hosts: self.projection.len() as u64,
            snapshots: self.projection.snapshots_len() as u64,
            changes: self.projection.history_len() as u64,
        }
    }
}

/// Frees the records that only the states with this value use.
///
/// The maps of 200,000 hosts take a tenth of a second to free, and the last owner of a state pays
/// for it: perhaps a request, on a thread that heartbeats need. States between two large changes
/// share most of their memory, and one [`Release`], which keeps the last of them. The others free
/// little when they are dropped. After the last of them, the release frees the rest on a thread.
#[derive(Debug)]
pub(crate) struct Release {
    work: Work,
    /// The last of these states, once a large change has replaced it.
    last: OnceLock<Arc<Projection>>,
}

impl Release {
    /// A release that frees records as `work` specifies.
    pub(crate) const fn new(work: Work) -> Self {
        Self {
            work,
            last: OnceLock::new(),
        }
    }

    /// A release for the next states.
    const fn next(&self) -> Self {
        Self::new(self.work)
    }

    /// Keeps the last state. A later call has no effect.
    fn keep(&self, last: Arc<Projection>) {
        drop(self.last.set(last));
    }
}

impl Default for Release {
    /// Frees records where the last state is dropped.
    fn default() -> Self {
        Self::new(Work::Inline)
    }
}

impl Drop for Release {
    fn drop(&mut self) {
        // Another owner, such as the writer of the hosts file, is on a thread of its own.
        let Some(last) = self.last.take().and_then(Arc::into_inner) else {
            return;
        };
        if last.len() + last.snapshot_rows() > RECORDS_FREED_INLINE {
            drop_on_thread(self.work, last);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_state_before_a_large_change_is_freed_after_all_that_share_its_memory() {
        let earlier = Applied::default();
        let last = Applied {
            projection: Arc::default(),
            ..earlier.clone()
        };
        let mut next = Applied {
            projection: Arc::default(),
            ..last.clone()
        };
        next.separate_from(&last);
        let freed = Arc::downgrade(&last.projection);
        drop(last);
        assert!(freed.upgrade().is_some(), "a reader has an earlier state");
        drop(earlier);
        assert!(freed.upgrade().is_none());
        drop(next);
    }
}
