//! The leases of a node.

use super::{NodeStatus, Status, some};
use proto::cluster as pb;
use serde::Serialize;

/// What a node has read from its DHCP server, and how many leases of all nodes it uses.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, Default, utoipa::ToSchema)]
pub struct NodeLeases {
    /// The leases with a name, and the names of containers, that the node has itself.
    pub own: u32,
    /// The leases of all nodes whose names it uses.
    pub used: u32,
    /// The leases of all nodes whose names it does not use.
    pub skipped: u32,
    /// What it has found on its machine: `dnsmasq`, `pihole`, `kea`, `isc`, `adguard`, `container`.
    pub sources: Vec<String>,
    /// Why it cannot read a lease file, or write the second file.
    pub problem: Option<String>,
    /// What was left out, or needs attention.
    pub warnings: Vec<String>,
}

impl From<pb::LeaseStatus> for NodeLeases {
    fn from(message: pb::LeaseStatus) -> Self {
        Self {
            own: message.own,
            used: message.used,
            skipped: message.skipped,
            sources: message.sources,
            problem: some(message.problem),
            warnings: message.warnings,
        }
    }
}

impl Status {
    /// Whether the wide table has the column LEASES.
    pub(super) fn has_leases(&self) -> bool {
        self.nodes.iter().any(|node| node.leases.is_some())
    }

    /// Whether that column has more to say than that no leases were found.
    pub(super) fn has_found_leases(&self) -> bool {
        let mut all = self.nodes.iter().flat_map(|node| &node.leases);
        all.any(|it| it.problem.is_some() || !it.sources.is_empty() || it.own > 0)
    }
}

impl NodeStatus {
    /// The cell of the column LEASES: `19, dnsmasq`, `none found`, `failed`, or `-` without `[leases]`.
    pub(super) fn leases_cell(&self) -> String {
        match &self.leases {
            None => "-".to_owned(),
            // The error is below the table.
            Some(leases) if leases.problem.is_some() => "failed".to_owned(),
            Some(leases) if !leases.sources.is_empty() => {
                format!("{}, {}", leases.own, leases.sources.join(", "))
            }
            Some(NodeLeases { own: 0, .. }) => "none found".to_owned(),
            Some(NodeLeases { own, .. }) => format!("{own}, remembered"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::status::Brief;
    use crate::{Page, Report as _};

    fn tables(leases: Vec<Option<pb::LeaseStatus>>) -> [String; 2] {
        let node = |(leases, id)| pb::NodeStatus {
            id,
            name: format!("n{id}"),
            reachable: true,
            leases,
            ..pb::NodeStatus::default()
        };
        let status = Status::from(pb::StatusResponse {
            nodes: leases.into_iter().zip(1..).map(node).collect(),
            ..pb::StatusResponse::default()
        });
        let brief = Brief {
            status: &status,
            is_verbose: false,
        };
        let page = Page {
            width: None,
            color: false,
        };
        [status.table(page), brief.table(page)]
    }

    #[test]
    fn the_column_appears_with_the_first_node_that_has_leases() {
        for table in tables(vec![None]) {
            assert!(!table.contains("LEASES"), "{table}");
        }
        let none = pb::LeaseStatus::default;
        let has_column = tables(vec![Some(none()), None]).map(|it| it.contains("LEASES"));
        assert_eq!(has_column, [true, false]);
        let found = pb::LeaseStatus {
            own: 19,
            sources: vec!["dnsmasq".into()],
            warnings: vec!["9 leases left out".into()],
            ..none()
        };
        let failed = pb::LeaseStatus {
            problem: "cannot read /tmp/dhcp.leases".into(),
            ..none()
        };
        for table in tables(vec![Some(found), Some(none()), Some(failed), None]) {
            let ends = ["LEASES", "19, dnsmasq", "none found", "failed", "-"];
            let rows = table[table.find("NODE").unwrap()..].lines();
            for (line, end) in rows.zip(ends) {
                assert!(line.trim_end().ends_with(end), "{end}: {table}");
            }
            let below = "\nn1: 9 leases left out\nn3: cannot read /tmp/dhcp.leases\n";
            assert!(table.contains(below), "{table}");
        }
    }
}
