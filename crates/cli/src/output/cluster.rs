//! The report of commands that replace the authority of the cluster.

use reports::member_changes::NodeRemoved;
use reports::members::label;
use reports::{Csv, Page, Report, escape_controls};
use serde::Serialize;

/// Report of `cluster rotate-ca` and `cluster remove --stolen`.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub(crate) struct Rotated {
    #[serde(flatten)]
    pub(crate) removal: Option<NodeRemoved>,
    /// The number of the new authority.
    pub(crate) generation: u32,
    /// The SHA-256 of its certificate.
    pub(crate) fingerprint: String,
    /// The nodes that have confirmed it.
    pub(crate) renewed: Vec<String>,
    /// The other nodes.
    pub(crate) pending: Vec<String>,
    /// The clients with a pass.
    pub(crate) clients: Vec<String>,
    /// The routers with a copy that accept only their new key.
    pub(crate) renewed_routers: Vec<String>,
    /// Those that still accept the old one.
    pub(crate) pending_routers: Vec<String>,
    /// Whether programs in Go reject the nodes until they have the new CA file.
    pub(crate) go_needs_new_ca: bool,
    /// Whether the files of the oldest replaced authority have stopped working.
    pub(crate) forgets_oldest_ca: bool,
}

impl Report for Rotated {
    const CSV: Csv = Csv::Keys(&["generation", "fingerprint", "renewed", "pending", "clients"]);

    fn done(&self) -> Option<String> {
        Some("the certificate authority is replaced".to_owned())
    }

    fn table(&self, page: Page) -> String {
        let mut lines = vec![
            format!(
                "replaced the certificate authority: generation {}",
                self.generation
            ),
            format!("SHA-256: {}", self.fingerprint),
        ];
        let clients = self.clients.iter().map(|it| label(it)).collect();
        let access = if self.go_needs_new_ca {
            "these clients keep their access, but programs in Go only with the new ca.pem"
        } else if self.forgets_oldest_ca {
            "these clients keep their access, unless their files have missed four rotations"
        } else {
            "these clients keep their access"
        };
        for (names, text) in [
            (
                &self.renewed,
                "these nodes refuse new certificates of the old key",
            ),
            (
                &self.pending,
                "these nodes may accept them until they have caught up",
            ),
            (
                &self.renewed_routers,
                "these routers accept only their new SSH key",
            ),
            (
                &self.pending_routers,
                "these routers accept their old SSH key until a node has installed the new one",
            ),
            (&clients, access),
        ] {
            if !names.is_empty() {
                lines.push(format!("{text}: {}", names.join(", ")));
            }
        }
        let removal = self.removal.iter().map(|removal| removal.table(page));
        removal
            .chain(
                lines
                    .iter()
                    .map(|line| format!("{}\n", escape_controls(line))),
            )
            .collect()
    }
}
