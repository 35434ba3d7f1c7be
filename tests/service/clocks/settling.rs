//! A clock that has jumped deletes nothing by age until it is settled, and ends are right after its correction.

use super::SettableClock;
use crate::support::{Cluster, EDITOR, all, listed, until};
use crate::undo::expiring;
use cluster::clock_skew::SETTLING_TIME;
use identity::clock::{Clock, SystemClock};
use node_config::Environment;
use proto::cluster::Verdict;
use proto::history::ListChangesRequest;
use proto::history::history_service_client::HistoryServiceClient;
use proto::v1;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// Longer than the ages and the lifetime in these tests, and shorter than the validity of their certificates.
const JUMP_SECONDS: u64 = 30 * 60;

/// A cluster of one node, with a clock that the test sets.
struct Lab {
    cluster: Cluster,
    clock: Arc<SettableClock>,
}

impl Lab {
    /// Adds a host that ends in 10 minutes and a snapshot. Then the clock jumps ahead, the node restarts, and further
    /// changes are made.
    async fn after_a_jump() -> Self {
        let mut cluster = Cluster::planned(1);
        cluster.configure("[snapshots]\nevery = \"1h\"\nmax_age = \"1min\"\n");
        cluster.configure("[history]\nmax_age = \"1min\"\n");
        let mut lab = Self {
            cluster,
            clock: Arc::default(),
        };
        lab.start(SETTLING_TIME).await;
        lab.add("lodger.lan", 600).await;
        lab.snapshot().await;
        lab.set_ahead(JUMP_SECONDS);
        lab.snapshot().await;
        lab.restart(SETTLING_TIME).await;
        lab.add("guest.lan", 1).await;
        lab.until_names_are(&["lodger.lan"]).await;
        assert_eq!(lab.snapshot().await, ["pre-apply"; 3]);
        assert_eq!(lab.changes().await[0].previous, 0);
        lab
    }

    async fn start(&mut self, settling_time: Duration) {
        let environment = Environment {
            clock: Arc::clone(&self.clock) as Arc<dyn Clock>,
            settling_time,
            ..self.cluster.environment(1)
        };
        self.cluster.start_on(1, environment);
        self.cluster.until_ready(1).await;
    }

    async fn restart(&mut self, settling_time: Duration) {
        self.cluster.stop(1).await.unwrap();
        self.start(settling_time).await;
    }

    fn set_ahead(&self, seconds: u64) {
        self.clock.ahead_ms.store(1000 * seconds, Ordering::SeqCst);
    }

    /// After a jump, the node accepts changes from its next poll on.
    async fn add(&self, name: &str, seconds: u64) {
        let (mut hosts, request) = (self.cluster.editor(1), expiring("10.0.0.80", name, seconds));
        until(async || hosts.add_host(request.clone()).await.is_ok()).await;
    }

    /// Creates a snapshot that expires, and returns the triggers of all.
    async fn snapshot(&self) -> Vec<String> {
        let mut hosts = self.cluster.editor(1);
        let request = || v1::CreateSnapshotRequest {
            trigger: "pre-apply".to_owned(),
            ..Default::default()
        };
        until(async || hosts.create_snapshot(request()).await.is_ok()).await;
        self.triggers().await
    }

    async fn triggers(&self) -> Vec<String> {
        let mut hosts = self.cluster.editor(1);
        let found = hosts.list_snapshots(v1::ListSnapshotsRequest::default());
        let found = all(found.await.unwrap()).await.into_iter();
        found.map(|one| one.snapshot.unwrap().trigger).collect()
    }

    async fn until_names_are(&self, names: &[&str]) {
        let mut hosts = self.cluster.editor(1);
        until(async || {
            let found = listed(&mut hosts).await;
            found
                .iter()
                .map(|host| host.hostname.as_str())
                .eq(names.iter().copied())
        })
        .await;
    }

    async fn changes(&self) -> Vec<proto::history::Change> {
        let mut history = HistoryServiceClient::new(self.cluster.channel(1, EDITOR));
        let changes = history.list_changes(ListChangesRequest::default()).await;
        let changes = all(changes.unwrap()).await.into_iter();
        changes.map(|one| one.change.unwrap()).collect()
    }

    /// Whether the last change has a time in the future.
    async fn is_last_change_ahead(&self) -> bool {
        let at = self.changes().await.pop().unwrap().changed_at.unwrap();
        at.seconds.cast_unsigned() > SystemClock.now().as_millis() / 1000
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_work_that_a_new_clock_holds_is_reported_and_done_when_the_clock_is_settled() {
    let mut lab = Lab::after_a_jump().await;
    let status = lab.cluster.status(1).await;
    let held = "the clock of n1 is new: 1 host is deleted and a scheduled snapshot is created at ";
    assert!(status.explanation.contains(held), "{status:?}");
    assert_eq!(status.verdict(), Verdict::Healthy);

    // An empty cluster gets no scheduled snapshot.
    lab.add("nas.lan", 86_400).await;
    lab.restart(Duration::ZERO).await;
    lab.until_names_are(&["nas.lan"]).await;
    until(async || lab.triggers().await.contains(&"scheduled".to_owned())).await;
    assert_ne!(lab.changes().await[0].previous, 0);
    assert_eq!(lab.snapshot().await.len(), 4, "the first one is too old");
    let status = lab.cluster.status(1).await;
    assert!(!status.explanation.contains("clock"), "{status:?}");
    lab.cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ends_are_right_after_the_correction_also_in_an_edit_session() {
    let lab = Lab::after_a_jump().await;
    lab.set_ahead(0);
    lab.add("guest.lan", 1).await;
    assert!(!lab.is_last_change_ahead().await);
    let mut hosts = lab.cluster.editor(1);
    let session = hosts.start_edit(v1::StartEditRequest {}).await.unwrap();
    let staged = v1::AddHostRequest {
        edit_token: Some(session.into_inner().edit_token),
        ..expiring("10.0.0.81", "staged.lan", 1)
    };
    let staged = hosts.add_host(staged).await.unwrap().into_inner().entry;
    let end = staged.unwrap().expires_at.unwrap().seconds.cast_unsigned();
    assert!(end <= SystemClock.now().as_millis() / 1000 + 1);
    lab.until_names_are(&["lodger.lan"]).await;

    let status = lab.cluster.status(1).await;
    assert!(status.overview.unwrap().stamp_ahead_seconds > JUMP_SECONDS / 2);
    lab.cluster.end().await;
}
