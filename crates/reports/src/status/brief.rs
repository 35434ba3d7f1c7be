//! The status for people at a terminal: few columns, states in words, and at most 100 characters in a line.

use super::table::Style;
use super::{NodeStatus, Role, Status, Verdict};
use crate::table::Table;
use crate::wrap::wrapped;
use crate::{Page, Report, user_command};
use hosts::{Timestamp, counted};
use proto::cluster as pb;
use proto::convert::timestamp_from_wire;
use serde::Serialize;
use std::collections::BTreeMap;

/// The short table of a status. Its JSON and CSV are those of the status.
#[derive(Serialize, Debug)]
#[serde(transparent)]
pub struct Brief<'a> {
    /// The status.
    pub status: &'a Status,
    /// Whether the user has asked for details: the consequences of problems, and the roles in a pair.
    #[serde(skip)]
    pub is_verbose: bool,
}

/// What the answering node derives from the answers of all nodes.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Overview {
    /// How many more voters may fail before changes stop.
    pub spare_voters: u32,
    /// By node id: since when a node has not answered.
    pub silent_since: BTreeMap<u64, Timestamp>,
    /// By node id: how many changes a node has not applied.
    pub changes_behind: BTreeMap<u64, u64>,
}

impl From<pb::Overview> for Overview {
    fn from(message: pb::Overview) -> Self {
        // An invalid time is shown as unknown, not as an error.
        let valid = |(id, time)| Some((id, timestamp_from_wire("silent_since", Some(time)).ok()?));
        Self {
            spare_voters: message.spare_voters,
            silent_since: message.silent_since.into_iter().filter_map(valid).collect(),
            changes_behind: message.changes_behind.into_iter().collect(),
        }
    }
}

impl Report for Brief<'_> {
    fn table(&self, page: Page) -> String {
        let width = page.width.map_or(WIDTH, |width| width.min(WIDTH));
        let page = Page {
            width: Some(width),
            ..page
        };
        let status = self.status;
        let style = Style {
            lists_effects: self.is_verbose,
            shows_votes: self.is_verbose || status.nodes.len() > 2 || status.third_vote.is_some(),
            width: width.into(),
        };

        let mut table = Table::of(&status.nodes)
            .fixed("NODE", |node| &node.name)
            .spare("ADDRESS", |node| &node.address);
        if style.shows_votes {
            table = table.fixed("ROLE", |node| match node.role {
                _ if !node.reachable => "-",
                Role::Learner => "no vote",
                role => role.as_str(),
            });
        }
        table = table
            .flowing("STATE", |node| self.state(node))
            .flowing("HOSTS FILE", |node| self.file(node))
            .flowing("DNS", |node| {
                match (node.vips.iter().any(|it| it.is_here), &node.resolver) {
                    (true, Some(_)) => format!("{}, holds the address", node.dns()),
                    (true, None) => "holds the address".to_owned(),
                    (false, _) => node.dns(),
                }
            });
        if status.has_found_leases() {
            table = table.flowing("LEASES", NodeStatus::leases_cell);
        }

        let mut below = status.remarks(style) + &status.verdict_line(page, style) + &self.numbers();
        below += &status.settings(status.backup.as_ref());
        // A later `sudo` would push the last words of a full line onto a line of their own.
        if status.quotes_commands() {
            below = user_command::for_machines(&below);
        }
        let tables = table.text(page) + &status.router_table(page);
        status.dns_line(page) + &tables + &wrapped(&below, width.into())
    }

    fn quotes_commands(&self) -> bool {
        self.status.quotes_commands()
    }

    fn csv(&self) -> Vec<Vec<String>> {
        self.status.csv()
    }
}

impl Brief<'_> {
    fn file(&self, node: &NodeStatus) -> &'static str {
        match node.published.as_ref().filter(|_| node.reachable) {
            None => "-",
            Some(file) if file.path.is_empty() => "none (witness)",
            Some(file) if file.error.is_some() => "not written",
            Some(file) if file.revision < self.newest().map_or(0, |node| node.revision) => {
                "outdated"
            }
            // The node has not written it: there is nothing to write yet.
            Some(file) if file.sha256.is_empty() => "not yet written",
            Some(_) => "current",
        }
    }

    fn state(&self, node: &NodeStatus) -> String {
        let overview = self.status.overview.as_ref();
        if !node.reachable {
            let since = overview.and_then(|overview| overview.silent_since.get(&node.id));
            return since.map_or_else(
                || "no answer".to_owned(),
                |since| format!("no answer since {}", since.short()),
            );
        }
        if node.memory.as_ref().is_some_and(|memory| memory.suspended) {
            return "suspended".to_owned();
        }
        match &self.status.alone {
            Some(alone) if alone.node == node.name => return "continues alone".to_owned(),
            Some(alone) if alone.absent == node.name => return "behind".to_owned(),
            _ => {}
        }
        let behind = overview.and_then(|overview| overview.changes_behind.get(&node.id));
        let is_behind = self
            .newest()
            .is_some_and(|newest| node.revision < newest.revision);
        let differs = |other: &NodeStatus| {
            other.reachable && other.applied == node.applied && other.digest != node.digest
        };
        match behind {
            Some(changes @ 1..) => format!("{} behind", counted(*changes, "change")),
            _ if is_behind => "behind".to_owned(),
            _ if self.status.nodes.iter().any(differs) => "differs".to_owned(),
            // A node that does not answer may have newer changes.
            _ if self.status.verdict == Verdict::NoQuorum => "answers".to_owned(),
            _ => "in sync".to_owned(),
        }
    }

    /// The node with the newest changes.
    fn newest(&self) -> Option<&NodeStatus> {
        let answering = self.status.nodes.iter().filter(|node| node.reachable);
        answering.max_by_key(|node| node.revision)
    }

    /// The number of hosts, and of the nodes that may still fail.
    fn numbers(&self) -> String {
        let hosts = counted(self.newest().map_or(0, |node| node.hosts), "host");
        match self
            .status
            .overview
            .as_ref()
            .map(|overview| overview.spare_voters)
        {
            _ if self.status.verdict == Verdict::NoQuorum => format!("{hosts}\n"),
            None => format!("{hosts}\n"),
            Some(0) if self.status.nodes.len() == 1 => {
                format!("{hosts}; changes need this one node\n")
            }
            Some(0) if self.status.is_whole_pair() => {
                format!("{hosts}; if one node fails, changes continue after a confirmation\n")
            }
            Some(0) => format!("{hosts}; 0 nodes may fail: another failure can stop changes\n"),
            Some(spare) => format!("{hosts}; {} may fail\n", counted(spare, "node")),
        }
    }
}

/// The longest line, also on a wider terminal.
const WIDTH: u16 = 100;
