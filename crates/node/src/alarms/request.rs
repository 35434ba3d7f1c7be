//! One request to a destination. It follows no redirect, uses no proxy, and reads only the status code.

use super::Url;
use crate::config::is_metadata;
use crate::probes::ask;
use cluster::network::{Io, Network};
use hosts::Timestamp;
use hosts::trust::Destination;
use proto::happy_eyeballs;
use raft_store::blocking::run_blocking;
use raft_store::disk::Work;
use rustls::crypto::ring;
use rustls::time_provider::TimeProvider;
use rustls::{ClientConfig, RootCertStore};
use rustls_pki_types::pem::PemObject as _;
use rustls_pki_types::{CertificateDer, ServerName, UnixTime};
use std::env;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

/// Makes the requests of a node.
#[derive(Debug)]
pub(crate) struct Courier {
    pub(crate) network: Arc<dyn Network>,
    /// A node with a loopback address belongs to a test, and sends only to loopback. Other nodes never do: services there
    /// trust local callers.
    pub(crate) is_on_loopback: bool,
    pub(crate) work: Work,
}

/// The time for one attempt.
pub(crate) const ATTEMPT_TIME: Duration = Duration::from_secs(10);

/// The bundles of root certificates: of Debian and OpenWrt, and of others.
const ROOTS: [&str; 2] = ["/etc/ssl/certs/ca-certificates.crt", "/etc/ssl/cert.pem"];

const ONLY_LOOPBACK: &str = "a node with a loopback address sends only to loopback";

impl Courier {
    /// Checks the host of `url`, as far as that needs no lookup.
    pub(crate) fn check(&self, url: &Url) -> Result<(), &'static str> {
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
        if let Ok(url) = destination.url.0.parse()
            && let Err(cause) = self.addresses(&url).await
        {
            tracing::debug!(destination = destination.name, cause, "no address");
        }
    }

    /// Sends `body`. Certificates are checked against the time `now`.
    ///
    /// # Errors
    /// Why the destination has not answered with a status of 200 to 299.
    pub(super) async fn post(
        &self,
        destination: &Destination,
        body: &str,
        now: Timestamp,
    ) -> Result<(), String> {
        let url: Url = destination.url.0.parse()?;
        let attempt = async {
            let addresses: Vec<_> = self
                .addresses(&url)
                .await?
                .iter()
                .map(ToString::to_string)
                .collect();
            let connected =
                happy_eyeballs::first(addresses.iter().map(|it| self.network.connect(it))).await;
            let mut stream = connected.map_err(|cause| {
                format!(
                    "cannot connect: {}",
                    cause.map_or_else(|| "no address".to_owned(), |it| it.to_string())
                )
            })?;
            if url.is_tls {
                stream = Box::pin(self.handshake(stream, &url, now)).await?;
            }
            match ask(stream, &url.request(body)).await {
                Ok(200..300) => Ok(()),
                Ok(status @ 300..400) => Err(format!(
                    "status {status}: redirects are not followed, so use the final URL"
                )),
                Ok(status) => Err(format!("status {status}")),
                Err(fault) => Err(format!("no HTTP response ({})", fault.as_str())),
            }
        };
        let late = |_| Err(format!("no answer within {ATTEMPT_TIME:?}"));
        timeout(ATTEMPT_TIME, attempt).await.unwrap_or_else(late)
    }

    async fn handshake(&self, stream: Io, url: &Url, now: Timestamp) -> Result<Io, String> {
        let roots = run_blocking(self.work, roots)
            .await
            .map_err(|cause| cause.to_string())?;
        if roots.is_empty() {
            return Err(
                "no root certificates: install ca-certificates, on OpenWrt ca-bundle".to_owned(),
            );
        }
        let config = ClientConfig::builder_with_details(
            Arc::new(ring::default_provider()),
            Arc::new(Now(now)),
        )
        .with_safe_default_protocol_versions()
        .expect("ring has cipher suites for both versions")
        .with_root_certificates(roots)
        .with_no_client_auth();
        let name =
            ServerName::try_from(url.bare_host().to_owned()).map_err(|cause| cause.to_string())?;
        let connected = TlsConnector::from(Arc::new(config))
            .connect(name, stream)
            .await;
        Ok(Box::new(
            connected.map_err(|cause| format!("TLS failed: {cause}"))?,
        ))
    }
}

/// The root certificates of this machine. They are read for each attempt, so they need no memory in between.
fn roots() -> RootCertStore {
    let paths = env::var_os("SSL_CERT_FILE")
        .map(PathBuf::from)
        .into_iter()
        .chain(ROOTS.map(PathBuf::from));
    let mut files = paths.filter_map(|path| CertificateDer::pem_file_iter(path).ok());
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(files.next().into_iter().flatten().map_while(Result::ok));
    roots
}

/// The time of the node, which is never before that of its cluster (ADR 28).
#[derive(Debug)]
struct Now(Timestamp);

impl TimeProvider for Now {
    fn current_time(&self) -> Option<UnixTime> {
        Some(UnixTime::since_unix_epoch(Duration::from_millis(
            self.0.as_millis(),
        )))
    }
}

#[cfg(test)]
mod tests;
