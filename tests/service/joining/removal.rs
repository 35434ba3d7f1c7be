//! Removed nodes lose their certificates, and those of their administrators, and end.

use super::{Machine, NEW, authority_keys, invitation, invite, join_service, listening};
use crate::support::{CallerIdentity, Cluster, refused, until};
use hosts::Role;
use hosts::error_chain::chain;
use proto::cluster::cluster_service_client::ClusterServiceClient;
use proto::cluster::invite_request::Purpose;
use proto::cluster::{RemoveNodeRequest, StatusRequest};
use proto::v1::LivenessRequest;
use proto::v1::hosts_service_client::HostsServiceClient;
use std::fs;
use std::time::Duration;
use tokio::time::Instant;
use tonic::Code;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_removed_node_loses_its_certificate_and_ends() {
    let mut cluster = Cluster::of(3).await;
    invite(&cluster, &invitation(1, Purpose::Viewer)).await;
    let leader = cluster.leader().await;
    let gone = cluster.others(leader)[0];
    let own = cluster.issue(
        &cluster.authority,
        CallerIdentity::Node(gone),
        "",
        cluster.created,
    );
    let request = RemoveNodeRequest {
        id: gone,
        without_spare: true,
    };
    cluster.admin(leader).remove_node(request).await.unwrap();
    let error = cluster.ended(gone).await.unwrap_err();
    assert!(error.requires_intervention(), "{error:?}");
    until(async || {
        let mut node = HostsServiceClient::new(cluster.channel_with(leader, Some(&own)));
        node.liveness(LivenessRequest {}).await.is_err()
    })
    .await;

    // Without the marker, it learns from the others that its certificate is revoked. There is none if it learnt that
    // first.
    drop(fs::remove_file(cluster.data(gone).join("REMOVED")));
    cluster.start(gone);
    let error = cluster.ended(gone).await.unwrap_err();
    assert!(error.requires_intervention(), "{error:?}");
    assert!(chain(&error).contains("as revoked"), "{error:?}");
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_removed_node_deletes_the_key_of_the_authority_also_if_it_was_off() {
    for was_off in [false, true] {
        let mut cluster = Cluster::with_lasting_leader(3).await;
        invite(&cluster, &invitation(1, Purpose::Viewer)).await;
        let leader = cluster.leader().await;
        let gone = cluster.others(leader)[0];
        until(async || authority_keys(&cluster, gone).len() == 1).await;
        let file = authority_keys(&cluster, gone).remove(0);
        let key = fs::read(&file).unwrap();
        if was_off {
            cluster.stop(gone).await.unwrap();
        }
        let request = RemoveNodeRequest {
            id: gone,
            without_spare: true,
        };
        cluster.admin(leader).remove_node(request).await.unwrap();
        if was_off {
            cluster.start(gone);
        }
        cluster.ended(gone).await.unwrap_err();
        assert!(!file.exists(), "was off: {was_off}");

        // An earlier version has left it.
        fs::write(&file, key).unwrap();
        cluster.start(gone);
        cluster.ended(gone).await.unwrap_err();
        assert!(!file.exists(), "was off: {was_off}");
        assert_eq!(authority_keys(&cluster, leader).len(), 1);
        cluster.end().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_repeated_removal_still_revokes_the_administrator() {
    let mut cluster = Cluster::of(3).await;
    invite(&cluster, &invitation(1, Purpose::Viewer)).await;
    let leader = cluster.leader().await;
    let [gone, other] = cluster.others(leader)[..] else {
        panic!("two followers");
    };
    // The first request ended after the change of the members.
    until(async || {
        for id in [leader, other] {
            let deadline = Instant::now() + Duration::from_secs(10);
            let members = cluster.membership(id);
            if members.remove(gone, true, deadline).await.is_ok() {
                return true;
            }
        }
        false
    })
    .await;
    cluster.ended(gone).await.unwrap_err();
    let request = RemoveNodeRequest {
        id: gone,
        without_spare: true,
    };
    cluster.admin(leader).remove_node(request).await.unwrap();
    let administrator = cluster.issue(
        &cluster.authority,
        CallerIdentity::Client(Role::Admin),
        &format!("root@n{gone}.{gone}"),
        cluster.created,
    );
    let channel = cluster.channel_with(leader, Some(&administrator));
    let mut administrator = ClusterServiceClient::new(channel);
    until(async || {
        administrator
            .status(StatusRequest::default())
            .await
            .is_err()
    })
    .await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_removal_is_completed_if_the_leader_has_not_revoked_the_certificates() {
    let mut cluster = Cluster::with_lasting_leader(3).await;
    invite(&cluster, &invitation(1, Purpose::Viewer)).await;
    let leader = cluster.leader().await;
    let gone = cluster.others(leader)[0];
    let administrator = cluster.issue(
        &cluster.authority,
        CallerIdentity::Client(Role::Admin),
        &format!("root@n{gone}.{gone}"),
        cluster.created,
    );
    let channel = cluster.channel_with(leader, Some(&administrator));
    let mut administrator = ClusterServiceClient::new(channel);
    administrator
        .status(StatusRequest::default())
        .await
        .unwrap();
    // Only the first of the two log entries.
    let deadline = Instant::now() + Duration::from_secs(10);
    let removed = cluster
        .membership(leader)
        .remove(gone, true, deadline)
        .await;
    assert_eq!(removed.unwrap(), 2);
    until(async || {
        administrator
            .status(StatusRequest::default())
            .await
            .is_err()
    })
    .await;
    cluster.ended(gone).await.unwrap_err();
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_answer_to_a_removal_arrives_through_the_removed_node_and_at_its_administrator() {
    let mut cluster = Cluster::of(5).await;
    invite(&cluster, &invitation(1, Purpose::Viewer)).await;
    let remove = |id| RemoveNodeRequest {
        id,
        without_spare: true,
    };
    let followers = cluster.followers().await;
    let (gone, next, third) = (followers[0], followers[1], followers[2]);
    let through = cluster.admin(gone).remove_node(remove(gone)).await;
    assert_eq!(through.unwrap().into_inner().voters, 4);
    // Its connections stay open until it has learned the reason.
    let error = cluster.ended(gone).await.unwrap_err();
    let why = chain(&error);
    assert!(why.contains("was removed from the cluster"), "{why}");

    let administrator = cluster.issue(
        &cluster.authority,
        CallerIdentity::Client(Role::Admin),
        &format!("root@n{next}.{next}"),
        cluster.created,
    );
    let channel = cluster.channel_with(third, Some(&administrator));
    let mut administrator = ClusterServiceClient::new(channel);
    let from_another = administrator.remove_node(remove(next)).await;
    assert_eq!(from_another.unwrap().into_inner().voters, 3);
    cluster.ended(next).await.unwrap_err();
    until(async || {
        administrator
            .status(StatusRequest::default())
            .await
            .is_err()
    })
    .await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_removed_node_does_not_join_again_with_its_certificate() {
    let mut cluster = Cluster::of(3).await;
    let leader = cluster.leader().await;
    let gone = cluster.others(leader)[0];
    let request = RemoveNodeRequest {
        id: gone,
        without_spare: true,
    };
    cluster.admin(leader).remove_node(request).await.unwrap();
    cluster.ended(gone).await.unwrap_err();
    let own = cluster.issue(
        &cluster.authority,
        CallerIdentity::Node(gone),
        "",
        cluster.created,
    );
    let _open = listening(&cluster).await;
    let refusal = join_service(&cluster, leader, Some(&own))
        .enrol(Machine::new().request(5, Some(NEW)))
        .await;
    let words = ["no member", "new invitation"];
    refused(refusal, Code::PermissionDenied, "NOT_A_MEMBER", &words);
    assert_eq!(cluster.status(leader).await.nodes.len(), 2);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_first_invitation_ends_the_certificate_of_a_node_that_was_removed_before() {
    let mut cluster = Cluster::of(3).await;
    let leader = cluster.leader().await;
    let followers = cluster.others(leader);
    // Node 1 creates the invitation.
    let gone = followers.into_iter().find(|id| *id != 1).unwrap();
    let request = RemoveNodeRequest {
        id: gone,
        without_spare: true,
    };
    cluster.admin(leader).remove_node(request).await.unwrap();
    cluster.ended(gone).await.unwrap_err();
    let own = cluster.issue(
        &cluster.authority,
        CallerIdentity::Node(gone),
        "",
        cluster.created,
    );
    let live = async || {
        let mut node = HostsServiceClient::new(cluster.channel_with(leader, Some(&own)));
        node.liveness(LivenessRequest {}).await.is_ok()
    };
    assert!(live().await, "the cluster does not issue certificates yet");
    invite(&cluster, &invitation(1, Purpose::Viewer)).await;
    until(async || !live().await).await;
    cluster.end().await;
}
