//! Nodes with too little memory for the hosts of their cluster.

use crate::support::{
    CallerIdentity, Cluster, added, chunks, import, listed, reason, refused, text, until,
};
use hosts::Role;
use proto::certificates::RevokeRequest;
use proto::certificates::certificate_service_client::CertificateServiceClient;
use proto::cluster::cluster_service_client::ClusterServiceClient;
use proto::cluster::{StatusRequest, Verdict, WaitPublishedRequest, publish_outcome};
use proto::leases::ListLeasesRequest;
use proto::leases::lease_service_client::LeaseServiceClient;
use proto::v1::{ListHostsRequest, StartEditRequest};
use std::fmt::Write as _;
use std::fs;
use tonic::Code;

/// The smallest limit: enough for some 4,000 hosts, and for the import of 1,000.
const SMALL: u64 = 16 << 20;

/// A hosts file with this many hosts.
fn block_list(hosts: u32) -> String {
    let mut file = String::new();
    for n in 0..hosts {
        let [_, a, b, c] = n.to_be_bytes();
        writeln!(file, "10.{a}.{b}.{c} n{n}.lan").unwrap();
    }
    file
}

/// Waits until every node reports that node `id` is suspended, with the reason and the next step.
async fn until_suspended(cluster: &Cluster, id: u64) {
    let named = format!("n{id}: it does not take part");
    let words = [named.as_str(), "the limit is 16 MiB", "give it more memory"];
    for at in 1..=3 {
        until(async || {
            let answer = cluster.ops(at).status(StatusRequest::default()).await;
            answer.is_ok_and(|answer| {
                let status = answer.into_inner();
                let has = |word: &&str| status.explanation.contains(*word);
                words.iter().all(has) && status.verdict() == Verdict::Degraded
            })
        })
        .await;
    }
}

