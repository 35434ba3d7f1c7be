//! Without a majority nothing is written and nothing is lost; when it returns, writes succeed again.

use crate::support::{
    Cluster, EDITOR, Hosts, add, added, address, list, listed, reason, refused, repeated, revision,
    text, until, with_id,
};
use hosts::{EditToken, SessionId};
use proto::cluster::{NodeStatus, Role, Verdict, WaitPublishedRequest};
use proto::v1;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::Instant;
use tonic::{Code, Request};
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_client::HealthClient;

#[tokio::test(start_paused = true)]
async fn a_follower_without_a_quorum_refuses_writes_until_it_returns() {
    let mut cluster = Cluster::of(3).await;
    let leader = cluster.leader().await;
    let followers = cluster.others(leader);
    let file = with_one_host(&cluster, followers[0]).await;
    cluster.stop(followers[1]).await.unwrap();
    cluster.network.isolate(&address(leader));
    assert_refuses(&cluster, followers[0], [leader, followers[1]], &file).await;

    cluster.start(followers[1]);
    accepts_writes(&cluster, followers[0]).await;
    cluster.network.reconnect(&address(leader));
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_without_a_quorum_refuses_writes_until_it_returns() {
    let mut cluster = Cluster::of(3).await;
    let leader = cluster.leader().await;
    let followers = cluster.others(leader);
    let file = with_one_host(&cluster, leader).await;
    for &id in &followers {
        cluster.stop(id).await.unwrap();
    }
    assert_refuses(&cluster, leader, [followers[0], followers[1]], &file).await;

    cluster.start(followers[0]);
    accepts_writes(&cluster, leader).await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_verdict_tells_whether_a_change_would_succeed() {
    let cluster = Cluster::of(3).await;
    let leader = cluster.leader().await;
    let follower = cluster.others(leader)[0];
    cluster.network.isolate(&address(leader));
    // This node still takes itself for the leader.
    let status = cluster.status(leader).await;
    assert_eq!(status.verdict(), Verdict::NoQuorum, "{status:?}");
    until(async || {
        let status = cluster.status(follower).await;
        let leads = |node: &NodeStatus| node.reachable && node.role() == Role::Leader;
        let is_shown = status.nodes.iter().any(leads);
        assert!(
            is_shown || status.verdict() == Verdict::NoQuorum,
            "{status:?}"
        );
        status.verdict() == Verdict::Degraded
    })
    .await;
    added(&mut cluster.editor(follower), "10.0.0.7", "nas.lan").await;
    cluster.network.reconnect(&address(leader));
    cluster.end().await;
}

/// A rollback waits for the writes in flight, and these do not end without a majority.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rollback_without_a_quorum_blocks_no_other_change() {
    let cluster = Cluster::of(3).await;
    let leader = cluster.leader().await;
    with_one_host(&cluster, leader).await;
    let client = &mut cluster.editor(leader);
    let kept = client.create_snapshot(v1::CreateSnapshotRequest::default());
    let kept = kept.await.unwrap().into_inner().snapshot_id;
    for id in cluster.others(leader) {
        cluster.network.isolate(&address(id));
    }
    let (mut one, mut other) = (client.clone(), client.clone());
    let mut waiting = JoinSet::new();
    waiting.spawn(async move {
        let mut taken = Request::new(add("10.0.0.8", "in-flight.lan"));
        taken.set_timeout(CALL_TIMEOUT);
        drop(one.add_host(taken).await);
    });
    tokio::time::sleep(Duration::from_millis(50)).await;
    waiting.spawn(async move {
        let mut back = Request::new(v1::RollbackToSnapshotRequest {
            snapshot_id: kept,
            dry_run: None,
        });
        back.set_timeout(CALL_TIMEOUT);
        drop(other.rollback_to_snapshot(back).await);
    });
    tokio::time::sleep(Duration::from_millis(50)).await;
    let begun = Instant::now();
    until(async || {
        let status = client
            .add_host(add("10.0.0.9", "tv.lan"))
            .await
            .unwrap_err();
        reason(&status) == "NO_QUORUM"
    })
    .await;
    let took = begun.elapsed();
    assert!(took < CALL_TIMEOUT / 2, "{took:?}");
    for id in cluster.others(leader) {
        cluster.network.reconnect(&address(id));
    }
    // Both calls must end.
    waiting.join_all().await;
    cluster.end().await;
}

/// Changes of one host wait for each other, and the first does not end without a majority.
#[tokio::test(start_paused = true)]
async fn a_change_without_a_quorum_blocks_no_later_change_of_its_host() {
    let cluster = Cluster::with_lasting_leader(3).await;
    let leader = cluster.leader().await;
    let client = &mut cluster.editor(leader);
    let host = added(client, "10.0.0.7", "nas.lan").await;
    let before = cluster.node(leader).await.last_log_index;
    for id in cluster.others(leader) {
        cluster.network.isolate(&address(id));
    }
    let change = |comment: &str| {
        let mut change = Request::new(v1::UpdateHostRequest {
            id: host.id.clone(),
            comment: Some(comment.into()),
            ..Default::default()
        });
        change.set_timeout(CALL_TIMEOUT);
        change
    };
    let (mut one, first) = (client.clone(), change("first"));
    let mut waiting = JoinSet::new();
    waiting.spawn(async move { drop(one.update_host(first).await) });
    until(async || cluster.node(leader).await.last_log_index > before).await;
    until_quorum_is_missed(client, "10.0.0.8", "tv.lan").await;
    let begun = Instant::now();
    let answer = client.update_host(change("second")).await;
    refused(answer, Code::Unavailable, "NO_QUORUM", &["2 of 3 votes"]);
    let took = begun.elapsed();
    assert!(took < CALL_TIMEOUT / 2, "{took:?}");
    for id in cluster.others(leader) {
        cluster.network.reconnect(&address(id));
    }
    // The first call must end, too.
    waiting.join_all().await;
    cluster.end().await;
}

/// Above the time that any call may take.
const CALL_TIMEOUT: Duration = Duration::from_secs(25);

/// Adds one host, waits until all nodes have published it, and returns the hosts file.
async fn with_one_host(cluster: &Cluster, id: u64) -> String {
    let client = &mut cluster.editor(id);
    let answer = client.add_host(add("10.0.0.7", "nas.lan")).await.unwrap();
    let request = WaitPublishedRequest {
        revision: revision(answer.metadata()),
        timeout_ms: 20_000,
        answering: false,
    };
    cluster.ops(id).wait_published(request).await.unwrap();
    let file = text(&cluster.hosts_file(id));
    assert!(file.contains("10.0.0.7 nas.lan\n"), "{file}");
    file
}

/// Adds this host until the node refuses it. Before a leader has noticed the loss of its majority, it accepts changes, and
/// their outcome is unknown.
async fn until_quorum_is_missed(client: &mut Hosts, address: &str, name: &str) {
    until(async || {
        let mut host = Request::new(add(address, name));
        host.set_timeout(Duration::from_millis(1500));
        let status = client.add_host(host).await.unwrap_err();
        reason(&status) == "NO_QUORUM"
    })
    .await;
}

/// Asserts that the node `left`, which cannot reach the `others`, refuses reads and writes in time and keeps its file.
async fn assert_refuses(cluster: &Cluster, left: u64, others: [u64; 2], file: &str) {
    let client = &mut cluster.editor(left);
    until_quorum_is_missed(client, "10.0.0.7", "nas.lan").await;
    let names: Vec<String> = others.iter().map(|id| format!("n{id}")).collect();
    let words = ["a change needs 2 of 3 votes", &names[0], &names[1]];
    let begun = Instant::now();
    let answer = client.add_host(add("10.0.0.8", "printer.lan")).await;
    refused(answer, Code::Unavailable, "NO_QUORUM", &words);
    assert!(
        begun.elapsed() < Duration::from_secs(6),
        "{:?}",
        begun.elapsed()
    );
    // The first attempt may have been applied.
    let again = client.add_host(repeated(add("10.0.0.8", "printer.lan"), "again", 1));
    assert_eq!(reason(&again.await.unwrap_err()), "OUTCOME_UNKNOWN");
    let session = SessionId { term: 1, number: 1 };
    let finish = v1::FinishEditRequest {
        edit_token: EditToken::new(session, 7).to_string(),
        rebase: false,
    };
    let again = client.finish_edit(repeated(finish, "finished", 1)).await;
    assert_eq!(reason(&again.unwrap_err()), "OUTCOME_UNKNOWN");
    let begun = Instant::now();
    let answer = client.add_host(add("10.0.0.8", "printer.lan")).await;
    refused(answer, Code::Unavailable, "NO_QUORUM", &words);
    let answer = client.list_hosts(v1::ListHostsRequest::default()).await;
    refused(answer.map(drop), Code::Unavailable, "NO_QUORUM", &words);
    let twice = client.add_host(add("10.0.0.7", "nas.lan")).await;
    refused(twice, Code::Unavailable, "NO_QUORUM", &words);
    let took = begun.elapsed();
    assert!(took < Duration::from_secs(3), "three at once: {took:?}");
    let local = v1::ListHostsRequest {
        consistency: v1::Consistency::Local.into(),
        ..Default::default()
    };
    assert_eq!(list(client, local).await.len(), 1, "local reads still work");
    assert_eq!(
        text(&cluster.hosts_file(left)),
        file,
        "the last good file stays"
    );
    let status = cluster.status(left).await;
    assert_eq!(status.verdict(), Verdict::NoQuorum, "{status:?}");
    assert!(
        names.iter().all(|name| status.explanation.contains(name)),
        "{status:?}"
    );
    let ready = client
        .readiness(v1::ReadinessRequest {})
        .await
        .unwrap()
        .into_inner();
    assert!(
        !ready.ready && ready.reason.contains(&names[0]),
        "{ready:?}"
    );
    assert!(!serves(cluster, left).await);
}

/// Whether the standard gRPC health check reports the service for hosts as serving.
async fn serves(cluster: &Cluster, id: u64) -> bool {
    let mut client = HealthClient::new(cluster.channel(id, EDITOR));
    let mut check = async |service: &str| {
        let service = service.into();
        let answer = client.check(HealthCheckRequest { service }).await;
        answer.unwrap().into_inner().status() == ServingStatus::Serving
    };
    assert!(check("").await, "the process is healthy");
    check("router_hosts.v1.HostsService").await
}

async fn accepts_writes(cluster: &Cluster, left: u64) {
    let client = &mut cluster.editor(left);
    // Reads must recover without a write before them.
    until(async || {
        let answer = client.list_hosts(v1::ListHostsRequest::default()).await;
        answer.is_ok()
    })
    .await;
    added(client, "10.0.0.9", "camera.lan").await;
    let names: Vec<_> = listed(client)
        .await
        .into_iter()
        .map(|host| host.hostname)
        .collect();
    assert_eq!(
        names,
        ["nas.lan", "camera.lan"],
        "a refused write was applied"
    );
    assert!(serves(cluster, left).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_write_in_flight_at_the_loss_of_the_quorum_has_an_unknown_outcome() {
    let cluster = Cluster::with_lasting_leader(3).await;
    let leader = cluster.leader().await;
    let client = &mut cluster.editor(leader);
    added(client, "10.0.0.7", "nas.lan").await;
    for id in cluster.others(leader) {
        cluster.network.isolate(&address(id));
    }
    // The leader has not noticed the loss, and appends the entry.
    let write = || {
        let mut request: Request<_> = with_id(add("10.0.0.8", "printer.lan"), "in-flight");
        request.set_timeout(Duration::from_secs(5));
        request
    };
    let status = client.add_host(write()).await.unwrap_err();
    assert_eq!(status.code(), Code::DeadlineExceeded, "{status:?}");
    assert_eq!(reason(&status), "OUTCOME_UNKNOWN", "{status:?}");
    for id in 1..=3 {
        cluster.network.reconnect(&address(id));
    }
    // A retry with the same id is applied once, whether or not the first attempt was.
    let client: &mut Hosts = &mut cluster.editor(leader % 3 + 1);
    until(async || client.add_host(write()).await.is_ok()).await;
    assert_eq!(listed(client).await.len(), 2);
    cluster.end().await;
}
