//! Tests of `host` and `cluster`.

use crate::run::Setup;
use proto::cluster::PublishOutcome;
use proto::cluster::publish_outcome::Result as Outcome;
use serde_json::json;
use std::fs;

#[test]
fn a_host_is_added_found_changed_and_deleted() {
    let bench = Setup::new();
    let id = bench.add(
        "10.0.0.7",
        "NAS.lan.",
        "--alias files.lan --tag home --comment attic",
    );
    let nas = bench.run("host get nas.lan").json();
    assert_eq!(nas["id"], id.as_str());
    assert_eq!(nas["hostname"], "nas.lan");
    assert_eq!(nas["aliases"], json!(["files.lan"]));
    assert_eq!(nas["comment"], "attic");
    assert_eq!(nas["version"], "1");
    assert_eq!(bench.run("host get files.lan").json(), nas, "by alias");
    assert_eq!(bench.run(&format!("host get {id}")).json(), nas, "by id");
    let lower = id.to_lowercase();
    assert_eq!(bench.run(&format!("host get {lower}")).json(), nas);

    let changed = bench
        .run("host update nas.lan --ip 10.0.0.8 --clear-aliases --disable --if-version 1")
        .json();
    assert_eq!(changed["ip_address"], "10.0.0.8");
    assert_eq!(changed["aliases"], json!([]));
    assert_eq!(changed["tags"], json!(["home"]), "the other fields stay");
    assert_eq!(changed["disabled"], true);
    assert_eq!(changed["revision"], 2);

    let deleted = bench.run("host delete nas.lan --if-version 2").json();
    assert_eq!(deleted["deleted"], true);
    assert_eq!(deleted["id"], id.as_str());
    assert_eq!(bench.run("host list").json(), json!([]));
}

#[test]
fn an_update_without_effect_reports_no_change() {
    let bench = Setup::new();
    let id = bench.add("10.0.0.7", "nas.lan", "--tag home");
    // Also by id, and if the host was the last one that changed.
    for named in ["nas.lan", id.as_str()] {
        let line = format!("host update {named} --ip 10.0.0.7 --tag home");
        let same = bench.run(&line).json();
        assert_eq!(
            (&same["changed"], &same["version"]),
            (&json!(false), &json!("1"))
        );
        let printed = bench.run(&format!("{line} -f table")).stdout;
        assert!(
            printed.starts_with("no change: nas.lan 10.0.0.7"),
            "{printed}"
        );
    }
    let changed = bench.run("host update nas.lan --disable").json();
    assert_eq!(changed["changed"], true);
    let printed = bench.run("host update nas.lan --enable -f table").stdout;
    assert!(printed.starts_with("updated nas.lan"), "{printed}");
    let row = bench.run("host update nas.lan --enable -f csv").stdout;
    assert_eq!(
        row.lines().next().unwrap().split(',').nth(10),
        Some("changed")
    );
    assert!(row.contains(",false,"), "{row}");
}

#[test]
fn an_empty_comment_removes_the_comment() {
    let bench = Setup::new();
    bench.add("10.0.0.7", "nas.lan", "--comment attic");
    let update = ["host", "update", "nas.lan", "--comment", ""];
    let changed = bench.place.run(&[&bench.node.address], &update);
    assert_eq!(changed.json()["comment"], json!(null));
}

#[test]
fn a_stale_version_is_a_conflict_and_an_invalid_one_a_usage_error() {
    let bench = Setup::new();
    bench.add("10.0.0.7", "nas.lan", "");
    let calls = bench.node.calls().len();
    for command in ["update nas.lan --disable", "delete nas.lan"] {
        let ended = bench.run(&format!("host {command} --if-version v1 -f json"));
        ended.refused(2, "INVALID_ARGUMENT");
        assert!(
            ended.stderr.contains("`v1` is not a revision"),
            "{}",
            ended.stderr
        );
        assert_eq!(bench.node.calls().len(), calls, "nothing was sent");
    }
    for command in ["update nas.lan --disable", "delete nas.lan"] {
        let ended = bench.run(&format!("host {command} --if-version 7 -f json"));
        ended.refused(3, "VERSION_MISMATCH");
        assert!(
            ended.stderr.contains("at version 1, not 7"),
            "{}",
            ended.stderr
        );
    }
}

#[test]
fn an_existing_address_and_name_is_a_conflict() {
    let bench = Setup::new();
    bench.add("10.0.0.7", "nas.lan", "");
    bench
        .run("host add --ip 10.0.0.7 --hostname nas.lan -f json")
        .refused(3, "DUPLICATE");
}

#[test]
fn an_ambiguous_name_is_refused_with_the_ids() {
    let bench = Setup::new();
    let ids = [
        bench.add("10.0.0.7", "nas.lan", ""),
        bench.add("10.0.0.8", "backup.lan", "--alias nas.lan"),
    ];
    bench.add("10.0.0.9", "mynas.lan", "");
    for command in ["get", "delete", "update --disable"] {
        let ended = bench.run(&format!("host {command} nas.lan -f json"));
        ended.refused(2, "AMBIGUOUS");
        for id in &ids {
            assert!(ended.stderr.contains(id), "{}", ended.stderr);
        }
        assert!(!ended.stderr.contains("mynas"), "only part of the name");
    }
}

