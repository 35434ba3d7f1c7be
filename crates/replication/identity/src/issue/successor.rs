//! A CA that replaces another one, and the links between them (ADR 25).
//!
//! A link is the key of the new CA, signed by the old one. A certificate is followed by the links of its CA, so a machine
//! that knows only an earlier CA accepts it.

use hosts::limits::REPLACED_AUTHORITIES_KEPT;
use hosts::{Timestamp, sha256};
use rcgen::{
    BasicConstraints, IsCa, Issuer, KeyPair, KeyUsagePurpose, PKCS_ECDSA_P256_SHA256, SerialNumber,
};
use rustls_pki_types::CertificateDer;

use super::{AUTHORITY_VALID, Authority, PkiError};
use crate::pem_files::to_pem;

impl Authority {
    /// Creates the CA that replaces this one. It begins with this one, so that it is valid on machines whose clocks are
    /// not set, and ends ten years after `now`.
    ///
    /// # Errors
    /// As [`Authority::new`].
    pub fn successor(&self, now: Timestamp) -> Result<Self, PkiError> {
        // A first CA of version 0.7 permits no CA below it. OpenSSL does not count one with the same name (RFC 5280, 4.2.1.9).
        let subject = format!("router-hosts {}", self.cluster);
        let mut params = self.params_from_start(&subject, now, AUTHORITY_VALID)?;
        // Go and rustls count all CAs below a link.
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        let failed = |cause| PkiError::Issue {
            subject: subject.clone(),
            cause,
        };
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).map_err(&failed)?;
        let certificate = params.self_signed(&key).map_err(&failed)?;

        let mut link = params.clone();
        link.use_authority_key_identifier_extension = true;
        // It would have the number of the certificate, and both name the same issuer.
        let serial: Vec<u8> = sha256(certificate.der()).into_iter().take(16).collect();
        link.serial_number = Some(SerialNumber::from_slice(&serial));
        let link = link.signed_by(&key, &self.issuer).map_err(&failed)?;
        let links = [link.der()].into_iter().chain(&self.links);
        Ok(Self {
            cluster: self.cluster,
            ca_pem: certificate.pem(),
            certificate: certificate.der().clone(),
            issuer: Issuer::new(params, key),
            links: links.take(REPLACED_AUTHORITIES_KEPT).cloned().collect(),
        })
    }

    /// The links to earlier CAs, its own first; none if it has replaced no CA.
    pub fn links(&self) -> &[CertificateDer<'static>] {
        &self.links
    }

    pub(super) fn with_links(&self, pem: String) -> String {
        pem + &to_pem(&self.links)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use hosts::Role;
    use rustls_pki_types::pem::PemObject as _;

    use super::*;
    use crate::tls::leads_to;
    use crate::uri_name::ClusterId;
    use crate::x509::Certificate;

    const CLUSTER: ClusterId = ClusterId::from_u128(7);

    fn year(n: u64) -> Timestamp {
        Timestamp::from_millis(1_795_197_600_000 + n * 365 * 86_400_000)
    }

    /// Five CAs, each a year after the one that it replaces.
    fn generations() -> Vec<Authority> {
        let mut all = vec![Authority::new(CLUSTER, year(0)).unwrap()];
        for n in 1..5 {
            all.push(all.last().unwrap().successor(year(n)).unwrap());
        }
        all
    }

    fn chain(authority: &Authority) -> Vec<CertificateDer<'static>> {
        let issued = authority.issue_client(Role::Admin, "a", year(5), Duration::from_secs(9));
        let pem = issued.unwrap().cert_pem;
        CertificateDer::pem_slice_iter(pem.as_bytes())
            .map(Result::unwrap)
            .collect()
    }

    #[test]
    fn a_certificate_leads_to_its_ca_and_three_earlier_ones_and_to_no_later_one() {
        let all = generations();
        for (signer, authority) in all.iter().enumerate() {
            let chain = chain(authority);
            for (known, root) in all.iter().enumerate() {
                let found = leads_to(&chain, &[root.certificate().clone()]);
                let expected = (known..=known + 3).contains(&signer);
                assert_eq!(found, expected, "signed by {signer}, known is {known}");
            }
        }
    }

    #[test]
    fn no_ca_and_no_link_has_a_path_length_that_go_would_enforce() {
        for authority in generations() {
            for der in authority.links().iter().chain([authority.certificate()]) {
                let (_, parsed) = x509_parser::parse_x509_certificate(der).unwrap();
                let limits = parsed.basic_constraints().unwrap().unwrap().value;
                assert_eq!(limits.path_len_constraint, None);
            }
        }
    }

    #[test]
    fn the_public_links_do_not_help_a_certificate_of_the_old_key() {
        let all = generations();
        let mut forged = chain(&all[1]);
        forged.extend(all[2].links().iter().cloned());
        assert!(!leads_to(&forged, &[all[2].certificate().clone()]));
    }

    #[test]
    fn a_ca_and_its_link_begin_with_the_first_ca_and_end_with_the_new_one() {
        let all = generations();
        let first = Certificate::parse(all[0].certificate()).unwrap();
        for der in [all[4].certificate(), &all[4].links()[0]] {
            let parsed = Certificate::parse(der).unwrap();
            assert_eq!(parsed.not_before, first.not_before);
            assert!(parsed.not_after >= year(14));
        }
    }

    #[test]
    fn the_links_are_stored_with_the_key() {
        let last = generations().pop().unwrap();
        let file = last.key_pem() + last.ca_pem();
        for read in [
            Authority::from_pem(CLUSTER, &file, &file).unwrap(),
            Authority::from_der(CLUSTER, last.certificate(), &last.key_pem()).unwrap(),
        ] {
            assert_eq!(read.certificate(), last.certificate());
            assert_eq!((read.links(), read.links().len()), (last.links(), 3));
        }
    }
}
