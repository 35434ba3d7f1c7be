//! The outcomes of commands, with their counts.

use crate::change::recovery::RecoveryKind;
use crate::failover::Rejoin;
use crate::host::{Host, HostId};
use crate::record::RecordCounts;
use crate::snapshot::SnapshotId;
use crate::trust::TrustOutcome;
use crate::value::{Revision, Timestamp};
use std::sync::Arc;

/// The outcome of a command.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// The new host.
    Added(Arc<Host>),
    /// The host after the update.
    Updated(Arc<Host>),
    /// The deleted host.
    Deleted(HostId),
    /// How many rows were created, updated and skipped.
    Imported(ImportCounts),
    /// The new snapshot.
    SnapshotCreated(SnapshotMade),
    /// The deleted snapshot.
    SnapshotDeleted(SnapshotId),
    /// The hosts that a rollback changed.
    RolledBack(RollbackCounts),
    /// The hosts that an edit session or a failover command changed.
    Edited(EditCounts),
    /// The hosts that an undo changed.
    Undone(EditCounts),
    /// The number of hosts that were deleted at their end.
    Expired(u32),
    /// The request was withdrawn: it changed nothing and never will.
    Withdrawn,
    /// The changed row of the trust table.
    Trust(TrustOutcome),
    /// The number of changed verdicts.
    Judged(u32),
    /// A node follows the shared verdicts again.
    Rejoined(Rejoin),
    /// One node continues the cluster.
    Recovered {
        /// From which state.
        kind: RecoveryKind,
        /// The last earlier revision that is a position in the history.
        certain: Revision,
    },
}

impl Outcome {
    /// Whether a change with this [`Self::action`] restores earlier rows.
    pub fn is_reversal(action: &str) -> bool {
        matches!(action, "undo" | "rollback")
    }

    /// The kind of the command in one or two words, stable across versions.
    pub fn action(&self) -> &'static str {
        match self {
            Self::Added(_) => "add",
            Self::Updated(_) => "update",
            Self::Deleted(_) => "delete",
            Self::Imported(_) => "import",
            Self::SnapshotCreated(_) => "create snapshot",
            Self::SnapshotDeleted(_) => "delete snapshot",
            Self::RolledBack(_) => "rollback",
            Self::Edited(_) => "edit",
            Self::Undone(_) => "undo",
            Self::Expired(_) => "expire",
            Self::Withdrawn => "withdraw",
            Self::Trust(outcome) => outcome.action(),
            Self::Judged(_) => "judge",
            Self::Rejoined(_) => "rejoin",
            Self::Recovered { kind, .. } => match kind {
                RecoveryKind::Recover => "recover",
                RecoveryKind::Restore => "restore",
            },
        }
    }

    /// The host after the change, if the command was about one host that still exists.
    pub const fn host(&self) -> Option<&Arc<Host>> {
        match self {
            Self::Added(host) | Self::Updated(host) => Some(host),
            Self::Deleted(_)
            | Self::Imported(_)
            | Self::SnapshotCreated(_)
            | Self::SnapshotDeleted(_)
            | Self::RolledBack(_)
            | Self::Edited(_)
            | Self::Undone(_)
            | Self::Expired(_)
            | Self::Withdrawn
            | Self::Trust(_)
            | Self::Recovered { .. }
            | Self::Rejoined(_)
            | Self::Judged(_) => None,
        }
    }
}

/// The hosts that an edit session, a failover command or an undo changed.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct EditCounts {
    /// Created hosts.
    pub created: u32,
    /// Updated hosts.
    pub updated: u32,
    /// Deleted hosts.
    pub deleted: u32,
    /// Hosts that others changed meanwhile, and that keep those changes.
    pub left_out: u32,
    /// The records that it changed. The other numbers are those of hosts.
    pub records: RecordCounts,
}

/// A created snapshot.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct SnapshotMade {
    pub id: SnapshotId,
    /// When it was created.
    pub created: Timestamp,
    /// How many hosts it contains.
    pub hosts: u32,
}

/// The hosts that a rollback changed.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct RollbackCounts {
    /// The snapshot of the hosts before the rollback; `None` if nothing had to be changed.
    pub backup: Option<SnapshotId>,
    /// All hosts after the rollback, as many as the snapshot contains.
    pub hosts: u32,
    /// Hosts restored after their deletion.
    pub created: u32,
    /// Hosts whose fields were restored.
    pub updated: u32,
    /// Hosts deleted because they were added after the snapshot.
    pub deleted: u32,
    /// The records that it changed.
    pub records: RecordCounts,
}

/// The result of an import: `processed` is the sum of `created`, `updated` and `skipped`.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ImportCounts {
    /// Rows in the file.
    pub processed: u32,
    /// Rows that became new hosts.
    pub created: u32,
    /// Rows that changed an existing host.
    pub updated: u32,
    /// Rows that changed nothing: their names belong to another host, or they repeat a row or an existing host.
    pub skipped: u32,
    /// Those skipped rows with information that no host has now.
    pub left_out: LeftOut,
    /// Hosts that an exact import deleted. They are no rows, so `processed` does not include them.
    pub deleted: u32,
    /// The records that it changed. They are no rows either.
    pub records: RecordCounts,
}

/// Skipped rows whose information is lost: one of their names does not exist now, or the host with their names has
/// other fields.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct LeftOut {
    /// The first 100 row numbers, counted from 1, in the order of the file. Shared: a retry gets the same answer.
    pub rows: Arc<[u32]>,
    /// The number of all such rows.
    pub total: u32,
}
