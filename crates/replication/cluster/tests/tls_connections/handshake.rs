//! Connections between two ends with certificates: which are accepted, and the errors of the others.

use std::sync::Arc;
use std::time::Duration;

use cluster::connect::{Addresses, Pings, Timing, channel, never_connected};
use cluster::tls_errors;
use hosts::{Actor, Role, Sha256};
use identity::issue::Issued;
use identity::revocation::{Revocation, Revoked};
use identity::tls::Tls;
use identity::uri_name::ClusterId;
use tonic::Code;
use tonic_health::pb::health_client::HealthClient;

use crate::support::{ADDRESS, HealthNode, ManualClock, TestCa, cluster_id, days_later, peer};

/// Asserts that no connection was made, and returns the reason.
fn reason(refused: Result<(), tonic::Status>) -> String {
    let status = refused.unwrap_err();
    assert!(never_connected(&status), "{status:?}");
    tls_errors::explain(&status)
}

#[tokio::test]
async fn a_handler_gets_the_identity_of_its_caller() {
    let ca = TestCa::new();
    let one = HealthNode::start(ca.load(&ca.node(1))).await;
    let two = ca.load(&ca.node(2));
    let alice = ca.load(&ca.client(Role::Editor, "alice"));
    one.check(two, peer(1)).await.unwrap();
    one.check(alice, peer(1)).await.unwrap();
    let cluster = cluster_id();
    assert_eq!(
        one.seen(),
        [
            format!("router-hosts://{cluster}/node/2"),
            format!("router-hosts://{cluster}/editor/alice")
        ]
    );
}

#[tokio::test]
async fn two_nodes_can_call_each_other() {
    let ca = TestCa::new();
    let (one, two) = (ca.load(&ca.node(1)), ca.load(&ca.node(2)));
    let first = HealthNode::start(one.clone()).await;
    let second = HealthNode::start(two.clone()).await;
    first.check(two, peer(1)).await.unwrap();
    second.check(one, peer(2)).await.unwrap();
    assert_eq!((first.seen().len(), second.seen().len()), (1, 1));
}

#[tokio::test]
async fn a_caller_of_another_ca_is_refused() {
    let (ca, other_ca) = (TestCa::new(), TestCa::new());
    let one = HealthNode::start(ca.load(&ca.node(1))).await;
    let two = other_ca.load_trusting(&other_ca.node(2), &[&ca]);
    let why = reason(one.check(two, peer(1)).await);
    assert!(
        why.contains("it does not trust the CA of our certificate"),
        "{why}"
    );
    assert!(one.seen().is_empty());
}

#[tokio::test]
async fn a_peer_of_another_ca_is_refused() {
    let (ca, other_ca) = (TestCa::new(), TestCa::new());
    let one = HealthNode::start(ca.load_trusting(&ca.node(1), &[&other_ca])).await;
    let two = other_ca.load(&other_ca.node(2));
    let why = reason(one.check(two, peer(1)).await);
    assert!(
        why.contains("its certificate is not signed by a CA that is trusted here"),
        "{why}"
    );
    assert!(one.seen().is_empty());
}

#[tokio::test]
async fn a_certificate_that_expires_while_both_run_is_refused_by_the_clock_of_each() {
    let ca = TestCa::new();
    let (clock_1, clock_2) = (
        ManualClock::at(crate::support::NOW),
        ManualClock::at(crate::support::NOW),
    );
    let one = HealthNode::start(ca.load_with(&ca.node(1), clock_1.clone())).await;
    let two = ca.load_with(&ca.node(2), clock_2.clone());
    one.check(two.clone(), peer(1)).await.unwrap();

    clock_1.set(days_later(2));
    let why = reason(one.check(two.clone(), peer(1)).await);
    assert!(why.contains("expired or not yet valid"), "{why}");

    clock_1.set(days_later(0));
    clock_2.set(days_later(2));
    let why = reason(one.check(two, peer(1)).await);
    assert!(
        why.contains(
            "its certificate expired at 2026-11-21T18:00:00.000Z, and it is 2026-11-22T18:00:00.000Z here"
        ),
        "{why}"
    );
    assert_eq!(one.seen().len(), 1);
}

