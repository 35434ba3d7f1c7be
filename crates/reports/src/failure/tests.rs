use super::reasons::{self as r, ANSWERED, FailureReason};
use super::*;
use hosts::trust::{Purpose, TrustRejection};
use hosts::{
    Actor, Address, HostId, Hostname, Rejection, RequestId, Revision, SnapshotId, Timestamp,
};
use proto::Reason;

#[test]
fn every_reason_has_its_exit_status() {
    let expected = [
        ("NOT_FOUND", 4),
        ("DUPLICATE", 3),
        ("VERSION_MISMATCH", 3),
        ("REQUEST_REUSED", 2),
        ("REQUEST_WITHDRAWN", 3),
        ("IMPORT_CONFLICTS", 3),
        ("DELETES_ALL", 2),
        ("IMPORT_TOO_LARGE", 2),
        ("CHANGE_TOO_LARGE", 2),
        ("TOO_MANY_HOSTS", 1),
        ("NODE_TOO_SMALL", 1),
        ("NO_FAILOVER", 4),
        ("OTHER_ADDRESS", 3),
        ("OTHER_SITE", 3),
        ("UNKNOWN_SITE", 2),
        ("DIFFERENT_ALIASES", 3),
        ("LAST_ADDRESS", 3),
        ("STILL_DOWN", 3),
        ("SITE_SILENT", 3),
        ("INVALID_TARGET", 2),
        ("FAILOVER_EXISTS", 3),
        ("FAILOVER_LIMIT", 1),
        ("RECORD_NOT_FOUND", 4),
        ("DUPLICATE_RECORD", 3),
        ("CNAME_CONFLICT", 3),
        ("TOO_MANY_RECORDS", 1),
        ("INVALID_RECORD", 2),
        ("LOCALHOST", 2),
        ("SNAPSHOT_NOT_FOUND", 4),
        ("COMPACTED", 4),
        ("FUTURE_REVISION", 2),
        ("CHANGE_NOT_FOUND", 4),
        ("NOT_UNDOABLE", 3),
        ("UNDO_CONFLICT", 3),
        ("CLOCK_NOT_SET", 3),
        ("EXPIRY_WITH_POLICY", 3),
        ("MAC_NOT_POSSIBLE", 3),
        ("MAC_CONFLICT", 3),
        ("FOLLOWED_NAME", 3),
        ("SNAPSHOT_TAKEN", 3),
        ("TOO_MANY_SNAPSHOTS", 1),
        ("OVERTAKEN", 3),
        ("SESSION_HELD", 3),
        ("SESSION_LOST", 3),
        ("SESSION_UNKNOWN", 3),
        ("SESSION_EXPIRED", 3),
        ("SESSION_BROKEN", 3),
        ("SESSION_CANCELLED", 3),
        ("SESSION_FINISHED", 3),
        ("SESSION_NOT_YOURS", 3),
        ("SESSION_FULL", 3),
        ("SESSION_CONFLICTS", 3),
        ("NO_AUTHORITY", 3),
        ("AUTHORITY_EXISTS", 3),
        ("TOO_MANY_AUTHORITIES", 1),
        ("NOT_A_MEMBER", 6),
        ("OLD_VERSION", 1),
        ("ADDRESS_TAKEN", 3),
        ("ADDRESS_UNREACHABLE", 5),
        ("INVITATION_UNKNOWN", 4),
        ("INVITATION_ENDED", 3),
        ("INVITATION_USED", 3),
        ("INVITATION_PURPOSE", 2),
        ("TOO_MANY_INVITATIONS", 1),
        ("NAME_TAKEN", 3),
        ("RESERVED_NAME", 2),
        ("ACCOUNT_NOT_FOUND", 4),
        ("TOKEN_NOT_FOUND", 4),
        ("TOO_MANY_ACCOUNTS", 1),
        ("TOO_MANY_TOKENS", 1),
        ("NO_WEB_ROOT", 4),
        ("INVALID_ROLE", 2),
        ("ACCOUNT_CHANGED", 3),
        ("OUTSIDE_DOMAIN", 6),
        ("REVOKED", 6),
        ("KEY_REPLACED", 6),
        ("TOO_MANY_PASSES", 1),
        ("NODE_ID_TAKEN", 3),
        ("ID_TAKEN", 3),
        ("MOVED", 3),
        ("REQUEST_KNOWN", 3),
        ("REVISION_BEHIND", 1),
        ("INVALID_ARGUMENT", 2),
        ("AMBIGUOUS", 2),
        ("PERMISSION_DENIED", 6),
        ("NO_LEADER", 5),
        ("NO_QUORUM", 5),
        ("BUSY", 5),
        ("BEHIND", 5),
        ("TOO_MANY_WATCHERS", 5),
        ("SHUTTING_DOWN", 5),
        ("NODE_SUSPENDED", 5),
        ("NO_AUTHORITY_KEY", 5),
        ("OLD_LEADER", 1),
        ("OLD_MEMBER", 1),
        ("NODE_NOT_FOUND", 4),
        ("CLIENT_NOT_FOUND", 4),
        ("KEY_NOT_FOUND", 4),
        ("DESTINATION_NOT_FOUND", 4),
        ("DESTINATION_EXISTS", 3),
        ("TOO_MANY_DESTINATIONS", 1),
        ("ROUTER_EXISTS", 3),
        ("TOO_MANY_ROUTERS", 1),
        ("ROOT_OF_MEMBER", 3),
        ("NO_RECOVERY_KEY", 4),
        ("CANNOT_LEAD", 3),
        ("NOT_TRANSFERRED", 1),
        ("TOO_FEW_VOTERS", 3),
        ("NO_SPARE_VOTER", 2),
        ("NO_PASS", 3),
        ("TOO_MANY_NODES", 1),
        ("VOTE_FOLDER", 3),
        ("NO_PAGE", 4),
        ("NOT_TWO_NODES", 3),
        ("NOT_ABSENT", 3),
        ("CONTINUES_ALONE", 3),
        ("NO_THIRD_VOTE", 4),
        ("REMOVED", 5),
        ("NO_ANSWER", 5),
        ("OUTCOME_UNKNOWN", 7),
        ("TOO_LARGE", 2),
        ("TRUNCATED", 2),
        ("INTERNAL", 1),
    ];
    for (reason, exit) in expected {
        // The reason takes precedence over the code.
        let failure = Failure::answered(Code::Unknown, Some(reason.into()), "m");
        assert_eq!(failure.exit as u8, exit, "{reason}");
        assert_eq!(failure.reason.as_str(), reason);
    }
    let rows = ANSWERED.iter().map(FailureReason::reason);
    assert!(rows.eq(expected.iter().map(|(reason, _)| Reason::from(*reason))));
}

