//! Tests of `session`, and of `host` within a session.

use crate::fake_server::Behavior;
use crate::run::{Bench, Finished};
use serde_json::{Value, json};

impl Bench {
    fn start(&self) -> String {
        let started = self.json("session start");
        started["edit_token"].as_str().unwrap().to_owned()
    }
}

#[test]
fn changes_are_staged_shown_and_committed_together() {
    let bench = Bench::new();
    bench.json("host add --ip 10.0.0.7 --hostname nas.lan");
    bench.json("host add --ip 10.0.0.9 --hostname old.lan");
    let started = bench.run("session start -f table").stdout;
    let token = started
        .lines()
        .find_map(|line| line.trim().strip_prefix("export ROUTER_HOSTS_SESSION="));
    let token = token.unwrap_or_else(|| panic!("{started}"));
    let within = |line: &str| format!("{line} --session {token}");

    let added = within("session add --ip 10.0.0.8 --hostname tv.lan");
    let staged = bench.json(&added);
    assert_eq!(
        (&staged["staged_in"], &staged["revision"]),
        (&json!("7-1"), &json!(2))
    );
    let renamed = within("session update nas.lan --hostname attic.lan -f table");
    let renamed = bench.run(&renamed).stdout;
    assert!(
        renamed.ends_with("in edit session 7-1, for its owner only\n"),
        "{renamed}"
    );
    bench.json(&within("host delete old.lan"));
    let file = bench
        .place
        .write("more.hosts", "10.0.1.1 a.lan\n10.0.1.2 b.lan\n");
    bench.json(&within(&format!("session import {}", file.display())));

    let names = |list: &Value| -> Vec<String> {
        let hosts = list.as_array().unwrap().iter();
        hosts
            .map(|host| host["hostname"].as_str().unwrap().to_owned())
            .collect()
    };
    assert_eq!(names(&bench.json("host list")), ["nas.lan", "old.lan"]);
    let seen = bench.json(&within("host list"));
    assert_eq!(names(&seen), ["attic.lan", "tv.lan", "a.lan", "b.lan"]);
    let got = bench.json(&within("host get tv.lan"));
    assert_eq!(got["ip_address"], "10.0.0.8");
    let diff = bench.json(&within("session diff"));
    let changes: Vec<_> = diff
        .as_array()
        .unwrap()
        .iter()
        .map(|d| &d["change"])
        .collect();
    assert_eq!(changes, ["changed", "added", "deleted", "added", "added"]);
    assert_eq!(bench.json(&within("session status"))["staged"], 4);
    let listed = bench.json("session list");
    assert_eq!(
        (&listed[0]["session_id"], &listed[0]["owner"]),
        (&json!("7-1"), &json!("admin:alice"))
    );
    assert!(
        !listed.to_string().contains(token),
        "the token is its owner's"
    );

    let finish = within("session finish --request-id r-1");
    let finished = bench.json(&finish);
    let counts = ["created", "updated", "deleted", "revision"].map(|key| &finished[key]);
    assert_eq!(json!(counts), json!([3, 1, 1, 3]));
    assert_eq!(bench.json(&finish), finished, "the same request");
    assert_eq!(bench.json("host list").as_array().unwrap().len(), 4);
    let late = bench.run(&within("host list -f json"));
    late.refused(3, "SESSION_FINISHED");
    assert!(
        late.stderr.contains("unset ROUTER_HOSTS_SESSION"),
        "{}",
        late.stderr
    );
}

