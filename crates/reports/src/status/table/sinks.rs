//! The table of sinks that watch the nodes.

use crate::Page;
use crate::status::{NodeStatus, Sink};
use crate::table::{Table, or};

/// A row for every sink; empty without sinks.
pub(super) fn table(nodes: &[NodeStatus], page: Page) -> String {
    let rows: Vec<_> = nodes
        .iter()
        .flat_map(|node| node.sinks.listed.iter().map(|sink| (&node.name, sink)))
        .collect();
    if rows.is_empty() {
        return String::new();
    }
    let table = Table::of(&rows)
        .fixed("NODE", |(node, _)| node)
        .flowing("SINK", |(_, sink)| &sink.client)
        .flowing("INSTANCE", |(_, sink)| &sink.instance)
        .fixed("FILE", |(_, sink)| match (sink.connected, sink.current) {
            (false, _) => "gone",
            (true, true) => "current",
            (true, false) => "behind",
        })
        .fixed("FAILURES", |(_, sink)| sink.consecutive_failures)
        .spare("CONTRACT", |(_, sink)| &sink.contract_version)
        .spare("LAST SUCCESS", |(_, sink)| or(sink.last_success, "never"));
    let mut text = format!("\n{}", table.text(page));
    for node in nodes {
        let left_out = (node.sinks.known as usize).saturating_sub(node.sinks.listed.len());
        if left_out > 0 {
            text.push_str(&format!("{}: {left_out} more of its sinks\n", node.name));
        }
    }
    text
}

/// The problems of a node's sinks.
pub(super) fn problems(node: &NodeStatus) -> impl Iterator<Item = String> + '_ {
    let problem = |sink: &Sink| {
        let problem = sink.problem()?;
        Some(format!(
            "sink {} at {}: {problem}",
            sink.client, sink.instance
        ))
    };
    node.sinks.listed.iter().filter_map(problem)
}
