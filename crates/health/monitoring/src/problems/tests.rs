//! The table of all problems: each row has a state of a cluster, with the verdict, the explanation and the alarms.

mod blockers;
mod causes;
mod clients;
mod codes;
mod files;
mod following;
mod links;
mod machines;
mod members;
mod one_verdict;
mod pairs;
mod reference;
mod remedies;
mod routers;
mod services;

pub(crate) use super::failover::tests::{outages, recovering, recovering_address};
use super::*;
use crate::cluster_status::third_vote::combined;
use diagnosis::wire::{set_difference, set_node_faults, set_obstacle};
use findings::faults::members::EFFECT;
use findings::faults::resolver::Difference;
use findings::faults::settings::{BackupEnd, BackupFailure};
use findings::{Code, Description, NodeFault, Obstacle, Remedy, all_answer};
use hosts::Timestamp;
use hosts::failover::Mode;
use proto::cluster::virtual_address::State;
use proto::cluster::{
    Hook, NodeMemory, NodeStatus, Published, ResolverCheck, Role, Verdict, VirtualAddress,
    VoteFolderStatus, hook, resolver_check,
};
use proto::convert::timestamp_to_wire;
use std::collections::BTreeSet;

struct Row {
    code: Code,
    /// Turns a healthy cluster of n1, n2 and n3, in which n1 leads and answers, into one with the problem.
    cause: fn(&mut Survey),
    verdict: &'static str,
    explanation: &'static str,
    /// Kind, node and reporter of each alarm.
    alarms: &'static [&'static str],
}

/// All rows.
fn rows() -> impl Iterator<Item = &'static Row> {
    let all = [
        members::ROWS,
        links::ROWS,
        files::ROWS,
        following::ROWS,
        machines::ROWS,
        pairs::ROWS,
        services::ROWS,
        routers::ROWS,
        clients::ROWS,
    ];
    all.into_iter().flatten()
}

#[test]
fn each_problem_has_its_verdict_its_sentence_and_its_alarm() {
    for row in rows() {
        let survey = survey(row.cause);
        let problems = survey.problems();
        let is_variant = |one: &Description| one.code == row.code;
        assert!(
            problems.iter().any(is_variant),
            "{:?}: {problems:?}",
            row.code
        );
        let expected = (row.verdict, row.explanation.to_owned());
        assert_eq!(status(&survey), expected, "{:?}", row.code);
        assert_eq!(alarms(&survey), row.alarms, "{:?}", row.code);

        let listed = listed(&problems, ClusterId::from_u128(7));
        let degrades = listed.iter().any(|one| one.degrades);
        assert_eq!(degrades, row.verdict != "healthy", "{:?}", row.code);
        let first = (!degrades).then(|| all_answer(survey.nodes.len()));
        let texts = listed.into_iter().map(|one| one.text);
        let sentences: Vec<_> = first.into_iter().chain(texts).collect();
        assert_eq!(sentences.join("; "), row.explanation);
    }
}

#[test]
fn no_alarm_ends_on_a_node_that_has_just_started_and_each_ends_with_its_node() {
    let cluster = ClusterId::from_u128(7);
    for row in rows() {
        for open in ends::tests::open(&survey(row.cause)) {
            let started = survey(|s| s.starting = vec![1]);
            assert_eq!(started.end(cluster, &open), None, "{open:?}");
            let only_node =
                survey(|s| (s.nodes, s.voters) = (vec![answering(1, Role::Leader)], vec![1]));
            assert!(only_node.end(cluster, &open).is_some(), "{open:?}");
        }
    }
}

#[test]
fn an_alarm_names_the_holder_of_the_third_vote() {
    let texts = |survey: Survey| {
        let alarms = survey.problems().into_iter().filter_map(|one| one.alarm);
        Vec::from_iter(alarms.map(|it| it.begins))
    };
    for problem in ["", "it is gone"] {
        let cut_off = &texts(survey(|s| {
            pair(s);
            hold(s, 2);
            node(s, 1).vote_folder = Some(folder(s, 2).clone());
            folder(s, 1).problem = problem.into();
            silence(s, 2);
            s.confirmed.clear();
        }))[0];
        let cause = if problem.is_empty() {
            "n2 has held the tiebreaker"
        } else {
            problem
        };
        assert!(
            cut_off.contains(cause) && !cut_off.contains("recover"),
            "{cut_off}"
        );
    }
}

#[test]
fn the_sections_that_sentences_name_exist() {
    let page = include_str!("../../../../../docs/operate/data.md");
    let named = rows().filter_map(|row| row.explanation.split_once("docs/operate/data.md, "));
    for (_, section) in named {
        let heading = format!("# {}\n", section.trim_end_matches(')'));
        assert!(page.contains(&heading), "{section}");
    }
}

#[test]
fn a_cluster_without_problems_is_healthy() {
    for (nodes, words) in [
        (1, "the only node answers"),
        (2, "both nodes answer"),
        (3, "all 3 nodes answer"),
    ] {
        assert_eq!(verdict(&[], nodes), (Verdict::Healthy, words.to_owned()));
    }
    assert_eq!(survey(|_| {}).problems(), []);
    assert_eq!(survey(pair).problems(), []);
    assert_eq!(survey(|s| node(s, 2).flush_ms = Some(499)).problems(), []);
    assert_eq!(survey(|s| s.last_stamp = after(86_400)).problems(), []);
    assert_eq!(survey(|s| vips(s, &[State::Holds])).problems(), []);
}

