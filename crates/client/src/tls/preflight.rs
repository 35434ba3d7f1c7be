//! Checks the client certificate before use, without a call to a node.

use super::OwnCertificate;
use hosts::Timestamp;
use identity::uri_name::{Caller, Principal};
use reports::failure::reasons::{self, FailureReason};
use rustls::server::WebPkiClientVerifier;
use rustls::{CertificateError, RootCertStore};
use rustls_pki_types::{CertificateDer, UnixTime};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use thiserror::Error;

/// Why nodes would reject the client certificate.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum UnusableCertificate {
    /// It has expired.
    #[error(
        "the client certificate {path} was valid until {not_after}; this machine's clock shows {now}"
    )]
    Expired {
        path: PathBuf,
        not_after: Timestamp,
        /// The time by this machine's clock.
        now: Timestamp,
        /// Whether the cluster has issued it.
        is_issued: bool,
    },
    /// It is not valid yet.
    #[error(
        "the client certificate {path} is not valid before {not_before}; this machine's clock shows {now}"
    )]
    NotYetValid {
        path: PathBuf,
        not_before: Timestamp,
        /// The time by this machine's clock.
        now: Timestamp,
    },
    /// It is signed by another CA.
    #[error("the client certificate {path} is not signed by the configured CA")]
    UnknownCa { path: PathBuf },
    /// It is not for TLS clients, or its chain is not valid.
    #[error("the client certificate {path} cannot be used by a client: {cause}")]
    Refused { path: PathBuf, cause: String },
    /// It has no identity.
    #[error("the client certificate {path} has no URI name router-hosts://…")]
    NoIdentity { path: PathBuf },
    /// Its identity is that of a node, or is not valid.
    #[error("the client certificate {path} is for {identity}, which is not a client")]
    NotAClient { path: PathBuf, identity: String },
}

impl UnusableCertificate {
    /// The row in the table of reasons.
    pub fn row(&self) -> FailureReason {
        match self {
            Self::Expired {
                is_issued: true, ..
            } => reasons::TLS_OWN_ENDED,
            Self::Expired { .. } => reasons::TLS_OWN_EXPIRED,
            Self::NotYetValid { .. } => reasons::TLS_OWN_NOT_YET_VALID,
            Self::UnknownCa { .. } => reasons::TLS_OWN_UNKNOWN_CA,
            Self::Refused { .. } => reasons::TLS_OWN_REFUSED,
            Self::NoIdentity { .. } | Self::NotAClient { .. } => reasons::TLS_OWN_ROLE,
        }
    }
}

/// Checks the validity dates, the signatures up to one of `roots`, the key usage and the identity.
pub(super) fn check(
    own: &OwnCertificate,
    chain: &[CertificateDer<'_>],
    roots: &Arc<RootCertStore>,
    now: Timestamp,
) -> Result<(), UnusableCertificate> {
    let path = || own.path.clone();
    if now > own.not_after {
        return Err(UnusableCertificate::Expired {
            path: path(),
            not_after: own.not_after,
            now,
            is_issued: own.is_renewable(),
        });
    }
    if now < own.not_before {
        return Err(UnusableCertificate::NotYetValid {
            path: path(),
            not_before: own.not_before,
            now,
        });
    }
    verify(chain, roots, now).map_err(|cause| match cause {
        // A CA with the same name and another key results in a bad signature.
        rustls::Error::InvalidCertificate(
            CertificateError::UnknownIssuer | CertificateError::BadSignature,
        ) => UnusableCertificate::UnknownCa { path: path() },
        cause => UnusableCertificate::Refused {
            path: path(),
            cause: cause.to_string(),
        },
    })?;
    let Some(identity) = &own.identity else {
        return Err(UnusableCertificate::NoIdentity { path: path() });
    };
    match is_client(identity) {
        true => Ok(()),
        false => Err(UnusableCertificate::NotAClient {
            path: path(),
            identity: identity.clone(),
        }),
    }
}

fn verify(
    chain: &[CertificateDer<'_>],
    roots: &Arc<RootCertStore>,
    now: Timestamp,
) -> Result<(), rustls::Error> {
    let provider = identity::tls::crypto_provider();
    let verifier = WebPkiClientVerifier::builder_with_provider(Arc::clone(roots), provider)
        .build()
        .map_err(|cause| rustls::Error::General(cause.to_string()))?;
    let (own, between) = chain
        .split_first()
        .ok_or(rustls::Error::NoCertificatesPresented)?;
    let now = UnixTime::since_unix_epoch(Duration::from_millis(now.as_millis()));
    verifier.verify_client_cert(own, between, now).map(drop)
}

/// Whether this is the identity of a client, and not of a node.
fn is_client(identity: &str) -> bool {
    let caller = identity.parse::<Caller>();
    caller.is_ok_and(|caller| matches!(caller.principal, Principal::Client(_)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use hosts::Role;
    use identity::issue::{Authority, OwnKey, Subject};
    use identity::uri_name::ClusterId;
    use rustls_pki_types::pem::PemObject as _;
    use std::path::Path;

    #[test]
    fn a_client_that_was_away_for_years_is_told_who_can_invite_it() {
        let cluster = ClusterId::from_u128(7);
        let created = Timestamp::from_millis(1_795_197_600_000);
        let subject = Subject {
            identity: Caller::client(cluster, Role::Admin, "alice").unwrap(),
            addresses: Vec::new(),
        };
        let key = OwnKey::generate().unwrap().public_key();
        let authority = Authority::new(cluster, created).unwrap();
        let pem = authority.sign(&subject, &key, created).unwrap();
        let chain = [CertificateDer::from_pem_slice(pem.as_bytes()).unwrap()];
        let own = OwnCertificate::of(Path::new("cert.pem"), &chain).unwrap();
        let years_later = Timestamp::from_millis(created.as_millis() + 900 * 86_400_000);
        let roots = Arc::new(RootCertStore::empty());
        let refused = check(&own, &chain, &roots, years_later).unwrap_err();
        assert_eq!(refused.row(), reasons::TLS_OWN_ENDED);
    }

    #[test]
    fn only_the_identity_of_a_client_is_accepted() {
        let cluster = "router-hosts://01ARYZ6S41TSV4RRFFQ69G5FAV";
        for client in ["admin/alice", "editor/alice", "viewer/alice"] {
            assert!(is_client(&format!("{cluster}/{client}")), "{client}");
        }
        for other in [
            "/node/1",
            "/root/alice",
            "/admin/",
            "/admin",
            "/admin/a/b",
            "",
        ] {
            assert!(!is_client(&format!("{cluster}{other}")), "{other}");
        }
        assert!(!is_client("https://example.com/admin/alice"));
    }
}
