//! The third vote of two nodes in the status: who holds it, and whether either node could continue alone.

use super::leader::{EFFECT, takes_part};
use ::third_vote::State;
use cluster::third_vote::VoteReport;
use hosts::Timestamp;
use proto::cluster::{NodeStatus, ThirdVote, VoteFolderStatus};
use proto::convert::{timestamp_from_wire, timestamp_to_wire};

/// Converts what this node knows about the third vote.
pub(super) fn to_wire(report: VoteReport) -> VoteFolderStatus {
    let VoteReport {
        folder,
        seen,
        problem,
    } = report;
    let path = folder.map(|folder| folder.display().to_string());
    let mut wire = VoteFolderStatus {
        path: path.unwrap_or_default(),
        problem: problem.unwrap_or_default(),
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
pub(super) fn combined(nodes: &[NodeStatus], voters: &[u64]) -> ThirdVote {
    let voting = nodes.iter().filter(|node| voters.contains(&node.id));
    let voting = voting.filter(|node| takes_part(node));
    let reasons: Vec<String> = voting.clone().filter_map(why_not_alone).collect();
    let reports = voting.filter_map(|node| node.vote_folder.as_ref());
    let newest = reports
        .filter(|report| report.seen_at.is_some())
        .max_by_key(|report| (report.number, report.seen_at.map(|at| at.seconds)));
    ThirdVote {
        held_by: newest.map_or(0, |report| report.held_by),
        since: newest.and_then(|report| report.since),
        seen_at: newest.and_then(|report| report.seen_at),
        changes_alone: 0,
        first_alone: 0,
        problem: reasons.join("; "),
    }
}

/// Why the node could not continue alone.
fn why_not_alone(node: &NodeStatus) -> Option<String> {
    let name = &node.name;
    match &node.vote_folder {
        None => Some(format!("{name} runs a version without a third vote")),
        Some(folder) if folder.path.is_empty() => {
            Some(format!("{name} has no folder for the third vote"))
        }
        Some(folder) if !folder.problem.is_empty() => Some(format!(
            "{name} cannot use the third vote ({})",
            folder.problem
        )),
        Some(_) => None,
    }
}

/// What needs attention although changes succeed: one node continues alone, or a node could not.
pub(super) fn problem(
    third_vote: &ThirdVote,
    nodes: &[NodeStatus],
    voters: &[u64],
) -> Option<String> {
    let ThirdVote {
        changes_alone,
        first_alone,
        problem,
        ..
    } = third_vote;
    match holder(third_vote, nodes) {
        Some((holder, since)) if is_alone(nodes, voters) => {
            let changes = match changes_alone {
                0 => String::new(),
                1 => format!(": 1 change, revision {first_alone}, is on {holder} only"),
                many => {
                    format!(
                        ": {many} changes, from revision {first_alone} on, are on {holder} only"
                    )
                }
            };
            let problem = match problem.as_str() {
                "" => String::new(),
                problem => format!("; if it restarts now, changes stop: {problem}"),
            };
            Some(format!(
                "{holder} continues with the third vote since {since}{changes}{problem}"
            ))
        }
        _ if problem.is_empty() => None,
        _ => Some(format!("if a node fails now, changes stop: {problem}")),
    }
}

/// A remark for the moment between the return of a node and that of the file.
pub(super) fn remark(
    third_vote: &ThirdVote,
    nodes: &[NodeStatus],
    voters: &[u64],
) -> Option<String> {
    let (holder, _) = holder(third_vote, nodes)?;
    let ends_soon = third_vote.problem.is_empty() && !is_alone(nodes, voters);
    ends_soon.then(|| format!("{holder} has the third vote until the other node has all changes"))
}

/// Why one of the two nodes accepts no changes. `down` are the names of those that take no part.
pub(super) fn why_stopped(third_vote: &ThirdVote, nodes: &[NodeStatus], down: &str) -> String {
    let mut silent = nodes.iter().filter(|node| !takes_part(node));
    if silent.any(|node| node.id == third_vote.held_by)
        && let Some((holder, since)) = holder(third_vote, nodes)
    {
        return format!(
            "{holder} has the third vote since {since} and may have newer hosts: connect this node to {holder}, or start \
             {holder}; hosts cannot be changed here, and the last hosts files stay in use"
        );
    }
    let silent = match down {
        "" => String::new(),
        down => format!("no answer from {down}"),
    };
    match third_vote.problem.as_str() {
        "" if silent.is_empty() => "an election is under way".to_owned(),
        "" => format!("an election is under way ({silent})"),
        problem if silent.is_empty() => format!("{problem}: {EFFECT}"),
        problem => format!("{silent}, and {problem}: {EFFECT}"),
    }
}

/// The name of the node that holds the file, and since when.
fn holder<'a>(third_vote: &ThirdVote, nodes: &'a [NodeStatus]) -> Option<(&'a str, Timestamp)> {
    let holder = nodes.iter().find(|node| node.id == third_vote.held_by)?;
    let since = timestamp_from_wire("since", third_vote.since).ok()?;
    Some((holder.name.as_str(), since))
}

/// Whether a voting node takes no part.
fn is_alone(nodes: &[NodeStatus], voters: &[u64]) -> bool {
    let mut voting = nodes.iter().filter(|node| voters.contains(&node.id));
    voting.any(|node| !takes_part(node))
}

#[cfg(test)]
mod tests {
    use super::*;
    use ::third_vote::{Pair, VoteFile, VoteFileId};

    const VOTERS: [u64; 3] = [1, 2, 1 << 52];
    const SINCE: &str = "2026-11-20T18:00:00.000Z";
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
        let third_vote = combined(&nodes, &VOTERS);
        assert_eq!((third_vote.held_by, third_vote.since), (0, None));
        assert_eq!(third_vote.seen_at, report(4, None, "").seen_at);
        assert_eq!(third_vote.problem, "");
        assert_eq!(problem(&third_vote, &nodes, &VOTERS), None);
        assert_eq!(remark(&third_vote, &nodes, &VOTERS), None);
    }

    #[test]
    fn a_node_that_continues_alone_is_named_with_its_changes() {
        let nodes = pair(Some(report(3, Some(1), "")), None);
        let third_vote = combined(&nodes, &VOTERS);
        for (changes_alone, words) in [
            (0, ""),
            (1, ": 1 change, revision 431, is on attic only"),
            (12, ": 12 changes, from revision 431 on, are on attic only"),
        ] {
            let third_vote = ThirdVote {
                changes_alone,
                first_alone: 431,
                ..third_vote.clone()
            };
            let expected = format!("attic continues with the third vote since {SINCE}{words}");
            assert_eq!(problem(&third_vote, &nodes, &VOTERS), Some(expected));
        }
        let back = pair(Some(report(3, Some(1), "")), Some(report(2, None, "")));
        assert_eq!(problem(&third_vote, &back, &VOTERS), None);
        let remark = remark(&third_vote, &back, &VOTERS);
        let expected = "attic has the third vote until the other node has all changes";
        assert_eq!(remark.as_deref(), Some(expected));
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
                "cellar cannot use the third vote (it is read-only)",
            ),
            (
                node(2, "cellar", Some(without_folder)),
                "cellar has no folder for the third vote",
            ),
            (old, "cellar runs a version without a third vote"),
        ] {
            let nodes = [node(1, "attic", fine()), cellar];
            let third_vote = combined(&nodes, &VOTERS);
            let expected = format!("if a node fails now, changes stop: {why}");
            assert_eq!(problem(&third_vote, &nodes, &VOTERS), Some(expected));
        }
    }

    #[test]
    fn a_node_without_a_majority_says_what_helps() {
        let stopped = |report| {
            let nodes = pair(None, Some(report));
            why_stopped(&combined(&nodes, &VOTERS), &nodes, "attic")
        };
        let held = stopped(report(3, Some(1), ""));
        let expected = format!(
            "attic has the third vote since {SINCE} and may have newer hosts: connect this node to attic"
        );
        assert!(held.starts_with(&expected), "{held}");
        assert_eq!(
            stopped(report(2, None, "it is not mounted")),
            format!(
                "no answer from attic, and cellar cannot use the third vote (it is not mounted): {EFFECT}"
            )
        );
        assert_eq!(
            stopped(report(2, None, "")),
            "an election is under way (no answer from attic)"
        );
    }
}
