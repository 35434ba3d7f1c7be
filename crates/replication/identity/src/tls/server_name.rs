//! Checks the advertised name against the certificate. Clients compare the host that they call; nodes compare only the
//! identity.

use std::net::IpAddr;
use std::path::Path;

use rustls::client::verify_server_name;
use rustls::server::ParsedCertificate;
use rustls_pki_types::{CertificateDer, ServerName};

use super::TlsError;
use crate::x509::Certificate;

/// Checks that `own`, the certificate in `path`, is valid for the host of `address`, which is `host:port`.
pub(super) fn check(path: &Path, own: &CertificateDer<'_>, address: &str) -> Result<(), TlsError> {
    let host = host(address);
    let is_valid = ServerName::try_from(host).is_ok_and(|name| {
        ParsedCertificate::try_from(own).is_ok_and(|own| verify_server_name(&own, &name).is_ok())
    });
    if is_valid {
        return Ok(());
    }
    let kind = match host.parse::<IpAddr>() {
        Ok(_) => "IP",
        Err(_) => "DNS",
    };
    Err(TlsError::ServerNameMissing {
        path: path.to_owned(),
        wanted: format!("{kind}:{host}"),
        names: names(own),
    })
}

/// The host of `host:port`, without the brackets of an IPv6 address.
fn host(address: &str) -> &str {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    host.strip_prefix('[')
        .and_then(|host| host.strip_suffix(']'))
        .unwrap_or(host)
}

/// The DNS names and IP addresses among the subject alternative names, in order, joined by `, `; `none` if there are
/// none.
fn names(own: &CertificateDer<'_>) -> String {
    match Certificate::parse(own) {
        Ok(own) if !own.addresses.is_empty() => own.addresses.join(", "),
        _ => "none".to_owned(),
    }
}
