//! Reports of changes of the leader, the members and the access.

use crate::members::{ClusterNode, OpenInvitation};
use crate::status::Status;
use crate::table::{Table, records};
use crate::{Page, Report};
use serde::Serialize;

/// The node that leads now.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct Leader {
    pub leader: ClusterNode,
    /// Names the edit session that the transfer has discarded.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

impl Report for Leader {
    fn table(&self, _: Page) -> String {
        format!("{} leads\n", self.leader.name)
    }

    fn csv(&self) -> Vec<Vec<String>> {
        records(&["id", "name"], [&self.leader])
    }
}

/// A node that was removed.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct NodeRemoved {
    pub removed: ClusterNode,
    /// The number of voters that are left.
    pub voters: u32,
    /// Says what the disk of the node still opens.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    pub warnings: Vec<String>,
}

/// Says what the disk of `node` opens after its removal, which erases nothing. `status` is from before.
pub fn secrets_left_on(node: &ClusterNode, status: &Status) -> String {
    let mut secrets = Vec::new();
    let mut nodes = status.nodes.iter();
    if nodes.any(|other| other.id == node.id && other.has_vote) {
        secrets.push("the CA key, which gives admin access to the cluster".to_owned());
    }
    let routers = status.answer.routers_and_access_points();
    let copies = routers.filter(|router| !router.host_key.is_empty());
    let copies = Vec::from_iter(copies.map(|router| router.name.as_str()));
    if !copies.is_empty() {
        secrets.push(format!(
            "the SSH keys for the routers ({})",
            copies.join(", ")
        ));
    }
    if !status.destinations.is_empty() {
        secrets.push("the alarm URLs".to_owned());
    }
    secrets.push("the password hashes of any accounts".to_owned());
    format!(
        "the disk of {} may still have {}. Unless you erase it, replace the keys after its removal: `router-hosts cluster rotate-ca`",
        node.name,
        secrets.join("; ")
    )
}

impl Report for NodeRemoved {
    fn done(&self) -> Option<String> {
        Some(format!("{} is removed", self.removed.name))
    }

    fn table(&self, _: Page) -> String {
        let left = match self.voters {
            ..=2 => String::new(),
            voters => format!(": {voters} voters are left"),
        };
        format!(
            "removed {}{left}\nIf its machine still runs, run `router-hosts cluster leave` there.\n",
            self.removed.name
        )
    }

    fn csv(&self) -> Vec<Vec<String>> {
        records(&["id", "name"], [&self.removed])
    }

    fn quotes_commands(&self) -> bool {
        true
    }
}

/// The result of a revocation.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct Revoked {
    pub revoked: Vec<String>,
    pub revision: u64,
    /// The invitations that have ended with it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub cancelled: Vec<OpenInvitation>,
}

impl Report for Revoked {
    fn done(&self) -> Option<String> {
        Some(format!("revision {} is committed", self.revision))
    }

    fn table(&self, page: Page) -> String {
        let revoked = self.revoked.join(", ");
        let cancelled: String = self.cancelled.iter().map(cancelled_line).collect();
        let revision = page.in_pipe(format!(" at revision {}", self.revision));
        format!("revoked {revoked}{revision}\n{cancelled}")
    }

    fn csv(&self) -> Vec<Vec<String>> {
        Table::of(&self.revoked)
            .fixed("revoked", |identity| identity)
            .fixed("revision", |_| self.revision)
            .csv()
    }
}

/// An invitation that was cancelled.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct Cancelled {
    pub cancelled: OpenInvitation,
}

impl Report for Cancelled {
    fn done(&self) -> Option<String> {
        Some("the invitation is cancelled".to_owned())
    }

    fn table(&self, _: Page) -> String {
        cancelled_line(&self.cancelled)
    }

    fn csv(&self) -> Vec<Vec<String>> {
        let fields = ["id", "name", "role", "ends_at", "created_by"];
        records(&fields, [&self.cancelled])
    }
}

fn cancelled_line(OpenInvitation { id, name, role, .. }: &OpenInvitation) -> String {
    match name {
        Some(name) => format!("cancelled invitation {id} for the {role} {name}\n"),
        None => format!("cancelled invitation {id} for any {role}\n"),
    }
}
