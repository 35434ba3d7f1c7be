//! The remedy "wait" is true only while the timer of its problem runs. Otherwise the problem takes the remedy of its blocker.

use findings::{Code, Description, Remedy, SubjectKind};
use proto::cluster::Router;

/// Lets each waiting problem follow from the first problem that keeps it from ending.
pub(super) fn follow_blockers(problems: &mut [Description], routers: &[Router]) {
    for index in 0..problems.len() {
        let Some(waiting) = problems.get(index).filter(|one| one.remedy == Remedy::Wait) else {
            continue;
        };
        let Some(blocker) = problems
            .iter()
            .find(|other| other.remedy != Remedy::Wait && blocks(other, waiting, routers))
        else {
            continue;
        };
        // The remedy for a node's own fault does not name the node.
        let is_own_fault = matches!(blocker.code, Code::DiskStalled | Code::Suspended);
        let remedy = if is_own_fault && blocker.subject != waiting.subject {
            Remedy::ByHand(format!("on {}, {}", blocker.subject.name, blocker.remedy))
        } else {
            blocker.remedy.clone()
        };
        let cause = blocker.key().map(|(kind, name)| (kind, name.to_owned()));

        if let Some(waiting) = problems.get_mut(index) {
            waiting.remedy = remedy;
            // The alarm of a cause would stand for that of the waiting problem.
            if waiting.alarm.is_none() {
                waiting.cause = cause;
            }
        }
    }
}

/// The other waiting problems have a timer that always runs, or find their blockers in their own conditions.
fn blocks(other: &Description, waiting: &Description, routers: &[Router]) -> bool {
    match waiting.code {
        // These need the quorum, and one node that follows the leader.
        Code::NotFollowing | Code::FileAhead | Code::ListEditsWaiting | Code::FollowWaiting => {
            other.code == Code::NoMajority
                || (stops_node(other.code) && other.subject.name == node_of(waiting, routers))
        }
        // These need both nodes.
        Code::ThirdVoteHeld | Code::ThirdVoteMissing => stops_node(other.code),
        // An election needs flushed votes.
        Code::NoMajority => other.code == Code::DiskStalled,
        Code::WorkHeld => {
            other.code == Code::ClocksDiffer
                || (other.code == Code::ClockWrong && other.subject == waiting.subject)
        }
        _ => false,
    }
}

/// Whether a node with this problem gets no changes from the leader, or cannot send any.
const fn stops_node(code: Code) -> bool {
    matches!(
        code,
        Code::AddressLost
            | Code::CutOff
            | Code::Stalled
            | Code::LeaderUncalled
            | Code::Suspended
            | Code::DiskStalled
            | Code::NodeFault
    )
}

/// The node that has `problem`, or that looks after its router.
fn node_of<'a>(problem: &'a Description, routers: &'a [Router]) -> &'a str {
    let subject = &problem.subject;
    if subject.kind != SubjectKind::Router {
        return &subject.name;
    }
    let router = routers.iter().find(|router| router.name == subject.name);
    router.map_or("", |router| &router.node)
}
