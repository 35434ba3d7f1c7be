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
    /// The hosts and records that follow it.
    pub(super) rows: u32,
    pub(super) changed: bool,
    /// The entries that the cluster does not take.
    pub(super) warnings: Vec<String>,
}

impl FollowReport {
    /// The lines of the report, which a setup shows among its own.
    pub(crate) fn text(&self) -> String {
        let resolver = &self.resolver;
        let mut lines = vec![if self.is_followed {
            let rows = self.rows;
            format!(
                "The cluster follows {resolver} (hosts and records: {rows}). Keep editing them there."
            )
        } else if self.changed {
            format!(
                "The cluster follows {resolver} no longer. Its names stay; `router-hosts migrate` disables their entries."
            )
        } else {
            format!("The cluster does not follow {resolver}.")
        }];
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