/// Regression: in the earlier server, deleting a missing host failed, and clients waited forever.
#[test]
fn what_is_not_there_exits_with_4_unless_that_is_fine() {
    let bench = Setup::new();
    let absent = "01ARYZ6S41TSV4RRFFQ69G5FAV";
    for line in [
        "host get nas.lan -f json",
        "host delete nas.lan -f json",
        &format!("host get {absent} -f json"),
        &format!("host delete {absent} -f json"),
    ] {
        bench.run(line).refused(4, "NOT_FOUND");
    }
    for name in ["nas.lan", absent] {
        let deleted = bench
            .run(&format!("host delete {name} --missing-ok"))
            .json();
        assert_eq!(deleted, json!({"id": null, "deleted": false}));
    }
}

#[test]
fn lists_are_filtered_and_paged_and_queries_are_checked_first() {
    let bench = Setup::new();
    for n in 1..=4 {
        bench.add(&format!("10.0.0.{n}"), &format!("n{n}.lan"), "--tag lab");
    }
    bench.add("192.168.0.1", "gate.lan", "");
    let names = |line: &str| -> Vec<String> {
        let found = bench.run(line).json();
        let found = found.as_array().unwrap().iter();
        found
            .map(|host| host["hostname"].as_str().unwrap().to_owned())
            .collect()
    };
    assert_eq!(
        names("host list --filter tag:lab --limit 2 --offset 1"),
        ["n2.lan", "n3.lan"]
    );
    assert_eq!(names("host search 192.168.0.0/16"), ["gate.lan"]);
    assert_eq!(
        names("host search tag:lab 10.0.0.4"),
        ["n4.lan"],
        "two terms"
    );
    assert_eq!(names("host search GATE.LAN."), ["gate.lan"]);
    assert_eq!(names("host search gate*"), ["gate.lan"]);
    let calls = bench.node.calls().len();
    bench
        .run("host search is:asleep -f json")
        .refused(2, "INVALID_ARGUMENT");
    assert_eq!(bench.node.calls().len(), calls, "nothing was sent");
}

#[test]
fn errors_in_arguments_can_be_json() {
    let bench = Setup::new();
    let ended = bench.run("host add --ip 10.0.0.300 --hostname nas.lan -f json");
    ended.refused(2, "INVALID_ARGUMENT");
    let ended = bench.run("host add --ip 10.0.0.300 --hostname nas.lan");
    assert_eq!(ended.status, 2);
    assert!(
        ended.stderr.contains("is not an IP address"),
        "{}",
        ended.stderr
    );
    assert!(bench.node.calls().is_empty());
}

#[test]
fn wait_needs_an_equals_sign_before_its_value() {
    let bench = Setup::new();
    let ended = bench.run("host add --ip 10.0.0.7 --hostname nas.lan --wait published -f json");
    ended.refused(2, "INVALID_ARGUMENT");
    let hint = "write it as --wait=published";
    assert_eq!(ended.error()["hint"], hint);
}

#[test]
fn an_export_in_the_format_of_another_command_names_that_command() {
    let bench = Setup::new();
    let ended = bench.run("export --to csv -f json");
    ended.refused(2, "INVALID_ARGUMENT");
    let hint = "this format has only hosts: use `router-hosts host export --to csv`";
    assert_eq!(ended.error()["hint"], hint);
}

#[test]
fn wait_reports_every_node_and_fails_if_one_cannot_write() {
    let bench = Setup::new();
    let node = |name: &str, result: Outcome, problem: &str| PublishOutcome {
        name: name.to_owned(),
        result: result.into(),
        problem: problem.to_owned(),
        ..Default::default()
    };
    let attic = node("attic", Outcome::Published, "");
    let shed = node("shed", Outcome::Unreachable, "connection refused");
    bench.node.publishes(vec![attic.clone(), shed]);
    let ended = bench.run("host add --ip 10.0.0.7 --hostname a.lan --wait -f table");
    assert_eq!(ended.status, 0, "{}", ended.stderr);
    assert!(
        ended.stdout.contains("attic: published"),
        "{}",
        ended.stdout
    );
    assert!(
        ended.stdout.contains("shed: unreachable"),
        "{}",
        ended.stdout
    );

    let cellar = node("cellar", Outcome::Failed, "disk full");
    bench.node.publishes(vec![attic, cellar]);
    let ended = bench.run("host add --ip 10.0.0.8 --hostname b.lan --wait=published -f json");
    ended.refused(1, "NOT_PUBLISHED");
    assert!(ended.stderr.contains("cellar"), "{}", ended.stderr);
    let report: serde_json::Value = serde_json::from_str(&ended.stdout).unwrap();
    assert_eq!(
        report["revision"], 2,
        "the report names the committed revision"
    );
    assert_eq!(report["published"][1]["result"], "failed");

    let ended = bench.run("host update b.lan --disable --wait -f csv");
    assert!(
        ended.stdout.ends_with(",attic=published cellar=failed,\n"),
        "{}",
        ended.stdout
    );

    let calls = bench.node.calls().len();
    let committed =
        bench.run("host add --ip 10.0.0.9 --hostname c.lan --additional --wait=committed");
    assert!(committed.json().get("published").is_none());
    assert_eq!(bench.node.calls().len(), calls + 1, "no second call");
}

