//! Maps errors to gRPC codes and reasons.
//!
//! Every error has a machine-readable reason in its details (`google.rpc.ErrorInfo`, domain `router-hosts`). Clients
//! act on the reason; the message is for people. The details also have the field that is the cause
//! (`google.rpc.BadRequest`), and a name that is in use ([`TAKEN_NAME`]).

use super::auth::Permission;
use cluster::forward::{ReadError, UnreachableVoters, WriteError};
use hosts::error_chain::chain;
use hosts::failover::FailoverRejection;
use hosts::trust::{LoginRejection, SettingRejection, TrustRejection};
use hosts::{
    Actor, HistoryUnavailable, HostLookupError, Rejection, Revision, SessionError, Timestamp,
    UndoRejection,
};
use membership::certificates::AuthorityError;
use membership::join::EnrolError;
use membership::members::MembershipError;
use monitoring::watchers::TooManyWatchers;
use node_config::limits::INSTANCE_CHARS_MAX;
use proto::Reason;
use proto::convert::InvalidField;
use proto::metadata::{
    ABSENT_NODE, INSTANCE, LEADER_UNCALLED, MOVE_QUESTION, PRESENT_NODE, READ_ONLY, REQUEST_SINCE,
    TAKEN_NAME,
};
use std::collections::HashMap;
use std::error::Error;
use std::fmt::Display;
use tonic::codegen::http;
use tonic::{Code, Status};
use tonic_types::{ErrorDetails, StatusExt as _};

/// The domain of the reasons in `ErrorInfo`.
pub const DOMAIN: &str = "router-hosts";

/// Creates a status with a reason.
pub fn refused(code: Code, reason: Reason, message: impl Display) -> Status {
    let details = ErrorDetails::with_error_info(reason, DOMAIN, HashMap::new());
    Status::with_error_details(code, message.to_string(), details)
}

