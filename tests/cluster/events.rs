//! The log of a node tells what has happened in the cluster.

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt as _;
use std::process::Stdio;

use test_support::Process;

use crate::support::installed::{Machine, directory};
use crate::support::{Cluster, binary, wait_for};

#[test]
fn the_log_tells_of_a_move_a_dead_leader_and_a_lost_quorum() {
    let cluster = Cluster::of(3);
    let client = cluster.via_any();
    client
        .line("failover set db.lan --to 127.0.0.7 --to 127.0.0.8")
        .json();
    cluster.until_settled();
    let leader = cluster.leader();
    let others = cluster.others(&leader);

    cluster.kill([&leader]);
    let subject = format!("subject=\"{leader}\"");
    for node in &others {
        until_line(
            &cluster,
            node,
            &["WARN", "code=NODE_SILENT event=began", &subject],
        );
    }
    cluster.leader();
    cluster
        .via_all(&others)
        .line("failover drain 127.0.0.7")
        .json();
    for node in &others {
        // A leader that loses its role before the next poll is never logged.
        wait_for(&format!("{node} logs the present leader"), || {
            let successor = format!("the leader is {}", cluster.leader());
            line_with(
                &cluster.log(node),
                &["INFO", "code=LEADER_CHANGED", &successor],
            )
        });
        until_line(
            &cluster,
            node,
            &["db.lan resolves to 127.0.0.8 (previously 127.0.0.7)"],
        );
    }

    let survivor = &others[0];
    cluster.kill([&others[1]]);
    until_line(
        &cluster,
        survivor,
        &["ERROR", "code=NO_MAJORITY event=began"],
    );
    cluster.restart([&leader]);
    until_line(
        &cluster,
        survivor,
        &["INFO", "code=NO_MAJORITY event=ended duration_s="],
    );
    until_line(
        &cluster,
        survivor,
        &["code=NODE_SILENT event=ended", &subject, "duration_s="],
    );
}

#[test]
fn the_log_says_who_changed_what_and_repeats_nothing_after_a_crash() {
    let cluster = Cluster::with(
        1,
        "\n[[hooks.on_success]]\nname = \"nothing\"\ncommand = \"true\"\n",
    );
    let client = cluster.via_any();
    let file = cluster.scratch("names.yaml");
    fs::write(&file, "owner: home\nhosts:\n  nas.lan: 10.0.0.7\n").unwrap();
    client.line(&format!("apply {}", file.display())).json();
    until_line(
        &cluster,
        "n1",
        &[
            "added nas.lan 10.0.0.7",
            "by=admin:",
            "request=\"apply-home-",
        ],
    );
    client
        .line("failover set db.lan --to 127.0.0.7 --to 127.0.0.8")
        .json();
    client.line("failover drain 127.0.0.7").json();
    until_line(
        &cluster,
        "n1",
        &["drained db.lan 127.0.0.7 code=CHANGE_APPLIED"],
    );

    cluster.kill(["n1"]);
    cluster.restart(["n1"]);
    cluster.leader();
    let deleted = client.line("host delete nas.lan").json();
    cluster.until_hooks_ran(deleted["revision"].as_u64().unwrap());
    until_line(&cluster, "n1", &["delete by ", "deleted nas.lan 10.0.0.7"]);
    let log = cluster.log("n1");
    for (text, count) in [
        ("added nas.lan", 1),
        ("drained db.lan", 1),
        ("hook ended", 0),
    ] {
        assert_eq!(log.matches(text).count(), count, "{text}: {log}");
    }
}

#[test]
fn the_log_says_nothing_of_changes_before_the_node_joined() {
    let home = directory();
    let mut attic = Machine::new(&home, "attic");
    attic.start(&["init"]);
    let invitation = attic.invitation(&[]);
    attic.client().line("host add old.lan 10.0.0.7").json();

    let mut shed = Machine::new(&home, "shed");
    shed.start(&["join", &invitation]);
    // The join ends in the background, so the first of these changes may still precede it.
    let mut count = 0;
    wait_for("the new node logs a change", || {
        count += 1;
        attic
            .client()
            .line(&format!("host add new{count}.lan 10.0.0.8"))
            .json();
        line_with(&shed.log(), &["added new"])
    });
    assert!(!shed.log().contains("old.lan"), "{}", shed.log());
}

#[test]
fn only_the_stream_of_the_journal_gets_priorities() {
    let mut cluster = Cluster::of(1);
    cluster.stop();
    for is_journal in [true, false] {
        let path = cluster.scratch("stderr");
        let file = File::create(&path).unwrap();
        let journal = fs::metadata(if is_journal {
            path.clone()
        } else {
            cluster.dir()
        })
        .unwrap();
        let mut serve = binary(["serve", "--config"]);
        serve.arg(cluster.node_dir("n1").join("config.toml"));
        serve.env(
            "JOURNAL_STREAM",
            format!("{}:{}", journal.dev(), journal.ino()),
        );
        let _node = Process::spawn(
            serve
                .stdin(Stdio::null())
                .stdout(Stdio::null())
                .stderr(file),
        );

        let line = wait_for("the node logs a line", || {
            line_with(&fs::read_to_string(&path).unwrap(), &["INFO"])
        });
        assert_eq!(line.starts_with("<6>"), is_journal, "{line}");
    }
}

#[track_caller]
fn until_line(cluster: &Cluster, node: &str, parts: &[&str]) {
    wait_for(&format!("{node} logs {parts:?}"), || {
        line_with(&cluster.log(node), parts)
    });
}

/// The first line that has all `parts`. The error is the whole log.
fn line_with(log: &str, parts: &[&str]) -> Result<String, String> {
    let line = log
        .lines()
        .find(|line| parts.iter().all(|part| line.contains(part)));
    line.map(str::to_owned).ok_or_else(|| log.to_owned())
}

#[test]
fn the_output_of_a_hook_cannot_reverse_a_line_of_the_log() {
    let hook = "[[hooks.on_success]]\nname = 'shout'\ncommand = 'echo a\u{202e}b >&2; exit 1'\n";
    let cluster = Cluster::with(1, hook);
    cluster.via_any().add("nas.lan", "10.0.0.7");
    until_line(&cluster, "n1", &[r"a\u202eb"]);
    assert!(!cluster.log("n1").contains('\u{202e}'));
}
