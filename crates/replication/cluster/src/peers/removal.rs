//! Notices that this node was removed from the cluster, or is a copy of a node that runs.
//!
//! The leader stops sending entries to a node that it removes, so the node does not learn of it from the log. Every
//! message of a node says since when it is a member, and a member that knows of its removal refuses the message. If the
//! cluster has revoked the certificate of the node as well, members refuse the connection instead.

use super::Peers;
use crate::connect::is_revoked;
use futures::FutureExt as _;
use proto::Reason;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio_util::sync::CancellationToken;
use tonic::Status;
use tonic_types::StatusExt as _;

/// Why this node cannot take part any more.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Exclusion {
    /// The cluster has removed it.
    Removed,
    /// Its certificate is revoked: it was removed, or another key has replaced its own.
    Revoked,
    /// Another process runs under its id.
    Copy,
    /// Another node continues the cluster, after a recovery or a restore.
    Superseded,
}

/// What this node knows of its removal.
#[derive(Debug, Default)]
pub(super) struct Removal {
    /// A log index at which this node is a member, once that is certain.
    member_since: OnceLock<u64>,
    /// This node was added to an existing cluster.
    was_added: AtomicBool,
    /// Cancelled when a member says that this node was removed.
    is_removed: CancellationToken,
    /// Cancelled when a member refuses the certificate of this node as revoked.
    is_revoked: CancellationToken,
    /// Cancelled when another process of this node is found.
    is_copy: CancellationToken,
    /// Cancelled when another node says that it continues the cluster.
    is_superseded: CancellationToken,
}

impl Removal {
    pub(super) fn member_since(&self) -> Option<u64> {
        self.member_since.get().copied()
    }

    /// Whether this node was added to an existing cluster, and does not know since when it is a member.
    pub(super) fn joins(&self) -> bool {
        self.was_added.load(Ordering::Relaxed) && self.member_since().is_none()
    }

    /// Reads the error of a call to a member.
    pub(super) fn note(&self, status: &Status) {
        let info = status.get_details_error_info();
        match info.map(|info| Reason::from(info.reason.as_str())) {
            Some(Reason::Removed) => self.is_removed.cancel(),
            Some(Reason::Copy) => self.note_copy(),
            _ if is_revoked(status) => self.is_revoked.cancel(),
            _ => {}
        }
    }

    pub(super) fn note_copy(&self) {
        self.is_copy.cancel();
    }

    pub(super) fn is_copy(&self) -> bool {
        self.is_copy.is_cancelled()
    }
}

impl Peers {
    /// Records that this node is a member at the log index `since`. From now on, the others tell it when it is no longer.
    pub fn set_member_since(&self, since: u64) {
        self.removal.member_since.get_or_init(|| since);
    }

    /// Records that this node was added to an existing cluster. Until its log shows this, the leader tells it whether
    /// it was removed again.
    pub fn set_added(&self) {
        self.removal.was_added.store(true, Ordering::Relaxed);
    }

    /// Records that another process runs under the id of this node, which must stop.
    pub(crate) fn note_copy(&self) {
        self.removal.note_copy();
    }

    /// Records that another node continues the cluster without this one, which must stop.
    pub fn note_superseded(&self) {
        self.removal.is_superseded.cancel();
    }

    /// Whether [`Self::until_excluded`] would return at once.
    pub fn is_excluded(&self) -> bool {
        self.until_excluded().now_or_never().is_some()
    }

    /// Returns when a member has answered that this node cannot take part any more.
    pub async fn until_excluded(&self) -> Exclusion {
        tokio::select! {
            biased;
            () = self.removal.is_removed.cancelled() => Exclusion::Removed,
            () = self.removal.is_revoked.cancelled() => Exclusion::Revoked,
            () = self.removal.is_copy.cancelled() => Exclusion::Copy,
            () = self.removal.is_superseded.cancelled() => Exclusion::Superseded,
        }
    }
}