#[test]
fn a_file_that_is_late_for_a_moment_only_begins_its_alarm() {
    let survey = survey(|s| s.stale_since = [(2, after(-29))].into());
    assert_eq!(
        status(&survey),
        ("healthy", "all 3 nodes answer".to_owned())
    );
    assert_eq!(alarms(&survey), ["FILE_LATE n2 by NodeAndLeader"]);
}

#[test]
fn remarks_come_last_and_a_lost_majority_has_only_its_causes() {
    let mut survey = survey(|s| {
        node(s, 1).certificate_expires_at = Some(timestamp_to_wire(after(60)));
        suspend(s, 3);
    });
    let (_, explanation) = status(&survey);
    let begin = format!("{SUSPENDED}; the certificate of n1");
    assert!(explanation.starts_with(&begin), "{explanation}");
    survey.confirmed.clear();
    let causes = format!("no majority confirms leader n1: {EFFECT}; {SUSPENDED}");
    assert_eq!(status(&survey), ("no quorum", causes));
}

#[test]
fn a_learner_is_a_problem_only_while_it_waits_for_a_vote() {
    let mut survey = survey(|s| {
        s.nodes
            .extend([4, 5].map(|id| answering(id, Role::Learner)));
        node(s, 4).vote_obstacle = "its data is in memory".into();
    });
    assert_eq!(survey.problems(), [], "n5 is in reserve");
    survey.voters.pop();
    let expected = "all 5 nodes answer; n5 is still joining: it is a full member after it has kept up for some seconds";
    assert_eq!(status(&survey), ("healthy", expected.to_owned()));
    survey.voters.clear();
    assert_eq!(survey.problems(), [], "a new node has no log yet");
}

#[test]
fn a_stamp_is_ahead_only_of_all_set_clocks_and_by_more_than_five_minutes() {
    let ahead = |seconds, cause: fn(&mut Survey)| {
        let mut survey = survey(cause);
        survey.last_stamp = after(seconds);
        survey.stamp_ahead().map(|by| by.as_secs())
    };
    assert_eq!([300, 301].map(|it| ahead(it, |_| {})), [None, Some(301)]);
    assert_eq!(ahead(900, |s| s.has_no_clock = true), None);
    let own_is_behind = |s: &mut Survey| s.clock_ahead_ms = [(2, 900_000)].into();
    assert_eq!(ahead(900, own_is_behind), None);
}

#[test]
fn a_move_a_silent_holder_and_a_holder_at_another_site_are_no_problems_of_an_address() {
    let has_alarm = |s: Survey| alarms(&s).iter().any(|it| it.starts_with("VIP"));
    let mut moving = survey(|s| vips(s, &[State::Standby, State::Standby]));
    node(&mut moving, 2).vips[0].seconds = 9;
    let mut silent = survey(|s| vips(s, &[State::Standby, State::Standby]));
    silence(&mut silent, 3);
    let mut sites = survey(|s| vips(s, &[State::Holds, State::Holds]));
    node(&mut sites, 2).site = "paris".into();
    assert_eq!([moving, silent, sites].map(has_alarm), [false; 3]);
}

/// Gives the first nodes a virtual address in these states.
pub(crate) fn vips(survey: &mut Survey, states: &[State]) {
    for (node, state) in survey.nodes.iter_mut().zip(states) {
        node.vips.push(VirtualAddress {
            address: "10.0.0.53".into(),
            state: (*state).into(),
            cause: "the resolver is still starting".into(),
            is_here: *state == State::Holds,
            seconds: 10,
            ..Default::default()
        });
    }
}

/// n1 has held the address and got answers from upstream for `seconds`. n2 gets none.
pub(super) fn upstreams(survey: &mut Survey, seconds: u64) {
    vips(survey, &[State::Holds, State::Standby]);
    let holder = &mut node(survey, 1).vips[0];
    (holder.upstream_answers, holder.seconds) = (Some(true), seconds);
    node(survey, 2).vips[0].upstream_answers = Some(false);
}

/// The time of all surveys: 2026-11-20, 18:00.
pub(crate) const NOW: Timestamp = Timestamp::from_millis(1_795_197_600_000);

fn after(seconds: i64) -> Timestamp {
    Timestamp::from_millis(NOW.as_millis().saturating_add_signed(1000 * seconds))
}

/// What n1, the leader of three nodes, knows after `cause`.
pub(crate) fn survey(cause: impl FnOnce(&mut Survey)) -> Survey {
    let roles = [(1, Role::Leader), (2, Role::Voter), (3, Role::Voter)];
    let mut survey = Survey {
        own: 1,
        nodes: roles.map(|(id, role)| answering(id, role)).into(),
        voters: vec![1, 2, 3],
        confirmed: vec![1],
        followed: Some(1),
        now: NOW,
        tls_time: NOW,
        ..Survey::default()
    };
    cause(&mut survey);
    survey.third_vote = combined(&survey.nodes, &survey.voters);
    survey
}

