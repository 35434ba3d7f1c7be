//! Verifies certificates in the TLS handshake: first the chain, as rustls does, then the identity.
//!
//! The identity is checked inside the handshake, so a refused client receives a TLS alert instead of a closed stream,
//! and a wrong server never receives our certificate.

use std::sync::Arc;

use rustls::client::danger::{ServerCertVerified, ServerCertVerifier};
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::crypto::{CryptoProvider, WebPkiSupportedAlgorithms};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::server::{ParsedCertificate, WebPkiClientVerifier};
use rustls::{CertificateError, DistinguishedName, Error, OtherError, RootCertStore};
use rustls_pki_types::{CertificateDer, ServerName, UnixTime};
use thiserror::Error as ThisError;

use super::time::unix_time;
use crate::revocation::Revocation;
use crate::uri_name::{Caller, ClusterId, InvalidIdentity, Peer};
use crate::x509::Certificate;

/// The three methods with which a verifier of either side checks the signature of a handshake. The argument is its field
/// with the [`WebPkiSupportedAlgorithms`].
macro_rules! tls13_signatures {
    ($($algorithms:tt)+) => {
        /// TLS 1.2 is disabled, so rustls never calls this.
        fn verify_tls12_signature(
            &self,
            _: &[u8],
            _: &CertificateDer<'_>,
            _: &rustls::DigitallySignedStruct,
        ) -> Result<rustls::client::danger::HandshakeSignatureValid, Error> {
            Err(rustls::PeerIncompatible::ServerTlsVersionIsDisabledByOurConfig.into())
        }

        fn verify_tls13_signature(
            &self,
            message: &[u8],
            cert: &CertificateDer<'_>,
            dss: &rustls::DigitallySignedStruct,
        ) -> Result<rustls::client::danger::HandshakeSignatureValid, Error> {
            rustls::crypto::verify_tls13_signature(message, cert, dss, &self.$($algorithms)+)
        }

        fn supported_verify_schemes(&self) -> Vec<rustls::SignatureScheme> {
            self.$($algorithms)+.supported_schemes()
        }
    };
}
pub(super) use tls13_signatures;

/// The client's certificate belongs to another cluster.
#[derive(Clone, PartialEq, Eq, Debug, ThisError)]
#[error(
    "its certificate is of another cluster: it belongs to {caller}, and this is cluster {cluster}"
)]
pub struct ForeignCluster {
    /// The identity of the client.
    pub caller: Caller,
    /// The cluster of this node.
    pub cluster: ClusterId,
}

/// The server has another identity than the expected one.
#[derive(Clone, PartialEq, Eq, Debug, ThisError)]
#[error("{server} answered instead of {expected}: correct the address of that node")]
pub struct WrongPeer {
    /// The node that was called.
    pub expected: Peer,
    /// The identity in the server's certificate.
    pub server: Caller,
}

/// Accepts clients of this cluster whose certificate a trusted CA has signed, and which is not revoked.
#[derive(Debug)]
pub(super) struct CallerVerifier {
    chain: Arc<dyn ClientCertVerifier>,
    pub(super) algorithms: WebPkiSupportedAlgorithms,
    cluster: ClusterId,
    revocation: Arc<dyn Revocation>,
}

impl CallerVerifier {
    pub(super) fn new(
        chain: Arc<dyn ClientCertVerifier>,
        provider: &CryptoProvider,
        cluster: ClusterId,
        revocation: Arc<dyn Revocation>,
    ) -> Self {
        Self {
            chain,
            algorithms: provider.signature_verification_algorithms,
            cluster,
            revocation,
        }
    }
}

impl ClientCertVerifier for CallerVerifier {
    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        let verified = self
            .chain
            .verify_client_cert(end_entity, intermediates, now)?;
        let (caller, certificate) = identified(end_entity)?;
        if caller.cluster != self.cluster {
            return Err(refuse(ForeignCluster {
                caller,
                cluster: self.cluster,
            }));
        }
        check_revocation(
            &*self.revocation,
            &caller,
            &certificate,
            end_entity,
            intermediates,
        )?;
        Ok(verified)
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[] // do not reveal the names of the CAs to unauthenticated clients
    }

    tls13_signatures!(algorithms);
}

