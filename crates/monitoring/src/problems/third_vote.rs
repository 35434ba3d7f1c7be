//! The problems of two nodes with a third vote.

use super::leader::{EFFECT, ELECTION, WAY_OUT, takes_part};
use super::{AlarmKind, Cause, Problem, Remedy, Reporter, Survey};
use crate::cluster_status::third_vote::why_not_alone;
use hosts::Timestamp;
use proto::cluster::{NodeStatus, ThirdVote};
use proto::convert::timestamp_from_wire;

/// What needs attention although changes succeed: one node continues alone, or a node could not.
pub(super) fn problems(survey: &Survey) -> Vec<Problem<'_>> {
    let Some(third_vote) = &survey.third_vote else {
        return missing(survey).into_iter().collect();
    };
    let mut nodes = survey.nodes.iter();
    let is_one_away = nodes.any(|node| survey.voters.contains(&node.id) && !takes_part(node));
    let holder = holder(third_vote, &survey.nodes);
    let cause = third_vote.problem.as_str();
    let mut problems = Vec::new();
    match holder {
        Some((node, since)) if is_one_away => {
            let other = survey.silent_names().first().copied();
            problems.push(alone(node, since, third_vote).following(AlarmKind::NodeSilent, other));
        }
        Some((node, _)) if cause.is_empty() => problems.push(Cause::ThirdVoteHeld.degrades(format!(
            "{node} has the third vote until the other node has all changes: if {node} fails now, changes stop"
        ), Remedy::Wait)),
        _ => {}
    }
    if !cause.is_empty() {
        let is_alone = is_one_away && holder.is_some();
        problems.push(unusable(cause, is_alone, is_one_away));
        return problems;
    }
    let is_waiting = |node: &&NodeStatus| {
        node.vote_folder
            .as_ref()
            .is_some_and(|folder| folder.is_waiting)
    };
    let waiting = survey.nodes.iter().filter(is_waiting);
    // A disk that was asleep is no fault. After 10 s, the node reports the folder as unusable.
    problems.extend(waiting.map(|NodeStatus { name: node, .. }| {
        Cause::ThirdVoteWaiting.remarks(
            format!("the folder of the third vote has not answered {node} yet: ask again in 10 s"),
            Remedy::Wait,
        )
    }));
    problems
}

/// One of two nodes continues alone. This is no alarm, because the silence of the other node is one.
fn alone<'a>(node: &str, since: Timestamp, third_vote: &ThirdVote) -> Problem<'a> {
    let first = third_vote.first_alone;
    let changes = match third_vote.changes_alone {
        0 => String::new(),
        1 => format!(": 1 change, revision {first}, is on {node} only"),
        changes => format!(": {changes} changes, from revision {first} on, are on {node} only"),
    };
    let sentence = format!("{node} continues with the third vote since {since}{changes}");
    Cause::NodeAlone.degrades(
        sentence,
        Remedy::by_hand("start the other node, or replace it"),
    )
}

/// One of two nodes could not take the third vote. A node that `is_alone` could not take it again after a restart.
fn unusable<'a>(cause: &str, is_alone: bool, is_one_away: bool) -> Problem<'a> {
    let event = match is_alone {
        true => "it restarts",
        false => "a node fails",
    };
    let sentence = format!("if {event} now, changes stop: {cause}");
    // The command needs both nodes.
    let remedy = match is_one_away {
        true => Remedy::by_hand("repair the folder, and start the other node"),
        false => Remedy::anywhere(VOTE_ADD).noting("repair the folder first"),
    };
    Cause::ThirdVoteUnusable.degrades(sentence, remedy).raises(
        ALARM,
        format!("If {event} now, changes stop: {cause}; repair the folder, then run `router-hosts cluster vote add`."),
        WORKS.to_owned(),
    )
}

