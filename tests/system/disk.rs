//! Disk errors of a running node: it ends and logs the cause, the other nodes accept writes, and it recovers.
//!
//! These tests use real file systems and need root and loop devices, like those in `power_cut`.
//! `tests/service/disk_errors.rs` fails single calls.

use std::fs::{self, File};
use std::io::{ErrorKind, Write as _};
use std::path::Path;

use test_support::fill_disk;

use crate::power_cut::MachineCluster;
use crate::support::{ClusterPermit, Writers, in_mount_namespace, wait_for};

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
