//! Which node looks after a router, and what the cluster then says about it.

use crate::monitoring::{get, started};
use crate::support::{Cluster, added, address, in_time, until};
use cluster::network::{Io, Network as _};
use node_config::config::AllowedNetworks;
use proto::cluster::publish_outcome::Resolver;
use proto::cluster::router_report::State;
use proto::cluster::{AddRouterRequest, CompareRequest, Verdict, WaitPublishedRequest};
use std::io;
use std::time::Duration;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::task::JoinSet;
use tokio::time::{Instant, interval};

const HALL: &str = "10.0.0.1:53";
const SHED: &str = "10.0.0.2:53";

pub(crate) async fn add_router(cluster: &Cluster, name: &str, address: &str, kind: &str) {
    let request = AddRouterRequest {
        name: name.into(),
        address: address.into(),
        kind: kind.into(),
        ..AddRouterRequest::default()
    };
    let mut admin = cluster.admin(cluster.leader().await);
    admin.add_router(request).await.unwrap();
}

/// Starts a router at which each name has the address 10.0.0.7. It runs until the result is dropped.
async fn switch_on(cluster: &Cluster, address: &str) -> JoinSet<()> {
    let network = cluster.network.connect_node(None);
    let (mut listener, mut task) = (network.listen(address).await.unwrap(), JoinSet::new());
    task.spawn(async move {
        let mut connections = JoinSet::new();
        loop {
            connections.spawn(answer(listener.accept().await.unwrap().0));
        }
    });
    task
}

async fn answer(mut connection: Io) -> io::Result<()> {
    let mut message = vec![0; connection.read_u16().await?.into()];
    connection.read_exact(&mut message).await?;
    message[2] |= 0x84;
    if message.ends_with(&[0, 1, 0, 1]) {
        message[7] = 1;
        message.extend([0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, 10, 0, 0, 7]);
    }
    connection
        .write_u16(message.len().try_into().unwrap())
        .await?;
    connection.write_all(&message).await
}

