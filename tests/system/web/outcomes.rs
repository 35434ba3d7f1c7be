//! What the web UI relies on in the REST API: the history, request ids, votes, and the end of a node.

use super::curl::Web;
use crate::support::{Cluster, process_of, wait_for};
use serde_json::{Value, json};
use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpStream;
use std::process::Stdio;
use std::thread;

/// The value of `key` in each element of a list.
fn each(list: &Value, key: &str) -> Vec<Value> {
    let rows = list.as_array().unwrap().iter();
    rows.map(|row| row[key].clone()).collect()
}

#[test]
fn the_whole_history_is_searched_in_pages_and_says_what_can_be_undone() {
    let cluster = Cluster::of(1);
    let web = Web::of(&cluster, "n1");
    let cli = cluster.via("n1");
    let added = cli.add("cam.lan", "10.0.0.7");
    cli.add("tv.lan", "10.0.0.8");
    let moved = cli.update("cam.lan", "10.0.0.9");
    web.post("/snapshots", &json!({ "name": "camping" }))
        .json(201);

    let newest = web.get("/changes?query=CAM&limit=2");
    assert_eq!(each(&newest.json(200), "undoable"), [true, false]);
    assert!(newest.header("link").contains(&format!("before={moved}")));
    let older = web.get(&format!("/changes?query=CAM&limit=2&before={moved}"));
    assert_eq!(each(&older.json(200), "revision"), [added]);
    assert_eq!(older.header("link"), "");
    let by_address = cli.line("log --search 10.0.0.7").json();
    assert_eq!(each(&by_address, "revision"), [added, moved]);
}

#[test]
fn every_change_is_found_by_its_idempotency_key() {
    let cluster = Cluster::of(2);
    let web = Web::of(&cluster, "n1");
    let send = |key: &str, method: &str, path: &str, body: Value| {
        let found = || web.get(&format!("/changes?request={key}")).json(200);
        assert_eq!(found(), json!([]));
        let keyed = web.with(&format!("idempotency-key: {key}"));
        let answer = match body {
            Value::Null => keyed.call(method, path, &[]),
            body => keyed.send(method, path, &body),
        };
        assert!(matches!(answer.status, 200 | 201), "{key}: {answer:?}");
        assert_eq!(each(&found(), "request_id"), [key]);
        serde_json::from_str::<Value>(&answer.body).unwrap()
    };

    let replacing = json!({ "replaces": "n2" });
    let invited = send("invite", "POST", "/cluster/invitations", replacing.clone());
    let again = web.with("idempotency-key: invite");
    assert_eq!(
        again.post("/cluster/invitations", &replacing).json(201),
        invited
    );
    let open = web.get("/cluster/invitations").json(200);
    assert_eq!(each(&open, "replaces"), ["n2"]);
    let invitation = format!("/cluster/invitations/{}", open[0]["id"].as_str().unwrap());
    send("cancel", "DELETE", &invitation, Value::Null);

    let viewer = |name: &str| json!({ "name": name, "role": "viewer" });
    let editor = json!({ "role": "editor" });
    let alarms = json!({ "name": "hook", "url": "http://127.0.0.1:9/" });
    let router =
        json!({ "name": "box", "address": "127.0.0.1:9", "kind": "other", "domains": ["lan"] });
    for (key, method, path, body) in [
        ("user", "POST", "/users", viewer("erin")),
        ("role", "PATCH", "/users/erin", editor),
        ("reset", "DELETE", "/users/erin/password", Value::Null),
        ("no-user", "DELETE", "/users/erin", Value::Null),
        ("token", "POST", "/tokens", viewer("ci")),
        ("no-token", "DELETE", "/tokens/ci", Value::Null),
        ("revoke", "DELETE", "/certificates/viewer:old", Value::Null),
        ("root", "POST", "/trust", Value::Null),
        ("snapshot", "POST", "/snapshots", json!({})),
        ("alarm", "POST", "/alarms/destinations", alarms),
        (
            "no-alarm",
            "DELETE",
            "/alarms/destinations/hook",
            Value::Null,
        ),
        ("router", "POST", "/routers", router),
        ("no-router", "DELETE", "/routers/box", Value::Null),
    ] {
        send(key, method, path, body);
    }
}

