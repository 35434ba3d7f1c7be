//! All failures of a command, in one table: reason code, exit status and hint.
//!
//! Several rows may share a reason code, because their hints differ. Only a hint that contains a value, such as a
//! request id, is written where that value is known.

use super::Exit;

/// One row of the table.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct FailureReason {
    pub(super) reason: &'static str,
    pub(super) exit: Exit,
    pub(super) hint: &'static str,
    /// Whether no attempt at the request was applied; see [`Self::settled`].
    is_settled: bool,
}

impl FailureReason {
    /// The reason code: `UPPER_SNAKE`, stable across versions.
    pub const fn reason(&self) -> &'static str {
        self.reason
    }

    /// The next step for the user; empty if the message names it.
    pub const fn hint(&self) -> &'static str {
        self.hint
    }

    /// Marks a reason that the leader gives after it has looked the request up in the replicated request table, which
    /// holds every request that was applied. So no earlier attempt was applied either, and a retry has the outcome of
    /// the refused call.
    ///
    /// Any other refusal comes from one node, or from a proxy in front of it, and proves nothing about an earlier
    /// attempt. `REQUEST_KNOWN` is not marked: it means that an attempt was applied.
    const fn settled(mut self) -> Self {
        self.is_settled = true;
        self
    }
}

const fn row(reason: &'static str, exit: Exit, hint: &'static str) -> FailureReason {
    FailureReason {
        reason,
        exit,
        hint,
        is_settled: false,
    }
}

const SEE_STATUS: &str = "see `router-hosts cluster status`";
const REPORT: &str = "this is a bug in router-hosts: please report it";
const INVITE_AGAIN: &str =
    "get a new invitation with `router-hosts cluster invite` on a node of the cluster";
const IN_PARTS: &str = "import the file in parts";

// Settings and arguments, before anything is sent.

/// No node is configured.
pub const NO_SERVER: FailureReason = row(
    "NO_SERVER",
    Exit::Usage,
    "name one with --server HOST:PORT, in ROUTER_HOSTS_SERVER or in client.toml; \
     `router-hosts config show` shows the settings",
);
/// No CA is configured.
pub const NO_CA: FailureReason = row(
    "NO_CA",
    Exit::Usage,
    "name it with --ca FILE, in ROUTER_HOSTS_CA or in client.toml",
);
/// The command needs an edit session, and none is named.
pub const NO_SESSION: FailureReason = row(
    "NO_SESSION",
    Exit::Usage,
    "open one with `router-hosts session start`, and name it with --session or in ROUTER_HOSTS_SESSION",
);
/// `--wait` with a change that is only staged.
pub const STAGED_WAIT: FailureReason = row(
    "INVALID_ARGUMENT",
    Exit::Usage,
    "omit it here, and use it with `router-hosts session finish`",
);
/// `--at` within an edit session.
pub const STAGED_AT: FailureReason = row(
    "INVALID_ARGUMENT",
    Exit::Usage,
    "omit it, or unset ROUTER_HOSTS_SESSION and omit --session",
);
/// No lease has this name.
pub const NO_LEASE: FailureReason =
    row("NO_LEASE", Exit::NotFound, "see `router-hosts lease list`");
