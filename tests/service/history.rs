//! The change log and the change stream, which a client can continue at another node.

use crate::support::{
    CLIENTS, Cluster, EDITOR, Hosts, add, added, address, all, in_time, listed, reason, refused,
    revision, update,
};
use hosts::Timestamp;
use proto::convert::timestamp_to_wire;
use proto::history::history_service_client::HistoryServiceClient;
use proto::history::{
    Change, FindRevisionRequest, ListChangesRequest, WatchChangesRequest, WatchChangesResponse,
};
use proto::{metadata, v1};
use std::time::Duration;
use tonic::transport::Channel;
use tonic::{Code, Request, Status, Streaming};

type Histories = HistoryServiceClient<Channel>;

fn histories(cluster: &Cluster, id: u64) -> Histories {
    HistoryServiceClient::new(cluster.channel(id, EDITOR))
}

async fn changes(client: &mut Histories, request: ListChangesRequest) -> Vec<Change> {
    let answers = all(client.list_changes(request).await.unwrap()).await;
    answers.into_iter().map(|one| one.change.unwrap()).collect()
}

async fn log(client: &mut Histories) -> Vec<Change> {
    changes(client, ListChangesRequest::default()).await
}

fn after(revision: u64) -> WatchChangesRequest {
    WatchChangesRequest {
        after: Some(revision),
        ..Default::default()
    }
}

/// A client of the change stream.
struct Reader {
    answers: Streaming<WatchChangesResponse>,
    /// The position from which the stream can be continued.
    through: u64,
}

impl Reader {
    async fn start(client: &mut Histories, from: u64) -> Self {
        let answers = client
            .watch_changes(after(from))
            .await
            .unwrap()
            .into_inner();
        let through = from;
        Self { answers, through }
    }

    async fn next(&mut self) -> Result<Vec<Change>, Status> {
        let message = in_time(self.answers.message()).await?.unwrap();
        self.through = message.through;
        Ok(message.changes)
    }

    /// Reads until `count` changes have arrived.
    async fn some(&mut self, count: usize) -> Vec<Change> {
        in_time(async {
            let mut found = Vec::new();
            while found.len() < count {
                found.extend(self.next().await.unwrap());
            }
            found
        })
        .await
    }

    /// Reads until the stream ends with an error, and returns the changes before it.
    async fn rest(&mut self) -> (Vec<Change>, Status) {
        in_time(async {
            let mut found = Vec::new();
            loop {
                match self.next().await {
                    Ok(changes) => found.extend(changes),
                    Err(status) => return (found, status),
                }
            }
        })
        .await
    }
}

/// Asserts that each change follows the one before it, without gaps and duplicates.
fn assert_gapless(changes: &[Change]) {
    for pair in changes.windows(2) {
        assert_eq!(pair[1].previous, pair[0].revision);
        assert!(pair[1].revision > pair[0].revision);
    }
}