#[test]
fn an_import_skips_the_lines_that_clash_with_a_cname() {
    let cluster = Cluster::of(1);
    let web = Web::of(&cluster, "n1");
    let cli = cluster.via("n1");
    cli.line("record add backup.lan CNAME nas.lan").json();
    let file = "10.0.0.7 nas.lan\n10.0.0.88 backup.lan\n10.0.0.300 bad.lan\n10.0.0.8 tv.lan\n";
    let import = |options: &str| {
        let keyed = web.with("idempotency-key: import");
        keyed.call(
            "POST",
            &format!("/import?{options}"),
            &["--data-binary", file],
        )
    };
    let path = cluster.scratch("clash.hosts");
    fs::write(&path, file).unwrap();
    let typed = format!("import {} --invalid skip --dry-run", path.display());

    for report in [
        cli.line(&typed).json(),
        import("invalid=skip&dry_run=true").json(200),
        import("invalid=skip").json(200),
        // A retry gets the first answer.
        import("invalid=skip").json(200),
    ] {
        assert_eq!(each(&report["invalid"], "line"), [2, 3], "{report}");
        assert_eq!(report["invalid"][0]["reason"], "CNAME_CONFLICT");
        let counts = ["created", "invalid_total", "left_out_total"].map(|key| report[key].clone());
        assert_eq!(counts, [2, 2, 0]);
    }
    let found = web.get("/changes?request=import").json(200);
    assert_eq!(each(&found, "hosts"), [2]);

    // A new CNAME yields to a host.
    let zone = "$ORIGIN lan.\ntv 60 IN CNAME example.org.\nwww 60 IN CNAME example.org.\n";
    let report = web.call(
        "POST",
        "/import?invalid=skip&from=zone",
        &["--data-binary", zone],
    );
    let report = report.json(200);
    assert_eq!(each(&report["invalid"], "reason"), ["CNAME_CONFLICT"]);
    assert_eq!(report["records"]["created"], 1);
}

#[test]
fn a_node_counts_the_votes_and_says_that_it_has_left_and_never_that_the_quorum_is_lost() {
    let mut cluster = Cluster::of(3);
    let node = cluster.others(&cluster.leader()).remove(0);
    let web = Web::of(&cluster, &node);
    let status = web.get("/cluster").json(200);
    assert_eq!(
        status["votes"],
        json!({ "present": 3, "all": 3, "needed": 2 })
    );
    assert_eq!(each(&status["nodes"], "has_vote"), [true; 3]);
    assert_eq!(each(&status["nodes"], "spare_without"), [0; 3]);

    let mut command = web.command("/api/v1/events");
    command.args(["--no-buffer", "--max-time", "90"]);
    let mut curl = command.stdout(Stdio::piped()).spawn().unwrap();
    let lines = BufReader::new(curl.stdout.take().unwrap()).lines();
    let mut lines = lines.map(Result::unwrap).filter(|line| !line.is_empty());
    lines.find(|line| line == "event: status").unwrap();
    let removal = format!("/cluster/nodes/{node}?without_spare=true");
    web.call("DELETE", &removal, &[]).json(200);

    let lines: Vec<_> = lines.collect();
    assert!(curl.wait().unwrap().success());
    assert_eq!(lines[lines.len() - 2..], ["event: left", "data: {}"]);
    let has_no_quorum = |line: &&String| line.contains(r#""verdict":"no quorum""#);
    assert_eq!(lines.iter().find(has_no_quorum), None);

    cluster.forget(&node);
    wait_for("the node ends", || {
        match process_of(&cluster.node_dir(&node)) {
            Some(_) => Err(cluster.log(&node)),
            None => Ok(()),
        }
    });
}

#[test]
fn a_node_of_a_pair_that_stops_finishes_an_open_change() {
    let cluster = Cluster::of(2);
    let node = cluster.others(&cluster.leader()).remove(0);
    let web = Web::of(&cluster, &node);
    let mut command = web.command("/api/v1/hosts");
    command.args([
        "--http1.1",
        "--verbose",
        "--request",
        "POST",
        "--upload-file",
        ".",
    ]);
    command.args(["--header", "content-type: application/json"]);
    command.args(["--header", "expect: 100-continue"]);
    command.stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut curl = command.stderr(Stdio::piped()).spawn().unwrap();
    let trace = BufReader::new(curl.stderr.take().unwrap()).lines();
    let mut trace = trace.map(Result::unwrap);
    // The node sends this when it waits for the body.
    trace.find(|line| line.contains("100 Continue")).unwrap();

    thread::scope(|scope| {
        scope.spawn(|| cluster.restart([&node]));
        wait_for("new requests are refused", || {
            match TcpStream::connect(web.address()) {
                Ok(_) => Err(String::new()),
                Err(_) => Ok(()),
            }
        });
        let host = json!({ "ip_address": "10.0.0.7", "hostname": "nas.lan" });
        write!(curl.stdin.take().unwrap(), "{host}").unwrap();
        let trace: Vec<_> = trace.collect();
        assert!(
            trace.iter().any(|line| line.contains("201 Created")),
            "{trace:?}"
        );
    });
    assert!(curl.wait_with_output().unwrap().status.success());
}