fn answering(id: u64, role: Role) -> NodeStatus {
    NodeStatus {
        id,
        name: format!("n{id}"),
        role: role.into(),
        reachable: true,
        applied: 5,
        revision: 5,
        ..NodeStatus::default()
    }
}

pub(crate) fn node(survey: &mut Survey, id: u64) -> &mut NodeStatus {
    survey.nodes.iter_mut().find(|node| node.id == id).unwrap()
}

pub(crate) fn silence(survey: &mut Survey, id: u64) {
    *node(survey, id) = NodeStatus {
        reachable: false,
        problem: "connection refused".into(),
        ..answering(id, Role::Unspecified)
    };
}

/// Lets a node report a fault of its own.
pub(crate) fn report(survey: &mut Survey, id: u64, fault: NodeFault) {
    set_node_faults(node(survey, id), &[fault]);
}

/// Ends the schedule of backups, which root on the node with this `identity` runs.
pub(crate) fn end_backups(survey: &mut Survey, identity: &str) {
    survey.backup_end = Some(BackupEnd {
        by: format!("admin:root@{identity}").parse().unwrap(),
        directory: "/mnt/nas/dns backups".into(),
        why: BackupFailure::Failed("disk full".into()),
    });
}

/// Lets the resolver of a node answer `name` otherwise than the cluster.
fn differ(survey: &mut Survey, id: u64, name: &str, difference: Difference) {
    let mut compared = proto::cluster::ComparedName {
        name: name.into(),
        ..Default::default()
    };
    set_difference(&mut compared, difference);
    node(survey, id)
        .resolver
        .get_or_insert_default()
        .differences
        .push(compared);
}

const SUSPENDED: &str = "n3: it does not take part: the hosts need about 51 MiB; it has no hosts file; delete hosts or \
    snapshots, or give it more memory";

pub(super) fn suspend(survey: &mut Survey, id: u64) {
    let (shortage, file) = (
        "the hosts need about 51 MiB".into(),
        "it has no hosts file".into(),
    );
    report(survey, id, NodeFault::Suspended { shortage, file });
    node(survey, id).memory = Some(NodeMemory {
        suspended: true,
        ..NodeMemory::default()
    });
}

pub(crate) fn failed_hook(name: &str, event: hook::Event) -> Hook {
    Hook {
        name: name.into(),
        event: event.into(),
        result: hook::Result::Failed.into(),
        detail: "exit status 1".into(),
        revision: 5,
        ..Hook::default()
    }
}

/// The port of the resolver of n2 is closed, and its hook has the name of `dns connect`.
pub(crate) fn stop_dnsmasq(survey: &mut Survey) {
    node(survey, 2).shell.get_or_insert_default().resolver_kind = "dnsmasq".into();
    node(survey, 2).hooks = vec![Hook {
        name: "reload-dnsmasq".into(),
        ..Hook::default()
    }];
    node(survey, 2).resolver = Some(ResolverCheck {
        address: "127.0.0.1:53".into(),
        state: resolver_check::State::Wrong.into(),
        problem: "accepts no TCP connection (connection refused)".into(),
        path: "resolver".into(),
        symptom: resolver_check::Symptom::Refused.into(),
        ..ResolverCheck::default()
    });
}

/// Replaces n3 with a third vote, which is free.
pub(crate) fn pair(survey: &mut Survey) {
    survey.nodes.pop();
    survey.voters = vec![1, 2, 1 << 52];
    for node in &mut survey.nodes {
        node.vote_folder = Some(VoteFolderStatus {
            path: "/mnt/nas".into(),
            seen_at: Some(timestamp_to_wire(NOW)),
            number: 2,
            ..VoteFolderStatus::default()
        });
    }
}

pub(crate) fn folder(survey: &mut Survey, id: u64) -> &mut VoteFolderStatus {
    node(survey, id).vote_folder.as_mut().unwrap()
}

/// Gives the third vote to this node.
pub(crate) fn hold(survey: &mut Survey, id: u64) {
    let folder = folder(survey, id);
    (folder.held_by, folder.number) = (id, 3);
    folder.since = Some(timestamp_to_wire(NOW));
}

pub(crate) fn status(survey: &Survey) -> (&'static str, String) {
    let (verdict, explanation) = verdict(&survey.problems(), survey.nodes.len());
    let verdict = match verdict {
        Verdict::Healthy => "healthy",
        Verdict::Degraded => "degraded",
        Verdict::NoQuorum => "no quorum",
        Verdict::Unspecified => "unknown",
    };
    (verdict, explanation)
}

fn alarms(survey: &Survey) -> Vec<String> {
    let problems = survey.problems();
    let alarms = problems.into_iter().filter_map(|one| one.alarm);
    let shown = alarms.map(|alarm| {
        let subject = format!("{} {}", alarm.kind.as_str(), alarm.node);
        format!("{} by {:?}", subject.trim_end(), alarm.reporter)
    });
    shown.collect()
}
