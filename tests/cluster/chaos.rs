//! The faults of `chaos`: each must take effect, and must end when it is healed.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::process::Stdio;
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use crate::support::Editor;
use crate::support::{
    Cluster, CommandOutput, Writers, binary, output_within, process_of, wait_for,
};

/// The faults of a report, as `FAULT FROM TO`.
fn faults(answer: &Value) -> Vec<String> {
    let word = |fault: &Value, key: &str| fault[key].as_str().unwrap_or("-").to_owned();
    let listed = answer["faults"].as_array().unwrap().iter();
    listed
        .map(|fault| {
            ["fault", "node", "to"]
                .map(|key| word(fault, key))
                .join(" ")
        })
        .collect()
}

fn chaos(cluster: &Cluster, verb: &str, words: &[&str]) -> Value {
    cluster.chaos(verb, words).json()
}

/// Waits until every active fault has taken effect.
#[track_caller]
fn until_seen(cluster: &Cluster) -> Value {
    wait_for("every fault is seen", || {
        let status = chaos(cluster, "status", &[]);
        let faults = status["faults"].as_array().unwrap();
        match faults.iter().all(|fault| fault["seen"].is_string()) && !faults.is_empty() {
            true => Ok(status),
            false => Err(status.to_string()),
        }
    })
}

/// Waits until the other nodes have elected a leader, and returns its name.
#[track_caller]
fn until_replaced(cluster: &Cluster, old: &str) -> String {
    let others = cluster.via_all(&cluster.others(old));
    wait_for("the others have another leader", || {
        let status = others.status()?;
        match status.leader().map(|leader| leader.name.clone()) {
            Some(new) if new != old => Ok(new),
            _ => Err(format!("{status:?}")),
        }
    })
}

#[test]
fn an_isolated_leader_is_replaced_and_rejects_writes_until_it_is_healed() {
    let cluster = Cluster::under_chaos(3);
    cluster.via_any().add("nas.lan", "10.0.0.1");
    let old = cluster.leader();
    let cut = chaos(&cluster, "partition", &["leader"]);
    assert_eq!(faults(&cut).len(), 4, "{cut}");
    assert_eq!(cut["nodes"][0]["name"], *old);
    let new = until_replaced(&cluster, &old);
    let revision = cluster.via(&new).add("tv.lan", "10.0.0.2");
    // `leader` means the leader of the majority.
    let late = chaos(&cluster, "delay", &["leader", "--by", "1ms"]);
    assert_eq!(late["nodes"][0]["name"], *new, "{late}");

    // The old leader answers, but must not accept writes.
    let mut tries = 0;
    wait_for("the old leader refuses", || {
        tries += 1;
        let name = format!("lost-{tries}.lan");
        let output = cluster
            .via(&old)
            .try_add(&name, "10.0.0.3", &["--timeout", "2s"]);
        assert_ne!(output.status, 0, "{output:?}");
        match output.status {
            5 => Ok(()),
            _ => Err(output.stderr),
        }
    });
    let seen = cluster.via(&old).status().unwrap();
    assert_eq!(seen.verdict, "no quorum", "{seen:?}");
    until_seen(&cluster);

    let healed = chaos(&cluster, "heal", &[]);
    assert!(faults(&healed).len() >= 4, "{healed}");
    assert_eq!(
        chaos(&cluster, "status", &[])["faults"],
        Value::Array(Vec::new())
    );
    cluster.until_all_at(revision);
    cluster.assert_same_file_everywhere();
}

#[test]
fn a_leader_with_one_way_links_is_replaced() {
    let cluster = Cluster::under_chaos(3);
    for (direction, name) in [("--one-way", "a.lan"), ("--one-way=in", "b.lan")] {
        let old = cluster.leader();
        let cut = chaos(&cluster, "partition", &[&old, direction]);
        let expected: Vec<_> = cluster
            .others(&old)
            .iter()
            .map(|other| match direction {
                "--one-way" => format!("partition {old} {other}"),
                _ => format!("partition {other} {old}"),
            })
            .collect();
        assert_eq!(faults(&cut), expected);
        let new = until_replaced(&cluster, &old);
        cluster.via(&new).add(name, "10.0.0.1");
        until_seen(&cluster);
        chaos(&cluster, "heal", &[]);
        cluster.until_healthy();
        cluster.until_settled();
    }
    cluster.assert_same_file_everywhere();
}

