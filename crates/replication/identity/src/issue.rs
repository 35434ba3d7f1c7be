//! Cluster CA; issues node and client certificates.
//!
//! A certificate carries an identity ([`crate::uri_name`]) and an extended key usage: nodes are TLS servers and
//! clients, clients are only TLS clients. [`Authority::sign`] and [`Authority::renew`] sign the key of a node or client
//! of a running cluster, which sends only a request ([`OwnKey::request`]). [`Authority::issue_node`] and
//! [`Authority::issue_client`] also create the key, ECDSA on P-256, for tests. Only [`write_private`] touches
//! a disk.

mod page;
mod parameters;
mod private_file;
mod request;
mod successor;

use std::fmt;
use std::slice;
use std::time::Duration;

use hosts::limits::REPLACED_AUTHORITIES_KEPT;
use hosts::{Role, Timestamp};
use rcgen::{
    BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair, KeyUsagePurpose,
    PKCS_ECDSA_P256_SHA256, PublicKeyData, SubjectPublicKeyInfo,
};
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject;
use thiserror::Error;

pub use page::{PAGE_VALID, cross_certificates, excludes_mbed_tls, new_web_root};
pub use private_file::{WriteError, unfinished_private, write_private};
pub use request::{OwnKey, RequestedKey};

use crate::pem_files::to_pem;
use crate::renewal::ISSUED_VALID;
use crate::tls::leads_to;
use crate::uri_name::{Caller, ClusterId, InvalidIdentity, Principal};
use crate::x509::{Certificate, InvalidCertificate, RENEWABLE};
use parameters::{COMMON_NAME_CHARS_MAX, date, params, with_subject};

/// The CA of a cluster, with its private key.
pub struct Authority {
    cluster: ClusterId,
    ca_pem: String,
    certificate: CertificateDer<'static>,
    issuer: Issuer<'static, KeyPair>,
    /// The keys of this CA and of those before it, each signed by the one that it has replaced; the newest first.
    links: Vec<CertificateDer<'static>>,
}

/// A certificate and its private key, both PEM.
#[derive(Clone)]
pub struct Issued {
    /// The certificate.
    pub cert_pem: String,
    /// Its key, PKCS#8. Keep it secret: [`write_private`] creates a file that only its owner can read.
    pub key_pem: String,
}

/// The node or client that a certificate is for.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Subject {
    pub identity: Caller,
    /// The IP addresses and DNS names by which clients call a node, without ports; empty for a client.
    pub addresses: Vec<String>,
}

