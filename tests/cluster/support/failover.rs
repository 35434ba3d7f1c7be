//! Reads what users see of failover names.

use crate::support::{Cli, Cluster};

/// The table of a command, which must succeed.
#[track_caller]
pub(crate) fn table(client: &Cli, line: &str) -> String {
    text(client, &format!("{line} -f table"))
}

#[track_caller]
pub(crate) fn text(client: &Cli, line: &str) -> String {
    let output = client.line(line);
    assert_eq!(output.status, 0, "{line}: {output:?}");
    output.stdout
}

/// The addresses of a name in the hosts file of a node.
pub(crate) fn published(cluster: &Cluster, node: &str, name: &str) -> Vec<String> {
    let file = cluster.file(node);
    let lines = file.lines().filter(|line| !line.starts_with('#'));
    let lines = lines.filter_map(|line| line.split_once(' '));
    let own = lines.filter(|(_, names)| names.split(' ').any(|other| other == name));
    own.map(|(address, _)| address.to_owned()).collect()
}
