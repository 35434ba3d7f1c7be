//! The join endpoint of the port, for machines that join the cluster and for members whose certificate has expired.
//!
//! Their connections have the ALPN name `rh-join`. A service of its own answers them, so a stranger never reaches any
//! other one. Clients without a certificate are admitted only while the cluster has an invitation, and only a few at a
//! time.

use std::fmt;
use std::io;
use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::sync::Arc;

use futures::Stream;
use futures::future::pending;
use futures::stream::StreamExt as _;
use hosts::{Sha256, Timestamp};
use rustls_pki_types::CertificateDer;
use tokio::sync::mpsc;
use tokio_rustls::StartHandshake;
use tokio_stream::wrappers::ReceiverStream;
use tracing::debug;

use super::Accepted;
use super::connection_counter::ConnectionCounter;
use super::rejected::RejectedConnection;
use crate::connect::RevocableStream;
use crate::network::Io;
use identity::tls::Tls;
use identity::uri_name::{Caller, InvalidIdentity};
use identity::x509::Certificate;

/// The endpoint for new members. Clones share it.
#[derive(Clone)]
pub struct JoinEndpoint {
    admits_strangers: Arc<dyn Fn() -> bool + Send + Sync>,
    /// By [`network`].
    open: ConnectionCounter<IpAddr>,
    all: ConnectionCounter<()>,
    arrivals: mpsc::Sender<Accepted<JoinConnection>>,
}

/// The other side of a connection of a new member. Handlers find it in the extensions of a request.
#[derive(Clone, Debug)]
pub struct JoinConnection {
    /// The owner of the certificate, if there is one.
    pub member: Option<KnownMember>,
    /// The remote address.
    pub remote: SocketAddr,
}

/// A member of this cluster. Its certificate may have expired if the cluster has issued it.
#[derive(Clone, Debug)]
pub struct KnownMember {
    /// The identity in its certificate.
    pub caller: Arc<Caller>,
    /// The hash of its public key.
    pub key: Sha256,
    /// Whether the cluster has issued its certificate. Others were made by hand.
    pub is_renewable: bool,
    /// The end of its certificate.
    pub not_after: Timestamp,
    /// Its certificate, and those that it has sent with it.
    pub chain: Arc<[CertificateDer<'static>]>,
}

impl JoinEndpoint {
    /// Creates the endpoint and the stream of its connections. `admits_strangers` tells whether clients without a
    /// certificate may connect now.
    pub fn new(
        admits_strangers: impl Fn() -> bool + Send + Sync + 'static,
    ) -> (
        Self,
        impl Stream<Item = io::Result<Accepted<JoinConnection>>> + Send + 'static,
    ) {
        let (arrivals, accepted) = mpsc::channel(CONNECTIONS_MAX);
        let join_endpoint = Self {
            admits_strangers: Arc::new(admits_strangers),
            open: ConnectionCounter::default(),
            all: ConnectionCounter::default(),
            arrivals,
        };
        (join_endpoint, ReceiverStream::new(accepted).map(Ok))
    }

    /// Completes the handshake of a new member.
    pub(super) async fn accept(
        &self,
        tls: &Tls,
        hello: StartHandshake<Io>,
        remote: SocketAddr,
    ) -> Result<Accepted<JoinConnection>, RejectedConnection> {
        let too_many = || RejectedConnection::TooManyJoining { remote };
        let permits = (
            self.all.admit(&(), CONNECTIONS_MAX).ok_or_else(too_many)?,
            self.open
                .admit(&network(remote.ip()), CONNECTIONS_PER_NETWORK)
                .ok_or_else(too_many)?,
        );
        let failed = |cause| RejectedConnection::Handshake { remote, cause };
        let config = tls.join_server((self.admits_strangers)());
        let config = config.map_err(|cause| failed(io::Error::other(cause)))?;
        let stream = hello.into_stream(config).await.map_err(failed)?;
        let member = match stream.get_ref().1.peer_certificates() {
            Some(chain @ [own, ..]) => Some(KnownMember::of(own, chain)),
            _ => None,
        };
        let member = member.transpose();
        let member = member.map_err(|cause| RejectedConnection::NoIdentity { remote, cause })?;
        let caller = member.as_ref().map(|member| &member.caller);
        debug!(%remote, ?caller, "connected to join");
        Ok(Accepted {
            // A node that joins again revokes its old certificate with this request.
            stream: RevocableStream::new(stream, Box::pin(pending())),
            connection: JoinConnection { member, remote },
            _permit: Box::new(permits),
        })
    }

    /// Passes a connection to the service. If that has ended, the connection is closed.
    pub(super) fn pass(&self, accepted: Accepted<JoinConnection>) {
        if self.arrivals.try_send(accepted).is_err() {
            debug!("a joining connection was closed, because the node stops");
        }
    }
}

impl KnownMember {
    fn of(
        certificate: &CertificateDer<'_>,
        chain: &[CertificateDer<'static>],
    ) -> Result<Self, InvalidIdentity> {
        let certificate = Certificate::parse(certificate).map_err(InvalidIdentity::Certificate)?;
        Ok(Self {
            caller: Arc::new(Caller::of(&certificate)?),
            key: certificate.key_hash(),
            is_renewable: certificate.is_renewable,
            not_after: certificate.not_after,
            chain: chain.into(),
        })
    }
}

impl fmt::Debug for JoinEndpoint {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("JoinEndpoint").finish_non_exhaustive()
    }
}

/// Maximum number of open connections of new members: more than anyone sets up at a time.
const CONNECTIONS_MAX: usize = 16;

/// Maximum number of them from one [`network`]. Several machines may have the address of one router.
const CONNECTIONS_PER_NETWORK: usize = 4;

/// The address itself, or the /64 network of an IPv6 address: one machine can use all addresses of that.
fn network(address: IpAddr) -> IpAddr {
    match address {
        IpAddr::V4(_) => address,
        IpAddr::V6(address) => {
            let [a, b, c, d, ..] = address.segments();
            Ipv6Addr::new(a, b, c, d, 0, 0, 0, 0).into()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_addresses_of_one_machine_count_together() {
        let same = |one: &str, other: &str| {
            let [one, other] = [one, other].map(|text| network(text.parse().unwrap()));
            one == other
        };
        assert!(same("2001:db8:0:1::7", "2001:db8:0:1:ffff:ffff:ffff:ffff"));
        assert!(!same("2001:db8:0:1::7", "2001:db8:0:2::7"));
        assert!(!same("192.0.2.7", "192.0.2.8"));
    }
}