/// Waits until node `id` is a full member with this last line in its hosts file.
async fn until_member(cluster: &mut Cluster, id: u64, line: &str) {
    cluster.until_ready(id).await;
    let file = cluster.hosts_file(id);
    until(async || {
        let text = fs::read_to_string(&file);
        text.is_ok_and(|text| text.trim_end().ends_with(line))
    })
    .await;
    until(async || cluster.status(id).await.verdict() == Verdict::Healthy).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_import_that_one_node_cannot_hold_is_rejected() {
    let mut cluster = Cluster::planned(3);
    cluster.limit_memory(3, Some(SMALL));
    for id in 1..=3 {
        cluster.start(id);
    }
    for id in 1..=3 {
        cluster.until_ready(id).await;
    }
    let leader = cluster.leader().await;
    let words = ["node n3", "the limit is 16 MiB", "nothing was changed"];
    for at in [leader, cluster.followers().await[0]] {
        let client = &mut cluster.editor(at);
        let file = block_list(4000);
        let answer = import(client, chunks(file.as_bytes(), "strict")).await;
        refused(answer, Code::ResourceExhausted, "NODE_TOO_SMALL", &words);
        assert_eq!(listed(client).await.len(), 0);
    }
    let mut tried = chunks(block_list(4000).as_bytes(), "strict");
    tried[0].dry_run = Some(true);
    let answer = import(&mut cluster.editor(leader), tried).await;
    refused(answer, Code::ResourceExhausted, "NODE_TOO_SMALL", &words);

    let fits = block_list(1000);
    let client = &mut cluster.editor(leader);
    let answer = import(client, chunks(fits.as_bytes(), "strict")).await;
    assert_eq!(answer.unwrap().into_inner().created, 1000);
    until_member(&mut cluster, 3, "n999.lan").await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_edit_session_stages_no_import_that_its_leader_cannot_hold() {
    let mut cluster = Cluster::planned(1);
    cluster.limit_memory(1, Some(SMALL));
    cluster.start(1);
    cluster.until_ready(1).await;
    let client = &mut cluster.editor(1);
    let opened = client.start_edit(StartEditRequest {}).await.unwrap();
    let token = opened.into_inner().edit_token;
    let staged = |hosts| {
        let mut chunks = chunks(block_list(hosts).as_bytes(), "skip");
        chunks[0].edit_token = Some(token.clone());
        chunks
    };
    let answer = import(client, staged(6000)).await;
    refused(answer, Code::ResourceExhausted, "NODE_TOO_SMALL", &["n1"]);
    import(client, staged(2000)).await.unwrap();
    let answer = import(client, staged(4500)).await;
    refused(answer, Code::ResourceExhausted, "NODE_TOO_SMALL", &["n1"]);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_suspended_node_keeps_its_hosts_file_and_returns_when_the_hosts_fit() {
    let mut cluster = Cluster::of(3).await;
    let leader = cluster.leader().await;
    let [small, other] = cluster.others(leader)[..] else {
        panic!("two followers");
    };
    let many = block_list(9000);
    let client = &mut cluster.editor(leader);
    let answer = import(client, chunks(many.as_bytes(), "strict")).await;
    assert_eq!(answer.unwrap().into_inner().created, 9000);
    until_member(&mut cluster, small, "n8999.lan").await;
    let file = cluster.hosts_file(small);
    let before = text(&file);
    cluster.stop(small).await.unwrap();
    cluster.limit_memory(small, Some(SMALL));
    cluster.start(small);
    until_suspended(&cluster, small).await;
    assert_eq!(text(&file), before);
    let status = cluster.node(small).await;
    let memory = status.memory.unwrap();
    assert!(memory.suspended && memory.needed_bytes > memory.limit_bytes);

    // The leader answers the calls of its clients.
    let client = &mut cluster.editor(small);
    until(async || client.list_hosts(ListHostsRequest::default()).await.is_ok()).await;
    let more = added(client, "10.99.0.1", "more.lan").await;
    assert_eq!(listed(client).await.len(), 9001);
    let viewer = cluster.channel(small, CallerIdentity::Client(Role::Viewer));
    let mut leases = LeaseServiceClient::new(viewer);
    let answer = leases.list_leases(ListLeasesRequest::default()).await;
    assert!(!answer.unwrap().into_inner().is_configured);
    let request = WaitPublishedRequest {
        revision: more.version.parse().unwrap(),
        timeout_ms: 20_000,
        answering: false,
    };
    let answer = cluster.ops(small).wait_published(request).await.unwrap();
    for node in answer.into_inner().nodes {
        let expected = match node.id == small {
            true => publish_outcome::Result::Unreachable,
            false => publish_outcome::Result::Published,
        };
        assert_eq!(node.result(), expected, "{node:?}");
        let refused = node
            .problem
            .starts_with(&format!("n{small}: it does not take part"));
        assert_eq!(refused, node.id == small, "{node:?}");
    }
    assert_eq!(text(&file), before);

    // It learns from the others who is revoked.
    let viewer = CallerIdentity::Client(Role::Viewer);
    let gone = cluster.issue(&cluster.authority, viewer, "gone", cluster.created);
    let accepts = async || {
        let mut client = ClusterServiceClient::new(cluster.channel_with(small, Some(&gone)));
        client.status(StatusRequest::default()).await.is_ok()
    };
    assert!(accepts().await);
    // The connection of a node stays open for some seconds, and takes no calls.
    let mut open = ClusterServiceClient::new(cluster.channel(small, CallerIdentity::Node(9)));
    open.status(StatusRequest::default()).await.unwrap();
    let admin = cluster.channel(leader, CallerIdentity::Client(Role::Admin));
    let mut admin = CertificateServiceClient::new(admin);
    until(async || {
        let identity = "viewer:gone".to_owned();
        admin.revoke(RevokeRequest { identity }).await.is_ok()
    })
    .await;
    until(async || !accepts().await).await;
    let identity = "node:9".to_owned();
    admin.revoke(RevokeRequest { identity }).await.unwrap();
    until(async || {
        let answer = open.status(StatusRequest::default()).await;
        answer.is_err_and(|refusal| reason(&refusal) == "PERMISSION_DENIED")
    })
    .await;

    let few = b"10.0.0.0 n0.lan\n10.99.0.1 more.lan\n";
    let answer = import(&mut cluster.editor(leader), chunks(few, "exact")).await;
    assert_eq!(answer.unwrap().into_inner().deleted, 8999);
    until_member(&mut cluster, small, "more.lan").await;
    // It votes again: without it, there would be no majority.
    cluster.stop(other).await.unwrap();
    added(&mut cluster.editor(small), "10.99.0.2", "last.lan").await;
    cluster.end().await;
}

/// The leader does not know the limit of a node that was away since the leader's own start.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_does_not_apply_an_import_that_exceeds_its_memory() {
    let mut cluster = Cluster::of(3).await;
    added(&mut cluster.editor(1), "10.99.0.1", "first.lan").await;
    until_member(&mut cluster, 3, "first.lan").await;
    cluster.stop(3).await.unwrap();
    let many = block_list(9000);
    let answer = import(&mut cluster.editor(1), chunks(many.as_bytes(), "strict")).await;
    assert_eq!(answer.unwrap().into_inner().created, 9000);

    let file = cluster.hosts_file(3);
    for is_file_lost in [false, true] {
        cluster.limit_memory(3, Some(SMALL));
        if is_file_lost {
            fs::remove_file(&file).unwrap();
        }
        cluster.start(3);
        until_suspended(&cluster, 3).await;
        // A lost file is written from the last hosts that fit.
        assert!(text(&file).ends_with("10.99.0.1 first.lan\n"));
        cluster.stop(3).await.unwrap();
    }
    cluster.limit_memory(3, None);
    cluster.start(3);
    cluster.until_ready(3).await;
    until(async || text(&file).contains("10.0.0.1 n1.lan\n")).await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_whose_start_ran_out_of_memory_is_suspended_until_hosts_are_deleted() {
    let mut cluster = Cluster::of(3).await;
    let many = block_list(1000);
    let answer = import(&mut cluster.editor(1), chunks(many.as_bytes(), "strict")).await;
    assert_eq!(answer.unwrap().into_inner().created, 1000);
    until_member(&mut cluster, 3, "n999.lan").await;
    cluster.stop(3).await.unwrap();
    cluster.limit_memory(3, Some(SMALL));
    let kernel = cluster.home(3).join("kernel");
    fs::create_dir_all(kernel.join("proc/sys/kernel/random")).unwrap();
    fs::write(kernel.join("proc/sys/kernel/random/boot_id"), "first\n").unwrap();
    let start = |cluster: &mut Cluster, oom_kills: u32| {
        let counters = format!("pgfault 9\noom_kill {oom_kills}\n");
        fs::write(kernel.join("proc/vmstat"), counters).unwrap();
        let mut environment = cluster.environment(3);
        environment.kernel_files = Some(kernel.clone());
        cluster.start_on(3, environment);
    };
    let mark = cluster.data(3).join("STARTING");
    // The second start follows a `kill -9`.
    for _ in 0..2 {
        start(&mut cluster, 7);
        until_member(&mut cluster, 3, "n999.lan").await;
        // A killed process leaves the file.
        let left = fs::read(&mark).unwrap();
        cluster.stop(3).await.unwrap();
        assert!(!mark.exists());
        fs::write(&mark, left).unwrap();
    }

    start(&mut cluster, 8);
    until_suspended(&cluster, 3).await;
    let problem = cluster.node(3).await.problem;
    assert!(problem.contains("ended its last start"), "{problem}");
    let few = b"10.0.0.0 n0.lan\n";
    let answer = import(&mut cluster.editor(1), chunks(few, "exact")).await;
    assert_eq!(answer.unwrap().into_inner().deleted, 999);
    until_member(&mut cluster, 3, "n0.lan").await;
    cluster.end().await;
}
