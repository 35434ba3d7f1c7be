//! The faults of a resolver's own list of names, if the cluster shares it.

use crate::{Description, ListFault, Remedy};

/// A fault of the list that the node which is the subject shares.
#[derive(Clone, Debug, PartialEq)]
pub struct SharedListFault {
    /// The owner of the list, such as "Pi-hole".
    pub program: String,
    /// What the node reports.
    pub fault: ListFault,
}

impl SharedListFault {
    pub(crate) fn describe(&self, name: &str) -> Description {
        let Self { program, fault } = self;
        let fact = format!("the list of {program} on {name} {fault}");
        let remedy = match fault {
            ListFault::EditsWaiting { .. } => return fault.code().remarks(fact, Remedy::Wait),
            ListFault::EditRefused { command, .. } if command.is_empty() => {
                format!("take that edit back in {program}")
            }
            ListFault::EditRefused { command, .. } => {
                format!("run `{command}`, or take that edit back in {program}")
            }
            ListFault::DeletionRefused { .. } => {
                "if you want to delete them, use `router-hosts host delete`".to_owned()
            }
            ListFault::RowsReplaced { .. } => {
                format!("add those that you need in {program} again, and delete that file")
            }
            ListFault::Locked { setting } => {
                format!("remove {setting}, and restart {program} and then the node")
            }
            ListFault::TooLarge { .. } => {
                "delete some hosts, or stop sharing and change names with router-hosts".to_owned()
            }
            ListFault::Unusable { .. } => {
                format!("correct that on {name}; sharing then continues by itself")
            }
        };
        fault
            .code()
            .remarks(fact, Remedy::ByHand(remedy))
            .degrading_if(matches!(fault, ListFault::Unusable { .. }))
            .advised("; ")
    }
}
