//! Which certificates give access: none that is invalid or revoked, for any call. Renewed ones are used without a
//! restart.

use crate::roles::call_all;
use crate::support::{CallerIdentity, Cluster, EDITOR, added, in_time, issue_node, reason, until};
use futures::future::join_all;
use futures::{StreamExt as _, stream};
use hosts::{Role, Timestamp};
use identity::issue::{Authority, Issued, write_private};
use identity::x509::Certificate;
use membership::join::AuthorityKeys;
use node_config::Environment;
use proto::certificates::certificate_service_client::CertificateServiceClient;
use proto::certificates::{DiscoverRequest, RenewRequest, RevokeRequest};
use proto::cluster::StatusRequest;
use proto::history::WatchChangesRequest;
use proto::history::history_service_client::HistoryServiceClient;
use proto::metadata::CALLER;
use proto::v1;
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject as _;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::{Instant, MissedTickBehavior, interval};
use tonic::metadata::MetadataMap;
use tonic::transport::Channel;
use tonic::{Code, Request, Status};

const ADMIN: CallerIdentity = CallerIdentity::Client(Role::Admin);
const VIEWER: CallerIdentity = CallerIdentity::Client(Role::Viewer);

/// The name in the revoked certificates.
const GONE: &str = "gone";

fn certificates(cluster: &Cluster, to: u64) -> CertificateServiceClient<Channel> {
    CertificateServiceClient::new(cluster.channel(to, ADMIN))
}

async fn revoke(cluster: &Cluster, at: u64, identity: &str) -> Result<(), Status> {
    let identity = identity.to_owned();
    let mut client = certificates(cluster, at);
    client.revoke(RevokeRequest { identity }).await.map(drop)
}