/// The rules for names deny a lease its name.
pub const LEASE_NOT_USED: FailureReason = row(
    "LEASE_NOT_USED",
    Exit::Conflict,
    "give the device a name of your choice with `router-hosts host add`",
);
/// No client certificate is configured.
pub const NO_CERTIFICATE: FailureReason = row(
    "NO_CERTIFICATE",
    Exit::Usage,
    "name one with --cert and --key, in the environment or in client.toml",
);
/// A client setting is not valid.
pub const CONFIG: FailureReason = row(
    "CONFIG",
    Exit::Usage,
    "fix the setting named above; `router-hosts config show` shows the settings",
);
/// The certificate, key or CA file cannot be used.
pub const TLS_FILES: FailureReason = row(
    "TLS_FILES",
    Exit::Usage,
    "`router-hosts config show` shows where each file is named",
);
/// A search term is not valid.
pub const QUERY: FailureReason = row(
    "INVALID_ARGUMENT",
    Exit::Usage,
    "`router-hosts host search --help` lists the terms",
);
/// A search without terms.
pub const EMPTY_QUERY: FailureReason = row(
    "INVALID_ARGUMENT",
    Exit::Usage,
    "`router-hosts host list` lists all of them",
);
/// Lines of a file to import are not valid.
pub const INVALID_FILE: FailureReason = row(
    "INVALID_FILE",
    Exit::Usage,
    "fix these lines; nothing was sent",
);
/// A file to import is read as a hosts file and looks like JSON or CSV.
pub const OTHER_FORMAT: FailureReason = row(
    "INVALID_FILE",
    Exit::Usage,
    "this is not a hosts file: name its format with --from json or --from csv",
);
/// `edit` while an edit session is named: it opens its own.
pub const EDIT_IN_SESSION: FailureReason = row(
    "INVALID_ARGUMENT",
    Exit::Usage,
    "end that one with `router-hosts session finish` or `router-hosts session cancel`, and unset ROUTER_HOSTS_SESSION",
);
/// Others changed the same hosts during `edit --yes`.
pub const EDIT_OVERTAKEN: FailureReason = row(
    "OVERTAKEN",
    Exit::Conflict,
    "nothing was changed; run the command again to edit the current hosts",
);
/// Lines of the edited text are not valid, during `edit --yes`.
pub const EDITED_TEXT: FailureReason = row(
    "INVALID_FILE",
    Exit::Usage,
    "nothing was changed; edit again, and reuse the lines of this file",
);
/// The edited text is empty.
pub const EMPTY_TEXT: FailureReason = row(
    "INVALID_FILE",
    Exit::Usage,
    "to delete all hosts, keep a line that begins with ## and use --delete-all",
);
/// An edit or an exact import deletes all hosts, and there is neither `--delete-all` nor a terminal to ask on.
pub const DELETES_ALL: FailureReason = row(
    "DELETES_ALL",
    Exit::Usage,
    "nothing was changed; use --delete-all if you want to delete all hosts",
);
/// An edit has more changes than one commit can hold.
pub const TOO_MANY_EDITS: FailureReason = row(
    "CHANGE_TOO_LARGE",
    Exit::Usage,
    "edit in parts, or add many hosts with `router-hosts host import`",
);
/// `edit` needs a confirmation, and there is no terminal.
pub const NO_TERMINAL: FailureReason = row(
    "INVALID_ARGUMENT",
    Exit::Usage,
    "use --yes to commit without confirmation",
);
/// The editor cannot be started, or failed.
pub const EDITOR: FailureReason = row(
    "EDITOR",
    Exit::Failed,
    "nothing was changed; name another editor in VISUAL or EDITOR",
);
/// The temporary file of `edit` cannot be written or read.
pub const EDITED_FILE: FailureReason = row(
    "EDITOR",
    Exit::Failed,
    "name a writable directory in TMPDIR",
);
/// The edited text exceeds the size limit.
pub const EDITED_TOO_LARGE: FailureReason = row(
    "FILE_TOO_LARGE",
    Exit::Usage,
    "nothing was changed; for so many hosts use `router-hosts host export` and `host import`",
);
/// A file to import exceeds the size limit.
pub const FILE_TOO_LARGE: FailureReason = row("FILE_TOO_LARGE", Exit::Usage, IN_PARTS);
/// The system returned no random bytes for a request id.
pub const RANDOM: FailureReason = row(
    "RANDOM",
    Exit::Failed,
    "name a request with --request-id; the system returns no random numbers",
);
/// The async runtime or a thread cannot be started.
pub const RUNTIME: FailureReason = row(
    "RUNTIME",
    Exit::Failed,
    "check this user's limits on threads and open files: `ulimit -a`",
);

// TLS. The first group is about the node's certificate, the second (`OWN`) about the client's.

