//! All limits of this crate, with their reasons.

use std::time::Duration;

/// Maximum size of an encoded proposal in bytes. Such an entry is flushed and sent in a few
/// milliseconds, so that no heartbeat waits behind it. Larger changes are split into parts.
pub const PROPOSAL_BYTES_MAX: usize = 256 * 1024;

/// Maximum payload of a log entry in bytes: a proposal and its envelope. Larger entries from peers
/// are rejected before they are parsed.
pub const ENTRY_BYTES_MAX: usize = PROPOSAL_BYTES_MAX + 1024;

/// Maximum size in bytes of a change that is split into parts.
/// A node keeps the parts in memory until they are committed.
pub const CHANGE_BYTES_MAX: usize = hosts::limits::CHANGE_BYTES_MAX;

/// Maximum number of entries from the first part of a change to its commit. Snapshots wait for the
/// commit, and an abandoned change must not block them for ever.
pub const PARTS_SPAN_MAX: u64 = 4096;

/// Maximum size in bytes of a command or answer between peers: that of the largest change.
pub const COMMAND_BYTES_MAX: usize = CHANGE_BYTES_MAX;

/// Maximum size in bytes of a Raft message between peers: the default limit of gRPC. An append
/// request has at most [`APPEND_BYTES_MAX`] and one entry more.
pub const PEER_MESSAGE_BYTES_MAX: usize = 4 * 1024 * 1024;

/// Maximum bytes of entries that are read from the log at once to be applied.
pub const READ_BYTES_MAX: usize = 1024 * 1024;

/// Maximum bytes of entries in one append request. A request must arrive within its timeout on the
/// slowest link between two nodes, or it is repeated for ever.
pub const APPEND_BYTES_MAX: usize = PROPOSAL_BYTES_MAX;

/// Maximum number of nodes in a cluster, including learners. Raft's costs grow with each node.
pub const MEMBERS_MAX: usize = 64;

/// Maximum size of a row of the state in bytes. A host with the maximum in every field has 26 KiB,
/// and a row of the history can contain two.
pub const ROW_BYTES_MAX: usize = 60 * 1024;

/// Maximum size of a snapshot frame's content in bytes. A frame contains whole rows.
pub const FRAME_BYTES_MAX: usize = 64 * 1024;

/// Maximum size in bytes of a snapshot from a peer: 1 million hosts and 2 million old records of
/// named snapshots with 1 KiB each, a full request table and a full history.
pub const SNAPSHOT_BYTES_MAX: u64 = 4 * 1024 * 1024 * 1024;

/// Number of revisions whose requests and changes share one value of the state store. The cost of a
/// value in sled does not depend on its size, and all of them are usually written together.
pub const REVISIONS_TOGETHER: u64 = 4;

/// Maximum number of rows in one batch of the state store. If a batch or a leaf of up to 17 rows
/// exceeds 128 KiB, sled writes it to a file that it never flushes. Only leaves of records with the
/// maximum in every field are that large. If a power cut destroys such a file, the state is
/// rebuilt.
pub const BATCH_ROWS_MAX: usize = 64;

/// Maximum size of a batch in bytes, for the same reason.
pub const BATCH_BYTES_MAX: usize = 100 * 1024;

/// Bytes written to the state store between two flushes of a long write: sled keeps unflushed data
/// in memory, several times over.
pub const UNFLUSHED_BYTES_MAX: usize = 8 * 1024 * 1024;

/// Unused bytes that a log or a stored state may have, in addition to as many as are in use. Above
/// it, the data is written again: rarely enough to spare flash, and early enough for routers with
/// little of it.
pub const SPARE_BYTES: u64 = 8 * 1024 * 1024;

/// The state store is written once that saves the next start the work for so many rows, unless the
/// write is deferred. It is not written for single changes: their rows would wear flash more than
/// the log, which has all of them. After a kill, the next start applies the changes since the last
/// write or snapshot again. So does the start after a stop at which so many keys were waiting.
pub const STORED_AFTER_ROWS: usize = 32_768;

/// The work of a start for a log entry, apart from what it changes, in rows: the entry itself, its
/// request and its row in the history.
pub const ENTRY_COST_ROWS: u64 = 3;

/// Number of entries since the last write of the state store from which the next one is deferred.
/// A lasting load of single changes reaches it before [`STORED_AFTER_ROWS`] and before the default
/// of a snapshot. A series of imports does not.
pub const DEFERRED_FROM_ENTRIES: u64 = 8192;

/// Memory limit in bytes up to which a node has no state store. sled takes some 10 MiB while it is
/// written or opened, and the few hosts of such a node are loaded quickly from snapshot and log.
pub const SMALL_NODE_BYTES: u64 = 128 * 1024 * 1024;

/// Number of changed keys at which a write begins in any case. They take some 12 MiB. `apply` waits
/// until the writer has taken them, so that memory is bounded if the disk is slower than the changes.
pub const PENDING_ROWS_MAX: usize = 4 * STORED_AFTER_ROWS;

/// Minimum time between two snapshots, if the last one had more than [`SMALL_SNAPSHOT_BYTES`]. Under
/// full load, 10,000 entries follow each other in one second, and a snapshot with the request table
/// and the history has some megabytes.
pub const SNAPSHOT_INTERVAL: Duration = Duration::from_secs(10);

/// Size in bytes up to which snapshots are built whenever openraft requests one.
pub const SMALL_SNAPSHOT_BYTES: u64 = 1024 * 1024;

/// Maximum number of entries that are applied, published and answered together.
pub const APPLY_ENTRIES_MAX: usize = 256;

/// Records that a batch of entries may touch to be applied on a thread of the async runtime, which
/// takes some 5 ms. A full batch of single changes touches fewer.
pub const RECORDS_APPLIED_INLINE: usize = 1000;

/// Records of a state that may be freed on a thread of the async runtime, in a few milliseconds.
pub const RECORDS_FREED_INLINE: usize = 10_000;

/// Maximum size of the `IDENTITY` file in bytes.
pub const IDENTITY_BYTES_MAX: usize = 4096;
