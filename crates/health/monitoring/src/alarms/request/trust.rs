//! Decides which servers a node trusts with its alarms.
//!
//! A certificate needs a chain to the trust file, or must be in that file itself. The chain check alone rejects the
//! certificates of `openssl req -x509`, because they are marked as authorities. Name and dates are checked in both cases.

use hosts::Timestamp;
use identity::x509::Certificate;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::server::ParsedCertificate;
use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme,
};
use rustls_pki_types::pem::PemObject as _;
use rustls_pki_types::{CertificateDer, ServerName, UnixTime};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use std::{env, io};
use tokio_rustls::TlsConnector;

/// The certificates of the trust file. They are read for each attempt, so they need no memory in between. Blocks.
pub(super) fn read_trusted() -> Vec<CertificateDer<'static>> {
    let named = env::var_os("SSL_CERT_FILE").map(PathBuf::from);
    let paths = named.into_iter().chain(ROOTS.map(PathBuf::from));
    let mut files = paths.filter_map(|path| CertificateDer::pem_file_iter(path).ok());
    let certificates = files.next().into_iter().flatten();
    certificates.map_while(Result::ok).collect()
}

/// A connector that checks dates against `now`: the time of the node, which is never before the time of its cluster (ADR 28).
pub(super) fn connector(trusted: Vec<CertificateDer<'static>>, now: Timestamp) -> TlsConnector {
    let provider = identity::tls::crypto_provider();
    let verifier = Verifier {
        trusted,
        now,
        algorithms: provider.signature_verification_algorithms,
    };
    let config = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .expect("ring has cipher suites for both versions")
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(verifier))
        .with_no_client_auth();
    TlsConnector::from(Arc::new(config))
}

/// The cause of a failed handshake, with the remedy for an unknown certificate.
pub(super) fn explain(cause: &io::Error) -> String {
    use CertificateError::{Other, UnknownIssuer};
    match cause.get_ref().and_then(|it| it.downcast_ref()) {
        // `Other` includes an authority's certificate that a server uses as its own.
        Some(Error::InvalidCertificate(UnknownIssuer | Other(_))) => format!(
            "TLS failed: {cause}: add the certificate of the server, or its CA, to the node's root certificates"
        ),
        _ => format!("TLS failed: {cause}"),
    }
}

/// The bundles of root certificates: of Debian and OpenWrt, and of others.
const ROOTS: [&str; 2] = ["/etc/ssl/certs/ca-certificates.crt", "/etc/ssl/cert.pem"];

#[derive(Debug)]
struct Verifier {
    trusted: Vec<CertificateDer<'static>>,
    now: Timestamp,
    algorithms: WebPkiSupportedAlgorithms,
}

impl Verifier {
    fn check_dates(&self, certificate: &CertificateDer<'_>) -> Result<(), CertificateError> {
        let dates = Certificate::parse(certificate).map_err(|_| CertificateError::BadEncoding)?;
        match self.now {
            now if now < dates.not_before => Err(CertificateError::NotValidYet),
            now if now > dates.not_after => Err(CertificateError::Expired),
            _ => Ok(()),
        }
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        chain: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let parsed = ParsedCertificate::try_from(certificate)?;
        if self.trusted.contains(certificate) {
            self.check_dates(certificate)?;
        } else {
            let mut roots = RootCertStore::empty();
            roots.add_parsable_certificates(self.trusted.iter().map(|it| it.as_ref().into()));
            let now = UnixTime::since_unix_epoch(Duration::from_millis(self.now.as_millis()));
            verify_server_cert_signed_by_trust_anchor(
                &parsed,
                &roots,
                chain,
                now,
                self.algorithms.all,
            )?;
        }
        verify_server_name(&parsed, name)?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, certificate, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rcgen::{BasicConstraints, CertificateParams, IsCa, Issuer, KeyPair, date_time_ymd};
    use rustls::ServerConfig;
    use rustls::sign::{CertifiedKey, SingleCertAndKey};
    use tokio_rustls::TlsAcceptor;

    /// For `push.example`, from 2020 to 2030.
    fn params(is_ca: IsCa) -> CertificateParams {
        let mut params = CertificateParams::new(["push.example".to_owned()]).unwrap();
        (params.not_before, params.not_after) =
            (date_time_ymd(2020, 1, 1), date_time_ymd(2030, 1, 1));
        params.is_ca = is_ca;
        params
    }

    /// The error of a handshake with `name` in this year; empty after a success.
    async fn handshake(
        (shown, key): (&rcgen::Certificate, &KeyPair),
        trusted: &rcgen::Certificate,
        name: &'static str,
        year: u64,
    ) -> String {
        let key = rustls::crypto::ring::sign::any_supported_type(
            &key.serialize_der().try_into().unwrap(),
        );
        let shown = CertifiedKey::new(vec![shown.der().clone()], key.unwrap());
        let server = ServerConfig::builder_with_provider(identity::tls::crypto_provider())
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth()
            .with_cert_resolver(Arc::new(SingleCertAndKey::from(shown)));
        let now = Timestamp::from_millis((year - 1970) * 365 * 86_400_000);
        let (near, far) = tokio::io::duplex(1 << 16);
        let client =
            connector(vec![trusted.der().clone()], now).connect(name.try_into().unwrap(), near);
        let (connected, _) = tokio::join!(client, TlsAcceptor::from(Arc::new(server)).accept(far));
        connected.err().as_ref().map(explain).unwrap_or_default()
    }

    #[tokio::test]
    async fn a_server_needs_a_trusted_certificate_with_its_name_its_dates_and_its_key() {
        let [own_key, other_key] = [(); 2].map(|()| KeyPair::generate().unwrap());
        let authority = params(IsCa::Ca(BasicConstraints::Unconstrained));
        let [own, other] = [&own_key, &other_key].map(|key| authority.self_signed(key).unwrap());
        let issuer = Issuer::from_params(&authority, &other_key);
        let issued = params(IsCa::NoCa).signed_by(&own_key, &issuer).unwrap();
        for (shown, trusted) in [(&own, &own), (&issued, &issued), (&issued, &other)] {
            assert_eq!(
                handshake((shown, &own_key), trusted, "push.example", 2025).await,
                ""
            );
            for (key, name, year, cause) in [
                (&own_key, "pull.example", 2025, "notvalidforname"),
                (&own_key, "push.example", 2031, "expired"),
                (&own_key, "push.example", 2019, "notvalidyet"),
                (&other_key, "push.example", 2025, "badsignature"),
            ] {
                let error = handshake((shown, key), trusted, name, year).await;
                let letters = error.to_lowercase().replace(' ', "");
                assert!(letters.contains(cause), "{cause}: {error}");
            }
        }
        let unknown = handshake((&own, &own_key), &other, "push.example", 2025).await;
        assert!(unknown.contains("add the certificate"), "{unknown}");
    }
}
