//! Finds the DNS port of a node.

use std::net::SocketAddr;

use serde_json::Value;

use crate::support::{Cluster, wait_for};

/// The status of the DNS port of a node.
pub(crate) fn status(cluster: &Cluster, node: &str) -> Value {
    let status = cluster.via(node).run(&["cluster", "status"]).json();
    let mut nodes = status["nodes"].as_array().unwrap().iter();
    nodes.find(|one| one["name"] == node).unwrap()["dns"].clone()
}

/// Waits until the port of a node is open, and returns its address.
#[track_caller]
pub(crate) fn address(cluster: &Cluster, node: &str) -> SocketAddr {
    wait_for(&format!("the DNS port of {node} is open"), || {
        let status = status(cluster, node);
        let open = status["listening"][0]
            .as_str()
            .map(|text| text.parse().unwrap());
        open.ok_or_else(|| status.to_string())
    })
}

/// Runs a command whose arguments have no spaces, which must succeed.
#[track_caller]
pub(crate) fn run(cluster: &Cluster, line: &str) {
    cluster.via_any().line(line).json();
}
