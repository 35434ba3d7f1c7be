//! The examples of `dev` in the README.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::process::Stdio;
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};

use crate::support::dev::{dev, new_dev};
use crate::support::{
    ClusterPermit, CommandOutput, Service, binary, free_ports, output_within, process_of, wait_for,
};

#[test]
fn dev_imports_the_home_network_and_writes_equal_files() {
    let output = dev(&["--import", "examples/home.hosts", "--once"]);
    assert_eq!(output.status, 0, "{output:?}");
    assert!(output.stdout.ends_with("\n\n3 equal files\n"), "{output:?}");
    let hashes: Vec<_> = output
        .stdout
        .split_whitespace()
        .filter(|word| word.len() == 64 && word.bytes().all(|byte| byte.is_ascii_hexdigit()))
        .collect();
    assert_eq!(hashes.len(), 3, "{output:?}");
    assert!(hashes.iter().all(|hash| hash == &hashes[0]), "{output:?}");
}

#[test]
fn the_failover_example_ends_with_equal_files() {
    let output = dev(&["--run", "sh", "examples/failover.sh"]);
    assert_eq!(output.status, 0, "{output:?}");
    for step in [
        "== add nas.lan through",
        "== change nas.lan through",
        "== kill the leader,",
        "== add printer.lan:",
        "== compare the hosts files",
        "3 equal files, with everything that was acknowledged",
    ] {
        assert!(output.stdout.contains(step), "{step}: {output:?}");
    }
}

#[test]
fn the_chaos_example_ends_with_a_report_without_failures() {
    let place = tempfile::tempdir().unwrap();
    let report = place.path().join("report.xml");
    let report = report.to_str().unwrap();
    // The shortest schedule has one fault.
    let run = ["--chaos", "--run", "env", "CHAOS_FOR=12s", "sh"];
    let output = dev(&[&run[..], &["examples/chaos.sh", report]].concat());
    assert_eq!(output.status, 0, "{output:?}");
    for step in [
        "== cut the leader off",
        "== kill a follower",
        "== heal everything",
        "== what has to be true now",
        "1 fault: passed",
    ] {
        assert!(output.stdout.contains(step), "{step}: {output:?}");
    }
    let xml = fs::read_to_string(report).unwrap();
    assert_eq!(xml.matches("<testcase ").count(), 5, "{xml}");
    assert!(
        !xml.contains("<failure") && !xml.contains("<error"),
        "{xml}"
    );
}

#[test]
fn a_node_that_stops_at_a_planned_full_disk_is_no_error() {
    let script = "router-hosts chaos disk-full follower && router-hosts host add db.lan 10.0.0.9 &&
        until router-hosts chaos status | grep -q 'the node ended'; do sleep 0.1; done";
    let output = dev(&["--chaos", "--run", "sh", "-c", script]);
    assert_eq!(output.status, 0, "{output:?}");
    assert!(
        output.stderr.contains("stopped at its full disk"),
        "{output:?}"
    );
    assert!(!output.stderr.contains("error:"), "{output:?}");
}

