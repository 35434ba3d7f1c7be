//! A problem says "wait" only while nothing blocks its end.

use super::*;
use findings::ListFault;
use proto::cluster::{Fault, FollowedResolver, Router};

type Change = fn(&mut Survey);

/// Each wait of n2 for the cluster.
const WAITS: [(Code, Change); 5] = [
    (Code::NotFollowing, |s| (s.own, s.followed) = (2, None)),
    (Code::FileAhead, file_is_ahead),
    (Code::ListEditsWaiting, |s| {
        let why = "no leader".into();
        let fault = diagnosis::wire::list_fault_to_wire(&ListFault::EditsWaiting { why });
        node(s, 2).shared_list.get_or_insert_default().faults = vec![fault];
    }),
    (Code::FollowWaiting, |s| edits_wait(s, "")),
    (Code::FollowWaiting, |s| {
        edits_wait(s, "gateway");
        s.routers = vec![Router {
            name: "gateway".into(),
            node: "n2".into(),
            ..Router::default()
        }];
    }),
];

#[test]
fn a_node_that_waits_for_the_cluster_takes_the_remedy_of_its_link() {
    let links: [(Code, Change); 2] = [
        (Code::Stalled, |s| node(s, 1).stalled = vec![2]),
        (Code::LeaderUncalled, |s| node(s, 2).uncalled_leader = 1),
    ];
    for (code, wait) in WAITS {
        let mut elsewhere = survey(wait);
        node(&mut elsewhere, 1).stalled = vec![3];
        assert_eq!(problem(&elsewhere, code).remedy, Remedy::Wait, "{code:?}");

        for (blocker, block) in links {
            let mut blocked = survey(wait);
            block(&mut blocked);
            assert_takes_remedy(&blocked, code, blocker);
        }
    }
}

#[test]
fn a_file_that_is_ahead_follows_from_the_stalled_link() {
    let stalled = survey(|s| {
        file_is_ahead(s);
        node(s, 1).stalled = vec![2];
    });
    let problems = stalled.problems();
    let cause = Origins::new(&problems).of(&problem(&stalled, Code::FileAhead));
    assert_eq!(cause.map(|cause| cause.code), Some(Code::Stalled));
}

#[test]
fn edits_take_the_remedy_of_a_lost_quorum_or_a_stalled_disk() {
    let without_quorum = survey(|s| {
        edits_wait(s, "");
        s.own = 2;
        silence(s, 1);
        silence(s, 3);
        s.confirmed.clear();
    });
    assert_takes_remedy(&without_quorum, Code::FollowWaiting, Code::NoMajority);

    let stalled = survey(|s| {
        edits_wait(s, "");
        report(s, 2, NodeFault::DiskStalled);
    });
    assert_takes_remedy(&stalled, Code::FollowWaiting, Code::DiskStalled);
}

#[test]
fn an_election_waits_for_no_stalled_disk() {
    let mut election = survey(|s| {
        node(s, 1).set_role(Role::Voter);
        s.confirmed.clear();
    });
    assert_eq!(problem(&election, Code::NoMajority).remedy, Remedy::Wait);
    report(&mut election, 2, NodeFault::DiskStalled);
    let remedy = problem(&election, Code::NoMajority).remedy.to_string();
    assert!(remedy.starts_with("on n2, check the disk"), "{remedy}");
}

#[test]
fn a_held_tiebreaker_takes_the_remedy_of_the_other_node() {
    let held = survey(|s| {
        pair(s);
        hold(s, 1);
    });
    assert_eq!(problem(&held, Code::ThirdVoteHeld).remedy, Remedy::Wait);

    let faults: [(Code, Change); 3] = [
        (Code::CutOff, |s| node(s, 1).unreached = vec![2]),
        (Code::Stalled, |s| node(s, 1).stalled = vec![2]),
        (Code::DiskStalled, |s| report(s, 2, NodeFault::DiskStalled)),
    ];
    for (blocker, block) in faults {
        let mut blocked = held.clone();
        block(&mut blocked);
        assert_takes_remedy(&blocked, Code::ThirdVoteHeld, blocker);
    }
}

#[test]
fn held_work_takes_the_remedy_of_clocks_that_differ() {
    let disputed = survey(|s| {
        node(s, 1).held_work = "the clock of n1 is in dispute".into();
        s.clock_ahead_ms.insert(2, 3_600_000);
    });
    assert_takes_remedy(&disputed, Code::WorkHeld, Code::ClocksDiffer);
}

#[test]
fn a_learner_names_its_link_or_its_own_fault() {
    let cases: [(Change, &str, &str); 4] = [
        (|_| {}, "it has kept up for some seconds", "wait"),
        (file_is_ahead, "it has kept up for some seconds", "wait"),
        (
            |s| node(s, 1).unreached = vec![2],
            "the changes of n1 reach it",
            "repair the network, or the firewall, between n1 and n2",
        ),
        (
            |s| report(s, 2, NodeFault::DiskStalled),
            "its own fault has ended",
            "correct the other problems of n2",
        ),
    ];
    for (change, condition, remedy) in cases {
        let joined = survey(|s| {
            s.voters = vec![1, 3];
            node(s, 2).set_role(Role::Learner);
            change(s);
        });
        let learner = problem(&joined, Code::Learner);
        let fact = format!("n2 is still joining: it is a full member after {condition}");
        assert_eq!(learner.fact, fact);
        assert_eq!(learner.remedy.to_string(), remedy);
    }
}

#[track_caller]
fn assert_takes_remedy(survey: &Survey, waiting: Code, blocker: Code) {
    let remedy = problem(survey, blocker).remedy;
    assert_ne!(remedy, Remedy::Wait);
    let taken = problem(survey, waiting).remedy.to_string();
    assert!(taken.ends_with(&remedy.to_string()), "{waiting:?}: {taken}");
}

#[track_caller]
fn problem(survey: &Survey, code: Code) -> Description {
    let found = survey.problems().into_iter().find(|one| one.code == code);
    found.unwrap_or_else(|| panic!("no {code:?}: {}", status(survey).1))
}

fn file_is_ahead(survey: &mut Survey) {
    let revision = "42".into();
    report(survey, 2, NodeFault::FileAhead { revision });
}

fn edits_wait(survey: &mut Survey, router: &str) {
    node(survey, 2).following = vec![FollowedResolver {
        router: router.into(),
        faults: vec![Fault {
            code: Code::FollowWaiting.as_str().into(),
            values: vec!["no leader".into()],
        }],
        ..FollowedResolver::default()
    }];
}
