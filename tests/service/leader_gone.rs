//! Elections after the process of the leader has ended, and firewalls that make it look so.
//!
//! The followers have no timeouts here, so each election is one for which a majority had evidence.

use crate::support::{Cluster, add, added, address, listed, until};
use proto::cluster::Role;
use proto::v1;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::sleep;

/// Time for an election that must not happen: many times what one takes.
const ELECTIONS: Duration = Duration::from_secs(1);

/// Waits until one of `nodes` leads, and returns it with its term.
async fn elected(cluster: &Cluster, nodes: &[u64]) -> (u64, u64) {
    let mut found = None;
    until(async || {
        for id in nodes {
            let node = cluster.own_status(*id).await;
            found = found.or((node.role() == Role::Leader).then_some((*id, node.term)));
        }
        found.is_some()
    })
    .await;
    found.unwrap()
}

/// Adds a host, waits until all `nodes` have it, and returns the term of node 1.
async fn replicated(cluster: &Cluster, nodes: &[u64], name: &str) -> u64 {
    added(&mut cluster.editor(1), "10.0.0.7", name).await;
    let leader = cluster.own_status(1).await;
    for id in nodes {
        until(async || cluster.own_status(*id).await.applied >= leader.applied).await;
    }
    leader.term
}

async fn assert_no_election(cluster: &Cluster, nodes: &[u64], term: u64) {
    sleep(ELECTIONS).await;
    for id in nodes {
        assert_eq!(cluster.own_status(*id).await.term, term, "n{id}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn followers_replace_a_leader_that_refuses_both_and_the_old_one_answers_nothing() {
    let mut cluster = Cluster::without_timeouts(3).await;
    let term = replicated(&cluster, &[2, 3], "nas.lan").await;
    let mut old = cluster.editor(1);
    let session = old.start_edit(v1::StartEditRequest {}).await.unwrap();
    let edit_token = Some(session.into_inner().edit_token);

    // The port of a dying process accepts connections and resets them.
    cluster.network.disconnect(&address(1));
    sleep(Duration::from_millis(30)).await;
    cluster.reject(1, &[2, 3], true);
    assert_eq!(elected(&cluster, &[2, 3]).await.1, term + 1);
    added(&mut cluster.editor(3), "10.0.0.8", "tv.lan").await;

    let staged = v1::AddHostRequest {
        edit_token,
        ..add("10.0.0.9", "staged.lan")
    };
    let (mut reader, list) = (old.clone(), v1::ListHostsRequest::default());
    let (read, staged) = tokio::join!(reader.list_hosts(list), old.add_host(staged));
    assert!(read.is_err() && staged.is_err(), "{read:?} {staged:?}");
    cluster.reject(1, &[2, 3], false);
    cluster.network.reconnect(&address(1));
    until(async || cluster.own_status(1).await.role() == Role::Voter).await;
    // It can learn of the new term before it hears of the new leader.
    cluster.until_ready(1).await;
    assert_eq!(listed(&mut old).await.len(), 2);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn false_evidence_of_one_follower_at_a_time_causes_no_election() {
    let cluster = Cluster::without_timeouts(3).await;
    let term = replicated(&cluster, &[2, 3], "nas.lan").await;
    for (rejected, name) in [(2, "a.lan"), (3, "b.lan")] {
        cluster.reject(1, &[rejected], true);
        assert_no_election(&cluster, &[1, 2, 3], term).await;
        cluster.reject(1, &[rejected], false);
        assert_eq!(replicated(&cluster, &[2, 3], name).await, term);
    }
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_follower_with_the_longer_log_wins_in_the_next_term() {
    for changes_members in [false, true] {
        let cluster = Cluster::without_timeouts(3).await;
        replicated(&cluster, &[2, 3], "nas.lan").await;
        cluster.reject(1, &[2], true);
        if changes_members {
            cluster.admit(4).await;
        }
        let term = replicated(&cluster, &[3], "tv.lan").await;
        cluster.reject(1, &[3], true);
        assert_eq!(elected(&cluster, &[2, 3]).await, (3, term + 1));
        assert_eq!(listed(&mut cluster.editor(2)).await.len(), 2);
        cluster.end().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_learner_starts_no_election() {
    let mut cluster = Cluster::without_timeouts(3).await;
    cluster.remove_timeouts(4);
    cluster.add_node(4).await;
    let term = replicated(&cluster, &[2, 3, 4], "nas.lan").await;
    cluster.reject(2, &[3], true);
    cluster.reject(1, &[2, 3], true);
    // Both voters would grant the pre-vote of the learner.
    cluster.reject(1, &[4], true);
    assert_no_election(&cluster, &[2, 3, 4], term).await;
    cluster.reject(2, &[3], false);
    assert_eq!(elected(&cluster, &[2, 3]).await.1, term + 1);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_stops_starts_no_election() {
    let mut cluster = Cluster::without_timeouts(3).await;
    let term = replicated(&cluster, &[2, 3], "nas.lan").await;
    cluster.reject(1, &[3], true);
    // The streams of the leader end only when node 2 closes its port. An open call then delays its end.
    cluster.network.reject(&address(2), &address(1), true);
    let mut client = cluster.editor(2);
    let mut call = JoinSet::new();
    call.spawn(async move { client.import_hosts(futures::stream::pending()).await });
    assert_no_election(&cluster, &[2, 3], term).await;
    cluster.stop(2).await.unwrap();
    drop(call);
    assert_eq!(cluster.own_status(3).await.term, term);
    cluster.end().await;
}
