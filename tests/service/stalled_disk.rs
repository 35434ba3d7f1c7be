//! A disk that stops answering without an error: another node leads, and changes continue.

use crate::support::{Cluster, add, added, listed, refused, until, with_id};
use node_config::Environment;
use proto::cluster::{Role, TransferLeaderRequest, Verdict};
use raft_store::disk::Work;
use raft_store::disk::memory::MemoryDisk;
use raft_store::state::MemoryStates;
use std::sync::Arc;
use std::time::Duration;
use tonic::Code;

/// Starts all nodes of `cluster`, node 1 on `disk`.
async fn start(cluster: &mut Cluster, nodes: u64, disk: &MemoryDisk) {
    let environment = Environment {
        store: raft_store::Environment {
            disk: Arc::new(disk.clone()),
            states: Arc::new(MemoryStates::new()),
            work: Work::Threads,
        },
        ..cluster.environment(1)
    };
    cluster.start_on(1, environment);
    for id in 2..=nodes {
        cluster.start(id);
    }
    for id in 1..=nodes {
        cluster.until_ready(id).await;
    }
}

/// Makes node 1 the leader.
async fn lead(cluster: &Cluster) {
    until(async || {
        let request = TransferLeaderRequest { to: 1, from: 0 };
        cluster.admin(1).transfer_leader(request).await.is_ok()
    })
    .await;
}

/// Adds a host through node 2 as soon as it accepts changes.
async fn add_soon(cluster: &Cluster, name: &str) {
    let mut client = cluster.editor(2);
    until(async || {
        let mut request = with_id(add("10.0.0.7", name), name);
        request.set_timeout(Duration::from_secs(4));
        client.add_host(request).await.is_ok()
    })
    .await;
}

/// Waits until another node leads, and the status names the disk of node 1. That node still counts itself as the leader.
async fn until_replaced(cluster: &Cluster) {
    until(async || {
        let status = cluster.status(2).await;
        let mut others = status.nodes.iter().filter(|node| node.id != 1);
        // Alarms about slow disks depend on it.
        let flush_ms = status.nodes.iter().find(|node| node.id == 1);
        let flush_ms = flush_ms.and_then(|node| node.flush_ms);
        status.verdict() == Verdict::Degraded
            && status.explanation.contains("n1: its disk does not answer")
            && others.any(|node| node.role() == Role::Leader)
            && flush_ms.is_some_and(|ms| ms >= 5000)
    })
    .await;
}

/// Lets the disk answer again. Node 1 has all hosts then.
async fn resume(cluster: &Cluster, disk: &MemoryDisk, hosts: usize) {
    disk.slow_down(Duration::ZERO);
    until(async || cluster.status(1).await.verdict() == Verdict::Healthy).await;
    assert_eq!(listed(&mut cluster.editor(1)).await.len(), hosts);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_of_two_nodes_continues_without_a_leader_whose_disk_hangs() {
    let disk = MemoryDisk::new();
    let mut cluster = Cluster::planned(2);
    cluster.use_folder(1);
    cluster.use_folder(2);
    start(&mut cluster, 2, &disk).await;
    cluster.add_third_vote().await;
    lead(&cluster).await;
    disk.slow_down(Duration::MAX);
    add_soon(&cluster, "nas.lan").await;
    until_replaced(&cluster).await;
    resume(&cluster, &disk, 1).await;
    cluster.until_third_vote_is_free().await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_whose_disk_hangs_is_replaced_if_the_others_are_a_majority() {
    let disk = MemoryDisk::new();
    let mut cluster = Cluster::planned(3);
    start(&mut cluster, 3, &disk).await;
    lead(&cluster).await;
    disk.slow_down(Duration::MAX);
    add_soon(&cluster, "one.lan").await;
    until_replaced(&cluster).await;
    add_soon(&cluster, "two.lan").await;
    resume(&cluster, &disk, 2).await;
    cluster.end().await;
}

/// Five nodes, so that the last three can elect a leader without the old leader and its successor.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_transfer_to_a_node_whose_disk_hangs_fails_although_another_node_takes_over() {
    let disk = MemoryDisk::new();
    let mut cluster = Cluster::planned(5);
    cluster.remove_timeouts(1);
    cluster.remove_timeouts(2);
    start(&mut cluster, 5, &disk).await;
    cluster.lead(2).await;
    disk.slow_down(Duration::MAX);
    let request = TransferLeaderRequest { to: 1, from: 0 };
    let answer = cluster.admin(2).transfer_leader(request).await;
    disk.slow_down(Duration::ZERO);
    let words = ["n1 did not take over"];
    refused(answer, Code::Aborted, "NOT_TRANSFERRED", &words);
    cluster.end().await;
}

/// A new leader does not know which entries a node has until that node has flushed its vote.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_leader_does_not_claim_that_a_node_with_a_slow_disk_lacks_the_log() {
    let disk = MemoryDisk::new();
    let mut cluster = Cluster::planned(3).keeping_leader();
    cluster.remove_timeouts(1);
    start(&mut cluster, 3, &disk).await;
    cluster.lead(2).await;
    let mut editor = cluster.editor(2);
    for n in 0..1001 {
        added(&mut editor, "10.0.0.7", &format!("host-{n}.lan")).await;
    }
    assert_eq!(listed(&mut cluster.editor(1)).await.len(), 1001);

    disk.slow_down(Duration::MAX);
    cluster.lead(3).await;
    let request = TransferLeaderRequest { to: 1, from: 0 };
    let answer = cluster.admin(3).transfer_leader(request).await;
    disk.slow_down(Duration::ZERO);
    let refusal = answer.unwrap_err();
    assert!(!refusal.message().contains("lacks"), "{refusal}");
    cluster.end().await;
}