/// Whether a call failed before it reached the node: its answers always have a reason.
fn has_no_connection(status: &Status) -> bool {
    let codes = [
        Code::Unavailable,
        Code::Unknown,
        Code::Cancelled,
        Code::Internal,
    ];
    codes.contains(&status.code()) && reason(status).is_empty()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_a_valid_certificate_no_role_can_make_any_call() {
    let cluster = Cluster::of(1).await;
    let created = cluster.created;
    let hours = |hours: i64| {
        Timestamp::from_millis(created.as_millis().saturating_add_signed(hours * 3_600_000))
    };
    let other_ca = Authority::new(cluster.id, created).unwrap();
    let callers = [
        VIEWER,
        EDITOR,
        ADMIN,
        // It is not running.
        CallerIdentity::Node(2),
    ];
    for identity in ["viewer:gone", "editor:gone", "admin:gone", "node:2"] {
        revoke(&cluster, 1, identity).await.unwrap();
    }
    let own = &cluster.authority;
    for caller in callers {
        let revoked = cluster.issue(own, caller, GONE, created);
        // The node follows its applied state a moment later.
        until(async || {
            let mut hosts = v1::hosts_service_client::HostsServiceClient::new(
                cluster.channel_with(1, Some(&revoked)),
            );
            hosts.liveness(v1::LivenessRequest {}).await.is_err()
        })
        .await;
        for (state, certificate) in [
            ("none", None),
            (
                "expired",
                Some(cluster.issue(own, caller, "late", hours(-2))),
            ),
            (
                "not yet valid",
                Some(cluster.issue(own, caller, "early", hours(2))),
            ),
            (
                "of another CA",
                Some(cluster.issue(&other_ca, caller, "other", created)),
            ),
            ("revoked", Some(revoked)),
        ] {
            let answers = call_all(cluster.channel_with(1, certificate.as_ref())).await;
            for (method, answer) in answers {
                let refused = answer.as_ref().is_err_and(has_no_connection);
                assert!(refused, "{caller:?}, {state}, {method}: {answer:?}");
            }
        }
    }
    assert_eq!(cluster.node(1).await.hosts, 0);
    cluster.end().await;
}

/// Interval of [`ticks_until`].
const TICK: Duration = Duration::from_millis(10);

/// Counts ticks until `ended` is complete. A busy machine delays them as it delays the nodes, and missed ones are not
/// made up for, so a limit does not depend on its speed.
async fn ticks_until<T>(ended: impl Future<Output = T>) -> (T, u32) {
    let mut ticks = interval(TICK);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut ended = pin!(ended);
    let mut count = 0;
    loop {
        tokio::select! {
            biased;
            ended = &mut ended => return (ended, count),
            _ = ticks.tick() => count += 1,
        }
    }
}

#[expect(clippy::print_stderr, reason = "the test reports its measurements")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_revocation_closes_the_open_streams_of_its_client_on_every_node_within_a_second() {
    let cluster = Cluster::of(3).await;
    let gone = cluster.issue(&cluster.authority, VIEWER, GONE, cluster.created);
    let watch = async |channel: Channel| {
        let mut history = HistoryServiceClient::new(channel);
        let answers = history.watch_changes(WatchChangesRequest::default()).await;
        let mut answers = answers.unwrap().into_inner();
        in_time(answers.message()).await.unwrap().unwrap();
        answers
    };
    let mut closed = Vec::new();
    for id in 1..=3 {
        closed.push(watch(cluster.channel_with(id, Some(&gone))).await);
    }
    let mut other = watch(cluster.channel(2, VIEWER)).await;

    // The leader accepts it when it knows that every member reads the new records.
    until(async || revoke(&cluster, 1, "viewer:gone").await.is_ok()).await;
    let answered = Instant::now();
    let closings = closed.into_iter().map(|mut answers| async move {
        let ended = async {
            while answers.message().await?.is_some() {}
            Ok::<_, Status>(())
        };
        ended.await.unwrap_err();
        answered.elapsed()
    });
    let (times, ticks) = in_time(ticks_until(join_all(closings))).await;
    eprintln!("time from the answer to the end of the stream on each node: {times:.0?}");
    assert!(
        TICK * ticks <= Duration::from_secs(1),
        "{ticks} ticks, {times:?}"
    );
    for id in 1..=3 {
        let answers = HistoryServiceClient::new(cluster.channel_with(id, Some(&gone)))
            .watch_changes(WatchChangesRequest::default())
            .await;
        assert!(has_no_connection(&answers.unwrap_err()), "node {id}");
    }
    added(&mut cluster.editor(3), "10.0.0.7", "nas.lan").await;
    let mut changes = Vec::new();
    while changes.is_empty() {
        changes = in_time(other.message()).await.unwrap().unwrap().changes;
    }
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_revoked_client_cannot_call_through_a_node_that_does_not_know_it_yet() {
    let cluster = Cluster::of(1).await;
    revoke(&cluster, 1, "editor:gone").await.unwrap();
    let mut node = cluster.hosts(1, CallerIdentity::Node(2));
    let mut list = async |caller: &str| {
        let mut request = Request::new(v1::ListHostsRequest::default());
        let caller = caller.parse().unwrap();
        request.metadata_mut().insert(CALLER, caller);
        node.list_hosts(request).await.map(drop)
    };
    list("editor:alice").await.unwrap();
    until(async || list("editor:gone").await.is_err()).await;
    let refused = list("editor:gone").await.unwrap_err();
    assert_eq!(reason(&refused), "PERMISSION_DENIED");
    assert!(refused.message().contains("revoked"), "{refused:?}");
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_revocation_ends_streams_that_a_node_forwards() {
    let cluster = Cluster::of(1).await;
    let channel = cluster.channel(1, CallerIdentity::Node(2));
    let caller = |metadata: &mut MetadataMap| {
        metadata.insert(CALLER, "viewer:gone".parse().unwrap());
    };
    let mut request = Request::new(WatchChangesRequest::default());
    caller(request.metadata_mut());
    let mut history = HistoryServiceClient::new(channel.clone());
    let mut changes = history.watch_changes(request).await.unwrap().into_inner();
    in_time(changes.message()).await.unwrap().unwrap();
    let first = v1::WatchHostsRequest {
        follow: true,
        status: None,
    };
    let mut request = Request::new(stream::iter([first]).chain(stream::pending()));
    caller(request.metadata_mut());
    let mut hosts = v1::hosts_service_client::HostsServiceClient::new(channel);
    let mut sets = hosts.watch_hosts(request).await.unwrap().into_inner();
    in_time(sets.message()).await.unwrap().unwrap();

    revoke(&cluster, 1, "viewer:gone").await.unwrap();
    let changes = async {
        while changes.message().await?.is_some() {}
        Ok::<_, Status>(())
    };
    let sets = async {
        while sets.message().await?.is_some() {}
        Ok::<_, Status>(())
    };
    for ended in [in_time(changes).await, in_time(sets).await] {
        assert_eq!(reason(&ended.unwrap_err()), "PERMISSION_DENIED");
    }
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_admin_can_revoke_neither_itself_nor_a_member() {
    let cluster = Cluster::of(1).await;
    for (identity, words) in [
        ("admin:some-admin", "cannot revoke itself"),
        ("node:1", "is a member of the cluster"),
        ("alice", "is not ROLE:NAME"),
    ] {
        let refused = revoke(&cluster, 1, identity).await.unwrap_err();
        assert_eq!(reason(&refused), "INVALID_ARGUMENT");
        assert!(refused.message().contains(words), "{refused:?}");
    }
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_with_the_key_of_the_authority_renews_certificates() {
    let cluster = Cluster::of(1).await;
    let mut service = certificates(&cluster, 1);
    let refused = service.renew(RenewRequest {}).await.unwrap_err();
    assert_eq!(
        (refused.code(), reason(&refused).as_str()),
        (Code::Unavailable, "NO_AUTHORITY_KEY")
    );
    let keys = AuthorityKeys::new(&cluster.data(1), cluster.id);
    keys.write(&cluster.authority).unwrap();
    let renewed = service.renew(RenewRequest {}).await.unwrap().into_inner();
    let renewed = CertificateDer::from_pem_slice(renewed.certificate.as_bytes()).unwrap();
    let renewed = Certificate::parse(&renewed).unwrap();
    let identity = format!("router-hosts://{}/admin/some-admin", cluster.id);
    assert_eq!(renewed.uris, [identity]);
    let days = (renewed.not_after.as_millis() - cluster.created.as_millis()) / 86_400_000;
    assert!((399..=400).contains(&days), "{days}");
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_uses_its_new_certificate_when_it_is_told_to() {
    let mut cluster = Cluster::planned(1);
    let reload = Arc::new(Notify::new());
    let environment = Environment {
        reload: Arc::clone(&reload),
        ..cluster.environment(1)
    };
    cluster.start_on(1, environment);
    cluster.until_ready(1).await;
    let mut open = cluster.ops(1);
    let mut ends = async || {
        let status = open
            .status(StatusRequest::default())
            .await
            .unwrap()
            .into_inner();
        status.nodes[0]
            .certificate_expires_at
            .as_ref()
            .unwrap()
            .seconds
    };
    let before = ends().await;
    let day = Duration::from_secs(24 * 60 * 60);
    let names = ["n1.test".to_owned()];
    let renewed = cluster
        .authority
        .issue_node(1, "n1", &names, cluster.created, day);
    // The key is missing for a moment: the old pair stays in use.
    store(
        &cluster,
        &issue_node(&cluster.authority, 1).key_pem,
        "key.pem",
    );
    reload.notify_one();
    let Issued { cert_pem, key_pem } = renewed.unwrap();
    store(&cluster, &cert_pem, "cert.pem");
    store(&cluster, &key_pem, "key.pem");
    reload.notify_one();
    // The connection of these calls stays open.
    until(async || ends().await > before).await;
    added(&mut cluster.editor(1), "10.0.0.7", "nas.lan").await;
    cluster.end().await;
}

#[tokio::test(start_paused = true)]
async fn the_status_names_an_ending_certificate_until_it_is_replaced_at_any_node_or_revoked() {
    let mut cluster = Cluster::of(3).await;
    let call = async |cluster: &Cluster, to, name, days: u64| {
        let valid = Duration::from_hours(24 * days);
        let issued = cluster
            .authority
            .issue_client(Role::Viewer, name, cluster.created, valid);
        let channel = cluster.channel_with(to, Some(&issued.unwrap()));
        CertificateServiceClient::new(channel)
            .discover(DiscoverRequest {})
            .await
            .unwrap();
    };
    let named = async |cluster: &Cluster| -> Vec<String> {
        let problems = cluster.status(3).await.overview.unwrap().problems;
        let ending = problems
            .into_iter()
            .filter(|problem| problem.code == "CLIENT_CERTIFICATE_ENDS");
        ending
            .map(|problem| problem.subject.unwrap().name)
            .collect()
    };
    for (name, days) in [(GONE, 28), ("sink", 29), ("other", 31)] {
        call(&cluster, 1, name, days).await;
    }
    cluster.stop(1).await.unwrap();
    cluster.start(1);
    cluster.until_ready(1).await;
    until(async || named(&cluster).await == ["viewer:gone", "viewer:sink"]).await;

    call(&cluster, 2, "sink", 400).await;
    until(async || named(&cluster).await == ["viewer:gone"]).await;
    revoke(&cluster, cluster.leader().await, "viewer:gone")
        .await
        .unwrap();
    until(async || named(&cluster).await.is_empty()).await;
    cluster.end().await;
}

fn store(cluster: &Cluster, pem: &str, name: &str) {
    write_private(&cluster.home(1).join(name), pem).unwrap();
}
