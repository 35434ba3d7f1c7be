//! The rows and tests about two voters without a third vote.

use super::*;
use crate::alarms::derive::reaching_majority;
use crate::problems::Origins;
use findings::ListFault;
use proto::cluster::{ContinuesAlone, SavedChanges};

pub(super) const ROWS: &[Row] = &[
    Row {
        code: Code::NoMajority,
        cause: one_is_dead,
        verdict: "no quorum",
        explanation: "n2 does not answer: hosts cannot be changed, and the last hosts files stay in use; \
                      an admin can continue without n2: run `router-hosts cluster continue`",
        alarms: &["NO_QUORUM by Everyone", "NODE_SILENT n2 by Leader"],
    },
    Row {
        code: Code::ContinuesAlone,
        cause: one_continues,
        verdict: "degraded",
        explanation: "n2 cannot be reached; n1 continues without n2 since 2026-11-20 18:00 UTC: 20 changes are only on n1",
        alarms: &["NODE_SILENT n2 by Leader"],
    },
    Row {
        code: Code::ContinuesAlone,
        cause: |s| {
            two_voters(s);
            mark(s);
            s.own = 2;
            s.confirmed.clear();
        },
        verdict: "degraded",
        explanation: "n2 is back, and changes may wait until it has caught up: 20 changes are only on n1",
        alarms: &[],
    },
    Row {
        code: Code::HostsSaved,
        cause: |s| {
            two_voters(s);
            node(s, 2).saved_hosts = vec!["/data/saved-hosts-41.json".into()];
            node(s, 2).saved_changes = vec![SavedChanges {
                file: "/data/saved-hosts-41.json".into(),
                base: "/data/saved-base-41.json".into(),
                changes: 5,
                unsaved: vec!["revoke: client laptop (editor)".into()],
            }];
        },
        verdict: "degraded",
        explanation: "n1 and n2 both accepted changes alone. 5 changes of n2 are missing, but saved. Further changes are in no file, \
                      and must be repeated: revoke: client laptop (editor). To add the changes of names, run `router-hosts import \
                      /data/saved-hosts-41.json --base /data/saved-base-41.json` on n2",
        alarms: &["HOSTS_SAVED n2 by Node"],
    },
];

#[test]
fn the_confirmation_ends_the_alarm_about_quorum_but_not_that_about_the_node() {
    let alone = survey(one_continues);
    let open = ends::tests::open(&survey(one_is_dead));
    let ends = Vec::from_iter(
        open.iter()
            .map(|alarm| alone.end(ClusterId::from_u128(7), alarm)),
    );
    let continues = "n1 continues without n2, and hosts can be changed.";
    assert_eq!(ends, [Some(continues.to_owned()), None]);
}

#[test]
fn an_absent_node_that_takes_no_entries_blocks_nothing() {
    let mut alone = survey(one_continues);
    node(&mut alone, 1).stalled = vec![2];
    assert_eq!(status(&alone).0, "degraded");
}

#[test]
fn a_node_that_restarts_alone_needs_no_second_confirmation() {
    let mut starting = survey(one_continues);
    starting.confirmed.clear();
    let (verdict, explanation) = status(&starting);
    assert_eq!(verdict, "no quorum");
    assert!(!explanation.contains('`'), "{explanation}");
}

#[test]
fn a_node_that_cannot_continue_alone_is_offered_a_recovery() {
    let mut unpaired = survey(one_is_dead);
    node(&mut unpaired, 1).other_of_pair = 0;
    assert!(status(&unpaired).1.contains("cluster recover"));
}

#[test]
fn waiting_edits_name_the_confirmation_until_it_is_given() {
    let remedy = |cause: fn(&mut Survey)| {
        let mut survey = survey(cause);
        let fault = ListFault::EditsWaiting {
            why: "no leader".into(),
        };
        let list = node(&mut survey, 1).shared_list.get_or_insert_default();
        list.faults = vec![diagnosis::wire::list_fault_to_wire(&fault)];
        survey.problems().pop().unwrap().remedy.to_string()
    };
    assert_eq!(
        remedy(one_is_dead),
        "start n2, or run `router-hosts cluster continue` to continue without it"
    );
    assert_eq!(remedy(one_continues), "wait");
}

#[test]
fn a_new_node_waits_for_the_absent_one_and_not_for_a_time() {
    let survey = survey(|s| {
        let mut new = node(s, 3).clone();
        new.set_role(Role::Learner);
        one_continues(s);
        s.nodes.push(new);
    });
    let problems = survey.problems();
    let learner = problems
        .iter()
        .find(|one| one.code == Code::Learner)
        .unwrap();
    assert_eq!(
        learner.fact,
        "n3 is still joining: it is a full member after n2 is back, or after you run `router-hosts cluster remove n2`"
    );
    assert_ne!(learner.remedy, Remedy::Wait);
    let cause = Origins::new(&problems).of(learner).unwrap();
    assert_eq!(cause.code, Code::NodeSilent);
}

#[test]
fn two_marked_nodes_do_not_meet_behind_a_firewall_in_one_direction() {
    let survey = survey(|s| {
        two_voters(s);
        mark(s);
        node(s, 2).continues_alone = Some(ContinuesAlone {
            absent: 1,
            ..ContinuesAlone::default()
        });
        node(s, 2).unreached = vec![1];
    });
    let mut problems = survey.problems();
    problems.retain(|one| one.code == Code::ContinuesAlone);
    assert_eq!(problems.len(), 2);
    for problem in problems {
        assert!(
            problem.remedy.to_string().contains("firewall"),
            "{problem:?}"
        );
    }
}

fn two_voters(survey: &mut Survey) {
    survey.nodes.pop();
    survey.voters.pop();
    node(survey, 1).other_of_pair = 2;
    node(survey, 2).other_of_pair = 1;
}

fn one_is_dead(survey: &mut Survey) {
    two_voters(survey);
    silence(survey, 2);
    node(survey, 1).unreached = vec![2];
    survey.confirmed = reaching_majority(survey);
}

fn one_continues(survey: &mut Survey) {
    mark(survey);
    one_is_dead(survey);
}

fn mark(survey: &mut Survey) {
    node(survey, 1).continues_alone = Some(ContinuesAlone {
        absent: 2,
        since: Some(timestamp_to_wire(NOW)),
        changes: 20,
    });
}
