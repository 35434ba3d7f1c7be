//! The problems of the leader and the members: who answers, who follows, and who votes.

use super::leader::{ELECTION, WAY_OUT, is_blocked};
use super::{AlarmKind, Cause, Effect, Problem, Remedy, Reporter, Survey, links};
use ::third_vote::is_third_vote;
use cluster::members::is_due;
use hosts::Actor;
use proto::cluster::{NodeStatus, Role};

pub(super) fn no_majority(survey: &Survey) -> Option<Problem<'_>> {
    let reason = survey.leader().err()?;
    let alarm = (AlarmKind::NoQuorum, "", Reporter::Everyone);
    let ends = "A leader has a majority of the nodes again, and hosts can be changed.".to_owned();
    // The leader runs, so neither an election nor a recovery helps.
    let (nodes, each) = (&survey.nodes, || survey.nodes.iter());
    let blocked = each().filter(|it| is_blocked(it, &survey.voters));
    let link = blocked.flat_map(|it| links::stalled(nodes, it)).next();
    if let Some(link) = link.or_else(|| each().find_map(|it| links::uncalled(nodes, it))) {
        let fact = link
            .fact
            .map(|it| format!("hosts cannot be changed here: {it}"));
        let problem = Cause::NoMajority.problem(Effect::Stops, fact, link.remedy);
        return Some(problem.advised(": ").announces(alarm, ends).capitalized());
    }
    let (own, silent) = (survey.own_name(), survey.silent_names());
    let cause = reason.trim_end_matches(WAY_OUT).trim_end_matches("; ");
    let start = format!(
        "; start the nodes that do not answer ({}), or repair the network between them",
        silent.join(", ")
    );
    // The other one of two nodes may have the third vote and accept changes, which a recovery would discard.
    let next = match (silent.is_empty(), &survey.third_vote) {
        (true, _) => "; see `router-hosts cluster status`".to_owned(),
        (false, Some(vote))
            if vote.problem.is_empty() && ![0, survey.own].contains(&vote.held_by) =>
        {
            String::new()
        }
        (false, Some(_)) => start,
        (false, None) => format!("{start}; {WAY_OUT}"),
    };
    let begins = format!("{own} sees no leader with a majority of the nodes: {cause}{next}.");
    let remedy = match next.strip_prefix("; ").filter(|_| !silent.is_empty()) {
        Some(next) => Remedy::by_hand(next),
        None if cause == ELECTION => Remedy::Wait,
        None => Remedy::by_hand(
            "start the other nodes, repair the network between them, or look at their logs",
        ),
    };
    let advice = reason.strip_prefix(cause).unwrap_or_default().to_owned();
    Some(
        Cause::NoMajority
            .problem(Effect::Stops, Some(cause.to_owned()), remedy)
            .adding(advice)
            .raises(alarm, begins, ends),
    )
}

/// A node does not answer. The peer monitor needs some seconds to know since when.
pub(super) fn silent<'a>(survey: &Survey, status: &'a NodeStatus) -> Option<Problem<'a>> {
    let node = (!status.reachable).then_some(&*status.name)?;
    let sentence = match survey.silent_since.get(&status.id) {
        Some(since) => format!("{node} has been unreachable since {since}"),
        None => format!("{node} cannot be reached"),
    };
    let remedy = format!(
        "check its power and its network, and whether router-hosts runs there{}",
        replacement(survey, node)
    );
    Some(
        Cause::NodeSilent
            .degrades(sentence, Remedy::by_hand(&remedy))
            .raises(
                (AlarmKind::NodeSilent, node, Reporter::Leader),
                format!("{node} does not answer: {remedy}."),
                format!("{node} answers again, or was removed from the cluster."),
            ),
    )
}

/// The advice for a machine that is lost. None without a majority: an invitation is a change.
fn replacement(survey: &Survey, node: &str) -> String {
    let command = Remedy::anywhere(&["invite", "--replaces", node]);
    let by = survey.backup.schedule_by.parse::<Actor>().ok();
    let backup = match by.as_ref().and_then(Actor::root_of) == Some(node) {
        true => ", and the new one can take over the daily backup",
        false => "",
    };
    let advice = |_| format!("; if the machine is lost, {command}{backup}");
    survey.leader().map(advice).unwrap_or_default()
}

/// This node forwards changes to another node than the leader, or to none. A node that the leader does not reach is
/// [`cut_off`] instead.
pub(super) fn not_following(survey: &Survey) -> Option<Problem<'_>> {
    let leader = survey.leader().ok()?;
    let is_astray = survey.followed != Some(leader.id) && !leader.unreached.contains(&survey.own);
    let (node, leader) = (is_astray.then(|| survey.own_name())?, &leader.name);
    Some(Cause::NotFollowing.degrades(
        format!("{node} does not follow leader {leader} yet"),
        Remedy::Wait,
    ))
}

/// The nodes that answer this node, but not `leader`.
pub(super) fn cut_off<'a>(
    survey: &'a Survey,
    leader: &'a NodeStatus,
) -> impl Iterator<Item = Problem<'a>> {
    let is_cut_off = |node: &&NodeStatus| node.reachable && leader.unreached.contains(&node.id);
    survey.nodes.iter().filter(is_cut_off).map(|node| {
        let (node, leader) = (&node.name, &leader.name);
        let sentence = format!("{node} receives no changes: leader {leader} cannot reach it");
        Cause::CutOff.degrades(
            sentence,
            Remedy::ByHand(format!(
                "repair the network, or the firewall, between {leader} and {node}"
            )),
        )
    })
}

/// The round trip from the leader to a majority is too long for the leader's lease.
pub(super) fn slow_links(survey: &Survey) -> Option<Problem<'_>> {
    let leader = survey.leader().ok().filter(|it| it.slow_majority_ms > 0)?;
    let (leader, round_trip_ms) = (&leader.name, leader.slow_majority_ms);
    let fact = format!(
        "changes may fail: the round trip from leader {leader} to a majority takes {round_trip_ms} ms"
    );
    let remedy =
        Remedy::by_hand("repair the network, or raise `election_timeout` in `[raft]` on all nodes");
    let problem = Cause::SlowLinks.degrades(fact, remedy).advised("; ");
    let alarm = (AlarmKind::SlowLinks, "", Reporter::Leader);
    let ends = "The links of the leader are fast enough again.".to_owned();
    Some(problem.announces(alarm, ends).capitalized())
}

/// The learners that will get a vote. One in reserve, or with its data in memory, is no problem. A node that has just
/// joined does not know the voters, and names no learner.
pub(super) fn learners(Survey { nodes, voters, .. }: &Survey) -> Vec<Problem<'_>> {
    let voting = voters.iter().filter(|id| !is_third_vote(**id)).count();
    let is_free =
        |node: &&NodeStatus| node.role() == Role::Learner && node.vote_obstacle.is_empty();
    let free = nodes.iter().filter(is_free);
    let is_due = voting > 0 && is_due(voting, free.clone().count());
    let facts = free.filter(|_| is_due).map(|NodeStatus { name, .. }| {
        format!("{name} does not vote: it gets a vote after it has kept up for some seconds")
    });
    facts
        .map(|fact| Cause::Learner.remarks(fact, Remedy::Wait))
        .collect()
}