/// The request is invalid. An error of a conversion knows its field.
pub fn invalid(error: &(dyn Error + 'static)) -> Status {
    match InvalidField::of(error) {
        Some(InvalidField { field, detail }) => violation(field, detail, chain(error)),
        None => refused(Code::InvalidArgument, Reason::InvalidArgument, chain(error)),
    }
}

/// This field of the request is invalid.
pub fn invalid_field(field: &str, message: impl Display) -> Status {
    violation(field, None, message.to_string())
}

fn violation(field: &str, detail: Option<String>, message: String) -> Status {
    let mut details =
        ErrorDetails::with_error_info(Reason::InvalidArgument, DOMAIN, HashMap::new());
    details.add_bad_request_violation(field, detail.unwrap_or_default());
    Status::with_error_details(Code::InvalidArgument, message, details)
}

/// Something exceeds its size limit.
pub fn too_large(what: impl Display) -> Status {
    refused(Code::ResourceExhausted, Reason::TooLarge, what)
}

/// Applies [`bounded`] to the status of a response.
pub fn with_bound<B: Default>(response: http::Response<B>) -> http::Response<B> {
    match Status::from_header_map(response.headers()) {
        Some(status) if status.code() == Code::OutOfRange => bounded(status).into_http(),
        _ => response,
    }
}

/// Replaces the code `OUT_OF_RANGE`, which tonic uses for messages above the size limit, by that of [`too_large`]. No
/// other code here uses `OUT_OF_RANGE`.
pub fn bounded(status: Status) -> Status {
    match status.code() {
        Code::OutOfRange => too_large(status.message()),
        _ => status,
    }
}

/// The caller of a forwarded call is revoked. The request was not looked up, so this is not `REVOKED`, which tells that
/// no attempt was applied.
pub fn revoked(actor: &Actor) -> Status {
    let identity = actor.clone();
    let error = TrustRejection::Revoked { identity };
    refused(Code::PermissionDenied, Reason::PermissionDenied, error)
}

/// The role in the certificate does not permit the call.
pub fn forbidden(actor: &Actor, need: Permission) -> Status {
    let what = match need {
        Permission::Read => "read hosts",
        Permission::Write => "change hosts",
        Permission::Manage => "manage the cluster or end the edit sessions of others",
        Permission::Peer => "call as a node",
    };
    refused(
        Code::PermissionDenied,
        Reason::PermissionDenied,
        format!(
            "{actor} may not {what}: the `{}` role in its certificate does not allow it",
            actor.role
        ),
    )
}

/// An error in this node.
pub fn internal(what: impl Display) -> Status {
    refused(Code::Internal, Reason::Internal, what)
}

/// Only the leader answers this call, and no leader is available.
pub fn no_leader() -> Status {
    refused(
        Code::Unavailable,
        Reason::NoQuorum,
        "no leader: the last known one has lost its leadership or cannot be reached; try again",
    )
}

/// The leader is of a version without this call.
pub fn old_leader(name: &str) -> Status {
    let message = format!(
        "{name} leads the cluster, and its version does not know this call: upgrade it; nothing was changed"
    );
    refused(Code::FailedPrecondition, Reason::OldLeader, message)
}

/// The leader got a call about the leader or the members, and did not answer it in time.
pub fn unanswered() -> Status {
    refused(
        Code::DeadlineExceeded,
        Reason::NoAnswer,
        "the leader did not answer in time",
    )
}

/// The leader got a call about the leader or the members, and was lost before its answer. The next one can answer.
pub fn leader_lost() -> Status {
    refused(
        Code::Unavailable,
        Reason::NoAnswer,
        "another leader is being elected",
    )
}

/// Whether a leader got a call about the leader or the members, and did not answer it: the change may take effect.
pub fn is_unanswered(status: &Status) -> bool {
    reason(status).is_none_or(|reason| reason == Reason::NoAnswer)
}

/// The leader or the members were not changed.
pub fn membership_refused(error: &MembershipError) -> Status {
    match error {
        MembershipError::NotLeader => no_leader(),
        MembershipError::LeadershipLost => refused(Code::Unavailable, Reason::NoAnswer, error),
        MembershipError::Busy | MembershipError::Overtaken => {
            refused(Code::Unavailable, Reason::Busy, error)
        }
        MembershipError::UnknownNode { .. } => refused(Code::NotFound, Reason::NodeNotFound, error),
        MembershipError::CannotLead { .. } | MembershipError::NoSuccessor => {
            refused(Code::FailedPrecondition, Reason::CannotLead, error)
        }
        MembershipError::NotTransferred { .. } => {
            refused(Code::Aborted, Reason::NotTransferred, error)
        }
        MembershipError::OnlyVoter { .. } | MembershipError::TooFewVoters { .. } => {
            refused(Code::FailedPrecondition, Reason::TooFewVoters, error)
        }
        MembershipError::NoSpareVoter { .. } => {
            refused(Code::FailedPrecondition, Reason::NoSpareVoter, error)
        }
        MembershipError::TooManyNodes => {
            refused(Code::FailedPrecondition, Reason::TooManyNodes, error)
        }
        MembershipError::NotTwoNodes { .. } | MembershipError::NoPair => {
            refused(Code::FailedPrecondition, Reason::NotTwoNodes, error)
        }
        MembershipError::NotAbsent { .. } | MembershipError::OtherIsAbsent { .. } => {
            refused(Code::FailedPrecondition, Reason::NotAbsent, error)
        }
        MembershipError::ContinuesAlone { .. } => {
            refused(Code::FailedPrecondition, Reason::ContinuesAlone, error)
        }
        MembershipError::NoThirdVote => refused(Code::NotFound, Reason::NoThirdVote, error),
        MembershipError::VoteFolder { why, .. } => {
            let mut known = HashMap::new();
            if let Some(is_read_only) = why.is_read_only {
                known.insert(READ_ONLY.to_owned(), is_read_only.to_string());
            }
            let details = ErrorDetails::with_error_info(Reason::VoteFolder, DOMAIN, known);
            Status::with_error_details(Code::FailedPrecondition, error.to_string(), details)
        }
        MembershipError::Unconfirmed | MembershipError::NotAloneYet => {
            refused(Code::DeadlineExceeded, Reason::NoAnswer, error)
        }
        MembershipError::Rejected(_) | MembershipError::NotMarked(_) => internal(error),
    }
}

/// A machine was not admitted, or a certificate not issued.
pub fn enrolment_failed(error: &EnrolError) -> Status {
    match error {
        EnrolError::Write(error) => write_failed(error),
        EnrolError::Read(error) => read_failed(error),
        EnrolError::Membership(error) => membership_refused(error),
        EnrolError::NoCertificate | EnrolError::NotAMember => {
            refused(Code::PermissionDenied, Reason::NotAMember, error)
        }
        EnrolError::NoPinnedKey { .. } | EnrolError::UnlistedAuthority => {
            refused(Code::FailedPrecondition, Reason::NoPass, error)
        }
        EnrolError::NoName => refused(Code::InvalidArgument, Reason::InvalidArgument, error),
        EnrolError::OldVersion | EnrolError::TooOld { .. } => {
            refused(Code::FailedPrecondition, Reason::OldVersion, error)
        }
        EnrolError::AddressTaken { .. } => {
            refused(Code::AlreadyExists, Reason::AddressTaken, error)
        }
        EnrolError::AddressUnreachable { .. } => {
            refused(Code::FailedPrecondition, Reason::AddressUnreachable, error)
        }
        EnrolError::Authority(AuthorityError::NoKey | AuthorityError::KeyNotShared { .. }) => {
            refused(Code::Unavailable, Reason::NoAuthorityKey, error)
        }
        EnrolError::Authority(_)
        | EnrolError::AuthorityFile(_)
        | EnrolError::NotRecorded(_)
        | EnrolError::RouterKey(_)
        | EnrolError::Length(_)
        | EnrolError::Certify(_)
        | EnrolError::Panicked(_)
        | EnrolError::UnexpectedAnswer => internal(chain(error)),
    }
}

/// The calling node was removed from the cluster.
pub fn removed(node: u64) -> Status {
    let message = format!("node {node} was removed from the cluster");
    refused(Code::FailedPrecondition, Reason::Removed, message)
}

/// The limit of watching streams is reached.
pub fn too_many_watchers(error: &TooManyWatchers) -> Status {
    refused(Code::Unavailable, Reason::TooManyWatchers, error)
}

/// The client did not send the first message of a watch stream in time.
pub fn no_first_message() -> Status {
    refused(
        Code::InvalidArgument,
        Reason::Truncated,
        "the first message of the stream did not arrive in time: it must say whether to follow changes",
    )
}

/// The instance name of a sink is invalid.
pub fn invalid_instance() -> Status {
    refused(
        Code::InvalidArgument,
        Reason::InvalidArgument,
        format!("{INSTANCE} must have 1–{INSTANCE_CHARS_MAX} visible ASCII characters"),
    )
}

/// The node is stopping, and ends a long call.
pub fn stopping() -> Status {
    refused(
        Code::Unavailable,
        Reason::ShuttingDown,
        "this node is stopping: use another one",
    )
}

/// The reason of a status that was created here.
pub fn reason(status: &Status) -> Option<Reason> {
    status
        .get_error_details()
        .error_info()
        .map(|info| Reason::from(info.reason.as_str()))
}

/// No host has this id.
pub fn not_found(id: hosts::HostId) -> Status {
    rejected(&Rejection::NotFound { id })
}

/// No snapshot has this id.
pub fn no_snapshot(id: hosts::SnapshotId) -> Status {
    rejected(&Rejection::SnapshotNotFound { id })
}

/// An earlier state is no longer stored. The details contain the oldest revision that is.
pub fn history_unavailable(error: &HistoryUnavailable) -> Status {
    let (HistoryUnavailable::Compacted { oldest, .. }
    | HistoryUnavailable::Buried { oldest, .. }
    | HistoryUnavailable::Lost { oldest, .. }) = error;
    compacted(*oldest, error)
}

/// The state at a time is no longer stored.
pub fn time_unavailable(time: Timestamp, oldest: Revision) -> Status {
    let message =
        format!("the hosts at {time} are no longer stored: the oldest stored revision is {oldest}");
    compacted(oldest, message)
}

fn compacted(oldest: Revision, message: impl Display) -> Status {
    let known = HashMap::from([("oldest".to_owned(), oldest.to_string())]);
    let details = ErrorDetails::with_error_info(Reason::Compacted, DOMAIN, known);
    Status::with_error_details(Code::FailedPrecondition, message.to_string(), details)
}

/// The revision does not exist yet.
pub fn future_revision(requested: Revision, newest: Revision) -> Status {
    refused(
        Code::InvalidArgument,
        Reason::FutureRevision,
        format!("revision {requested} does not exist yet: the newest is {newest}"),
    )
}

/// A name does not identify exactly one host.
pub fn lookup_failed(error: &HostLookupError) -> Status {
    match error {
        HostLookupError::Unknown { .. } => refused(Code::NotFound, Reason::NotFound, error),
        HostLookupError::Ambiguous { .. } => {
            refused(Code::InvalidArgument, Reason::Ambiguous, error)
        }
        HostLookupError::Request(rejection) => rejected(rejection),
    }
}

/// A command was rejected.
pub fn rejected(rejection: &Rejection) -> Status {
    let code = match rejection {
        Rejection::NotFound { .. } | Rejection::SnapshotNotFound { .. } => Code::NotFound,
        Rejection::Duplicate { .. }
        | Rejection::IdTaken { .. }
        | Rejection::SnapshotTaken { .. }
        | Rejection::ImportConflicts { .. } => Code::AlreadyExists,
        Rejection::VersionMismatch { .. }
        | Rejection::Moved { .. }
        | Rejection::Overtaken { .. }
        | Rejection::RequestKnown { .. }
        | Rejection::RequestWithdrawn { .. }
        | Rejection::RevisionBehind { .. } => Code::Aborted,
        Rejection::TooManyHosts { .. }
        | Rejection::TooManySnapshots { .. }
        | Rejection::ImportTooLarge { .. }
        | Rejection::ChangeTooLarge { .. } => Code::ResourceExhausted,
        Rejection::RequestReused { .. } => Code::InvalidArgument,
        // The request may have been applied before, so clients must not treat this as a rejection.
        Rejection::RequestForgotten { .. } => Code::DeadlineExceeded,
        Rejection::Undo(UndoRejection::NotFound(_)) => Code::NotFound,
        Rejection::Undo(UndoRejection::Conflict { .. }) => Code::Aborted,
        Rejection::DeletesAll { .. }
        | Rejection::Update(_)
        | Rejection::Followed(_)
        | Rejection::Undo(_)
        | Rejection::Expiry(_) => Code::FailedPrecondition,
        Rejection::Mac(hosts::MacRejection::NeedsAdmin { .. }) => Code::PermissionDenied,
        Rejection::Mac(hosts::MacRejection::Taken { .. }) => Code::AlreadyExists,
        Rejection::Mac(_) => Code::FailedPrecondition,
        Rejection::Trust(rejection) => trust_code(rejection),
        Rejection::Failover(rejection) => failover_code(rejection),
        Rejection::Record(rejection) => record_code(rejection),
    };
    let known = taken_name(rejection).map(|name| (TAKEN_NAME.to_owned(), name));
    let mut known: HashMap<_, _> = known.into_iter().collect();
    if let Rejection::Followed(followed) = rejection
        && let Some(question) = followed.question()
    {
        known.insert(MOVE_QUESTION.to_owned(), question.to_owned());
    }
    let mut details = ErrorDetails::with_error_info(rejection.reason(), DOMAIN, known);
    if let Some(field) = rejected_field(rejection) {
        details.add_bad_request_violation(field, "");
    }
    Status::with_error_details(code, rejection.to_string(), details)
}

/// The name whose present use is the cause of a rejection.
fn taken_name(rejection: &Rejection) -> Option<String> {
    use hosts::RecordRejection::{CnameNotAlone, Duplicate};
    match rejection {
        Rejection::Duplicate { name, .. }
        | Rejection::Failover(
            FailoverRejection::OtherAddress { name, .. }
            | FailoverRejection::Alias { name, .. }
            | FailoverRejection::OtherSite { name, .. }
            | FailoverRejection::SeveralLists { name, .. }
            | FailoverRejection::ListExists { name }
            | FailoverRejection::DifferentAliases { name, .. },
        ) => Some(name.to_string()),
        Rejection::Record(Duplicate { name, .. } | CnameNotAlone { name }) => {
            Some(name.to_string())
        }
        _ => None,
    }
}

/// The field that is the cause of a rejection, if it is the same in all requests that can get this rejection.
const fn rejected_field(rejection: &Rejection) -> Option<&'static str> {
    match rejection {
        Rejection::Failover(FailoverRejection::OtherSite { .. }) => Some("site"),
        Rejection::Trust(TrustRejection::ReservedName { .. }) => Some("name"),
        _ => None,
    }
}

