//! Faults that heartbeats do not show: a link that loses large packets or works in one direction, and deleted files.

use crate::support::{Cluster, add, added, address, chunks, import, refused, until};
use proto::cluster::{Role, TransferLeaderRequest, Verdict};
use std::fs;
use tonic::Code;

/// Waits for a status of node `at` with this verdict and these words. Returns the number of spare voters.
async fn until_says(cluster: &Cluster, at: u64, verdict: Verdict, words: &str) -> u32 {
    let mut spare = 0;
    until(async || {
        let status = cluster.status(at).await;
        spare = status.overview.as_ref().map_or(0, |it| it.spare_voters);
        status.verdict() == verdict && status.explanation.contains(words)
    })
    .await;
    spare
}

/// Lets node 1 lead, loses the large packets of node `narrow`, and begins a large import, which may never end.
async fn losing_packets(nodes: u64, narrow: u64) -> Cluster {
    let cluster = Cluster::with_lasting_leader(nodes).await;
    cluster.lead(1).await;
    added(&mut cluster.editor(1), "10.0.0.7", "nas.lan").await;
    cluster.network.hold_large_pieces(&address(narrow));
    let lines = (0..250).map(|n| format!("10.0.1.{n} a-host-with-a-long-name-{n}.lan\n"));
    let file = chunks(String::from_iter(lines).as_bytes(), "skip");
    let mut client = cluster.editor(1);
    let mut calls = tokio::task::JoinSet::new();
    calls.spawn(async move { drop(import(&mut client, file).await) });
    calls.detach_all();
    cluster
}

#[tokio::test(start_paused = true)]
async fn a_voter_that_lacks_many_entries_is_refused_as_the_next_leader() {
    let cluster = losing_packets(3, 3).await;
    until_says(&cluster, 2, Verdict::Degraded, "n3 takes no changes").await;
    let mut editor = cluster.editor(1);
    for n in 0..1001 {
        added(&mut editor, "10.0.0.8", &format!("host-{n}.lan")).await;
    }
    let request = TransferLeaderRequest { to: 3, from: 0 };
    let answer = cluster.admin(1).transfer_leader(request).await;
    let words = ["n3 cannot lead now: it lacks the last"];
    refused(answer, Code::FailedPrecondition, "CANNOT_LEAD", &words);
    cluster.network.reconnect(&address(3));
    cluster.end().await;
}

#[tokio::test(start_paused = true)]
async fn a_voter_that_takes_no_entries_does_not_count() {
    let mut cluster = losing_packets(3, 3).await;
    let words = "n3 takes no changes from n1";
    assert_eq!(until_says(&cluster, 2, Verdict::Degraded, words).await, 0);
    cluster.stop(2).await.unwrap();
    until_says(&cluster, 1, Verdict::NoQuorum, words).await;
    let request = proto::v1::ReadinessRequest::default();
    let readiness = cluster.editor(1).readiness(request).await.unwrap();
    assert!(readiness.into_inner().reason.contains("commits no changes"));
    cluster.network.reconnect(&address(3));
    until(async || cluster.status(1).await.verdict() == Verdict::Degraded).await;
    cluster.end().await;
}

#[tokio::test(start_paused = true)]
async fn a_leader_whose_entries_do_not_arrive_gives_way() {
    let cluster = losing_packets(3, 1).await;
    let leads = async |id| cluster.own_status(id).await.role() == Role::Leader;
    until(async || leads(2).await || leads(3).await).await;
    let mut client = cluster.editor(2);
    until(async || client.add_host(add("10.0.0.8", "tv.lan")).await.is_ok()).await;
    cluster.network.reconnect(&address(1));
    cluster.end().await;
}

#[tokio::test(start_paused = true)]
async fn a_node_that_hears_its_leader_but_cannot_call_it_says_so() {
    let cluster = Cluster::planned(2).keeping_leader();
    let cluster = cluster.started_with_third_vote().await;
    cluster.lead(1).await;
    cluster.network.reject(&address(2), &address(1), true);
    let words = format!("n2 hears n1, but cannot call it at {}", address(1));
    let refused = cluster.editor(2).add_host(add("10.0.0.7", "nas.lan")).await;
    let refused = refused.unwrap_err();
    assert!(refused.message().contains("cannot call it at"), "{refused}");
    until_says(&cluster, 2, Verdict::NoQuorum, &words).await;
    assert!(!format!("{:?}", cluster.status(2).await).contains("recover`"));
    until_says(&cluster, 1, Verdict::Degraded, &words).await;
    cluster.network.reject(&address(2), &address(1), false);
    until_says(&cluster, 2, Verdict::Healthy, "").await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_notices_that_files_for_its_next_start_are_gone() {
    let cluster = Cluster::of(3).await;
    fs::remove_file(cluster.data(1).join("raft/IDENTITY")).unwrap();
    fs::write(cluster.home(2).join("key.pem"), "").unwrap();
    for segment in fs::read_dir(cluster.data(3).join("raft/wal")).unwrap() {
        let (segment, copy) = (segment.unwrap().path(), cluster.home(3).join("copy"));
        fs::copy(&segment, &copy).unwrap();
        fs::rename(&copy, &segment).unwrap();
    }
    for words in ["IDENTITY was deleted", "key.pem", "wal was deleted or"] {
        assert_eq!(until_says(&cluster, 1, Verdict::Degraded, words).await, 0);
    }
    cluster.end().await;
}
