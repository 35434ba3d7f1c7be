//! Reports of `chaos`: the nodes it acted on, and the active faults.

use reports::table::{Table, or, with_header};
use reports::{Page, Report};
use serde::{Deserialize, Serialize};

/// The result of a `chaos` command.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub(crate) struct ChaosReport {
    /// The command, such as `kill`, `partition` or `status`.
    pub(crate) verb: &'static str,
    /// For the table, such as `killed`; `None` for `status`.
    #[serde(skip)]
    pub(crate) done: Option<&'static str>,
    pub(crate) nodes: Vec<NodeReport>,
    /// The active faults: all for `status`, those of this command for a fault. For `heal`, the faults that it ended.
    pub(crate) faults: Vec<FaultReport>,
    /// For `heal`: a sentence for each DNS fault that no query has met, or that a C library has absorbed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) untested: Vec<String>,
}

/// An active fault and the evidence that it took effect.
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, Debug)]
pub(crate) struct FaultReport {
    /// `kill`, `pause`, `partition`, `delay`, `drop`, `disk-full`, `hook-fail` or `dns`; `ended` for a node that exited
    /// without a fault.
    pub(crate) fault: String,
    /// The affected node, the sender on a link, or the name of a DNS fault.
    pub(crate) node: String,
    /// The receiver on a link.
    pub(crate) to: Option<String>,
    /// The strength, such as `100ms ± 20ms` or `5 %`.
    pub(crate) detail: Option<String>,
    /// Time since the fault began, in milliseconds.
    pub(crate) for_ms: u64,
    /// The evidence so far; `None` if the fault has had no visible effect yet.
    pub(crate) seen: Option<String>,
}

impl FaultReport {
    /// The node, or the link as `n1 -> n2`.
    pub(crate) fn location(&self) -> String {
        match &self.to {
            Some(to) => format!("{} -> {to}", self.node),
            None => self.node.clone(),
        }
    }

    /// The fault with its strength.
    pub(crate) fn description(&self) -> String {
        match &self.detail {
            Some(detail) => format!("{} {detail}", self.fault),
            None => self.fault.clone(),
        }
    }
}

/// A table with one row per fault.
fn faults(page: Page, faults: &[FaultReport]) -> String {
    Table::of(faults)
        .fixed("FAULT", FaultReport::description)
        .fixed("AT", FaultReport::location)
        .fixed("FOR", |fault| seconds(fault.for_ms))
        .flowing("SEEN", |fault| or(fault.seen.as_ref(), "nothing yet"))
        .text(page)
}

/// Formats milliseconds as seconds with one digit.
pub(super) fn seconds(ms: u64) -> String {
    format!("{}.{} s", ms / 1000, ms % 1000 / 100)
}

/// A node and its process. Also part of the answer of `dev`.
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq, Debug)]
pub(crate) struct NodeReport {
    pub(crate) id: u64,
    pub(crate) name: String,
    pub(crate) address: String,
    /// `running`, `paused`, `killed`, `stopped`, `ended` or `new`.
    pub(crate) state: String,
    /// `leader`, `voter` or `learner` before the command took effect; `None` if it was not needed or is unknown.
    pub(crate) role: Option<String>,
    /// The process id, while the node is up.
    pub(crate) pid: Option<u32>,
}

impl ChaosReport {
    fn node_table(&self, absent: &str) -> Table<'_, NodeReport> {
        Table::of(&self.nodes)
            .fixed("NODE", |node| &node.name)
            .spare("ADDRESS", |node| &node.address)
            .fixed("STATE", |node| &node.state)
            .fixed("ROLE", |node| or(node.role.as_ref(), absent))
            .fixed("PROCESS", |node| or(node.pid, absent))
    }
}

impl Report for ChaosReport {
    fn table(&self, page: Page) -> String {
        let Some(done) = self.done else {
            let nodes = self.node_table("-").text(page);
            return match self.faults.as_slice() {
                [] => format!("{nodes}\nno active faults\n"),
                found => format!("{nodes}\n{}", faults(page, found)),
            };
        };
        if self.verb == "heal" {
            return match self.faults.as_slice() {
                [] => "no active faults\n".to_owned(),
                healed => format!("healed:\n{}", faults(page, healed)),
            };
        }
        if self.verb == "dns" {
            let line =
                |fault: &FaultReport| format!("{done} {}: {}\n", fault.node, fault.description());
            return self.faults.iter().map(line).collect();
        }
        let line = |node: &NodeReport| {
            let role = node
                .role
                .as_ref()
                .map_or_else(String::new, |role| format!(" ({role})"));
            format!("{done} {}{role}\n", node.name)
        };
        self.nodes.iter().map(line).collect()
    }

    fn csv(&self) -> Vec<Vec<String>> {
        let names = ["name", "address", "state", "role", "pid", "faults"];
        let rows = self.node_table("").into_rows().into_iter().zip(&self.nodes);
        let rows = rows.map(|(mut row, node)| {
            let at = self.faults.iter().filter(|fault| fault.node == node.name);
            let active = at.map(|fault| format!("{} at {}", fault.description(), fault.location()));
            row.push(active.collect::<Vec<_>>().join("; "));
            row
        });
        let of_names = self
            .faults
            .iter()
            .filter(|fault| fault.fault == "dns")
            .map(|fault| {
                let row = [fault.node.as_str(), "", "", "", "", &fault.description()];
                row.map(str::to_owned).to_vec()
            });
        with_header(&names, rows.chain(of_names))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PIPE: Page = Page {
        width: None,
        color: false,
    };

    #[test]
    fn a_report_names_the_affected_nodes() {
        let node = NodeReport {
            id: 2,
            name: "n2".to_owned(),
            address: "127.0.0.1:2".to_owned(),
            state: "killed".to_owned(),
            role: Some("leader".to_owned()),
            pid: None,
        };
        let mut acted = ChaosReport {
            verb: "kill",
            done: Some("killed"),
            nodes: vec![node],
            faults: Vec::new(),
            untested: Vec::new(),
        };
        assert_eq!(acted.table(PIPE), "killed n2 (leader)\n");
        assert_eq!(
            acted.csv()[1],
            ["n2", "127.0.0.1:2", "killed", "leader", "", ""]
        );
        acted.done = None;
        let text = acted.table(PIPE);
        assert!(text.contains("NODE"), "{text}");
        assert!(text.ends_with("\n\nno active faults\n"), "{text}");
    }

    #[test]
    fn active_faults_are_listed_with_their_evidence() {
        let cut = FaultReport {
            fault: "partition".to_owned(),
            node: "n1".to_owned(),
            to: Some("n2".to_owned()),
            detail: None,
            for_ms: 12_345,
            seen: Some("3 pieces held back".to_owned()),
        };
        let late = FaultReport {
            fault: "delay".to_owned(),
            detail: Some("100ms ± 20ms".to_owned()),
            seen: None,
            ..cut.clone()
        };
        let mut acted = ChaosReport {
            verb: "status",
            done: None,
            nodes: Vec::new(),
            faults: vec![cut, late],
            untested: Vec::new(),
        };
        let text = acted.table(PIPE);
        assert!(
            text.contains("partition           n1 -> n2  12.3 s  3 pieces held back\n"),
            "{text}"
        );
        assert!(
            text.contains("delay 100ms ± 20ms  n1 -> n2  12.3 s  nothing yet\n"),
            "{text}"
        );
        (acted.verb, acted.done) = ("heal", Some("healed"));
        assert!(acted.table(PIPE).starts_with("healed:\nFAULT"));
        acted.faults.clear();
        assert_eq!(acted.table(PIPE), "no active faults\n");
    }
}