/// The problem of two voting nodes without a third vote, if either was given a folder for one.
fn missing(survey: &Survey) -> Option<Problem<'_>> {
    let nodes = survey.nodes.iter();
    let voting = nodes.filter(|node| survey.voters.contains(&node.id) && takes_part(node));
    let mut folders = voting.clone().filter_map(|node| node.vote_folder.as_ref());
    if survey.voters.len() != 2 || folders.all(|folder| folder.path.is_empty()) {
        return None;
    }
    let refusal = || {
        let folder = survey.leader().ok()?.vote_folder.as_ref()?;
        Some(folder.not_created.clone()).filter(|why| !why.is_empty())
    };
    let fact = |cause: &str| {
        format!("the third vote was not created, so changes need both nodes: {cause}")
    };
    let problem = match voting.clone().find_map(why_not_alone).or_else(refusal) {
        Some(cause) => {
            // The command gives the folder of one node to a node that has none.
            let paths = voting.filter_map(|node| Some(&*node.vote_folder.as_ref()?.path));
            let (lacking, named): (Vec<_>, Vec<_>) = paths.partition(|path| path.is_empty());
            let remedy = match lacking.is_empty() {
                true => Remedy::anywhere(VOTE_ADD).noting("correct that first"),
                false => Remedy::anywhere(&[VOTE_ADD, &named].concat())
                    .noting("it needs that folder on both machines: mount it where it is missing"),
            };
            Cause::ThirdVoteMissing
                .degrades(fact(&cause), remedy)
                .advised("; correct that, then ")
        }
        None => Cause::ThirdVoteMissing.degrades(
            fact("the nodes have not tested its folder yet"),
            Remedy::Wait,
        ),
    };
    Some(problem.announces(ALARM, WORKS.to_owned()).capitalized())
}

const VOTE_ADD: &[&str] = &["cluster", "vote", "add"];

const ALARM: (AlarmKind, &str, Reporter) = (AlarmKind::ThirdVote, "", Reporter::Leader);

const WORKS: &str = "The third vote works, or is no longer wanted.";

/// Why one of the two nodes accepts no changes. `down` are the names of those that take no part.
pub(super) fn why_stopped(third_vote: &ThirdVote, nodes: &[NodeStatus], down: &str) -> String {
    let mut silent = nodes.iter().filter(|node| !takes_part(node));
    // A node that cannot use the folder knows only an earlier name of the file.
    if third_vote.problem.is_empty()
        && silent.any(|node| node.id == third_vote.held_by)
        && let Some((holder, since)) = holder(third_vote, nodes)
    {
        return format!(
            "{holder} has the third vote since {since} and may have newer hosts: connect this node to {holder}, or start \
             {holder}; hosts cannot be changed here, and the last hosts files stay in use; {WAY_OUT}"
        );
    }
    let silent = match down {
        "" => String::new(),
        down => format!("no answer from {down}"),
    };
    match third_vote.problem.as_str() {
        "" if silent.is_empty() => ELECTION.to_owned(),
        "" => format!("an election is under way ({silent})"),
        problem if silent.is_empty() => format!("{problem}: {EFFECT}"),
        problem => format!("{silent}, and {problem}: {EFFECT}; {WAY_OUT}"),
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

    const SINCE: &str = "2026-11-20T18:00:00.000Z";

    #[test]
    fn a_node_that_continues_alone_is_named_with_its_changes() {
        for (changes, problem, words) in [
            (1, "", ": 1 change, revision 431, is on n1 only"),
            (12, "", ": 12 changes, from revision 431 on, are on n1 only"),
            (
                0,
                "it is off",
                "; if it restarts now, changes stop: n1 cannot use the third vote (it is off)",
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
                "n2 cannot be reached; n1 continues with the third vote since {SINCE}{words}"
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
        survey.leader().unwrap_err()
    }

    #[test]
    fn a_node_without_a_majority_says_what_helps() {
        let held = stopped(true, "");
        let expected = format!(
            "n2 has the third vote since {SINCE} and may have newer hosts: connect this node to n2"
        );
        assert!(held.starts_with(&expected), "{held}");
        assert_eq!(
            stopped(false, "it is not mounted"),
            format!(
                "no answer from n2, and n1 cannot use the third vote (it is not mounted): {EFFECT}; {WAY_OUT}"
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
            omitted.contains(": n2 has no folder for the third vote; "),
            "{omitted}"
        );
        let unwanted =
            without_file(|s| (folder(s, 1).path, folder(s, 2).path) = Default::default());
        assert_eq!(unwanted, ("healthy", "both nodes answer".to_owned()));
        assert_eq!(without_file(|s| s.voters.truncate(1)).0, "healthy");
    }
}