#[test]
fn every_code_has_its_exit_status() {
    for (code, exit) in CODES {
        let by_code = Failure::answered(code, None, "m");
        assert_eq!(by_code.exit as u8, exit, "{code:?}");
        let unknown = Failure::answered(code, Some("NEWER_THAN_THIS".into()), "m");
        assert_eq!(unknown.exit as u8, exit, "{code:?}");
        assert_eq!(unknown.reason.as_str(), "NEWER_THAN_THIS");
    }
}

const CODES: [(Code, u8); 16] = [
    (Code::Cancelled, 5),
    (Code::Unknown, 1),
    (Code::InvalidArgument, 2),
    (Code::DeadlineExceeded, 5),
    (Code::NotFound, 4),
    (Code::AlreadyExists, 3),
    (Code::PermissionDenied, 6),
    (Code::ResourceExhausted, 1),
    (Code::FailedPrecondition, 3),
    (Code::Aborted, 3),
    (Code::OutOfRange, 2),
    (Code::Unimplemented, 1),
    (Code::Internal, 1),
    (Code::Unavailable, 5),
    (Code::DataLoss, 1),
    (Code::Unauthenticated, 6),
];

/// The rows of this program, each with its reason code, its exit status and a part of its hint.
const OWN: &[(FailureReason, &str, u8, &str)] = &[
    (r::NO_SERVER, "NO_SERVER", 2, "--server"),
    (r::NO_CA, "NO_CA", 2, "--ca"),
    (r::NO_SESSION, "NO_SESSION", 2, "session start"),
    (r::STAGED_WAIT, "INVALID_ARGUMENT", 2, "session finish"),
    (r::STAGED_AT, "INVALID_ARGUMENT", 2, "--session"),
    (r::NO_LEASE, "NO_LEASE", 4, "lease list"),
    (r::LEASE_NOT_USED, "LEASE_NOT_USED", 3, "host add"),
    (r::NO_CERTIFICATE, "NO_CERTIFICATE", 2, "--cert"),
    (r::CONFIG, "CONFIG", 2, "config show"),
    (r::TLS_FILES, "TLS_FILES", 2, "config show"),
    (r::QUERY, "INVALID_ARGUMENT", 2, "search --help"),
    (r::EMPTY_QUERY, "INVALID_ARGUMENT", 2, "host list"),
    (r::INVALID_FILE, "INVALID_FILE", 2, "nothing was sent"),
    (r::INVALID_LINES, "INVALID_FILE", 2, "--invalid skip"),
    (r::OTHER_FORMAT, "INVALID_FILE", 2, "--from json"),
    (r::EDIT_IN_SESSION, "INVALID_ARGUMENT", 2, "session finish"),
    (r::EDIT_OVERTAKEN, "OVERTAKEN", 3, "again"),
    (r::EDITED_TEXT, "INVALID_FILE", 2, "nothing was changed"),
    (r::EMPTY_TEXT, "INVALID_FILE", 2, "##"),
    (r::DELETES_ALL, "DELETES_ALL", 2, "--delete-all"),
    (r::WOULD_CHANGE, "WOULD_CHANGE", 3, "--check"),
    (r::DRIFT, "WOULD_CHANGE", 3, "--check"),
    (r::DELETES_MANY, "DELETES_MANY", 2, "--force"),
    (r::OTHER_OWNER, "OTHER_OWNER", 3, "tag"),
    (r::PLAN_CHANGED, "PLAN_CHANGED", 3, "--dry-run"),
    (r::TOO_MANY_EDITS, "CHANGE_TOO_LARGE", 2, "host import"),
    (r::NO_TERMINAL, "INVALID_ARGUMENT", 2, "--yes"),
    (r::EDITOR, "EDITOR", 1, "VISUAL"),
    (r::EDITED_FILE, "EDITOR", 1, "TMPDIR"),
    (r::EDITED_TOO_LARGE, "FILE_TOO_LARGE", 2, "host export"),
    (r::FILE_TOO_LARGE, "FILE_TOO_LARGE", 2, "in parts"),
    (r::RANDOM, "RANDOM", 1, "--request-id"),
    (r::RUNTIME, "RUNTIME", 1, "ulimit"),
    (r::TLS_UNKNOWN_CA, "TLS_UNKNOWN_CA", 6, "--ca"),
    (r::TLS_EXPIRED, "TLS_EXPIRED", 6, "node's certificate"),
    (r::TLS_NOT_YET_VALID, "TLS_NOT_YET_VALID", 6, "clock"),
    (r::TLS_WRONG_NAME, "TLS_WRONG_NAME", 6, "--server"),
    (r::TLS_UNUSABLE, "TLS_FAILED", 6, "issue"),
    (r::TLS_NOT_A_NODE, "TLS_FAILED", 6, "port"),
    (
        r::TLS_OWN_MISSING,
        "TLS_NO_CLIENT_CERTIFICATE",
        6,
        "--cert and --key",
    ),
    (r::TLS_OWN_UNKNOWN_CA, "TLS_UNKNOWN_CA", 6, "signed"),
    (r::TLS_OWN_EXPIRED, "TLS_EXPIRED", 6, "client certificate"),
    (r::TLS_OWN_ENDED, "TLS_EXPIRED", 6, "router-hosts invite"),
    (r::TLS_OWN_NOT_YET_VALID, "TLS_NOT_YET_VALID", 6, "clock"),
    (r::TLS_OWN_DATES, "TLS_EXPIRED", 6, "clock"),
    (r::TLS_OWN_REFUSED, "TLS_CERTIFICATE_REFUSED", 6, "log"),
    (r::TLS_OWN_REVOKED, "TLS_CERTIFICATE_REFUSED", 6, "admin"),
    (r::TLS_OWN_ROLE, "TLS_CERTIFICATE_REFUSED", 6, "editor"),
    (r::UNREACHABLE, "UNAVAILABLE", 5, "--server"),
    (r::NO_QUORUM_FOR_READ, "NO_QUORUM", 5, "--consistency local"),
    (r::INTERRUPTED, "INTERRUPTED", 130, "nothing was changed"),
    (r::DECLINED, "INTERRUPTED", 130, ""),
    (r::NOT_PUBLISHED, "NOT_PUBLISHED", 1, "router-hosts status"),
    (r::NOT_ANSWERING, "NOT_ANSWERING", 1, "committed"),
    (r::IMPORT_FAILED, "IMPORT_FAILED", 1, "file"),
    (r::MALFORMED_ANSWER, "MALFORMED_ANSWER", 1, "version"),
    (r::UNKNOWN_SUFFIX, "INVALID_ARGUMENT", 2, "--to"),
    (r::UNHEALTHY, "UNHEALTHY", 1, "router-hosts status"),
    (r::AT_RISK, "AT_RISK", 1, "to do"),
    (r::NO_HEALTH_PORT, "UNAVAILABLE", 5, "--address"),
    (r::RESOLVER_SILENT, "UNAVAILABLE", 5, "listens"),
    (r::OUTPUT, "OUTPUT", 1, "space"),
    (r::OUTPUT_FILE, "OUTPUT", 1, "unchanged"),
    (r::OUTPUT_DIRECTORY, "OUTPUT", 1, "directory"),
    (r::BACKUP_NOT_WRITTEN, "OUTPUT", 1, "free space"),
    (r::INVALID_BACKUP, "INVALID_BACKUP", 2, ""),
    (r::RECOVERY_KEY, "RECOVERY_KEY", 2, "backup key"),
    (r::INTERNAL, "INTERNAL", 1, "report"),
    (r::NO_NODE, "NO_NODE", 5, "--server"),
    (r::NOTHING_TO_READ, "NOTHING_TO_READ", 4, "--writers"),
    (
        r::NOTHING_ANSWERED,
        "NOTHING_ANSWERED",
        5,
        "router-hosts status",
    ),
    (r::NOT_CLEANED, "UNAVAILABLE", 5, "again"),
    (r::LOST_WRITES, "LOST_WRITES", 1, "deleted"),
    (r::ACKED, "ACKED", 1, "--acked"),
    (r::ASSERTION, "ASSERTION", 1, "router-hosts status"),
    (r::JUNIT_FOREIGN, "JUNIT", 2, "--junit"),
    (r::DISK, "DISK", 1, "--dir"),
];