/// Accepts one node as the server; a trusted CA has signed its certificate, which is not revoked.
#[derive(Debug)]
pub(super) struct PeerVerifier {
    roots: Arc<RootCertStore>,
    algorithms: WebPkiSupportedAlgorithms,
    expected: Peer,
    revocation: Arc<dyn Revocation>,
}

impl PeerVerifier {
    pub(super) fn new(
        roots: Arc<RootCertStore>,
        provider: &CryptoProvider,
        expected: Peer,
        revocation: Arc<dyn Revocation>,
    ) -> Self {
        Self {
            roots,
            algorithms: provider.signature_verification_algorithms,
            expected,
            revocation,
        }
    }
}

impl ServerCertVerifier for PeerVerifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _host_name: &ServerName<'_>, // the identity is compared instead
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        verify_server_cert_signed_by_trust_anchor(
            &ParsedCertificate::try_from(end_entity)?,
            &self.roots,
            intermediates,
            now,
            self.algorithms.all,
        )?;
        let (server, certificate) = identified(end_entity)?;
        if server != Caller::from(self.expected) {
            return Err(refuse(WrongPeer {
                expected: self.expected,
                server,
            }));
        }
        check_revocation(
            &*self.revocation,
            &server,
            &certificate,
            end_entity,
            intermediates,
        )?;
        Ok(ServerCertVerified::assertion())
    }

    tls13_signatures!(algorithms);
}

/// The identity in a certificate.
fn identified(certificate: &CertificateDer<'_>) -> Result<(Caller, Certificate), Error> {
    let parsed = Certificate::parse(certificate).map_err(InvalidIdentity::Certificate);
    let parsed = parsed.map_err(refuse)?;
    let caller = Caller::of(&parsed).map_err(refuse)?;
    Ok((caller, parsed))
}

/// Whether one of `authorities` has signed the certificate of a node or client, the first of `chain`, directly or through
/// the others. It checks signatures, because several CAs have the same name. The present time does not matter.
pub fn leads_to(chain: &[CertificateDer<'_>], authorities: &[CertificateDer<'_>]) -> bool {
    let parsed = chain.iter().filter_map(|one| Certificate::parse(one).ok());
    let start = parsed.map(|one| one.not_before).max();
    let (Some((own, intermediates)), Some(start)) = (chain.split_first(), start) else {
        return false;
    };
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(authorities.iter().cloned());
    let provider = crate::tls::crypto_provider();
    let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider);
    verifier.build().is_ok_and(|verifier| {
        let verified = verifier.verify_client_cert(own, intermediates, unix_time(start));
        verified.is_ok()
    })
}

/// Whether a trusted certificate, the first of `chain`, is of the cluster's own authority or of one that it has replaced.
/// `open` are the authorities that were not replaced: those made by hand, then the cluster's. The mark as renewable does
/// not tell that, because `router-hosts dev` sets it with a CA of its own.
pub fn is_of_cluster(chain: &[CertificateDer<'_>], open: &[CertificateDer<'_>]) -> bool {
    let own = chain.first().and_then(|own| Certificate::parse(own).ok());
    own.is_some_and(|own| own.is_renewable)
        && open
            .split_last()
            .is_some_and(|(_, by_hand)| !leads_to(chain, by_hand))
}

/// The other side receives the alert `certificate_revoked`, or `unknown_ca` if its key is not pinned and its CA was
/// replaced.
fn check_revocation(
    revocation: &dyn Revocation,
    identity: &Caller,
    certificate: &Certificate,
    end_entity: &CertificateDer<'_>,
    intermediates: &[CertificateDer<'_>],
) -> Result<(), Error> {
    let mut chain = vec![CertificateDer::from(&end_entity[..])];
    chain.extend(
        intermediates
            .iter()
            .map(|one| CertificateDer::from(&one[..])),
    );
    match revocation.refusal(&identity.actor(), &certificate.key_hash(), &chain) {
        Some(refusal) => Err(refusal.into()),
        None => Ok(()),
    }
}

/// Wraps an error for rustls, which returns it to the caller of the handshake. The other side receives the alert
/// `certificate_unknown`.
fn refuse(reason: impl std::error::Error + Send + Sync + 'static) -> Error {
    Error::InvalidCertificate(CertificateError::Other(OtherError(Arc::new(reason))))
}
