//! Explains TLS and transport errors.
//!
//! "Unreachable" alone hides whether a certificate has expired, a CA is missing or another node answered. If the other
//! side refuses our certificate, its TLS alert contains little; the text then names the likely causes and what to do.

use std::error::Error;
use std::io;

use hosts::Timestamp;
use rustls::{AlertDescription, CertificateError, PeerIncompatible};
use rustls_pki_types::UnixTime;
use tonic::Status;

/// Formats an error and its causes on one line, joined by `: `, without repetitions. TLS errors become sentences that
/// also say what to do.
pub fn explain(error: &(dyn Error + 'static)) -> String {
    let mut messages: Vec<String> = Vec::new();
    for text in chain(error).into_iter().filter_map(own_message) {
        if !messages.iter().any(|earlier| earlier.contains(&text)) {
            messages.push(text);
        }
    }
    messages.join(": ")
}

/// The text that an error adds to that of its cause, if any.
fn own_message(error: &(dyn Error + 'static)) -> Option<String> {
    if let Some(tls) = error.downcast_ref::<rustls::Error>() {
        return Some(tls_reason(tls));
    }
    if let Some(status) = error.downcast_ref::<Status>() {
        return Some(status.message().to_owned());
    }
    if error.is::<tonic::transport::Error>() {
        return None; // "transport error"
    }
    match error.downcast_ref::<io::Error>() {
        Some(io) if io.kind() == io::ErrorKind::UnexpectedEof => Some(CLOSED.to_owned()),
        Some(io) if io.get_ref().is_some() => None, // the wrapped error follows with the same text
        _ => Some(error.to_string()),
    }
}

/// The stream ended during the handshake.
const CLOSED: &str = "it closed the connection";

/// An error and its causes. The error wrapped by an [`io::Error`] counts as a cause, although `source` skips it.
pub(crate) fn chain<'e>(error: &'e (dyn Error + 'static)) -> Vec<&'e (dyn Error + 'static)> {
    let mut chain = Vec::new();
    let mut next = Some(error);
    while let Some(error) = next.filter(|_| chain.len() < CHAIN_MAX) {
        chain.push(error);
        let wrapped = error
            .downcast_ref::<io::Error>()
            .and_then(io::Error::get_ref)
            .filter(|_| own_message(error).is_none()) // otherwise its message replaces that of the wrapped error
            .map(|inner| inner as &(dyn Error + 'static));
        next = wrapped.or_else(|| error.source());
    }
    chain
}

/// Limit of the chain's length; no library nests that many errors.
const CHAIN_MAX: usize = 32;

/// Whether the other side has refused the certificate of this node as revoked.
pub(crate) fn is_revocation(error: &(dyn Error + 'static)) -> bool {
    let alert = rustls::Error::AlertReceived(AlertDescription::CertificateRevoked);
    let causes = chain(error).into_iter();
    let mut causes = causes.filter_map(|cause| cause.downcast_ref::<rustls::Error>());
    causes.any(|cause| *cause == alert)
}

fn tls_reason(error: &rustls::Error) -> String {
    match error {
        rustls::Error::InvalidCertificate(fault) => certificate_reason(fault),
        rustls::Error::NoCertificatesPresented => {
            "it sent no certificate: create one for it (docs/reference/external-ca.md)".to_owned()
        }
        rustls::Error::AlertReceived(alert) => alert_reason(*alert),
        rustls::Error::PeerIncompatible(
            PeerIncompatible::SupportedVersionsExtensionRequired
            | PeerIncompatible::Tls12NotOfferedOrEnabled
            | PeerIncompatible::ServerTlsVersionIsDisabledByOurConfig
            | PeerIncompatible::ServerDoesNotSupportTls12Or13,
        ) => "it does not support TLS 1.3, so it is not a current router-hosts node or client"
            .to_owned(),
        rustls::Error::NoApplicationProtocol => {
            "it does not offer HTTP/2 (ALPN h2), which gRPC needs".to_owned()
        }
        rustls::Error::InvalidMessage(_) => {
            "it does not use TLS, so it is not a router-hosts node or client".to_owned()
        }
        other => other.to_string(),
    }
}

/// Explains why this node rejects the certificate of the other side.
fn certificate_reason(fault: &CertificateError) -> String {
    match fault {
        CertificateError::ExpiredContext { time, not_after } => format!(
            "its certificate expired at {}, and it is {} here: renew it, or correct the clock of this machine",
            at(*not_after),
            at(*time)
        ),
        CertificateError::NotValidYetContext { time, not_before } => format!(
            "its certificate is not valid before {}, and it is {} here: correct the clock of this machine",
            at(*not_before),
            at(*time)
        ),
        CertificateError::UnknownIssuer | CertificateError::BadSignature => {
            "its certificate is not signed by a CA that is trusted here: use the same `ca.pem` on both sides, and \
             certificates that were created with it".to_owned()
        }
        CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. } => {
            "its certificate does not permit this use (extended key usage): create it again (docs/reference/external-ca.md)".to_owned()
        }
        CertificateError::Revoked => {
            "its certificate is revoked: only a new invitation gives it access".to_owned()
        }
        CertificateError::Other(reason) => explain(&*reason.0),
        other => format!("its certificate is not accepted: {other}"),
    }
}

/// Explains why the other side rejects the certificate of this node, as far as the alert tells.
fn alert_reason(alert: AlertDescription) -> String {
    let why = match alert {
        AlertDescription::CertificateExpired => {
            "it rejects our certificate as expired or not yet valid: renew it, or correct the clocks of both machines"
        }
        AlertDescription::UnknownCA | AlertDescription::DecryptError => {
            "it does not trust the CA of our certificate: use the same `ca.pem` on both sides, and certificates \
             that were created with it"
        }
        AlertDescription::CertificateRequired => "it requires a certificate, and none was sent",
        AlertDescription::CertificateUnknown | AlertDescription::AccessDenied => {
            "it rejects our certificate, which belongs to another cluster or has no identity: create it again \
             (docs/reference/external-ca.md)"
        }
        AlertDescription::UnsupportedCertificate => {
            "it rejects our certificate, which does not permit this use (extended key usage): create it again \
             (docs/reference/external-ca.md)"
        }
        AlertDescription::CertificateRevoked => {
            "our certificate is revoked: only a new invitation gives access"
        }
        AlertDescription::BadCertificate => {
            "it rejects our certificate: create it again (docs/reference/external-ca.md)"
        }
        AlertDescription::ProtocolVersion => "it does not support TLS 1.3",
        AlertDescription::NoApplicationProtocol => "it does not offer HTTP/2 (ALPN h2)",
        other => return format!("it aborted the TLS handshake with the alert {other:?}"),
    };
    why.to_owned()
}

fn at(time: UnixTime) -> Timestamp {
    Timestamp::from_millis(time.as_secs().saturating_mul(1000))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use rustls::OtherError;

    use super::*;
    use identity::uri_name::InvalidIdentity;

    #[test]
    fn a_wrapped_tls_error_is_explained() {
        let tls = rustls::Error::AlertReceived(AlertDescription::UnknownCA);
        let io = io::Error::other(io::Error::new(io::ErrorKind::InvalidData, tls));
        let text = explain(&io);
        assert!(
            text.starts_with("it does not trust the CA of our certificate: "),
            "{text}"
        );
    }

    #[test]
    fn the_text_of_our_own_verifier_is_kept() {
        let reason = OtherError(Arc::new(InvalidIdentity::Several));
        let tls = rustls::Error::InvalidCertificate(CertificateError::Other(reason));
        assert_eq!(explain(&tls), InvalidIdentity::Several.to_string());
    }

    #[test]
    fn an_end_of_stream_is_explained_without_the_text_of_rustls() {
        let io = io::Error::new(io::ErrorKind::UnexpectedEof, "see https://docs.rs/rustls");
        assert_eq!(explain(&io), CLOSED);
    }

    #[test]
    fn dates_are_formatted_in_utc() {
        let secs = |n| UnixTime::since_unix_epoch(std::time::Duration::from_secs(n));
        let tls = rustls::Error::InvalidCertificate(CertificateError::ExpiredContext {
            time: secs(1_795_197_600),
            not_after: secs(1_795_197_599),
        });
        let text = explain(&tls);
        let dates = "expired at 2026-11-20T17:59:59.000Z, and it is 2026-11-20T18:00:00.000Z here";
        assert!(text.contains(dates), "{text}");
    }

    #[test]
    fn causes_are_not_repeated() {
        let io = io::Error::from(io::ErrorKind::ConnectionRefused);
        let text = explain(&io::Error::other(io));
        assert_eq!(text, "connection refused");
    }
}
