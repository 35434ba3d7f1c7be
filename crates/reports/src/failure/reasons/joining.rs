//! Failures of commands that set up nodes and clients.

use super::{Exit, FailureReason, INVITE_AGAIN, row};

/// All reasons in this module.
pub(in crate::failure) const JOINING: &[FailureReason] = &[
    INVITATION,
    INVITATION_FOREIGN,
    INVITATION_CLOSED,
    JOIN_OLD_NODE,
    JOIN_UNREACHABLE,
    JOIN_UNANSWERED,
    SETUP,
    SETUP_DISK,
    CLIENT_EXISTS,
    NEEDS_NODE,
    ADDRESS_IN_USE,
    SERVICE,
    NEEDS_ROOT,
    NO_CLUSTER,
    NODE_RUNS,
    MAJORITY_EXISTS,
    NEWER_SURVIVOR,
    CANNOT_SURVIVE,
    RECOVERY,
    HOOK_FAILED,
    NO_RESOLVER,
    RESOLVER_MANUAL,
    RESOLVER_SETUP,
];

/// The text is not an invitation. The message names the next step.
pub const INVITATION: FailureReason = row("INVITATION_INVALID", Exit::Usage, "");
/// This machine cannot become a node as requested. The message names the next step.
pub const SETUP: FailureReason = row("SETUP", Exit::Usage, "");
/// A file of a new node or client cannot be read or written.
pub const SETUP_DISK: FailureReason = row(
    "SETUP_DISK",
    Exit::Failed,
    "correct that, or name a directory of your own with --dir; then run the command again: it continues where it ended",
);
/// This user is a client of a cluster already.
pub const CLIENT_EXISTS: FailureReason = row(
    "CLIENT_EXISTS",
    Exit::Conflict,
    "name another directory with --dir, and use it with --config; or delete that file if its access has ended",
);
/// The invitation is for a node, which this program cannot run.
pub const NEEDS_NODE: FailureReason = row(
    "NEEDS_NODE",
    Exit::Usage,
    "run the command on the new node, or get an invitation for a client with `router-hosts cluster invite --role editor`",
);
/// The address of a new node cannot be used on this machine.
pub const ADDRESS_IN_USE: FailureReason = row(
    "ADDRESS_IN_USE",
    Exit::Usage,
    "stop the program that uses the port, or name another address with --address",
);
/// The service of a new node cannot be installed or started.
pub const SERVICE: FailureReason = row(
    "SERVICE",
    Exit::Failed,
    "the node is set up: correct that, then start its service, or run the node with `router-hosts serve`",
);
/// Only root can read the settings of this machine.
pub const NEEDS_ROOT: FailureReason = row(
    "NO_SERVER",
    Exit::Usage,
    "run the command with sudo; for access of your own, run `sudo router-hosts cluster invite --role editor NAME`",
);
/// Nothing is set up on this machine.
pub const NO_CLUSTER: FailureReason = row(
    "NO_SERVER",
    Exit::Usage,
    "create one with `router-hosts cluster init`, or join one with `router-hosts cluster join`; or name a node with \
     --server or --config",
);
/// The files of a node cannot be deleted while it runs.
pub const NODE_RUNS: FailureReason = row(
    "NODE_RUNS",
    Exit::Conflict,
    "stop the node, then run the command again",
);
/// A node that has a majority needs no recovery.
pub const MAJORITY_EXISTS: FailureReason = row(
    "MAJORITY_EXISTS",
    Exit::Conflict,
    "start the node if it does not run, and replace a lost one with `router-hosts cluster invite --replaces NAME`",
);
/// Another node has a newer log than the one that is to continue alone. The message names the next step.
pub const NEWER_SURVIVOR: FailureReason = row("NEWER_SURVIVOR", Exit::Conflict, "");
/// A node without a vote or without its data cannot continue alone. The message names the next step.
pub const CANNOT_SURVIVE: FailureReason = row("CANNOT_SURVIVE", Exit::Conflict, "");
/// The data or the certificates of a node that is to continue alone cannot be used.
pub const RECOVERY: FailureReason = row(
    "RECOVERY_FAILED",
    Exit::Failed,
    "correct that, then run the command again; or run it on another node that is left",
);
/// A hook that a command has run failed.
pub const HOOK_FAILED: FailureReason = row(
    "HOOK_FAILED",
    Exit::Failed,
    "correct the hook, then run the command again",
);
/// The node at an address of the invitation is not one of its cluster.
pub const INVITATION_FOREIGN: FailureReason = row(
    "INVITATION_FOREIGN",
    Exit::NotPermitted,
    "nothing was sent to it; get a new invitation with `router-hosts cluster invite`",
);
/// The cluster has no open invitation.
pub const INVITATION_CLOSED: FailureReason = row("INVITATION_ENDED", Exit::Conflict, INVITE_AGAIN);
/// The node has a version without invitations.
pub const JOIN_OLD_NODE: FailureReason = row(
    "OLD_NODE",
    Exit::Failed,
    "upgrade that node, then run the command again",
);
/// No address of the invitation answers.
pub const JOIN_UNREACHABLE: FailureReason = row(
    "UNAVAILABLE",
    Exit::Unavailable,
    "check that this machine reaches one of these addresses, then run the same command again",
);
/// The cluster did not answer in time.
pub const JOIN_UNANSWERED: FailureReason = row(
    "UNAVAILABLE",
    Exit::Unavailable,
    "run the same command again: it continues where it ended",
);
/// `dns connect` finds no resolver.
pub const NO_RESOLVER: FailureReason = row(
    "NO_RESOLVER",
    Exit::NotFound,
    "install dnsmasq, or start the resolver, then run the command again",
);
/// `dns connect` cannot connect this resolver. The message names the next step.
pub const RESOLVER_MANUAL: FailureReason = row("RESOLVER_MANUAL", Exit::Failed, "");
/// A step of `dns connect` failed.
pub const RESOLVER_SETUP: FailureReason = row(
    "RESOLVER_SETUP",
    Exit::Failed,
    "correct that, then run the command again; the log of the resolver may say more",
);
