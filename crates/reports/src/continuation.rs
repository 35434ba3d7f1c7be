//! The report and the question about a node of a pair that continues without the other one (ADR 88).

use crate::table::records;
use crate::{Page, Report};
use proto::cluster as pb;
use serde::Serialize;

/// A node of a pair that accepts changes without the other one, or could do so.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct Continuation {
    /// The name of the node that has answered.
    pub node: String,
    /// The name of the other node.
    pub absent: String,
    /// Whether the node continued alone before this request.
    pub was_alone: bool,
    /// The node has not heard the other one since its start, so that one may have accepted changes alone.
    pub may_lack_changes: bool,
    /// The failover names that a confirmation would move; none after the confirmation.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    pub moves_if_alone: Vec<ExpectedMove>,
}

/// A failover name that would get other addresses if only the probes of one node counted.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct ExpectedMove {
    /// The hostname.
    pub name: String,
    /// Its present addresses.
    pub from: Vec<String>,
    /// Its addresses after the move.
    pub to: Vec<String>,
    /// Whether it has the mode `stay`, and so does not move back by itself.
    pub stays: bool,
}

impl Continuation {
    /// The lines with which an admin is asked for the confirmation.
    pub fn question(&self) -> String {
        let absent = &self.absent;
        self.after_effects(&format!("{absent} does not answer. Continue without it?"))
    }

    /// The same as part of another `question`, whose change needs the confirmation.
    pub fn question_with(&self, question: &str) -> String {
        let absent = &self.absent;
        self.after_effects(&format!(
            "{absent} does not answer, so a yes also continues without it.\n{question}"
        ))
    }

    fn after_effects(&self, question: &str) -> String {
        let Self { node, absent, .. } = self;
        let mut lines = Vec::new();
        if self.may_lack_changes {
            lines.push(format!(
                "If {absent} has accepted changes alone, they are missing until it is back."
            ));
        }
        lines.push(format!(
            "{node} can accept changes alone. {absent} catches up when it is back."
        ));
        if !self.moves_if_alone.is_empty() {
            lines.push(format!(
                "Only the health checks of {node} count then, so it would move these failover names:"
            ));
            lines.extend(self.moves_if_alone.iter().map(ExpectedMove::line));
        }
        lines.push(question.to_owned());
        lines.join("\n")
    }
}

impl ExpectedMove {
    fn line(&self) -> String {
        let from = self.from.join(", ");
        let to = self.to.join(", ");
        let stays = if self.stays { ", where it stays" } else { "" };
        format!("  {} from {from} to {to}{stays}", self.name)
    }
}

impl From<pb::ExpectedMove> for ExpectedMove {
    fn from(message: pb::ExpectedMove) -> Self {
        Self {
            name: message.name,
            from: message.from,
            to: message.to,
            stays: message.stays,
        }
    }
}

impl Report for Continuation {
    fn done(&self) -> Option<String> {
        Some(format!("{} continues without {}", self.node, self.absent))
    }

    fn table(&self, _: Page) -> String {
        let Self { node, absent, .. } = self;
        let already = if self.was_alone { "already " } else { "" };
        format!("{node} {already}continues without {absent}, which catches up when it is back\n")
    }

    fn csv(&self) -> Vec<Vec<String>> {
        records(&["node", "absent", "was_alone", "may_lack_changes"], [self])
    }
}
