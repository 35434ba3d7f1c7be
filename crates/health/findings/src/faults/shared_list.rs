//! The faults of a resolver's own list of names, if the cluster shares it.

use super::pair::advice_for_edits;
use crate::{Description, ListFault, Remedy};

/// A fault of the list that the node which is the subject shares.
#[derive(Clone, Debug, PartialEq)]
pub struct SharedListFault {
    /// The owner of the list, such as "Pi-hole".
    pub program: String,
    /// The URL at which the node reaches the list; empty for a file.
    pub url: String,
    /// What the node reports.
    pub fault: ListFault,
    /// The absent node of a pair, if changes wait for it or for a confirmation.
    pub awaited: Option<String>,
}

impl SharedListFault {
    pub(crate) fn describe(&self, name: &str) -> Description {
        let Self {
            program,
            url,
            fault,
            awaited,
        } = self;
        let mut fact = if url.is_empty() {
            format!("the list of {program} on {name} {fault}")
        } else {
            format!("the list of {program} at {url} (node {name}) {fault}")
        };
        if let ListFault::RowsReplaced { rows, .. } = fault
            && !rows.is_empty()
        {
            fact += &format!(". Not taken: {rows}");
        }
        // Pi-hole also has the hosts file.
        let misses_changes = matches!(fault, ListFault::Unusable { .. })
            || (fault.stops_sharing() && !url.is_empty());
        let remedy = match fault {
            ListFault::EditsWaiting { .. } => match awaited {
                Some(absent) => {
                    fact = format!("edits in the list of {program} on {name} wait for {absent}");
                    advice_for_edits(absent)
                }
                None => return fault.code().remarks(fact, Remedy::Wait),
            },
            ListFault::EditRefused { command, .. } if command.is_empty() => {
                format!("take that edit back in {program}")
            }
            ListFault::EditRefused { command, .. } => {
                format!("run `{command}`, or take that edit back in {program}")
            }
            ListFault::DeletionRefused { .. } => {
                "if you want to delete them, use `router-hosts host delete`".to_owned()
            }
            ListFault::RowsReplaced { command, .. } if command.is_empty() => {
                format!("add those that you need in {program} again, and delete that file")
            }
            ListFault::RowsReplaced { command, .. } => format!(
                "to bring back those with a revision, run `{command}`. Or add those that you need in {program} again, and delete that file"
            ),
            ListFault::Locked { setting } => {
                format!("remove {setting}, and restart {program} and then the node")
            }
            ListFault::TooLarge { .. } => {
                "delete some hosts, or stop sharing and change names with router-hosts".to_owned()
            }
            ListFault::RowReturned { .. } => "change that name with router-hosts".to_owned(),
            ListFault::LoginRefused { url } => format!(
                "run `router-hosts dns follow --url {url}` on {name}, which asks for the login"
            ),
            ListFault::LoginBlocked { .. } => {
                format!("wait, or restart {program}; sharing then continues by itself")
            }
            ListFault::Busy { .. } => {
                format!(
                    "wait, and sharing continues by itself. If that takes many minutes, restart {program}"
                )
            }
            ListFault::EditWarning { .. } => {
                format!("if you do not want that, delete that row in {program}")
            }
            ListFault::WildcardAnswers { name, kind, .. } => format!(
                "give {name} such an address, or add a rewrite from {name} to {kind} in {program}"
            ),
            ListFault::Contested { url } => {
                format!("run `router-hosts dns follow --off --url {url}` on {name}")
            }
            ListFault::Unusable { .. } if !url.is_empty() => {
                format!("make {program} answer at that URL; sharing then continues by itself")
            }
            ListFault::Unusable { .. } => {
                format!("correct that on {name}; sharing then continues by itself")
            }
        };
        fault
            .code()
            .remarks(fact, Remedy::ByHand(remedy))
            .degrading_if(misses_changes)
            .advised("; ")
    }
}