#[tokio::test]
async fn a_certificate_from_the_future_is_refused() {
    let ca = TestCa::older();
    let (clock_1, clock_2) = (
        ManualClock::at(crate::support::NOW),
        ManualClock::at(crate::support::NOW),
    );
    let one = HealthNode::start(ca.load_with(&ca.node(1), clock_1.clone())).await;
    let two = ca.load_with(&ca.node(2), clock_2.clone());

    clock_2.set(hosts::Timestamp::from_millis(0));
    let why = reason(one.check(two.clone(), peer(1)).await);
    assert!(
        why.contains(
            "its certificate is not valid before 2026-11-20T17:00:00.000Z, and it is 2026-10-21T17:00:00.000Z here"
        ),
        "{why}"
    );

    clock_2.set(crate::support::NOW);
    clock_1.set(hosts::Timestamp::from_millis(0));
    let why = reason(one.check(two, peer(1)).await);
    assert!(why.contains("expired or not yet valid"), "{why}");
}

#[tokio::test]
async fn nodes_connect_before_their_clocks_are_set() {
    let ca = TestCa::new();
    let in_1970 = || ManualClock::at(hosts::Timestamp::from_millis(0));
    let one = HealthNode::start(ca.load_with(&ca.node(1), in_1970())).await;
    let two = ca.load_with(&ca.node(2), in_1970());
    one.check(two, peer(1)).await.unwrap();
    one.check(ca.load(&ca.node(3)), peer(1)).await.unwrap();
}

