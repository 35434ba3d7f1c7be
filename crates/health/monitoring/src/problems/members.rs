//! The problems of the leader and the members: who answers, who follows, and who votes.

use super::Survey;
use super::leader::is_blocked;
use super::machine::has_own_fault;
use super::pair::{absence, absent_of, is_catching_up};
use cluster::layout::{Seat, wanted_voters};
use cluster::members::is_suspended;
use diagnosis::version::is_too_old;
use findings::faults::members::{Link, MemberFault, ThirdVote, VoteBlocker};
use findings::faults::pair::Absence;
use findings::{Finding, Subject};
use hosts::Actor;
use proto::cluster::{NodeStatus, Role};
use std::net::IpAddr;

pub(super) fn too_old(node: &NodeStatus) -> Option<Finding> {
    if !is_too_old(&node.version) {
        return None;
    }
    let version = node.version.clone();
    Some(Subject::node(&node.name).has(MemberFault::TooOld { version }))
}

pub(super) fn no_majority(survey: &Survey) -> Option<Finding> {
    let stop = survey.leader().err()?;
    let nodes = &survey.nodes;
    if is_catching_up(nodes) {
        return None;
    }
    if let Some((node, new)) = nodes
        .iter()
        .find_map(|node| Some((node, new_address(node)?)))
    {
        return Some(Subject::cluster().has(MemberFault::MoveStopsChanges {
            new: new.to_string(),
            machine: diagnosis::wire::machine(node),
        }));
    }
    let blocked = nodes
        .iter()
        .filter(|leader| is_blocked(leader, &survey.voters));
    let stalled = blocked.flat_map(|leader| stalled(nodes, leader));
    let uncalled = nodes.iter().filter_map(|node| uncalled(nodes, node));
    if let Some((node, link)) = stalled
        .chain(uncalled)
        .chain(cut_from_leader(survey))
        .next()
    {
        let node = node.name.clone();
        return Some(Subject::cluster().has(MemberFault::LinkStopsChanges { node, link }));
    }
    let third_vote = match &survey.third_vote {
        None => ThirdVote::Absent,
        Some(vote) if vote.problem.is_empty() && ![0, survey.own].contains(&vote.held_by) => {
            ThirdVote::HeldElsewhere
        }
        Some(_) => ThirdVote::Other,
    };
    let with_full_disk = nodes
        .iter()
        .filter(|node| !node.reachable && survey.last_low_space.contains_key(&node.id));
    Some(
        Subject::cluster().has(MemberFault::NoMajority {
            with_full_disk: with_full_disk.map(|node| node.name.clone()).collect(),
            stop,
            seen_by: survey.own_name().to_owned(),
            silent: survey
                .silent_names()
                .into_iter()
                .map(str::to_owned)
                .collect(),
            third_vote,
            may_have_moved: nodes
                .iter()
                .any(|node| !node.reachable && may_have_moved(survey, node)),
        }),
    )
}

/// This node, if it has the status of the leader only through another one.
fn cut_from_leader(survey: &Survey) -> Option<(&NodeStatus, Link)> {
    let own = survey.nodes.iter().find(|node| node.id == survey.own)?;
    let mut leaders = survey
        .nodes
        .iter()
        .filter(|node| node.role() == Role::Leader);
    let leader = leaders
        .find(|leader| own.cut_from.contains(&leader.id))?
        .name
        .clone();
    Some((own, Link::Cut { leader }))
}

pub(super) fn silent(survey: &Survey, node: &NodeStatus) -> Option<Finding> {
    if node.reachable {
        return None;
    }
    let makes_backups = survey.backup.schedule_by.parse::<Actor>();
    Some(Subject::node(&node.name).has(MemberFault::Silent {
        since: survey.silent_since.get(&node.id).copied(),
        can_be_replaced: survey.leader().is_ok(),
        makes_backups: makes_backups.is_ok_and(|by| by.root_of() == Some(&node.name)),
        may_have_moved: may_have_moved(survey, node),
        low_space: survey.last_low_space.get(&node.id).cloned(),
    }))
}

/// Whether the silent `node` may only have a new address: its messages still arrive, or another machine has got a new one, as
/// all do after a reset of the router.
fn may_have_moved(survey: &Survey, node: &NodeStatus) -> bool {
    let mut machines = survey
        .nodes
        .iter()
        .filter_map(|node| node.services.as_ref());
    survey.heard.contains(&node.id)
        || machines.any(|machine| machine.has_moved || !machine.new_address.is_empty())
}

pub(super) fn lost_address(node: &NodeStatus) -> Option<Finding> {
    let new = new_address(node)?;
    Some(Subject::node(&node.name).has(MemberFault::AddressLost {
        new: new.to_string(),
        machine: diagnosis::wire::machine(node),
    }))
}