#[test]
fn an_export_goes_to_a_file_or_standard_output() {
    let bench = Setup::new();
    bench.add("10.0.0.7", "nas.lan", "--alias files.lan --comment attic");
    let shown = bench.run("host export");
    assert!(
        shown
            .stdout
            .ends_with("10.0.0.7 nas.lan files.lan # attic\n")
    );
    let path = bench.place.path("backup");
    let line = format!("host export -o {}", path.display());
    let report = bench.run(&line).json();
    assert_eq!(report["bytes"], shown.stdout.len());
    assert_eq!(report["revision"], 1);
    assert_eq!(fs::read_to_string(&path).unwrap(), shown.stdout);

    let line = format!("host export -f json -o {}/x/y", path.display());
    let ended = bench.run(&line);
    ended.refused(1, "OUTPUT");
}

#[test]
fn an_export_to_standard_output_has_the_format_of_the_flag() {
    let bench = Setup::new();
    bench.add("10.0.0.7", "nas.lan", "--tag lab");
    for format in ["json", "csv"] {
        let expected = bench.run(&format!("host export --to {format}")).stdout;
        assert!(expected.contains("lab"), "{expected}");
        for output in ["", " -o -"] {
            let exported = bench.run(&format!("host export -f {format}{output}"));
            assert_eq!((&exported.stdout, &*exported.stderr), (&expected, ""));
        }
    }
}

#[test]
fn an_export_counts_what_a_hosts_file_leaves_out() {
    let bench = Setup::new();
    bench.add("10.0.0.7", "nas.lan", "");
    let export = |to: &str| {
        let path = bench.place.path(to);
        let ended = bench.run(&format!("host export -o {}", path.display()));
        assert_eq!(ended.status, 0, "{}", ended.stderr);
        ended.stderr
    };
    assert_eq!(export("o.hosts"), "");
    bench.add("10.0.0.8", "tv.lan", "--tag den");
    let tags = "the tags of 1 host are left out: a hosts file cannot contain them; use .json\n";
    assert_eq!(export("o.txt"), tags);
    bench.add("10.0.0.9", "old.lan", "--tag den");
    bench.run("host update old.lan --disable").json();
    let both = format!("1 disabled host and {tags}");
    assert_eq!(export("o.hosts"), both);
    assert_eq!(bench.run("host export").stderr, both);
    assert_eq!(bench.run("host export -q").stderr, "");
    assert_eq!(export("o.json"), "");
    assert_eq!(export("o.CSV"), "");
}

#[test]
fn an_export_to_an_unknown_suffix_is_refused() {
    let bench = Setup::new();
    let path = bench.place.path("out.xml");
    let line = format!("host export -f json -o {}", path.display());
    let ended = bench.run(&line);
    ended.refused(2, "INVALID_ARGUMENT");
    for format in [".json", ".csv", "hosts", "--to"] {
        assert!(ended.stderr.contains(format), "{}", ended.stderr);
    }
    assert!(!path.exists());
    assert!(bench.node.calls().is_empty());
    bench.run(&format!("{line} --to hosts")).json();
    assert!(path.exists());
}

#[test]
fn a_cluster_is_shown_with_its_verdict() {
    let bench = Setup::new();
    let status = bench.run("cluster status").json();
    assert_eq!(status["verdict"], "degraded");
    assert_eq!(status["nodes"][1]["reachable"], false);
    assert_eq!(status["nodes"][0]["vote_folder"], "/mnt/nas/home");
    assert_eq!(
        status["third_vote"],
        json!({
            "state": "held",
            "held_by": "n1",
            "since": "1970-01-01T00:15:00.000Z",
            "seen_at": "1970-01-01T00:15:00.000Z",
            "changes_on_one_node": 12,
            "first_revision": 431,
            "problem": null,
        })
    );
    assert_eq!(
        status["alarms"],
        json!([{
            "id": "c0ffee",
            "kind": "NODE_SILENT",
            "code": null,
            "subject": null,
            "node": "n2",
            "text": "n2 does not answer",
            "since": "1970-01-01T00:15:00.000Z",
        }])
    );
    let table = bench.run("cluster status -f table").stdout;
    assert!(
        table.ends_with("\ndegraded: n2 is unreachable\n")
            && table.contains("\ntiebreaker: n1, since 1970-01-01 00:15 UTC\n"),
        "{table}"
    );
    let csv = bench.run("cluster status -f csv").stdout;
    assert_eq!(csv.lines().count(), 3);
}
