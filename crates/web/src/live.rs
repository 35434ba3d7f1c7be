//! The status of the cluster, the failover names and the leases, which all event streams share.
//!
//! Each poll costs calls to all nodes, so there is one for all streams, and none while no stream is open.

use crate::App;
use crate::auth::{Caller, Credential};
use crate::call::Services;
use proto::cluster::StatusRequest;
use proto::cluster::cluster_service_client::ClusterServiceClient;
use proto::failover::ShowFailoverRequest;
use proto::failover::failover_service_client::FailoverServiceClient;
use proto::leases::ListLeasesRequest;
use proto::leases::lease_service_client::LeaseServiceClient;
use reports::failover::Names;
use reports::json_line;
use reports::lease::Lease;
use reports::status::Status;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep_until, timeout_at};

/// The JSON of the last poll; `None` while no stream is open.
pub(crate) type Shared = Option<Arc<str>>;

/// The results of the polls.
#[derive(Default)]
pub(crate) struct Live {
    /// Is sent after every poll, which also tells a page that its node runs.
    status: watch::Sender<Shared>,
    /// Is sent if it differs.
    failover: watch::Sender<Shared>,
    /// Is sent if they have changed. It has no hardware addresses, because viewers get it, too.
    leases: watch::Sender<Shared>,
    /// A stream has opened, or has seen a change.
    news: Notify,
}

/// Time between two polls.
const INTERVAL: Duration = Duration::from_secs(2);

/// The same while a change arrives on the nodes.
const FAST_INTERVAL: Duration = Duration::from_millis(500);

/// How long after a change polls are fast.
const FAST_TIME: Duration = Duration::from_secs(5);

impl Live {
    /// The status, the failover names and the leases, beginning with the last ones; `None` if `streams_max` others have them.
    pub(crate) fn subscribe(&self, streams_max: usize) -> Option<[watch::Receiver<Shared>; 3]> {
        let mut receivers =
            [&self.status, &self.failover, &self.leases].map(watch::Sender::subscribe);
        if self.status.receiver_count() > streams_max {
            return None;
        }
        receivers.iter_mut().for_each(watch::Receiver::mark_changed);
        self.hurry();
        Some(receivers)
    }

    /// Makes the next polls fast.
    pub(crate) fn hurry(&self) {
        self.news.notify_one();
    }
}

/// Polls while a stream is open. Never returns.
pub(crate) async fn poll(app: &App) {
    let live = &app.live;
    let services = app.node.services(&Caller {
        actor: "viewer:page".parse().expect("this is an identity"),
        key: None,
        remote: SocketAddr::from((Ipv4Addr::LOCALHOST, 0)),
        credential: Credential::Token,
    });
    loop {
        live.news.notified().await;
        let mut fast_until = Instant::now() + FAST_TIME;
        let mut lease_version = 0;
        while !live.status.is_closed() {
            let began = Instant::now();
            tokio::join!(
                status(live, services.clone()),
                failover(live, services.clone()),
                leases(live, services.clone(), &mut lease_version)
            );
            sleep_until(began + FAST_INTERVAL).await;
            let next = if began < fast_until {
                began
            } else {
                began + INTERVAL
            };
            if timeout_at(next, live.news.notified()).await.is_ok() {
                fast_until = Instant::now() + FAST_TIME;
            }
        }
        live.status.send_replace(None);
        live.failover.send_replace(None);
        live.leases.send_replace(None);
    }
}

async fn status(live: &Live, services: Services) {
    let message = StatusRequest {
        without_file_hash: true,
    };
    match ClusterServiceClient::new(services).status(message).await {
        Ok(answer) => {
            let json = json_line(&Status::from(answer.into_inner()));
            live.status.send_replace(Some(json.trim_end().into()));
        }
        Err(status) => tracing::debug!(%status, "no status for the event streams"),
    }
}

async fn failover(live: &Live, services: Services) {
    let message = ShowFailoverRequest {
        name: String::new(),
        consistency: proto::v1::Consistency::Local.into(),
    };
    match FailoverServiceClient::new(services)
        .show_failover(message)
        .await
    {
        Ok(answer) => {
            let json: Shared = Some(
                json_line(&Names::from(answer.into_inner()))
                    .trim_end()
                    .into(),
            );
            if *live.failover.borrow() != json {
                live.failover.send_replace(json);
            }
        }
        Err(status) => tracing::debug!(%status, "no failover names for the event streams"),
    }
}

/// `version` is that of the leases that were sent last; 0 before the first.
async fn leases(live: &Live, services: Services, version: &mut u64) {
    let message = ListLeasesRequest {
        known_version: *version,
        ..ListLeasesRequest::default()
    };
    let answer = LeaseServiceClient::new(services).list_leases(message).await;
    match answer.map(tonic::Response::into_inner) {
        Ok(answer) if answer.unchanged => {}
        Ok(answer) => {
            *version = answer.version;
            let leases: Vec<_> = answer.leases.into_iter().map(Lease::from).collect();
            live.leases
                .send_replace(Some(json_line(&leases).trim_end().into()));
        }
        Err(status) => tracing::debug!(%status, "no leases for the event streams"),
    }
}