fn new_address(node: &NodeStatus) -> Option<IpAddr> {
    node.services.as_ref()?.new_address.parse().ok()
}

/// This node forwards changes to another node than the leader, or to none. A node that the leader does not reach is
/// [`cut_off`] instead.
pub(super) fn not_following(survey: &Survey) -> Option<Finding> {
    let leader = survey.leader().ok()?;
    if survey.followed == Some(leader.id) || leader.unreached.contains(&survey.own) {
        return None;
    }
    let leader = leader.name.clone();
    Some(Subject::node(survey.own_name()).has(MemberFault::NotFollowing { leader }))
}

/// The nodes that answer this node, but not `leader`.
pub(super) fn cut_off(survey: &Survey, leader: &NodeStatus) -> impl Iterator<Item = Finding> {
    let is_cut_off = |node: &&NodeStatus| node.reachable && leader.unreached.contains(&node.id);
    survey.nodes.iter().filter(is_cut_off).map(|node| {
        let leader = leader.name.clone();
        Subject::node(&node.name).has(MemberFault::CutOff { leader })
    })
}

/// The links on which heartbeats pass, and other messages do not.
pub(super) fn partial_links(nodes: &[NodeStatus]) -> impl Iterator<Item = Finding> {
    let stalled = nodes.iter().flat_map(|leader| stalled(nodes, leader));
    let uncalled = nodes.iter().filter_map(|node| uncalled(nodes, node));
    stalled
        .chain(uncalled)
        .map(|(node, link)| Subject::node(&node.name).has(MemberFault::Link(link)))
}

/// The nodes that take no entries from `leader`. One that reports a fault of its own, such as its disk, has that problem.
fn stalled<'a>(
    nodes: &'a [NodeStatus],
    leader: &'a NodeStatus,
) -> impl Iterator<Item = (&'a NodeStatus, Link)> {
    let is_stalled = |node: &&NodeStatus| {
        leader.stalled.contains(&node.id) && node.reachable && !has_own_fault(node)
    };
    nodes.iter().filter(is_stalled).map(|node| {
        let leader = leader.name.clone();
        (node, Link::Stalled { leader })
    })
}

fn uncalled<'a>(nodes: &[NodeStatus], node: &'a NodeStatus) -> Option<(&'a NodeStatus, Link)> {
    let leader = nodes.iter().find(|it| it.id == node.uncalled_leader)?;
    let (leader, address) = (leader.name.clone(), leader.address.clone());
    Some((node, Link::Uncalled { leader, address }))
}

pub(super) fn slow_links(survey: &Survey) -> Option<Finding> {
    let leader = survey.leader().ok().filter(|it| it.slow_majority_ms > 0)?;
    Some(Subject::cluster().has(MemberFault::SlowLinks {
        leader: leader.name.clone(),
        round_trip_ms: leader.slow_majority_ms,
    }))
}

/// The learners that will get a vote. One in reserve, or with its data in memory, is no problem. A node that has just
/// joined does not know the voters, and names no learner.
pub(super) fn learners(survey: &Survey) -> Vec<Finding> {
    let Survey { nodes, voters, .. } = survey;
    let seats = Vec::from_iter(
        nodes
            .iter()
            .map(|node| Seat::of(node, voters.contains(&node.id))),
    );
    let wanted = wanted_voters(&seats, survey.leader().map_or(0, |leader| leader.id));
    let due = nodes.iter().filter(|node| {
        node.role() == Role::Learner && wanted.contains(&node.id) && !voters.contains(&node.id)
    });
    due.map(|node| Subject::node(&node.name).has(MemberFault::Learner(vote_blocker(survey, node))))
        .collect()
}

/// Why the leader does not promote `learner`, however long that one keeps up.
fn vote_blocker(survey: &Survey, learner: &NodeStatus) -> Option<VoteBlocker> {
    let leader = survey.leader().ok()?;
    let mut absent = absent_of(&survey.nodes, leader);
    let vote = survey.third_vote.as_ref();
    if vote.is_some_and(|vote| vote.held_by == leader.id) {
        let is_other =
            |node: &&NodeStatus| node.id != leader.id && survey.voters.contains(&node.id);
        absent = survey.nodes.iter().find(is_other);
    }
    if let Some(absent) = absent
        && absence(absent, leader) != Absence::Ending
    {
        return Some(VoteBlocker::Absent(absent.name.clone()));
    }
    if has_own_fault(learner) || is_suspended(learner) {
        return Some(VoteBlocker::OwnFault);
    }
    misses_entries(learner, leader).then(|| VoteBlocker::LinkFrom(leader.name.clone()))
}

/// Whether the entries of `leader` do not reach `node`.
fn misses_entries(node: &NodeStatus, leader: &NodeStatus) -> bool {
    leader.unreached.contains(&node.id) || leader.stalled.contains(&node.id)
}
