//! Answers of a node: the reasons of `hosts::Rejection`, then its own.

use super::{DELETES_ALL, Exit, FailureReason, IN_PARTS, INVITE_AGAIN, SEE_STATUS, row};
use proto::Reason;
use tonic::Code;

const RUN_AGAIN: &str = "run the command again";
const SEE_LOG: &str = "look at the log of the node that answered; `-v` names it";
const CERTIFICATE: &str = "see --cert and --key";
const SEE_HOSTS: &str = "`router-hosts host search NAME` lists the hosts of the name";
const SEE_NAMES: &str = "`router-hosts failover show` lists the names and their addresses";
const SEE_RECORDS: &str = "`router-hosts record list NAME` lists the records of the name";
const STAGE_AGAIN: &str =
    "open another one with `router-hosts session start`, and stage the changes again";
/// The hint while no leader has a majority.
const NO_MAJORITY: &str = "see `router-hosts status`; if quorum is lost for good, run \
    `router-hosts cluster recover` on a machine that is left";

reasons! {
    /// Reasons that a node answers.
    pub(in crate::failure) const ANSWERED;

    NOT_FOUND: NotFound settled, "look for it with `router-hosts host search`";
    DUPLICATE: Conflict settled,
        "change that host with `router-hosts host update`, or choose another address or name";
    VERSION_MISMATCH: Conflict settled,
        "read it again with `router-hosts host get` and repeat with the version it shows";
    REQUEST_REUSED: Usage settled,
        "choose another --request-id: this one belongs to another request";
    REQUEST_WITHDRAWN: Conflict settled, "run the command again without --request-id";
    IMPORT_CONFLICTS: Conflict settled,
        "correct those rows, clear repeated ids, or import with another --conflict";
    DELETES_ALL_REFUSED = "DELETES_ALL": Usage settled, DELETES_ALL.hint;
    IMPORT_TOO_LARGE: Usage settled, IN_PARTS;
    CHANGE_TOO_LARGE: Usage settled, IN_PARTS;
    TOO_MANY_HOSTS: Failed settled, "delete hosts that are no longer needed";
    // The message names the node and the next step.
    NODE_TOO_SMALL: Failed settled, "";
    // So do the messages about failover.
    NO_FAILOVER: NotFound settled, "";
    OTHER_ADDRESS: Conflict settled, SEE_HOSTS;
    OTHER_SITE: Conflict settled, SEE_HOSTS;
    UNKNOWN_SITE: Usage settled, "";
    DIFFERENT_ALIASES: Conflict settled, SEE_HOSTS;
    LAST_ADDRESS: Conflict settled, SEE_NAMES;
    STILL_DOWN: Conflict settled, SEE_NAMES;
    SITE_SILENT: Conflict settled, "";
    INVALID_TARGET: Usage settled, "";
    FAILOVER_EXISTS: Conflict settled, SEE_NAMES;
    FAILOVER_LIMIT: Failed settled, SEE_NAMES;
    RECORD_NOT_FOUND: NotFound settled, SEE_RECORDS;
    DUPLICATE_RECORD: Conflict settled, SEE_RECORDS;
    CNAME_CONFLICT: Conflict settled,
        "see what has the name with `router-hosts record list NAME` and `host search NAME`";
    TOO_MANY_RECORDS: Failed settled, "delete records that are no longer needed";
    INVALID_RECORD: Usage settled, "delete the record and add another one";
    LOCALHOST: Usage settled, "choose another name";
    SNAPSHOT_NOT_FOUND: NotFound settled, "see `router-hosts snapshot list`";
    COMPACTED: NotFound,
        "name a later revision: `router-hosts log` lists the kept ones, `router-hosts host list` shows the current \
         hosts";
    FUTURE_REVISION: Usage, "see `router-hosts log --limit 1`";
    CHANGE_NOT_FOUND: NotFound settled, "`router-hosts log` lists the changes that are kept";
    NOT_UNDOABLE: Conflict settled,
        "move a failover name with `router-hosts failover drain`, or return to an earlier state with `router-hosts \
         snapshot rollback`";
    UNDO_CONFLICT: Conflict settled,
        "nothing was changed; undo the later changes first (see `router-hosts log`), or restore only the other \
         hosts with --partial";
    CLOCK_NOT_SET: Conflict settled, "set the clock of a node, or give the host no expiry time";
    EXPIRY_WITH_POLICY: Conflict settled,
        "a host with a site or failover cannot expire: leave out --expires, or remove the expiry time with --clear-expires";
    MAC_NOT_POSSIBLE: Conflict settled,
        "only an IPv4 host outside of failover lists has a MAC address: leave out --mac, or remove it with \
         `router-hosts host update NAME --clear-mac`";
    MAC_CONFLICT: Conflict settled,
        "an address has one MAC address, and a MAC address one address: change the other host, or remove its MAC \
         address with `router-hosts host update NAME --clear-mac`";
    // The message names the resolver and the next steps.
    FOLLOWED_NAME: Conflict settled, "";
    SNAPSHOT_TAKEN: Conflict settled, RUN_AGAIN;
    TOO_MANY_SNAPSHOTS: Failed settled,
        "find one that you no longer need with `router-hosts snapshot list`, and delete it with `router-hosts snapshot delete`";
    OVERTAKEN: Conflict settled, RUN_AGAIN;
    SESSION_HELD: Conflict,
        "wait until it ends; its owner or an administrator can discard it without the token, with \
         `router-hosts session break ID`";
    SESSION_LOST: Conflict settled, STAGE_AGAIN;
    SESSION_UNKNOWN: Conflict settled, STAGE_AGAIN;
    SESSION_EXPIRED: Conflict settled, STAGE_AGAIN;
    SESSION_BROKEN: Conflict settled, STAGE_AGAIN;
    SESSION_CANCELLED: Conflict settled, STAGE_AGAIN;
    SESSION_FINISHED: Conflict settled,
        "unset ROUTER_HOSTS_SESSION, or open another one with `router-hosts session start`";
    SESSION_NOT_YOURS: Conflict settled,
        "use the certificate it was opened with: see --cert and --key";
    SESSION_FULL: Conflict settled,
        "finish it with `router-hosts session finish`, and continue in another one";
    SESSION_CONFLICTS: Conflict settled,
        "see `router-hosts session diff`; `router-hosts session finish --rebase` keeps the changes of others, and commits yours that are about other fields or hosts";
    // The messages about who belongs to the cluster name the next step.
    NO_AUTHORITY: Conflict settled, "";
    AUTHORITY_EXISTS: Conflict settled, "";
    TOO_MANY_AUTHORITIES: Failed settled, "";
    NOT_A_MEMBER: NotPermitted, "";
    OLD_VERSION: Failed, "";
    ADDRESS_TAKEN: Conflict, "";
    ADDRESS_UNREACHABLE: Unavailable, "";
    INVITATION_UNKNOWN: NotFound settled, INVITE_AGAIN;
    INVITATION_ENDED: Conflict settled, INVITE_AGAIN;
    INVITATION_USED: Conflict settled, INVITE_AGAIN;
    INVITATION_PURPOSE: Usage settled, "";
    TOO_MANY_INVITATIONS: Failed settled, "";
    NAME_TAKEN: Conflict settled, "";
    RESERVED_NAME: Usage settled, "";
    ACCOUNT_NOT_FOUND: NotFound settled, "see `router-hosts user list`";
    TOKEN_NOT_FOUND: NotFound settled, "see `router-hosts token list`";
    TOO_MANY_ACCOUNTS: Failed settled, "remove one with `router-hosts user remove`";
    TOO_MANY_TOKENS: Failed settled,
        "revoke one with `router-hosts token revoke`; those that have expired count, too";
    NO_WEB_ROOT: NotFound, "create it with `router-hosts web trust`";
    INVALID_ROLE: Usage settled, "";
    ACCOUNT_CHANGED: Conflict settled, "";
    OUTSIDE_DOMAIN: NotPermitted settled, "use a token without a domain for this change";
    REVOKED: NotPermitted settled, "";
    KEY_REPLACED: NotPermitted settled, "";
    TOO_MANY_PASSES: Failed settled, "";
    NODE_ID_TAKEN: Conflict settled, RUN_AGAIN;
    ID_TAKEN: Conflict settled, RUN_AGAIN;
    MOVED: Conflict settled, RUN_AGAIN;
    REQUEST_KNOWN: Conflict, RUN_AGAIN;
    REVISION_BEHIND: Failed, SEE_LOG;
    /// An argument is not valid; nothing was sent.
    INVALID_ARGUMENT: Usage, "";
    /// Several hosts or snapshots have this name.
    AMBIGUOUS: Usage settled, "name one of them by its id";
    PERMISSION_DENIED: NotPermitted,
        "changes of hosts need the editor or admin role, and new checks, reservations and changes of the cluster \
         and its certificates need admin: see --cert and --key";
    NO_LEADER: Unavailable, NO_MAJORITY;
    NO_QUORUM: Unavailable, NO_MAJORITY;
    BUSY: Unavailable, "wait a moment and run the command again";
    BEHIND: Unavailable, "try another node, or read with --consistency local";
    TOO_MANY_WATCHERS: Unavailable, "name another node first with --server";
    SHUTTING_DOWN: Unavailable, SEE_STATUS;
    NODE_SUSPENDED: Unavailable, "name another node first with --server";
    NO_AUTHORITY_KEY: Unavailable,
        "start the nodes that do not answer in `router-hosts status`, then run the command again";
    OLD_LEADER: Failed, "upgrade all nodes, then run the command again";
    /// A member cannot read a change. The message names the nodes and the next step.
    OLD_MEMBER: Failed settled, "";
    NODE_NOT_FOUND: NotFound, SEE_STATUS;
    CLIENT_NOT_FOUND: NotFound, "see `router-hosts cert list`";
    KEY_NOT_FOUND: NotFound, "see `router-hosts dns key list`";
    DESTINATION_NOT_FOUND: NotFound settled, "see `router-hosts alarm list`";
    DESTINATION_EXISTS: Conflict settled, "";
    TOO_MANY_DESTINATIONS: Failed settled, "";
    ROUTER_EXISTS: Conflict settled, "";
    TOO_MANY_ROUTERS: Failed settled, "";
    ROOT_OF_MEMBER: Conflict settled, "";
    NO_RECOVERY_KEY: NotFound,
        "its backups need none: a restore keeps all data, and clients get invitations";
    CANNOT_LEAD: Conflict, SEE_STATUS;
    NOT_TRANSFERRED: Failed, SEE_STATUS;
    TOO_FEW_VOTERS: Conflict,
        "start the nodes that do not answer, remove one of those first, or add a node and wait until it votes";
    /// Without a node, no further voter may fail, and this was not confirmed.
    NO_SPARE_VOTER: Usage, "nothing was changed; use --yes to remove the node all the same";
    // The message names the node and the next step.
    NO_PASS: Conflict, "";
    TOO_MANY_NODES: Failed,
        "remove a node with `router-hosts cluster remove`, or replace one with `router-hosts invite \
         --replaces`";
    // The message names the node, the cause and the next step.
    VOTE_FOLDER: Conflict, "";
    NO_PAGE: NotFound,
        "add the [web] table with `listen = \"[::]:8053\"` to the configuration of a node, and restart it";
    NOT_TWO_NODES: Conflict, "";
    NOT_ABSENT: Conflict, "nothing was changed; see `router-hosts status`";
    CONTINUES_ALONE: Conflict,
        "start the absent node, or replace it with `router-hosts invite --replaces`";
    NO_THIRD_VOTE: NotFound, "add one with `router-hosts cluster vote add`";
    REMOVED: Unavailable, "name another node first with --server";
    NO_ANSWER: Unavailable,
        "see `router-hosts status`; if nothing has changed, run the command again";
    /// A change was sent and not answered: it may have been applied.
    OUTCOME_UNKNOWN: OutcomeUnknown, SEE_STATUS;
    TOO_LARGE: Usage, "send less at once";
    TRUNCATED: Usage, RUN_AGAIN;
    NODE_INTERNAL = "INTERNAL": Failed, SEE_LOG;
}