#[test]
fn a_partition_between_followers_stops_no_write() {
    let cluster = Cluster::under_chaos(3);
    let followers = cluster.others(&cluster.leader());
    let cut = chaos(
        &cluster,
        "partition",
        &[&followers[0], "--from", &followers[1]],
    );
    assert_eq!(faults(&cut).len(), 2, "{cut}");
    for (node, name) in cluster.names().iter().zip(["a.lan", "b.lan", "c.lan"]) {
        cluster.via(node).add(name, "10.0.0.1");
    }
    until_seen(&cluster);
    // Only faults that involve the given node are healed.
    assert_eq!(
        faults(&chaos(&cluster, "heal", &[&cluster.leader()])),
        [""; 0]
    );
    assert_eq!(faults(&chaos(&cluster, "heal", &[&followers[1]])).len(), 2);
    cluster.until_healthy();
    cluster.until_settled();
    cluster.assert_same_file_everywhere();
}

#[test]
fn a_node_that_only_the_leader_cannot_reach_is_reported() {
    let cluster = Cluster::under_chaos(3);
    let mut cut = String::new();
    wait_for("the status names the node", || {
        let leader = cluster.leader();
        let [unreachable, other] = &cluster.others(&leader)[..] else {
            panic!("three nodes")
        };
        if cut != leader {
            chaos(&cluster, "heal", &[]);
            chaos(&cluster, "partition", &[&leader, "--from", unreachable]);
            cut.clone_from(&leader);
        }
        let words = format!("{unreachable} receives no changes: {leader} cannot reach it");
        let status = cluster.via(other).status()?;
        match status.explanation.contains(&words) && status.verdict == "degraded" {
            true => Ok(()),
            false => Err(format!("{status:?}")),
        }
    });
    chaos(&cluster, "heal", &[]);
    cluster.until_healthy();
}

/// At a round trip of nearly 400 ms, the leader is still confirmed, but most changes find its lease ended.
#[test]
fn links_that_are_too_slow_for_changes_are_not_healthy() {
    let cluster = Cluster::under_chaos(3);
    chaos(&cluster, "delay", &["all", "--by", "190ms"]);
    cluster
        .via("n1")
        .until_status("the status names the round trip", |status| {
            status.verdict == "degraded"
                && status.explanation.contains("the round trip from leader")
        });
    chaos(&cluster, "heal", &[]);
    cluster.until_healthy();
}

#[test]
fn delay_and_loss_slow_writes_down_without_errors() {
    let cluster = Cluster::under_chaos(3);
    let leader = cluster.leader();
    let delay = ["all", "--by", "15ms", "--jitter", "5ms", "--seed", "7"];
    let delayed = chaos(&cluster, "delay", &delay);
    assert_eq!(faults(&delayed).len(), 6, "{delayed}");
    assert_eq!(delayed["faults"][0]["detail"], "15ms ± 5ms");
    let load = [
        "bench",
        "--for",
        "2s",
        "--writers",
        "1",
        "--readers",
        "0",
        "--via",
        &leader,
    ];
    let report = cluster.via(&leader).run(&load).json();
    let p50 = report["latency"][0]["p50_ms"].as_f64().unwrap();
    // One round trip to a follower: at least 10 ms each way.
    assert!(p50 >= 20.0, "{report}");

    chaos(&cluster, "heal", &[]);
    let lossy = chaos(&cluster, "drop", &["follower", "--probability", "5%"]);
    assert_eq!(lossy["faults"][0]["detail"], "5 %");
    let writers = Writers::start(0, cluster.clients(3));
    writers.until_more(12);
    wait_for("a loss is seen", || {
        let status = chaos(&cluster, "status", &[]);
        let mut faults = status["faults"].as_array().unwrap().iter();
        match faults.any(|fault| fault["seen"].is_string()) {
            true => Ok(()),
            false => Err(status.to_string()),
        }
    });
    chaos(&cluster, "heal", &[]);
    writers.until_more(6);
    let written = writers.stop();
    cluster.assert_true_everywhere(&written);
}