const JOINING: &[(FailureReason, &str, u8, &str)] = &[
    (r::INVITATION, "INVITATION_INVALID", 2, ""),
    (r::INVITATION_FOREIGN, "INVITATION_FOREIGN", 6, "invite"),
    (r::INVITATION_CLOSED, "INVITATION_ENDED", 3, "invite"),
    (r::JOIN_OLD_NODE, "OLD_NODE", 1, "upgrade"),
    (r::JOIN_UNREACHABLE, "UNAVAILABLE", 5, "same command"),
    (r::JOIN_UNANSWERED, "UNAVAILABLE", 5, "same command"),
    (r::SETUP, "SETUP", 2, ""),
    (r::SETUP_DISK, "SETUP_DISK", 1, "continues"),
    (r::EXISTING_DIFFERS, "ALREADY_EXISTS", 3, "existing"),
    (r::CLIENT_EXISTS, "CLIENT_EXISTS", 3, "--dir"),
    (r::NEEDS_NODE, "NEEDS_NODE", 2, "new machine"),
    (r::ADDRESS_IN_USE, "ADDRESS_IN_USE", 2, "--address"),
    (r::SERVICE, "SERVICE", 1, "serve"),
    (r::NEEDS_ROOT, "NO_SERVER", 2, "sudo"),
    (r::NO_CLUSTER, "NO_SERVER", 2, "router-hosts init"),
    (r::NODE_RUNS, "NODE_RUNS", 3, "stop the node"),
    (r::MAJORITY_EXISTS, "MAJORITY_EXISTS", 3, "--replaces"),
    (r::NEWER_SURVIVOR, "NEWER_SURVIVOR", 3, ""),
    (r::CANNOT_SURVIVE, "CANNOT_SURVIVE", 3, ""),
    (r::RECOVERY, "RECOVERY_FAILED", 1, "again"),
    (r::HOOK_FAILED, "HOOK_FAILED", 1, "correct the hook"),
    (r::NOT_DELIVERED, "NOT_DELIVERED", 1, "alarm test"),
    (r::ROUTER_NOT_FOUND, "ROUTER_NOT_FOUND", 4, "router list"),
    (r::ROUTER_UNCHECKED, "ROUTER_UNCHECKED", 1, "add it again"),
    (r::VIP_IN_USE, "VIP_IN_USE", 3, "DHCP"),
    (r::VIP, "VIP", 1, ""),
    (r::NOT_SET, "NOT_SET", 1, "log of the node"),
    (r::SSH_FAILED, "SSH_FAILED", 1, "again"),
    (r::ROUTER_UNSUITABLE, "ROUTER_UNSUITABLE", 1, ""),
    (r::NO_RESOLVER, "NO_RESOLVER", 4, "install dnsmasq"),
    (r::RESOLVER_MANUAL, "RESOLVER_MANUAL", 1, ""),
    (r::RESOLVER_CONFLICT, "RESOLVER_CONFLICT", 3, ""),
    (
        r::RESOLVER_SETUP,
        "RESOLVER_SETUP",
        1,
        "log of the resolver",
    ),
];

