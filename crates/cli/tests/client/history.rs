//! Tests of `log`, `watch`, `host history` and `--at`.

use crate::fake_server::{Behavior, FakeServer};
use crate::run::{Bench, ClientDir, end, signal, start};
use serde_json::{Value, json};
use std::io::{BufRead as _, BufReader};
use std::process::{Child, ChildStdout};

impl Bench {
    /// `nas.lan` was added, renamed and deleted; `tv.lan` exists.
    fn with_history() -> Self {
        let bench = Self::new();
        bench.json("host add --ip 10.0.0.7 --hostname nas.lan --request-id r-1");
        bench.json("host update nas.lan --hostname attic.lan --tag home");
        bench.json("host add --ip 10.0.0.8 --hostname tv.lan");
        bench.json("host delete attic.lan");
        bench
    }
}

fn column(changes: &Value, key: &str) -> Vec<Value> {
    let changes = changes.as_array().unwrap().iter();
    changes.map(|change| change[key].clone()).collect()
}

#[test]
fn the_log_says_who_changed_what_and_when() {
    let bench = Bench::with_history();
    let log = bench.json("log");
    assert_eq!(column(&log, "action"), ["add", "update", "add", "delete"]);
    assert_eq!(column(&log, "revision"), [1, 2, 3, 4]);
    assert_eq!(column(&log, "previous"), [0, 1, 2, 3]);
    assert_eq!(column(&log, "changed_by"), ["admin:alice"; 4]);
    assert_eq!(column(&log, "changed_from"), ["10.0.0.9"; 4]);
    assert_eq!(log[0]["request_id"], "r-1");
    assert_eq!(log[0]["changed_at"], "2026-11-20T18:00:00.001Z");
    let renamed = &log[1]["differences"][0];
    assert_eq!(renamed["change"], "changed");
    assert_eq!(renamed["before"]["hostname"], "nas.lan");
    assert_eq!(renamed["after"]["hostname"], "attic.lan");
    assert_eq!(column(&bench.json("log --since 2"), "revision"), [3, 4]);
    assert_eq!(column(&bench.json("log --limit 1"), "revision"), [4]);
    let local = bench.json("log --since 1 --limit 2 --consistency local");
    assert_eq!(column(&local, "revision"), [3, 4]);
    assert_eq!(bench.json("log --since 4"), json!([]));

    let table = bench.run("log -f table").stdout;
    let lines: Vec<&str> = table.lines().collect();
    assert!(
        lines[2].contains("nas.lan: nas.lan → attic.lan, tags none → home"),
        "{table}"
    );
    assert!(lines[4].contains("- 10.0.0.7 attic.lan"), "{table}");
    assert_eq!(bench.run("log --since 4 -f table").stdout, "no changes\n");
    let csv = bench.run("log --limit 1 -f csv").stdout;
    assert!(csv.starts_with(
        "revision,previous,changed_at,changed_by,request_id,action,hosts,what,changed_from\n4,3,"
    ));
}

#[test]
fn the_history_of_a_host_is_found_by_id_and_earlier_names() {
    let bench = Bench::with_history();
    let id = &bench.json("log")[0]["differences"][0]["after"]["id"];
    for host in [id.as_str().unwrap(), "attic.lan", "nas.lan"] {
        let history = bench.json(&format!("host history {host}"));
        assert_eq!(column(&history, "revision"), [1, 2, 4], "{host}");
    }
    bench
        .run("host history nobody.lan -f json")
        .refused(4, "NOT_FOUND");
}

#[test]
fn at_shows_earlier_states() {
    let bench = Bench::with_history();
    let names = |at: &str| {
        let listed = bench.json(&format!("host list --at {at}"));
        column(&listed, "hostname")
    };
    assert_eq!(names("0"), Vec::<Value>::new());
    assert_eq!(names("1"), ["nas.lan"]);
    assert_eq!(names("3"), ["attic.lan", "tv.lan"]);
    assert_eq!(names("4"), ["tv.lan"]);
    assert_eq!(names("2026-11-20T18:00:00.002Z"), ["attic.lan"]);
    assert_eq!(names("2026-11-21"), ["tv.lan"]);
    assert_eq!(bench.json("host get nas.lan --at 1")["version"], "1");
    let found = bench.json("host search tag:home --at 3");
    assert_eq!(column(&found, "hostname"), ["attic.lan"]);
    let file = bench.run("host export --at 1 --to csv").stdout;
    assert!(
        file.contains("nas.lan") && !file.contains("tv.lan"),
        "{file}"
    );
    let wrong = bench.run("host list --at yesterday -f json");
    wrong.refused(2, "INVALID_ARGUMENT");
}

