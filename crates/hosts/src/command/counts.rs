//! The numbers in the outcomes of commands about many hosts.

use std::sync::Arc;

use crate::record::RecordCounts;
use crate::snapshot::SnapshotId;
use crate::time::Timestamp;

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
    /// Its id.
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
