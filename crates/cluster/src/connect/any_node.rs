//! Connects to the join endpoint of whichever node has an address: one that is no member any more.

use super::{AUTHORITY, server_name};
use crate::network::{Io, Network};
use futures::future::ready;
use hyper_util::rt::TokioIo;
use rustls::ClientConfig;
use rustls_pki_types::CertificateDer;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tonic::transport::{Channel, Endpoint, Error};
use tower::service_fn;

/// A server that has shown its certificate. Nothing has checked that, and the server may still refuse ours.
pub struct AnyNode(TlsStream<Io>);

/// Timeout of name lookup, TCP and TLS together.
const CONNECT_TIME: Duration = Duration::from_secs(3);

impl AnyNode {
    /// Connects to `address`, `HOST:PORT`, with a configuration of [`identity::tls::join`].
    ///
    /// # Errors
    /// Nothing answers there in time, or it has no join endpoint.
    pub async fn connect(
        network: &dyn Network,
        address: &str,
        tls: Arc<ClientConfig>,
    ) -> io::Result<Self> {
        let attempt = async {
            let io = network.connect(address).await?;
            TlsConnector::from(tls).connect(server_name(), io).await
        };
        timeout(CONNECT_TIME, attempt).await?.map(Self)
    }

    /// The certificates that the server has sent. It has the key of the first one.
    pub fn certificates(&self) -> &[CertificateDer<'static>] {
        self.0.get_ref().1.peer_certificates().unwrap_or_default()
    }

    /// A channel on this connection. It never connects again, so it reaches no other server.
    ///
    /// # Errors
    /// The server has closed the connection.
    pub async fn channel(self) -> Result<Channel, Error> {
        let mut stream = Some(TokioIo::new(self.0));
        let closed = || io::Error::from(io::ErrorKind::NotConnected);
        let connector = service_fn(move |_| ready(stream.take().ok_or_else(closed)));
        let endpoint = Endpoint::from_static(AUTHORITY);
        endpoint.connect_with_connector(connector).await
    }
}

impl std::fmt::Debug for AnyNode {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("AnyNode").finish_non_exhaustive()
    }
}
