//! Failures of `config check --node`, `dev` and `chaos`, which use nodes on this machine.

use super::{Exit, FailureReason, REPORT, row};

/// All reasons in this module.
pub(in crate::failure) const LOCAL: &[FailureReason] = &[
    NODE_CONFIG,
    NODE_EXPIRED,
    NODE_WRONG_NAME,
    NODE_NOT_YET_VALID,
    NO_DEV,
    NOT_RUNNING,
    CONTROL_OF_ANOTHER,
    CONTROL_ENDED,
    CONTROL_LATE,
    CONTROL,
    CHAOS_NOT_FOUND,
    CHAOS_NO_LEADER,
    CHAOS,
    NO_CHAOS,
    CHAOS_IN_FORCE,
    CHAOS_RUN,
    LINKS,
    DIRECTORY,
    DIRECTORY_FOREIGN,
    DIRECTORY_TAKEN,
    OTHER_CLUSTER,
    PORT,
    MALFORMED,
    CERTIFICATES,
    NODE,
    NODE_ENDED,
    NOT_READY,
    NOT_EQUAL,
    DEV_NOT_PUBLISHED,
    HOSTS_FILE,
    RUN,
    PROGRAM,
    SIGNALS,
    IMPORT,
];

const SEE_CHAOS: &str = "see `router-hosts chaos status`";
const OTHER_DIRECTORY: &str = "name another directory with --dir";