const LOCAL: &[(FailureReason, &str, u8, &str)] = &[
    (r::NODE_CONFIG, "CONFIG", 2, "64"),
    (r::NODE_EXPIRED, "TLS_EXPIRED", 6, "exit status 1"),
    (r::NODE_WRONG_NAME, "TLS_WRONG_NAME", 6, "advertise"),
    (
        r::NODE_NOT_YET_VALID,
        "TLS_NOT_YET_VALID",
        6,
        "exit status 1",
    ),
    (r::NO_DEV, "NO_DEV", 2, "--dir"),
    (r::NOT_RUNNING, "NOT_RUNNING", 5, "--dir"),
    (r::CONTROL_OF_ANOTHER, "PERMISSION_DENIED", 6, "user"),
    (r::CONTROL_ENDED, "OUTCOME_UNKNOWN", 7, "output"),
    (r::CONTROL_LATE, "TIMEOUT", 5, "--timeout"),
    (r::CONTROL, "CONTROL", 1, "--dir"),
    (r::CHAOS_NOT_FOUND, "NOT_FOUND", 4, "chaos status"),
    (r::CHAOS_NO_LEADER, "NO_LEADER", 5, "chaos status"),
    (r::CHAOS, "CHAOS", 1, "chaos status"),
    (r::NO_CHAOS, "NO_CHAOS", 2, "--chaos"),
    (r::CHAOS_IN_FORCE, "CHAOS_IN_FORCE", 3, "chaos heal"),
    (r::CHAOS_RUN, "CHAOS_RUN", 1, "--seed"),
    (r::LINKS, "LINKS", 1, "ulimit"),
    (r::SYSTEM_DNS, "SYSTEM_DNS", 1, "--dns"),
    (r::DIRECTORY, "DIRECTORY", 1, "--dir"),
    (r::DIRECTORY_FOREIGN, "DIRECTORY", 2, "--dir"),
    (r::DIRECTORY_TAKEN, "DIRECTORY", 3, "--dir"),
    (r::OTHER_CLUSTER, "OTHER_CLUSTER", 2, "--base-port"),
    (r::PORT, "PORT", 1, "--base-port"),
    (r::MALFORMED, "MALFORMED", 1, "--dir"),
    (r::CERTIFICATES, "CERTIFICATES", 1, "--dir"),
    (r::NODE, "NODE", 1, "chaos status"),
    (r::NODE_ENDED, "NODE_ENDED", 1, "log"),
    (r::NOT_READY, "NOT_READY", 5, "logs"),
    (r::NOT_EQUAL, "NOT_EQUAL", 1, "compare"),
    (r::DEV_NOT_PUBLISHED, "NOT_PUBLISHED", 1, "log"),
    (r::HOSTS_FILE, "HOSTS_FILE", 1, "--dir"),
    (r::RUN, "RUN", 1, "--run"),
    (r::PROGRAM, "PROGRAM", 1, "replaced"),
    (r::SIGNALS, "SIGNALS", 1, "report"),
    (r::IMPORT, "IMPORT", 1, "above"),
];

