//! The problems of a pair in which one node continues alone, or could (ADR 88).

use super::{Survey, takes_part};
use findings::faults::members::Stop;
use findings::faults::pair::{Absence, Alone};
use findings::{Finding, Subject};
use proto::cluster::NodeStatus;
use proto::convert::timestamp_from_wire;

pub(super) fn alone(nodes: &[NodeStatus], node: &NodeStatus) -> Option<Finding> {
    let mark = node.continues_alone.as_ref()?;
    let absent = absent_of(nodes, node)?;
    Some(Subject::node(&node.name).has(Alone {
        absent: absent.name.clone(),
        since: timestamp_from_wire("since", mark.since).ok(),
        changes: mark.changes,
        absence: absence(absent, node),
    }))
}

/// Whether an absent node is back. Its return needs an election; if that fails, the other node continues alone again.
pub(super) fn is_catching_up(nodes: &[NodeStatus]) -> bool {
    nodes.iter().any(|node| {
        let absent = absent_of(nodes, node);
        takes_part(node) && absent.is_some_and(|absent| absence(absent, node) == Absence::Ending)
    })
}

/// Why the one voter that takes part accepts no changes; `None` unless it can continue alone.
pub(super) fn why_stopped(nodes: &[NodeStatus]) -> Option<Stop> {
    let present = nodes
        .iter()
        .find(|node| takes_part(node) && node.other_of_pair != 0)?;
    let absent = nodes.iter().find(|node| node.id == present.other_of_pair)?;
    let absent = absent.name.clone();
    if present.continues_alone.is_some() {
        return Some(Stop::VoteElection { down: vec![absent] });
    }
    Some(Stop::OneOfPair { absent })
}

/// The name of the absent node, if changes wait for it or for a confirmation.
pub(super) fn awaited(survey: &Survey) -> Option<String> {
    match survey.leader() {
        Err(Stop::OneOfPair { absent }) => Some(absent),
        _ => None,
    }
}

/// The member without which `node` continues.
pub(super) fn absent_of<'a>(nodes: &'a [NodeStatus], node: &NodeStatus) -> Option<&'a NodeStatus> {
    nodes.iter().find(|other| stands_in_for(node, other.id))
}

/// Whether `node` has the vote of member `id`, although that member stores nothing.
pub(crate) fn stands_in_for(node: &NodeStatus, id: u64) -> bool {
    node.continues_alone
        .as_ref()
        .is_some_and(|mark| mark.absent == id)
}

/// What keeps `absent` from getting the changes of `present`.
pub(super) fn absence(absent: &NodeStatus, present: &NodeStatus) -> Absence {
    if !takes_part(absent) || !absent.problem.is_empty() {
        return Absence::Down;
    }
    // Of two marked nodes, each must call the other one to learn which gives way.
    let lacks_answer = stands_in_for(absent, present.id) && absent.unreached.contains(&present.id);
    if lacks_answer || present.unreached.contains(&absent.id) {
        return Absence::CutOff;
    }
    Absence::Ending
}
