//! The problems of clocks, and of the work that depends on them.

use super::{AlarmKind, Cause, Problem, Remedy, Reporter, Survey};
use cluster::clock_skew::TOLERANCE_MS;
use proto::cluster::NodeStatus;

/// The clock of a node is far from the clocks of the others.
pub(super) fn wrong(status: &NodeStatus) -> Option<Problem<'_>> {
    let node = &*status.name;
    let cause = Some(&status.clock_problem).filter(|it| !it.is_empty())?;
    let problem = Cause::ClockWrong.degrades(
        format!("{node}: {cause}"),
        Remedy::by_hand(format!("set the clock of {node}")),
    );
    let ends = format!("The clock of {node} is right again.");
    Some(problem.announces((AlarmKind::ClockWrong, node, Reporter::Node), ends))
}

/// The first clock that is far from this node's clock, unless a node knows that its own is the wrong one. Only a remark:
/// changes succeed, but may get wrong times.
pub(super) fn different(survey: &Survey) -> Option<Problem<'_>> {
    if survey.nodes.iter().any(|node| wrong(node).is_some()) {
        return None;
    }
    let (other, seconds) = survey.nodes.iter().find_map(|other| {
        let ms = survey.clock_ahead_ms.get(&other.id)?.unsigned_abs();
        (ms > TOLERANCE_MS.unsigned_abs()).then_some((&other.name, ms / 1000))
    })?;
    let own = survey.own_name();
    let problem = Cause::ClocksDiffer
        .remarks(
            format!("the clocks of {own} and {other} differ by {seconds} s"),
            Remedy::by_hand("correct the wrong one"),
        )
        .advised(": ");
    let alarm = (AlarmKind::ClockWrong, "", Reporter::Leader);
    let ends = "The clocks of the nodes agree again.".to_owned();
    Some(problem.announces(alarm, ends).capitalized())
}

/// No clock was set since its machine started. Only a remark: changes succeed, and a site without Internet may have no
/// source of time.
pub(super) fn unset(survey: &Survey) -> Option<Problem<'_>> {
    let (node, shown) = (survey.has_no_clock.then(|| survey.own_name())?, survey.now);
    let sentence = format!("no clock is set ({node} shows {shown}), so changes get wrong times");
    Some(Cause::NoClock.remarks(sentence, Remedy::by_hand("set the clock of a node")))
}

/// Expiries or a scheduled snapshot wait until the leader's clock is settled.
pub(super) fn held_work(node: &NodeStatus) -> Option<Problem<'_>> {
    (!node.held_work.is_empty())
        .then(|| Cause::WorkHeld.remarks(node.held_work.clone(), Remedy::Wait))
}