/// The node's certificate is signed by another CA.
pub const TLS_UNKNOWN_CA: FailureReason = row(
    "TLS_UNKNOWN_CA",
    Exit::NotPermitted,
    "use the CA of this cluster: see --ca and `router-hosts config show`; a node that has joined with an invitation \
     has it in /etc/router-hosts/client/ca.pem",
);
/// The node's certificate has expired.
pub const TLS_EXPIRED: FailureReason = row(
    "TLS_EXPIRED",
    Exit::NotPermitted,
    "renew the node's certificate, or set this machine's clock if it is wrong",
);
/// The node's certificate is not valid yet.
pub const TLS_NOT_YET_VALID: FailureReason = row(
    "TLS_NOT_YET_VALID",
    Exit::NotPermitted,
    "set this machine's clock if it is behind; else the node's certificate was issued with a clock ahead",
);
/// The node's certificate is for other names.
pub const TLS_WRONG_NAME: FailureReason = row(
    "TLS_WRONG_NAME",
    Exit::NotPermitted,
    "use a name of the certificate with --server, or issue a certificate for this name",
);
/// The node's certificate cannot be used for another reason.
pub const TLS_UNUSABLE: FailureReason = row(
    "TLS_FAILED",
    Exit::NotPermitted,
    "issue the node's certificate again",
);
/// The server does not speak HTTP/2 over TLS 1.3.
pub const TLS_NOT_A_NODE: FailureReason = row(
    "TLS_FAILED",
    Exit::NotPermitted,
    "check that --server has the port of a node",
);
/// The node requires a client certificate, and none is configured.
pub const TLS_OWN_MISSING: FailureReason = row(
    "TLS_NO_CLIENT_CERTIFICATE",
    Exit::NotPermitted,
    "name one with --cert and --key",
);
/// The client certificate is signed by another CA.
pub const TLS_OWN_UNKNOWN_CA: FailureReason = row(
    "TLS_UNKNOWN_CA",
    Exit::NotPermitted,
    "use a certificate signed by this cluster's CA: see `router-hosts config show`",
);
/// The client certificate has expired.
pub const TLS_OWN_EXPIRED: FailureReason = row(
    "TLS_EXPIRED",
    Exit::NotPermitted,
    "get a new client certificate, or set this machine's clock if it is wrong",
);
/// The client certificate has expired so long ago that the cluster, which has issued it, does not renew it.
pub const TLS_OWN_ENDED: FailureReason = row(
    "TLS_EXPIRED",
    Exit::NotPermitted,
    "get a new invitation: root on a node can create it with `router-hosts cluster invite --role ROLE NAME`; or set \
     this machine's clock if it is wrong",
);
/// The client certificate is not valid yet.
pub const TLS_OWN_NOT_YET_VALID: FailureReason = row(
    "TLS_NOT_YET_VALID",
    Exit::NotPermitted,
    "set this machine's clock if it is behind; compare it with the node's",
);
/// The client certificate is valid by this machine's clock, but not by the node's.
pub const TLS_OWN_DATES: FailureReason = row(
    "TLS_EXPIRED",
    Exit::NotPermitted,
    "compare this machine's clock with the node's",
);
/// The node rejected the client certificate for another reason.
pub const TLS_OWN_REFUSED: FailureReason = row(
    "TLS_CERTIFICATE_REFUSED",
    Exit::NotPermitted,
    "use a client certificate of this cluster; the log of the node has the cause",
);
/// The client certificate is revoked.
pub const TLS_OWN_REVOKED: FailureReason = row(
    "TLS_CERTIFICATE_REFUSED",
    Exit::NotPermitted,
    "ask an admin of the cluster for an invitation: `router-hosts cluster invite` prints it",
);
/// The client certificate has no identity of a client.
pub const TLS_OWN_ROLE: FailureReason = row(
    "TLS_CERTIFICATE_REFUSED",
    Exit::NotPermitted,
    "use a client certificate, with a name like router-hosts://CLUSTER/admin/NAME (or editor, or viewer)",
);

// Results of calls.

