//! The state after an applied entry, as it is published, stored and written to snapshots.
//!
//! `state_machine` publishes each one as the newest value of a `watch`.

mod release;

use std::sync::Arc;

use hosts::{Digest, Projection};

pub(crate) use self::release::Release;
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
