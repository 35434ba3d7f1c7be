//! The limits of connections, replication and forwarded changes, each with its reason.

use std::time::Duration;

/// Size of the chunks in which files and large commands are sent, 64 KiB: earlier clients expect it.
pub const CHUNK_BYTES: usize = 64 * 1024;

/// Largest message between nodes, 4 MiB: gRPC's default, and far more than one append carries.
pub const PEER_MESSAGE_BYTES_MAX: usize = 4 * 1024 * 1024;

/// The most lists of leases in a call or an answer: for nine nodes, 16 routers, and some nodes that are leaving.
pub const LEASE_LISTS_MAX: usize = 32;

/// Rows of an import that the leader task decides itself, in some 5 ms; a larger import gets a thread of its own.
pub(crate) const ROWS_DECIDED_INLINE: usize = 500;

/// Snapshot pieces that are read ahead of the network: 512 KiB.
pub(crate) const SNAPSHOT_PIECES_IN_FLIGHT: usize = 8;

/// Slowest link that a snapshot is sent over, 1 Mbit/s: its deadline grows with its length.
pub(crate) const SNAPSHOT_BYTES_PER_SECOND_MIN: u64 = 128 * 1024;

/// How long a peer may take to receive and flush the entries of one append: 256 KiB at 0.5 Mbit/s, or a disk that
/// stalls. Heartbeats detect a dead peer earlier.
pub(crate) const APPEND_TIME: Duration = Duration::from_secs(5);

/// Unanswered messages of one append stream. Each commit needs two, its entries and then its index: with fewer than
/// eight, an entry would wait for the index of earlier ones.
pub(crate) const APPENDS_UNANSWERED: usize = 8;

/// Unanswered bytes of one append stream after which no further message is sent: four full messages.
pub(crate) const APPEND_BYTES_UNANSWERED: usize = 1024 * 1024;

/// Send buffer of a connection to another node. The kernel doubles it for its own bookkeeping. A ping, or a heartbeat
/// on another connection, waits behind these bytes: 0.3 s at 1 Mbit/s. A link with a round trip of 5 ms still carries
/// 80 Mbit/s.
pub(crate) const SEND_BUFFER_BYTES: usize = 32 * 1024;

/// Calls that one connection may have open; further ones wait. Each may hold 400 KB of an unread answer (the default of
/// `h2`, which cannot be changed here), so a connection holds 50 MB at most.
pub const CALLS_PER_CONNECTION: u32 = 128;

/// Streams for forwarded commands that are used again: half of the calls of a connection, so that they starve no other call.
pub(crate) const FORWARD_STREAMS_KEPT: usize = CALLS_PER_CONNECTION as usize / 2;

/// How long a leader keeps such a stream without a command. A follower uses it for half as long.
pub const FORWARD_IDLE_TIME: Duration = Duration::from_secs(2);

/// Bytes of one answer from another node that wait here while the client does not read: two chunks. For all calls of a
/// connection, that is 16 MiB.
pub(crate) const SHARED_WINDOW_BYTES: u32 = 128 * 1024;

/// A read waits at least this long for its node to catch up, unless its deadline is earlier.
pub(crate) const CATCH_UP_TIME_MIN: Duration = Duration::from_secs(1);

/// A read waits no longer than this for its node to catch up: even a small router applies the largest change in time.
pub const CATCH_UP_TIME_MAX: Duration = Duration::from_secs(10);

/// How often a leadership transfer checks whether the successor still answers.
pub(crate) const TRANSFER_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// How long a leadership transfer may take when a leader stops. It takes some 5 ms; if it fails, the others elect a
/// leader.
pub(crate) const TRANSFER_TIME: Duration = Duration::from_secs(2);
