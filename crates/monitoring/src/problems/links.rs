//! The problems of links on which heartbeats pass, and other messages do not.

use super::{AlarmKind, Cause, Problem, Remedy, Reporter, files};
use proto::cluster::NodeStatus;

/// The nodes that take no entries from `leader`. One that reports a fault of its own, such as its disk, has that problem.
pub(super) fn stalled<'a>(nodes: &'a [NodeStatus], leader: &NodeStatus) -> Vec<Problem<'a>> {
    let stalled = nodes.iter().filter(|it| leader.stalled.contains(&it.id));
    let problem = |NodeStatus { name: node, .. }: &'a NodeStatus| {
        let leader = &leader.name;
        let fact =
            format!("{node} takes no entries from leader {leader}, although heartbeats pass");
        let remedy = format!(
            "check whether the link from {leader} to {node} loses large packets, and give both machines an MTU that it carries"
        );
        let alarm = (AlarmKind::FileLate, &**node, Reporter::Leader);
        let problem = Cause::Stalled.degrades(fact, Remedy::ByHand(remedy));
        (problem.advised(": ")).announces(alarm, files::is_complete(node))
    };
    let stalled = stalled.filter(|it| it.reachable && it.problem.is_empty());
    stalled.map(problem).collect()
}

/// A node hears its leader, but cannot call it. That node raises the alarm: it sees no majority.
pub(super) fn uncalled<'a>(nodes: &[NodeStatus], node: &NodeStatus) -> Option<Problem<'a>> {
    let leader = nodes.iter().find(|it| it.id == node.uncalled_leader)?;
    let (node, leader, address) = (&node.name, &leader.name, &leader.address);
    let fact = format!("{node} hears leader {leader}, but cannot call it at {address}");
    let remedy = format!(
        "permit that port in the firewall of {leader}, or run `router-hosts config set address ADDRESS` there if its \
         address has changed"
    );
    let problem = Cause::LeaderUncalled.degrades(fact, Remedy::ByHand(remedy));
    Some(problem.advised(": "))
}
