//! One request to a destination. It follows no redirect, and uses no proxy.

mod body;
mod reply;
mod trust;

pub use reply::{Undelivered, judge_reply};

use super::Url;
use crate::alarms::Message;
use cluster::http_client::ask;
use cluster::metadata_addresses::is_metadata;
use cluster::network::{Io, Network};
use hosts::Timestamp;
use hosts::trust::Destination;
use proto::happy_eyeballs;
use raft_store::blocking::run_blocking;
use raft_store::disk::Work;
use rustls_pki_types::ServerName;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

/// Makes the requests of a node.
#[derive(Debug)]
pub struct Courier {
    /// Resolves names and connects.
    pub network: Arc<dyn Network>,
    /// A node with a loopback address belongs to a test, and sends only to loopback. Other nodes never do: services there
    /// trust local callers.
    pub is_on_loopback: bool,
    /// Where blocking work runs.
    pub work: Work,
}

/// The time for one attempt.
pub const ATTEMPT_TIME: Duration = Duration::from_secs(10);

const ONLY_LOOPBACK: &str = "a node with a loopback address sends only to loopback";

impl Courier {
    /// Checks the host of `url`, as far as that needs no lookup.
    pub fn check(&self, url: &Url) -> Result<(), &'static str> {
        match url.bare_host().parse() {
            Ok(ip) => self.check_address(ip),
            Err(_) if url.host == "localhost" => self.check_address([127, 0, 0, 1].into()),
            Err(_) if self.is_on_loopback => Err(ONLY_LOOPBACK),
            Err(_) => Ok(()),
        }
    }

    fn check_address(&self, ip: IpAddr) -> Result<(), &'static str> {
        let ip = ip.to_canonical();
        match (ip.is_loopback(), self.is_on_loopback) {
            (true, true) => Ok(()),
            (false, true) => Err(ONLY_LOOPBACK),
            (true, false) => Err(
                "nodes send nothing to loopback: use the address of that machine in the network",
            ),
            _ if ip.is_unspecified()
                || ip.is_multicast()
                || ip == IpAddr::from([255; 4])
                || is_metadata(ip) =>
            {
                Err("nodes send nothing to link-local, metadata, multicast or broadcast addresses")
            }
            _ => Ok(()),
        }
    }

    /// The addresses of `url` to which this node may send.
    async fn addresses(&self, url: &Url) -> Result<Vec<SocketAddr>, String> {
        self.check(url)?;
        let found = self.network.look_up(&url.address()).await;
        let mut found = found.map_err(|cause| format!("cannot look up {}: {cause}", url.host))?;
        let refusal = found
            .iter()
            .find_map(|it| self.check_address(it.ip()).err());
        found.retain(|it| self.check_address(it.ip()).is_ok());
        match refusal.filter(|_| found.is_empty()) {
            Some(refusal) => Err(refusal.to_owned()),
            None => Ok(found),
        }
    }

    /// Looks up the host of `destination`, so that the cache has it.
    pub(super) async fn warm_up(&self, destination: &Destination) {
        if let Ok(url) = Url::stored(&destination.url.0)
            && let Err(cause) = self.addresses(&url).await
        {
            tracing::debug!(destination = destination.name, cause, "no address");
        }
    }

    /// Sends `message` as the node `sender`. Certificates are checked against the time `now`.
    ///
    /// # Errors
    /// The destination has not confirmed the delivery.
    pub(super) async fn post(
        &self,
        destination: &Destination,
        message: &Message,
        sender: &str,
        now: Timestamp,
    ) -> Result<(), Undelivered> {
        let url = Url::stored(&destination.url.0).map_err(str::to_owned)?;
        let request = url.request(&body::body(message, sender, &url));
        let attempt = async {
            let mut stream = self.connect(&url, now).await?;
            let answer = ask(&mut stream, &request).await;
            let answer = answer.map_err(|fault| format!("no HTTP response ({})", fault.as_str()));
            answer.map(|answer| (stream, answer))
        };
        let deadline = Instant::now() + ATTEMPT_TIME;
        let late = |_| format!("no answer within {ATTEMPT_TIME:?}");
        let (stream, (status, mut reply)) = timeout_at(deadline, attempt).await.map_err(late)??;
        reply::read_rest(stream, &mut reply, deadline).await;
        judge_reply(status, &reply, now)
    }

    /// Connects to a permitted address of `url`, with TLS if it asks for that. There is no timeout.
    pub async fn connect(&self, url: &Url, now: Timestamp) -> Result<Io, String> {
        let addresses = self.addresses(url).await?;
        let addresses: Vec<_> = addresses.iter().map(ToString::to_string).collect();
        let attempts = addresses.iter().map(|it| self.network.connect(it));
        let stream = happy_eyeballs::first(attempts).await.map_err(|cause| {
            let cause = cause.map_or_else(|| "no address".to_owned(), |it| it.to_string());
            format!("cannot connect: {cause}")
        })?;
        match url.is_tls {
            true => Box::pin(self.handshake(stream, url, now)).await,
            false => Ok(stream),
        }
    }

    async fn handshake(&self, stream: Io, url: &Url, now: Timestamp) -> Result<Io, String> {
        let trusted = run_blocking(self.work, trust::read_trusted).await;
        let trusted = trusted.map_err(|cause| cause.to_string())?;
        if trusted.is_empty() {
            return Err(
                "no root certificates: install ca-certificates, on OpenWrt ca-bundle".to_owned(),
            );
        }
        let name =
            ServerName::try_from(url.bare_host().to_owned()).map_err(|cause| cause.to_string())?;
        let connected = trust::connector(trusted, now).connect(name, stream).await;
        Ok(Box::new(connected.map_err(|cause| trust::explain(&cause))?))
    }
}

#[cfg(test)]
mod tests;