#[test]
fn the_report_has_the_result_of_the_command_and_of_no_earlier_run() {
    let place = tempfile::tempdir().unwrap();
    let path = place.path().join("report.xml");
    let options = ["--nodes", "1", "--junit", path.to_str().unwrap(), "--run"];
    for (command, status, counts) in [
        ("true", 0, r#"failures="0" errors="0""#),
        ("false", 1, r#"failures="1" errors="0""#),
        ("/nowhere", 1, r#"failures="0" errors="1""#),
    ] {
        let output = dev(&[&options[..], &[command]].concat());
        assert_eq!(output.status, status, "{output:?}");
        let xml = fs::read_to_string(&path).unwrap();
        assert_eq!(xml.matches("<testcase ").count(), 1, "{xml}");
        assert!(xml.contains(counts) && xml.contains(command), "{xml}");
    }
    // A script without `set -e`, whose assertion fails, or is undecided.
    for assertion in ["no-lost-writes /dev/null", "resolves db.lan 10.0.0.9"] {
        let script = format!("router-hosts assert {assertion} --junit \"$0\"; true");
        let run = ["sh", "-c", &script, path.to_str().unwrap()];
        let output = dev(&[&options[..], &run].concat());
        let is_named = output.stderr.contains("report.xml has not passed");
        assert!(output.status == 1 && is_named, "{output:?}");
        let xml = fs::read_to_string(&path).unwrap();
        assert!(!xml.contains(r#"failures="0" errors="0""#), "{xml}");
    }
    fs::write(&path, "a letter").unwrap();
    assert_eq!(dev(&[&options[..], &["true"]].concat()).status, 2);
    assert_eq!(fs::read_to_string(&path).unwrap(), "a letter");
}

#[test]
fn each_fault_that_no_query_has_met_is_named_at_the_end() {
    let script = "set -e; fault='router-hosts chaos dns'
        $fault own.lan --answer 10.0.0.1; router-hosts assert resolves own.lan 10.0.0.1
        $fault over.lan --timeout --for 1ms
        $fault healed.lan --refused; router-hosts chaos heal; echo healed >&2
        $fault db.lan --nxdomain; $fault db.lan --servfail; exit $0";
    let run = |options: &[&str], status| {
        let start = ["--nodes", "1", "--dns", "127.0.0.1:0"];
        let output = dev(&[&start[..], options, &["--run", "sh", "-c", script, status]].concat());
        let (_, end) = output.stderr.split_once("healed\n").unwrap();
        for fault in [
            "own.lan answer",
            "over.lan timeout",
            "healed.lan refused",
            "db.lan nxdomain",
            "db.lan servfail",
        ] {
            assert!(end.contains(fault), "{fault}: {output:?}");
        }
        output.status
    };
    assert_eq!(run(&[], "0"), 0);
    assert_eq!(run(&["--require-faults"], "0"), 1);
    assert_eq!(run(&["--require-faults"], "9"), 9);
}

#[test]
fn required_faults_fail_a_command_that_sets_none() {
    let start = ["--nodes=1", "--dns=127.0.0.1:0", "--require-faults"];
    let script = "router-hosts chaos heal nope.lan; true";
    let output = dev(&[&start[..], &["--run", "sh", "-c", script]].concat());
    assert_eq!(output.status, 1, "{output:?}");
    for words in ["no DNS fault has that name", "has set no DNS fault"] {
        assert!(output.stderr.contains(words), "{output:?}");
    }
}

#[test]
fn dev_ends_with_the_status_of_its_command() {
    let output = dev(&["--nodes", "1", "--run", "sh", "-c", "exit 9"]);
    assert_eq!(output.status, 9, "{output:?}");
}

#[test]
fn dev_and_its_command_follow_the_format_of_the_environment() {
    let _permit = ClusterPermit::take();
    let run = ["--run", "printenv", "ROUTER_HOSTS_FORMAT"];
    for (options, start) in [(&["--once"][..], "{"), (&run, "json\n")] {
        let mut command = new_dev();
        command.args(["--nodes", "1"]).args(options);
        command.env("ROUTER_HOSTS_FORMAT", "json");
        let output = output_within(&mut command, Duration::from_secs(60));
        assert!(output.stdout.starts_with(start.as_bytes()), "{output:?}");
    }
}

#[test]
fn allow_checks_adds_a_network_to_those_in_the_configuration() {
    let place = tempfile::tempdir().unwrap();
    let dir = ["--dir", place.path().to_str().unwrap()];
    let output = dev(&[&dir[..], &["--nodes", "1", "--once"]].concat());
    assert_eq!(output.status, 0, "{output:?}");
    let config = place.path().join("n1/config.toml");
    let edited = fs::read_to_string(&config).unwrap() + "[checks]\nallow = []\n";
    fs::write(&config, edited).unwrap();
    let port = free_ports();
    let _service = Service::start(([127, 0, 0, 2], port).into());
    let script = format!(
        "set -e; router-hosts failover set db.lan --to 127.0.0.2 --to 127.0.0.3 --check tcp:{port} >&2
         until router-hosts failover show db.lan -f table | grep -q 'n1: up'; do sleep 0.1; done
         router-hosts failover show db.lan -f table"
    );
    let _slot = ClusterPermit::take();
    let mut command = binary(["dev", "--allow-checks", "127.0.0.2/32"]);
    command.args(dir).args(["--run", "sh", "-c", &script]);
    let output = CommandOutput::of(output_within(&mut command, Duration::from_secs(60)));
    assert_eq!(output.status, 0, "{output:?}");
    let mut lines = output.stdout.lines();
    let is_refused = |line: &str| line.contains("127.0.0.3") && line.contains("not allowed");
    assert!(lines.any(is_refused), "{output:?}");
}

#[test]
fn processes_that_the_command_leaves_end_with_dev() {
    let place = tempfile::tempdir().unwrap();
    let file = place.path().join("id");
    let script = "sleep 600 >/dev/null 2>&1 & echo $! > \"$0\"";
    let run = ["--nodes", "1", "--run", "sh", "-c", script];
    let output = dev(&[&run[..], &[file.to_str().unwrap()]].concat());
    assert_eq!(output.status, 0, "{output:?}");
    let id = fs::read_to_string(file).unwrap();
    wait_for("the process has ended", || {
        test_support::process::command_line(id.trim()).map_or(Ok(()), Err)
    });
}

/// Sends SIGTERM to `dev` after its script has printed a line, and returns the exit status of `dev`.
fn status_after_sigterm(script: &str, argument: &str) -> Option<i32> {
    let _slot = ClusterPermit::take();
    let mut child = new_dev()
        .args(["--nodes", "1", "--run", "sh", "-c", script, argument])
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let mut stdout = BufReader::new(child.stdout.take().unwrap());
    let mut line = String::new();
    stdout.read_line(&mut line).unwrap();
    assert_eq!(line, "ready\n");
    kill_process(Pid::from_child(&child), Signal::TERM).unwrap();
    child.wait().unwrap().code()
}

#[test]
fn dev_ends_after_a_signal_whatever_its_command_does() {
    // The command exits with 0, or ignores the signal.
    for on_signal in ["exit 0", ""] {
        let script = format!("trap '{on_signal}' TERM; echo ready; while :; do sleep 0.1; done");
        assert_eq!(status_after_sigterm(&script, "sh"), Some(143), "{script}");
    }
}

#[test]
fn processes_of_the_command_have_time_to_end_after_a_signal() {
    let place = tempfile::tempdir().unwrap();
    let file = place.path().join("ended");
    // The shell ends at once, and the process in the background a second later.
    let script = "(trap 'sleep 1; echo > \"$0\"; exit' TERM; echo ready; while :; do sleep 0.1; done) & wait";
    let status = status_after_sigterm(script, file.to_str().unwrap());
    assert_eq!(status, Some(143));
    assert!(file.exists());
}

#[test]
fn the_directory_of_a_killed_dev_is_removed_by_the_next() {
    let _slot = ClusterPermit::take();
    let place = tempfile::tempdir().unwrap();
    let directories = || -> Vec<_> {
        let entries = fs::read_dir(place.path()).unwrap();
        entries.map(|entry| entry.unwrap().path()).collect()
    };
    // The command ends when this process closes the pipe.
    let run = ["--run", "sh", "-c", "echo ready; exec cat"];
    let mut child = new_dev()
        .args(["--nodes", "1"])
        .args(run)
        .env("TMPDIR", place.path())
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let mut stdout = BufReader::new(child.stdout.take().unwrap());
    stdout.read_line(&mut String::new()).unwrap();
    child.kill().unwrap();
    child.wait().unwrap();
    let left = directories();
    assert!(left[0].join("ca/ca.key").exists(), "{left:?}");
    wait_for("its node has ended", || {
        match process_of(&left[0].join("n1")) {
            None => Ok(()),
            Some(process) => Err(format!("{process:?}")),
        }
    });

    let mut next = new_dev();
    next.args(["--nodes", "1", "--once"])
        .env("TMPDIR", place.path());
    let output = CommandOutput::of(output_within(&mut next, Duration::from_secs(180)));
    assert_eq!(output.status, 0, "{output:?}");
    assert!(directories().is_empty(), "{:?}", directories());
}

#[test]
fn health_inside_dev_checks_the_nodes_of_that_cluster() {
    let script = "router-hosts health live -f csv && router-hosts chaos kill n2 >/dev/null && router-hosts health live";
    let output = dev(&["--nodes", "2", "--run", "sh", "-c", script]);
    for node in ["\nn1/", "\nn2/"] {
        assert!(output.stdout.contains(node), "{output:?}");
    }
    assert_eq!(output.status, 5, "{output:?}");
    assert!(output.stderr.contains("error: n2: no answer"), "{output:?}");
}