const fn record_code(rejection: &hosts::RecordRejection) -> Code {
    use hosts::RecordRejection as Is;
    match rejection {
        Is::NotFound { .. } | Is::UnknownId { .. } => Code::NotFound,
        Is::Duplicate { .. } | Is::CnameNotAlone { .. } => Code::AlreadyExists,
        Is::TooMany => Code::ResourceExhausted,
        Is::HostField | Is::Localhost { .. } => Code::InvalidArgument,
    }
}

const fn failover_code(rejection: &FailoverRejection) -> Code {
    use FailoverRejection as Is;
    match rejection {
        Is::UnknownName { .. }
        | Is::UnknownAddress { .. }
        | Is::UnknownMachine { .. }
        | Is::NotListed { .. } => Code::NotFound,
        Is::OtherAddress { .. }
        | Is::OtherSite { .. }
        | Is::SeveralLists { .. }
        | Is::OtherSiteReturns { .. }
        | Is::Alias { .. }
        | Is::DifferentAliases { .. }
        | Is::LastAddress { .. } => Code::FailedPrecondition,
        Is::InvalidTarget { .. } => Code::InvalidArgument,
        Is::NeedsAdmin { .. } | Is::NeedsNode => Code::PermissionDenied,
        Is::ListExists { .. } => Code::AlreadyExists,
        Is::Outdated { .. } | Is::ListChanged { .. } => Code::Aborted,
        Is::TooManyAddresses { .. } | Is::Limit(_) => Code::ResourceExhausted,
    }
}

