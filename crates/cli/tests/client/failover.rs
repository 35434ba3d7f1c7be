//! Tests of failover, retries with the same request id, and unknown outcomes.

use crate::fake_server::{Behavior, unused_address};
use crate::pki::{Authority, Validity};
use crate::run::{ClientDir, Setup};
use std::io::Read as _;
use std::net::TcpListener;
use std::sync::mpsc;
use std::thread;
use std::time::Duration;
use tonic::Code;

/// With `--additional`, the change is the only call.
const ADD: [&str; 9] = [
    "host",
    "add",
    "--additional",
    "--ip",
    "10.0.0.7",
    "--hostname",
    "nas.lan",
    "-f",
    "json",
];

fn with<'a>(arguments: &[&'a str], more: &[&'a str]) -> Vec<&'a str> {
    [arguments, more].concat()
}

#[test]
fn the_client_tries_the_next_node_after_a_refused_connection() {
    let place = ClientDir::new();
    let node = place.node();
    let added = place.run(&[&unused_address(), &node.address], &ADD).json();
    assert_eq!(added["hostname"], "nas.lan");
    assert_eq!(added["revision"], 1);
    assert_eq!(node.calls().len(), 1);
}

/// The first node accepts the TCP connection and sends nothing, like a paused process.
#[test]
fn a_connection_timeout_leaves_time_for_the_next_node() {
    let place = ClientDir::new();
    let paused = TcpListener::bind("127.0.0.1:0").unwrap();
    let asleep = paused.local_addr().unwrap().to_string();
    let node = place.node();
    let hurried = with(&ADD, &["--timeout", "2900ms"]);
    place.run(&[&asleep, &node.address], &hurried).json();

    // Without another node, it gets more time, and the message names it once.
    let ended = place.run(&[&asleep, &unused_address()], &ADD);
    ended.refused(5, "UNAVAILABLE");
    let printed = format!("{asleep}: connection timed out");
    assert_eq!(
        ended.stderr.matches(&printed).count(),
        1,
        "{}",
        ended.stderr
    );
}

#[test]
fn the_client_tries_the_next_node_without_a_quorum() {
    let place = ClientDir::new();
    let (first, second) = (place.node(), place.node());
    first.behave(Behavior::NoQuorum);
    let ended = place.run(&[&first.address, &second.address], &ADD);
    ended.json();
    assert_eq!((first.hosts(), second.hosts()), (0, 1));
    assert_eq!(first.calls()[0].1, second.calls()[0].1, "one request id");
}

#[test]
fn the_client_tries_the_next_node_after_a_tls_error() {
    let place = ClientDir::new();
    let stranger = Authority::new().node(&["127.0.0.1"], Validity::Now);
    let stranger = crate::fake_server::FakeServer::start(&stranger, &place.authority.pem);
    let node = place.node();
    place.run(&[&stranger.address, &node.address], &ADD).json();
}

#[test]
fn unreachable_nodes_and_no_quorum_are_unavailable() {
    let place = ClientDir::new();
    let ended = place.run(&[&unused_address(), &unused_address()], &ADD);
    ended.refused(5, "UNAVAILABLE");
    assert!(ended.stderr.contains("refused"), "{}", ended.stderr);

    let node = place.node();
    node.behave(Behavior::NoQuorum);
    let ended = place.run(&[&node.address, &unused_address()], &ADD);
    ended.refused(5, "NO_QUORUM");
    assert_eq!(
        node.calls().len(),
        1,
        "it was not made, so it is not repeated"
    );
}

#[test]
fn only_a_read_without_a_majority_suggests_a_local_one() {
    let setup = Setup::new();
    setup.node.behave(Behavior::NoQuorum);
    for (line, suggests) in [
        ("host list", true),
        ("host get nas.lan", true),
        ("snapshot list", true),
        ("log", true),
        ("host list --consistency local", false),
        ("host delete nas.lan", false),
        ("snapshot delete first", false),
    ] {
        let ended = setup.run(&format!("{line} -f json"));
        ended.refused(5, "NO_QUORUM");
        let hint = ended.error()["hint"].to_string();
        assert_eq!(
            hint.contains("--consistency local"),
            suggests,
            "{line}: {hint}"
        );
    }
}

#[test]
fn a_refusal_is_final() {
    let place = ClientDir::new();
    let (first, second) = (place.node(), place.node());
    first.behave(Behavior::Forbids);
    place
        .run(&[&first.address, &second.address], &ADD)
        .refused(6, "PERMISSION_DENIED");
    assert!(second.calls().is_empty());
}

#[test]
fn a_change_is_applied_once_although_its_node_stops() {
    let place = ClientDir::new();
    let (first, second) = (place.node(), place.node());
    let seed = with(&ADD, &["--request-id", "r-1"]);
    // Both have the same hosts, as nodes of one cluster.
    place.run(&[&second.address], &seed).json();
    first.copy_hosts(&second);
    first.behave(Behavior::Dies);
    let added = place.run(&[&first.address, &second.address], &seed).json();
    assert_eq!(added["revision"], 1, "the first answer, again");
    assert_eq!(second.hosts(), 1);
    assert_eq!(first.calls()[0].1.as_deref(), Some("r-1"));
}

#[test]
fn an_unknown_outcome_names_the_request_id_and_exits_with_7() {
    let place = ClientDir::new();
    let node = place.node();
    node.behave(Behavior::Unsure);
    let ended = place.run(&[&node.address], &ADD);
    ended.refused(7, "OUTCOME_UNKNOWN");
    let calls = node.calls();
    assert_eq!(
        calls.len(),
        2,
        "tried once more, because the node may know the outcome"
    );
    let id = calls[0].1.clone().unwrap();
    assert_eq!(calls[1].1.as_ref(), Some(&id));
    let first = (None, Some(0));
    assert_eq!((node.sinces()[0], node.sinces()[1]), first, "it was new");
    let hint = ended.error()["hint"].as_str().unwrap().to_owned();
    let both = ["--request-id", &id, "--request-since", "0"];
    assert!(hint.contains(&both.join(" ")), "{hint}");

    // The command in the hint works, and the change is applied once.
    node.behave(Behavior::Well);
    let again = place.run(&[&node.address], &with(&ADD, &both));
    assert_eq!(again.json()["revision"], 1);
    assert_eq!(node.hosts(), 1);
}

#[test]
fn a_repeated_update_does_not_report_no_change() {
    let place = ClientDir::new();
    let node = place.node();
    place.run(&[&node.address], &ADD).json();
    let update = ["host", "update", "nas.lan", "--comment", "attic"];
    let update = with(&update, &["-f", "json", "--request-id", "r-2"]);
    node.behave(Behavior::Unsure);
    place
        .run(&[&node.address], &update)
        .refused(7, "OUTCOME_UNKNOWN");
    node.behave(Behavior::Well);
    let again = with(&update, &["--request-since", "0"]);
    assert_eq!(place.run(&[&node.address], &again).json()["changed"], true);
}

#[test]
fn the_outcome_is_unknown_if_the_only_node_stops() {
    let place = ClientDir::new();
    let node = place.node();
    node.behave(Behavior::Dies);
    let ended = place.run(&[&node.address], &with(&ADD, &["--request-id", "r-1"]));
    ended.refused(7, "OUTCOME_UNKNOWN");
    assert!(ended.stderr.contains("--request-id r-1"));
}

#[test]
fn a_refusal_by_one_node_does_not_settle_an_earlier_attempt() {
    for (code, reason) in [
        (Code::Unimplemented, None),
        (Code::Internal, Some("INTERNAL")),
        (Code::InvalidArgument, Some("TRUNCATED")),
        (Code::PermissionDenied, Some("PERMISSION_DENIED")),
    ] {
        let place = ClientDir::new();
        let (first, second) = (place.node(), place.node());
        first.behave(Behavior::Dies);
        second.behave(Behavior::Refuses(code, reason));
        let ended = place.run(&[&first.address, &second.address], &ADD);
        ended.refused(7, "OUTCOME_UNKNOWN");
        let hint = ended.error()["hint"].as_str().unwrap().to_owned();
        assert!(hint.contains("--request-since 0"), "{hint}");

        // The client still tries a third node, which knows the outcome.
        let (first, third) = (place.node(), place.node());
        first.behave(Behavior::Dies);
        let nodes = [&*first.address, &second.address, &third.address];
        assert_eq!(place.run(&nodes, &ADD).json()["revision"], 1, "{code:?}");
    }
}

#[test]
fn a_rejection_by_the_cluster_settles_earlier_attempts() {
    let place = ClientDir::new();
    let (first, second) = (place.node(), place.node());
    place.run(&[&second.address], &ADD).json();
    first.behave(Behavior::Dies);
    place
        .run(&[&first.address, &second.address], &ADD)
        .refused(3, "DUPLICATE");
}

#[test]
fn a_repeat_that_no_node_remembers_is_not_made_and_exits_with_7() {
    let place = ClientDir::new();
    let node = place.node();
    let add = with(&ADD, &["--request-id", "r-1"]);
    place.run(&[&node.address], &add).json();
    node.add_hosts(hosts::limits::REQUESTS_MAX);
    let before = node.hosts();
    let old = with(&add, &["--request-since", "0"]);
    let ended = place.run(&[&node.address], &old);
    ended.refused(7, "OUTCOME_UNKNOWN");
    assert!(
        ended.stderr.contains("oldest of the 16384"),
        "{}",
        ended.stderr
    );
    assert_eq!(node.hosts(), before);

    // The cluster still remembers all requests since a recent index.
    let other = ["host", "add", "--ip", "10.0.0.8", "--hostname", "tv.lan"];
    let recent = ["--request-id", "r-2", "--request-since", "1000"];
    place.run(&[&node.address], &with(&other, &recent)).json();
    assert_eq!(node.hosts(), before + 1);
    let alone = place.run(&[&node.address], &with(&ADD, &["--request-since", "0"]));
    alone.refused(2, "INVALID_ARGUMENT");
}

#[test]
fn an_update_is_repeated_although_the_cluster_forgot_old_requests() {
    let place = ClientDir::new();
    let (first, second) = (place.node(), place.node());
    place.run(&[&second.address], &ADD).json();
    second.add_hosts(hosts::limits::REQUESTS_MAX);
    first.copy_hosts(&second);
    first.behave(Behavior::Dies);
    let update = ["host", "update", "nas.lan", "--comment", "attic"];
    let nodes = [&*first.address, &second.address];
    let updated = place.run(&nodes, &with(&update, &["-f", "json"])).json();
    assert_eq!(updated["changed"], true);
    let looked = Some(hosts::limits::REQUESTS_MAX as u64 + 1);
    assert_eq!(second.sinces().last(), Some(&looked));
}

#[test]
fn a_timeout_is_an_unknown_outcome_for_a_change_and_unavailable_for_a_read() {
    let place = ClientDir::new();
    let node = place.node();
    node.behave(Behavior::Silent);
    // The client gives a connection up to 3 s. A change that is not sent in time has a known outcome.
    let ended = place.run(&[&node.address], &with(&ADD, &["--timeout", "5s"]));
    ended.refused(7, "OUTCOME_UNKNOWN");
    let read = ["host", "list", "-f", "json", "--timeout", "300ms"];
    place.run(&[&node.address], &read).refused(5, "UNAVAILABLE");
}

/// Runs a command against a node that does not answer, and sends a signal during the call.
fn interrupted(arguments: &[&str], signal: &str) -> crate::run::Finished {
    let place = ClientDir::new();
    let node = place.node();
    node.behave(Behavior::Silent);
    let config = place.configure(std::slice::from_ref(&node.address));
    let child = crate::run::start(&config, arguments);
    node.until_called();
    crate::run::signal(&child, signal);
    crate::run::end(child)
}

#[test]
fn an_interrupted_change_has_a_hint_to_repeat_it() {
    for signal in ["-INT", "-TERM"] {
        let ended = interrupted(&with(&ADD, &["--request-id", "r-1"]), signal);
        ended.refused(7, "OUTCOME_UNKNOWN");
        let hint = "--request-id r-1";
        assert!(ended.stderr.contains(hint), "{signal}: {}", ended.stderr);
    }
}

#[test]
fn an_interrupted_assertion_has_no_result() {
    for signal in ["-INT", "-TERM"] {
        let wanted = ["assert", "converged", "--within", "10m", "-f", "json"];
        interrupted(&wanted, signal).refused(130, "INTERRUPTED");
    }
}

#[test]
fn an_interrupted_read_is_reported() {
    for signal in ["-INT", "-TERM"] {
        let ended = interrupted(&["host", "list", "-f", "json"], signal);
        ended.refused(130, "INTERRUPTED");
        let printed = ended.error()["message"].as_str().unwrap().to_owned();
        assert!(printed.starts_with("interrupted: list hosts"), "{printed}");
    }
}

#[test]
fn a_signal_ends_a_command_that_waits_for_no_node() {
    let place = ClientDir::new();
    let node = place.node();
    node.add_hosts(2_000);
    let config = place.configure(std::slice::from_ref(&node.address));
    let mut child = crate::run::start(&config, &["host", "list", "-f", "json"]);
    // The output is longer than the buffer of the pipe, and only its first byte is read.
    let mut out = child.stdout.take().unwrap();
    out.read_exact(&mut [0]).unwrap();
    crate::run::signal(&child, "-TERM");
    let (ended, ending) = mpsc::channel();
    thread::spawn(move || ended.send(child.wait().unwrap().code()));
    let status = ending.recv_timeout(Duration::from_secs(30)).unwrap();
    assert_eq!(status, Some(130));
}

#[test]
fn a_repeated_rename_or_delete_by_name_gets_the_first_answer() {
    let place = ClientDir::new();
    let node = place.node();
    let id = place.run(&[&node.address], &ADD).json()["id"].clone();
    let run = |arguments: &[&str], request: &str| {
        let request = ["-f", "json", "--request-id", request];
        place.run(&[&node.address], &with(arguments, &request))
    };
    let rename = ["host", "update", "nas.lan", "--hostname", "tv.lan"];
    let first = run(&rename, "rename").json();
    assert_eq!(first["hostname"], "tv.lan");
    assert_eq!(run(&rename, "rename").json(), first);
    // Also if another host has that name now.
    let other = ["host", "add", "--ip", "10.0.0.8", "--hostname", "nas.lan"];
    run(&other, "other").json();
    assert_eq!(run(&rename, "rename").json(), first);
    let reused = ["host", "update", "tv.lan", "--hostname", "tv.lan"];
    run(&reused, "rename").refused(2, "REQUEST_REUSED");

    let delete = ["host", "delete", "tv.lan"];
    let first = run(&delete, "gone").json();
    assert_eq!((&first["id"], &first["deleted"]), (&id, &true.into()));
    assert_eq!(run(&delete, "gone").json(), first);
    let missing_ok = with(&delete, &["--missing-ok"]);
    assert_eq!(run(&missing_ok, "gone").json(), first);
    run(&["host", "delete", "tv.lan"], "anew").refused(4, "NOT_FOUND");
}

#[test]
fn a_repeated_delete_by_id_gets_the_first_answer() {
    let place = ClientDir::new();
    let node = place.node();
    let id = place.run(&[&node.address], &ADD).json()["id"].clone();
    let request = ["-f", "json", "--request-id", "gone"];
    let delete = with(&["host", "delete", id.as_str().unwrap()], &request);
    let first = place.run(&[&node.address], &delete).json();
    assert_eq!(first["deleted"], true);
    assert_eq!(place.run(&[&node.address], &delete).json(), first);
}

#[test]
fn a_retry_by_name_reveals_an_unknown_outcome() {
    let place = ClientDir::new();
    let node = place.node();
    place.run(&[&node.address], &ADD).json();
    let delete = ["host", "delete", "nas.lan", "-f", "json"];
    node.behave(Behavior::Unsure);
    let ended = place.run(&[&node.address], &with(&delete, &["--request-id", "r-1"]));
    ended.refused(7, "OUTCOME_UNKNOWN");
    node.behave(Behavior::Well);
    let again = with(&delete, &["--request-id", "r-1", "--request-since", "0"]);
    assert_eq!(place.run(&[&node.address], &again).json()["deleted"], true);
    assert_eq!(node.hosts(), 0);
}

#[test]
fn verbose_logs_each_attempt() {
    let place = ClientDir::new();
    let node = place.node();
    let down = unused_address();
    let ended = place.run(&[&down, &node.address], &with(&ADD, &["-v"]));
    assert_eq!(ended.status, 0);
    assert!(ended.stderr.contains(&down), "{}", ended.stderr);
}
