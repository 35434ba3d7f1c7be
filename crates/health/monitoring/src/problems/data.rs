//! The problems that put the replicated data at risk.

use crate::peer_monitor::diverging;
use findings::faults::machine::{MachineFault, SavedChanges, SavedHosts};
use findings::{Finding, Subject};
use node_config::data_dir::SAVED_ON;
use proto::cluster::NodeStatus;

pub(super) fn in_memory(node: &NodeStatus) -> Option<Finding> {
    node.loses_data
        .then(|| Subject::node(&node.name).has(MachineFault::DataInMemory))
}

pub(super) fn different_states(nodes: &[NodeStatus]) -> Option<Finding> {
    let (first, others) = nodes.split_first()?;
    let differences = diverging(first, others);
    if differences.is_empty() {
        return None;
    }
    Some(Subject::cluster().has(MachineFault::StatesDiffer { differences }))
}

pub(super) fn former_nodes(node: &NodeStatus) -> impl Iterator<Item = Finding> {
    let all = node.former_nodes.iter().cloned();
    all.map(|former| Subject::node(&node.name).has(MachineFault::FormerNode { former }))
}

/// The files with saved hosts in the data directory of `node`. A former node that has joined again reports a file about
/// which another node has a note. The problem stays with the note, whose alarm has begun first.
pub(super) fn saved_hosts(nodes: &[NodeStatus], node: &NodeStatus) -> Option<Finding> {
    let mut all = Vec::new();
    for (note, former) in notes(node) {
        let joined_again = nodes.iter().find(|member| member.name == former);
        all.push(SavedHosts::Noted {
            note: note.to_owned(),
            former: former.to_owned(),
            files: joined_again.map(own_files).unwrap_or_default(),
        });
    }
    let is_noted = nodes
        .iter()
        .flat_map(notes)
        .any(|(_, former)| former == node.name);
    let mut files = own_files(node);
    files.retain(|file| node.saved_changes.iter().all(|saved| saved.file != *file));
    if !is_noted && !files.is_empty() {
        all.push(SavedHosts::Own(files));
    }
    all.extend(saved_changes(nodes, node));
    (!all.is_empty()).then(|| Subject::node(&node.name).has(MachineFault::HostsSaved(all)))
}

/// The files of `node` that one command can merge.
fn saved_changes(nodes: &[NodeStatus], node: &NodeStatus) -> impl Iterator<Item = SavedHosts> {
    let other = match nodes {
        [own, other] | [other, own] if own.id == node.id => Some(&other.name),
        _ => None,
    };
    node.saved_changes.iter().map(move |saved| {
        SavedHosts::Changes(Box::new(SavedChanges {
            machine: diagnosis::wire::machine(node),
            other: other.cloned(),
            file: saved.file.clone(),
            base: saved.base.clone(),
            changes: saved.changes,
            unsaved: saved.unsaved.clone(),
        }))
    })
}

/// The path of each note of a node, with the name of the former node.
fn notes(node: &NodeStatus) -> impl Iterator<Item = (&str, &str)> {
    let files = node.saved_hosts.iter();
    files.filter_map(|file| Some((&**file, file.rsplit_once(SAVED_ON)?.1)))
}

fn own_files(node: &NodeStatus) -> Vec<String> {
    let files = node.saved_hosts.iter();
    files
        .filter(|file| !file.contains(SAVED_ON))
        .cloned()
        .collect()
}
