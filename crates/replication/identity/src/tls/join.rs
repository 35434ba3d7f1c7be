//! TLS between a node and a machine that joins its cluster.
//!
//! Such connections have the ALPN name [`JOIN`]. The new machine has no certificate yet, and does not know the
//! authorities of the cluster. So it first accepts any server, asks for the authorities, compares them with the pin of
//! its invitation, and checks the server's certificate afterwards ([`node_of_cluster`]). Only then does it send its
//! secret.
//!
//! The new machine does not compare dates of certificates, because its clock may not be set yet. A node accepts expired
//! certificates that the cluster has issued, because it can renew them. Those made by hand count until their end.

use std::sync::Arc;

use rustls::client::danger::{ServerCertVerified, ServerCertVerifier};
use rustls::client::{Resumption, verify_server_cert_signed_by_trust_anchor};
use rustls::crypto::WebPkiSupportedAlgorithms;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::server::{NoServerSessionStorage, ParsedCertificate, WebPkiClientVerifier};
use rustls::{ClientConfig, DistinguishedName, Error, RootCertStore, ServerConfig, version};
use rustls_pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use thiserror::Error as ThisError;

use super::time::unix_time;
use super::verify::{CallerVerifier, tls13_signatures};
use super::{Tls, TlsError};
use crate::uri_name::{Caller, InvalidIdentity, Peer};
use crate::x509::{Certificate, InvalidCertificate};

/// The application protocol (ALPN, RFC 7301) of connections of new members. It carries HTTP/2, for gRPC.
pub const JOIN: &[u8] = b"rh-join";