/// Revokes one identity.
#[derive(Debug)]
struct Revokes(&'static str);

impl Revocation for Revokes {
    fn is_revoked(&self, identity: &Actor, _: Option<&Sha256>) -> bool {
        identity.to_string() == self.0
    }

    fn revoked(
        &self,
        _: Actor,
        _: Sha256,
        _: Vec<rustls_pki_types::CertificateDer<'static>>,
    ) -> Revoked {
        Box::pin(std::future::pending())
    }
}

#[tokio::test]
async fn both_sides_refuse_a_revoked_certificate() {
    let ca = TestCa::new();
    let load = |issued: &Issued, revoked| {
        let files = ca.files(issued, ca.authority.ca_pem());
        let clock = ManualClock::at(crate::support::NOW);
        Arc::new(Tls::load_with(&files, clock, Arc::new(Revokes(revoked))).unwrap())
    };
    let one = HealthNode::start(load(&ca.node(1), "editor:alice")).await;
    let alice = ca.load(&ca.client(Role::Editor, "alice"));
    let why = reason(one.check(alice, peer(1)).await);
    assert!(why.contains("our certificate is revoked"), "{why}");
    let bob = ca.load(&ca.client(Role::Editor, "bob"));
    one.check(bob, peer(1)).await.unwrap();

    let two = load(&ca.node(2), "node:1");
    let why = reason(one.check(two, peer(1)).await);
    assert!(why.contains("its certificate is revoked"), "{why}");
    assert_eq!(one.seen().len(), 1);
}

#[tokio::test]
async fn another_node_at_the_address_is_named() {
    let ca = TestCa::new();
    let one = HealthNode::start(ca.load(&ca.node(1))).await;
    let two = ca.load(&ca.node(2));
    let status = one.check(two, peer(3)).await.unwrap_err();
    assert_eq!(status.code(), Code::Unavailable);
    let cluster = cluster_id();
    assert_eq!(
        status.message(),
        format!(
            "no TLS connection to node 3 of cluster {cluster} at attic.lan:50051: router-hosts://{cluster}/node/1 \
             answered instead of node 3 of cluster {cluster}: correct the address of that node"
        )
    );
    assert!(one.seen().is_empty());
}

#[tokio::test]
async fn another_cluster_under_the_same_ca_is_refused_on_both_sides() {
    let ca = TestCa::new();
    let other = ca.for_cluster(ClusterId::from_u128(99));
    let one = HealthNode::start(ca.load(&ca.node(1))).await;

    let foreign = other.load(&other.node(1));
    let why = reason(one.check(foreign.clone(), peer(1)).await);
    assert!(why.contains("another cluster"), "{why}");

    let theirs = HealthNode::start(foreign).await;
    let why = reason(theirs.check(ca.load(&ca.node(2)), peer(1)).await);
    assert!(why.contains("answered instead of node 1"), "{why}");
    assert!(one.seen().is_empty() && theirs.seen().is_empty());
}

#[tokio::test]
async fn a_client_cannot_pose_as_a_node() {
    let ca = TestCa::new();
    let alice = HealthNode::start(ca.load(&ca.client(Role::Admin, "alice"))).await;
    let two = ca.load(&ca.node(2));
    let why = reason(alice.check(two, peer(1)).await);
    assert!(why.contains("(extended key usage)"), "{why}");
}

#[tokio::test]
async fn a_refused_connection_is_reported() {
    let ca = TestCa::new();
    let one = HealthNode::start(ca.load(&ca.node(1))).await;
    let two = one.dialer(ca.load(&ca.node(2)));
    let error = two.connect("cellar.lan:1", peer(3)).await.err().unwrap();
    let cluster = cluster_id();
    assert_eq!(
        tls_errors::explain(&error),
        format!("cannot reach node 3 of cluster {cluster} at cellar.lan:1: connection refused")
    );
}

#[tokio::test(start_paused = true)]
async fn connecting_to_a_peer_that_does_not_answer_times_out_after_a_second() {
    let ca = TestCa::new();
    let two = ca.load(&ca.node(2));
    let one = HealthNode::start(two.clone()).await;
    let _mute = cluster::network::Network::listen(&*one.network, "mute.lan:1")
        .await
        .unwrap();
    let began = tokio::time::Instant::now();
    let error = one
        .dialer(two)
        .connect("mute.lan:1", peer(1))
        .await
        .err()
        .unwrap();
    assert!(error.to_string().ends_with("within 1s"), "{error}");
    assert_eq!(began.elapsed().as_secs(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_peer_that_lost_power_is_detected_in_two_seconds_and_reconnected() {
    let ca = TestCa::new();
    let one = HealthNode::start(ca.load(&ca.node(1))).await;
    let mut client = one.client(ca.load(&ca.node(2)), peer(1));
    crate::support::check(&mut client).await.unwrap();

    one.network.cut();
    let began = tokio::time::Instant::now();
    let status = crate::support::check(&mut client).await.unwrap_err();
    assert!(began.elapsed().as_secs_f64() < 2.5, "{:?}", began.elapsed());
    assert!(
        !never_connected(&status),
        "the call may have been executed: {status:?}"
    );

    crate::support::check(&mut client).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_dead_idle_connection_is_closed_before_the_next_call() {
    let ca = TestCa::new();
    let one = HealthNode::start(ca.load(&ca.node(1))).await;
    let mut client = one.client_with(ca.load(&ca.node(2)), peer(1), Pings::Always);
    crate::support::check(&mut client).await.unwrap();

    one.network.cut();
    let Timing {
        idle_ping, pong, ..
    } = Timing::default();
    tokio::time::sleep(idle_ping + pong + pong).await; // Advances the paused clock.
    crate::support::check(&mut client).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_dead_connection_is_replaced_later_with_rare_heartbeats() {
    let ca = TestCa::new();
    let one = HealthNode::start(ca.load(&ca.node(1))).await;
    let mut dialer = one.dialer(ca.load(&ca.node(2)));
    dialer.timing = Timing::for_heartbeat(Duration::from_secs(1));
    let addresses = Arc::new(Addresses::configured(ADDRESS));
    let mut client = HealthClient::new(channel(&dialer, &addresses, peer(1), Pings::WhileUsed));
    crate::support::check(&mut client).await.unwrap();

    one.network.cut();
    let began = tokio::time::Instant::now();
    crate::support::check(&mut client).await.unwrap_err();
    assert_eq!(began.elapsed().as_secs(), 6, "on the paused clock");
    crate::support::check(&mut client).await.unwrap();
}