#[test]
fn conflicts_are_listed_and_a_rebase_commits_the_rest() {
    let bench = Bench::new();
    bench.json("host add --ip 10.0.0.7 --hostname nas.lan");
    let token = bench.start();
    bench.json(&format!(
        "session update nas.lan --comment mine --session {token}"
    ));
    bench.json(&format!(
        "session add --ip 10.0.0.8 --hostname tv.lan --session {token}"
    ));
    bench.json("host update nas.lan --comment theirs");
    let finish = format!("session finish --session {token}");
    let ended = bench.run(&format!("{finish} -f json"));
    ended.refused(3, "SESSION_CONFLICTS");
    assert!(ended.stderr.contains("nas.lan") && ended.stderr.contains("--rebase"));
    let Finished {
        stdout: table,
        stderr: printed,
        ..
    } = bench.run(&format!("{finish} --rebase -f table"));
    assert!(
        printed.contains("10.0.0.7 nas.lan"),
        "what is left out: {printed}"
    );
    assert!(
        table.starts_with(
            "finished: 1 created, 0 updated, 0 deleted, 1 left out because others changed them at revision "
        ),
        "{table}"
    );
    assert_eq!(bench.json("host get nas.lan")["comment"], "theirs");

    // Changes of different fields are merged, as the hint says, and no host is listed as left out.
    let token = bench.start();
    bench.json(&format!(
        "session update nas.lan --ip 10.0.0.17 --session {token}"
    ));
    bench.json("host update nas.lan --comment other");
    let finish = format!("session finish --session {token} -f json");
    let refused = bench.run(&finish).stderr;
    assert!(refused.contains("about other fields or hosts"), "{refused}");
    let merged = bench.run(&format!("{finish} --rebase"));
    assert_eq!(merged.json()["left_out"], 0);
    let note = &merged.stderr;
    assert!(
        note.contains("both kept") && !note.contains("nas.lan"),
        "{note}"
    );
    let host = bench.json("host get nas.lan");
    assert_eq!(
        [&host["ip_address"], &host["comment"]],
        ["10.0.0.17", "other"]
    );

    let token = bench.start();
    bench.json(&format!(
        "session update nas.lan --comment mine --session {token}"
    ));
    bench.json("host update nas.lan --comment again");
    let ended = bench.run(&format!(
        "session finish --session {token} --rebase -q -f json"
    ));
    ended.refused(3, "SESSION_CONFLICTS");
    let hint = ended.error()["hint"].as_str().unwrap().to_owned();
    assert!(hint.contains("session cancel"), "{hint}");
}

#[test]
fn a_cancelled_or_broken_session_changes_nothing() {
    let bench = Bench::new();
    let none = bench.run("session list -f table").stdout;
    assert_eq!(none, "no edit session is open\n");
    for end in ["session cancel --session TOKEN", "session break ID"] {
        let token = bench.start();
        bench.json(&format!(
            "session add --ip 10.0.0.8 --hostname tv.lan --session {token}"
        ));
        let held = bench.run("session start --request-id other -f json");
        held.refused(3, "SESSION_HELD");
        let listed = bench.json("session list");
        let id = listed[0]["session_id"].as_str().unwrap();
        let ended = bench.json(&end.replace("TOKEN", &token).replace("ID", id));
        assert_eq!(
            (&ended["session_id"], &ended["ended"]),
            (&json!(id), &json!(true))
        );
    }
    assert_eq!(bench.json("host list"), json!([]));
}

#[test]
fn invalid_flags_in_a_session_are_refused_before_a_call() {
    let bench = Bench::new();
    for line in [
        "session add --ip 10.0.0.8 --hostname tv.lan",
        "session diff",
        "session status",
        "session finish",
        "session cancel",
    ] {
        let ended = bench.run(&format!("{line} -f json"));
        ended.refused(2, "NO_SESSION");
        assert!(ended.stderr.contains("session start"), "{}", ended.stderr);
    }
    let help = |command: &str| bench.run(&format!("{command} --help")).stdout;
    assert!(help("host add").contains("--wait") && !help("session add").contains("--wait"));
    bench
        .run("host list --session 7-1 -f json")
        .refused(2, "CONFIG");
    let token = "7-1-0123456789abcdef0123456789abcdef";
    let wait = format!("host delete nas.lan --wait --session {token} -f json");
    bench.run(&wait).refused(2, "INVALID_ARGUMENT");
    let past = bench.run(&format!("host list --at 1 --session {token} -f json"));
    past.refused(2, "INVALID_ARGUMENT");
    assert!(past.stderr.contains("--at"), "{}", past.stderr);
    assert!(bench.node.calls().is_empty());
}

#[test]
fn a_lost_session_start_can_be_repeated_as_the_hint_describes() {
    let bench = Bench::new();
    bench.node.behave(Behavior::LosesTokens);
    let lost = bench.run("session start -f json");
    lost.refused(7, "OUTCOME_UNKNOWN");
    let hint = lost.error()["hint"].as_str().unwrap().to_owned();
    let id = hint.split("--request-id ").nth(1).unwrap();
    let id = id.split(':').next().unwrap();
    assert!(!hint.contains("--request-since"), "{hint}");
    bench.json(&format!("session start --request-id {id}"));
}
