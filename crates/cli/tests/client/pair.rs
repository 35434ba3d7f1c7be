//! How soon a client stops waiting for the absent node of a pair.

use crate::fake_server::{Behavior, FakeServer};
use crate::run::{Setup, on_terminal};
use std::net::TcpListener;

const ADD: &str = "host add tv.lan 10.0.0.8";
const QUESTION: &str = "n2 does not answer. Continue without it?";

#[test]
fn the_question_comes_before_the_change_is_sent() {
    let setup = without_peer();
    let shown = typed(&setup, &[], ADD, "n\n");
    assert!(
        shown.contains(QUESTION) && shown.ends_with("status 5\n"),
        "{shown}"
    );
    // The reads check the quorum, and look for an address to replace and for followed names.
    assert_eq!(methods(&setup.node), ["ListHosts"; 3]);
    assert!(setup.node.limits()[0].unwrap() < 1.0);

    let shown = typed(&setup, &[], ADD, "y\n");
    assert_eq!(shown.matches(QUESTION).count(), 1, "{shown}");
    assert!(shown.ends_with("status 0\n"), "{shown}");
    assert_eq!(setup.node.hosts(), 1);
}

#[test]
fn a_read_on_a_terminal_waits_less_than_a_second_for_a_quorum() {
    let setup = without_peer();
    let shown = typed(&setup, &[], "host list", "");
    assert!(shown.contains("this is the copy on n1"), "{shown}");
    assert!(setup.node.limits()[0].unwrap() < 1.0);
}

#[test]
fn the_outcome_of_a_repeated_change_stays_unknown() {
    let setup = without_peer();
    let line = format!("{ADD} --request-id first --request-since 1");
    let shown = typed(&setup, &[], &line, "n\n");
    assert!(shown.contains("outcome unknown"), "{shown}");
}

#[test]
fn nobody_is_asked_if_the_other_node_answers_the_client_and_continues_alone() {
    let setup = without_peer();
    let other = setup.place.node();
    let shown = typed(&setup, &[&other.address], ADD, "");
    assert!(!shown.contains(QUESTION), "{shown}");
    assert_eq!(other.hosts(), 1);
}

#[test]
fn a_script_tries_a_silent_node_only_once_and_gives_the_other_its_whole_time() {
    let setup = without_peer();
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = silent.local_addr().unwrap().to_string();
    let arguments = [
        "host",
        "add",
        "tv.lan",
        "10.0.0.8",
        "--additional",
        "-f",
        "json",
    ];
    let finished = setup
        .place
        .run(&[&setup.node.address, &address], &arguments);
    finished.refused(5, "NO_QUORUM");
    assert_eq!(methods(&setup.node), ["AddHost"]);

    silent.set_nonblocking(true).unwrap();
    assert_eq!(silent.incoming().map_while(Result::ok).count(), 1);
}

fn without_peer() -> Setup {
    let setup = Setup::new();
    setup.node.behave(Behavior::LacksItsPeer);
    setup
}

/// Runs `line` on a terminal, with the node of `setup` and then the `others`.
fn typed(setup: &Setup, others: &[&String], line: &str, answers: &str) -> String {
    let mut nodes = vec![setup.node.address.clone()];
    nodes.extend(others.iter().copied().cloned());
    on_terminal(&setup.place.configure(&nodes), line, &[], answers)
}

fn methods(node: &FakeServer) -> Vec<&'static str> {
    node.calls().into_iter().map(|(method, _)| method).collect()
}
