//! Sizes of log, snapshot and state, and the speed of the disk, for the node's status.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;

use crate::applied::Applied;
use crate::histogram::Histogram;
use crate::limits::{SMALL_SNAPSHOT_BYTES, SPARE_BYTES};
use crate::log::Log;
use crate::raft::RaftLogId;
use crate::snapshot::{SnapshotFile, Snapshots};

/// Measures a store; clones measure the same one.
#[derive(Debug, Clone)]
pub struct StoreStats {
    log: Log,
    snapshots: Snapshots,
    applied: watch::Receiver<Arc<Applied>>,
}

/// Sizes at one moment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoreSizes {
    /// Size of the log's files in bytes.
    pub log_bytes: u64,
    /// Size of the log after the last entry that the snapshot covers, in bytes.
    pub uncovered_log_bytes: u64,
    /// Number of segment files.
    pub log_segments: usize,
    /// The index of the last purged entry; `None` if the log has every entry. A node whose log ends
    /// before it needs the snapshot.
    pub purged_index: Option<u64>,
    /// The last entry that the snapshot covers; `None` without a snapshot.
    pub snapshot_last: Option<RaftLogId>,
    /// Size of the snapshot in bytes; 0 without one.
    pub snapshot_bytes: u64,
    /// Number of rows in the snapshot; 0 without one.
    pub snapshot_rows: u64,
    /// Number of rows in the current state: hosts, answered requests, history and named snapshots.
    pub state_rows: u64,
}

impl StoreSizes {
    /// The size that a snapshot of the current state would have, in bytes. It is estimated from the
    /// average row of the existing one.
    pub const fn state_bytes(&self) -> u64 {
        match self.snapshot_rows {
            0 => self.state_rows * ROW_BYTES,
            rows => self.snapshot_bytes.saturating_mul(self.state_rows) / rows,
        }
    }

    /// Whether most of the log is about data that was deleted or replaced since.
    pub const fn is_log_mostly_unused(&self) -> bool {
        self.log_bytes > 2 * self.state_bytes() + SPARE_BYTES
    }

    /// Whether the snapshot covers less than half of the log. Otherwise the log becomes shorter by a
    /// purge, and a newer snapshot would cost more than it frees.
    pub const fn is_log_mostly_uncovered(&self) -> bool {
        self.uncovered_log_bytes > self.log_bytes / 2
    }

    /// Whether most of the snapshot is data that was deleted since. The next one costs less than
    /// half of it, and is followed by a write of the stored state.
    pub const fn is_snapshot_mostly_unused(&self) -> bool {
        self.snapshot_bytes > 2 * self.state_bytes() + SMALL_SNAPSHOT_BYTES
    }
}

/// Size of a row in a snapshot, while there is none: that of a host with a few names.
const ROW_BYTES: u64 = 200;

impl StoreStats {
    pub(super) const fn new(
        log: Log,
        snapshots: Snapshots,
        applied: watch::Receiver<Arc<Applied>>,
    ) -> Self {
        Self {
            log,
            snapshots,
            applied,
        }
    }

    /// Fails if the log can no longer be written.
    pub fn check_log(&self) -> io::Result<()> {
        self.log.check()
    }

    /// The typical duration of a recent flush of the log; `None` after too few flushes.
    pub fn flush_time(&self) -> Option<Duration> {
        self.log.flush_time()
    }

    /// How long the log has waited for the disk; zero if it has nothing to write.
    pub fn disk_wait(&self) -> Duration {
        self.log.disk_wait()
    }

    /// How long the flushes of the log since its start took.
    pub fn flushes(&self) -> &Histogram {
        self.log.flushes()
    }

    /// The number of bytes written to the log since its start.
    pub fn written_bytes(&self) -> u64 {
        self.log.written_bytes()
    }

    /// The current sizes, without disk access.
    pub fn sizes(&self) -> StoreSizes {
        let log = self.log.state();
        let snapshot = self.snapshots.current().clone();
        let file = snapshot.as_ref().map(|current| &current.file);
        let last = snapshot
            .as_ref()
            .and_then(|current| current.meta.last_log_id);
        let applied = Arc::clone(&self.applied.borrow());
        StoreSizes {
            log_bytes: log.bytes,
            uncovered_log_bytes: self.log.bytes_after(last.map(|last| last.index)),
            log_segments: log.segments,
            purged_index: log.purged.map(|id| id.index),
            snapshot_last: last,
            snapshot_bytes: file.map_or(0, SnapshotFile::len),
            snapshot_rows: file.map_or(0, SnapshotFile::rows),
            state_rows: applied.projection.rows_len() as u64,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    /// The sizes of a node whose snapshot has 100,000 rows in 20 MiB.
    fn sizes(log_bytes: u64, state_rows: u64) -> StoreSizes {
        StoreSizes {
            log_bytes,
            uncovered_log_bytes: log_bytes,
            log_segments: 1,
            purged_index: None,
            snapshot_last: None,
            snapshot_bytes: 20 * MIB,
            snapshot_rows: 100_000,
            state_rows,
        }
    }

    #[test]
    fn a_snapshot_is_mostly_unused_after_more_than_half_of_its_rows_were_deleted() {
        for (rows, is_unused) in [(200_000, false), (50_000, false), (45_000, true), (1, true)] {
            let sizes = sizes(0, rows);
            assert_eq!(sizes.is_snapshot_mostly_unused(), is_unused, "{rows}");
        }
    }

    #[test]
    fn a_log_is_mostly_unused_if_it_is_much_longer_than_the_state() {
        for (log, rows, is_unused) in [
            (48 * MIB, 100_000, false),
            (49 * MIB, 100_000, true),
            (8 * MIB, 1, false),
            (9 * MIB, 1, true),
        ] {
            let sizes = sizes(log, rows);
            assert_eq!(sizes.is_log_mostly_unused(), is_unused, "{log}, {rows}");
        }
    }

    #[test]
    fn a_snapshot_that_covers_half_of_the_log_is_enough_for_a_purge() {
        for (uncovered_log_bytes, is_mostly) in [(0, false), (5 * MIB, false), (6 * MIB, true)] {
            let sizes = StoreSizes {
                uncovered_log_bytes,
                ..sizes(10 * MIB, 100_000)
            };
            assert_eq!(sizes.is_log_mostly_uncovered(), is_mostly, "{sizes:?}");
        }
    }

    #[test]
    fn the_size_of_the_state_is_estimated_without_a_snapshot() {
        let sizes = StoreSizes {
            snapshot_bytes: 0,
            snapshot_rows: 0,
            ..sizes(0, 1000)
        };
        assert_eq!(sizes.state_bytes(), 1000 * ROW_BYTES);
        assert!(!sizes.is_snapshot_mostly_unused());
    }
}
