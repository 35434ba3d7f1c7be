//! Disk errors of a running node: it ends and logs the cause, the other nodes accept writes, and it recovers.
//! Little free space is a warning before that.
//!
//! These tests use real file systems and need root and loop devices, like those in `power_cut`.
//! `tests/service/disk_errors.rs` fails single calls.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write as _};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;

use serde_json::Value;
use test_support::fill_disk;

use crate::power_cut::MachineCluster;
use crate::support::{Cluster, ClusterPermit, Writers, in_mount_namespace, wait_for};

#[test]
fn a_node_with_a_failing_disk_ends_and_logs_the_error() {
    let _slot = ClusterPermit::take();
    in_mount_namespace(|dir| {
        // The shutdown request of a power cut, while the process runs.
        fails(dir, "Input/output error", |setup, node| {
            setup.machines[node].cut();
        });
    });
}

#[test]
fn a_node_with_a_full_disk_ends_and_logs_the_error() {
    let _slot = ClusterPermit::take();
    in_mount_namespace(|dir| {
        fails(dir, "No space left on device", |setup, node| {
            fill(&setup.machines[node].path(FILLER));
        });
    });
}

#[test]
fn little_free_space_is_a_warning_and_the_remedy_for_the_stopped_node_names_its_disk() {
    let _slot = ClusterPermit::take();
    in_mount_namespace(|dir| {
        let mut setup = MachineCluster::new(dir);
        let cluster = &setup.cluster;
        let leader = cluster.leader();
        let node = cluster.others(&leader).remove(0);
        let machine = &setup.machines[&node];
        let data = machine.path("data");

        fill(&machine.path(FILLER));
        let space = format!("nearly full (0 KiB free for {})", data.display());
        let warning = until_problem(cluster, &leader, "DISK_FULL");
        assert_eq!(warning["fact"], format!("the disk of {node} is {space}"));
        assert_eq!(warning["subject"]["name"], node);
        // The leader remembers what its polls have found, and logs that.
        wait_for("the leader logs the warning", || {
            let log = cluster.log(&leader);
            log.contains("DISK_FULL").then_some(()).ok_or(log)
        });

        let writers = Writers::start(0, cluster.clients(6));
        let silent = until_problem(cluster, &leader, "NODE_SILENT");
        writers.stop();
        let remedy = silent["remedy"]["text"].as_str().unwrap();
        assert!(remedy.contains(&space), "{remedy}");

        fs::remove_file(machine.path(FILLER)).unwrap();
        cluster.restart([&node]);
        cluster.until_healthy();
        assert_eq!(problem(cluster, &leader, "DISK_FULL").ok(), None);
        setup.cluster.stop();
    });
}

#[test]
fn a_small_tmpfs_has_a_warning_only_while_it_is_nearly_full_and_takes_changes_that_fit() {
    let _slot = ClusterPermit::take();
    in_mount_namespace(|dir| {
        let mut mount = Command::new("mount");
        mount
            .args(["-t", "tmpfs", "-o", "size=1m", "none"])
            .arg(dir);
        assert!(mount.status().unwrap().success());
        let mut cluster = Cluster::of(1);
        cluster.stop();
        let hosts = dir.join("hosts").display().to_string();
        cluster.configure("n1", "path = \"hosts\"", &format!("path = \"{hosts}\""));
        cluster.start();

        fs::write(dir.join(FILLER), vec![1; 1000 << 10]).unwrap();
        let warning = until_problem(&cluster, "n1", "DISK_FULL");
        assert!(warning["fact"].to_string().contains(&hosts), "{warning}");
        assert_eq!(cluster.status().verdict, "healthy");
        assert!(metrics(&cluster).contains("\nrouter_hosts_disk_space_low 1\n"));

        // The hosts file takes changes while they fit into its blocks.
        fill(&dir.join(FILLER));
        let line = |line: &str| cluster.via("n1").line(line);
        line("host add nas.lan 10.0.0.7 --wait -f json").json();
        let written = fs::read_to_string(&hosts).unwrap();
        assert!(written.contains("10.0.0.7 nas.lan\n"), "{written}");
        assert_eq!(cluster.status().verdict, "healthy");

        let label = "a".repeat(50);
        let aliases =
            (0..24).map(|number| format!(" --alias {label}.{label}.{label}.{label}.n{number}.lan"));
        let add = format!(
            "host add long.lan 10.0.0.8 -f json{}",
            String::from_iter(aliases)
        );
        line(&add).json();
        until_problem(&cluster, "n1", "FILE_UNWRITABLE");
        assert_eq!(fs::read_to_string(&hosts).unwrap(), written);

        fs::write(dir.join(FILLER), vec![1; 900 << 10]).unwrap();
        wait_for("the warning ends", || {
            match problem(&cluster, "n1", "DISK_FULL") {
                Ok(warning) => Err(warning.to_string()),
                Err(_) => Ok(()),
            }
        });
        cluster.stop();
    });
}

