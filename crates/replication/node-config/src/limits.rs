//! The limits of the node, each with its reason. Those of the hosts file and of the cluster are in their crates.

use std::time::Duration;

/// Maximum number of members. More voters only make a Raft group slower.
pub const MEMBERS_MAX: usize = 9;

/// Largest message of a client, 128 KiB: two chunks, and five times the largest record. An incomplete message stays in
/// memory before its caller is authorized, and a connection may have one for each of its calls.
pub const CLIENT_MESSAGE_BYTES_MAX: usize = 128 * 1024;

/// Largest request of services that take only names, numbers and tokens.
pub const SMALL_REQUEST_BYTES_MAX: usize = 16 * 1024;

/// Largest forwarded command: the limit of the store's encoding. An import takes up to twice the size of its text.
pub const COMMAND_BYTES_MAX: usize = raft_store::limits::COMMAND_BYTES_MAX;

/// Imports that a node with this memory limit processes at once: one for each 256 MiB, which the largest import needs,
/// and up to four. Further ones wait before their files are read.
pub fn imports_at_once(memory: Option<u64>) -> usize {
    let shares = memory.and_then(|limit| usize::try_from(limit >> 28).ok());
    shares.map_or(IMPORTS_AT_ONCE, |shares| shares.clamp(1, IMPORTS_AT_ONCE))
}

/// The most that [`imports_at_once`] returns.
pub const IMPORTS_AT_ONCE: usize = 4;

/// Backups that a node sends at once; further ones wait. Each has a thread, and keeps one state in memory.
pub const BACKUPS_AT_ONCE: usize = 2;

/// Time after which a backup ends that its client does not read.
pub const BACKUP_STALL: Duration = Duration::from_secs(60);

/// Streamed responses that render their next piece at once; the others wait. Rendering takes processor time, and small
/// nodes have two cores. An open response holds one piece at most.
pub const RENDERS_AT_ONCE: usize = 2;

/// Streamed responses that one caller may have open on a node; further ones wait. An unread one holds up to 512 KiB in
/// the buffers of its connection.
pub const LONG_ANSWERS_PER_CALLER: usize = 64;

/// Shortest pause of a watcher after a set: ten quick changes result in one set, and a resolver behind the watcher
/// reloads once a second at most.
pub const WATCH_REST: Duration = Duration::from_secs(1);

/// Processor time for sending one host to one watcher, 20 µs on a slow processor. Watchers pause for the sum over all
/// of them, so that no more than one set is being sent at any time.
pub const WATCH_ENTRY_TIME: Duration = Duration::from_micros(20);

/// Longest silence of a change stream before the node confirms with the leader that there is no change. Watchers are
/// promised a message every 15 s, and may give up a node that takes longer.
pub const WATCH_SILENCE: Duration = Duration::from_secs(10);

/// Pause of a change stream after a message, for each watcher of the node: a message takes 100 µs on a slow processor.
/// A thousand watchers each get ten messages a second, which together contain every change.
pub const WATCH_MESSAGE_TIME: Duration = Duration::from_micros(100);

/// Characters in the instance name of a sink: a host name or a UUID.
pub const INSTANCE_CHARS_MAX: usize = 128;

/// Rows of one bulk call that are in progress or whose answers are unread, as in the earlier server: enough to share
/// the flushes of a disk.
pub const BULK_ROWS_IN_FLIGHT: usize = 32;

/// Hosts of a list that are read at once: some 100 KiB of messages.
pub const LIST_PAGE: usize = 512;

/// How long a node may take to build a snapshot that another one requests: 100,000 hosts take some seconds.
pub const SNAPSHOT_BUILD_TIME: Duration = Duration::from_secs(60);

/// Longest delay before a node answers the leader that it could not install a snapshot: the leader sends it again at
/// once. The first delay is one second, and each doubles the one before. The leader waits 30 s or more for the answer.
pub const SNAPSHOT_REST_MAX: Duration = Duration::from_secs(25);

/// Deadline of a call that names none, 10 s: three elections.
pub const CALL_TIME: Duration = Duration::from_secs(10);

/// Deadline of a request to join that names none, 30 s: several changes of the trust table and of the members.
pub const JOIN_TIME: Duration = Duration::from_secs(30);

/// Calls that a connection to join may have open. One is enough.
pub const CALLS_PER_JOIN_CONNECTION: u32 = 4;

/// Age at which a connection to join is closed. One request takes some seconds.
pub const JOIN_CONNECTION_TIME: Duration = Duration::from_secs(120);

/// Deadline of an import that names none, and of other calls that can change all hosts.
pub const IMPORT_TIME: Duration = Duration::from_secs(300);

/// How long an import may send nothing before its file is complete: it holds one of [`IMPORTS_AT_ONCE`] places.
pub const IMPORT_SILENCE: Duration = Duration::from_secs(10);

/// Longest deadline that a caller may name; for a longer operation, the client sends the request again.
pub const CALL_TIME_MAX: Duration = Duration::from_secs(600);

/// How much earlier than the caller's deadline a node answers: a tenth of the time, but no more than this. The answer
/// still has to pass through a busy machine.
pub const ANSWER_MARGIN_MAX: Duration = Duration::from_millis(500);

/// How long calls and tasks may take to stop: leadership is transferred, calls finish, files are written. With Raft and
/// the store after them, a stop takes less than 45 s; service managers kill after 90 s by default.
pub const STOP_TIME: Duration = Duration::from_secs(20);

/// How long Raft may take to stop. It takes milliseconds, unless the disk blocks it.
pub const RAFT_STOP_TIME: Duration = Duration::from_secs(5);

/// How long the store may take to finish a write and to write its queue: some MiB on a busy machine. A disk that hangs
/// would never finish.
pub const STORE_CLOSE_TIME: Duration = Duration::from_secs(20);

/// How long open calls may take to end when a node stops. Writes take milliseconds. A client that never finishes, or a
/// peer that lost power, must not use up the time of the tasks that stop after the port.
pub const CALLS_END_TIME: Duration = Duration::from_secs(5);

/// How long a problem lasts before it is an alarm: a node that restarts, and an election, are over by then.
pub const ALARM_AFTER: Duration = Duration::from_secs(120);

/// The longest such time that a hook or a destination may have. A message after more than a day would be of no use.
pub const ALARM_AFTER_MAX: Duration = Duration::from_secs(24 * 60 * 60);
