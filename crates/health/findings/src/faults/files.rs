//! The faults of the hosts file and the hooks of a node.

use super::resolver::Resolver;
use crate::{AlarmKind, Code, Description, Machine, Remedy, Reporter, Severity};
use hosts::Timestamp;

/// A fault of the node that is the subject.
#[derive(Clone, Debug, PartialEq)]
pub enum FileFault {
    /// The hosts file cannot be written.
    Unwritable { error: String },
    /// The hosts file lacks changes that every file should have.
    Stale {
        since: Timestamp,
        /// Whether that has lasted for longer than a large import takes.
        has_lasted: bool,
    },
    /// The servers file of dnsmasq cannot be written.
    ServersUnwritable { error: String, machine: Machine },
    /// A hook of the hosts file has failed.
    HookFails {
        hook: String,
        detail: String,
        revision: u64,
        cause: HookCause,
    },
    /// A hook of alarms has failed. This is no alarm, because that hook would have to send it.
    AlarmHookFails { hook: String, detail: String },
}

/// Why a hook of the hosts file has failed.
#[derive(Clone, Debug, PartialEq)]
pub enum HookCause {
    /// Only its command or its output can tell.
    Unknown,
    /// It reloads the resolver, which is stopped or hangs.
    ResolverSilent,
    /// It gives a container its copies, and the resolver answers. The service keeps the directory that it had at its start.
    Container(Machine),
    /// It has found no process of the resolver.
    NoProcess {
        resolver: Resolver,
        /// Whether the resolver answers rightly now.
        is_back: bool,
    },
}

impl FileFault {
    pub(crate) fn describe(&self, node: &str) -> Description {
        match self {
            Self::Unwritable { error } => {
                let fact = format!("{node} cannot write its file: {error}");
                let remedy =
                    format!("correct that on {node}; the node then writes the file by itself");
                Code::FileUnwritable
                    .degrades(fact, Remedy::ByHand(remedy))
                    .raises(
                        (AlarmKind::FileLate, node, Reporter::Node),
                        format!("{node} cannot write its hosts file: {error}."),
                        is_complete(node),
                    )
            }
            Self::Stale { since, has_lasted } => {
                let severity = if *has_lasted {
                    Severity::Degrades
                } else {
                    Severity::Hidden
                };
                let fact = format!(
                    "the hosts file of {node} lacks changes since {}",
                    since.short()
                );
                let remedy = format!("look at the log of {node} for the reason");
                // The leader reports it too, because a node whose disk hangs may not notice the delay.
                Code::FileStale
                    .described(severity, fact, Remedy::by_hand(&remedy))
                    .raises(
                        (AlarmKind::FileLate, node, Reporter::NodeAndLeader),
                        format!("The hosts file of {node} lacks changes: {remedy}."),
                        is_complete(node),
                    )
            }
            Self::ServersUnwritable { error, machine } => {
                let fact = format!("DNS records do not reach the dnsmasq of {node}: {error}");
                let remedy = format!(
                    "correct that on {node}; if the file or a permission is missing, {}",
                    machine.connect()
                );
                let ends = format!("{node} reports no failure of its servers file any more.");
                Code::ServersUnwritable
                    .degrades(fact, Remedy::ByHand(remedy))
                    .advised(": ")
                    .announces((AlarmKind::FileLate, node, Reporter::Node), ends)
                    .about("servers")
            }
            Self::HookFails {
                hook,
                detail,
                revision,
                cause,
            } => {
                let fact =
                    format!("{node}: the hook `{hook}` failed at revision {revision}: {detail}");
                let remedy = cause.remedy(node);
                let begins = format!("The hook `{hook}` of {node} failed: {detail}; {remedy}.");
                let ends = format!("The hook `{hook}` of {node} no longer fails.");
                let silent = (*cause == HookCause::ResolverSilent).then_some(node);
                // A hook that runs during a restart finds no process, but the new process reads all files.
                let has_names = matches!(cause, HookCause::NoProcess { is_back: true, .. });
                Code::HookFails
                    .remarks(fact, remedy)
                    .degrading_if(!has_names)
                    .raises((AlarmKind::HookFails, node, Reporter::Node), begins, ends)
                    .about(hook)
                    .following(AlarmKind::ResolverWrong, silent)
            }
            Self::AlarmHookFails { hook, detail } => {
                let fact = format!("{node}: the hook `{hook}` failed: {detail}");
                let correct = HookCause::Unknown.remedy(node);
                Code::AlarmHookFails.degrades(
                    fact,
                    correct.noting("then run `router-hosts alarm test` there"),
                )
            }
        }
    }
}

impl HookCause {
    fn remedy(&self, node: &str) -> Remedy {
        match self {
            Self::Unknown => {
                Remedy::ByHand(format!("correct its command, or look at the log of {node}"))
            }
            Self::ResolverSilent => Remedy::ByHand(format!("start the resolver of {node}")),
            Self::Container(machine) => machine
                .restart_node()
                .noting("a restart makes the node use the present directory of the container"),
            Self::NoProcess { resolver, is_back } => {
                let restart = resolver.restart(&format!("restart the resolver of {node}"));
                if !is_back {
                    return restart;
                }
                Remedy::ByHand(format!(
                    "wait: the resolver answers, and the hook runs again; if it still fails, {restart}"
                ))
            }
        }
    }
}

/// The text for the end of [`AlarmKind::FileLate`].
pub(super) fn is_complete(node: &str) -> String {
    format!("The hosts file of {node} has all changes again.")
}
