//! A process with openraft and the real store, killed during its writes.
//!
//! This does not cover power cuts, because the page cache survives; but threads, locks, files and
//! sled are real.

use std::env;
use std::io::{BufRead as _, BufReader, Write as _};
use std::path::Path;
use std::process::{Command, Stdio};

use hosts::Hostname;
use raft_store::Environment;

use super::single_node::SingleNode;
use crate::driver::open;

/// The directory of the child process; set only for it.
const CHILD_DIR: &str = "RAFT_STORE_TEST_NODE_DIR";
/// The number of kills: 20 by default.
const ROUNDS: &str = "RAFT_STORE_TEST_KILLS";

/// The child process of the test below. Run as a normal test, it does a short run of the same work.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn child_process() {
    if let Some(dir) = env::var_os(CHILD_DIR) {
        let node = SingleNode::start(Path::new(&dir)).await;
        let first = u32::try_from(node.projection().len()).unwrap();
        for number in first..u32::MAX {
            node.add(number).await;
            writeln!(std::io::stdout().lock(), "\nacknowledged {number}.").unwrap();
        }
    }
    let dir = tempfile::tempdir().unwrap();
    let node = SingleNode::start(dir.path()).await;
    node.add(0).await;
    node.stop().await;
    assert_eq!(check(dir.path(), Some(0)), 1);
}

/// Checks that hosts up to `acknowledged` exist. Returns the number of hosts.
fn check(dir: &Path, acknowledged: Option<u32>) -> usize {
    let mut node = open(Environment::real(), dir).unwrap();
    // In a one-node cluster, all entries of the log are committed.
    let next = node.applied().index().map_or(0, |index| index + 1);
    let entries = node.entries_from(next);
    node.apply(&entries).unwrap();
    let projection = node.applied().projection.clone();
    for number in 0..acknowledged.map_or(0, |acknowledged| acknowledged + 1) {
        let name = Hostname::parse(&format!("h{number}.lan")).unwrap();
        assert_eq!(
            projection.named(&name).len(),
            1,
            "host {number} was acknowledged and is gone"
        );
    }
    node.close();
    projection.len()
}

#[test]
fn acknowledged_hosts_survive_a_kill() {
    let dir = tempfile::tempdir().unwrap();
    let rounds = env::var(ROUNDS).map_or(20, |rounds| rounds.parse().unwrap());
    let mut before = 0;
    for round in 0..rounds {
        let mut child = Command::new(env::current_exe().unwrap())
            .args([
                "--exact",
                "with_openraft::kill::child_process",
                "--nocapture",
            ])
            .env(CHILD_DIR, dir.path())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let lines = BufReader::new(child.stdout.take().unwrap()).lines();
        let mut answers = 0;
        let mut acknowledged = None;
        // Continues to read after the kill: earlier reports count.
        for line in lines {
            let line = line.unwrap();
            let number = line
                .strip_prefix("acknowledged ")
                .and_then(|line| line.strip_suffix('.'));
            let Some(number) = number else { continue };
            acknowledged = Some(number.parse().unwrap());
            answers += 1;
            if answers == 5 + round * 37 % 60 {
                child.kill().unwrap();
            }
        }
        child.wait().unwrap();
        assert!(answers > 0, "round {round}: the child made no progress");
        let hosts_found = check(dir.path(), acknowledged);
        assert!(hosts_found >= before + answers, "round {round}");
        before = hosts_found;
    }
}
