//! The rule for elected names, and for drained addresses.

use super::*;
use hosts::FormatLevel;

/// A leader with an elected name on A, of which B is the replica.
fn elected() -> Leader {
    let mut leader = Leader::of(&[&[A], &[B]]);
    leader.names.set_mode(None, &[&[A], &[B]], Mode::Elected);
    leader.run(1, "ud ud ud");
    leader.has_judged(&[(0, B, false)], &[A]);
    leader
}

#[test]
fn an_elected_name_keeps_its_answer_while_two_addresses_pass_or_none() {
    let mut leader = elected();
    leader.run(1, "du du du");
    leader.has_judged(&[(1, A, false), (1, B, true)], &[B]);
    leader.run(1000, "uu uu uu");
    leader.has_judged(&[], &[B]);
    leader.run(1, "dd dd dd");
    leader.has_judged(&[(1002, B, false)], &[B]);
}

#[test]
fn the_only_primary_gets_its_name_although_most_observers_are_cut_off_from_it() {
    let mut leader = elected();
    leader.run(100, "ds ds su");
    leader.has_judged(&[(1, A, false), (1, B, true)], &[B]);
    // The service has elected the server that most nodes reach, and the other one does not know yet.
    leader.run(100, "us us su");
    leader.has_judged(&[(101, B, false), (101, A, true)], &[A]);
}

#[test]
fn a_former_primary_that_returns_with_the_quorum_does_not_get_the_name_back() {
    let mut leader = elected();
    let mut reports = ["uu", "uu", "uu"].map(report);
    let survivor = reports[2].as_mut().unwrap();
    survivor.fallen.insert(target(A, "tcp:1"));
    survivor.recovered.insert(target(B, "tcp:1"));
    while leader.step(&reports) {}
    leader.run(100, "uu uu uu");
    leader.has_judged(&[(1, A, false), (1, B, true)], &[B]);
}

#[test]
fn a_former_primary_that_restarts_in_a_cut_does_not_get_the_name_back() {
    let mut leader = elected();
    let mut reports = ["uu", "uu", "uu"].map(report);
    reports[2]
        .as_mut()
        .unwrap()
        .recovered
        .insert(target(B, "tcp:1"));
    assert!(!leader.step(&reports));
}

#[test]
fn each_deployment_ends_with_its_resume() {
    let mut leader = Leader::of(&[&[A], &[B]]);
    leader.names.raise(FormatLevel::QUIET_DRAINS);
    let address = A.parse().unwrap();
    for start in [0, 11, 22] {
        leader.names.change(FailoverCommand::Drain { address });
        leader.run(5, "du du du");
        leader.run(5, "uu uu uu");
        leader.names.change(FailoverCommand::Resume { address });
        leader.run(1, "uu uu uu");
        leader.has_judged(&[(start, A, false), (start + 10, A, true)], &[A]);
    }
}
