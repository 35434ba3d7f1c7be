//! The words for a pair in which one node is absent (ADR 88).

use super::members::repair_link;
use crate::{AlarmKind, Code, Description, Remedy};
use hosts::Timestamp;

/// The node that is the subject continues alone. This is no alarm, because the silence of the other node is one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Alone {
    pub absent: String,
    pub since: Option<Timestamp>,
    /// The number of changes of names that only the subject has.
    pub changes: u64,
    pub absence: Absence,
}

/// What keeps the absent node away.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Absence {
    /// It does not answer, or has a fault of its own.
    Down,
    /// It runs, but a call that its return needs does not pass.
    CutOff,
    /// Nothing: it catches up.
    Ending,
}

impl Alone {
    pub(crate) fn describe(&self, node: &str) -> Description {
        let absent = &self.absent;
        let changes = match self.changes {
            0 => format!("new changes are only on {node}"),
            1 => format!("1 change is only on {node}"),
            count => format!("{count} changes are only on {node}"),
        };
        if self.absence == Absence::Ending {
            let fact =
                format!("{absent} is back, and changes may wait until it has caught up: {changes}");
            return Code::ContinuesAlone.degrades(fact, Remedy::Wait);
        }

        let since = self
            .since
            .map_or_else(String::new, |time| format!(" since {}", time.short()));
        let fact = format!("{node} continues without {absent}{since}: {changes}");
        let remedy = if self.absence == Absence::CutOff {
            repair_link(node, absent)
        } else {
            Remedy::ByHand(format!("bring {absent} back, or replace it"))
        };
        Code::ContinuesAlone
            .degrades(fact, remedy)
            .following(AlarmKind::NodeSilent, Some(absent))
    }
}

/// Lets the node that is left accept changes.
pub(super) fn confirmation() -> Remedy {
    Remedy::anywhere(&["cluster", "continue"])
}

/// The advice for edits that wait for the node `absent`.
pub(super) fn advice_for_edits(absent: &str) -> String {
    format!(
        "start {absent}, or {} to continue without it",
        confirmation()
    )
}
