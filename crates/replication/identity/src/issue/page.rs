//! Certificates for the page: that of a node, and the root that browsers trust (ADR 39).

use std::time::Duration;

use hosts::trust::{AuthorityCertificate, WebRoot};
use hosts::{Sha256, Timestamp, hex};
use rcgen::{
    BasicConstraints, CertificateParams, CidrSubnet, CustomExtension, DistinguishedName, DnType,
    DnValue, ExtendedKeyUsagePurpose, GeneralSubtree, IsCa, Issuer, KeyIdMethod, KeyPair,
    KeyUsagePurpose, NameConstraints, PKCS_ECDSA_P256_SHA256, SubjectPublicKeyInfo,
};
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject as _;
use x509_parser::der_parser::asn1_rs::Tag;
use x509_parser::extensions::ParsedExtension;
use x509_parser::prelude::{FromDer, X509Certificate};

use super::parameters::{alternative_name, date, params};
use super::{Authority, Issued, PkiError};
use crate::x509::Certificate;

/// Validity of the certificate of a page: with the hour before its start, less than the 398 days that browsers accept.
pub const PAGE_VALID: Duration = Duration::from_secs((397 * 24 - 1) * 60 * 60);

impl Authority {
    /// Creates a key and a certificate for the page at these IP addresses and DNS names. It has no identity, so no
    /// node or client accepts it as a member.
    ///
    /// # Errors
    /// A name is neither an IP address nor a DNS name, or the end of the validity is after the year 9999.
    pub fn issue_page(&self, names: &[String], now: Timestamp) -> Result<Issued, PkiError> {
        let mut params = params("router-hosts page", now, PAGE_VALID)?;
        let names = names.iter().map(|name| alternative_name(name));
        params.subject_alt_names = names.collect::<Result<_, _>>()?;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        params.use_authority_key_identifier_extension = true;
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).map_err(PkiError::Key)?;
        let certificate = params.signed_by(&key, &self.issuer).map_err(failed)?;
        Ok(Issued {
            cert_pem: self.with_links(certificate.pem()),
            key_pem: key.serialize_pem(),
        })
    }
}

/// Creates a root, and signs the keys of `authorities` with it, only for servers with private names and addresses. The
/// key of the root is discarded. The root lasts as long as the authorities.
///
/// # Errors
/// A certificate cannot be read, or has a key of an unknown type.
pub fn new_web_root(authorities: &[CertificateDer<'_>]) -> Result<WebRoot, PkiError> {
    let parsed = authorities.iter().map(Certificate::parse);
    let parsed: Result<Vec<_>, _> = parsed.collect();
    let parsed = parsed.map_err(PkiError::Certificate)?;
    let start = parsed.iter().map(|ca| ca.not_before).min();
    let end = parsed.iter().map(|ca| ca.not_after).max();

    let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).map_err(PkiError::Key)?;
    // Browsers tell roots apart by their names.
    let mut id = hex(Sha256::of(key.public_key_raw()).as_bytes());
    id.truncate(8);
    let mut root = authority(1, start.unwrap_or_default(), end.unwrap_or_default())?;
    root.name_constraints = Some(private_names());
    root.distinguished_name
        .push(DnType::OrganizationName, "router-hosts");
    let name = format!("router-hosts root for browsers {id}");
    root.distinguished_name.push(DnType::CommonName, name);
    let certificate = root.self_signed(&key).map_err(failed)?;
    let root = Issuer::new(root, key);
    let constraints = uncritical_constraints(certificate.der()).map_err(failed)?;

    let cross = authorities.iter().zip(&parsed).map(|(der, ca)| {
        let mut cross = authority(0, ca.not_before, ca.not_after)?;
        cross.custom_extensions.push(constraints.clone());
        copy_names(der, &mut cross).map_err(failed)?;
        cross.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
        cross.use_authority_key_identifier_extension = true;
        let key = SubjectPublicKeyInfo::from_der(&ca.public_key).map_err(failed)?;
        stored(&cross.signed_by(&key, &root).map_err(failed)?)
    });
    Ok(WebRoot {
        root: stored(&certificate)?,
        cross: cross.collect::<Result<_, _>>()?,
    })
}

