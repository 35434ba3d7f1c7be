//! The rows about cut links, and about opinions that contradict the verdicts.

use super::*;
use crate::cluster_status::failover::hash_of;
use crate::problems::failover::cuts::tests::{hidden_answer, hidden_primary};
use crate::problems::failover::tests::{judge, named};
use hosts::failover::Fault;

pub(super) const ROWS: &[Row] = &[
    Row {
        code: Code::LinkCut,
        cause: |s| cut_sites(s, true),
        verdict: "degraded",
        explanation: "berlin and paris do not reach each other",
        alarms: &["LINK_CUT by Leader"],
    },
    Row {
        code: Code::LinkCut,
        cause: |s| node(s, 3).cut_from = vec![2],
        verdict: "degraded",
        explanation: "n3 does not reach n2",
        alarms: &["LINK_CUT by Leader"],
    },
    Row {
        code: Code::TwoPrimaries,
        cause: |s| {
            let mut hosts = named(Mode::Elected, 2, None);
            judge(&mut hosts, &[2], Some(Fault::Content));
            node(s, 2).passing_targets = hosts.targets().keys().map(hash_of).collect();
            s.outages = Outages::without(&hosts, &[], &s.nodes);
        },
        verdict: "healthy",
        explanation: "all 3 nodes answer; 10.0.0.1 and 10.0.0.2 pass the check of db.lan, which only the primary may pass",
        alarms: &["TWO_PRIMARIES by Leader"],
    },
    Row {
        code: Code::NameDown,
        cause: |s| contradict(s, false),
        verdict: "no quorum",
        explanation: "no majority confirms leader n1: hosts cannot be changed, and the last hosts files stay in use; db.lan has \
                      no healthy answer: it stays on 10.0.0.1, which is down for all nodes that answer",
        alarms: &["NO_QUORUM by Everyone", "NAME_DOWN by Everyone"],
    },
    Row {
        code: Code::NameDown,
        cause: |s| s.outages = hidden_answer(),
        verdict: "healthy",
        explanation: "all 3 nodes answer; db.lan stays on 10.0.0.1, which berlin does not reach",
        alarms: &["NAME_DOWN by Leader"],
    },
    Row {
        code: Code::NameDown,
        cause: |s| s.outages = hidden_primary(),
        verdict: "healthy",
        explanation: "all 3 nodes answer; db.lan has no primary in reach, and stays on 10.0.0.1",
        alarms: &["NAME_DOWN by Everyone"],
    },
];

/// The witness n1 leads. Paris, with n3 and n4, does not reach n2 in Berlin.
fn cut_sites(survey: &mut Survey, is_mutual: bool) {
    survey.nodes.push(answering(4, Role::Learner));
    for (id, site) in [(2, "berlin"), (3, "paris"), (4, "paris")] {
        node(survey, id).site = site.into();
    }
    node(survey, 3).cut_from = vec![2];
    node(survey, 4).cut_from = vec![2];
    if is_mutual {
        node(survey, 2).cut_from = vec![3, 4];
    }
}

/// Without a quorum, n1 finds the answer of a name that stays down.
fn contradict(survey: &mut Survey, passes_for_n2: bool) {
    let hosts = named(Mode::STAY, 2, None);
    let answer = Vec::from_iter(hosts.targets().keys().map(hash_of).take(1));
    if passes_for_n2 {
        node(survey, 2).passing_targets.clone_from(&answer);
    }
    node(survey, 1).failing_targets = answer;
    survey.confirmed.clear();
    survey.outages = Outages::without(&hosts, &[], &survey.nodes);
}

#[test]
fn an_answer_that_one_node_finds_up_is_not_down() {
    assert_eq!(
        alarms(&survey(|s| contradict(s, true))),
        ["NO_QUORUM by Everyone"]
    );
}

#[test]
fn a_cut_names_its_direction_and_single_nodes_only_if_their_links_differ() {
    let mut one_way = survey(|s| cut_sites(s, false));
    assert_eq!(status(&one_way).1, "paris does not reach berlin");
    node(&mut one_way, 2).cut_from = vec![3];
    assert_eq!(
        status(&one_way).1,
        "n2 and n3 do not reach each other, and n4 does not reach n2"
    );
}

#[test]
fn what_a_cut_causes_follows_it_in_the_status_and_in_the_metrics() {
    let cut = survey(|s| {
        node(s, 1).unreached = vec![3];
        node(s, 1).cut_from = vec![3];
    });
    let listed = listed(&cut.problems(), ClusterId::from_u128(7));
    let listed = Vec::from_iter(
        listed
            .iter()
            .map(|problem| (&*problem.code, problem.follows)),
    );
    assert_eq!(listed, [("LINK_CUT", None), ("CUT_OFF", Some(0))]);

    let exported = exported(&cut.problems(), &cut.maintenance);
    let exported = exported
        .iter()
        .map(|problem| (&*problem.subject, problem.severity, problem.cause));
    assert_eq!(
        Vec::from_iter(exported),
        [
            ("n1 and n3", "error", None),
            ("n3", "error", Some(Code::LinkCut))
        ]
    );
}

#[test]
fn a_node_that_reaches_the_leader_only_through_another_one_says_so() {
    let (verdict, explanation) = status(&survey(|s| {
        s.own = 3;
        s.confirmed.clear();
        node(s, 3).cut_from = vec![1];
    }));
    assert_eq!(verdict, "no quorum");
    assert!(
        explanation.contains("n3 does not reach the leader n1") && !explanation.contains("recover"),
        "{explanation}"
    );
}