/// No node answers.
pub const UNREACHABLE: FailureReason = row(
    "UNAVAILABLE",
    Exit::Unavailable,
    "check that the nodes run and that --server names them; `-v` shows each attempt",
);
/// A read found no majority, and one node alone could answer it.
pub const NO_QUORUM_FOR_READ: FailureReason = row(
    "NO_QUORUM",
    Exit::Unavailable,
    "read what one node has with --consistency local, or see `router-hosts cluster status`; if the majority is lost for \
     good, run `router-hosts cluster recover` on a node that is left",
);
/// The user interrupted the command before it changed anything.
pub const INTERRUPTED: FailureReason = row(
    "INTERRUPTED",
    Exit::Interrupted,
    "nothing was changed; run the command again",
);
/// A committed change is not in the hosts file of every reachable node.
pub const NOT_PUBLISHED: FailureReason = row(
    "NOT_PUBLISHED",
    Exit::Failed,
    "the change itself is committed; `router-hosts cluster status` shows what each node has published",
);
/// The resolver of a reachable node does not answer a committed change, or no node checks one.
pub const NOT_ANSWERING: FailureReason = row(
    "NOT_ANSWERING",
    Exit::Failed,
    "the change itself is committed; `router-hosts cluster status` shows the state of each resolver",
);
/// A node reports that rows of an import failed.
pub const IMPORT_FAILED: FailureReason = row(
    "IMPORT_FAILED",
    Exit::Failed,
    "fix the file, or see the log of the node that answered; `-v` names it",
);
/// The answer of a node does not follow the protocol.
pub const MALFORMED_ANSWER: FailureReason = row(
    "MALFORMED_ANSWER",
    Exit::Failed,
    "the node may have another version: see `router-hosts cluster status`",
);
/// The suffix of an output file names no format.
pub const UNKNOWN_SUFFIX: FailureReason = row(
    "INVALID_ARGUMENT",
    Exit::Usage,
    "name the format with --to hosts, --to json or --to csv",
);
/// A health check of a node failed.
pub const UNHEALTHY: FailureReason = row(
    "UNHEALTHY",
    Exit::Failed,
    "`router-hosts cluster status` shows the whole cluster",
);
/// The port of a node for health checks does not answer.
pub const NO_HEALTH_PORT: FailureReason = row(
    "UNAVAILABLE",
    Exit::Unavailable,
    "check that the node runs, and name `listen` in its table `[health]` with --address",
);
/// Standard output cannot be written.
pub const OUTPUT: FailureReason = row(
    "OUTPUT",
    Exit::Failed,
    "check that the target of the output has free space",
);
/// An output file cannot be written.
pub const OUTPUT_FILE: FailureReason =
    row("OUTPUT", Exit::Failed, "the previous file is unchanged");
/// An output directory cannot be written.
pub const OUTPUT_DIRECTORY: FailureReason =
    row("OUTPUT", Exit::Failed, "name a writable directory");
/// A backup cannot be written.
pub const BACKUP_NOT_WRITTEN: FailureReason = row(
    "OUTPUT",
    Exit::Failed,
    "no backup was deleted; check that the directory is mounted, writable and has free space",
);
/// A file is no intact backup that this version reads. The message names the next step.
pub const INVALID_BACKUP: FailureReason = row("INVALID_BACKUP", Exit::Usage, "");
/// A recovery key cannot be read, or does not fit a backup.
pub const RECOVERY_KEY: FailureReason = row(
    "RECOVERY_KEY",
    Exit::Usage,
    "use the key that `router-hosts backup key` printed when the backup was made; without a key, a restore keeps all \
     data, but not the access of clients",
);
/// A bug in this program.
pub const INTERNAL: FailureReason = row("INTERNAL", Exit::Failed, REPORT);

// Load tests and assertions.

