//! Answers of a node: the reasons of `hosts::Rejection`, then its own.

use super::{DELETES_ALL, Exit, FailureReason, IN_PARTS, INVITE_AGAIN, SEE_STATUS, row};
use tonic::Code;

const RUN_AGAIN: &str = "run the command again";
const SEE_LOG: &str = "look at the log of the node that answered; `-v` names it";
const CERTIFICATE: &str = "see --cert and --key";
const SEE_HOSTS: &str = "`router-hosts host search NAME` lists the hosts of the name";
const SEE_NAMES: &str = "`router-hosts failover show` lists the names and their addresses";
const SEE_RECORDS: &str = "`router-hosts record list NAME` lists the records of the name";
const STAGE_AGAIN: &str =
    "open another one with `router-hosts session start`, and stage the changes again";

/// No host has this id or name.
pub const NOT_FOUND: FailureReason = row(
    "NOT_FOUND",
    Exit::NotFound,
    "look for it with `router-hosts host search`",
);
/// No snapshot has this id or name.
pub const SNAPSHOT_NOT_FOUND: FailureReason = row(
    "SNAPSHOT_NOT_FOUND",
    Exit::NotFound,
    "see `router-hosts snapshot list`",
);
/// Several hosts or snapshots have this name.
pub const AMBIGUOUS: FailureReason = row("AMBIGUOUS", Exit::Usage, "name one of them by its id");
/// The caller's role does not permit the call.
pub const PERMISSION_DENIED: FailureReason = row(
    "PERMISSION_DENIED",
    Exit::NotPermitted,
    "changes of hosts need the role editor or admin, and new checks and changes of the cluster and its certificates need \
     admin: see --cert and --key",
);
/// The hint while no leader has a majority.
const NO_MAJORITY: &str = "see `router-hosts cluster status`; if the majority is lost for good, run \
    `router-hosts cluster recover` on a node that is left";
/// The cluster has no leader now.
pub const NO_LEADER: FailureReason = row("NO_LEADER", Exit::Unavailable, NO_MAJORITY);
/// The cluster has no such node.
pub const NODE_NOT_FOUND: FailureReason = row("NODE_NOT_FOUND", Exit::NotFound, SEE_STATUS);
/// The cluster has no such client.
pub const CLIENT_NOT_FOUND: FailureReason = row(
    "CLIENT_NOT_FOUND",
    Exit::NotFound,
    "see `router-hosts cert list`",
);
/// The cluster has no such DNS key.
pub const KEY_NOT_FOUND: FailureReason = row(
    "KEY_NOT_FOUND",
    Exit::NotFound,
    "see `router-hosts dns key list`",
);
/// The cluster has no such invitation.
pub const INVITATION_UNKNOWN: FailureReason =
    row("INVITATION_UNKNOWN", Exit::NotFound, INVITE_AGAIN);
/// The node does not know the call.
pub const UNIMPLEMENTED: FailureReason = row(
    "UNIMPLEMENTED",
    Exit::Failed,
    "upgrade all nodes: `router-hosts cluster status` shows their versions",
);
/// A member cannot read a change. The message names the nodes and the next step.
pub const OLD_MEMBER: FailureReason = row("OLD_MEMBER", Exit::Failed, "");
/// Without a node, no further voter may fail, and this was not confirmed.
pub const NO_SPARE_VOTER: FailureReason = row(
    "NO_SPARE_VOTER",
    Exit::Usage,
    "nothing was changed; use --yes to remove the node all the same",
);
/// The node serves no page.
pub const NO_PAGE: FailureReason = row(
    "NO_PAGE",
    Exit::NotFound,
    "add the table [web] with `listen = \"[::]:8053\"` to the configuration of a node, and restart it",
);
/// The cluster has no root certificate for browsers.
pub const NO_WEB_ROOT: FailureReason = row(
    "NO_WEB_ROOT",
    Exit::NotFound,
    "create it with `router-hosts web trust`",
);
/// A change was sent and not answered: it may have been applied.
pub const OUTCOME_UNKNOWN: FailureReason = row("OUTCOME_UNKNOWN", Exit::OutcomeUnknown, SEE_STATUS);
/// An argument is not valid; nothing was sent.
pub const INVALID_ARGUMENT: FailureReason = row("INVALID_ARGUMENT", Exit::Usage, "");