/// Why a server is not recognised as a node of the cluster.
#[derive(Debug, ThisError)]
pub enum NotOfCluster {
    /// It sent no certificate.
    #[error("it sent no certificate")]
    NoCertificate,
    /// Its certificate, or that of an authority, is malformed.
    #[error("a certificate is damaged")]
    Malformed(#[source] InvalidCertificate),
    /// An authority cannot be used.
    #[error("a CA of the cluster cannot be used")]
    Authority(#[source] Error),
    /// No authority has signed its certificate for a server.
    #[error("its certificate is not one of this cluster")]
    Unsigned(#[source] Error),
    /// Its certificate has no identity.
    #[error("its certificate has no identity")]
    Identity(#[source] InvalidIdentity),
    /// Its certificate belongs to a client.
    #[error("its certificate is that of {0}, which is not a node")]
    NotANode(Caller),
}

impl Tls {
    /// The configuration for a connection of a new member. With `strangers`, the client needs no certificate. One that
    /// it sends must be of this cluster. It may have expired if the cluster has issued it.
    ///
    /// # Errors
    /// TLS cannot be set up.
    pub fn join_server(&self, strangers: bool) -> Result<Arc<ServerConfig>, TlsError> {
        let chain =
            WebPkiClientVerifier::builder_with_provider(self.roots.clone(), self.provider.clone())
                .build()
                .map_err(TlsError::Verifier)?;
        let verifier = AnyDate {
            callers: CallerVerifier::new(
                chain,
                &self.provider,
                self.own.cluster,
                self.revocation.clone(),
            ),
            strangers,
        };
        let mut server =
            ServerConfig::builder_with_details(self.provider.clone(), self.time.clone())
                .with_protocol_versions(&[&version::TLS13])
                .map_err(TlsError::Setup)?
                .with_client_cert_verifier(Arc::new(verifier))
                .with_cert_resolver(self.key.clone());
        server.alpn_protocols = vec![JOIN.to_vec()];
        server.session_storage = Arc::new(NoServerSessionStorage {});
        server.send_tls13_tickets = 0;
        Ok(Arc::new(server))
    }

    /// As [`join_client`], with our certificate. Check the server with [`Tls::node_of`].
    pub fn join_client(&self) -> Arc<ClientConfig> {
        let verifier = AnyServer(self.provider.signature_verification_algorithms);
        self.client_with(Arc::new(verifier), JOIN)
    }

    /// As [`node_of_cluster`], with our authorities. The node may be revoked.
    ///
    /// # Errors
    /// [`NotOfCluster`].
    pub fn node_of(&self, server: &[CertificateDer<'_>]) -> Result<Peer, NotOfCluster> {
        node_signed_by(server, &self.roots)
    }
}

/// The configuration of a new member, with its certificate if it has one. It accepts every server: check its
/// certificate with [`node_of_cluster`] before anything secret is sent.
///
/// # Errors
/// The certificate and the key do not match, or cannot be used.
pub fn join_client(
    own: Option<(Vec<CertificateDer<'static>>, PrivateKeyDer<'static>)>,
) -> Result<Arc<ClientConfig>, Error> {
    let provider = crate::tls::crypto_provider();
    let verifier = AnyServer(provider.signature_verification_algorithms);
    let builder = ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&[&version::TLS13])?
        .dangerous() // rustls requires this call for a custom verifier
        .with_custom_certificate_verifier(Arc::new(verifier));
    let mut config = match own {
        Some((chain, key)) => builder.with_client_auth_cert(chain, key)?,
        None => builder.with_no_client_auth(),
    };
    config.alpn_protocols = vec![JOIN.to_vec()];
    config.resumption = Resumption::disabled();
    config.enable_sni = false;
    Ok(Arc::new(config))
}

/// Checks that `server`, the certificate chain of a server, belongs to a node, and that one of `authorities` has signed
/// it. Returns the node.
///
/// # Errors
/// [`NotOfCluster`]; nothing secret may be sent to this server.
pub fn node_of_cluster(
    server: &[CertificateDer<'_>],
    authorities: &[CertificateDer<'static>],
) -> Result<Peer, NotOfCluster> {
    let mut roots = RootCertStore::empty();
    for authority in authorities {
        let added = roots.add(authority.clone());
        added.map_err(NotOfCluster::Authority)?;
    }
    node_signed_by(server, &roots)
}

fn node_signed_by(
    server: &[CertificateDer<'_>],
    roots: &RootCertStore,
) -> Result<Peer, NotOfCluster> {
    let (own, intermediates) = server.split_first().ok_or(NotOfCluster::NoCertificate)?;
    let first_day = first_day(own).map_err(NotOfCluster::Malformed)?;
    let algorithms = crate::tls::crypto_provider().signature_verification_algorithms;
    ParsedCertificate::try_from(own)
        .and_then(|own| {
            verify_server_cert_signed_by_trust_anchor(
                &own,
                roots,
                intermediates,
                first_day,
                algorithms.all,
            )
        })
        .map_err(NotOfCluster::Unsigned)?;
    let caller = Caller::from_certificate(own).map_err(NotOfCluster::Identity)?;
    caller.peer().ok_or(NotOfCluster::NotANode(caller))
}

/// The start of the validity of a certificate. At this time its whole chain is valid.
fn first_day(certificate: &CertificateDer<'_>) -> Result<UnixTime, InvalidCertificate> {
    let Certificate { not_before, .. } = Certificate::parse(certificate)?;
    Ok(unix_time(not_before))
}

/// Accepts clients of this cluster, at any date if the cluster renews their certificates, and optionally clients without
/// a certificate.
#[derive(Debug)]
struct AnyDate {
    callers: CallerVerifier,
    strangers: bool,
}

impl ClientCertVerifier for AnyDate {
    fn client_auth_mandatory(&self) -> bool {
        !self.strangers
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        // The verifier reports a malformed certificate.
        let own = Certificate::parse(end_entity).ok();
        let renewable = own.filter(|own| own.is_renewable);
        let at = renewable.map_or(now, |own| unix_time(own.not_before));
        self.callers
            .verify_client_cert(end_entity, intermediates, at)
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.callers.root_hint_subjects()
    }

    tls13_signatures!(callers.algorithms);
}

/// Accepts every server that has the key of its certificate.
#[derive(Debug)]
struct AnyServer(WebPkiSupportedAlgorithms);

impl ServerCertVerifier for AnyServer {
    fn verify_server_cert(
        &self,
        _end_entity: &CertificateDer<'_>,
        _intermediates: &[CertificateDer<'_>],
        _host_name: &ServerName<'_>,
        _ocsp_response: &[u8],
        _now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        Ok(ServerCertVerified::assertion())
    }

    tls13_signatures!(0);
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use hosts::{Role, Timestamp};
    use rustls_pki_types::pem::PemObject;

    use super::*;
    use crate::issue::{Authority, OwnKey, Subject};
    use crate::revocation::NoRevocation;
    use crate::uri_name::ClusterId;

    const CLUSTER: ClusterId = ClusterId::from_u128(7);
    const LONG_AGO: Timestamp = Timestamp::from_millis(1_000_000_000_000);

    fn authority() -> Authority {
        Authority::new(CLUSTER, LONG_AGO).unwrap()
    }

    fn der(pem: &str) -> CertificateDer<'static> {
        CertificateDer::from_pem_slice(pem.as_bytes()).unwrap()
    }

    #[test]
    fn a_node_is_recognised_by_any_authority_of_its_cluster_at_any_date() {
        let (first, second) = (authority(), authority());
        let node = second.issue_node(3, "attic", &[], LONG_AGO, Duration::from_secs(1));
        let node = der(&node.unwrap().cert_pem);
        let authorities = [der(first.ca_pem()), der(second.ca_pem())];
        let found = node_of_cluster(&[node], &authorities).unwrap();
        assert_eq!((found.cluster, found.node), (CLUSTER, 3));
    }

    #[test]
    fn only_a_certificate_that_the_cluster_renews_counts_after_its_end() {
        let authority = authority();
        let mut roots = RootCertStore::empty();
        roots.add(der(authority.ca_pem())).unwrap();
        let provider = crate::tls::crypto_provider();
        let chain = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider.clone());
        let chain = chain.build().unwrap();
        let verifier = AnyDate {
            callers: CallerVerifier::new(chain, &provider, CLUSTER, Arc::new(NoRevocation)),
            strangers: false,
        };
        let day = Duration::from_secs(24 * 60 * 60);
        let by_hand = authority.issue_client(Role::Admin, "alice", LONG_AGO, day);
        let by_hand = by_hand.unwrap().cert_pem;
        let subject = Subject {
            identity: Caller::client(CLUSTER, Role::Admin, "alice").unwrap(),
            addresses: Vec::new(),
        };
        let key = OwnKey::generate().unwrap().public_key();
        let renewable = authority.sign(&subject, &key, LONG_AGO).unwrap();
        let years_later = Timestamp::from_millis(LONG_AGO.as_millis() + 1000 * 86_400_000);
        let accepts = |pem: &str, at| {
            let verified = verifier.verify_client_cert(&der(pem), &[], unix_time(at));
            verified.is_ok()
        };
        assert!(accepts(&by_hand, LONG_AGO) && !accepts(&by_hand, years_later));
        assert!(accepts(&renewable, LONG_AGO) && accepts(&renewable, years_later));
    }

    #[test]
    fn other_servers_are_not_recognised() {
        let (ours, other) = (authority(), authority());
        let day = Duration::from_secs(24 * 60 * 60);
        let foreign = other.issue_node(3, "attic", &[], LONG_AGO, day).unwrap();
        let client = ours.issue_client(Role::Admin, "alice", LONG_AGO, day);
        let client = client.unwrap();
        for server in [&foreign.cert_pem, &client.cert_pem] {
            assert!(matches!(
                node_of_cluster(&[der(server)], &[der(ours.ca_pem())]),
                Err(NotOfCluster::Unsigned(_))
            ));
        }
        assert!(matches!(
            node_of_cluster(&[], &[der(ours.ca_pem())]),
            Err(NotOfCluster::NoCertificate)
        ));
        assert!(matches!(
            node_of_cluster(&[CertificateDer::from(&b"?"[..])], &[]),
            Err(NotOfCluster::Malformed(_))
        ));
    }
}
