//! The problems that put the replicated data at risk.

use super::{AlarmKind, Cause, Problem, Remedy, Reporter};
use crate::peer_monitor::diverging;
use proto::cluster::NodeStatus;

/// A reboot would delete the data of a node that is not set up to join again.
pub(super) fn in_memory(status: &NodeStatus) -> Option<Problem<'_>> {
    let node = status.loses_data.then_some(&*status.name)?;
    let fact = format!("{node} keeps its data in memory, and cannot start after a reboot");
    let remedy =
        Remedy::by_hand("move the data to a disk (docs/operating.md, Data on another disk)");
    let problem = Cause::DataInMemory.degrades(fact, remedy).advised(": ");
    let ends = format!("{node} no longer keeps its data in memory, or was removed.");
    Some(problem.announces((AlarmKind::DataInMemory, node, Reporter::Node), ends))
}

/// Files that the next start of a node needs are gone. Its data is then only in its memory.
pub(super) fn lost_files(status: &NodeStatus) -> Option<Problem<'_>> {
    let (node, cause) = (&*status.name, &status.start_problem);
    let fact = (!cause.is_empty()).then(|| format!("{node}: {cause}"))?;
    let problem = Cause::FilesLost.degrades(fact, Remedy::by_hand("put its files back"));
    let alarm = (AlarmKind::DataInMemory, node, Reporter::Node);
    let ends = format!("{node} has the files for its next start again.");
    Some(problem.divided("; ").announces(alarm, ends).about("files"))
}

/// Nodes have different states at one log index or revision.
pub(super) fn different_states(nodes: &[NodeStatus]) -> Option<Problem<'_>> {
    let (first, others) = nodes.split_first()?;
    let differences = Some(diverging(first, others).join("; ")).filter(|it| !it.is_empty())?;
    let remedy = Remedy::by_hand(
        "find the node with the older copy, and let it join again (docs/operating.md)",
    );
    Some(
        Cause::StatesDiffer
            .degrades(differences.clone(), remedy)
            .raises(
                (AlarmKind::StatesDiffer, "", Reporter::Leader),
                format!("Nodes have different data: {differences}."),
                "All nodes have the same data again.".to_owned(),
            ),
    )
}

/// The nodes that a recovery or a restore of `node` has left behind, and that still run.
pub(super) fn former_nodes(node: &NodeStatus) -> impl Iterator<Item = Problem<'_>> {
    node.former_nodes.iter().map(|former| {
        let fact = format!(
            "the former node {former} still runs, and may accept changes that this cluster lacks"
        );
        let remedy = Remedy::by_hand("stop its service (docs/recovery.md, Former nodes)");
        let problem = Cause::FormerNode.degrades(fact, remedy).advised(": ");
        let alarm = (AlarmKind::FormerNode, &*node.name, Reporter::Node);
        let ends = format!("The former node {former} no longer answers.");
        problem.announces(alarm, ends).capitalized().about(former)
    })
}