#[test]
fn a_follower_catches_up_after_its_disk_was_full() {
    let cluster = Cluster::under_chaos(3);
    cluster.via_any().add("nas.lan", "10.0.0.1");
    let follower = cluster.others(&cluster.leader()).remove(0);
    for n in 2..5 {
        chaos(&cluster, "disk-full", &[&follower]);
        let revision = cluster.via_any().add(&format!("h{n}.lan"), "10.0.0.2");
        chaos(&cluster, "heal", &[]);
        cluster.until_all_at(revision);
    }
}

#[test]
fn a_leader_with_a_full_disk_ends_and_recovers_when_it_is_healed() {
    let cluster = Cluster::under_chaos(3);
    let writers = Writers::start(0, cluster.clients(6));
    writers.until_more(12);
    let node = cluster.leader();
    chaos(&cluster, "disk-full", &[&node]);
    wait_for("the node ends and logs the cause", || {
        let log = cluster.log(&node);
        let last = log.lines().last().unwrap_or_default();
        match last.contains("ended early") && last.contains("No space left on device") {
            true => Ok(()),
            false => Err(last.to_owned()),
        }
    });
    let status = wait_for("the end is seen", || {
        let status = chaos(&cluster, "status", &[]);
        let seen = status["faults"][0]["seen"].as_str().unwrap_or_default();
        match seen.contains("the node ended (exit status: 1)") {
            true => Ok(status),
            false => Err(status.to_string()),
        }
    });
    assert_eq!(faults(&status), [format!("disk-full {node} -")]);
    // The other nodes accept writes.
    writers.until_more(12);
    chaos(&cluster, "heal", &[]);
    cluster.until_healthy();
    writers.until_more(12);
    let written = writers.stop();
    cluster.assert_true_everywhere(&written);
}

#[test]
fn a_failing_hook_degrades_the_cluster_until_the_first_change_after_heal() {
    let cluster = Cluster::under_chaos(3);
    chaos(&cluster, "hook-fail", &["n2"]);
    cluster.via("n1").add("nas.lan", "10.0.0.1");
    wait_for("the cluster is degraded", || {
        let status = cluster.status();
        match status.verdict == "degraded" && status.explanation.contains("n2: the hook `chaos`") {
            true => Ok(()),
            false => Err(format!("{status:?}")),
        }
    });
    let seen = until_seen(&cluster);
    assert_eq!(faults(&seen), ["hook-fail n2 -"]);
    chaos(&cluster, "heal", &["n2"]);
    cluster.via("n1").add("tv.lan", "10.0.0.2");
    cluster.until_healthy();
}

#[test]
fn killed_and_paused_nodes_are_reported_and_run_again_when_healed() {
    let cluster = Cluster::of(3);
    chaos(&cluster, "kill", &["n1"]);
    chaos(&cluster, "pause", &["n2"]);
    let seen = until_seen(&cluster);
    assert_eq!(faults(&seen), ["kill n1 -", "pause n2 -"]);
    let words = |n: usize| seen["faults"][n]["seen"].as_str().unwrap().to_owned();
    assert!(words(0).contains("is gone (signal: 9"), "{seen}");
    assert!(words(1).contains("is stopped"), "{seen}");
    chaos(&cluster, "heal", &[]);
    cluster.until_healthy();

    // Faults that need `dev --chaos` are refused with a hint.

    for (verb, words) in [
        ("partition", &["n1"][..]),
        ("delay", &["n1", "--by", "1ms"]),
        ("drop", &["n1", "--probability", "0.5"]),
        ("disk-full", &["n1"]),
        ("hook-fail", &["n1"]),
    ] {
        let refusal = cluster.chaos(verb, words).refused(2, "NO_CHAOS");
        assert!(refusal.hint.contains("dev --chaos"), "{refusal:?}");
    }
    cluster.chaos("heal", &["n9"]).refused(4, "NOT_FOUND");
}

