//! Remembers the nodes that had a role when a fault was requested for it.
//!
//! A fault often ends the role of its node: after `kill leader`, another node leads. `restart leader` must then start
//! the killed node again.

use std::collections::BTreeSet;

use super::active::Fault;
use super::flags::Flag;
use crate::dev::node_selector::NodeAction;

/// Active faults that were requested for a role, the latest request last. It has at most one entry for each role and
/// node.
#[derive(Debug, Default)]
pub(crate) struct RoleFaults(Vec<RoleFault>);

#[derive(Debug)]
struct RoleFault {
    /// `leader` or `follower`.
    role: String,
    /// The index of the node that had the role.
    node: usize,
    faults: BTreeSet<Fault>,
}

impl RoleFaults {
    /// Adds faults that were requested for a role, which `node` had.
    pub(crate) fn add(&mut self, role: &str, node: usize, mut faults: BTreeSet<Fault>) {
        if faults.is_empty() {
            return;
        }
        let mut known = self.0.iter();
        if let Some(index) = known.position(|of| of.role == role && of.node == node) {
            faults.append(&mut self.0.remove(index).faults);
        }
        self.0.push(RoleFault {
            role: role.to_owned(),
            node,
            faults,
        });
    }

    /// Removes faults that are over.
    pub(crate) fn update(&mut self, active: &BTreeSet<Fault>) {
        for of in &mut self.0 {
            of.faults.retain(|fault| active.contains(fault));
        }
        self.0.retain(|of| !of.faults.is_empty());
    }

    /// The node that `verb` means by this role: that of the latest fault which `verb` undoes. `None` if there is no such
    /// fault.
    pub(crate) fn node(&self, role: &str, verb: NodeAction) -> Option<usize> {
        let mut latest = self.0.iter().rev();
        let undone = |of: &&RoleFault| of.faults.iter().any(|fault| undoes(verb, *fault));
        latest
            .find(|of| of.role == role && undone(of))
            .map(|of| of.node)
    }
}

/// Whether the action ends the fault, or starts a node again that exited because of it.
fn undoes(verb: NodeAction, fault: Fault) -> bool {
    match verb {
        NodeAction::Heal => true,
        NodeAction::Resume => matches!(fault, Fault::Pause(_)),
        NodeAction::Restart => matches!(
            fault,
            Fault::Kill(_) | Fault::Pause(_) | Fault::Flag(Flag::DiskFull, _)
        ),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dev::links::Link;

    /// Faults of the role `leader`.
    fn of_leader<const N: usize>(faults: [(usize, Fault); N]) -> RoleFaults {
        let mut found = RoleFaults::default();
        for (node, fault) in faults {
            found.add("leader", node, BTreeSet::from([fault]));
        }
        found
    }

    #[test]
    fn a_role_is_the_node_of_the_fault_that_the_command_undoes() {
        let cut = Fault::Partition(Link { from: 2, to: 0 });
        let found = of_leader([(0, Fault::Kill(0)), (1, Fault::Pause(1)), (2, cut)]);
        for (verb, node) in [
            (NodeAction::Restart, Some(1)),
            (NodeAction::Resume, Some(1)),
            (NodeAction::Heal, Some(2)),
            (NodeAction::Kill, None),
        ] {
            assert_eq!(found.node("leader", verb), node, "{verb:?}");
            assert_eq!(found.node("follower", verb), None, "{verb:?}");
        }
    }

    #[test]
    fn the_latest_fault_counts_until_it_is_over() {
        let mut found = of_leader([(0, Fault::Kill(0)), (1, Fault::Kill(1))]);
        assert_eq!(found.node("leader", NodeAction::Restart), Some(1));
        found.update(&BTreeSet::from([Fault::Kill(0), Fault::Pause(1)]));
        assert_eq!(found.node("leader", NodeAction::Restart), Some(0));
        found.update(&BTreeSet::new());
        assert_eq!(found.node("leader", NodeAction::Restart), None);
    }

    #[test]
    fn a_repeated_fault_is_the_latest() {
        let delay = Fault::Delay(Link { from: 0, to: 1 });
        let found = of_leader([(0, delay), (1, Fault::Pause(1)), (0, Fault::Kill(0))]);
        assert_eq!(found.0.len(), 2);
        assert_eq!(found.0[1].faults, BTreeSet::from([delay, Fault::Kill(0)]));
        assert_eq!(found.node("leader", NodeAction::Heal), Some(0));
    }
}
