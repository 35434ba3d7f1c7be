//! Validity dates, names, public key, subject and issuer of an X.509 certificate.
//!
//! This module verifies nothing: rustls checks signatures and chains.

use std::net::IpAddr;

use hosts::{Sha256, Timestamp};
use rustls_pki_types::CertificateDer;
use thiserror::Error;
use x509_parser::extensions::{GeneralName, ParsedExtension};
use x509_parser::prelude::{FromDer, X509Certificate};
use x509_parser::time::ASN1Time;

/// The parts of a certificate that nodes and clients use.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Certificate {
    /// Start of the validity, included, in whole seconds.
    pub not_before: Timestamp,
    /// End of the validity, included, in whole seconds.
    pub not_after: Timestamp,
    /// The URIs among the subject alternative names, in order.
    pub uris: Vec<String>,
    /// The DNS names and IP addresses among the subject alternative names, in order.
    pub addresses: Vec<String>,
    /// The `SubjectPublicKeyInfo`, DER.
    pub public_key: Vec<u8>,
    /// Whether the cluster has issued it and renews it. Others were created by hand, and are never replaced.
    pub is_renewable: bool,
    /// Whether it is a CA with a path length of 0, as the first CA of a cluster up to version 0.7.
    pub forbids_intermediates: bool,
    /// The subject, DER.
    pub(crate) subject: Vec<u8>,
    /// The issuer, DER.
    pub(crate) issuer: Vec<u8>,
}

/// The bytes are not an X.509 certificate (RFC 5280).
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum InvalidCertificate {
    /// The ASN.1 structure is invalid.
    #[error("it is not an X.509 certificate: {fault}")]
    Structure { fault: String },
    /// There are more bytes after the certificate.
    #[error("{bytes} bytes follow the certificate")]
    Trailing {
        /// Number of these bytes.
        bytes: usize,
    },
}

impl Certificate {
    /// Parses a certificate, without verifying it.
    ///
    /// # Errors
    /// When the bytes are not exactly one X.509 certificate.
    pub fn parse(der: &CertificateDer<'_>) -> Result<Self, InvalidCertificate> {
        let structure = |fault: String| InvalidCertificate::Structure { fault };
        let (rest, parsed) =
            X509Certificate::from_der(der).map_err(|error| structure(error.to_string()))?;
        if !rest.is_empty() {
            return Err(InvalidCertificate::Trailing { bytes: rest.len() });
        }
        let names = parsed
            .subject_alternative_name()
            .map_err(|error| structure(error.to_string()))?;
        let (mut uris, mut addresses) = (Vec::new(), Vec::new());
        for name in names.iter().flat_map(|all| &all.value.general_names) {
            match name {
                GeneralName::URI(uri) => uris.push((*uri).to_owned()),
                GeneralName::DNSName(name) => addresses.push((*name).to_owned()),
                GeneralName::IPAddress(octets) => addresses.extend(ip(octets)),
                _ => {}
            }
        }
        let mut units = parsed.subject().iter_organizational_unit();
        let forbids_intermediates = parsed.iter_extensions().any(|extension| {
            matches!(
                extension.parsed_extension(),
                ParsedExtension::BasicConstraints(limits) if limits.path_len_constraint == Some(0)
            )
        });
        let validity = parsed.validity();
        Ok(Self {
            not_before: timestamp(validity.not_before),
            not_after: timestamp(validity.not_after),
            uris,
            addresses,
            public_key: parsed.public_key().raw.to_owned(),
            is_renewable: units.any(|unit| unit.as_str().is_ok_and(|unit| unit == RENEWABLE)),
            forbids_intermediates,
            subject: parsed.subject().as_raw().to_owned(),
            issuer: parsed.issuer().as_raw().to_owned(),
        })
    }

    /// The hash of its public key, as the pinned keys of the cluster have it.
    pub fn key_hash(&self) -> Sha256 {
        Sha256::of(&self.public_key)
    }
}

/// The organizational unit in the subject of certificates that the cluster issues.
pub(crate) const RENEWABLE: &str = "renewed by router-hosts";

fn ip(octets: &[u8]) -> Option<String> {
    let v4 = <[u8; 4]>::try_from(octets).map(IpAddr::from);
    let ip = v4.or_else(|_| <[u8; 16]>::try_from(octets).map(IpAddr::from));
    ip.ok().map(|ip| ip.to_string())
}

/// Converts a time; one before 1970 becomes 1970, which is expired in any case.
fn timestamp(time: ASN1Time) -> Timestamp {
    Timestamp::from_millis(
        u64::try_from(time.timestamp())
            .unwrap_or(0)
            .saturating_mul(1000),
    )
}