/// Waits until node `at` sees that `node` alone looks after the router, and finds this state.
async fn until_found(cluster: &Cluster, at: u64, name: &str, node: u64, state: State) {
    // With paused time, a wait costs little, and each status costs calls to all nodes.
    let mut pace = interval(Duration::from_millis(500));
    until(async || {
        pace.tick().await;
        let status = cluster.status(at).await;
        let reports = status.nodes.iter().flat_map(|it| &it.routers);
        let in_charge = reports.filter(|it| it.name == name && it.looks_after);
        let mut routers = status.routers.iter().filter(|it| it.name == name);
        in_charge.count() == 1
            && routers.any(|it| it.node_id == node && it.report.as_ref().unwrap().state() == state)
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn the_lowest_running_node_that_reaches_a_router_looks_after_it_also_without_a_majority() {
    let mut cluster = Cluster::of(3).await;
    let _hall = switch_on(&cluster, HALL).await;
    added(&mut cluster.editor(1), "10.0.0.7", "nas.lan").await;
    add_router(&cluster, "hall", HALL, "opnsense").await;
    until_found(&cluster, 3, "hall", 1, State::Right).await;

    cluster.network.reject(&address(1), HALL, true);
    until_found(&cluster, 3, "hall", 2, State::Right).await;
    assert_eq!(cluster.status(3).await.verdict(), Verdict::Healthy);
    cluster.network.reject(&address(1), HALL, false);
    until_found(&cluster, 3, "hall", 1, State::Right).await;

    cluster.lose(2).await;
    cluster.lose(1).await;
    let lost = Instant::now();
    until(async || cluster.own_status(3).await.routers[0].looks_after).await;
    assert!(lost.elapsed() < Duration::from_secs(10));
    until_found(&cluster, 3, "hall", 3, State::Right).await;
    assert_eq!(cluster.status(3).await.verdict(), Verdict::NoQuorum);
    cluster.end().await;
}

#[tokio::test(start_paused = true)]
async fn only_a_node_of_its_site_that_may_and_can_looks_after_a_router() {
    let mut cluster = Cluster::planned(3);
    for (id, site) in [(1, "paris"), (2, "berlin"), (3, "berlin")] {
        cluster.set_site(id, site);
    }
    cluster.adjust(2, |config| config.checks = AllowedNetworks::new(Vec::new()));
    let mut cluster = cluster.started().await;
    let _hall = switch_on(&cluster, HALL).await;
    // The network counts the connections that it refuses.
    for id in [1, 2] {
        cluster.network.reject(&address(id), HALL, true);
    }
    added(&mut cluster.editor(1), "10.0.0.7", "nas.lan").await;
    for (name, address, kind) in [("hall", HALL, "unifi"), ("shed", SHED, "openwrt")] {
        let request = AddRouterRequest {
            name: name.into(),
            address: address.into(),
            kind: kind.into(),
            ..AddRouterRequest::default()
        };
        cluster.admin(3).add_router(request).await.unwrap();
    }
    until_found(&cluster, 1, "hall", 3, State::Right).await;
    let forbidden =
        "has no node that looks after it: n2 does not have its address in `[checks] allow`";
    let no_client = format!("the router shed {forbidden}, and n3 has no SSH client");
    until(async || cluster.status(1).await.explanation.contains(&no_client)).await;

    cluster.stop(3).await.unwrap();
    let no_node = format!("the router hall {forbidden}: add its address");
    until(async || cluster.status(1).await.explanation.contains(&no_node)).await;
    assert_eq!(cluster.network.refused(HALL), 0);
    cluster.end().await;
}

#[tokio::test(start_paused = true)]
async fn a_wait_just_after_a_restart_lasts_until_the_node_has_taken_its_router_over() {
    let mut cluster = Cluster::of(1).await;
    let _hall = switch_on(&cluster, HALL).await;
    added(&mut cluster.editor(1), "10.0.0.7", "nas.lan").await;
    add_router(&cluster, "hall", HALL, "opnsense").await;
    let request = WaitPublishedRequest {
        revision: cluster.node(1).await.revision,
        timeout_ms: 30_000,
        answering: true,
    };

    cluster.stop(1).await.unwrap();
    cluster.start(1);
    cluster.until_ready(1).await;
    let reports = cluster.own_status(1).await.routers;
    assert!(reports.iter().all(|report| !report.looks_after));

    let waited = in_time(cluster.ops(1).wait_published(request)).await;
    let router = &waited.unwrap().into_inner().nodes[0].routers[0];
    assert_eq!(router.resolver(), Resolver::Right, "{}", router.problem);
    cluster.end().await;
}

#[tokio::test(start_paused = true)]
async fn a_silent_or_wrong_router_degrades_the_cluster_and_holds_up_nothing() {
    let cluster = started(Cluster::planned(1), 1).await;
    let _hall = switch_on(&cluster, HALL).await;
    added(&mut cluster.editor(1), "10.0.0.7", "nas.lan").await;
    add_router(&cluster, "hall", HALL, "opnsense").await;
    add_router(&cluster, "shed", SHED, "opnsense").await;
    until_found(&cluster, 1, "shed", 1, State::Silent).await;
    let status = cluster.status(1).await;
    assert_eq!(status.verdict(), Verdict::Degraded);
    assert_eq!(status.nodes[0].problem, "", "it would block a promotion");
    assert_eq!(get(&cluster, 1, "/healthz?current").await.0, 200);

    // The wait is longer than the patience of the test.
    added(&mut cluster.editor(1), "10.0.0.7", "tv.lan").await;
    let request = WaitPublishedRequest {
        revision: cluster.node(1).await.revision,
        timeout_ms: 600_000,
        answering: true,
    };
    let waited = in_time(cluster.ops(1).wait_published(request)).await;
    let routers = &waited.unwrap().into_inner().nodes[0].routers;
    let results = Vec::from_iter(routers.iter().map(|it| (&*it.name, it.resolver())));
    assert_eq!(
        results,
        [("hall", Resolver::Right), ("shed", Resolver::Wrong)]
    );

    // It cannot get a name outside its domains, and stays right.
    added(&mut cluster.editor(1), "10.0.0.8", "db.internal").await;
    let outside = "db.internal differs on the router hall: it is in no domain that the router gets";
    until(async || cluster.status(1).await.explanation.contains(outside)).await;
    until_found(&cluster, 1, "hall", 1, State::Right).await;

    added(&mut cluster.editor(1), "10.0.0.8", "db.lan").await;
    until_found(&cluster, 1, "hall", 1, State::Wrong).await;
    let wrong = "the router hall answers db.lan with 10.0.0.7 instead of 10.0.0.8";
    let explanation = cluster.status(1).await.explanation;
    assert!(explanation.contains(wrong), "{explanation}");
    let request = CompareRequest {
        names: vec!["db.lan".into()],
        ..CompareRequest::default()
    };
    let compared = cluster.ops(1).compare(request).await.unwrap().into_inner();
    let routers = compared.nodes[0].routers.iter();
    let mut causes = Vec::from_iter(routers.map(|it| (&*it.name, &*it.names[0].cause)));
    hosts::sort::ascending(&mut causes);
    assert_eq!(
        causes,
        [("hall", "PATH_MISSING"), ("shed", "RESOLVER_STOPPED")]
    );
    cluster.end().await;
}
