//! The nodes that a client tries. The list in a `client.toml` is kept current if this program has written it.
//!
//! Nodes join, leave and move. A client that knew only those of its first day would lose the cluster with them.

use super::Client;
use crate::atomic_file;
use crate::client_files::with_nodes;
use crate::endpoint::Endpoint;
use crate::network::Network;
use crate::settings::Source;
use identity::uri_name::ClusterId;
use std::fs;
use std::path::PathBuf;

impl Client {
    /// Also tries the nodes that have joined a cluster with certificates made by hand, after those in the file. Nodes
    /// in a flag or a variable stay the only ones.
    pub fn add_learned_nodes(&mut self) {
        if let Some(network) = self.network()
            && network.settings.server.source == Source::File
            && let Some(learned) = network.tls.learned()
        {
            network.add_nodes(learned.nodes());
        }
    }

    /// Also tries these members of `cluster`, if it is that of the client and the user does not choose the nodes.
    pub fn add_members(&mut self, cluster: ClusterId, members: Vec<Endpoint>) {
        if let Some(network) = self.network()
            && network.tls.cluster() == Some(cluster)
            && network.kept_list().is_some()
        {
            network.add_nodes(members);
        }
    }

    /// Writes the present nodes of the cluster into the configuration, unless the user chooses them. They are those of
    /// the last status, else the `discovered` ones. A failure is only logged: the next command tries again.
    pub(super) fn save_nodes(&mut self, discovered: Vec<Endpoint>) {
        let Some((path, text, known)) = self.network().and_then(|network| network.kept_list())
        else {
            return;
        };
        let current = if self.nodes.is_empty() {
            discovered
        } else {
            self.nodes.values().cloned().collect()
        };
        let current = in_order(&known, &current);
        if current.is_empty() || current == known {
            return;
        }
        let Some(network) = self.network() else {
            return;
        };
        let text = with_nodes(&text, &current).unwrap_or(text);
        match atomic_file::replace(&path, text.as_bytes()) {
            Ok(_) => {
                tracing::info!(path = %path.display(), "the list of nodes is current");
                network.settings.server.value.clone_from(&current);
            }
            Err(error) => {
                tracing::warn!(path = %path.display(), %error, "cannot store the list of nodes");
            }
        }
        network.add_nodes(current);
    }
}

impl Network {
    fn add_nodes(&mut self, nodes: Vec<Endpoint>) {
        for node in nodes {
            if !self.endpoints.contains(&node) {
                self.endpoints.push(node);
            }
        }
    }

    /// The configuration, its text and its nodes, if these come from a list there that this program keeps current.
    fn kept_list(&self) -> Option<(PathBuf, String, Vec<Endpoint>)> {
        let known = &self.settings.server;
        let path = self.settings.file.clone();
        let path = path.filter(|_| known.source == Source::File)?;
        match fs::read_to_string(&path) {
            Ok(text) => with_nodes(&text, &known.value).map(|_| (path, text, known.value.clone())),
            Err(error) => {
                tracing::warn!(path = %path.display(), %error, "cannot read the list of nodes");
                None
            }
        }
    }
}

/// The `current` nodes. Those that were known before stay in their order, because the first one is the nearest.
/// If one address has gone and one has come, the node has probably moved, and keeps its place.
fn in_order(known: &[Endpoint], current: &[Endpoint]) -> Vec<Endpoint> {
    let kept = known.iter().filter(|node| current.contains(node));
    let new = current.iter().filter(|node| !known.contains(node));
    if let [moved] = Vec::from_iter(new.clone())[..]
        && known.len() == current.len()
    {
        let now = |node| if current.contains(node) { node } else { moved };
        return known.iter().map(now).cloned().collect();
    }
    kept.chain(new).cloned().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn known_nodes_keep_their_order_and_new_ones_follow() {
        let nodes = |names: &[&str]| -> Vec<Endpoint> {
            let nodes = names.iter();
            nodes
                .map(|name| format!("{name}:1").parse().unwrap())
                .collect()
        };
        for (known, current, expected) in [
            (&["c"][..], &["a", "b", "c"][..], &["c", "a", "b"][..]),
            (&["c", "a"], &["a", "c"], &["c", "a"]),
            (&["c", "a"], &["a", "d"], &["d", "a"]),
            (&["c", "b", "a"], &["a", "d"], &["a", "d"]),
            (&["a"], &[], &[]),
        ] {
            assert_eq!(in_order(&nodes(known), &nodes(current)), nodes(expected));
        }
    }
}
