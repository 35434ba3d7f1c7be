//! Nodes that have lost their data join again.

use super::{Machine, NEW, identity, invitation, invite, join_service, listening};
use crate::support::{CallerIdentity, Cluster, reason, refused, until};
use hosts::Role;
use proto::cluster::InviteRequest;
use proto::cluster::invite_request::Purpose;
use tonic::{Code, Response};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_has_lost_its_data_joins_again_with_its_certificate() {
    // There was no invitation before, so the node that is lost has not confirmed that it reads their records.
    let mut cluster = Cluster::of(3).await;
    let lost = cluster.followers().await[0];
    cluster.stop(lost).await.unwrap();
    let own = cluster.issue(
        &cluster.authority,
        CallerIdentity::Node(lost),
        "",
        cluster.created,
    );
    let leader = cluster.leader().await;
    // With its answer, the leader learns what the other node reads.
    until(async || {
        let nodes = cluster.status(leader).await.nodes;
        nodes.iter().filter(|node| node.reachable).count() == 2
    })
    .await;
    let machine = Machine::new();
    let _open = listening(&cluster).await;
    let mut member = join_service(&cluster, leader, Some(&own));
    let mut joined = None;
    let mut attempts = 0;
    until(async || {
        let answer = member.enrol(machine.request(5, Some(NEW))).await;
        if let Err(refusal) = &answer {
            attempts += 1;
            assert!(attempts < 20, "{refusal:?}");
        }
        joined = answer.ok().map(Response::into_inner);
        joined.is_some()
    })
    .await;
    let joined = joined.unwrap();
    let old = format!("node:{lost}");
    assert_ne!(joined.identity, old, "it could vote twice under its old id");
    let nodes = cluster.status(leader).await.nodes;
    let ids: Vec<_> = nodes
        .iter()
        .map(|node| format!("node:{}", node.id))
        .collect();
    assert!(
        !ids.contains(&old) && ids.contains(&joined.identity),
        "{ids:?}"
    );
    // The old certificate is revoked, and the request can be repeated without it.
    let again = join_service(&cluster, leader, None)
        .enrol(machine.request(5, Some(NEW)))
        .await;
    assert_eq!(identity(again), joined.identity);

    let client = cluster.issue(
        &cluster.authority,
        CallerIdentity::Client(Role::Admin),
        "ada",
        cluster.created,
    );
    let request = Machine::new().request(6, Some(NEW));
    let refusal = join_service(&cluster, leader, Some(&client))
        .enrol(request)
        .await;
    refused(
        refusal,
        Code::NotFound,
        "INVITATION_UNKNOWN",
        &["ask for a new one"],
    );
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_has_lost_its_data_gets_a_new_invitation_after_the_end_of_the_first() {
    let mut cluster = Cluster::of(3).await;
    let leader = cluster.leader().await;
    let lost = cluster.others(leader)[0];
    let short = InviteRequest {
        valid_seconds: 1,
        ..invitation(5, Purpose::Voter)
    };
    invite(&cluster, &short).await;
    cluster.stop(lost).await.unwrap();
    let issue = |identity, name| cluster.issue(&cluster.authority, identity, name, cluster.created);
    let client = issue(CallerIdentity::Client(Role::Admin), "ada");
    let own = issue(CallerIdentity::Node(lost), "");
    let mut other = join_service(&cluster, leader, Some(&client));
    until(async || {
        let refusal = other.enrol(Machine::new().request(5, None)).await;
        reason(&refusal.unwrap_err()) == "INVITATION_ENDED"
    })
    .await;
    let _open = listening(&cluster).await;
    let joined = join_service(&cluster, leader, Some(&own))
        .enrol(Machine::new().request(5, Some(NEW)))
        .await;
    assert_ne!(identity(joined), format!("node:{lost}"));
    cluster.end().await;
}