/// The node does not know the call.
pub const UNIMPLEMENTED: FailureReason = row(
    "UNIMPLEMENTED",
    Exit::Failed,
    "upgrade all nodes: `router-hosts status` shows their versions",
);

/// Whether a node's reason proves that no attempt at the request was applied; false for unknown reasons.
pub fn is_settled(reason: &Reason) -> bool {
    ANSWERED
        .iter()
        .any(|row| row.reason == reason.as_str() && row.is_settled)
}

/// The row for an answer of a node: by its reason if that is known, else by the gRPC code.
pub(in crate::failure) fn answered(code: Code, reason: Option<&Reason>) -> FailureReason {
    reason
        .and_then(|reason| ANSWERED.iter().find(|row| row.reason == reason.as_str()))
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
            "give it more time with --timeout, or see `router-hosts status`",
        ),
        C::Cancelled => row("CANCELLED", Exit::Unavailable, SEE_STATUS),
        C::PermissionDenied => row("PERMISSION_DENIED", Exit::NotPermitted, CERTIFICATE),
        C::Unauthenticated => row("UNAUTHENTICATED", Exit::NotPermitted, CERTIFICATE),
        C::Unimplemented => UNIMPLEMENTED,
        C::Ok | C::Unknown | C::Internal | C::DataLoss => NODE_INTERNAL,
    }
}
