//! Nodes that get all changes and do not vote.

use cluster::members::is_due;
use proto::cluster::{NodeStatus, Role};

/// Returns a remark for each learner that answers, with the reason why it does not vote. `voters` is the number of nodes
/// that vote; 0 if this node does not know them, because it has just joined.
pub(super) fn remarks(nodes: &[NodeStatus], voters: usize) -> Vec<String> {
    if voters == 0 {
        return Vec::new();
    }
    let learners = nodes.iter().filter(|node| node.role() == Role::Learner);
    let (free, prevented): (Vec<_>, Vec<_>) =
        learners.partition(|node| node.vote_obstacle.is_empty());
    let reason = match is_due(voters, free.len()) {
        true => "it gets a vote after it has kept up for some seconds",
        false => "it is in reserve until a voter is removed or another node is added",
    };
    let free = free.iter().map(|node| (node, reason));
    let prevented = prevented.iter().map(|node| (node, &*node.vote_obstacle));
    let all = free.chain(prevented);
    all.map(|(node, why)| format!("{} does not vote: {why}", node.name))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_learner_is_named_with_the_reason() {
        let node = |name: &str, role: Role, reason: &str| NodeStatus {
            name: name.into(),
            role: role.into(),
            vote_obstacle: reason.into(),
            ..Default::default()
        };
        let nodes = [
            node("attic", Role::Leader, ""),
            node("cellar", Role::Learner, ""),
            node("shed", Role::Learner, "its data is in memory"),
        ];
        for (voters, why) in [
            (2, "it gets a vote after it has kept up for some seconds"),
            (
                3,
                "it is in reserve until a voter is removed or another node is added",
            ),
        ] {
            assert_eq!(
                remarks(&nodes, voters),
                [
                    format!("cellar does not vote: {why}"),
                    "shed does not vote: its data is in memory".to_owned()
                ]
            );
        }
        assert_eq!(remarks(&nodes[..1], 1), [""; 0]);
        assert_eq!(remarks(&nodes, 0), [""; 0], "a new node has no log yet");
    }
}
