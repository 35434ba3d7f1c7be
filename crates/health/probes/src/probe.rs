//! One probe of a target: a TCP connection, and a request with its reply if the check has one.
//!
//! A probe connects only to the address of its target, and only if `[checks] allow` has it. It follows no redirect,
//! and reads a body only to look for the text of the check.
//!
//! HTTP/1 does not use hyper, which rejects responses that simple health scripts send: one that comes before the
//! request, one without the end of its head, and chunks in HTTP/1.0.

use super::body::BodySearch;
use super::{any_certificate, http2};
use cluster::http_client::{ask, fault};
use cluster::network::{Io, Network};
use h2::RecvStream;
use hosts::failover::{Fault, HttpPath, Probe, ProbeOptions, Target};
use hyper::http::request::Builder;
use hyper::{Request, Response};
use node_config::config::AllowedNetworks;
use rustls_pki_types::ServerName;
use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::{AtomicU16, Ordering::Relaxed};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::{Instant, timeout_at};
use tokio_rustls::TlsConnector;

/// Makes the probes of a node.
pub struct Prober {
    network: Arc<dyn Network>,
    allowed: AllowedNetworks,
    /// Created for the first HTTPS probe.
    tls: OnceLock<TlsConnector>,
}

/// A target that this node may probe. Only [`Prober::permit`] creates one.
pub(super) struct Permitted<'a> {
    prober: &'a Prober,
    pub(super) target: Target,
    /// See [`Permitted::status`].
    status: AtomicU16,
}

impl Prober {
    /// A prober that connects only to the `allowed` networks.
    pub fn new(network: Arc<dyn Network>, allowed: AllowedNetworks) -> Self {
        Self {
            network,
            allowed,
            tls: OnceLock::new(),
        }
    }

    /// The permission to probe `target`, if its address is allowed.
    pub(super) fn permit(&self, target: &Target) -> Option<Permitted<'_>> {
        self.allowed.contains(target.address).then(|| Permitted {
            prober: self,
            target: target.clone(),
            status: AtomicU16::new(0),
        })
    }
}

impl Permitted<'_> {
    /// Probes the target, for `time` at most.
    pub(super) async fn probe(&self, time: Duration) -> Result<(), Fault> {
        self.status.store(0, Relaxed);
        let deadline = Instant::now() + time;
        let result = timeout_at(deadline, self.exchange(deadline)).await;
        result.unwrap_or(Err(Fault::Timeout))
    }

    /// The status code of the last probe, if that has not passed or is a redirect that passes by default; otherwise 0.
    pub(super) fn status(&self) -> u16 {
        self.status.load(Relaxed)
    }

    async fn exchange(&self, deadline: Instant) -> Result<(), Fault> {
        let Target { address, probe, .. } = &self.target;
        let socket = SocketAddr::new(address.ip(), probe.port()).to_string();
        let stream = self.prober.network.connect(&socket).await.map_err(fault)?;
        match probe {
            Probe::Tcp { options: None, .. } => Ok(()),
            Probe::Tcp {
                options: Some(options),
                ..
            } => converse(stream, options, address.ip(), deadline).await,
            Probe::Http { path, .. } => self.http1(stream, path, HTTP_PORT).await,
            // Boxed: the state of a handshake would enlarge the futures of all other probes.
            Probe::Https { path, .. } => Box::pin(self.https(stream, path)).await,
        }
    }

    async fn https(&self, stream: Io, path: &HttpPath) -> Result<(), Fault> {
        // With an address, no server name is sent.
        let address = self.target.address.ip().into();
        let name = ServerName::try_from(self.hostname().to_owned()).unwrap_or(address);
        let url = format!("https://{}{}", self.authority(HTTPS_PORT), path.as_str());
        let add = |request: Builder, (name, value)| request.header(name, value);
        // A path with a character that no URL has, such as `<`, can be sent only with HTTP/1.
        let request = self.headers().fold(Request::get(url), add).body(()).ok();
        let mut protocols = vec![b"http/1.1".to_vec(), b"http/1.0".to_vec()];
        protocols.extend(request.is_some().then(|| http2::ALPN.to_vec()));
        let tls = self.prober.tls.get_or_init(any_certificate::connector);
        let connected = tls.with_alpn(protocols).connect(name, stream).await;
        let stream = Box::new(connected.map_err(fault)?);
        match request.filter(|_| stream.get_ref().1.alpn_protocol() == Some(http2::ALPN)) {
            Some(request) => http2::ask(stream, request, |it| self.judge_http2(it)).await,
            None => self.http1(stream, path, HTTPS_PORT).await,
        }
    }

    async fn http1(&self, mut stream: Io, path: &HttpPath, default_port: u16) -> Result<(), Fault> {
        let (path, host) = (path.as_str(), self.authority(default_port));
        let line = |(name, value)| format!("{name}: {value}\r\n");
        let headers: String = self.headers().map(line).collect();
        let request =
            format!("GET {path} HTTP/1.1\r\nHost: {host}\r\n{headers}Connection: close\r\n\r\n");
        let (status, received) = ask(&mut stream, &request).await?;
        self.judge_status(status)?;
        match self.text() {
            Some(text) => find(BodySearch::new(text), received, &mut stream).await,
            None => Ok(()),
        }
    }

    async fn judge_http2(&self, mut response: Response<RecvStream>) -> Result<(), Fault> {
        self.judge_status(response.status().as_u16())?;
        let Some(mut search) = self.text().map(BodySearch::in_body) else {
            return Ok(());
        };
        // The server may send 64 KiB without further permission, which is more than the search reads.
        while let Some(Ok(bytes)) = response.body_mut().data().await {
            if search.push(&bytes)? {
                return Ok(());
            }
        }
        Err(Fault::Content)
    }

    fn judge_status(&self, status: u16) -> Result<(), Fault> {
        let defaults = ProbeOptions::default();
        let options = self.target.probe.options().unwrap_or(&defaults);
        if !options.passes(status) || options.tolerates(status) {
            self.status.store(status, Relaxed);
        }
        options.passes(status).then_some(()).ok_or(Fault::Status)
    }

    /// The headers that requests have in both versions of HTTP.
    fn headers(&self) -> impl Iterator<Item = (&'static str, &'static str)> {
        let always = [("User-Agent", "router-hosts"), ("Accept", "*/*")];
        let encoding = self.text().map(|_| ("Accept-Encoding", "identity"));
        always.into_iter().chain(encoding)
    }

    fn authority(&self, default_port: u16) -> String {
        match self.target.probe.port() {
            port if port == default_port => self.hostname().to_owned(),
            port => format!("{}:{port}", self.hostname()),
        }
    }

    /// The text that the body must have.
    fn text(&self) -> Option<&str> {
        self.target.probe.options().and_then(ProbeOptions::contains)
    }

    fn hostname(&self) -> &str {
        let hostname = self.target.hostname.as_ref();
        hostname.map_or("", |hostname| hostname.as_str())
    }
}