const fn trust_code(rejection: &TrustRejection) -> Code {
    match rejection {
        TrustRejection::Forbidden { .. }
        | TrustRejection::Revoked { .. }
        | TrustRejection::KeyReplaced { .. } => Code::PermissionDenied,
        TrustRejection::ReservedName { .. } => Code::InvalidArgument,
        TrustRejection::Login(rejection) => login_code(rejection),
        TrustRejection::Setting(SettingRejection::Taken(_) | SettingRejection::RouterTaken(_)) => {
            Code::AlreadyExists
        }
        TrustRejection::Setting(SettingRejection::TooMany | SettingRejection::TooManyRouters) => {
            Code::ResourceExhausted
        }
        TrustRejection::InvitationUnknown
        | TrustRejection::Setting(SettingRejection::Unknown(_)) => Code::NotFound,
        TrustRejection::AuthorityExists | TrustRejection::NameTaken { .. } => Code::AlreadyExists,
        TrustRejection::NoAuthority
        | TrustRejection::InvitationEnded { .. }
        | TrustRejection::InvitationUsed { .. }
        | TrustRejection::InvitationPurpose { .. } => Code::FailedPrecondition,
        TrustRejection::TooManyAuthorities
        | TrustRejection::TooManyInvitations
        | TrustRejection::TooManyPinnedKeys => Code::ResourceExhausted,
        TrustRejection::NodeIdTaken { .. } | TrustRejection::Moved => Code::Aborted,
    }
}

