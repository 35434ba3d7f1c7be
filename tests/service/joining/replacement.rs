//! New nodes take the place of others, also in a full cluster.

use super::{Machine, NEW, identity, invitation, invite, join_service, listening};
use crate::support::{Cluster, refused, until};
use node_config::limits::MEMBERS_MAX;
use proto::cluster::invite_request::Purpose;
use proto::cluster::{InviteRequest, RemoveNodeRequest};
use tonic::Code;

/// The machine calls a follower, and the leader fails between the steps.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_next_leader_completes_a_replacement() {
    let mut cluster = Cluster::of(5).await;
    let leader = cluster.leader().await;
    let followers = cluster.others(leader);
    let (dead, via) = (followers[0], followers[1]);
    let request = InviteRequest {
        replaces: dead,
        ..invitation(1, Purpose::Voter)
    };
    invite(&cluster, &request).await;
    cluster.lose(dead).await;
    let _open = listening(&cluster).await;
    let machine = Machine::new();
    let mut follower = join_service(&cluster, via, None);
    let members = cluster.membership(leader);
    // The new node is a member then, and the old one perhaps still is.
    let has_begun = async || (6..1000).any(|id| members.member(id).is_some());
    let loss = async {
        until(has_begun).await;
        cluster.lose(leader).await;
    };
    let (joined, ()) = tokio::join!(follower.enrol(machine.request(1, Some(NEW))), loss);
    let joined = identity(joined);
    until(async || {
        let nodes = cluster.status(via).await.nodes;
        let is_member = |identity: &str| {
            let mut nodes = nodes.iter();
            nodes.any(|node| format!("node:{}", node.id) == identity)
        };
        is_member(&joined) && !is_member(&format!("node:{dead}")) && nodes.len() == 5
    })
    .await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_invitation_replaces_the_only_voter() {
    let cluster = Cluster::of(1).await;
    cluster.leader().await;
    let request = InviteRequest {
        replaces: 1,
        ..invitation(1, Purpose::Voter)
    };
    let refusal = cluster.admin(1).invite(request).await;
    let words = ["the only voter"];
    refused(refusal, Code::FailedPrecondition, "TOO_FEW_VOTERS", &words);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_cluster_invites_no_node_and_earlier_invitations_stay_usable() {
    let cluster = Cluster::of(3).await;
    invite(&cluster, &invitation(1, Purpose::Voter)).await;
    // They never answer.
    for id in 41..=46 {
        cluster.admit(id).await;
    }
    let leader = cluster.leader().await;
    let request = invitation(2, Purpose::Voter);
    let refusal = cluster.admin(leader).invite(request).await;
    let words = ["at most 9 nodes"];
    refused(refusal, Code::FailedPrecondition, "TOO_MANY_NODES", &words);
    invite(&cluster, &invitation(3, Purpose::Viewer)).await;

    let _open = listening(&cluster).await;
    let mut joiner = join_service(&cluster, leader, None);
    let refusal = joiner.enrol(Machine::new().request(1, Some(NEW))).await;
    refused(refusal, Code::FailedPrecondition, "TOO_MANY_NODES", &words);
    let request = RemoveNodeRequest {
        id: 41,
        without_spare: true,
    };
    cluster.admin(leader).remove_node(request).await.unwrap();
    // The invitation would refuse a second machine if the first one had used it.
    let joined = joiner.enrol(Machine::new().request(1, Some(NEW))).await;
    assert_ne!(identity(joined), "");
    assert_eq!(cluster.status(leader).await.nodes.len(), MEMBERS_MAX);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_node_takes_the_place_of_another_one_in_a_full_cluster() {
    let cluster = Cluster::of(3).await;
    // Every member must read the records of invitations before the first one, and the next ones never answer.
    invite(&cluster, &invitation(1, Purpose::Viewer)).await;
    let silent = 41..=46;
    for id in silent.clone() {
        cluster.admit(id).await;
    }
    let replaced = *silent.start();
    let request = InviteRequest {
        replaces: replaced,
        ..invitation(2, Purpose::Voter)
    };
    invite(&cluster, &request).await;
    let _open = listening(&cluster).await;
    let leader = cluster.leader().await;
    let joined = join_service(&cluster, leader, None)
        .enrol(Machine::new().request(2, Some(NEW)))
        .await;
    let joined = identity(joined);
    let nodes = cluster.status(leader).await.nodes;
    let ids: Vec<_> = nodes
        .iter()
        .map(|node| format!("node:{}", node.id))
        .collect();
    assert_eq!(ids.len(), MEMBERS_MAX, "{ids:?}");
    assert!(ids.contains(&joined), "{ids:?}");
    assert!(!ids.contains(&format!("node:{replaced}")), "{ids:?}");
    cluster.end().await;
}