/// No node has the role that a load test needs.
pub const NO_NODE: FailureReason = row(
    "NO_NODE",
    Exit::Unavailable,
    "name all nodes with --server; `router-hosts cluster status` shows their roles",
);
/// A load test with readers, and the cluster has no hosts.
pub const NOTHING_TO_READ: FailureReason = row(
    "NOTHING_TO_READ",
    Exit::NotFound,
    "add some: `router-hosts bench --writers 1 --for 2s`, or `host import`",
);
/// No call of a load test was answered.
pub const NOTHING_ANSWERED: FailureReason = row("NOTHING_ANSWERED", Exit::Unavailable, SEE_STATUS);
/// Hosts of a load test remain, because no node answers.
pub const NOT_CLEANED: FailureReason = row(
    "UNAVAILABLE",
    Exit::Unavailable,
    "run the command again: it deletes the remaining hosts",
);
/// Acknowledged writes are missing in the cluster.
pub const LOST_WRITES: FailureReason = row(
    "LOST_WRITES",
    Exit::Failed,
    "hosts that were deleted meanwhile count, too; otherwise keep the data of all nodes and report it",
);
/// The file of acknowledged writes cannot be used.
pub const ACKED: FailureReason = row(
    "ACKED",
    Exit::Failed,
    "check that the disk has free space for the file of --acked",
);
/// An assertion about a cluster failed.
pub const ASSERTION: FailureReason = row(
    "ASSERTION",
    Exit::Failed,
    "`router-hosts cluster status` shows what each node has",
);
/// The JUnit file was not written by this program.
pub const JUNIT_FOREIGN: FailureReason = row(
    "JUNIT",
    Exit::Usage,
    "name a new file with --junit, or one that an assertion or `chaos run` has created",
);
/// The disk test of `bench` failed.
pub const DISK: FailureReason = row("DISK", Exit::Failed, "name a writable directory with --dir");

mod answers;
mod joining;
mod local;

pub use answers::*;
pub(super) use answers::{ANSWERED, answered};
#[cfg(test)]
pub(super) use joining::JOINING;
pub use joining::*;
#[cfg(test)]
pub(super) use local::LOCAL;
pub use local::*;

/// All reasons: those that a node answers, then those of this program.
pub fn all() -> impl Iterator<Item = FailureReason> {
    let lists = [ANSWERED, OWN, JOINING, LOCAL];
    lists.into_iter().flatten().copied()
}

/// Reasons of this program, without those of [`JOINING`] and [`LOCAL`].
pub(super) const OWN: &[FailureReason] = &[
    NO_SERVER,
    NO_CA,
    NO_SESSION,
    STAGED_WAIT,
    STAGED_AT,
    NO_LEASE,
    LEASE_NOT_USED,
    NO_CERTIFICATE,
    CONFIG,
    TLS_FILES,
    QUERY,
    EMPTY_QUERY,
    INVALID_FILE,
    OTHER_FORMAT,
    EDIT_IN_SESSION,
    EDIT_OVERTAKEN,
    EDITED_TEXT,
    EMPTY_TEXT,
    DELETES_ALL,
    TOO_MANY_EDITS,
    NO_TERMINAL,
    EDITOR,
    EDITED_FILE,
    EDITED_TOO_LARGE,
    FILE_TOO_LARGE,
    RANDOM,
    RUNTIME,
    TLS_UNKNOWN_CA,
    TLS_EXPIRED,
    TLS_NOT_YET_VALID,
    TLS_WRONG_NAME,
    TLS_UNUSABLE,
    TLS_NOT_A_NODE,
    TLS_OWN_MISSING,
    TLS_OWN_UNKNOWN_CA,
    TLS_OWN_EXPIRED,
    TLS_OWN_ENDED,
    TLS_OWN_NOT_YET_VALID,
    TLS_OWN_DATES,
    TLS_OWN_REFUSED,
    TLS_OWN_REVOKED,
    TLS_OWN_ROLE,
    UNREACHABLE,
    NO_QUORUM_FOR_READ,
    INTERRUPTED,
    NOT_PUBLISHED,
    NOT_ANSWERING,
    IMPORT_FAILED,
    MALFORMED_ANSWER,
    UNKNOWN_SUFFIX,
    UNHEALTHY,
    NO_HEALTH_PORT,
    OUTPUT,
    OUTPUT_FILE,
    OUTPUT_DIRECTORY,
    BACKUP_NOT_WRITTEN,
    INVALID_BACKUP,
    RECOVERY_KEY,
    INTERNAL,
    NO_NODE,
    NOTHING_TO_READ,
    NOTHING_ANSWERED,
    NOT_CLEANED,
    LOST_WRITES,
    ACKED,
    ASSERTION,
    JUNIT_FOREIGN,
    DISK,
];