/// The cross-certificates that lead from `leaf` to `root`. None if it has a name for which the root does not count:
/// browsers would reject it, also for its other names.
pub fn cross_certificates(root: &WebRoot, leaf: &Certificate) -> Vec<CertificateDer<'static>> {
    let is_private = leaf.addresses.iter().all(|name| WebRoot::permits(name));
    let all = root.cross.iter().filter(|_| is_private);
    all.map(|cross| CertificateDer::from(cross.as_der().to_vec()))
        .filter(|cross| Certificate::parse(cross).is_ok_and(|cross| cross.subject == leaf.issuer))
        .collect()
}

/// Whether the cross-certificates of this root have critical name constraints, so that Mbed TLS cannot connect. Those
/// roots are from version 0.4.0 or earlier, and name no organization.
pub fn excludes_mbed_tls(root_pem: &str) -> bool {
    CertificateDer::from_pem_slice(root_pem.as_bytes()).is_ok_and(|der| {
        let root = X509Certificate::from_der(&der);
        root.is_ok_and(|(_, root)| root.subject().iter_organization().next().is_none())
    })
}

fn private_names() -> NameConstraints {
    let domains = WebRoot::DOMAINS.map(|domain| GeneralSubtree::DnsName(domain.to_owned()));
    let networks = WebRoot::NETWORKS
        .map(|(first, bits)| GeneralSubtree::IpAddress(CidrSubnet::from_addr_prefix(first, bits)));
    NameConstraints {
        permitted_subtrees: domains.into_iter().chain(networks).collect(),
        excluded_subtrees: Vec::new(),
    }
}

/// The name constraints of `root`, not marked as critical. Mbed TLS does not know the extension, and ends a handshake
/// in which any certificate has it as critical. Verifiers that know it enforce it either way. The root keeps the mark,
/// so that Mbed TLS cannot trust it for all names.
fn uncritical_constraints(root: &CertificateDer<'_>) -> Result<CustomExtension, rcgen::Error> {
    let unreadable = || rcgen::Error::CouldNotParseCertificate;
    let (_, root) = X509Certificate::from_der(root).map_err(|_| unreadable())?;
    let mut all = root.iter_extensions();
    let found = all.find(|it| matches!(it.parsed_extension(), ParsedExtension::NameConstraints(_)));
    let value = found.ok_or_else(unreadable)?.value.to_vec();
    Ok(CustomExtension::from_oid_content(&[2, 5, 29, 30], value))
}

/// The parameters of a CA with at most `below` further CAs below it.
fn authority(below: u8, start: Timestamp, end: Timestamp) -> Result<CertificateParams, PkiError> {
    let mut params = CertificateParams::default();
    params.distinguished_name = DistinguishedName::new();
    params.not_before = date(start.as_millis())?;
    params.not_after = date(end.as_millis())?;
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(below));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    Ok(params)
}

/// Gives `cross` the subject and the key identifier of `ca`: its certificates name their issuer by these.
fn copy_names(ca: &CertificateDer<'_>, cross: &mut CertificateParams) -> Result<(), rcgen::Error> {
    let unreadable = || rcgen::Error::CouldNotParseCertificate;
    let (_, ca) = X509Certificate::from_der(ca).map_err(|_| unreadable())?;
    for part in ca.subject().iter_attributes() {
        let oid: Vec<_> = part.attr_type().iter().ok_or_else(unreadable)?.collect();
        let text = part.as_str().map_err(|_| unreadable())?;
        let value = match part.attr_value().header.tag() {
            Tag::PrintableString => DnValue::PrintableString(text.try_into()?),
            Tag::Ia5String => DnValue::Ia5String(text.try_into()?),
            _ => DnValue::Utf8String(text.to_owned()),
        };
        cross.distinguished_name.push(DnType::from_oid(&oid), value);
    }
    for extension in ca.iter_extensions() {
        if let ParsedExtension::SubjectKeyIdentifier(id) = extension.parsed_extension() {
            cross.key_identifier_method = KeyIdMethod::PreSpecified(id.0.to_vec());
        }
    }
    Ok(())
}

fn stored(certificate: &rcgen::Certificate) -> Result<AuthorityCertificate, PkiError> {
    let stored = AuthorityCertificate::from_der(certificate.der());
    stored.map_err(|_| failed(rcgen::Error::CouldNotParseCertificate))
}