impl Authority {
    /// Creates a CA for `cluster`, valid for ten years from `now`.
    ///
    /// # Errors
    /// The key cannot be generated, or the end of the validity is after the year 9999.
    pub fn new(cluster: ClusterId, now: Timestamp) -> Result<Self, PkiError> {
        let subject = format!("router-hosts {cluster}");
        let mut params = params(&subject, now, AUTHORITY_VALID)?;
        // Go would count the links to its successors against a path length.
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        let failed = |cause| PkiError::Issue {
            subject: subject.clone(),
            cause,
        };
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).map_err(&failed)?;
        let certificate = params.self_signed(&key).map_err(&failed)?;
        Ok(Self {
            cluster,
            ca_pem: certificate.pem(),
            certificate: certificate.der().clone(),
            issuer: Issuer::new(params, key),
            links: Vec::new(),
        })
    }

    /// Loads the CA of `cluster` from its certificate and key, as [`Authority::ca_pem`] and [`Authority::key_pem`]
    /// return them. The last certificate in `ca_pem` counts, so both may be in one text, the key first.
    ///
    /// # Errors
    /// One of them cannot be parsed, or the key is not the key of the certificate.
    pub fn from_pem(cluster: ClusterId, ca_pem: &str, key_pem: &str) -> Result<Self, PkiError> {
        let certificate = CertificateDer::pem_slice_iter(ca_pem.as_bytes()).last();
        let certificate = certificate
            .and_then(Result::ok)
            .ok_or(PkiError::Unreadable {
                what: "certificate",
                cause: rcgen::Error::CouldNotParseCertificate,
            })?;
        Self::from_der(cluster, &certificate, key_pem)
    }

    /// Loads the CA of `cluster` from its certificate, DER, and its key, PEM.
    ///
    /// # Errors
    /// As [`Authority::from_pem`].
    pub fn from_der(
        cluster: ClusterId,
        certificate: &CertificateDer<'_>,
        key_pem: &str,
    ) -> Result<Self, PkiError> {
        let unreadable = |what| move |cause| PkiError::Unreadable { what, cause };
        let key = KeyPair::from_pem(key_pem).map_err(unreadable("key"))?;
        let parsed = Certificate::parse(certificate);
        if !parsed.is_ok_and(|ca| ca.public_key == key.subject_public_key_info()) {
            return Err(PkiError::KeyMismatch);
        }
        let issuer =
            Issuer::from_ca_cert_der(certificate, key).map_err(unreadable("certificate"))?;
        let links: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(key_pem.as_bytes()).collect();
        let mut links =
            links.map_err(|_| unreadable("links")(rcgen::Error::CouldNotParseCertificate))?;
        links.retain(|link| link[..] != certificate[..]);
        links.truncate(REPLACED_AUTHORITIES_KEPT);
        Ok(Self {
            links,
            cluster,
            ca_pem: to_pem([certificate]),
            certificate: certificate.clone().into_owned(),
            issuer,
        })
    }

    /// The cluster that this CA signs for.
    pub fn cluster(&self) -> ClusterId {
        self.cluster
    }

    /// The CA certificate, DER.
    pub fn certificate(&self) -> &CertificateDer<'static> {
        &self.certificate
    }

    /// When it was created. Its validity may begin earlier, with that of the first authority of its cluster.
    ///
    /// # Errors
    /// Its certificate cannot be parsed.
    pub fn created(&self) -> Result<Timestamp, PkiError> {
        let end = self.parsed()?.not_after.as_millis();
        let valid = AUTHORITY_VALID.as_secs().saturating_mul(1000);
        Ok(Timestamp::from_millis(end.saturating_sub(valid)))
    }

    /// The CA certificate, the `ca` file of every node and client.
    pub fn ca_pem(&self) -> &str {
        &self.ca_pem
    }

    /// The CA's private key, PKCS#8, followed by its links. It can create any identity of the cluster: store it with
    /// [`write_private`].
    pub fn key_pem(&self) -> String {
        self.with_links(self.issuer.key().serialize_pem())
    }

    /// Only the key, in DER, from which the secrets of DNS keys are derived.
    pub fn key_der(&self) -> &[u8] {
        self.issuer.key().serialized_der()
    }

    /// Signs `public_key`, a `SubjectPublicKeyInfo` in DER, for `subject`, and returns the certificate with the
    /// links, PEM. From then on, its private key is the proof of this identity.
    ///
    /// The certificate begins with the CA, so that it is valid on machines whose clocks are not set. It ends 400 days
    /// after `now`.
    ///
    /// # Errors
    /// The key has an unknown type, an address is neither an IP address nor a DNS name, or the end of the validity is
    /// after the year 9999.
    pub fn sign(
        &self,
        subject: &Subject,
        public_key: &[u8],
        now: Timestamp,
    ) -> Result<String, PkiError> {
        let name = subject.identity.principal.to_string();
        let mut params = self.params_from_start(&name, now, ISSUED_VALID)?;
        params
            .distinguished_name
            .push(DnType::OrganizationalUnitName, RENEWABLE);
        let params = with_subject(params, subject)?;
        let failed = |cause| PkiError::Issue {
            subject: subject.identity.to_string(),
            cause,
        };
        let key = SubjectPublicKeyInfo::from_der(public_key).map_err(&failed)?;
        let signed = params.signed_by(&key, &self.issuer).map_err(&failed)?;
        Ok(self.with_links(signed.pem()))
    }

    /// Signs `certificate` again, for the same node or client and key. `addresses` are those of a node now, which may
    /// have moved. The caller has proved that it has the private key. The validity is that of [`Authority::sign`].
    ///
    /// # Errors
    /// [`PkiError::NotIssued`] if this CA has not signed it, else as [`Authority::sign`].
    pub fn renew(
        &self,
        certificate: &CertificateDer<'_>,
        addresses: &[String],
        now: Timestamp,
    ) -> Result<String, PkiError> {
        Certificate::parse(certificate).map_err(PkiError::Certificate)?;
        match self.has_issued(certificate) {
            true => self.adopt(certificate, addresses, now),
            false => Err(PkiError::NotIssued),
        }
    }

    /// As [`Authority::renew`], whichever CA has signed `certificate`. The caller knows that its key counts.
    ///
    /// # Errors
    /// As [`Authority::sign`].
    pub fn adopt(
        &self,
        certificate: &CertificateDer<'_>,
        addresses: &[String],
        now: Timestamp,
    ) -> Result<String, PkiError> {
        let old = Certificate::parse(certificate).map_err(PkiError::Certificate)?;
        let subject = Subject {
            identity: Caller::of(&old).map_err(|_| PkiError::NotIssued)?,
            addresses: addresses.to_vec(),
        };
        self.sign(&subject, &old.public_key, now)
    }

    /// Whether it has signed this certificate of a node or client.
    pub fn has_issued(&self, certificate: &CertificateDer<'_>) -> bool {
        leads_to(
            slice::from_ref(certificate),
            slice::from_ref(&self.certificate),
        )
    }

    /// The parameters of a certificate that begins with this CA. It is `valid` from `now`, or from that start if a clock
    /// that was ahead has created the CA.
    fn params_from_start(
        &self,
        name: &str,
        now: Timestamp,
        valid: Duration,
    ) -> Result<CertificateParams, PkiError> {
        let begins = self.parsed()?.not_before;
        let mut params = params(name, now.max(begins), valid)?;
        params.not_before = date(begins.as_millis())?;
        Ok(params)
    }

    fn parsed(&self) -> Result<Certificate, PkiError> {
        Certificate::parse(&self.certificate).map_err(PkiError::Certificate)
    }

    /// Issues a certificate for node `id`. `name` is the common name. `addresses` are the IP addresses and DNS names by
    /// which clients call the node, without ports: clients compare them, nodes compare only the identity.
    ///
    /// It is valid from one hour before `now`, because clocks differ, until `valid` after `now`.
    ///
    /// # Errors
    /// An address is neither an IP address nor a DNS name, or the end of the validity is after the year 9999.
    pub fn issue_node(
        &self,
        id: u64,
        name: &str,
        addresses: &[String],
        now: Timestamp,
        valid: Duration,
    ) -> Result<Issued, PkiError> {
        let identity = Caller {
            cluster: self.cluster,
            principal: Principal::Node(id),
        };
        let subject = Subject {
            identity,
            addresses: addresses.to_vec(),
        };
        self.issue(&subject, name, now, valid)
    }

    /// Issues a certificate for a client. `name` has 1–128 letters, digits or any of `-._~!$&'()*+,;=@`. The validity
    /// is that of [`Authority::issue_node`].
    ///
    /// # Errors
    /// The role is [`Role::Node`], the name has other characters, or the end of the validity is after the year 9999.
    pub fn issue_client(
        &self,
        role: Role,
        name: &str,
        now: Timestamp,
        valid: Duration,
    ) -> Result<Issued, PkiError> {
        let identity =
            Caller::client(self.cluster, role, name).map_err(|cause| PkiError::Identity {
                role,
                name: name.chars().take(COMMON_NAME_CHARS_MAX).collect(),
                cause,
            })?;
        let subject = Subject {
            identity,
            addresses: Vec::new(),
        };
        self.issue(&subject, name, now, valid)
    }

    fn issue(
        &self,
        subject: &Subject,
        name: &str,
        now: Timestamp,
        valid: Duration,
    ) -> Result<Issued, PkiError> {
        let failed = |cause| PkiError::Issue {
            subject: subject.identity.to_string(),
            cause,
        };
        let params = with_subject(params(name, now, valid)?, subject)?;
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).map_err(&failed)?;
        let certificate = params.signed_by(&key, &self.issuer).map_err(&failed)?;
        Ok(Issued {
            cert_pem: self.with_links(certificate.pem()),
            key_pem: key.serialize_pem(),
        })
    }
}