/// Reasons that a node answers.
pub(in crate::failure) const ANSWERED: &[FailureReason] = &[
    NOT_FOUND.settled(),
    row(
        "DUPLICATE",
        Exit::Conflict,
        "change that host with `router-hosts host update`, or choose another address or name",
    )
    .settled(),
    row(
        "VERSION_MISMATCH",
        Exit::Conflict,
        "read it again with `router-hosts host get` and repeat with the version it shows",
    )
    .settled(),
    row(
        "REQUEST_REUSED",
        Exit::Usage,
        "choose another --request-id: this one belongs to another request",
    )
    .settled(),
    row(
        "REQUEST_WITHDRAWN",
        Exit::Conflict,
        "run the command again without --request-id",
    )
    .settled(),
    row(
        "IMPORT_CONFLICTS",
        Exit::Conflict,
        "correct those rows, clear repeated ids, or import with another --conflict",
    )
    .settled(),
    DELETES_ALL.settled(),
    row("IMPORT_TOO_LARGE", Exit::Usage, IN_PARTS).settled(),
    row("CHANGE_TOO_LARGE", Exit::Usage, IN_PARTS).settled(),
    row(
        "TOO_MANY_HOSTS",
        Exit::Failed,
        "delete hosts that are no longer needed",
    )
    .settled(),
    // The message names the node and the next step.
    row("NODE_TOO_SMALL", Exit::Failed, "").settled(),
    // So do the messages about failover.
    row("NO_FAILOVER", Exit::NotFound, "").settled(),
    row("OTHER_ADDRESS", Exit::Conflict, SEE_HOSTS).settled(),
    row("OTHER_SITE", Exit::Conflict, SEE_HOSTS).settled(),
    row("DIFFERENT_ALIASES", Exit::Conflict, SEE_HOSTS).settled(),
    row("LAST_ADDRESS", Exit::Conflict, SEE_NAMES).settled(),
    row("INVALID_TARGET", Exit::Usage, "").settled(),
    row("FAILOVER_LIMIT", Exit::Failed, SEE_NAMES).settled(),
    row("RECORD_NOT_FOUND", Exit::NotFound, SEE_RECORDS).settled(),
    row("DUPLICATE_RECORD", Exit::Conflict, SEE_RECORDS).settled(),
    row(
        "CNAME_CONFLICT",
        Exit::Conflict,
        "see what has the name with `router-hosts record list NAME` and `host search NAME`",
    )
    .settled(),
    row(
        "TOO_MANY_RECORDS",
        Exit::Failed,
        "delete records that are no longer needed",
    )
    .settled(),
    row(
        "INVALID_RECORD",
        Exit::Usage,
        "delete the record and add another one",
    )
    .settled(),
    SNAPSHOT_NOT_FOUND.settled(),
    row(
        "COMPACTED",
        Exit::NotFound,
        "name a later revision: `router-hosts log` lists the kept ones, `router-hosts host list` shows the current hosts",
    ),
    row(
        "FUTURE_REVISION",
        Exit::Usage,
        "see `router-hosts log --limit 1`",
    ),
    row(
        "CHANGE_NOT_FOUND",
        Exit::NotFound,
        "`router-hosts log` lists the changes that are kept",
    )
    .settled(),
    row(
        "NOT_UNDOABLE",
        Exit::Conflict,
        "move a failover name with `router-hosts failover drain`, or return to an earlier state with \
         `router-hosts snapshot rollback`",
    )
    .settled(),
    row(
        "UNDO_CONFLICT",
        Exit::Conflict,
        "nothing was changed; undo the later changes first (see `router-hosts log`), or restore only the other \
         hosts with --partial",
    )
    .settled(),
    row(
        "CLOCK_NOT_SET",
        Exit::Conflict,
        "set the clock of a node, or add the host without --expires",
    )
    .settled(),
    row(
        "EXPIRY_WITH_POLICY",
        Exit::Conflict,
        "a host with a site or failover must be added without --expires",
    )
    .settled(),
    row("SNAPSHOT_TAKEN", Exit::Conflict, RUN_AGAIN).settled(),
    row(
        "TOO_MANY_SNAPSHOTS",
        Exit::Failed,
        "delete some with `router-hosts snapshot delete`",
    )
    .settled(),
    row("OVERTAKEN", Exit::Conflict, RUN_AGAIN).settled(),
    row(
        "SESSION_HELD",
        Exit::Conflict,
        "wait for its owner, or have an administrator end it with `router-hosts session break`",
    ),
    row("SESSION_LOST", Exit::Conflict, STAGE_AGAIN).settled(),
    row("SESSION_UNKNOWN", Exit::Conflict, STAGE_AGAIN).settled(),
    row("SESSION_EXPIRED", Exit::Conflict, STAGE_AGAIN).settled(),
    row("SESSION_BROKEN", Exit::Conflict, STAGE_AGAIN).settled(),
    row("SESSION_CANCELLED", Exit::Conflict, STAGE_AGAIN).settled(),
    row(
        "SESSION_FINISHED",
        Exit::Conflict,
        "unset ROUTER_HOSTS_SESSION, or open another one with `router-hosts session start`",
    )
    .settled(),
    row(
        "SESSION_NOT_YOURS",
        Exit::Conflict,
        "use the certificate it was opened with: see --cert and --key",
    )
    .settled(),
    row(
        "SESSION_FULL",
        Exit::Conflict,
        "finish it with `router-hosts session finish`, and continue in another one",
    )
    .settled(),
    row(
        "SESSION_CONFLICTS",
        Exit::Conflict,
        "see `router-hosts session diff`; `router-hosts session finish --rebase` commits all but these",
    )
    .settled(),
    // The messages about who belongs to the cluster name the next step.
    row("NO_AUTHORITY", Exit::Conflict, "").settled(),
    row("AUTHORITY_EXISTS", Exit::Conflict, "").settled(),
    row("TOO_MANY_AUTHORITIES", Exit::Failed, "").settled(),
    row("NOT_A_MEMBER", Exit::NotPermitted, ""),
    row("OLD_VERSION", Exit::Failed, ""),
    row("ADDRESS_TAKEN", Exit::Conflict, ""),
    row("ADDRESS_UNREACHABLE", Exit::Unavailable, ""),
    INVITATION_UNKNOWN.settled(),
    row("INVITATION_ENDED", Exit::Conflict, INVITE_AGAIN).settled(),
    row("INVITATION_USED", Exit::Conflict, INVITE_AGAIN).settled(),
    row("INVITATION_PURPOSE", Exit::Usage, "").settled(),
    row("TOO_MANY_INVITATIONS", Exit::Failed, "").settled(),
    row("NAME_TAKEN", Exit::Conflict, "").settled(),
    row("RESERVED_NAME", Exit::Usage, "").settled(),
    row(
        "ACCOUNT_NOT_FOUND",
        Exit::NotFound,
        "see `router-hosts user list`",
    )
    .settled(),
    row(
        "TOKEN_NOT_FOUND",
        Exit::NotFound,
        "see `router-hosts token list`",
    )
    .settled(),
    row(
        "TOO_MANY_ACCOUNTS",
        Exit::Failed,
        "remove one with `router-hosts user remove`",
    )
    .settled(),
    row(
        "TOO_MANY_TOKENS",
        Exit::Failed,
        "revoke one with `router-hosts token revoke`; those that have expired count, too",
    )
    .settled(),
    NO_WEB_ROOT,
    row("INVALID_ROLE", Exit::Usage, "").settled(),
    row("ACCOUNT_CHANGED", Exit::Conflict, "").settled(),
    row(
        "OUTSIDE_DOMAIN",
        Exit::NotPermitted,
        "use a token without a domain for this change",
    )
    .settled(),
    row("REVOKED", Exit::NotPermitted, "").settled(),
    row("KEY_REPLACED", Exit::NotPermitted, "").settled(),
    row("TOO_MANY_PASSES", Exit::Failed, "").settled(),
    row("NODE_ID_TAKEN", Exit::Conflict, RUN_AGAIN).settled(),
    row("ID_TAKEN", Exit::Conflict, RUN_AGAIN).settled(),
    row("MOVED", Exit::Conflict, RUN_AGAIN).settled(),
    row("REQUEST_KNOWN", Exit::Conflict, RUN_AGAIN),
    row("REVISION_BEHIND", Exit::Failed, SEE_LOG),
    INVALID_ARGUMENT,
    AMBIGUOUS.settled(),
    PERMISSION_DENIED,
    NO_LEADER,
    row("NO_QUORUM", Exit::Unavailable, NO_MAJORITY),
    row(
        "BUSY",
        Exit::Unavailable,
        "wait a moment and run the command again",
    ),
    row(
        "BEHIND",
        Exit::Unavailable,
        "try another node, or read with --consistency local",
    ),
    row(
        "TOO_MANY_WATCHERS",
        Exit::Unavailable,
        "name another node first with --server",
    ),
    row("SHUTTING_DOWN", Exit::Unavailable, SEE_STATUS),
    row(
        "NODE_SUSPENDED",
        Exit::Unavailable,
        "name another node first with --server",
    ),
    row(
        "NO_AUTHORITY_KEY",
        Exit::Unavailable,
        "start the nodes that do not answer in `router-hosts cluster status`, then run the command again",
    ),
    row(
        "OLD_LEADER",
        Exit::Failed,
        "upgrade all nodes, then run the command again",
    ),
    OLD_MEMBER.settled(),
    NODE_NOT_FOUND,
    CLIENT_NOT_FOUND,
    KEY_NOT_FOUND,
    row("NO_AUTHORITY_KEY", Exit::Unavailable, "use a node that votes: `router-hosts cluster status` shows them"),
    row("NO_RECOVERY_KEY", Exit::NotFound, "its backups need none: a restore keeps all data, and clients get invitations"),
    row("CANNOT_LEAD", Exit::Conflict, SEE_STATUS),
    row("NOT_TRANSFERRED", Exit::Failed, SEE_STATUS),
    row(
        "TOO_FEW_VOTERS",
        Exit::Conflict,
        "start the nodes that do not answer, remove one of those first, or add a node and wait until it votes",
    ),
    NO_SPARE_VOTER,
    // The message names the node and the next step.
    row("NO_PASS", Exit::Conflict, ""),
    row(
        "TOO_MANY_NODES",
        Exit::Failed,
        "remove a node with `router-hosts cluster remove`, or replace one with `router-hosts cluster invite --replaces`",
    ),
    // The message names the node, the cause and the next step.
    row("VOTE_FOLDER", Exit::Conflict, ""),
    NO_PAGE,
    row("NOT_TWO_NODES", Exit::Conflict, ""),
    row(
        "NO_THIRD_VOTE",
        Exit::NotFound,
        "add one with `router-hosts cluster vote add`",
    ),
    row(
        "REMOVED",
        Exit::Unavailable,
        "name another node first with --server",
    ),
    row(
        "NO_ANSWER",
        Exit::Unavailable,
        "see `router-hosts cluster status`; if nothing has changed, run the command again",
    ),
    OUTCOME_UNKNOWN,
    row("TOO_LARGE", Exit::Usage, "send less at once"),
    row("TRUNCATED", Exit::Usage, RUN_AGAIN),
    row("INTERNAL", Exit::Failed, SEE_LOG),
];

