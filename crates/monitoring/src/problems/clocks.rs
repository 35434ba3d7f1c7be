//! The problems of clocks, and of the work that depends on them.

use super::{AlarmKind, Cause, Problem, Reporter, Survey, certificates};
use cluster::clock_skew::TOLERANCE_MS;
use proto::cluster::NodeStatus;

/// The clock of a node is far from the clocks of the others.
pub(super) fn wrong(status: &NodeStatus) -> Option<Problem<'_>> {
    let node = &*status.name;
    let cause = Some(&status.clock_problem).filter(|it| !it.is_empty())?;
    let problem = Cause::ClockWrong.degrades(format!("{node}: {cause}"));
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
    let problem = Cause::ClocksDiffer.remarks(format!(
        "the clocks of {own} and {other} differ by {seconds} s: correct the wrong one"
    ));
    let alarm = (AlarmKind::ClockWrong, "", Reporter::Leader);
    let ends = "The clocks of the nodes agree again.".to_owned();
    Some(problem.announces(alarm, ends).capitalized())
}

/// No clock was set since its machine started. Only a remark: changes succeed, and a site without Internet may have no
/// source of time.
pub(super) fn unset(survey: &Survey) -> Option<Problem<'_>> {
    let (node, shown) = (survey.has_no_clock.then(|| survey.own_name())?, survey.now);
    let sentence = format!("no clock is set ({node} shows {shown}), so changes get wrong times");
    Some(Cause::NoClock.remarks(sentence))
}

/// A clock that was wrong has left the stamp of the last change ahead of all clocks. Only a remark: nothing repairs the
/// stamp, and new expiry times are right.
pub(super) fn stamp_ahead(survey: &Survey) -> Option<Problem<'_>> {
    Some(Cause::StampAhead.remarks(format!(
        "the last change is {} ahead of the clocks: creation times of hosts are wrong until {:.10}, and \
         earlier ends may be late: check `token list` and `host list`",
        certificates::rounded(survey.stamp_ahead()?),
        survey.last_stamp.to_string()
    )))
}

/// Expiries or a scheduled snapshot wait until the leader's clock is settled.
pub(super) fn held_work(node: &NodeStatus) -> Option<Problem<'_>> {
    (!node.held_work.is_empty()).then(|| Cause::WorkHeld.remarks(node.held_work.clone()))
}
