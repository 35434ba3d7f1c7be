//! HTTP/1.1 on one lasting connection. A new one for each poll could take the port of a restarting node as its source port.

use std::convert::Infallible;
use std::future::pending;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use cluster::network::Network;
use futures::future::BoxFuture;
use http_body_util::{BodyExt as _, Full, LengthLimitError, Limited};
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::header::{CONTENT_TYPE, HOST, USER_AGENT};
use hyper::{HeaderMap, Request, Response};
use hyper_util::rt::TokioIo;
use identity::clock::Clock;
use monitoring::alarms::{Courier, Url};
use raft_store::disk::Work;
use serde_json::Value;
use tokio::time::timeout;

use super::ApiError;

/// The way to one server.
pub(super) struct Link {
    pub(super) url: Url,
    pub(super) base: String,
    courier: Courier,
    clock: Arc<dyn Clock>,
    /// `None` during a call, so that a failed or cancelled call closes the connection.
    idle: Option<Connection>,
}

struct Connection {
    sender: SendRequest<Full<Bytes>>,
    /// Moves the bytes while it is polled, and never ends. The lock only makes it `Sync`.
    driver: parking_lot::Mutex<BoxFuture<'static, Infallible>>,
}

impl Link {
    pub(super) fn new(
        network: Arc<dyn Network>,
        clock: Arc<dyn Clock>,
        work: Work,
        url: &str,
    ) -> Result<Self, ApiError> {
        let url: Url = url.parse().map_err(ApiError::Url)?;
        let base = url
            .base()
            .ok_or(ApiError::Url("it has a user name or a query"))?;
        // Unlike the URL of an alarm, this one is from the machine's own configuration, so it may name loopback.
        let is_loopback = |ip: IpAddr| ip.to_canonical().is_loopback();
        let is_on_loopback =
            url.host == "localhost" || url.bare_host().parse().is_ok_and(is_loopback);
        let courier = Courier {
            network,
            is_on_loopback,
            work,
        };
        courier.check(&url).map_err(ApiError::Url)?;
        Ok(Self {
            url,
            base,
            courier,
            clock,
            idle: None,
        })
    }

    /// Gets a `path` below the URL, or posts the `body` to it. The server may get the request twice.
    pub(super) async fn send(
        &mut self,
        path: &str,
        headers: &HeaderMap,
        body: Option<&Value>,
    ) -> Result<Response<Bytes>, ApiError> {
        let request = self.request(path, headers, body)?;
        let call = async {
            if let Some(connection) = self.idle.take() {
                match self.exchange(connection, request.clone()).await {
                    // The server may have closed the idle connection.
                    Err(ApiError::Unreachable(_)) => {}
                    outcome => return outcome,
                }
            }
            let connection = self.connect().await?;
            self.exchange(connection, request).await
        };
        timeout(CALL_TIME, Box::pin(call))
            .await
            .unwrap_or(Err(ApiError::Slow))
    }

    fn request(
        &self,
        path: &str,
        headers: &HeaderMap,
        body: Option<&Value>,
    ) -> Result<Request<Full<Bytes>>, ApiError> {
        let prefix = self.base.trim_start_matches(&self.url.origin());
        let target = format!("{prefix}/{path}");
        let mut request = match body {
            Some(_) => Request::post(target).header(CONTENT_TYPE, "application/json"),
            None => Request::get(target),
        };
        for (name, value) in headers {
            request = request.header(name, value);
        }
        request
            .header(HOST, self.url.authority())
            .header(USER_AGENT, "router-hosts")
            .body(Full::from(body.map(Value::to_string).unwrap_or_default()))
            .or(Err(ApiError::Url("it is malformed")))
    }

    async fn connect(&self) -> Result<Connection, ApiError> {
        let now = self.clock.now().max(self.clock.earliest());
        let stream = self
            .courier
            .connect(&self.url, now)
            .await
            .map_err(ApiError::Unreachable)?;
        let (sender, connection) = handshake(TokioIo::new(stream)).await.map_err(broken)?;
        let driver: BoxFuture<'static, _> = Box::pin(async {
            // The open request, or the next one, gets the error.
            drop(connection.await);
            pending().await
        });
        Ok(Connection {
            sender,
            driver: driver.into(),
        })
    }

    async fn exchange(
        &mut self,
        mut connection: Connection,
        request: Request<Full<Bytes>>,
    ) -> Result<Response<Bytes>, ApiError> {
        let Connection { sender, driver } = &mut connection;
        let reply = async {
            sender.ready().await.map_err(broken)?;
            let (head, body) = sender
                .send_request(request)
                .await
                .map_err(broken)?
                .into_parts();
            match Limited::new(body, REPLY_BYTES_MAX).collect().await {
                Ok(body) => Ok(Response::from_parts(head, body.to_bytes())),
                Err(cause) if cause.is::<LengthLimitError>() => Err(ApiError::TooLarge),
                Err(cause) => Err(broken(cause)),
            }
        };
        let reply = tokio::select! {
            biased;
            reply = reply => reply?,
            never = driver.get_mut() => match never {},
        };
        self.idle = Some(connection);
        Ok(reply)
    }
}

fn broken(cause: impl std::fmt::Display) -> ApiError {
    ApiError::Unreachable(format!("no HTTP reply: {cause}"))
}

pub(crate) const CALL_TIME: Duration = Duration::from_secs(10);

/// More than 2,000 rows with the longest names.
pub(super) const REPLY_BYTES_MAX: usize = 2 << 20;
