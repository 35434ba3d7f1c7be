//! Watch streams: the delay of a change on another node, and the cost of 1,000 watchers.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use proto::history::history_service_client::HistoryServiceClient as Histories;
use proto::history::{WatchChangesRequest, WatchChangesResponse};
use proto::v1;
use proto::v1::hosts_service_client::HostsServiceClient as Hosts;
use tokio::runtime::Runtime;
use tokio::task::JoinSet;
use tokio::time::interval;
use tonic::Streaming;
use tonic::transport::Channel;

use crate::channel::connect;
use crate::ours::Ours;
use crate::quiet::resident;
use crate::{head, ms, percentile, row};

const CHANGES: usize = 1000;
const WATCHERS: usize = 1000;

/// Measures the time from the leader's response to a change until a follower has sent it to a watcher; then 1,000
/// watchers of one node.
pub(crate) fn watch() {
    let runtime = Runtime::new().unwrap();
    let ours = Ours::start();
    ours.fill(100);
    runtime.block_on(soon(&ours));
    runtime.block_on(many(&ours));
}

async fn soon(ours: &Ours) {
    let mut client = Hosts::new(channel(ours, &ours.leader(), "client").await);
    let reader = channel(ours, &ours.follower(), "client").await;
    let mut changes = follow(reader).await;
    let (mut writes, mut after) = (Vec::new(), Vec::new());
    for number in 0..CHANGES {
        let started = Instant::now();
        let received = async {
            until_received(&mut changes, 1).await;
            Instant::now()
        };
        let answered = async {
            client.add_host(host("198.18", number)).await.unwrap();
            Instant::now()
        };
        let (received, answered) = tokio::join!(received, answered);
        writes.push((answered - started).as_secs_f64() * 1e3);
        after.push(received.saturating_duration_since(answered).as_secs_f64() * 1e3);
    }
    head(
        "A change at the leader, watched at a follower",
        &["what", "p50", "p99", "max"],
    );
    for (what, mut times) in [
        ("until the leader responds", writes),
        ("from then until the watcher has it", after),
    ] {
        row(&[
            what.to_owned(),
            ms(percentile(&mut times, 0.5)),
            ms(percentile(&mut times, 0.99)),
            ms(percentile(&mut times, 1.0)),
        ]);
    }
}

async fn many(ours: &Ours) {
    let node = ours.follower();
    let finished = Arc::new(AtomicUsize::new(0));
    let mut watchers = JoinSet::new();
    // A node accepts at most 256 watch streams from one certificate.
    for identity in ["client", "n1", "n2", "n3"] {
        for _ in 0..2 {
            let channel = channel(ours, &node, identity).await;
            for _ in 0..WATCHERS / 8 {
                let mut changes = follow(channel.clone()).await;
                let finished = Arc::clone(&finished);
                watchers.spawn(async move {
                    until_received(&mut changes, CHANGES).await;
                    finished.fetch_add(1, Ordering::Relaxed);
                });
            }
        }
    }
    let mut client = Hosts::new(channel(ours, &ours.leader(), "client").await);
    let before = resident(ours, &node);
    let (mut pace, mut most) = (interval(Duration::from_millis(10)), before);
    let (began, mut times) = (Instant::now(), Vec::new());
    for number in 0..CHANGES {
        pace.tick().await;
        let started = Instant::now();
        client.add_host(host("198.19", number)).await.unwrap();
        times.push(started.elapsed().as_secs_f64() * 1e3);
        if number % 50 == 0 {
            most = most.max(resident(ours, &node));
        }
    }
    let took = began.elapsed();
    watchers.join_all().await;
    let delay = began.elapsed() - took;
    head(
        "1,000 watchers of one follower; each receives every change",
        &[
            "changes per second",
            "add, p50",
            "p99",
            "until all watchers have the last change",
            "resident memory before",
            "maximum",
        ],
    );
    #[expect(clippy::cast_precision_loss, reason = "a count of changes")]
    let per_second = CHANGES as f64 / took.as_secs_f64();
    row(&[
        format!("{per_second:.0}"),
        ms(percentile(&mut times, 0.5)),
        ms(percentile(&mut times, 0.99)),
        ms(delay.as_secs_f64() * 1e3),
        format!("{} MiB", before / 1024),
        format!("{} MiB", most.max(resident(ours, &node)) / 1024),
    ]);
    assert_eq!(finished.load(Ordering::Relaxed), WATCHERS);
}

pub(crate) fn host(net: &str, number: usize) -> v1::AddHostRequest {
    v1::AddHostRequest {
        ip_address: format!("{net}.{}.{}", number / 250, number % 250 + 1),
        hostname: format!("watched-{number}.test"),
        ..Default::default()
    }
}

/// A connection to a node, with the certificate of a client or of another node.
pub(crate) async fn channel(ours: &Ours, node: &str, identity: &str) -> Channel {
    let dir = ours.dir();
    connect(
        &ours.address(node),
        &dir.join(identity),
        &dir.join("ca/ca.pem"),
    )
    .await
}

async fn follow(channel: Channel) -> Streaming<WatchChangesResponse> {
    let from_now = WatchChangesRequest::default();
    let mut changes = Histories::new(channel)
        .watch_changes(from_now)
        .await
        .unwrap()
        .into_inner();
    // The first message contains only the start position.
    changes.message().await.unwrap().unwrap();
    changes
}

async fn until_received(changes: &mut Streaming<WatchChangesResponse>, count: usize) {
    let mut received = 0;
    while received < count {
        received += changes.message().await.unwrap().unwrap().changes.len();
    }
}
