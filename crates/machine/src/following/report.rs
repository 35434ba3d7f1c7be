//! The report of `dns follow`.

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
    /// The command that allows such edits, if this resolver lacks that consent and can have it.
    #[serde(skip)]
    pub(super) consent_command: Option<String>,
    /// The hosts and records that follow it.
    pub(super) rows: u32,
    /// Whether a migration has taken entries out of the resolver, so that their names cannot be edited there.
    #[serde(skip)]
    pub(super) has_migrated_names: bool,
    pub(super) changed: bool,
    /// The entries that the cluster does not take, and the migrated ones.
    pub(super) warnings: Vec<String>,
}

impl FollowReport {
    pub(crate) const fn has_changed(&self) -> bool {
        self.changed
    }

    /// Adds a warning of this command.
    pub(crate) fn warn(&mut self, text: String) {
        self.warnings.push(text);
    }

    /// Adds the `warning` that names of this resolver live in the cluster.
    pub(crate) fn warn_of_migrated_names(&mut self, warning: String) {
        self.has_migrated_names = true;
        self.warn(warning);
    }

    /// The lines of the report, which a setup shows among its own.
    pub(crate) fn text(&self) -> String {
        let resolver = &self.resolver;
        let mut lines = vec![if self.is_followed {
            let rows = self.rows;
            let advice = if self.has_migrated_names {
                ""
            } else {
                " Keep editing them there."
            };
            format!("The cluster follows {resolver} (hosts and records: {rows}).{advice}")
        } else if self.changed {
            format!(
                "The cluster follows {resolver} no longer. Its names stay; `router-hosts migrate` disables their entries."
            )
        } else {
            format!("The cluster does not follow {resolver}.")
        }];
        if let Some(command) = &self.consent_command {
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
