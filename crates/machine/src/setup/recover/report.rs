//! Report of `cluster recover`.

use client::joined::Invited;
use client::output::shell_word;
use reports::user_command;
use reports::{Csv, Page, Report, escape_controls};
use serde::Serialize;
use std::path::{Path, PathBuf};

/// A node that is the only member of its cluster now. The first fields are those of `cluster init`.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub(crate) struct Recovered {
    pub(crate) identity: String,
    pub(crate) name: String,
    pub(crate) address: String,
    pub(crate) config: PathBuf,
    /// A node that was set up by hand has no client of its own.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) client: Option<PathBuf>,
    /// The revision of the recovery.
    pub(crate) revision: u64,
    /// The names of the other nodes.
    pub(crate) removed: Vec<String>,
    /// Whether the node has every change that a quorum has acknowledged, for certain.
    pub(crate) complete: bool,
    /// The invitation for the next node, if one was created.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) next: Option<Invited>,
    /// Whether its service runs.
    #[serde(skip)]
    pub(crate) is_running: bool,
    /// Whether commands on this machine find `client` without `--config`.
    #[serde(skip)]
    pub(crate) finds_client: bool,
}

impl Report for Recovered {
    const CSV: Csv = Csv::Keys(&["identity", "name", "revision", "removed", "complete"]);

    fn done(&self) -> Option<String> {
        Some(format!("{} is the only node now", self.name))
    }

    fn table(&self, page: Page) -> String {
        let word = |path: &Path| shell_word(&path.to_string_lossy());
        let mut text = format!(
            "{} is the only node now, at revision {}. Removed: {}.\n",
            self.name,
            self.revision,
            self.removed.join(", ")
        );
        text += "A removed machine can join again with an invitation, and keeps its settings.\n";
        if !self.is_running {
            text += &format!(
                "\nStart the node:\n  {} --config {}\n",
                user_command::spelled("router-hosts serve"),
                word(&self.config)
            );
        }
        let flag = match self.client.as_deref().filter(|_| !self.finds_client) {
            Some(client) => format!(" --config {}", word(client)),
            None => String::new(),
        };
        match &self.next {
            Some(next) => format!("{}\n{}", escape_controls(&text), next.table(page)),
            None => escape_controls(&format!(
                "{text}\nInvite the next machine:\n  {}{flag}\n",
                user_command::spelled("router-hosts invite")
            )),
        }
    }

    fn quotes_commands(&self) -> bool {
        true
    }
}