#[test]
fn every_row_has_its_reason_code_exit_status_and_hint() {
    for (row, reason, exit, word) in OWN.iter().chain(JOINING).chain(LOCAL) {
        let failure = Failure::of(*row, "m");
        assert_eq!(
            (failure.exit as u8, failure.reason.as_str()),
            (*exit, *reason)
        );
        let hint = failure.hint.unwrap_or_default();
        assert!(hint.contains(word), "{reason}: {hint}");
    }
}

#[test]
fn every_row_is_listed() {
    let expected = OWN.iter().chain(JOINING).chain(LOCAL);
    let expected = expected.map(|(row, ..)| row.reason());
    let listed = r::OWN.iter().chain(r::JOINING).chain(r::LOCAL);
    let listed = listed.map(FailureReason::reason);
    assert!(expected.eq(listed));
}

#[test]
fn every_rejection_has_a_row() {
    let id = HostId::from_u128(1);
    let revision = Revision::new(1);
    let snapshot = SnapshotId::from_u128(1);
    let request = RequestId::parse("r").unwrap();
    let rejections = [
        Rejection::NotFound { id },
        Rejection::IdTaken { id },
        Rejection::Duplicate {
            address: Address::parse("10.0.0.1").unwrap(),
            name: Hostname::parse("a.lan").unwrap(),
            existing: id,
        },
        Rejection::VersionMismatch {
            id,
            expected: revision,
            actual: revision,
        },
        Rejection::RequestReused {
            request: request.clone(),
        },
        Rejection::RequestKnown {
            request: request.clone(),
        },
        Rejection::RequestWithdrawn { request },
        Rejection::Moved { id },
        Rejection::ImportConflicts {
            shown: Vec::new(),
            total: 1,
        },
        Rejection::DeletesAll { hosts: 2 },
        Rejection::ImportTooLarge { rows: 2, limit: 1 },
        Rejection::TooManyHosts { limit: 1 },
        Rejection::ChangeTooLarge {
            events: 2,
            limit: 1,
        },
        Rejection::SnapshotNotFound { id: snapshot },
        Rejection::SnapshotTaken { id: snapshot },
        Rejection::TooManySnapshots { limit: 1 },
        Rejection::Overtaken {
            base: revision,
            current: revision,
        },
        Rejection::RevisionBehind {
            at: revision,
            current: revision,
        },
    ];
    for rejection in rejections.into_iter().chain(trust_rejections()) {
        let reason = rejection.reason();
        assert!(
            ANSWERED.iter().any(|row| row.reason().as_str() == reason),
            "{reason}"
        );
    }
}

