//! Health checks: `grpc.health.v1`, and the calls of the earlier server.

use super::call::CallResult;
use super::hosts::HostsApi;
use futures::StreamExt as _;
use futures::stream::{self, BoxStream};
use monitoring::cluster_status::hooks::to_wire;
use monitoring::watchers::Watchers;
use proto::v1;
use proto::v1::hosts_service_server::HostsServiceServer;
use publish::hooks::HookReport;
use std::time::Duration;
use tokio::time::{Instant, sleep};
use tonic::server::NamedService;
use tonic::{Request, Response, Status};
use tonic_health::pb::health_check_response::ServingStatus;
use tonic_health::pb::health_server::Health;
use tonic_health::pb::{HealthCheckRequest, HealthCheckResponse};

/// Timeout of a probe. A node that answers later is not ready.
const PROBE_TIME: Duration = Duration::from_secs(1);

/// Poll interval of a watch of `grpc.health.v1`.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// The full name of `HostsService`, which probes send.
pub(super) const HOSTS_SERVICE: &str = <HostsServiceServer<HostsApi> as NamedService>::NAME;

/// `grpc.health.v1`. The empty service name is always serving; `HostsService` is serving while this node is ready.
#[derive(Clone, Debug)]
pub struct HealthProbes(pub HostsApi);

impl HealthProbes {
    async fn status(&self, service: &str) -> ServingStatus {
        match service {
            "" => ServingStatus::Serving,
            HOSTS_SERVICE if readiness(&self.0).await.ready => ServingStatus::Serving,
            HOSTS_SERVICE => ServingStatus::NotServing,
            _ => ServingStatus::ServiceUnknown,
        }
    }
}

#[tonic::async_trait]
impl Health for HealthProbes {
    type WatchStream = BoxStream<'static, Result<HealthCheckResponse, Status>>;

    async fn check(&self, request: Request<HealthCheckRequest>) -> CallResult<HealthCheckResponse> {
        match self.status(&request.into_inner().service).await {
            ServingStatus::ServiceUnknown => Err(Status::not_found("unknown service")),
            status => Ok(Response::new(response(status))),
        }
    }

    /// Sends the status, and again after each change.
    async fn watch(
        &self,
        request: Request<HealthCheckRequest>,
    ) -> Result<Response<BoxStream<'static, Result<HealthCheckResponse, Status>>>, Status> {
        let service = request.into_inner().service;
        let closing = self.0.closing.clone().cancelled_owned();
        let seen = (self.clone(), service, None);
        let statuses = stream::unfold(seen, |(probes, service, last)| async move {
            loop {
                let status = probes.status(&service).await;
                if last != Some(status) {
                    return Some((Ok(response(status)), (probes, service, Some(status))));
                }
                sleep(POLL_INTERVAL).await;
            }
        });
        Ok(Response::new(statuses.take_until(closing).boxed()))
    }
}

pub(super) fn response(status: ServingStatus) -> HealthCheckResponse {
    HealthCheckResponse {
        status: status.into(),
    }
}

/// Ready: this node answers linearizable reads, and the leader commits changes.
pub(super) async fn readiness(api: &HostsApi) -> v1::ReadinessResponse {
    let read = api.reads.linearizable(Instant::now() + PROBE_TIME).await;
    let problem = read.err().map(|error| error.to_string());
    let problem = problem.or_else(|| api.status.commit_problem());
    v1::ReadinessResponse {
        ready: problem.is_none(),
        reason: problem.unwrap_or_default(),
    }
}

/// Healthy: ready, and the last write of the hosts file succeeded.
pub(super) async fn health(api: &HostsApi) -> v1::HealthResponse {
    let began = Instant::now();
    let ready = readiness(api).await;
    let latency = began.elapsed();
    let publish_error = api.published.borrow().error.clone();
    v1::HealthResponse {
        healthy: ready.ready && publish_error.is_none(),
        server: Some(v1::ServerInfo {
            version: env!("CARGO_PKG_VERSION").into(),
            uptime_seconds: i64::try_from(api.started.elapsed().as_secs()).unwrap_or(i64::MAX),
            build_info: BUILD.into(),
        }),
        database: Some(v1::DatabaseHealth {
            connected: ready.ready,
            backend: "raft".into(),
            latency_ms: i64::try_from(latency.as_millis()).unwrap_or(i64::MAX),
            error: publish_error.unwrap_or(ready.reason),
        }),
        acme: Some(v1::AcmeHealth {
            status: "disabled".into(),
            ..Default::default()
        }),
        hooks: Some(hooks(&api.hooks.borrow())),
        sinks: Some(sinks(&api.sinks)),
    }
}

fn hooks(reports: &[HookReport]) -> v1::HooksHealth {
    v1::HooksHealth {
        configured_count: i32::try_from(reports.len()).unwrap_or(i32::MAX),
        hook_names: reports.iter().map(|report| report.name.clone()).collect(),
        hooks: reports.iter().map(to_wire).collect(),
    }
}

fn sinks(sinks: &Watchers) -> v1::SinksHealth {
    let reports = sinks.reports();
    let failing = reports.iter().filter(|report| report.state.is_failing());
    let count = |number| i32::try_from(number).unwrap_or(i32::MAX);
    v1::SinksHealth {
        watchers: count(sinks.watchers()),
        known: count(reports.len()),
        failing: count(failing.count()),
    }
}

/// The build profile.
const BUILD: &str = if cfg!(debug_assertions) {
    "debug"
} else {
    "release"
};
