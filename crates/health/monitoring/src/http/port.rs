//! Opens the port for health checks and metrics, and limits its connections and their memory.

use crate::http::Node;
use crate::http::answer::answer;
use cluster::network::{Io, Listener, Network, accepted};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::{TokioIo, TokioTimer};
use std::collections::VecDeque;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{sleep, timeout};

/// The most open connections. One more closes the oldest, so that silent ones lock nobody out.
const CONNECTIONS_MAX: usize = 64;

/// How long a client may take to send its request.
const REQUEST_TIME: Duration = Duration::from_secs(5);

/// How long a connection may last: the slowest check, and some time to read the answer.
const CONNECTION_TIME: Duration = Duration::from_secs(15);

/// The memory for a request, 8 KiB: the smallest that hyper accepts. A longer request is refused.
const REQUEST_BYTES_MAX: usize = 8 * 1024;

/// Time between two attempts to open the port.
const RETRY_INTERVAL: Duration = Duration::from_secs(5);

/// Answers requests. Never returns.
pub(super) async fn serve(node: &Arc<Node>, network: &dyn Network) {
    let mut listener = open(node, network).await;
    let mut connections = JoinSet::new();
    let mut by_age: VecDeque<AbortHandle> = VecDeque::new();
    loop {
        let what = "a connection for health checks and metrics";
        let Some((stream, _)) = accepted(listener.accept().await, what).await else {
            continue;
        };
        while connections.try_join_next().is_some() {}
        by_age.retain(|task| !task.is_finished());
        if by_age.len() >= CONNECTIONS_MAX
            && let Some(oldest) = by_age.pop_front()
        {
            oldest.abort();
        }
        by_age.push_back(connections.spawn(connection(Arc::clone(node), stream)));
    }
}

/// Opens the port as soon as that is possible. Until then, the status of the node has the reason.
async fn open(node: &Node, network: &dyn Network) -> Box<dyn Listener> {
    let (address, problem) = (&node.listen, &node.port_problem);
    loop {
        match network.listen(address).await {
            Ok(listener) => {
                problem.send_replace(String::new());
                tracing::info!(%address, "port for health checks and metrics open");
                return listener;
            }
            Err(cause) => {
                let text = format!(
                    "the port for health checks and metrics, {address}, is not open: {cause}"
                );
                // Logged once, not at every attempt.
                if *problem.borrow() != text {
                    tracing::warn!("{text}");
                }
                problem.send_replace(text);
            }
        }
        sleep(RETRY_INTERVAL).await;
    }
}

/// Answers the request of one connection.
async fn connection(node: Arc<Node>, stream: Io) {
    let service = service_fn(move |request: Request<Incoming>| {
        let node = Arc::clone(&node);
        async move {
            // No request needs a body.
            let (head, _) = request.into_parts();
            Ok::<Response<_>, Infallible>(answer(&node, head).await)
        }
    });
    let served = http1::Builder::new()
        .keep_alive(false)
        .max_buf_size(REQUEST_BYTES_MAX)
        .timer(TokioTimer::new())
        .header_read_timeout(REQUEST_TIME)
        .serve_connection(TokioIo::new(stream), service);
    match timeout(CONNECTION_TIME, served).await {
        Ok(Ok(())) => {}
        Ok(Err(error)) => tracing::debug!(%error, "a request for health or metrics failed"),
        Err(_) => tracing::debug!("a request for health or metrics took too long"),
    }
}