const fn login_code(rejection: &LoginRejection) -> Code {
    use LoginRejection as Is;
    match rejection {
        Is::Taken(_) | Is::Revoked(_) => Code::AlreadyExists,
        Is::NoAccount(_) | Is::NoToken(_) => Code::NotFound,
        Is::TooManyAccounts | Is::TooManyTokens => Code::ResourceExhausted,
        Is::NodeRole | Is::DomainNeedsEditor => Code::InvalidArgument,
        Is::AccountChanged(_) | Is::RoleChanged(_) => Code::Aborted,
        Is::OutsideDomain { .. } | Is::OnlyNames(_) => Code::PermissionDenied,
    }
}

/// An operation on an edit session failed.
pub fn session_refused(error: &SessionError) -> Status {
    let code = match error {
        SessionError::Rejected(rejection) => return rejected(rejection),
        SessionError::Conflicts { .. } => Code::Aborted,
        SessionError::Full { .. } => Code::ResourceExhausted,
        SessionError::Held { .. }
        | SessionError::Lost { .. }
        | SessionError::Unknown { .. }
        | SessionError::Expired { .. }
        | SessionError::Broken { .. }
        | SessionError::Cancelled { .. }
        | SessionError::Finished { .. }
        | SessionError::NotYours { .. } => Code::FailedPrecondition,
    };
    refused(code, error.reason().into(), error)
}

