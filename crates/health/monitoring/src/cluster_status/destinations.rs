//! The destinations of alarms in the status.

use hosts::Projection;
use hosts::trust::Destination;
use proto::cluster::{self as wire, NodeStatus};

/// A destination, with the errors that `nodes` report.
pub fn to_wire(destination: &Destination, nodes: &[NodeStatus]) -> wire::Destination {
    let error_of = |node: &NodeStatus| {
        let error = node.delivery_errors.get(&destination.name)?;
        Some(format!("{}: {error}", node.name))
    };
    let error = nodes.iter().find_map(error_of);
    let mut answering = nodes.iter().filter(|node| node.reachable);
    wire::Destination {
        name: destination.name.clone(),
        origin: destination.origin.clone(),
        after_seconds: u32::try_from(destination.after.as_secs()).unwrap_or(u32::MAX),
        heartbeat: destination.is_heartbeat,
        summary: destination.summary,
        fails_everywhere: error.is_some() && answering.all(|node| error_of(node).is_some()),
        error: error.unwrap_or_default(),
    }
}

pub(super) fn all_to_wire(hosts: &Projection, nodes: &[NodeStatus]) -> Vec<wire::Destination> {
    let mut all: Vec<_> = hosts.destinations().map(|it| to_wire(it, nodes)).collect();
    hosts::sort::by(&mut all, |a, b| a.name.cmp(&b.name));
    all
}
