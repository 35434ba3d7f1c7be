//! A cluster during an upgrade to a version with the next record format.

use crate::support::{CallerIdentity, Cluster, added, until};
use client::{Client, Transport};
use hosts::Role;
use node_config::Environment;
use raft_store::record::FORMAT;
use std::time::Duration;

/// No node can decode a level above `FORMAT`, so a change that raised it would stop all three.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_next_format_waits_for_a_member_that_does_not_read_it_also_while_it_is_silent() {
    let mut cluster = Cluster::planned(3).keeping_leader();
    for id in [1, 2] {
        let upgraded = Environment {
            newest_format: FORMAT + 1,
            ..cluster.environment(id)
        };
        cluster.start_on(id, upgraded);
    }
    cluster.start(3);
    for id in 1..=3 {
        cluster.until_ready(id).await;
    }
    let channel = cluster.channel(1, CallerIdentity::Client(Role::Admin));
    let mut client = Client::in_process(Transport::Network(channel), Duration::from_secs(30));

    added(&mut cluster.editor(1), "10.0.0.5", "nas.lan").await;
    cluster.stop(3).await.unwrap();
    until(async || !cluster.status(1).await.nodes[2].reachable).await;
    added(&mut cluster.editor(1), "10.0.0.6", "tv.lan").await;

    assert_eq!(cluster.status(1).await.usable_format, FORMAT);
    client.require_format(FORMAT, "hosts").await.unwrap();
    let refused = client.require_format(FORMAT + 1, "new fields").await;
    let refused = refused.unwrap_err();
    assert_eq!(refused.reason, proto::Reason::OldMember);
    assert!(refused.message.contains("on n3:"), "{refused:?}");
    cluster.end().await;
}
