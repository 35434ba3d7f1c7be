//! The problems of two nodes with a third vote.

use super::Survey;
use super::leader::takes_part;
use crate::cluster_status::third_vote::why_not_alone;
use findings::faults::members::Stop;
use findings::faults::third_vote::VoteFault;
use findings::{Finding, Subject};
use hosts::Timestamp;
use proto::cluster::{NodeStatus, ThirdVote};
use proto::convert::timestamp_from_wire;

/// What needs attention although changes succeed: one node continues alone, or a node could not.
pub(super) fn findings(survey: &Survey) -> Vec<Finding> {
    let Some(vote) = &survey.third_vote else {
        return missing(survey).into_iter().collect();
    };
    let mut nodes = survey.nodes.iter();
    let is_one_away = nodes.any(|node| survey.voters.contains(&node.id) && !takes_part(node));
    let holder = holder(vote, &survey.nodes);
    let mut all = Vec::new();
    match holder {
        Some((node, since)) if is_one_away => all.push(Subject::node(node).has(VoteFault::Alone {
            since,
            changes: vote.changes_alone,
            first_revision: vote.first_alone,
            silent: survey.silent_names().first().map(|name| (*name).to_owned()),
        })),
        Some((node, _)) if vote.problem.is_empty() => {
            all.push(Subject::node(node).has(VoteFault::Held));
        }
        _ => {}
    }
    if !vote.problem.is_empty() {
        all.push(Subject::cluster().has(VoteFault::Unusable {
            why: vote.problem.clone(),
            is_one_away,
            is_held: holder.is_some(),
        }));
        return all;
    }
    // After 10 s, such a node reports the folder as unusable.
    let waiting = survey
        .nodes
        .iter()
        .filter(|node| node.vote_folder.iter().any(|it| it.is_waiting));
    all.extend(waiting.map(|node| Subject::node(&node.name).has(VoteFault::Waiting)));
    all
}

/// Two voting nodes have no third vote, although one of them was given a folder for it.
fn missing(survey: &Survey) -> Option<Finding> {
    let nodes = survey.nodes.iter();
    let mut voting = nodes.filter(|node| survey.voters.contains(&node.id) && takes_part(node));
    let folders = Vec::from_iter(
        voting
            .clone()
            .filter_map(|node| Some(&node.vote_folder.as_ref()?.path)),
    );
    let named = folders.iter().find(|path| !path.is_empty())?;
    if survey.voters.len() != 2 {
        return None;
    }
    let refusal = || {
        let folder = survey.leader().ok()?.vote_folder.as_ref()?;
        Some(folder.not_created.clone()).filter(|why| !why.is_empty())
    };
    let fault = match voting.find_map(why_not_alone).or_else(refusal) {
        Some(why) => VoteFault::NotCreated {
            why,
            folder_of_one: folders
                .iter()
                .any(|path| path.is_empty())
                .then(|| (*named).clone()),
        },
        None => VoteFault::Untested,
    };
    Some(Subject::cluster().has(fault))
}

/// Why one of the two nodes accepts no changes. `down` are the names of those that take no part.
pub(super) fn why_stopped(vote: &ThirdVote, nodes: &[NodeStatus], down: Vec<String>) -> Stop {
    // A node that cannot use the folder knows only an earlier name of the file.
    if !vote.problem.is_empty() {
        let why = vote.problem.clone();
        return Stop::VoteUnusable { why, down };
    }
    let is_holder_down = nodes
        .iter()
        .any(|node| node.id == vote.held_by && !takes_part(node));
    match holder(vote, nodes) {
        Some((holder, since)) if is_holder_down => Stop::VoteHeld {
            holder: holder.to_owned(),
            since,
        },
        _ => Stop::VoteElection { down },
    }
}

/// The name of the node that holds the file, and since when.
fn holder<'a>(third_vote: &ThirdVote, nodes: &'a [NodeStatus]) -> Option<(&'a str, Timestamp)> {
    let holder = nodes.iter().find(|node| node.id == third_vote.held_by)?;
    let since = timestamp_from_wire("since", third_vote.since).ok()?;
    Some((holder.name.as_str(), since))
}

#[cfg(test)]
mod tests {
    use super::super::tests::{folder, hold, node, pair, silence, status, survey};
    use super::*;
    use findings::faults::members::{EFFECT, WAY_OUT};

    const SINCE: &str = "2026-11-20 18:00 UTC";

    #[test]
    fn a_node_that_continues_alone_is_named_with_its_changes() {
        for (changes, problem, words) in [
            (1, "", ": 1 change, revision 431, is on n1 only"),
            (12, "", ": 12 changes, from revision 431 on, are on n1 only"),
            (
                0,
                "it is off",
                "; if it restarts now, changes stop: n1 cannot use the tiebreaker (it is off)",
            ),
        ] {
            let mut survey = survey(|s| {
                pair(s);
                hold(s, 1);
                silence(s, 2);
                folder(s, 1).problem = problem.into();
            });
            let third_vote = survey.third_vote.as_mut().unwrap();
            (third_vote.changes_alone, third_vote.first_alone) = (changes, 431);
            let expected = format!(
                "n2 cannot be reached; n1 continues with the tiebreaker since {SINCE}{words}"
            );
            assert_eq!(status(&survey), ("degraded", expected));
        }
    }

    /// The reason that n1 gives without n2. `has_seen_held`: n2 had the file when n1 last read its name.
    fn stopped(has_seen_held: bool, problem: &str) -> String {
        let survey = survey(|s| {
            pair(s);
            if has_seen_held {
                hold(s, 2);
                node(s, 1).vote_folder = Some(folder(s, 2).clone());
            }
            folder(s, 1).problem = problem.into();
            silence(s, 2);
            s.confirmed.clear();
        });
        survey.leader().unwrap_err().to_string()
    }

    #[test]
    fn a_node_without_a_majority_says_what_helps() {
        let held = stopped(true, "");
        let expected = format!(
            "n2 has held the tiebreaker since {SINCE} and may have newer hosts: connect this node to n2"
        );
        assert!(held.starts_with(&expected), "{held}");
        assert_eq!(
            stopped(false, "it is not mounted"),
            format!(
                "no answer from n2, and n1 cannot use the tiebreaker (it is not mounted): {EFFECT}; {WAY_OUT}"
            )
        );
        assert_eq!(
            stopped(false, ""),
            "an election is under way (no answer from n2)"
        );
    }

    #[test]
    fn a_node_that_cannot_use_the_folder_does_not_blame_the_last_holder() {
        assert_eq!(stopped(true, "it is gone"), stopped(false, "it is gone"));
    }

    #[test]
    fn only_two_nodes_with_a_folder_miss_a_third_vote() {
        let without_file = |change: fn(&mut Survey)| {
            status(&survey(|s| {
                pair(s);
                s.voters.pop();
                change(s);
            }))
        };
        let (verdict, testing) = without_file(|_| {});
        assert_eq!(verdict, "degraded");
        assert!(
            testing.ends_with("have not tested its folder yet"),
            "{testing}"
        );
        let (_, omitted) = without_file(|s| folder(s, 2).path.clear());
        assert!(
            omitted.contains(": n2 has no tiebreaker folder; "),
            "{omitted}"
        );
        let unwanted =
            without_file(|s| (folder(s, 1).path, folder(s, 2).path) = Default::default());
        assert_eq!(unwanted, ("healthy", "both nodes answer".to_owned()));
        assert_eq!(without_file(|s| s.voters.truncate(1)).0, "healthy");
    }
}
