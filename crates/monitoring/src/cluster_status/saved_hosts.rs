//! Reports the files in which a node has saved its hosts before it took the leader's state.

use proto::cluster::NodeStatus;

/// The problem of a node with such files, and the next step.
pub(super) fn problem(node: &NodeStatus) -> Option<String> {
    (!node.saved_hosts.is_empty()).then(|| {
        format!(
            "{} had changes that the cluster lacks, and has saved its hosts in {}: compare them with \
             `router-hosts host import --dry-run FILE`, repeat what is missing, and delete the file",
            node.name,
            node.saved_hosts.join(" and ")
        )
    })
}
