//! Leaves out polls while nothing happens.
//!
//! Each poll costs a call to every other node. While all nodes have the same state and no problem, the next polls can
//! only find what this node notices without them: a new change, a jump of its clock, a failed call or a slower link.

use proto::cluster::NodeStatus;

/// The result of the last poll, as far as it allows to leave out the next ones.
#[derive(Debug, Default)]
pub(super) struct IdlePolls {
    /// The log index that every node had applied and published at the last poll; `None` if there was a difference or a
    /// problem.
    settled_at: Option<u64>,
    left_out: usize,
}

/// How many polls in a row are left out, so that the nodes are compared every 8 seconds at least.
const LEFT_OUT_MAX: usize = 3;

impl IdlePolls {
    /// Whether the next poll can be left out. `applied` is this node's log index; `steady` is false if it has noticed
    /// anything else.
    pub(super) fn leaves_out(&mut self, applied: u64, steady: bool) -> bool {
        let is_idle = steady && self.settled_at == Some(applied) && self.left_out < LEFT_OUT_MAX;
        self.left_out = if is_idle { self.left_out + 1 } else { 0 };
        is_idle
    }

    /// Records a poll of `members` nodes, this one included, that the nodes in `others` answered.
    pub(super) fn note(&mut self, own: &NodeStatus, others: &[NodeStatus], members: usize) {
        let is_settled = |node: &NodeStatus| {
            let file = node.published.as_ref();
            node.applied == own.applied
                && node.digest == own.digest
                && node.problem.is_empty()
                && node.vote_folder.iter().all(|it| it.problem.is_empty())
                && file.is_some_and(|file| file.error.is_empty() && file.revision >= own.revision)
        };
        let all = others.len() + 1 == members && is_settled(own) && others.iter().all(is_settled);
        self.settled_at = all.then_some(own.applied);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proto::cluster::Published;

    fn node(applied: u64, published: u64) -> NodeStatus {
        NodeStatus {
            applied,
            revision: applied,
            published: Some(Published {
                revision: published,
                ..Default::default()
            }),
            ..Default::default()
        }
    }

    /// The polls that are left out after one with these results.
    fn left_out(others: &[NodeStatus], applied: u64, steady: bool) -> usize {
        let mut polls = IdlePolls::default();
        polls.note(&node(5, 5), others, 3);
        (0..100)
            .take_while(|_| polls.leaves_out(applied, steady))
            .count()
    }

    #[test]
    fn polls_are_left_out_only_while_all_nodes_have_one_state() {
        let same = [node(5, 5), node(5, 5)];
        assert_eq!(left_out(&same, 5, true), LEFT_OUT_MAX);
        assert_eq!(left_out(&same, 6, true), 0, "a new change");
        assert_eq!(left_out(&same, 5, false), 0, "the clock jumped");
        assert_eq!(left_out(&same[..1], 5, true), 0, "a node is silent");
        assert_eq!(left_out(&[node(5, 5), node(4, 4)], 5, true), 0);
        assert_eq!(left_out(&[node(5, 5), node(5, 4)], 5, true), 0, "a file");
        let off = NodeStatus {
            problem: "its clock is 600 s ahead".into(),
            ..node(5, 5)
        };
        assert_eq!(left_out(&[node(5, 5), off], 5, true), 0);
        let mut no_folder = node(5, 5);
        no_folder.vote_folder.get_or_insert_default().problem = "it is gone".into();
        assert_eq!(left_out(&[node(5, 5), no_folder], 5, true), 0);
    }

    #[test]
    fn after_some_polls_the_nodes_are_compared_again() {
        let mut polls = IdlePolls::default();
        polls.note(&node(5, 5), &[], 1);
        let left_out = (0..8).filter(|_| polls.leaves_out(5, true)).count();
        assert_eq!(left_out, 6, "two of eight are made");
    }
}