/// The configuration of a node is not valid.
pub const NODE_CONFIG: FailureReason = row(
    "CONFIG",
    Exit::Usage,
    "`serve` would reject it for the same reason, with exit status 64",
);
/// A node's certificate or CA has expired.
pub const NODE_EXPIRED: FailureReason = row(
    "TLS_EXPIRED",
    Exit::NotPermitted,
    "`serve` would fail, too, with exit status 1: renew it, or set this machine's clock",
);
/// A node's certificate does not have the advertised name.
pub const NODE_WRONG_NAME: FailureReason = row(
    "TLS_WRONG_NAME",
    Exit::NotPermitted,
    "`serve` would start, but clients would reject it: issue the certificate with this name, or correct `advertise`",
);
/// A node's certificate is not valid yet.
pub const NODE_NOT_YET_VALID: FailureReason = row(
    "TLS_NOT_YET_VALID",
    Exit::NotPermitted,
    "`serve` would fail, too, with exit status 1: set this machine's clock if it is behind",
);
/// No directory of a test cluster is named.
pub const NO_DEV: FailureReason = row(
    "NO_DEV",
    Exit::Usage,
    "name the directory of a running `router-hosts dev` with --dir or in ROUTER_HOSTS_DEV",
);
/// No test cluster runs in this directory.
pub const NOT_RUNNING: FailureReason = row(
    "NOT_RUNNING",
    Exit::Unavailable,
    "start one with `router-hosts dev --dir DIR`, or name its directory with --dir",
);
/// The test cluster belongs to another user.
pub const CONTROL_OF_ANOTHER: FailureReason = row(
    "PERMISSION_DENIED",
    Exit::NotPermitted,
    "run the command as that user",
);
/// The test cluster ended before it answered a request.
pub const CONTROL_ENDED: FailureReason = row(
    "OUTCOME_UNKNOWN",
    Exit::OutcomeUnknown,
    "see its last lines of output",
);
/// The test cluster did not answer in time.
pub const CONTROL_LATE: FailureReason = row(
    "TIMEOUT",
    Exit::Unavailable,
    "increase --timeout, or check whether it still runs",
);
/// The test cluster's control socket cannot be used.
pub const CONTROL: FailureReason = row("CONTROL", Exit::Failed, OTHER_DIRECTORY);
/// The test cluster has no such node or fault.
pub const CHAOS_NOT_FOUND: FailureReason = row("NOT_FOUND", Exit::NotFound, SEE_CHAOS);
/// A fault is for the leader, and there is none.
pub const CHAOS_NO_LEADER: FailureReason = row("NO_LEADER", Exit::Unavailable, SEE_CHAOS);
/// A fault cannot be applied or removed.
pub const CHAOS: FailureReason = row("CHAOS", Exit::Failed, SEE_CHAOS);
/// The test cluster runs without `--chaos`.
pub const NO_CHAOS: FailureReason = row(
    "NO_CHAOS",
    Exit::Usage,
    "start it again with `router-hosts dev --chaos`; kill, restart, pause, resume and heal work without it",
);
/// Faults are already active.
pub const CHAOS_IN_FORCE: FailureReason = row(
    "CHAOS_IN_FORCE",
    Exit::Conflict,
    "remove it with `router-hosts chaos heal`",
);
/// A seeded run of faults found an error.
pub const CHAOS_RUN: FailureReason = row(
    "CHAOS_RUN",
    Exit::Failed,
    "see the report; the same --seed repeats the same faults",
);
/// The proxies between nodes cannot be started.
pub const LINKS: FailureReason = row(
    "LINKS",
    Exit::Failed,
    "check this user's limits on open files: `ulimit -a`",
);
/// The test cluster's directory cannot be written.
pub const DIRECTORY: FailureReason = row("DIRECTORY", Exit::Failed, OTHER_DIRECTORY);
/// The directory holds files of something else.
pub const DIRECTORY_FOREIGN: FailureReason = row(
    "DIRECTORY",
    Exit::Usage,
    "name a new or an empty one with --dir",
);
/// Another test cluster uses the directory.
pub const DIRECTORY_TAKEN: FailureReason = row(
    "DIRECTORY",
    Exit::Conflict,
    "stop it, or name another one with --dir",
);
/// The directory holds a cluster of another size or other ports.
pub const OTHER_CLUSTER: FailureReason = row(
    "OTHER_CLUSTER",
    Exit::Usage,
    "omit --nodes and --base-port to continue with it, or name another directory with --dir",
);
/// A port for a node is in use.
pub const PORT: FailureReason = row("PORT", Exit::Failed, "choose other ports with --base-port");
/// A file in the test cluster's directory cannot be read.
pub const MALFORMED: FailureReason = row("MALFORMED", Exit::Failed, OTHER_DIRECTORY);
/// The certificates of the test cluster cannot be issued.
pub const CERTIFICATES: FailureReason = row("CERTIFICATES", Exit::Failed, OTHER_DIRECTORY);
/// A node cannot be started or stopped.
pub const NODE: FailureReason = row("NODE", Exit::Failed, SEE_CHAOS);
/// A node ended on its own.
pub const NODE_ENDED: FailureReason = row("NODE_ENDED", Exit::Failed, "see its log: DIR/NODE/log");
/// The nodes did not become ready in time.
pub const NOT_READY: FailureReason = row(
    "NOT_READY",
    Exit::Unavailable,
    "see the logs of the nodes: DIR/NODE/log",
);
/// The nodes have different hosts files.
pub const NOT_EQUAL: FailureReason =
    row("NOT_EQUAL", Exit::Failed, "compare the files in the table");
/// A node of the test cluster did not write its hosts file in time.
pub const DEV_NOT_PUBLISHED: FailureReason =
    row("NOT_PUBLISHED", Exit::Failed, "see the log of that node");
/// The hosts file of a node cannot be read.
pub const HOSTS_FILE: FailureReason = row("HOSTS_FILE", Exit::Failed, OTHER_DIRECTORY);
/// The command after `--run` cannot be started.
pub const RUN: FailureReason = row(
    "RUN",
    Exit::Failed,
    "check that the command after --run exists and can be executed",
);
/// The path of this program cannot be determined.
pub const PROGRAM: FailureReason = row(
    "PROGRAM",
    Exit::Failed,
    "it may have been replaced or removed while it runs: start it again",
);
/// Signals cannot be handled.
pub const SIGNALS: FailureReason = row("SIGNALS", Exit::Failed, REPORT);
/// The import into a new test cluster failed.
pub const IMPORT: FailureReason = row("IMPORT", Exit::Failed, "see the import output above");
