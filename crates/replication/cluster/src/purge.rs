//! Purges the log some time after a snapshot covers it, and takes snapshots that free disk space.
//!
//! A node that was away for long gets the newest snapshot, and then the entries after it. Under full load, several more
//! snapshots are taken while one is being sent. If the log were purged at each, the node would need the next snapshot,
//! and so on until the load ends.
//!
//! openraft requests snapshots by the number of entries, but the store refuses those that are not worth their cost yet.
//! They are requested again here. An import has few, but large entries: a log that is long in bytes is covered by a
//! snapshot and purged completely. After a large deletion, the log and the last snapshot consist mostly of deleted data,
//! and are replaced in the same way. The store must build these snapshots, because they free disk space.
//!
//! Under load, the store defers the writes of its state. They are requested here: before a purge, so that state and log
//! can always replace a damaged snapshot, and when the load has ended.

use crate::raft::Raft;
use crate::tasks::PartResult;
use openraft::async_runtime::WatchReceiver as _;
use raft_store::raft::{RaftLogId, RaftTimings};
use raft_store::snapshot::Snapshots;
use raft_store::state::StoredState;
use raft_store::{StoreSizes, StoreStats};
use tokio::time::sleep;

/// Purges entries: only those that a snapshot has covered for `keep_log`, and never the last
/// `snapshot_keep` before the snapshot unless the log is too long. An entry is gone after one and a half times
/// `keep_log` at most.
///
/// # Errors
/// Raft has stopped, or the state or the last purge could not be written.
pub async fn run(
    raft: Raft,
    snapshots: Snapshots,
    state: StoredState,
    store: StoreStats,
    timings: RaftTimings,
) -> PartResult {
    // The last entry that a snapshot covered at the check before the last one, and at the last one.
    let (mut earlier, mut last) = (0_u64, 0);
    let mut purged = 0;
    let mut last_applied = 0;
    loop {
        let sizes = store.sizes();
        let is_long = is_long(&sizes, timings.log_bytes);
        let (applied, covered) = {
            let metrics = raft.metrics();
            let now = metrics.borrow_watched();
            let index = |last: Option<RaftLogId>| last.map_or(0, |last| last.index);
            (index(now.last_applied), index(now.snapshot))
        };
        let frees_space =
            is_long && sizes.is_log_mostly_uncovered() || sizes.is_snapshot_mostly_unused();
        if frees_space {
            snapshots.require(sizes.snapshot_last.map_or(0, |last| last.index + 1));
        }
        let is_behind = applied.saturating_sub(covered) >= timings.snapshot_entries;
        if frees_space || is_behind {
            raft.trigger().snapshot().await?;
        }
        let kept = if is_long { 0 } else { timings.snapshot_keep };
        let upto = earlier.saturating_sub(kept);
        if upto > purged {
            state.include(upto).await?;
            raft.trigger().purge_log(upto).await?;
            purged = upto;
        }
        let is_loaded = applied.saturating_sub(last_applied) >= LOAD_ENTRIES;
        if !is_loaded {
            state.catch_up().await?;
        }
        last_applied = applied;
        (earlier, last) = (last, covered);
        sleep(timings.keep_log / 2).await;
        // Raft does not wait for a purge, so it gets its error only at the next change.
        store.check_log()?;
    }
}

/// Whether the log is longer than `bytes_max`, or most of it is about data that was deleted since. A snapshot costs as
/// much as its own size, so the log may become as long as that.
fn is_long(sizes: &StoreSizes, bytes_max: u64) -> bool {
    sizes.log_bytes > bytes_max.max(sizes.snapshot_bytes) || sizes.is_log_mostly_unused()
}

/// The number of entries between two checks that counts as a load: 100 per second by default.
const LOAD_ENTRIES: u64 = 1000;

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    /// The sizes of a node with as many rows in its state as in its snapshot.
    const fn sizes(log_bytes: u64, snapshot_bytes: u64) -> StoreSizes {
        StoreSizes {
            log_bytes,
            uncovered_log_bytes: log_bytes,
            log_segments: 1,
            purged_index: None,
            snapshot_last: None,
            snapshot_bytes,
            snapshot_rows: 100_000,
            state_rows: 100_000,
        }
    }

    #[test]
    fn the_limit_of_the_log_is_the_configured_one_or_the_size_of_a_larger_snapshot() {
        for (log, snapshot, expected) in [
            (32 * MIB, 20 * MIB, false),
            (33 * MIB, 20 * MIB, true),
            (33 * MIB, 100 * MIB, false),
            (101 * MIB, 100 * MIB, true),
        ] {
            let sizes = sizes(log, snapshot);
            assert_eq!(is_long(&sizes, 32 * MIB), expected, "{sizes:?}");
        }
    }

    #[test]
    fn a_log_about_deleted_hosts_is_long_below_that_limit() {
        assert!(is_long(&sizes(12 * MIB, MIB), 32 * MIB));
        assert!(!is_long(&sizes(9 * MIB, MIB), 32 * MIB));
    }
}