/// A write failed.
pub fn write_failed(error: &WriteError) -> Status {
    match error {
        WriteError::Rejected(rejection) => rejected(rejection),
        WriteError::Session(error) => session_refused(error),
        WriteError::Lookup(error) => lookup_failed(error),
        WriteError::NoLeader(voters) => no_quorum(voters, error),
        WriteError::Busy => refused(Code::Unavailable, Reason::Busy, error),
        WriteError::OldLeader { .. } => refused(Code::FailedPrecondition, Reason::OldLeader, error),
        // Not `TOO_LARGE`: the change is too long on every node, not a message.
        WriteError::TooLong(_) => refused(Code::ResourceExhausted, Reason::ChangeTooLarge, error),
        WriteError::MemberTooSmall(_) => {
            refused(Code::ResourceExhausted, Reason::NodeTooSmall, error)
        }
        WriteError::OutdatedMembers(_) => {
            refused(Code::FailedPrecondition, Reason::OldMember, error)
        }
        // Never UNAVAILABLE: gRPC clients repeat such calls automatically.
        WriteError::Unknown { since } => {
            let mut status = refused(Code::DeadlineExceeded, Reason::OutcomeUnknown, error);
            let metadata = status.metadata_mut();
            metadata.insert(REQUEST_SINCE, since.get().into());
            status
        }
        WriteError::Stopped => refused(Code::Unavailable, Reason::ShuttingDown, error),
        WriteError::Garbled { .. } => {
            refused(Code::DeadlineExceeded, Reason::OutcomeUnknown, chain(error))
        }
    }
}

/// Like [`write_failed`], for a change whose caller has given a revision as the version of all hosts.
pub fn previewed_change_failed(error: &WriteError) -> Status {
    match error {
        WriteError::Rejected(overtaken @ Rejection::Overtaken { .. }) => {
            refused(Code::Aborted, Reason::VersionMismatch, overtaken)
        }
        _ => write_failed(error),
    }
}

