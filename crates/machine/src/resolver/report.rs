//! Report of `dns connect`.

use reports::table::records;
use reports::{Page, Report, escape_controls};
use serde::Serialize;

/// What connects a resolver to the node, or has done so.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub struct Connection {
    pub(crate) state: ConnectionState,
    /// Its name; `None` after `--undo`, and for `other`.
    pub(crate) resolver: Option<String>,
    pub(crate) steps: Vec<ConnectionStep>,
    /// Limits of the resolver, and domains that get no `local=`.
    pub(crate) notes: Vec<String>,
    /// The services that were restarted.
    pub(crate) restarted: Vec<String>,
    /// The result of the final query, as a sentence.
    pub(crate) answer: Option<String>,
    /// Whether all final queries had the right answers.
    #[serde(skip)]
    pub(crate) is_confirmed: bool,
    /// Why steps were taken back, as sentences.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) taken_back: Vec<String>,
    /// The problems for which the status recommends the command, although it has no step.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) unsolved: Vec<String>,
    /// Whether DHCP can replace the upstream servers, which `--pin-upstream` prevents.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) upstream_follows_dhcp: bool,
}

#[derive(Serialize, Clone, Copy, PartialEq, Eq, Debug)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ConnectionState {
    /// The steps are only shown.
    Planned,
    /// The command cannot connect this resolver; the notes say how to do it.
    Manual,
    Connected,
    Undone,
    /// The resolver has no files or lines of the node.
    Withdrawn,
    /// It has its lines again.
    Restored,
}

/// A change of one file or setting.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub(crate) struct ConnectionStep {
    pub(crate) place: String,
    pub(crate) change: String,
}

impl Connection {
    /// Whether the command has performed a step, or restarted a service.
    pub fn has_changed(&self) -> bool {
        if matches!(
            self.state,
            ConnectionState::Planned | ConnectionState::Manual
        ) {
            return false;
        }
        !self.steps.is_empty() || !self.restarted.is_empty()
    }

    /// The resolver, the steps and the notes.
    pub(crate) fn summary(&self) -> String {
        let heading = self.resolver.iter();
        let mut text: String = heading
            .map(|name| format!("{name} runs on this machine.\n"))
            .collect();
        for ConnectionStep { place, change } in &self.steps {
            text += &format!("  {place}: {change}\n");
        }
        text.extend(self.notes.iter().map(|note| format!("{note}\n")));
        escape_controls(&text)
    }

    /// The steps that were taken back, the restarts and the final query, in one line; empty without any.
    pub(crate) fn result(&self) -> String {
        let restarted = self.restarted.join(" and ");
        let restarted = (!restarted.is_empty()).then(|| format!("Restarted {restarted}."));
        let sentences: Vec<_> = self
            .taken_back
            .iter()
            .cloned()
            .chain(restarted)
            .chain(self.answer.clone())
            .collect();
        escape_controls(&sentences.join(" "))
    }
}

impl Report for Connection {
    fn table(&self, _: Page) -> String {
        let unsolved = escape_controls(&format!(
            "The command has no step for this problem of the status: {}. Follow the notes above, look for the cause in the \
             settings of the resolver, and restart it.",
            self.unsolved.join("; ")
        ));
        let state = match (self.state, self.steps.is_empty()) {
            (ConnectionState::Planned, false) => {
                "Nothing was changed. To perform these steps, run the command again with --apply."
            }
            _ if !self.unsolved.is_empty() => &unsolved,
            _ if !self.taken_back.is_empty() => "",
            (ConnectionState::Planned | ConnectionState::Connected, true) => "No step is missing.",
            (ConnectionState::Undone, true) => "`dns connect` has added nothing on this machine.",
            (ConnectionState::Withdrawn, _) => {
                "The resolver is disconnected from the node, whose configuration and data stay."
            }
            (ConnectionState::Restored, true) => "No setting of the resolver was withdrawn.",
            _ => "",
        };
        let last = format!("{state} {}", self.result());
        match last.trim() {
            "" => self.summary(),
            last => format!("{}{last}\n", self.summary()),
        }
    }

    fn csv(&self) -> Vec<Vec<String>> {
        records(&["place", "change"], &self.steps)
    }

    fn quotes_commands(&self) -> bool {
        true
    }
}