impl fmt::Debug for Authority {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("Authority")
            .field("cluster", &self.cluster)
            .finish_non_exhaustive()
    }
}

impl fmt::Debug for Issued {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("Issued")
            .field("cert_pem", &self.cert_pem)
            .finish_non_exhaustive()
    }
}

/// A certificate or CA cannot be created.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum PkiError {
    /// An address is neither an IP address nor a DNS name.
    #[error(
        "`{address}` is neither an IP address nor a DNS name: write the address without a port"
    )]
    Address { address: String },
    /// The role and name of a client do not form an identity.
    #[error("cannot issue a certificate to the {role} `{name}`")]
    Identity {
        role: Role,
        name: String,
        #[source]
        cause: InvalidIdentity,
    },
    /// The certificate to renew, or that of the CA, is not X.509.
    #[error("cannot read the certificate")]
    Certificate(#[source] InvalidCertificate),
    /// Another CA has signed the certificate to renew.
    #[error("another certificate authority has issued this certificate: renew it there")]
    NotIssued,
    /// A date that an X.509 certificate cannot represent.
    #[error("{at} is too late for a certificate: the last possible year is 9999")]
    Date { at: Timestamp },
    /// The CA's certificate or key cannot be read.
    #[error("cannot read the CA's {what}")]
    Unreadable {
        /// `certificate`, `key` or `links`.
        what: &'static str,
        #[source]
        cause: rcgen::Error,
    },
    /// The key does not match the CA's certificate.
    #[error(
        "this is not the key of the CA's certificate: use the two files that were created together"
    )]
    KeyMismatch,
    /// A private key cannot be created.
    #[error("cannot create a private key")]
    Key(#[source] rcgen::Error),
    /// A request for a certificate is malformed, or not signed with its own key.
    #[error("the request for a certificate is not valid")]
    Request(#[source] rcgen::Error),
    /// The key or the signature cannot be created.
    #[error("cannot create the certificate of {subject}")]
    Issue {
        subject: String,
        #[source]
        cause: rcgen::Error,
    },
}

/// Validity of a CA: ten years, longer than a router is in use.
const AUTHORITY_VALID: Duration = Duration::from_secs(3653 * 24 * 60 * 60);

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Timestamp = Timestamp::from_millis(1_795_197_600_000);
    const DAY: Duration = Duration::from_secs(24 * 60 * 60);

    fn authority() -> Authority {
        Authority::new(ClusterId::from_u128(7), NOW).unwrap()
    }

    fn read(pem: &str) -> Certificate {
        Certificate::parse(&CertificateDer::from_pem_slice(pem.as_bytes()).unwrap()).unwrap()
    }

    #[test]
    fn a_certificate_carries_identity_and_dates() {
        let issued = authority()
            .issue_node(3, "attic", &["attic.lan".into(), "::1".into()], NOW, DAY)
            .unwrap();
        let certificate = read(&issued.cert_pem);
        assert_eq!(
            certificate.uris,
            ["router-hosts://00000000000000000000000007/node/3"]
        );
        assert_eq!(
            certificate.not_before.to_string(),
            "2026-11-20T17:00:00.000Z"
        );
        assert_eq!(
            certificate.not_after.to_string(),
            "2026-11-21T18:00:00.000Z"
        );
    }

    #[test]
    fn a_renewed_certificate_has_the_same_identity_and_key_and_another_end() {
        let authority = authority();
        let addresses = ["attic.lan".to_owned(), "192.168.1.11".to_owned()];
        let issued = authority.issue_node(3, "attic", &addresses, NOW, DAY);
        let old = CertificateDer::from_pem_slice(issued.unwrap().cert_pem.as_bytes()).unwrap();
        let later = Timestamp::from_millis(NOW.as_millis() + 30 * 86_400_000);
        let moved = ["192.168.2.11".to_owned()];
        let renewed = read(&authority.renew(&old, &moved, later).unwrap());
        let old = Certificate::parse(&old).unwrap();
        assert_eq!(
            (&renewed.uris, &renewed.public_key),
            (&old.uris, &old.public_key)
        );
        assert_eq!(renewed.addresses, moved);
        assert!(renewed.is_renewable && !old.is_renewable);
        assert_eq!(renewed.not_before, read(authority.ca_pem()).not_before);
        assert_eq!(renewed.not_after.to_string(), "2028-01-24T18:00:00.000Z");
    }

    #[test]
    fn a_certificate_of_another_ca_is_not_renewed() {
        // Both have the same name.
        let (one, other) = (authority(), authority());
        let issued = one.issue_client(Role::Admin, "a", NOW, DAY).unwrap();
        let issued = CertificateDer::from_pem_slice(issued.cert_pem.as_bytes()).unwrap();
        one.renew(&issued, &[], NOW).unwrap();
        assert!(matches!(
            other.renew(&issued, &[], NOW),
            Err(PkiError::NotIssued)
        ));
        assert!(matches!(
            other.renew(&other.certificate, &[], NOW),
            Err(PkiError::NotIssued)
        ));
    }

    #[test]
    fn a_signed_key_of_a_client_has_no_addresses() {
        let authority = authority();
        let key = KeyPair::generate().unwrap();
        let subject = Subject {
            identity: Caller::client(authority.cluster(), Role::Editor, "alice").unwrap(),
            addresses: Vec::new(),
        };
        let public_key = key.subject_public_key_info();
        let signed = read(&authority.sign(&subject, &public_key, NOW).unwrap());
        assert_eq!(signed.uris, [subject.identity.to_string()]);
        assert_eq!((signed.addresses.len(), signed.public_key), (0, public_key));
        assert!(authority.sign(&subject, b"no key", NOW).is_err());
    }

    #[test]
    fn a_certificate_counts_from_the_start_of_a_ca_that_begins_in_the_future() {
        let ca = Authority::new(ClusterId::from_u128(7), NOW.plus(1000 * DAY)).unwrap();
        let subject = Subject {
            identity: Caller {
                cluster: ca.cluster(),
                principal: Principal::Client("admin:alice".parse().unwrap()),
            },
            addresses: Vec::new(),
        };
        let key = OwnKey::generate().unwrap().public_key();
        let signed = read(&ca.sign(&subject, &key, NOW).unwrap());
        assert_eq!(signed.not_after, signed.not_before.plus(ISSUED_VALID));
        let next = read(ca.successor(NOW).unwrap().ca_pem());
        assert_eq!(next.not_after, signed.not_before.plus(AUTHORITY_VALID));
    }

    #[test]
    fn a_ca_is_valid_for_ten_years() {
        assert_eq!(
            read(authority().ca_pem()).not_after.to_string(),
            "2036-11-20T18:00:00.000Z"
        );
    }

    #[test]
    fn a_ca_loaded_from_pem_equals_the_original() {
        let first = authority();
        let again = Authority::from_pem(first.cluster(), first.ca_pem(), &first.key_pem()).unwrap();
        assert_eq!(again.ca_pem(), first.ca_pem());
        assert_eq!(again.key_pem(), first.key_pem());
    }

    #[test]
    fn a_ca_with_the_wrong_key_is_refused() {
        let (one, other) = (authority(), authority());
        assert!(matches!(
            Authority::from_pem(one.cluster(), one.ca_pem(), &other.key_pem()),
            Err(PkiError::KeyMismatch)
        ));
        assert!(matches!(
            Authority::from_pem(one.cluster(), "", &one.key_pem()),
            Err(PkiError::Unreadable {
                what: "certificate",
                ..
            })
        ));
        assert!(matches!(
            Authority::from_pem(one.cluster(), one.ca_pem(), "no key"),
            Err(PkiError::Unreadable { what: "key", .. })
        ));
    }

    #[test]
    fn invalid_addresses_names_and_dates_are_refused() {
        let authority = authority();
        for address in ["attic.lan:50051", "", "a b", "ä.lan", "[::1]"] {
            let refused = authority.issue_node(1, "n", &[address.into()], NOW, DAY);
            assert!(
                matches!(refused, Err(PkiError::Address { .. })),
                "{address}"
            );
        }
        for (role, name) in [(Role::Node, "1"), (Role::Admin, "a b"), (Role::Viewer, "")] {
            let refused = authority.issue_client(role, name, NOW, DAY);
            assert!(
                matches!(refused, Err(PkiError::Identity { .. })),
                "{role} {name}"
            );
        }
        let refused = authority.issue_client(Role::Admin, "a", NOW, Duration::MAX);
        assert!(matches!(refused, Err(PkiError::Date { .. })));
    }

    #[test]
    fn debug_output_contains_no_private_key() {
        let authority = authority();
        let issued = authority.issue_client(Role::Admin, "a", NOW, DAY).unwrap();
        assert!(!format!("{authority:?} {issued:?}").contains("PRIVATE"));
    }
}
