//! `Supersede` stops a node that a recovery or a restore has left behind, and no other one.

use super::{authority_keys, invitation, invite, join_service};
use crate::support::{CallerIdentity, Cluster, refused, until};
use hosts::Role;
use hosts::error_chain::chain;
use identity::issue::Issued;
use proto::cluster::RemoveNodeRequest;
use proto::cluster::invite_request::Purpose;
use proto::join::SupersedeRequest;
use std::fs;
use tonic::{Code, Status};

/// The index of a restore, and the id of the restored node.
const J: u64 = 1_800_000_000_000;

fn certificate(cluster: &Cluster, identity: CallerIdentity) -> Issued {
    cluster.issue(&cluster.authority, identity, "ada", cluster.created)
}

async fn supersede(
    cluster: &Cluster,
    to: u64,
    own: Option<&Issued>,
    index: u64,
) -> Result<bool, Status> {
    let mut service = join_service(cluster, to, own);
    let request = SupersedeRequest {
        index,
        ..Default::default()
    };
    let answer = service.supersede(request).await?;
    Ok(answer.into_inner().stops)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_node_that_was_not_removed_stops_another_one_which_keeps_its_data() {
    let mut cluster = Cluster::with_lasting_leader(3).await;
    let leader = cluster.leader().await;
    // Node 1 must stay: it gets the calls that create invitations.
    let (other, gone) = (cluster.others(leader)[0], cluster.others(leader)[1]);
    let request = RemoveNodeRequest {
        id: gone,
        without_spare: true,
    };
    cluster.admin(leader).remove_node(request).await.unwrap();
    cluster.ended(gone).await.unwrap_err();

    // Without a trust table, the handshake accepts the removed node.
    let removed = certificate(&cluster, CallerIdentity::Node(gone));
    let answer = supersede(&cluster, leader, Some(&removed), J).await;
    refused(answer, Code::PermissionDenied, "PERMISSION_DENIED", &[]);
    // An id that was chosen by hand may be above the log index.
    let unknown = certificate(&cluster, CallerIdentity::Node(101));
    let answer = supersede(&cluster, leader, Some(&unknown), J).await;
    refused(answer, Code::PermissionDenied, "PERMISSION_DENIED", &[]);
    // Strangers may connect from now on.
    invite(&cluster, &invitation(1, Purpose::Viewer)).await;
    let answer = supersede(&cluster, leader, Some(&removed), J).await;
    answer.unwrap_err();
    let admin = certificate(&cluster, CallerIdentity::Client(Role::Admin));
    for own in [None, Some(&admin)] {
        let answer = supersede(&cluster, leader, own, J).await;
        refused(answer, Code::PermissionDenied, "PERMISSION_DENIED", &[]);
    }
    let restored = certificate(&cluster, CallerIdentity::Node(J));
    let reached = cluster.node(leader).await.applied;
    let answer = supersede(&cluster, leader, Some(&restored), reached).await;
    assert!(!answer.unwrap(), "its log has this index");

    until(async || authority_keys(&cluster, other).len() == 1).await;
    let answer = supersede(&cluster, other, Some(&restored), J).await;
    assert!(answer.unwrap());
    for _start in 0..2 {
        let error = cluster.ended(other).await.unwrap_err();
        assert!(error.requires_intervention(), "{error:?}");
        assert!(chain(&error).contains("by a restore"), "{error:?}");
        assert_eq!(authority_keys(&cluster, other).len(), 1);
        cluster.start(other);
    }
    cluster.ended(other).await.unwrap_err();

    // The way back. The change needs both nodes.
    fs::remove_file(cluster.data(other).join("REMOVED")).unwrap();
    cluster.start(other);
    invite(&cluster, &invitation(2, Purpose::Viewer)).await;
    cluster.end().await;
}
