//! The third vote of two nodes in the status: who holds it, and whether either node could continue alone.

use crate::problems::takes_part;
use ::third_vote::{State, is_third_vote};
use cluster::third_vote::VoteReport;
use hosts::Timestamp;
use proto::cluster::{NodeStatus, ThirdVote, VoteFolderStatus};
use proto::convert::timestamp_to_wire;

/// Converts what this node knows about the third vote.
pub(super) fn to_wire(report: VoteReport) -> VoteFolderStatus {
    let VoteReport {
        folder,
        seen,
        problem,
        is_waiting,
        not_created,
    } = report;
    let path = folder.map(|folder| folder.display().to_string());
    let mut wire = VoteFolderStatus {
        path: path.unwrap_or_default(),
        problem: problem.unwrap_or_default(),
        is_waiting,
        not_created: not_created.unwrap_or_default(),
        ..VoteFolderStatus::default()
    };
    if let Some((file, at)) = seen {
        wire.seen_at = Some(timestamp_to_wire(at));
        wire.number = file.number;
        if let State::Held { by, since } = file.state {
            wire.held_by = by;
            let since = Timestamp::from_millis(since.saturating_mul(1000));
            wire.since = Some(timestamp_to_wire(since));
        }
    }
    wire
}

/// Combines the reports of the voting nodes. Each reads the name of the file at other times: the newest name counts.
/// `None` if no third vote is among the `voters`.
pub(crate) fn combined(nodes: &[NodeStatus], voters: &[u64]) -> Option<ThirdVote> {
    voters.iter().find(|id| is_third_vote(**id))?;
    let voting = nodes.iter().filter(|node| voters.contains(&node.id));
    let voting = voting.filter(|node| takes_part(node));
    let reasons: Vec<String> = voting.clone().filter_map(why_not_alone).collect();
    let reports = voting.filter_map(|node| node.vote_folder.as_ref());
    let newest = reports
        .filter(|report| report.seen_at.is_some())
        .max_by_key(|report| (report.number, report.seen_at.map(|at| at.seconds)));
    Some(ThirdVote {
        held_by: newest.map_or(0, |report| report.held_by),
        since: newest.and_then(|report| report.since),
        seen_at: newest.and_then(|report| report.seen_at),
        changes_alone: 0,
        first_alone: 0,
        problem: reasons.join("; "),
    })
}

/// Whether the change at `index` and `time` was made after the holder took the file. `since` has only whole seconds, so
/// within that second the end of the log at the taking decides.
pub(super) fn is_during_hold(
    index: u64,
    time: Timestamp,
    since: Timestamp,
    asked_at: Option<u64>,
) -> bool {
    time >= since && (Some(index) > asked_at || time.as_millis() - since.as_millis() >= 1000)
}

/// Why the node could not continue alone.
pub(crate) fn why_not_alone(node: &NodeStatus) -> Option<String> {
    let name = &node.name;
    match &node.vote_folder {
        None => Some(format!("{name} runs a version without a tiebreaker")),
        Some(folder) if folder.path.is_empty() => Some(format!("{name} has no tiebreaker folder")),
        Some(folder) if !folder.problem.is_empty() => Some(format!(
            "{name} cannot use the tiebreaker ({})",
            folder.problem
        )),
        Some(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use ::third_vote::{Pair, VoteFile, VoteFileId};

    const VOTERS: [u64; 3] = [1, 2, 1 << 52];
    const SINCE_SECONDS: u64 = 1_795_197_600;

    fn report(number: u64, holder: Option<u64>, problem: &str) -> VoteFolderStatus {
        let file = VoteFile {
            file_id: VoteFileId::new(7),
            pair: Pair::new(1, 2),
            number,
            state: holder.map_or(State::Free, |by| State::Held {
                by,
                since: SINCE_SECONDS,
            }),
        };
        to_wire(VoteReport {
            folder: Some("/mnt/nas/home".into()),
            seen: Some((file, Timestamp::from_millis(SINCE_SECONDS * 1000 + number))),
            problem: (!problem.is_empty()).then(|| problem.to_owned()),
            ..VoteReport::default()
        })
    }

    /// A node that answers if it has a report.
    fn node(id: u64, name: &str, report: Option<VoteFolderStatus>) -> NodeStatus {
        NodeStatus {
            id,
            name: name.into(),
            reachable: report.is_some(),
            vote_folder: report,
            ..NodeStatus::default()
        }
    }

    fn pair(attic: Option<VoteFolderStatus>, cellar: Option<VoteFolderStatus>) -> [NodeStatus; 2] {
        [node(1, "attic", attic), node(2, "cellar", cellar)]
    }

    #[test]
    fn the_highest_number_is_the_newest_report() {
        let nodes = pair(Some(report(4, None, "")), Some(report(3, Some(1), "")));
        let third_vote = combined(&nodes, &VOTERS).unwrap();
        assert_eq!((third_vote.held_by, third_vote.since), (0, None));
        assert_eq!(third_vote.seen_at, report(4, None, "").seen_at);
        assert_eq!(third_vote.problem, "");
        assert_eq!(combined(&nodes, &[1, 2]), None);
    }

    #[test]
    fn a_node_that_could_not_continue_alone_is_named() {
        let fine = || Some(report(2, None, ""));
        let mut without_folder = report(2, None, "");
        without_folder.path.clear();
        let old = NodeStatus {
            vote_folder: None,
            ..node(2, "cellar", fine())
        };
        for (cellar, why) in [
            (
                node(2, "cellar", Some(report(2, None, "it is read-only"))),
                "cellar cannot use the tiebreaker (it is read-only)",
            ),
            (
                node(2, "cellar", Some(without_folder)),
                "cellar has no tiebreaker folder",
            ),
            (old, "cellar runs a version without a tiebreaker"),
        ] {
            let nodes = [node(1, "attic", fine()), cellar];
            let third_vote = combined(&nodes, &VOTERS).unwrap();
            assert_eq!(third_vote.problem, why);
        }
    }

    #[test]
    fn a_change_in_the_second_before_the_hold_is_on_both_nodes() {
        let is_alone = |index, millis| {
            let [time, since] = [millis, 5000].map(Timestamp::from_millis);
            is_during_hold(index, time, since, Some(17))
        };
        assert!(!is_alone(16, 4900) && !is_alone(17, 5100) && is_alone(19, 5900));
        // The holder has taken the file again after a restart.
        assert!(is_alone(17, 6000));
    }
}
