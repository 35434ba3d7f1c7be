//! Disk errors of a running node: it ends and logs the cause, the other nodes accept writes, and it recovers.
//!
//! These tests use real file systems and need root and loop devices, like those in `power_cut`.
//! `tests/service/disk_errors.rs` fails single calls.

use std::fs::{self, File};
use std::io::{ErrorKind, Seek as _, SeekFrom, Write as _};
use std::path::Path;
use std::process::{Command, Stdio};

use crate::power_cut::MachineCluster;
use crate::support::{ClusterPermit, Writers, in_mount_namespace, wait_for};

#[test]
fn a_node_with_a_failing_disk_ends_and_logs_the_error() {
    let _slot = ClusterPermit::take();
    in_mount_namespace(
        "disk::a_node_with_a_failing_disk_ends_and_logs_the_error",
        |dir| {
            // The shutdown request of a power cut, while the process runs.
            fails(dir, "Input/output error", |setup, node| {
                setup.machines[node].cut();
            });
        },
    );
}

#[test]
fn a_node_with_a_full_disk_ends_and_logs_the_error() {
    let _slot = ClusterPermit::take();
    in_mount_namespace(
        "disk::a_node_with_a_full_disk_ends_and_logs_the_error",
        |dir| {
            fails(dir, "No space left on device", |setup, node| {
                fill(&setup.machines[node].path(FILLER));
            });
        },
    );
}

const FILLER: &str = "filler";

/// Allocates all free blocks of a file system; most are not written.
fn fill(path: &Path) {
    let mut filler = File::create(path).unwrap();
    for size in (12..30).rev().map(|bits| 1_u64 << bits) {
        loop {
            let from = filler.metadata().unwrap().len();
            let mut take = Command::new("fallocate");
            take.args(["--offset", &from.to_string(), "--length", &size.to_string()]);
            let taken = take.arg(path).stderr(Stdio::null()).status().unwrap();
            if !taken.success() {
                // A failed call may have allocated some blocks.
                break;
            }
        }
    }
    filler.seek(SeekFrom::End(0)).unwrap();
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