/// A running command that prints a line for each change.
struct Following {
    child: Child,
    lines: std::io::Lines<BufReader<ChildStdout>>,
}

impl Following {
    fn start(place: &ClientDir, nodes: &[&FakeServer], line: &str) -> Self {
        let nodes: Vec<String> = nodes.iter().map(|node| node.address.clone()).collect();
        let arguments: Vec<&str> = line.split_whitespace().collect();
        let mut child = start(&place.configure(&nodes), &arguments);
        let lines = BufReader::new(child.stdout.take().unwrap()).lines();
        Self { child, lines }
    }

    fn next(&mut self) -> String {
        self.lines.next().unwrap().unwrap()
    }

    fn revision(&mut self) -> Value {
        serde_json::from_str::<Value>(&self.next()).unwrap()["revision"].clone()
    }
}

#[test]
fn a_watch_resumes_on_another_node() {
    let bench = Bench::with_history();
    let other = bench.place.node();
    other.copy_hosts(&bench.node);
    let nodes = [&bench.node, &other];
    let mut watch = Following::start(&bench.place, &nodes, "watch --from 1");
    assert_eq!([(); 3].map(|()| watch.revision()), [2, 3, 4]);
    bench.node.add_hosts(2);
    assert_eq!([(); 2].map(|()| watch.revision()), [5, 6]);

    other.copy_hosts(&bench.node);
    bench.node.stop();
    other.add_hosts_as("late", 3);
    assert_eq!([(); 3].map(|()| watch.revision()), [7, 8, 9]);
    assert!(
        other
            .calls()
            .iter()
            .any(|(call, _)| *call == "WatchChanges")
    );
    signal(&watch.child, "-INT");
    assert_eq!(end(watch.child).status, 130);
}

#[test]
fn a_followed_log_continues_after_its_last_line() {
    let bench = Bench::with_history();
    let line = "log --limit 2 --follow -f table";
    let mut log = Following::start(&bench.place, &[&bench.node], line);
    assert!(
        log.next()
            .starts_with("3  2026-11-20T18:00:00.003Z  admin:alice  add  + 10.0.0.8 tv.lan")
    );
    assert!(log.next().starts_with("4  "));
    bench.node.add_hosts(1);
    assert!(log.next().starts_with("5  "));
    signal(&log.child, "-TERM");
    assert_eq!(end(log.child).status, 130);
}

/// Also without any change to print.
#[test]
fn a_watch_ends_when_its_pipe_is_closed() {
    let bench = Bench::with_history();
    let Following {
        mut child,
        mut lines,
    } = Following::start(&bench.place, &[&bench.node], "watch --from 0 -f csv");
    assert!(lines.next().unwrap().unwrap().starts_with("revision,"));
    drop(lines);
    assert!(child.wait().unwrap().success());
}

#[test]
fn a_watch_that_cannot_start_fails_at_once() {
    let bench = Bench::with_history();
    let before = bench.node.calls().len();
    bench.node.behave(Behavior::NoQuorum);
    let ended = bench.run("watch --timeout 2s -f json");
    ended.refused(5, "NO_QUORUM");
    assert_eq!(bench.node.calls().len(), before + 1);
}

#[test]
fn a_watch_that_cannot_resume_reports_the_reason() {
    let bench = Bench::with_history();
    let line = "watch --from 5 --consistency local -f json";
    bench.run(line).refused(2, "FUTURE_REVISION");
    bench.node.behave(Behavior::Refuses(
        tonic::Code::FailedPrecondition,
        Some("COMPACTED"),
    ));
    let gone = bench.run("watch --from 1 -f json");
    gone.refused(4, "COMPACTED");
    assert!(
        gone.error()["hint"]
            .as_str()
            .unwrap()
            .contains("router-hosts log")
    );
}
