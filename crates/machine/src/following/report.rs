//! The report of `dns follow`.

use crate::sharing;
use crate::system::own_node::OwnNode;
use reports::failure::Failure;
use reports::{Csv, Page, Report, escape_controls};
use serde::Serialize;

/// Whether the cluster follows a resolver, and with what result.
#[derive(Serialize, Debug)]
pub(crate) struct FollowReport {
    /// The resolver in words, such as `the resolver on attic`.
    pub(super) resolver: String,
    #[serde(rename = "followed")]
    pub(super) is_followed: bool,
    /// Whether an edit elsewhere may disable its entries.
    pub(super) allows_edits: bool,
    /// The command that allows such edits, if this resolver is read-only and need not be.
    #[serde(skip)]
    pub(super) edits_command: Option<String>,
    /// The hosts and records that follow it.
    pub(super) rows: u32,
    /// Whether it is an AdGuard Home, which has no entries but its list.
    #[serde(skip)]
    pub(super) is_only_list: bool,
    /// The lists that the node shares, in words.
    pub(super) shared_lists: Vec<String>,
    pub(super) changed: bool,
    /// The entries that the cluster does not take.
    pub(super) warnings: Vec<String>,
}

impl FollowReport {
    /// The report for an AdGuard Home, which is only shared.
    pub(crate) fn of_adguard() -> Self {
        Self {
            resolver: "AdGuard Home".to_owned(),
            is_followed: false,
            allows_edits: false,
            edits_command: None,
            rows: 0,
            is_only_list: true,
            shared_lists: Vec::new(),
            changed: false,
            warnings: Vec::new(),
        }
    }

    pub(crate) const fn has_changed(&self) -> bool {
        self.changed
    }

    /// Adds the lists that the node shares now, and whether this command `has_changed` their sharing.
    pub(crate) fn with_lists(self, has_changed: bool) -> Result<Self, Failure> {
        Ok(Self {
            shared_lists: sharing::shared_lists(&OwnNode::find()?.config),
            changed: self.changed || has_changed,
            ..self
        })
    }

    /// The lines of the report, which a setup shows among its own.
    pub(crate) fn text(&self) -> String {
        let resolver = &self.resolver;
        let mut lines = Vec::new();
        if self.is_followed {
            lines.push(format!(
                "The cluster follows {resolver} (hosts and records: {}). Keep editing them there.",
                self.rows
            ));
        } else if !self.is_only_list || self.shared_lists.is_empty() {
            lines.push(if self.changed {
                format!("The cluster follows {resolver} no longer. Its names stay.")
            } else {
                format!("The cluster does not follow {resolver}.")
            });
        }
        let lists = self.shared_lists.iter();
        lines.extend(lists.map(|list| format!("The node shares {list}.")));
        if let Some(command) = &self.edits_command {
            lines.push(format!("To edit them on any node, too: {command}"));
        }
        lines.extend(self.warnings.iter().map(|text| format!("warning: {text}")));
        let lines = lines.iter().map(|line| escape_controls(line) + "\n");
        lines.collect()
    }
}

impl Report for FollowReport {
    const CSV: Csv = Csv::Keys(&["resolver", "followed", "rows", "changed"]);

    fn table(&self, _: Page) -> String {
        self.text()
    }

    fn quotes_commands(&self) -> bool {
        true
    }
}