/// Sends the text of a TCP check, and reads the reply until it has the expected one.
async fn converse(
    mut stream: Io,
    options: &ProbeOptions,
    address: IpAddr,
    deadline: Instant,
) -> Result<(), Fault> {
    let Some(text) = options.contains() else {
        return Ok(());
    };
    stream.write_all(options.send()).await.map_err(fault)?;
    let mut received = Vec::with_capacity(BODY_READ_BYTES);
    if stream.read_buf(&mut received).await.map_err(fault)? == 0 {
        return Err(Fault::Closed);
    }

    // A whole line, because 10.0.0.1 is also the beginning of 10.0.0.11.
    let own_line = (text == OWN_ADDRESS).then(|| format!("\n{address}\r\n"));
    if own_line.is_some() {
        received.insert(0, b'\n');
    }
    let mut search = BodySearch::in_body(own_line.as_deref().unwrap_or(text));
    if search.push(&received)? {
        return Ok(());
    }
    // The service replies, so any end is now a lack of the text. A server such as Redis closes only after its client, and
    // a replica would otherwise take the whole timeout to fail.
    let rest = async {
        stream.shutdown().await.or(Err(Fault::Content))?;
        find(search, Vec::new(), &mut stream).await
    };
    timeout_at(deadline, rest)
        .await
        .unwrap_or(Err(Fault::Content))
}

/// Reads the response that begins with `received` until the `search` has its text.
async fn find(
    mut search: BodySearch<'_>,
    mut received: Vec<u8>,
    stream: &mut Io,
) -> Result<(), Fault> {
    while !search.push(&received)? {
        received.clear();
        received.reserve(BODY_READ_BYTES);
        // Many servers end TLS without its last message, which is an error here.
        if !matches!(stream.read_buf(&mut received).await, Ok(1..)) {
            return Err(search.at_end());
        }
    }
    Ok(())
}

/// The text of a TCP check that stands for a line with the probed address. Redis Sentinel names its primary so.
const OWN_ADDRESS: &str = "{address}";

/// The bytes of one read of a body.
const BODY_READ_BYTES: usize = 8 << 10;

const HTTP_PORT: u16 = 80;
const HTTPS_PORT: u16 = 443;

#[cfg(test)]
mod tests;