fn metrics(cluster: &Cluster) -> String {
    let mut port = TcpStream::connect(cluster.health("n1")).unwrap();
    let request = b"GET /metrics HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\r\n";
    port.write_all(request).unwrap();
    io::read_to_string(port).unwrap()
}

fn until_problem(cluster: &Cluster, node: &str, code: &str) -> Value {
    wait_for(&format!("{node} reports {code}"), || {
        problem(cluster, node, code)
    })
}

/// The problem with this code in the status at `node`, or else the whole status.
fn problem(cluster: &Cluster, node: &str, code: &str) -> Result<Value, String> {
    let status = cluster.via(node).line("status -f json").stdout;
    let status: Value = serde_json::from_str(&status).unwrap();
    let mut problems = status["problems"].as_array().into_iter().flatten();
    let found = problems.find(|problem| problem["code"] == code);
    found.cloned().ok_or_else(|| status.to_string())
}

const FILLER: &str = "filler";

/// Fills a file system to its last byte.
fn fill(path: &Path) {
    fill_disk(path);
    let mut filler = File::options().append(true).open(path).unwrap();
    let full = loop {
        if let Err(error) = filler.write_all(&[1; 512]) {
            break error;
        }
    };
    assert_eq!(full.kind(), ErrorKind::StorageFull);
}

/// Fails the leader's disk with `fail`; the leader must end with `words` in its last log line.
fn fails(dir: &Path, words: &str, fail: impl FnOnce(&MachineCluster, &str)) {
    let mut setup = MachineCluster::new(dir);
    let cluster = &setup.cluster;
    let writers = Writers::start(0, cluster.clients(6));
    writers.until_more(20);
    let node = cluster.leader();
    fail(&setup, &node);
    wait_for(&format!("{node} ends and logs {words:?}"), || {
        let log = cluster.log(&node);
        let last = log.lines().last().unwrap_or_default();
        // The last line names the part that has failed, and the cause.
        match last.contains("ended early") && last.contains(words) {
            true => Ok(()),
            false => Err(last.to_owned()),
        }
    });
    wait_for(&format!("{node} has ended"), || {
        let states = cluster.chaos("status", &[]).json();
        let mut nodes = states["nodes"].as_array().unwrap().iter();
        let state = nodes.find(|state| state["name"] == *node).unwrap()["state"].clone();
        match state == "ended" {
            true => Ok(()),
            false => Err(state.to_string()),
        }
    });
    // The other nodes accept writes.
    writers.until_more(20);
    setup.machines[&node].restart();
    let filler = setup.machines[&node].path(FILLER);
    if filler.exists() {
        fs::remove_file(filler).unwrap();
    }
    cluster.restart([&node]);
    cluster.until_healthy();
    writers.until_more(8);
    let written = writers.stop();
    cluster.assert_true_everywhere(&written);
    setup.cluster.stop();
}