/// Whether a node's reason proves that no attempt at the request was applied; false for unknown reasons.
pub fn is_settled(reason: &str) -> bool {
    ANSWERED
        .iter()
        .any(|row| row.reason == reason && row.is_settled)
}

/// The row for an answer of a node: by its reason if that is known, else by the gRPC code.
pub(in crate::failure) fn answered(code: Code, reason: Option<&str>) -> FailureReason {
    reason
        .and_then(|reason| ANSWERED.iter().find(|row| row.reason == reason))
        .copied()
        .unwrap_or_else(|| of_code(code))
}

fn of_code(code: Code) -> FailureReason {
    use Code as C;
    match code {
        C::InvalidArgument | C::OutOfRange => INVALID_ARGUMENT,
        C::NotFound => row("NOT_FOUND", Exit::NotFound, ""),
        C::AlreadyExists => row("ALREADY_EXISTS", Exit::Conflict, ""),
        C::Aborted => row("ABORTED", Exit::Conflict, RUN_AGAIN),
        C::FailedPrecondition => row("FAILED_PRECONDITION", Exit::Conflict, ""),
        C::ResourceExhausted => row("RESOURCE_EXHAUSTED", Exit::Failed, "send less at once"),
        C::Unavailable => row("UNAVAILABLE", Exit::Unavailable, SEE_STATUS),
        C::DeadlineExceeded => row(
            "DEADLINE_EXCEEDED",
            Exit::Unavailable,
            "give it more time with --timeout, or see `router-hosts cluster status`",
        ),
        C::Cancelled => row("CANCELLED", Exit::Unavailable, SEE_STATUS),
        C::PermissionDenied => row("PERMISSION_DENIED", Exit::NotPermitted, CERTIFICATE),
        C::Unauthenticated => row("UNAUTHENTICATED", Exit::NotPermitted, CERTIFICATE),
        C::Unimplemented => UNIMPLEMENTED,
        C::Ok | C::Unknown | C::Internal | C::DataLoss => row("INTERNAL", Exit::Failed, SEE_LOG),
    }
}
