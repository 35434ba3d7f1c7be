//! `assert`: passes if the condition holds; otherwise it reports the differences.

use std::fs;
use std::process::Stdio;
use std::time::Duration;

use serde_json::Value;

use crate::support::{
    Cli, Cluster, ClusterPermit, CommandOutput, binary, free_ports, output_within, wait_for,
};

/// The differences that a failed assertion reports, one per line.
#[track_caller]
fn differences(output: &CommandOutput, words: &str) -> Vec<String> {
    let refusal = output.refused(1, "ASSERTION");
    assert!(refusal.message.contains(words), "{refusal:?}");
    let report: Value = serde_json::from_str(&output.stdout).unwrap();
    assert_eq!(report["holds"], false);
    let problems = report["problems"].as_array().unwrap().iter();
    problems
        .map(|line| line.as_str().unwrap().to_owned())
        .collect()
}

fn all(cluster: &Cluster) -> Cli {
    cluster.via_all(&cluster.names())
}

#[test]
fn a_cluster_is_converged_when_its_faults_are_over_and_not_before() {
    let cluster = Cluster::under_chaos(3);
    let client = all(&cluster);
    client.add("nas.lan", "10.0.0.1");
    let holds = client
        .run(&["assert", "converged", "--within", "90s"])
        .json();
    assert_eq!(
        (&holds["assertion"], &holds["holds"]),
        (&"converged".into(), &true.into())
    );

    let old = cluster.leader();
    cluster.chaos("partition", &[&old]).json();
    // A lost connection is seen from both sides until it is healed.
    let output = client.run(&["assert", "converged", "--within", "4s"]);
    let problems = differences(&output, "does not");
    let blind = format!("{old} does not reach ");
    assert!(
        problems.iter().any(|line| line.starts_with(&blind)),
        "{problems:?}"
    );
    cluster.chaos("heal", &[]).json();
    client
        .run(&["assert", "converged", "--within", "90s"])
        .json();
}

#[test]
fn equal_names_the_file_that_is_not_and_the_node_that_does_not_answer() {
    let cluster = Cluster::of(3);
    let added = cluster
        .via_any()
        .try_add("nas.lan", "10.0.0.1", &["--wait=published"]);
    added.json();
    let dir = cluster.dir();
    let on_disk = [
        "assert",
        "equal",
        "--within",
        "90s",
        "--dir",
        dir.to_str().unwrap(),
    ];
    let client = all(&cluster);
    client.run(&on_disk).json();
    // With `--dir`, the directory names the cluster; the environment does not count.
    let mut elsewhere = binary(["--format", "json"]);
    elsewhere
        .args(on_disk)
        .env("ROUTER_HOSTS_CONFIG", "/elsewhere");
    elsewhere.env("ROUTER_HOSTS_SERVER", "elsewhere.test:1");
    CommandOutput::of(output_within(&mut elsewhere, Duration::from_secs(180))).json();

    // The node reports its old file until it checks the disk again.
    let hosts = cluster.node_dir("n2").join("hosts");
    let output = wait_for(
        "the foreign line is found before the node removes it",
        || {
            let text = fs::read_to_string(&hosts).unwrap() + "10.6.6.6 intruder.lan\n";
            fs::write(&hosts, text).unwrap();
            let output = client.run(&["assert", "equal", "--dir", dir.to_str().unwrap()]);
            match output.status {
                1 => Ok(output),
                _ => Err(format!("{output:?}")),
            }
        },
    );
    let problems = differences(&output, "n2");
    assert!(problems[0].contains("differ on the disk"), "{problems:?}");

    cluster.kill(["n3"]);
    let problems = differences(&cluster.via("n1").run(&["assert", "equal"]), "n3");
    assert!(
        problems[0].starts_with("n3 does not answer"),
        "{problems:?}"
    );
    cluster.kill(["n1", "n2"]);
    let output = client.run(&["assert", "converged", "--within", "1s"]);
    output.refused(5, "UNAVAILABLE");
}

#[test]
fn writes_that_were_acknowledged_are_looked_for_and_all_of_it_stands_in_one_report() {
    let cluster = Cluster::of(1);
    let client = cluster.via("n1");
    let (acked, report) = (cluster.scratch("acked"), cluster.scratch("report.xml"));
    let (acked, report) = (acked.to_str().unwrap(), report.to_str().unwrap());
    let load = [
        "bench",
        "--for",
        "1s",
        "--writers",
        "2",
        "--readers",
        "0",
        "--acked",
        acked,
    ];
    client.run(&load).json();
    let assert = |name: &str| {
        let words = [
            "assert",
            "no-lost-writes",
            acked,
            "--junit",
            report,
            "--name",
            name,
        ];
        client.run(&words)
    };
    let kept = assert("before & after").json();
    assert!(
        kept["detail"]
            .as_str()
            .unwrap()
            .ends_with("acknowledged writes are there")
    );

    let lines = fs::read_to_string(acked).unwrap();
    let lost = lines.lines().next().unwrap().split(' ').nth(1).unwrap();
    client.run(&["host", "delete", lost]).json();
    let problems = differences(&assert("one is deleted"), "missing");
    assert_eq!(problems.len(), 1);
    cluster.kill(["n1"]);
    assert("nobody answers").refused(5, "UNAVAILABLE");
    fs::write(acked, "").unwrap();

    let xml = fs::read_to_string(report).unwrap();
    let count = |word: &str| xml.matches(word).count();
    assert_eq!(count("<testcase "), 3, "{xml}");
    assert_eq!((count("<failure "), count("<error ")), (1, 1), "{xml}");
    assert!(xml.contains("name=\"before &amp; after\""), "{xml}");

    cluster.restart(["n1"]);
    cluster.leader();
    let words = ["assert", "no-lost-writes", acked];
    let nothing = differences(&client.run(&words), "nothing is proved");
    assert_eq!(nothing.len(), 1);
    fs::write(report, "<html>\n").unwrap();
    assert("foreign").refused(2, "JUNIT");
}

#[test]
fn an_assertion_waits_for_a_dev_that_starts() {
    let _slot = ClusterPermit::take();
    let place = tempfile::tempdir().unwrap();
    let dir = place.path().join("lab");
    let mut assertion = binary(["assert", "converged", "--within", "90s", "--dir"])
        .arg(&dir)
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    // `cat` ends when this process closes the pipe.
    let port = free_ports().to_string();
    let mut dev = binary(["dev", "--nodes", "1", "--base-port", &port, "--dir"])
        .arg(&dir)
        .args(["--run", "cat"])
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let passed = assertion.wait().unwrap();
    assert!(dev.wait().unwrap().success());
    assert!(passed.success(), "{passed}");
}
