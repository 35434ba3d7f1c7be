//! The rows of machines in the status.

use hosts::Projection;
use proto::cluster::{Machine, NodeStatus};
use proto::convert::machine_to_wire;

/// All rows. Those of other nodes than `members` are vacant.
pub(super) fn to_wire(hosts: &Projection, members: &[NodeStatus]) -> Vec<Machine> {
    let rows = hosts.machines().into_iter().map(|row| {
        let mut replacing = hosts
            .invitations()
            .filter(|it| it.replaces == Some(row.node));
        Machine {
            vacant: members.iter().all(|it| it.id != row.node),
            replaced_by: replacing.find_map(|it| it.node()).unwrap_or(0),
            ..machine_to_wire(row)
        }
    });
    rows.collect()
}