/// Like [`write_failed`], but a version mismatch shows the version `given` as the client wrote it, because it can be
/// any text.
pub fn change_failed(error: &WriteError, given: Option<&str>) -> Status {
    let (
        WriteError::Rejected(rejection @ Rejection::VersionMismatch { id, actual, .. }),
        Some(given),
    ) = (error, given)
    else {
        return write_failed(error);
    };
    let given_text = given.chars().take(VERSION_CHARS_SHOWN);
    let given_text: String = given_text.flat_map(char::escape_debug).collect();
    let message = format!("host {id} is at version {actual}, not `{given_text}`");
    refused(Code::Aborted, rejection.reason().into(), message)
}

/// How many characters of an invalid version an error repeats; a valid one is shorter.
const VERSION_CHARS_SHOWN: usize = 32;

/// A read failed.
pub fn read_failed(error: &ReadError) -> Status {
    let reason = match error {
        ReadError::NoLeader(voters) => return no_quorum(voters, error),
        ReadError::Behind { .. } => Reason::Behind,
        ReadError::Stopped => Reason::ShuttingDown,
    };
    refused(Code::Unavailable, reason, error)
}

fn no_quorum(voters: &UnreachableVoters, message: impl Display) -> Status {
    let is_uncalled = voters.heard.is_some();
    let mut known = HashMap::from([(LEADER_UNCALLED.to_owned(), is_uncalled.to_string())]);
    if let Some([present, absent]) = voters.pair.as_deref() {
        known.insert(PRESENT_NODE.to_owned(), present.clone());
        known.insert(ABSENT_NODE.to_owned(), absent.clone());
    }
    let details = ErrorDetails::with_error_info(Reason::NoQuorum, DOMAIN, known);
    Status::with_error_details(Code::Unavailable, message.to_string(), details)
}

#[cfg(test)]
mod tests {
    use super::*;
    use hosts::{Answer, EditCounts, Outcome, Revision, SessionId, Timestamp};
    use std::time::Duration;

    #[test]
    fn each_session_error_has_its_code_and_reason() {
        let id = SessionId { term: 7, number: 1 };
        let by: Actor = "editor:alice".parse().unwrap();
        let answer = Answer {
            revision: Revision::new(41),
            outcome: Outcome::Edited(EditCounts::default()),
        };
        let (shown, total) = (Vec::new(), 1);
        let began = Timestamp::from_millis(0);
        let idle_max = Duration::from_secs(900);
        let request = hosts::RequestId::parse("r").unwrap();
        use Code::{Aborted, FailedPrecondition, InvalidArgument, ResourceExhausted};
        for (error, code, expected) in [
            (
                SessionError::Held {
                    id,
                    by: by.clone(),
                    began,
                },
                FailedPrecondition,
                "SESSION_HELD",
            ),
            (
                SessionError::Lost { id },
                FailedPrecondition,
                "SESSION_LOST",
            ),
            (
                SessionError::Unknown { id },
                FailedPrecondition,
                "SESSION_UNKNOWN",
            ),
            (
                SessionError::Expired { id, idle_max },
                FailedPrecondition,
                "SESSION_EXPIRED",
            ),
            (
                SessionError::Broken { id, by: by.clone() },
                FailedPrecondition,
                "SESSION_BROKEN",
            ),
            (
                SessionError::Cancelled { id },
                FailedPrecondition,
                "SESSION_CANCELLED",
            ),
            (
                SessionError::Finished { id, answer },
                FailedPrecondition,
                "SESSION_FINISHED",
            ),
            (
                SessionError::NotYours { id, by },
                FailedPrecondition,
                "SESSION_NOT_YOURS",
            ),
            (
                SessionError::Full { limit: "32 MiB" },
                ResourceExhausted,
                "SESSION_FULL",
            ),
            (
                SessionError::Conflicts { shown, total },
                Aborted,
                "SESSION_CONFLICTS",
            ),
            (
                SessionError::Rejected(Rejection::RequestReused { request }),
                InvalidArgument,
                "REQUEST_REUSED",
            ),
        ] {
            let status = session_refused(&error);
            assert_eq!(reason(&status).as_ref().map(Reason::as_str), Some(expected));
            assert_eq!(status.code(), code, "{expected}");
            assert!(!status.message().is_empty());
        }
    }
}
