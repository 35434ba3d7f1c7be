//! The limits of the hosts file and its hooks, each with its reason.

use std::time::Duration;

/// Hooks of one event; for more, use a script.
pub const HOOKS_MAX: usize = 16;

/// Length of a hook command, 4 KiB; for more, use a script.
pub const HOOK_COMMAND_BYTES_MAX: usize = 4 * 1024;

/// Shortest timeout of a hook: a router needs some ms to start a shell.
pub const HOOK_TIME_MIN: Duration = Duration::from_millis(100);

/// Longest timeout of a hook. The hooks for the next change wait until it is over.
pub const HOOK_TIME_MAX: Duration = Duration::from_secs(600);

/// Default timeout of a hook.
pub const HOOK_TIME: Duration = Duration::from_secs(30);

/// The pause between two batches of hooks: dnsmasq answers no queries while it reads 100,000 lines, which takes
/// 0.3 to 2 s.
pub(crate) const HOOK_REST: Duration = Duration::from_secs(1);

/// After a reload that a caller has waited for, that pause ends when it is so many times as long as the reload. A
/// resolver then spends at most a third of its time on quick reloads.
pub(crate) const RESTS_PER_RELOAD: u32 = 2;

/// The hosts of a large file. dnsmasq reads fewer in less than 0.4 s.
pub(crate) const LARGE_FILE_HOSTS: usize = 20_000;

/// Shortest time between the beginnings of two batches for leases: after a power cut, all devices return within a
/// minute, and each reload empties the cache of the resolver.
pub(crate) const LEASE_HOOK_PAUSE: Duration = Duration::from_secs(5);

/// Shortest time between two writes of the file with the names of leases, as for the hosts file.
pub(crate) const LEASE_FILE_DEBOUNCE: Duration = Duration::from_millis(100);

/// How often the metadata of that file and of the hosts file are checked for changes by other programs.
pub(crate) const FILE_CHECK: Duration = Duration::from_secs(2);

/// The pause before a failed write of the servers file or of the aliases is repeated: it reads all hosts.
pub(crate) const OTHER_FILES_RETRY: Duration = Duration::from_secs(30);

/// How long a hook may find no Pi-hole before that is a failure. A restart takes 1 to 2 s.
pub(crate) const PIHOLE_RESTART: Duration = Duration::from_secs(3);

/// The same for dnsmasq, whose restart takes 0.2 s.
pub(crate) const DNSMASQ_RESTART: Duration = Duration::from_secs(1);

/// Delay before a hook that failed for a written file runs again: a resolver that was starting is ready by then. Each
/// further delay is twice as long.
pub const HOOK_REPEAT: Duration = Duration::from_secs(10);

/// Longest of these delays, 5 minutes: after so many failures an operator is needed, and each run logs a line.
pub const HOOK_REPEAT_MAX: Duration = Duration::from_secs(300);

/// How long a killed hook may take to end, unless the kernel blocks it.
pub(crate) const HOOK_KILL_TIME: Duration = Duration::from_secs(2);

/// The end of a hook's output that is kept for the log, 4 KiB: it contains the error.
pub(crate) const HOOK_OUTPUT_BYTES_MAX: usize = 4 * 1024;

/// Characters of a failed hook's last line of output that the status shows: at most two lines on a terminal.
pub(crate) const HOOK_LINE_CHARS_MAX: usize = 160;

/// Output of a hook that is read at full speed, 1 MiB; the rest is read in steps.
pub(crate) const HOOK_OUTPUT_FREE_BYTES: u64 = 1024 * 1024;

/// Pause between two such steps of at most 64 KiB: 6 MiB/s take little processor time.
pub(crate) const HOOK_OUTPUT_PAUSE: Duration = Duration::from_millis(10);

/// How long a node waits for the end of a hook's output after it has killed the process group.
pub(crate) const HOOK_OUTPUT_TIME: Duration = Duration::from_millis(500);

/// Largest hosts file that is read, 512 MiB: a million hosts of 500 bytes. A larger file is no hosts file.
pub(crate) const OUTPUT_BYTES_MAX: u64 = 512 * 1024 * 1024;

/// Largest other file for a resolver, 64 MiB: a million lines of 64 bytes.
pub(crate) const OTHER_OUTPUT_BYTES_MAX: u64 = 64 * 1024 * 1024;

/// Names outside the block that a warning lists; it counts the rest.
pub(crate) const SHADOWS_SHOWN: usize = 5;

/// How long the status names an edit in the block that was undone: a deployment at night is seen in the morning.
pub(crate) const UNDONE_EDIT_SHOWN: Duration = Duration::from_hours(24);

/// The lines of a block that the second hosts file repeats. A larger block would double a long reload of dnsmasq.
pub(crate) const REPEATED_LINES_MAX: usize = 10_000;

/// How long the hooks for a changed static lease wait for its file, which takes about 100 ms.
pub(crate) const RESERVATIONS_WAIT: Duration = Duration::from_millis(500);

/// How long a write waits for the flush of the commit index: a hung disk of the log must not hold back the hosts file.
pub(crate) const COMMIT_FLUSH_WAIT: Duration = Duration::from_secs(1);

/// How often the metadata of the servers file are checked, and those of the settings of dnsmasq without inotify.
pub(crate) const SETTINGS_CHECK: Duration = Duration::from_secs(2);

/// From a change of these settings to their reading. They include the arguments of dnsmasq, whose restart takes 0.2 s.
pub(crate) const SETTINGS_PAUSE: Duration = Duration::from_millis(300);

/// How long the hooks wait for a test of the DNS port. It takes 50 ms, or 1 s more directly after another change.
pub(crate) const PORT_TEST_WAIT: Duration = Duration::from_secs(2);

/// How long the first write of a node waits for these settings. They take milliseconds, unless a disk hangs.
pub const SETTINGS_WAIT: Duration = Duration::from_secs(1);

/// The same for the DNS port, which opens as soon as it has these settings.
pub(crate) const PORT_WAIT: Duration = Duration::from_secs(1);

/// The same for the entries of a followed resolver.
pub(crate) const ENTRIES_WAIT: Duration = Duration::from_secs(3);

/// How long all hooks together may take after the servers file was parked: half of the time that a node has for its stop.
pub const PARK_HOOKS_TIME: Duration = Duration::from_secs(10);

/// Files and directories with such settings that are looked at.
pub(crate) const SETTINGS_FILES_MAX: usize = 256;

/// Largest such file that is read, 256 KiB. Only block lists are longer.
pub(crate) const SETTINGS_FILE_BYTES_MAX: usize = 256 * 1024;

/// The bytes of all files of one dnsmasq, 512 KiB: the options stay in memory.
pub(crate) const SETTINGS_BYTES_MAX: usize = 512 * 1024;