#[test]
fn a_role_means_the_node_that_had_it_when_the_fault_began() {
    let cluster = Cluster::under_chaos(3);
    let node_of = |verb: &str, role: &str| {
        let answer = chaos(&cluster, verb, &[role]);
        answer["nodes"][0]["name"].as_str().unwrap().to_owned()
    };
    for (fault, end) in [
        ("kill", "restart"),
        ("pause", "resume"),
        ("partition", "heal"),
    ] {
        for role in ["leader", "follower"] {
            let node = node_of(fault, role);
            if role == "leader" {
                until_replaced(&cluster, &node);
            }
            assert_eq!(node_of(end, role), node, "{fault} {role}");
            cluster.until_healthy();
        }
    }
    assert_eq!(faults(&chaos(&cluster, "status", &[])), [""; 0]);
}

#[test]
fn a_node_that_ended_by_itself_is_reported_until_it_is_healed() {
    let cluster = Cluster::under_chaos(3);
    let process = process_of(&cluster.node_dir("n3")).unwrap();
    kill_process(process, Signal::KILL).unwrap();
    let status = wait_for("its end is seen", || {
        let status = chaos(&cluster, "status", &[]);
        match faults(&status).is_empty() {
            false => Ok(status),
            true => Err(status.to_string()),
        }
    });
    assert_eq!(faults(&status), ["ended n3 -"]);
    assert_eq!(status["faults"][0]["seen"], "signal: 9 (SIGKILL)");
    let run = cluster.chaos("run", &["--seed", "1"]);
    let refusal = run.refused(3, "CHAOS_IN_FORCE");
    assert!(refusal.message.contains("n3"), "{refusal:?}");
    assert_eq!(faults(&chaos(&cluster, "heal", &[])), ["ended n3 -"]);
    cluster.until_healthy();

    // With `dev` itself paused, the command must end at its timeout.
    let dev = cluster.dev_process();
    kill_process(dev, Signal::STOP).unwrap();
    let words = ["--timeout", "300ms"];
    let status_output = cluster.chaos("status", &words);
    let healed = cluster.chaos("heal", &words);
    kill_process(dev, Signal::CONT).unwrap();
    let refusal = status_output.refused(5, "TIMEOUT");
    assert!(refusal.message.contains("300ms"), "{refusal:?}");
    healed.refused(7, "OUTCOME_UNKNOWN");
}

#[test]
fn a_partition_without_a_link_is_refused() {
    let cluster = Cluster::under_chaos(1);
    for words in [&["all"][..], &["n1"], &["n1", "--from", "n1"]] {
        cluster
            .chaos("partition", words)
            .refused(2, "INVALID_ARGUMENT");
    }
}

#[test]
fn a_run_applies_its_plan_verifies_each_fault_and_heals_all() {
    let plan = || {
        let words = [
            "--format", "json", "chaos", "run", "--seed", "16", "--for", "13s", "--plan",
        ];
        CommandOutput::of(output_within(&mut binary(words), Duration::from_secs(60))).json()
    };
    let planned = plan();
    assert_eq!(planned, plan(), "the same seed");
    let cluster = Cluster::under_chaos(3);
    cluster.via_any().add("nas.lan", "10.0.0.1");
    let ran = chaos(&cluster, "run", &["--seed", "16", "--for", "13s"]);
    assert_eq!(ran["passed"], true, "{ran}");
    let faults = |of: &Value| -> Vec<_> {
        let faults = of["faults"].as_array().unwrap().iter();
        faults
            .map(|fault| ["fault", "detail", "on"].map(|key| fault[key].clone()))
            .collect()
    };
    assert_eq!(faults(&ran), faults(&planned));
    assert!(faults(&ran).len() >= 2, "{ran}");
    for fault in ran["faults"].as_array().unwrap() {
        assert!(fault["seen"].is_string(), "{fault}");
    }
    assert!(
        ran["writes"]["acknowledged"].as_u64().unwrap() > 10,
        "{ran}"
    );
    let status = chaos(&cluster, "status", &[]);
    assert_eq!(status["faults"], Value::Array(Vec::new()));
    let left = cluster.via_any().list("linearizable");
    assert_eq!(left, [("nas.lan".to_owned(), "10.0.0.1".to_owned())]);

    // A run does not start while another fault is active.
    chaos(&cluster, "pause", &["follower"]);
    let words = ["--seed", "1"];
    cluster.chaos("run", &words).refused(3, "CHAOS_IN_FORCE");
}

