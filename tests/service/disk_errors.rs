//! Disk errors and their reports, for each call that can fail: the node acknowledges no further write and ends, and
//! after a restart on a working disk it has all acknowledged writes.

use crate::support::{Cluster, add, listed};
use futures::{StreamExt as _, stream};
use hosts::error_chain::chain;
use node_config::Environment;
use proto::cluster::Verdict;
use raft_store::disk::Work;
use raft_store::disk::memory::InjectedError::{self, Io, NoSpace, Short};
use raft_store::disk::memory::MemoryDisk;
use raft_store::disk::memory::Operation::{self, Append, Create, Rename, Sync, SyncDir};
use raft_store::state::MemoryStates;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

#[derive(Clone, Copy, Debug)]
struct Row {
    /// The failing call, counted from the time when the node serves, and its error.
    fails: (Operation, u64, InjectedError),
    /// Parts of the node's last log line.
    last_line: &'static [&'static str],
}

const fn row(
    operation: Operation,
    nth: u64,
    injected: InjectedError,
    last_line: &'static [&'static str],
) -> Row {
    Row {
        fails: (operation, nth, injected),
        last_line,
    }
}

const WRITE: &[&str] = &["ended early", "cannot write", ".wal at offset"];
const FLUSH: &[&str] = &["ended early", "cannot flush", ".wal at offset"];
const SNAPSHOT: &[&str] = &["ended early", "the snapshot", "os error"];

const TABLE: [Row; 18] = [
    row(Append, 0, Io, WRITE),
    row(Append, 0, NoSpace, WRITE),
    row(Append, 0, Short, WRITE),
    row(Append, 1, Io, WRITE),
    row(Append, 1, NoSpace, WRITE),
    row(Append, 1, Short, WRITE),
    row(Append, 6, Io, WRITE),
    row(Append, 7, Short, WRITE),
    row(Sync, 0, Io, FLUSH),
    row(Sync, 0, NoSpace, FLUSH),
    row(Sync, 1, Io, FLUSH),
    row(Sync, 7, NoSpace, FLUSH),
    row(Create, 0, Io, SNAPSHOT),
    row(Create, 0, NoSpace, SNAPSHOT),
    row(Rename, 0, Io, SNAPSHOT),
    row(Rename, 0, NoSpace, SNAPSHOT),
    row(SyncDir, 0, Io, SNAPSHOT),
    row(SyncDir, 0, NoSpace, SNAPSHOT),
];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_with_a_failing_disk_acknowledges_nothing_more_and_ends() {
    // Each row mostly waits for elections. But the rows share one task, and each blocks it while its node starts: with all
    // at once, a client can miss the server's limit for a handshake.
    let rows = stream::iter(TABLE).for_each_concurrent(ROWS_AT_ONCE, async |row| {
        let Row {
            fails: (operation, nth, injected),
            last_line,
        } = row;
        let words = error_after(|machine| machine.disk.fail(operation, nth, injected)).await;
        let cause = match injected {
            Io => "os error 5",
            NoSpace | Short => "os error 28",
        };
        for word in last_line.iter().chain(&[cause]) {
            assert!(words.contains(word), "{row:?}: no {word:?} in {words}");
        }
        let steps = words.matches("until the node restarts").count();
        assert!(steps <= 1, "{row:?}: {words}");
        assert!(
            !words.contains("rebuild the whole cluster"),
            "{row:?}: {words}"
        );
    });
    rows.await;
}

const ROWS_AT_ONCE: usize = 3;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_cannot_store_its_state_ends() {
    let words = error_after(|machine| machine.states.fail("the disk is gone")).await;
    // Either the writer of the state or a snapshot reports the error.
    for word in ["ended early", "the state", "the disk is gone"] {
        assert!(words.contains(word), "no {word:?} in {words}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_slow_disk_is_reported_with_its_latency() {
    let machine = NodeDisk::default();
    let mut cluster = Cluster::planned(1);
    cluster.start_on(1, machine.environment(&cluster));
    cluster.until_ready(1).await;
    machine.disk.slow_down(Duration::from_millis(500));
    let mut client = cluster.editor(1);
    // Each change needs a flush, and most of the last nine must be slow.
    for number in 0..6 {
        let host = add("10.0.0.7", &format!("h{number}.lan"));
        client.add_host(host).await.unwrap();
    }
    let status = cluster.status(1).await;
    let flush_ms = status.nodes[0].flush_ms.unwrap();
    assert!(flush_ms >= 500, "{status:?}");
    let words = format!("the disk of n1 needs {flush_ms} ms per flush");
    assert!(status.explanation.contains(&words), "{status:?}");
    assert_eq!(status.verdict(), Verdict::Healthy, "{status:?}");
    cluster.end().await;
}

/// The disk and state store of a node.
#[derive(Default)]
struct NodeDisk {
    disk: MemoryDisk,
    states: MemoryStates,
}

impl NodeDisk {
    fn environment(&self, cluster: &Cluster) -> Environment {
        Environment {
            store: raft_store::Environment {
                disk: Arc::new(self.disk.clone()),
                states: Arc::new(self.states.clone()),
                work: Work::Threads,
            },
            ..cluster.environment(1)
        }
    }
}

/// Adds hosts until the planned fault stops the node, restarts it on a working disk, and checks the acknowledged hosts.
/// Returns the error of the first run.
async fn error_after(plan: impl FnOnce(&NodeDisk)) -> String {
    let machine = NodeDisk::default();
    let mut cluster = Cluster::planned(1);
    cluster.start_on(1, machine.environment(&cluster));
    cluster.until_ready(1).await;
    let mut client = cluster.editor(1);
    let mut acknowledged = BTreeSet::new();
    let mut number = 0;
    plan(&machine);
    let refused = loop {
        // A snapshot follows after 100 entries.
        assert!(number < 400, "the disk never failed");
        let name = format!("h{number}.lan");
        match client.add_host(add("10.0.0.7", &name)).await {
            Ok(_) => acknowledged.insert(name),
            Err(status) => break status,
        };
        number += 1;
    };
    let words = chain(&cluster.ended(1).await.expect_err("its disk has failed"));
    assert!(!words.is_empty(), "{refused:?}");

    // The same disk without the fault; unflushed data may be lost.
    machine.disk.crash(number);
    let repaired = NodeDisk {
        disk: machine.disk,
        states: MemoryStates::new(),
    };
    cluster.start_on(1, repaired.environment(&cluster));
    cluster.until_ready(1).await;
    let there = listed(&mut cluster.editor(1)).await;
    let there: BTreeSet<_> = there.into_iter().map(|host| host.hostname).collect();
    assert!(
        there.is_superset(&acknowledged),
        "{acknowledged:?} were acknowledged, but only {there:?} exist"
    );
    // The write without an answer may exist as well.
    assert!(there.len() <= acknowledged.len() + 1, "{there:?}");
    cluster.end().await;
    words
}
