//! Reads end at their deadline, whatever state the cluster is in.

use crate::support::{Cluster, added, address, list, refused, until};
use proto::cluster::{WaitPublishedRequest, publish_outcome};
use proto::v1;
use std::time::Duration;
use tonic::{Code, Request};

#[tokio::test(start_paused = true)]
async fn a_read_without_a_quorum_ends_at_its_deadline() {
    let mut cluster = Cluster::of(3).await;
    let leader = cluster.leader().await;
    let client = &mut cluster.editor(leader);
    added(client, "10.0.0.7", "nas.lan").await;
    for id in cluster.others(leader) {
        cluster.stop(id).await.unwrap();
    }
    // A reader with a long deadline shares the read index request, and must not delay the other.
    let patient = {
        let mut client = client.clone();
        async move {
            client
                .list_hosts(v1::ListHostsRequest::default())
                .await
                .map(drop)
        }
    };
    let hurried = async {
        let mut request = Request::new(v1::ListHostsRequest::default());
        // Less than the 3 s that the other one waits for a leader. After this time, the client itself ends the call,
        // with another error.
        request.set_timeout(Duration::from_millis(2500));
        client.clone().list_hosts(request).await.map(drop)
    };
    let (patient, hurried) = tokio::join!(patient, hurried);
    refused(hurried, Code::Unavailable, "NO_QUORUM", &["2 of 3 votes"]);
    refused(patient, Code::Unavailable, "NO_QUORUM", &["2 of 3 votes"]);

    let local = v1::ListHostsRequest {
        consistency: v1::Consistency::Local.into(),
        ..Default::default()
    };
    assert_eq!(list(client, local).await.len(), 1);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_wait_for_publication_is_answered_before_its_deadline() {
    let cluster = Cluster::of(3).await;
    let node = cluster.leader().await;
    let silent = cluster.others(node)[0];
    cluster.network.isolate(&address(silent));
    let host = added(&mut cluster.editor(node), "10.0.0.7", "nas.lan").await;
    let wait = |revision| {
        let mut request = Request::new(WaitPublishedRequest {
            revision,
            timeout_ms: 20_000,
            answering: false,
        });
        request.set_timeout(Duration::from_secs(5));
        request
    };
    let revision = host.version.parse().unwrap();
    let answer = cluster.ops(node).wait_published(wait(revision)).await;
    let nodes = answer.unwrap().into_inner().nodes;
    let outcome = nodes.iter().find(|node| node.id == silent).unwrap();
    assert_eq!(
        outcome.result(),
        publish_outcome::Result::Unreachable,
        "{outcome:?}"
    );

    // A revision that does not exist is refused at once.
    let never = cluster.ops(node).wait_published(wait(1_000_000)).await;
    let words = ["revision 1000000 does not exist yet"];
    refused(never, Code::InvalidArgument, "FUTURE_REVISION", &words);
    cluster.network.reconnect(&address(silent));
    cluster.end().await;
}

#[tokio::test(start_paused = true)]
async fn reads_succeed_after_the_loss_of_the_leader() {
    let cluster = Cluster::of(3).await;
    let leader = cluster.leader().await;
    let followers = cluster.others(leader);
    let client = &mut cluster.editor(followers[0]);
    added(client, "10.0.0.7", "nas.lan").await;
    cluster.network.isolate(&address(leader));
    // Sent while the isolated node still counts as the leader.
    let answer = client.list_hosts(v1::ListHostsRequest::default()).await;
    answer.unwrap();

    // The deposed leader has outdated data, and must not return it.
    added(client, "10.0.0.8", "printer.lan").await;
    let (mut reader, mut writer) = (cluster.editor(leader), cluster.editor(leader));
    let taken = crate::support::add("10.0.0.7", "nas.lan");
    let (read, written) = tokio::join!(
        reader.list_hosts(v1::ListHostsRequest::default()),
        writer.add_host(taken),
    );
    refused(read.map(drop), Code::Unavailable, "NO_QUORUM", &[]);
    refused(written.map(drop), Code::Unavailable, "NO_QUORUM", &[]);

    cluster.network.reconnect(&address(leader));
    let old = &mut cluster.editor(leader);
    until(async || {
        let answer = old.list_hosts(v1::ListHostsRequest::default()).await;
        match answer {
            Ok(answers) => crate::support::all(answers).await.len() == 2,
            Err(_) => false,
        }
    })
    .await;
    cluster.end().await;
}