fn failed(cause: rcgen::Error) -> PkiError {
    let subject = "the web UI".to_owned();
    PkiError::Issue { subject, cause }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use rustls::RootCertStore;
    use rustls::client::WebPkiServerVerifier;
    use rustls::client::danger::ServerCertVerifier;
    use rustls_pki_types::UnixTime;

    use super::*;
    use crate::uri_name::ClusterId;

    const NOW: Timestamp = Timestamp::from_millis(1_795_197_600_000);

    fn page(authority: &Authority, names: &[&str]) -> CertificateDer<'static> {
        let names: Vec<_> = names.iter().map(ToString::to_string).collect();
        let issued = authority.issue_page(&names, NOW).unwrap();
        CertificateDer::from_pem_slice(issued.cert_pem.as_bytes()).unwrap()
    }

    fn is_trusted(root: &[u8], chain: &[CertificateDer<'_>], name: &str) -> bool {
        let mut roots = RootCertStore::empty();
        roots.add(root.into()).unwrap();
        let provider = crate::tls::crypto_provider();
        let verifier = WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider);
        let now = UnixTime::since_unix_epoch(Duration::from_millis(NOW.as_millis()));
        let (verifier, name) = (verifier.build().unwrap(), name.try_into().unwrap());
        let verified = verifier.verify_server_cert(&chain[0], &chain[1..], &name, &[], now);
        verified.is_ok()
    }

    #[test]
    fn the_root_counts_only_for_private_names_and_addresses() {
        let authority = Authority::new(ClusterId::from_u128(7), NOW).unwrap();
        let root = new_web_root(&[authority.certificate().clone()]).unwrap();
        let private = "nas.lan a.home.arpa localhost 172.31.0.1 100.127.0.1 fd00::1 ::1";
        let others = "attic example.com plan lan.com 172.32.0.1 100.128.0.1 fe00::1 ::2";
        for name in private.split(' ').chain(others.split(' ')) {
            let expected = private.split(' ').any(|one| one == name);
            let leaf = page(&authority, &[name]);
            let sent = cross_certificates(&root, &Certificate::parse(&leaf).unwrap());
            assert_eq!(sent.len(), usize::from(expected), "{name}");
            // A thief of the authority's key sends the cross-certificate for any name.
            let chain = [leaf, root.cross[0].as_der().into()];
            assert_eq!(
                is_trusted(root.root.as_der(), &chain, name),
                expected,
                "{name}"
            );
            assert!(is_trusted(authority.certificate(), &chain, name), "{name}");
        }
    }

    #[test]
    fn a_cross_certificate_has_the_constraints_of_the_root_without_the_critical_mark() {
        let ca = Authority::new(ClusterId::from_u128(7), NOW).unwrap();
        let WebRoot { root, cross } = new_web_root(&[ca.certificate().clone()]).unwrap();
        let constraints = |der: &[u8]| {
            let (_, parsed) = X509Certificate::from_der(der).unwrap();
            let found = parsed.name_constraints().unwrap().unwrap();
            (found.critical, format!("{:?}", found.value))
        };
        let (is_critical, names) = constraints(root.as_der());
        assert!(is_critical);
        assert_eq!(constraints(cross[0].as_der()), (false, names));
    }

    #[test]
    fn a_root_of_an_earlier_version_is_recognized() {
        let ca = Authority::new(ClusterId::from_u128(7), NOW).unwrap();
        let new = new_web_root(&[ca.certificate().clone()]).unwrap().root;
        assert!(!excludes_mbed_tls(&crate::pem_files::to_pem([
            &CertificateDer::from(new.as_der())
        ])));
        assert!(excludes_mbed_tls(include_str!("root-0.4.0.pem")));
    }

    #[test]
    fn the_certificate_of_a_page_lasts_397_days_and_has_no_identity() {
        let authority = Authority::new(ClusterId::from_u128(7), NOW).unwrap();
        let leaf = Certificate::parse(&page(&authority, &["nas.lan"])).unwrap();
        let millis = leaf.not_after.as_millis() - leaf.not_before.as_millis();
        assert_eq!(millis, 397 * 24 * 60 * 60 * 1000);
        assert!(leaf.uris.is_empty());
    }
}
