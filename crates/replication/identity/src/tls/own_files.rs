//! Validates our certificate, key and CA before the first connection.

use std::path::Path;

use hosts::Timestamp;
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::crypto::CryptoProvider;
use rustls::server::ParsedCertificate;
use rustls::server::danger::ClientCertVerifier;
use rustls::sign::CertifiedKey;
use rustls::{CertificateError, RootCertStore};
use rustls_pki_types::{CertificateDer, PrivateKeyDer};

use super::time::unix_time;
use super::{TlsError, TlsFiles};
use crate::uri_name::{Caller, Principal};
use crate::x509::Certificate;

/// What the checks need of our certificate chain.
pub(super) struct Own {
    pub(super) caller: Caller,
    /// The earliest end of validity in the chain.
    pub(super) not_after: Timestamp,
    /// The issuer of the last certificate in the chain, DER.
    issuer: Vec<u8>,
}

/// Reads the identity of the first certificate, and checks that the whole chain is valid now.
pub(super) fn identity_and_dates(
    files: &TlsFiles,
    chain: &[Certificate],
    now: Timestamp,
) -> Result<Own, TlsError> {
    let own = chain
        .first()
        .expect("a file without certificates is refused when it is read");
    let caller = Caller::of(own).map_err(|cause| TlsError::Identity {
        path: files.cert.clone(),
        cause,
    })?;
    let mut not_after = own.not_after;
    let mut issuer = Vec::new();
    for certificate in chain {
        in_date(&files.cert, certificate, now)?;
        not_after = not_after.min(certificate.not_after);
        issuer.clone_from(&certificate.issuer);
    }
    Ok(Own {
        caller,
        not_after,
        issuer,
    })
}

/// The CAs in the CA file.
pub(super) struct Roots {
    /// The CAs that are valid now; at least one.
    pub(super) valid: RootCertStore,
    /// The error of the first CA that is not valid now, if any.
    pub(super) out_of_date: Option<TlsError>,
    /// Subject (DER) and end of validity of each valid CA.
    ends: Vec<(Vec<u8>, Timestamp)>,
}

impl Roots {
    /// The end of validity of the CA that signed `own`: no node starts after it. If several CAs have this name, the
    /// latest end counts.
    pub(super) fn end_of(&self, own: &Own) -> Timestamp {
        let signers = self.ends.iter().filter(|(name, _)| *name == own.issuer);
        let ends = signers.map(|(_, end)| *end);
        ends.max().unwrap_or(own.not_after)
    }
}

/// Selects the CAs that are valid now. rustls accepts a trust anchor at any date, so the dates are checked here. A CA
/// that is not valid now is left out; it is an error if none remains.
pub(super) fn valid_roots(
    files: &TlsFiles,
    cas: Vec<CertificateDer<'static>>,
    parsed: &[Certificate],
    now: Timestamp,
) -> Result<Roots, TlsError> {
    let mut valid = RootCertStore::empty();
    let (mut out_of_date, mut ends) = (None, Vec::new());
    for (certificate, der) in parsed.iter().zip(cas) {
        match in_date(&files.ca, certificate, now) {
            Ok(()) => {
                valid.add(der).map_err(|cause| TlsError::Ca {
                    path: files.ca.clone(),
                    cause,
                })?;
                ends.push((certificate.subject.clone(), certificate.not_after));
            }
            Err(error) => out_of_date = out_of_date.or(Some(error)),
        }
    }
    match out_of_date {
        Some(error) if valid.is_empty() => Err(error),
        out_of_date => Ok(Roots {
            valid,
            out_of_date,
            ends,
        }),
    }
}

/// Combines the chain with the private key of its first certificate.
pub(super) fn pair(
    files: &TlsFiles,
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
    provider: &CryptoProvider,
) -> Result<CertifiedKey, TlsError> {
    CertifiedKey::from_der(chain, key, provider).map_err(|cause| match cause {
        rustls::Error::InconsistentKeys(_) => TlsError::KeyMismatch {
            key: files.key.clone(),
            cert: files.cert.clone(),
        },
        cause => TlsError::Key {
            path: files.key.clone(),
            cause,
        },
    })
}

/// Checks that peers with the same CA file will accept our certificate: as a TLS client, and for a node also as a TLS
/// server.
pub(super) fn trust(
    files: &TlsFiles,
    caller: &Caller,
    key: &CertifiedKey,
    callers: &dyn ClientCertVerifier,
    roots: &RootCertStore,
    provider: &CryptoProvider,
    now: Timestamp,
) -> Result<(), TlsError> {
    let (own, intermediates) = key
        .cert
        .split_first()
        .expect("a file without certificates is refused when it is read");
    let now = unix_time(now);
    callers
        .verify_client_cert(own, intermediates, now)
        .map_err(|cause| untrusted(files, cause, "clientAuth"))?;
    match caller.principal {
        Principal::Client(_) => Ok(()),
        Principal::Node(_) => ParsedCertificate::try_from(own)
            .and_then(|own| {
                let algorithms = provider.signature_verification_algorithms.all;
                verify_server_cert_signed_by_trust_anchor(
                    &own,
                    roots,
                    intermediates,
                    now,
                    algorithms,
                )
            })
            .map_err(|cause| untrusted(files, cause, "serverAuth")),
    }
}

/// Parses the certificates of the file `path`.
pub(super) fn parse(
    path: &Path,
    certificates: &[CertificateDer<'_>],
) -> Result<Vec<Certificate>, TlsError> {
    let one = |(n, der)| {
        Certificate::parse(der).map_err(|cause| TlsError::Certificate {
            path: path.to_owned(),
            position: n + 1,
            cause,
        })
    };
    certificates.iter().enumerate().map(one).collect()
}

/// Checks the validity dates as rustls does: in whole seconds, both ends included.
fn in_date(path: &Path, certificate: &Certificate, now: Timestamp) -> Result<(), TlsError> {
    let second = |at: Timestamp| at.as_millis() / 1000;
    let Certificate {
        not_before,
        not_after,
        ..
    } = *certificate;
    if second(now) > second(not_after) {
        return Err(TlsError::Expired {
            path: path.to_owned(),
            not_after,
            now,
        });
    }
    if second(now) < second(not_before) {
        return Err(TlsError::NotYetValid {
            path: path.to_owned(),
            not_before,
            now,
        });
    }
    Ok(())
}

fn untrusted(files: &TlsFiles, cause: rustls::Error, usage: &'static str) -> TlsError {
    let (cert, ca) = (files.cert.clone(), files.ca.clone());
    match cause {
        // A bad signature means a CA with the same name and another key, because the CA was created again.
        rustls::Error::InvalidCertificate(
            CertificateError::UnknownIssuer | CertificateError::BadSignature,
        ) => TlsError::Untrusted { cert, ca },
        rustls::Error::InvalidCertificate(
            CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. },
        ) => TlsError::Purpose { cert, usage },
        cause => TlsError::Chain { cert, ca, cause },
    }
}
