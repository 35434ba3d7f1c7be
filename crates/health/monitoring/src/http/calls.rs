//! Counts the calls of clients by method and result.

use crate::http::exposition::Page;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use hyper::header::HeaderMap;
use hyper::{Request, Response};
use raft_store::histogram::Histogram;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::task::{Context, Poll};
use tokio::time::Instant;
use tower::{Layer, Service};

/// The counters of all methods for clients, by their path, such as `/router_hosts.v1.HostsService/AddHost`.
#[derive(Debug)]
pub struct Calls(BTreeMap<String, Arc<Method>>);

/// The counters of one method.
#[derive(Debug, Default)]
struct Method {
    /// By the number of the gRPC status.
    codes: [AtomicU64; CODES.len()],
    durations: Histogram,
}

/// The names of the gRPC statuses, by their numbers.
const CODES: [&str; 17] = [
    "OK",
    "CANCELLED",
    "UNKNOWN",
    "INVALID_ARGUMENT",
    "DEADLINE_EXCEEDED",
    "NOT_FOUND",
    "ALREADY_EXISTS",
    "PERMISSION_DENIED",
    "RESOURCE_EXHAUSTED",
    "FAILED_PRECONDITION",
    "ABORTED",
    "OUT_OF_RANGE",
    "UNIMPLEMENTED",
    "INTERNAL",
    "UNAVAILABLE",
    "DATA_LOSS",
    "UNAUTHENTICATED",
];

/// The beginning of the paths of calls between nodes, which are not counted.
const BETWEEN_NODES: &str = "/router_hosts.peer.v1.";

impl Calls {
    /// Counters for all methods of the API, each at zero.
    pub fn new() -> Self {
        let paths = proto::methods::paths().into_iter();
        let paths = paths.filter(|path| !path.starts_with(BETWEEN_NODES));
        Self(paths.map(|path| (path, Arc::default())).collect())
    }

    /// Writes the metrics of all methods that were called.
    pub(super) fn write(&self, page: &mut Page) {
        let called = self.0.iter().map(|(path, method)| {
            // Without the package: the names of services are unique.
            let name = path.rsplit_once('.').map_or(&**path, |(_, name)| name);
            (name, method)
        });
        page.counter(
            "requests_total",
            "Calls of clients that this node has answered; a stream counts when it begins.",
        );
        for (name, method) in called.clone() {
            for (code, count) in CODES.into_iter().zip(&method.codes) {
                let count = count.load(Relaxed);
                if count > 0 {
                    page.sample(&[("method", name), ("code", code)], count);
                }
            }
        }
        page.histogram("request_seconds", "How long these calls took.");
        for (name, method) in called {
            let [.., count] = method.durations.cumulative();
            if count > 0 {
                page.durations(&[("method", name)], &method.durations);
            }
        }
    }
}

impl Default for Calls {
    fn default() -> Self {
        Self::new()
    }
}

impl Method {
    fn note(&self, code: usize, began: Instant) {
        if let Some(count) = self.codes.get(code) {
            count.fetch_add(1, Relaxed);
        }
        self.durations.observe(began.elapsed());
    }
}

/// The number of the gRPC status in the headers of an answer. Without one, the call has succeeded, or is a stream that
/// has begun.
fn code(headers: &HeaderMap) -> usize {
    let Some(status) = headers.get("grpc-status") else {
        return 0;
    };
    let code = status.to_str().ok();
    let code = code.and_then(|status| status.parse::<usize>().ok());
    code.filter(|code| *code < CODES.len()).unwrap_or(UNKNOWN)
}

/// The number of the status `UNKNOWN`.
const UNKNOWN: usize = 2;

/// A layer that counts the calls of a server.
#[derive(Clone, Debug)]
pub struct CountCalls(pub Arc<Calls>);

impl<S> Layer<S> for CountCalls {
    type Service = CountedService<S>;

    fn layer(&self, service: S) -> Self::Service {
        CountedService {
            service,
            calls: Arc::clone(&self.0),
        }
    }
}

/// A service whose calls are counted.
#[derive(Clone, Debug)]
pub struct CountedService<S> {
    service: S,
    calls: Arc<Calls>,
}

impl<S, Sent, Received> Service<Request<Sent>> for CountedService<S>
where
    S: Service<Request<Sent>, Response = Response<Received>>,
    S::Future: Send + 'static,
    S::Error: 'static,
    Received: 'static,
{
    type Response = Response<Received>;
    type Error = S::Error;
    type Future = BoxFuture<'static, Result<Self::Response, Self::Error>>;

    fn poll_ready(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        self.service.poll_ready(cx)
    }

    fn call(&mut self, request: Request<Sent>) -> Self::Future {
        let method = self.calls.0.get(request.uri().path()).cloned();
        let began = Instant::now();
        let answer = self.service.call(request);
        let Some(method) = method else {
            return answer.boxed();
        };
        let counted = answer.inspect(move |answer| {
            if let Ok(answer) = answer {
                method.note(code(answer.headers()), began);
            }
        });
        counted.boxed()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::convert::Infallible;
    use tower::{ServiceExt as _, service_fn};

    #[tokio::test]
    async fn calls_count_by_method_and_status_and_those_between_nodes_do_not() {
        let calls = Arc::new(Calls::new());
        let server = service_fn(|request: Request<&'static str>| async move {
            let mut answer = Response::new(());
            if !request.body().is_empty() {
                let status = request.body().parse().unwrap();
                answer.headers_mut().insert("grpc-status", status);
            }
            Ok::<_, Infallible>(answer)
        });
        let server = CountCalls(Arc::clone(&calls)).layer(server);
        for (path, status) in [
            ("/router_hosts.v1.HostsService/AddHost", ""),
            ("/router_hosts.v1.HostsService/AddHost", "5"),
            ("/router_hosts.v1.HostsService/AddHost", "5"),
            ("/router_hosts.v1.HostsService/AddHost", "99"),
            ("/router_hosts.peer.v1.PeerService/Status", ""),
            ("/nowhere", "12"),
        ] {
            let request = Request::builder().uri(path).body(status).unwrap();
            server.clone().oneshot(request).await.unwrap();
        }
        let mut page = Page::default();
        calls.write(&mut page);
        let text = page.into_text();
        let counted: Vec<_> = text
            .lines()
            .filter(|line| line.starts_with("router_hosts_requests_total{"))
            .collect();
        assert_eq!(
            counted,
            [
                r#"router_hosts_requests_total{method="HostsService/AddHost",code="OK"} 1"#,
                r#"router_hosts_requests_total{method="HostsService/AddHost",code="UNKNOWN"} 1"#,
                r#"router_hosts_requests_total{method="HostsService/AddHost",code="NOT_FOUND"} 2"#,
            ]
        );
        assert!(text.contains("request_seconds_count{method=\"HostsService/AddHost\"} 4"));
    }
}