#[test]
fn an_interrupted_run_heals_its_faults_and_is_reported() {
    let cluster = Cluster::under_chaos(3);
    let report = cluster.scratch("report.xml");
    let mut child = binary(["chaos", "run", "--seed", "7", "--dir"])
        .arg(cluster.dir())
        .arg("--junit")
        .arg(&report)
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines();
    let plan = lines.next().unwrap().unwrap();
    assert!(
        plan.ends_with("--seed 7"),
        "the first line has no seed: {plan}"
    );
    let first = lines.next().unwrap().unwrap();
    assert!(first.starts_with("chaos: "), "{first}");
    assert!(!faults(&chaos(&cluster, "status", &[])).is_empty());
    let id = i32::try_from(child.id()).unwrap();
    kill_process(Pid::from_raw(id).unwrap(), Signal::INT).unwrap();
    let status = child.wait().unwrap();
    let errors: Vec<_> = lines.map(Result::unwrap).collect();
    assert_eq!(status.code(), Some(130), "{errors:?}");
    let xml = fs::read_to_string(report).unwrap();
    assert_eq!(xml.matches("<error ").count(), 1, "{xml}");
    assert_eq!(faults(&chaos(&cluster, "status", &[])), [""; 0]);
    cluster.until_healthy();
    assert_eq!(cluster.via_any().list("linearizable"), []);
}

/// With default settings. The round trip is longer than the interval of heartbeats.
#[test]
fn a_cluster_with_slow_links_accepts_writes_and_elects_a_leader() {
    let cluster = Cluster::under_chaos(3);
    chaos(&cluster, "delay", &["all", "--by", "120ms"]);
    for n in 1..=8 {
        cluster
            .via_any()
            .add(&format!("pc{n}.lan"), &format!("10.0.1.{n}"));
    }
    assert_eq!(cluster.via_any().list("linearizable").len(), 8);
    let old = cluster.leader();
    cluster.kill([&old]);
    let new = until_replaced(&cluster, &old);
    let revision = cluster.via(&new).add("nas.lan", "10.0.0.1");
    chaos(&cluster, "heal", &[]);
    cluster.until_all_at(revision);
    cluster.assert_same_file_everywhere();
}

#[test]
fn a_leader_with_slow_links_transfers_leadership_once_and_not_during_an_edit_session() {
    let cluster = Cluster::under_chaos(3);
    let old = cluster.leader();
    // Without an edit session, the leader transfers leadership after some 10 s: five comparisons of its links.
    let write = || {
        let load = ["bench", "--for", "13s", "--writers", "1", "--via", &old];
        cluster.via(&old).run(&load).json();
    };
    let editor = Editor::start(cluster.via(&old));
    let nas = ["--hostname", "nas.lan", "--ip", "10.0.0.7"];
    editor.run(&[&["session", "add"], &nas[..]].concat()).json();
    // The round trip from the leader takes 120 ms, that between the others next to nothing.
    chaos(&cluster, "delay", &[&old, "--by", "60ms"]);
    write();
    editor.run(&["session", "finish"]).json();
    until_replaced(&cluster, &old);

    write();
    let logs = cluster.names().into_iter().map(|name| cluster.log(&name));
    let transfers = logs.map(|log| log.matches("node with much faster links").count());
    assert_eq!(transfers.sum::<usize>(), 1);
    let revision = cluster.via_any().add("tv.lan", "10.0.0.8");
    chaos(&cluster, "heal", &[]);
    cluster.until_all_at(revision);
    cluster.assert_same_file_everywhere();
}