async fn rename(client: &mut Hosts, id: &str, n: usize) -> u64 {
    let patch = v1::UpdateHostRequest {
        hostname: Some(format!("h{n}.lan")),
        ..update(id)
    };
    let answer = client.update_host(patch).await.unwrap();
    revision(answer.metadata())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_forwarded_change_has_the_address_of_its_client() {
    let cluster = Cluster::with_lasting_leader(3).await;
    for id in 1..=3 {
        let client = &mut cluster.editor(id);
        // The node must ignore an address that the client claims.
        let mut forged = Request::new(add(&format!("10.1.0.{id}"), "a.lan"));
        let elsewhere = "192.0.2.1".parse().unwrap();
        forged.metadata_mut().insert(metadata::FROM, elsewhere);
        client.add_host(forged).await.unwrap();
        let started = client.start_edit(v1::StartEditRequest {}).await.unwrap();
        let edit_token = started.into_inner().edit_token;
        let staged = v1::AddHostRequest {
            edit_token: Some(edit_token.clone()),
            ..add(&format!("10.2.0.{id}"), "b.lan")
        };
        client.add_host(staged).await.unwrap();
        let finish = v1::FinishEditRequest {
            edit_token,
            rebase: false,
        };
        client.finish_edit(finish).await.unwrap();
    }
    for id in 1..=3 {
        let received = log(&mut histories(&cluster, id)).await;
        assert_eq!(received.len(), 6);
        for change in received {
            assert_eq!(change.changed_from, CLIENTS.to_string(), "{change:?}");
        }
    }
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_nodes_have_the_same_history_after_restarts_and_raft_snapshots() {
    // A Raft snapshot follows after 100 entries.
    let mut cluster = Cluster::of(3).await;
    let leader = cluster.leader().await;
    let away = cluster.others(leader)[0];
    let client = &mut cluster.editor(leader);
    let nas = added(client, "10.0.0.7", "nas.lan").await;
    let before = listed(client).await;
    let at: u64 = nas.version.parse().unwrap();
    cluster.stop(away).await.unwrap();
    for n in 0..250 {
        rename(client, &nas.id, n).await;
    }
    let received = log(&mut histories(&cluster, leader)).await;
    assert_eq!(received.len(), 251);
    assert_gapless(&received);
    cluster.start(away);
    cluster.until_ready(away).await;
    cluster.stop(leader).await.unwrap();
    cluster.start(leader);
    for node in [away, leader] {
        cluster.until_ready(node).await;
        assert_eq!(
            log(&mut histories(&cluster, node)).await,
            received,
            "node {node}"
        );
        let past = v1::ListHostsRequest {
            at_revision: Some(at),
            ..Default::default()
        };
        let answers = all(cluster.editor(node).list_hosts(past).await.unwrap()).await;
        let seen: Vec<_> = answers.into_iter().map(|one| one.entry.unwrap()).collect();
        assert_eq!(seen, before, "node {node}");
    }
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stream_continues_at_another_node_without_gaps_and_duplicates() {
    let mut cluster = Cluster::of(3).await;
    let followers = cluster.followers().await;
    let (one, other) = (followers[0], followers[1]);
    let client = &mut cluster.editor(other);
    let nas = added(client, "10.0.0.7", "nas.lan").await;
    let mut reader = Reader::start(&mut histories(&cluster, one), 0).await;
    let mut received = reader.some(1).await;
    for n in 0..20 {
        rename(client, &nas.id, n).await;
    }
    received.extend(reader.some(20).await);
    let ((rest, ended), stopped) = tokio::join!(reader.rest(), cluster.stop(one));
    stopped.unwrap();
    assert_eq!(rest, []);
    assert_eq!(reason(&ended), "SHUTTING_DOWN");
    for n in 20..40 {
        rename(client, &nas.id, n).await;
    }
    let mut reader = Reader::start(&mut histories(&cluster, other), reader.through).await;
    received.extend(reader.some(20).await);
    assert_eq!(received.len(), 41);
    assert_gapless(&received);
    assert_eq!(received, log(&mut histories(&cluster, other)).await);
    drop(reader);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stream_from_a_newer_node_waits_until_this_node_has_caught_up() {
    let cluster = Cluster::of(3).await;
    let leader = cluster.leader().await;
    let behind = cluster.others(leader)[0];
    let client = &mut cluster.editor(leader);
    cluster.network.isolate(&address(behind));
    let host = added(client, "10.0.0.7", "nas.lan").await;
    let request = WatchChangesRequest {
        after: Some(host.version.parse().unwrap()),
        consistency: v1::Consistency::Local.into(),
        failover: None,
        records: false,
    };
    let mut histories = histories(&cluster, behind);
    let (watched, ()) = tokio::join!(histories.watch_changes(request), async {
        // Until then this node does not know the revision.
        tokio::time::sleep(Duration::from_millis(200)).await;
        cluster.network.reconnect(&address(behind));
    });
    let first = in_time(watched.unwrap().into_inner().message()).await;
    assert_eq!(first.unwrap().unwrap().changes, []);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_slow_reader_gets_an_error_when_its_position_was_discarded() {
    let mut cluster = Cluster::planned(1);
    cluster.configure("[history]\nmax_changes = 5\n");
    cluster.start(1);
    cluster.until_ready(1).await;
    let client = &mut cluster.editor(1);
    added(client, "10.0.0.7", "nas.lan").await;
    let histories = &mut histories(&cluster, 1);
    let mut reader = Reader::start(histories, 0).await;
    // More than all buffers between node and client hold.
    let writers = (0..15).map(|writer| {
        let mut client = client.clone();
        async move {
            let host = added(&mut client, "10.0.0.8", &format!("h{writer}.lan")).await;
            for n in 0..100 {
                let patch = v1::UpdateHostRequest {
                    comment: Some(format!("{n}{}", "x".repeat(1000))),
                    ..update(&host.id)
                };
                client.update_host(patch).await.unwrap();
            }
        }
    });
    futures::future::join_all(writers).await;
    let (received, ended) = reader.rest().await;
    assert_gapless(&received);
    assert!((1..1400).contains(&received.len()), "{}", received.len());
    refused::<()>(
        Err(ended),
        Code::FailedPrecondition,
        "COMPACTED",
        &["the oldest is"],
    );
    // Changes that are in progress at the same time do not count each other.
    added(&mut cluster.editor(1), "10.0.0.9", "last.lan").await;
    assert_eq!(log(histories).await.len(), 5);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_request_without_available_history_is_refused_with_its_reason() {
    let mut cluster = Cluster::planned(1);
    cluster.configure("[history]\nmax_changes = 3\n");
    cluster.start(1);
    cluster.until_ready(1).await;
    let client = &mut cluster.editor(1);
    let histories = &mut histories(&cluster, 1);
    let nas = added(client, "10.0.0.7", "nas.lan").await;
    let first: u64 = nas.version.parse().unwrap();
    Reader::start(histories, 0).await.some(1).await;
    let mut last = first;
    for n in 0..4 {
        last = rename(client, &nas.id, n).await;
    }
    let oldest = last - 3;
    let words = format!("the oldest is {oldest}");
    let compacted =
        |answer| refused::<()>(answer, Code::FailedPrecondition, "COMPACTED", &[&words]);
    let future = |answer| {
        let words = ["revision 1000 does not exist yet"];
        refused::<()>(answer, Code::InvalidArgument, "FUTURE_REVISION", &words);
    };
    let page = |from| ListChangesRequest {
        after: Some(from),
        ..Default::default()
    };
    let hosts = |at| v1::ListHostsRequest {
        at_revision: Some(at),
        ..Default::default()
    };
    for from in [0, first, oldest - 1] {
        compacted(histories.watch_changes(after(from)).await.map(drop));
        compacted(histories.list_changes(page(from)).await.map(drop));
        compacted(client.list_hosts(hosts(from)).await.map(drop));
    }
    future(histories.watch_changes(after(1000)).await.map(drop));
    future(histories.list_changes(page(1000)).await.map(drop));
    future(client.list_hosts(hosts(1000)).await.map(drop));
    for from in [oldest, last] {
        let received = changes(histories, page(from)).await;
        assert_eq!(received.len() as u64, last - from);
        assert_eq!(
            all(client.list_hosts(hosts(from)).await.unwrap())
                .await
                .len(),
            1
        );
    }
    let long_ago = FindRevisionRequest {
        time: Some(timestamp_to_wire(Timestamp::from_millis(1000))),
        ..Default::default()
    };
    let answer = histories.find_revision(long_ago).await.map(drop);
    refused(
        answer,
        Code::FailedPrecondition,
        "COMPACTED",
        &["1970-01-01T00:00:01"],
    );
    let of = |id: &str, name: &str| ListChangesRequest {
        id: id.into(),
        name: name.into(),
        ..Default::default()
    };
    for (request, code, reason) in [
        (of("nas", ""), Code::InvalidArgument, "INVALID_ARGUMENT"),
        (of("", "*"), Code::InvalidArgument, "INVALID_ARGUMENT"),
        (
            of(&nas.id, "nas.lan"),
            Code::InvalidArgument,
            "INVALID_ARGUMENT",
        ),
        (of("", "nobody.lan"), Code::NotFound, "NOT_FOUND"),
    ] {
        refused(
            histories.list_changes(request).await.map(drop),
            code,
            reason,
            &[],
        );
    }
    client.add_host(add("10.0.0.8", "h3.lan")).await.unwrap();
    let answer = histories.list_changes(of("", "h3.lan")).await.map(drop);
    refused(answer, Code::InvalidArgument, "AMBIGUOUS", &[&nas.id]);
    cluster.end().await;
}

/// A change with 1,000 hosts arrives in several messages; one with 8,000 has only their number.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_large_change_has_all_differences_and_a_very_large_one_their_number() {
    let cluster = Cluster::of(1).await;
    let client = &mut cluster.editor(1);
    let histories = &mut histories(&cluster, 1);
    let file = |net: u8, count: usize| {
        let lines = (0..count).map(|n| format!("10.{net}.{}.{} h{n}.lan\n", n / 250, n % 250 + 1));
        lines.collect::<String>()
    };
    for (net, count) in [(1, 1000), (2, 8000)] {
        let chunks = crate::support::chunks(file(net, count).as_bytes(), "strict");
        crate::support::import(client, chunks).await.unwrap();
    }
    let mut reader = Reader::start(histories, 0).await;
    let (mut parts, mut last) = (Vec::new(), 0);
    while parts.last().is_none_or(|part: &Change| part.hosts != 8000) {
        let found = reader.next().await.unwrap();
        let whole = found.last().is_none_or(|part| !part.more);
        assert_eq!(
            reader.through > last,
            whole,
            "the position must not be within a change"
        );
        last = reader.through;
        parts.extend(found);
    }
    let many = parts.pop().unwrap();
    assert_eq!((many.differences.len(), many.more), (0, false));
    assert!(parts.len() > 3, "{}", parts.len());
    assert!(parts.iter().rev().skip(1).all(|part| part.more));
    let received = parts.iter().flat_map(|part| &part.differences);
    assert_eq!(received.count(), 1000);
    let listed = log(histories).await;
    assert_eq!(listed[..parts.len()], parts);
    cluster.end().await;
}
