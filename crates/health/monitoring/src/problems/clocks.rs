//! The problems of clocks that no node reports about itself, and of the work that depends on them.

use super::Survey;
use cluster::clock_skew::TOLERANCE_MS;
use findings::faults::machine::MachineFault;
use findings::{Finding, Subject};
use proto::cluster::NodeStatus;

/// The first clock that is far from this node's clock, unless a node knows that its own is the wrong one.
pub(super) fn different(survey: &Survey) -> Option<Finding> {
    if survey
        .nodes
        .iter()
        .any(|node| !node.clock_problem.is_empty())
    {
        return None;
    }
    let (other, ms) = survey.nodes.iter().find_map(|other| {
        let ms = survey.clock_ahead_ms.get(&other.id)?.unsigned_abs();
        (ms > TOLERANCE_MS.unsigned_abs()).then_some((other, ms))
    })?;
    Some(Subject::cluster().has(MachineFault::ClocksDiffer {
        nodes: [survey.own_name().to_owned(), other.name.clone()],
        seconds: ms / 1000,
    }))
}

pub(super) fn unset(survey: &Survey) -> Option<Finding> {
    if !survey.has_no_clock {
        return None;
    }
    let (node, shown) = (survey.own_name().to_owned(), survey.now);
    Some(Subject::cluster().has(MachineFault::NoClock { node, shown }))
}

pub(super) fn held_work(node: &NodeStatus) -> Option<Finding> {
    if node.held_work.is_empty() {
        return None;
    }
    let sentence = node.held_work.clone();
    Some(Subject::node(&node.name).has(MachineFault::WorkHeld { sentence }))
}
