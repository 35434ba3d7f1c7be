//! Asks a node that this one does not reach, through a third node (ADR 90).
//!
//! Only statuses and opinions are relayed, and only over one node. The relay asks anew each time, so a dead node gives no answer.

use super::calls::with_timeout;
use super::{Peers, Purpose};
use proto::cluster::NodeStatus;
use proto::peer::peer_service_client::PeerServiceClient;
use proto::peer::{CheckReport, RelayRequest, RelayResponse, WatchChecksRequest};
use std::time::Duration;
use tokio::time::Instant;
use tonic::Response;
use tonic::transport::Channel;

/// How long a relay waits for the third node: over twice the longest supported round trip.
pub const RELAY_TIME: Duration = Duration::from_millis(600);

/// The time for the way to the relay and back.
const WAY_TIME: Duration = Duration::from_millis(400);

impl Peers {
    /// The status of node `id`, if node `via` gets it.
    pub async fn relayed_status(&self, via: u64, id: u64) -> Option<NodeStatus> {
        let status = self.relayed(via, id, false).await?.status?;
        (status.id == id).then_some(status)
    }

    /// The opinions of node `id`, if node `via` gets them.
    pub async fn relayed_checks(&self, via: u64, id: u64) -> Option<CheckReport> {
        self.relayed(via, id, true).await?.checks
    }

    async fn relayed(&self, via: u64, node: u64, wants_checks: bool) -> Option<RelayResponse> {
        let request = RelayRequest {
            route: Some(self.route(via)),
            node,
            wants_checks,
        };
        let call = |mut client: PeerServiceClient<Channel>, timeout| async move {
            client.relay(with_timeout(request, timeout)).await
        };
        let deadline = Instant::now() + RELAY_TIME + WAY_TIME;
        let answer = self.call(via, Purpose::Heartbeats, deadline, call).await;
        answer
            .inspect_err(|error| tracing::debug!(via, node, %error, "no relay"))
            .ok()
    }

    /// Asks node `id` for another node: for its opinions, or else for its status.
    pub async fn relay(&self, id: u64, wants_checks: bool) -> RelayResponse {
        let deadline = Instant::now() + RELAY_TIME;
        let mut response = RelayResponse::default();
        if wants_checks {
            response.checks = self.present_checks(id, deadline).await;
        } else if let Ok(status) = self.status(id, deadline).await {
            let instance = status.instance;
            response.status = status.node.map(|node| NodeStatus { instance, ..node });
        }
        response
    }

    async fn present_checks(&self, id: u64, deadline: Instant) -> Option<CheckReport> {
        let request = WatchChecksRequest {
            route: Some(self.route(id)),
        };
        let call = |mut client: PeerServiceClient<Channel>, _| async move {
            let mut reports = client.watch_checks(request).await?.into_inner();
            reports.message().await.map(Response::new)
        };
        // The polls keep this channel open also between two followers, so the time need not cover a handshake.
        self.call(id, Purpose::Heartbeats, deadline, call)
            .await
            .ok()?
    }
}
