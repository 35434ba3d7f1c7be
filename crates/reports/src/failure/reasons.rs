//! All failures of a command, in one table: reason code, exit status and hint.
//!
//! Several rows may share a reason code, because their hints differ. Only a hint that contains a value, such as a
//! request id, is written where that value is known.

use super::Exit;
use proto::Reason;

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
    pub fn reason(&self) -> Reason {
        Reason::from(self.reason)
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

/// Defines a constant for each row, and the list of these rows.
///
/// A row is `NAME = "CODE": EXIT settled, HINT;`. The code is the name unless it is given; `settled` is optional.
macro_rules! reasons {
    (
        $(#[$list_doc:meta])* $visibility:vis const $list:ident;
        $($(#[$doc:meta])* $name:ident $(= $code:literal)?: $exit:ident $($settled:ident)?, $hint:expr;)*
    ) => {
        $(
            $(#[$doc])*
            #[doc = concat!("Its exit status is [`Exit::", stringify!($exit), "`].")]
            pub const $name: FailureReason =
                row([$($code,)? stringify!($name)][0], Exit::$exit, $hint)$(.$settled())?;
        )*
        $(#[$list_doc])*
        $visibility const $list: &[FailureReason] = &[$($name),*];
    };
}

// After the macro, which it uses.
mod answers;

pub use answers::*;
pub(super) use answers::{ANSWERED, answered};

/// All reasons: those that a node answers, then those of this program.
pub fn all() -> impl Iterator<Item = FailureReason> {
    let lists = [ANSWERED, OWN, JOINING, LOCAL];
    lists.into_iter().flatten().copied()
}

const SEE_STATUS: &str = "see `router-hosts status`";
const REPORT: &str = "this is a bug in router-hosts: please report it";
const INVITE_AGAIN: &str =
    "get a new invitation with `router-hosts invite` on a machine of the cluster";
const IN_PARTS: &str = "import the file in parts";
const SEE_CHAOS: &str = "see `router-hosts chaos status`";
const OTHER_DIRECTORY: &str = "name another directory with --dir";

reasons! {
    /// Reasons of this program, without those of [`JOINING`] and [`LOCAL`].
    pub(super) const OWN;

    // Settings and arguments, before anything is sent.
    NO_SERVER: Usage,
        "name one with --server HOST:PORT, in ROUTER_HOSTS_SERVER or in client.toml; `router-hosts config show` \
         shows the settings";
    NO_CA: Usage, "name it with --ca FILE, in ROUTER_HOSTS_CA or in client.toml";
    NO_SESSION: Usage,
        "open one with `router-hosts session start`, and name it with --session or in ROUTER_HOSTS_SESSION";
    /// `--wait` with a change that is only staged.
    STAGED_WAIT = "INVALID_ARGUMENT": Usage,
        "omit it here, and use it with `router-hosts session finish`";
    /// `--at` within an edit session.
    STAGED_AT = "INVALID_ARGUMENT": Usage,
        "omit it, or unset ROUTER_HOSTS_SESSION and omit --session";
    NO_LEASE: NotFound, "see `router-hosts lease list`";
    /// The rules for names deny a lease its name.
    LEASE_NOT_USED: Conflict, "give the device a name of your choice with `router-hosts host add`";
    NO_CERTIFICATE: Usage, "name one with --cert and --key, in the environment or in client.toml";
    CONFIG: Usage, "fix the setting named above; `router-hosts config show` shows the settings";
    /// The certificate, key or CA file cannot be used.
    TLS_FILES: Usage, "`router-hosts config show` shows where each file is named";
    QUERY = "INVALID_ARGUMENT": Usage, "`router-hosts host search --help` lists the terms";
    /// A search without terms.
    EMPTY_QUERY = "INVALID_ARGUMENT": Usage, "`router-hosts host list` lists all of them";
    INVALID_FILE: Usage, "fix these lines; nothing was sent";
    /// An import has invalid lines that it can skip.
    INVALID_LINES = "INVALID_FILE": Usage,
        "fix these lines, or leave them out with `--invalid skip` (with --exact, that deletes their hosts); nothing was sent";
    /// A file to import is read as a hosts file and looks like JSON or CSV.
    OTHER_FORMAT = "INVALID_FILE": Usage,
        "this is not a hosts file: name its format with --from json or --from csv";
    /// `edit` while an edit session is named: it opens its own.
    EDIT_IN_SESSION = "INVALID_ARGUMENT": Usage,
        "end that one with `router-hosts session finish` or `router-hosts session cancel`, and unset \
         ROUTER_HOSTS_SESSION";
    /// Others changed the same hosts during `edit --yes`.
    EDIT_OVERTAKEN = "OVERTAKEN": Conflict,
        "nothing was changed; run the command again to edit the current hosts";
    /// Lines of the edited text are not valid, during `edit --yes`.
    EDITED_TEXT = "INVALID_FILE": Usage,
        "nothing was changed; edit again, and reuse the lines of this file";
    EMPTY_TEXT = "INVALID_FILE": Usage,
        "to delete all hosts, keep a line that begins with ## and use --delete-all";
    /// An edit or an exact import deletes all hosts, and there is neither `--delete-all` nor a terminal to ask on.
    DELETES_ALL: Usage, "nothing was changed; use --delete-all if you want to delete all hosts";
    /// `--check` has found that an import would change something.
    WOULD_CHANGE: Conflict, "import the file without --check, or correct the file";
    /// `apply --check` has found a difference.
    DRIFT = "WOULD_CHANGE": Conflict, "apply the file without --check, or correct the file";
    /// `apply` would delete a large part of the rows of its owner.
    DELETES_MANY: Usage, "nothing was changed; check that the file is complete, then use --force";
    /// A file declares a name that another file or a DNS key has written.
    OTHER_OWNER: Conflict,
        "nothing was changed; remove these names from this file, or remove that tag from their hosts and records";
    /// The plan of `apply` does not have the expected checksum.
    PLAN_CHANGED: Conflict, "nothing was changed; review the new plan with --dry-run, and use its checksum";
    /// An edit has more changes than one commit can hold.
    TOO_MANY_EDITS = "CHANGE_TOO_LARGE": Usage,
        "edit in parts, or add many hosts with `router-hosts host import`";
    /// `edit` needs a confirmation, and there is no terminal.
    NO_TERMINAL = "INVALID_ARGUMENT": Usage, "use --yes to commit without confirmation";
    /// The editor cannot be started, or failed.
    EDITOR: Failed, "nothing was changed; name another editor in VISUAL or EDITOR";
    /// The temporary file of `edit` cannot be written or read.
    EDITED_FILE = "EDITOR": Failed, "name a writable directory in TMPDIR";
    EDITED_TOO_LARGE = "FILE_TOO_LARGE": Usage,
        "nothing was changed; for so many hosts use `router-hosts host export` and `host import`";
    FILE_TOO_LARGE: Usage, IN_PARTS;
    RANDOM: Failed, "name a request with --request-id; the system returns no random numbers";
    /// The async runtime or a thread cannot be started.
    RUNTIME: Failed, "check this user's limits on threads and open files: `ulimit -a`";

    // TLS. The first group is about the node's certificate, the second (`OWN`) about the client's.
    /// The node's certificate is signed by another CA.
    TLS_UNKNOWN_CA: NotPermitted,
        "use the CA of this cluster: see --ca and `router-hosts config show`; a node that has joined with an \
         invitation has it in /etc/router-hosts/client/ca.pem";
    TLS_EXPIRED: NotPermitted,
        "renew the node's certificate, or set this machine's clock if it is wrong";
    TLS_NOT_YET_VALID: NotPermitted,
        "set this machine's clock if it is behind; else the node's certificate was issued with a clock ahead";
    TLS_WRONG_NAME: NotPermitted,
        "use a name of the certificate with --server; after `config set address`, the node gets a new certificate by \
         itself; for one that you have made, issue another with this name";
    /// The node's certificate cannot be used for another reason.
    TLS_UNUSABLE = "TLS_FAILED": NotPermitted, "issue the node's certificate again";
    /// The server does not speak HTTP/2 over TLS 1.3.
    TLS_NOT_A_NODE = "TLS_FAILED": NotPermitted, "check that --server has the port of a node";
    TLS_OWN_MISSING = "TLS_NO_CLIENT_CERTIFICATE": NotPermitted, "name one with --cert and --key";
    TLS_OWN_UNKNOWN_CA = "TLS_UNKNOWN_CA": NotPermitted,
        "use a certificate signed by this cluster's CA: see `router-hosts config show`";
    TLS_OWN_EXPIRED = "TLS_EXPIRED": NotPermitted,
        "get a new client certificate, or set this machine's clock if it is wrong";
    /// The client certificate has expired so long ago that the cluster, which has issued it, does not renew it.
    TLS_OWN_ENDED = "TLS_EXPIRED": NotPermitted,
        "get a new invitation: root on a node can create it with `router-hosts invite --role ROLE NAME`; or \
         set this machine's clock if it is wrong";
    TLS_OWN_NOT_YET_VALID = "TLS_NOT_YET_VALID": NotPermitted,
        "set this machine's clock if it is behind; compare it with the node's";
    /// The client certificate is valid by this machine's clock, but not by the node's.
    TLS_OWN_DATES = "TLS_EXPIRED": NotPermitted, "compare this machine's clock with the node's";
    /// The node rejected the client certificate for another reason.
    TLS_OWN_REFUSED = "TLS_CERTIFICATE_REFUSED": NotPermitted,
        "use a client certificate of this cluster; the log of the node has the cause";
    TLS_OWN_REVOKED = "TLS_CERTIFICATE_REFUSED": NotPermitted,
        "ask an admin of the cluster for an invitation: `router-hosts invite` prints it";
    /// The client certificate has no identity of a client.
    TLS_OWN_ROLE = "TLS_CERTIFICATE_REFUSED": NotPermitted,
        "use a client certificate, with a name like router-hosts://CLUSTER/admin/NAME (or editor, or viewer)";

    // Results of calls.
    UNREACHABLE = "UNAVAILABLE": Unavailable,
        "check that the nodes run and that --server names them; `-v` shows each attempt";
    /// A read found no majority, and one node alone could answer it.
    NO_QUORUM_FOR_READ = "NO_QUORUM": Unavailable,
        "read what one node has with --consistency local, or see `router-hosts status`; if quorum is \
         lost for good, run `router-hosts cluster recover` on a machine that is left";
    INTERRUPTED: Interrupted, "nothing was changed; run the command again";
    /// The user has answered a question with no.
    DECLINED = "INTERRUPTED": Interrupted, "";
    /// A committed change is not in the hosts file of every reachable node.
    NOT_PUBLISHED: Failed,
        "the change itself is committed; `router-hosts status` shows what each node has published";
    /// The resolver of a reachable node does not answer a committed change, or no node checks one.
    NOT_ANSWERING: Failed,
        "the change itself is committed; `router-hosts status` shows the state of each resolver";
    /// A node reports that rows of an import failed.
    IMPORT_FAILED: Failed, "fix the file, or see the log of the node that answered; `-v` names it";
    /// The answer of a node does not follow the protocol.
    MALFORMED_ANSWER: Failed,
        "the node may have another version: see `router-hosts status`";
    /// The suffix of an output file names no format.
    UNKNOWN_SUFFIX = "INVALID_ARGUMENT": Usage,
        "name the format with --to hosts, --to json or --to csv";
    UNHEALTHY: Failed, "`router-hosts status` shows the whole cluster";
    /// `doctor` has found a node whose failure would end changes or DNS.
    AT_RISK: Failed, "follow the list of things to do";
    /// The port of a node for health checks does not answer.
    NO_HEALTH_PORT = "UNAVAILABLE": Unavailable,
        "check that the node runs, and name `listen` in its table `[health]` with --address";
    /// The resolver of this machine does not answer `vip check`.
    RESOLVER_SILENT = "UNAVAILABLE": Unavailable, "check that the resolver runs, and that it listens at this address";
    /// Standard output cannot be written.
    OUTPUT: Failed, "check that the target of the output has free space";
    OUTPUT_FILE = "OUTPUT": Failed, "the previous file is unchanged";
    OUTPUT_DIRECTORY = "OUTPUT": Failed, "name a writable directory";
    BACKUP_NOT_WRITTEN = "OUTPUT": Failed,
        "no backup was deleted; check that the directory is mounted, writable and has free space";
    /// A file is no intact backup that this version reads. The message names the next step.
    INVALID_BACKUP: Usage, "";
    /// A recovery key cannot be read, or does not fit a backup.
    RECOVERY_KEY: Usage,
        "use the key that `router-hosts backup key` printed when the backup was made; without a key, a restore \
         keeps all data, but not the access of clients";
    INTERNAL: Failed, REPORT;

    // Load tests and assertions.
    /// No node has the role that a load test needs.
    NO_NODE: Unavailable,
        "name all nodes with --server; `router-hosts status` shows their roles";
    /// A load test with readers, and the cluster has no hosts.
    NOTHING_TO_READ: NotFound,
        "add some: `router-hosts bench --writers 1 --for 2s`, or `host import`";
    NOTHING_ANSWERED: Unavailable, SEE_STATUS;
    /// Hosts of a load test remain, because no node answers.
    NOT_CLEANED = "UNAVAILABLE": Unavailable,
        "run the command again: it deletes the remaining hosts";
    /// Acknowledged writes are missing in the cluster.
    LOST_WRITES: Failed,
        "hosts that were deleted meanwhile count, too; otherwise keep the data of all nodes and report it";
    /// The file of acknowledged writes cannot be used.
    ACKED: Failed, "check that the disk has free space for the file of --acked";
    ASSERTION: Failed, "`router-hosts status` shows what each node has";
    /// The JUnit file was not written by this program.
    JUNIT_FOREIGN = "JUNIT": Usage,
        "name a new file with --junit, or one that an assertion or `chaos run` has created";
    /// The disk test of `bench` failed.
    DISK: Failed, "name a writable directory with --dir";
}

reasons! {
    /// Failures of commands that set up nodes and clients.
    pub(super) const JOINING;

    /// The text is not an invitation. The message names the next step.
    INVITATION = "INVITATION_INVALID": Usage, "";
    /// The node at an address of the invitation is not one of its cluster.
    INVITATION_FOREIGN: NotPermitted,
        "nothing was sent to it; get a new invitation with `router-hosts invite`";
    /// The cluster has no open invitation.
    INVITATION_CLOSED = "INVITATION_ENDED": Conflict, INVITE_AGAIN;
    /// The node has a version without invitations.
    JOIN_OLD_NODE = "OLD_NODE": Failed, "upgrade that node, then run the command again";
    JOIN_UNREACHABLE = "UNAVAILABLE": Unavailable,
        "check that this machine reaches one of these addresses, then run the same command again";
    JOIN_UNANSWERED = "UNAVAILABLE": Unavailable,
        "run the same command again: it continues where it ended";
    /// This machine cannot become a node as requested. The message names the next step.
    SETUP: Usage, "";
    /// A file of a new node or client cannot be read or written.
    SETUP_DISK: Failed,
        "correct that, or name a directory of your own with --dir; then run the command again: it continues where \
         it ended";
    /// `--if-not-exists` has found the object with other values.
    EXISTING_DIFFERS = "ALREADY_EXISTS": Conflict, "change the existing object, or correct the command";
    /// This user is a client of a cluster already.
    CLIENT_EXISTS: Conflict,
        "name another directory with --dir, and use it with --config; or delete that file if its access has ended";
    /// The invitation is for a node, which this program cannot run.
    NEEDS_NODE: Usage,
        "run the command on the new machine, or get an invitation for a client with `router-hosts invite \
         --role editor`";
    /// The address of a new node cannot be used on this machine.
    ADDRESS_IN_USE: Usage,
        "stop the program that uses the port, or name another address with --address";
    /// The service of a new node cannot be installed or started.
    SERVICE: Failed,
        "the node is set up: correct that, then start its service, or run the node with `router-hosts serve`";
    /// Only root can read the settings of this machine.
    NEEDS_ROOT = "NO_SERVER": Usage,
        "run the command with sudo; for access of your own, run `sudo router-hosts invite --role editor NAME`";
    /// Nothing is set up on this machine.
    NO_CLUSTER = "NO_SERVER": Usage,
        "create one with `router-hosts init`, or join one with `router-hosts join`; or name a node \
         with --server or --config";
    /// The files of a node cannot be deleted while it runs.
    NODE_RUNS: Conflict, "stop the node, then run the command again";
    /// A node that has a majority needs no recovery.
    MAJORITY_EXISTS: Conflict,
        "start the node if it does not run, and replace a lost one with `router-hosts invite --replaces NAME`";
    /// Another node has a newer log than the one that is to continue alone. The message names the next step.
    NEWER_SURVIVOR: Conflict, "";
    /// A node without a vote or without its data cannot continue alone. The message names the next step.
    CANNOT_SURVIVE: Conflict, "";
    /// The data or the certificates of a node that is to continue alone cannot be used.
    RECOVERY = "RECOVERY_FAILED": Failed,
        "correct that, then run the command again; or run it on another machine that is left";
    HOOK_FAILED: Failed, "correct the hook, then run the command again";
    /// No node has reached a destination of alarms.
    NOT_DELIVERED: Failed, "the destination stays: correct the cause, then run `router-hosts alarm test`";
    ROUTER_NOT_FOUND: NotFound, "see `router-hosts router list`";
    /// A router is stored, and has not answered a host.
    ROUTER_UNCHECKED: Failed, "the router stays in `router-hosts router list`: correct the cause, then add it again";
    /// Something else has the virtual address.
    VIP_IN_USE: Conflict, "choose an address that no device has, outside of the range of the DHCP server";
    /// A step of `vip` failed. The message names the next step.
    VIP: Failed, "";
    /// A step of `config set` failed.
    NOT_SET: Failed, "correct that, then run the command again; the log of the node may say more";
    /// The user's SSH client has not logged in to a router, or has lost the connection.
    SSH_FAILED: Failed, "run the command again";
    /// A machine cannot get a copy of the hosts. The message names the next step.
    ROUTER_UNSUITABLE: Failed, "";
    NO_RESOLVER: NotFound, "install dnsmasq, or start the resolver, then run the command again";
    /// `dns connect` cannot connect this resolver. The message names the next step.
    RESOLVER_MANUAL: Failed, "";
    /// Another node, command or user changes the same resolver or list.
    RESOLVER_CONFLICT: Conflict, "";
    /// A step of `dns connect` failed.
    RESOLVER_SETUP: Failed,
        "correct that, then run the command again; the log of the resolver may say more";
}

reasons! {
    /// Failures of `config check --node`, `dev` and `chaos`, which use nodes on this machine.
    pub(super) const LOCAL;

    NODE_CONFIG = "CONFIG": Usage,
        "`serve` would reject it for the same reason, with exit status 64";
    /// A node's certificate or CA has expired.
    NODE_EXPIRED = "TLS_EXPIRED": NotPermitted,
        "`serve` would fail, too, with exit status 1: renew it, or set this machine's clock";
    /// A node's certificate does not have the advertised name.
    NODE_WRONG_NAME = "TLS_WRONG_NAME": NotPermitted,
        "`serve` would start, but clients would reject it: issue the certificate with this name, or correct \
         `advertise`";
    NODE_NOT_YET_VALID = "TLS_NOT_YET_VALID": NotPermitted,
        "`serve` would fail, too, with exit status 1: set this machine's clock if it is behind";
    NO_DEV: Usage,
        "name the directory of a running `router-hosts dev` with --dir or in ROUTER_HOSTS_DEV";
    NOT_RUNNING: Unavailable,
        "start one with `router-hosts dev --dir DIR`, or name its directory with --dir";
    /// The test cluster belongs to another user.
    CONTROL_OF_ANOTHER = "PERMISSION_DENIED": NotPermitted, "run the command as that user";
    /// The test cluster ended before it answered a request.
    CONTROL_ENDED = "OUTCOME_UNKNOWN": OutcomeUnknown, "see its last lines of output";
    CONTROL_LATE = "TIMEOUT": Unavailable, "increase --timeout, or check whether it still runs";
    /// The test cluster's control socket cannot be used.
    CONTROL: Failed, OTHER_DIRECTORY;
    /// The test cluster has no such node or fault.
    CHAOS_NOT_FOUND = "NOT_FOUND": NotFound, SEE_CHAOS;
    /// A fault is for the leader, and there is none.
    CHAOS_NO_LEADER = "NO_LEADER": Unavailable, SEE_CHAOS;
    /// A fault cannot be applied or removed.
    CHAOS: Failed, SEE_CHAOS;
    NO_CHAOS: Usage,
        "start it again with `router-hosts dev --chaos`; kill, restart, pause, resume, heal and dns work without it";
    CHAOS_IN_FORCE: Conflict, "remove it with `router-hosts chaos heal`";
    /// A seeded run of faults found an error.
    CHAOS_RUN: Failed, "see the report; the same --seed repeats the same faults";
    /// The proxies between nodes cannot be started.
    LINKS: Failed, "check this user's limits on open files: `ulimit -a`";
    /// `dev --system-dns` cannot make the test cluster the resolver of its command.
    SYSTEM_DNS: Failed, "use --dns 127.0.0.1:0, and give the program the address in ROUTER_HOSTS_DNS";
    /// The test cluster's directory cannot be written.
    DIRECTORY: Failed, OTHER_DIRECTORY;
    /// The directory holds files of something else.
    DIRECTORY_FOREIGN = "DIRECTORY": Usage, "name a new or an empty one with --dir";
    DIRECTORY_TAKEN = "DIRECTORY": Conflict, "stop it, or name another one with --dir";
    /// The directory holds a cluster of another size or other ports.
    OTHER_CLUSTER: Usage,
        "omit --nodes and --base-port to continue with it, or name another directory with --dir";
    PORT: Failed, "choose other ports with --base-port";
    /// A file in the test cluster's directory cannot be read.
    MALFORMED: Failed, OTHER_DIRECTORY;
    /// The certificates of the test cluster cannot be issued.
    CERTIFICATES: Failed, OTHER_DIRECTORY;
    /// A node cannot be started or stopped.
    NODE: Failed, SEE_CHAOS;
    NODE_ENDED: Failed, "see its log: DIR/NODE/log";
    NOT_READY: Unavailable, "see the logs of the nodes: DIR/NODE/log";
    /// The nodes have different hosts files.
    NOT_EQUAL: Failed, "compare the files in the table";
    /// A node of the test cluster did not write its hosts file in time.
    DEV_NOT_PUBLISHED = "NOT_PUBLISHED": Failed, "see the log of that node";
    /// The hosts file of a node cannot be read.
    HOSTS_FILE: Failed, OTHER_DIRECTORY;
    RUN: Failed, "check that the command after --run exists and can be executed";
    /// The path of this program cannot be determined.
    PROGRAM: Failed, "it may have been replaced or removed while it runs: start it again";
    SIGNALS: Failed, REPORT;
    /// The import into a new test cluster failed.
    IMPORT: Failed, "see the import output above";
}
