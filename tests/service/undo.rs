//! Undo, expiring hosts and scheduled snapshots, through the API.

use crate::support::{Cluster, EDITOR, add, added, all, listed, refused, revision, until, with_id};
use node_config::Environment;
use proto::history::history_service_client::HistoryServiceClient;
use proto::history::{ListChangesRequest, UndoChangeRequest};
use proto::v1;
use std::time::Duration;
use tonic::Code;

pub(crate) fn expiring(address: &str, hostname: &str, seconds: u64) -> v1::AddHostRequest {
    v1::AddHostRequest {
        expires_in_seconds: Some(seconds),
        ..add(address, hostname)
    }
}

fn undo(revision: u64) -> UndoChangeRequest {
    UndoChangeRequest {
        revision,
        ..Default::default()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_retry_of_an_undo_gets_the_first_answer_through_any_node() {
    let cluster = Cluster::of(3).await;
    let nas = added(&mut cluster.editor(1), "10.0.0.7", "nas.lan").await;
    let request = undo(nas.version.parse().unwrap());
    let mut answers = Vec::new();
    for id in 1..=3 {
        let mut history = HistoryServiceClient::new(cluster.channel(id, EDITOR));
        let answer = history.undo_change(with_id(request, "u")).await.unwrap();
        answers.push((revision(answer.metadata()), answer.into_inner().deleted));
        let again = history.undo_change(request).await;
        refused(again, Code::Aborted, "UNDO_CONFLICT", &["nas.lan"]);
    }
    assert_eq!(answers, [(answers[0].0, 1); 3]);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_next_leader_deletes_a_host_at_its_end_and_continues_the_schedule() {
    let mut cluster = Cluster::planned(3);
    cluster.configure("[snapshots]\nevery = \"1h\"\n");
    for id in 1..=3 {
        let settled = Environment {
            settling_time: Duration::ZERO,
            ..cluster.environment(id)
        };
        cluster.start_on(id, settled);
    }
    for id in 1..=3 {
        cluster.until_ready(id).await;
    }
    let first = cluster.leader().await;
    let follower = cluster.others(first)[0];
    let mut hosts = cluster.editor(follower);
    let nas = added(&mut hosts, "10.0.0.7", "nas.lan").await;
    let mut reader = hosts.clone();
    let mut triggers = async || {
        let found = reader.list_snapshots(v1::ListSnapshotsRequest::default());
        let found = all(found.await.unwrap()).await.into_iter();
        let triggers = found.map(|one| one.snapshot.unwrap().trigger);
        triggers.collect::<Vec<_>>()
    };
    until(async || !triggers().await.is_empty()).await;

    let never = hosts.add_host(expiring("10.0.0.80", "guest.lan", 0)).await;
    let words = ["expires_in_seconds", "1 second"];
    refused(never, Code::InvalidArgument, "INVALID_ARGUMENT", &words);
    let guest = hosts.add_host(expiring("10.0.0.80", "guest.lan", 2)).await;
    let guest = guest.unwrap().into_inner().entry.unwrap();
    let end = guest.expires_at.unwrap();
    assert_eq!(end.seconds, guest.created_at.unwrap().seconds + 2);
    cluster.stop(first).await.unwrap();
    until(async || listed(&mut hosts).await == [nas.clone()]).await;

    let mut history = HistoryServiceClient::new(cluster.channel(follower, EDITOR));
    let changes = history.list_changes(ListChangesRequest::default()).await;
    let last = all(changes.unwrap()).await.pop().unwrap().change.unwrap();
    assert_eq!(last.action, "expire");
    assert!(last.changed_by.starts_with("node:"), "{last:?}");
    let at = last.changed_at.unwrap();
    assert!((at.seconds, at.nanos) >= (end.seconds, end.nanos));
    assert_eq!(triggers().await, ["scheduled"]);
    cluster.end().await;
}
