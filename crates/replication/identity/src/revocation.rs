//! Revoked certificates: a CA has signed them, they have not ended, and they do not count any more.

use std::fmt;
use std::future::{Future, pending};
use std::pin::Pin;

use hosts::{Actor, Sha256};
use rustls::CertificateError;
use rustls_pki_types::CertificateDer;

/// Tells which certificates are revoked.
pub trait Revocation: fmt::Debug + Send + Sync + 'static {
    /// Whether the certificates of `identity` with this public key are revoked. `None` stands for any key: true if none
    /// counts. After the only authority was replaced, a key must also be pinned: its issuer is not known here.
    fn is_revoked(&self, identity: &Actor, key: Option<&Sha256>) -> bool;

    /// Why a certificate that a trusted CA has signed does not count; `None` if it does. It is the first of `chain`, and
    /// has this identity and public key.
    fn refusal(
        &self,
        identity: &Actor,
        key: &Sha256,
        _chain: &[CertificateDer<'_>],
    ) -> Option<CertificateError> {
        self.is_revoked(identity, Some(key))
            .then_some(CertificateError::Revoked)
    }

    /// Completes when there is a [`refusal`](Self::refusal).
    fn revoked(&self, identity: Actor, key: Sha256, chain: Vec<CertificateDer<'static>>)
    -> Revoked;

    /// The CAs whose certificates need no pinned key, last the one that signs; none until a CA was replaced.
    fn open_authorities(&self) -> Vec<CertificateDer<'static>> {
        Vec::new()
    }
}

/// Completes when a certificate is revoked.
pub type Revoked = Pin<Box<dyn Future<Output = ()> + Send>>;

/// Revokes nothing, for programs that do not know the cluster's state.
#[derive(Clone, Copy, Debug, Default)]
pub struct NoRevocation;

impl Revocation for NoRevocation {
    fn is_revoked(&self, _: &Actor, _: Option<&Sha256>) -> bool {
        false
    }

    fn revoked(&self, _: Actor, _: Sha256, _: Vec<CertificateDer<'static>>) -> Revoked {
        Box::pin(pending())
    }
}