fn trust_rejections() -> impl Iterator<Item = Rejection> {
    let identity: Actor = "editor:bob".parse().unwrap();
    let time = Timestamp::from_millis(1);
    let rejections = [
        TrustRejection::Forbidden {
            by: identity.clone(),
        },
        TrustRejection::NoAuthority,
        TrustRejection::AuthorityExists,
        TrustRejection::TooManyAuthorities,
        TrustRejection::InvitationUnknown,
        TrustRejection::InvitationEnded { end: time },
        TrustRejection::InvitationUsed {
            at: time,
            from: None,
            name: identity.name.clone(),
        },
        TrustRejection::InvitationPurpose {
            purpose: Purpose::Voter,
        },
        TrustRejection::TooManyInvitations,
        TrustRejection::NameTaken {
            identity: identity.clone(),
        },
        TrustRejection::Revoked {
            identity: identity.clone(),
        },
        TrustRejection::KeyReplaced { identity },
        TrustRejection::TooManyPinnedKeys,
        TrustRejection::NodeIdTaken { id: 2 },
        TrustRejection::Moved,
    ];
    rejections.into_iter().map(Rejection::Trust)
}

#[test]
fn foreign_text_is_escaped_and_shortened() {
    assert_eq!(escaped("nas.lan"), "nas.lan");
    assert_eq!(escaped("\x1b[2Jx\r\n"), "\\u{1b}[2Jx\\r\\n");
    assert_eq!(escaped("a\u{202e}b"), "a\\u{202e}b");
    let long = escaped(&"x".repeat(10_000));
    assert_eq!(long.chars().count(), 161);
}

#[test]
fn an_answer_without_a_message_names_its_code() {
    let failure = Failure::answered(Code::Internal, None, "");
    assert!(failure.message.contains("Internal"));
}

#[test]
fn a_leader_that_is_heard_needs_no_recovery() {
    let message = "no leader: this node hears leader attic, but cannot call it at a:1";
    for (is_leader_uncalled, message, expected) in
        [(true, "other words", true), (false, message, false)]
    {
        let data = FailureData {
            is_leader_uncalled,
            ..FailureData::default()
        };
        let failure = Failure::answered(Code::Unavailable, Some(Reason::NoQuorum), message);
        let hint = failure.with_data(data).hint.unwrap();
        assert_eq!(hint.contains("leader's firewall"), expected, "{hint}");
    }
}

#[test]
fn a_call_that_a_node_does_not_know_needs_an_upgrade() {
    let failure = Failure::answered(Code::Unimplemented, None, "");
    assert!(failure.message.contains("earlier version"), "{failure:?}");
    assert!(failure.hint.unwrap().starts_with("upgrade"));
}

#[test]
fn every_reason_has_a_row_and_every_row_a_reason() {
    let only_between_nodes = [Reason::Copy, Reason::Diverged, Reason::WrongNode];
    let only_of_dns_updates = [Reason::PrerequisiteFailed];
    let only_of_single_attempts = [Reason::Unreachable];
    let only_of_http = [
        Reason::CrossOrigin,
        Reason::InvalidPassword,
        Reason::LinkUnknown,
        Reason::NotJson,
        Reason::NoRoute,
        Reason::OtherAccount,
        Reason::TokenShown,
        Reason::TooManyRequests,
        Reason::WrongHost,
        Reason::WrongMethod,
        Reason::WrongPassword,
    ];
    let covered: Vec<Reason> = r::all()
        .map(|row| row.reason())
        .chain(CODES.map(|(code, _)| Failure::answered(code, None, "m").reason))
        .chain(only_between_nodes)
        .chain(only_of_dns_updates)
        .chain(only_of_single_attempts)
        .chain(only_of_http)
        .collect();

    for reason in Reason::KNOWN {
        assert!(covered.contains(reason), "{reason} needs a row");
    }
    for reason in covered {
        assert!(Reason::KNOWN.contains(&reason), "`Reason` lacks {reason}");
    }
}

#[test]
fn the_end_of_access_does_not_depend_on_the_hint() {
    for row in [r::TLS_OWN_REVOKED, r::TLS_OWN_ENDED] {
        assert!(Failure::of(row, "m").hint("another").is_end_of_access());
    }
    let refused = Failure::of(r::TLS_OWN_REFUSED, "m").hint(r::TLS_OWN_REVOKED.hint());
    assert!(!refused.is_end_of_access());
}
