//! The parameters of new certificates: names, dates and usages.

use std::net::IpAddr;
use std::time::Duration;

use hosts::Timestamp;
use rcgen::string::Ia5String;
use rcgen::{
    CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, KeyUsagePurpose, SanType,
};
use rustls_pki_types::DnsName;
use time::OffsetDateTime;

use super::{PkiError, Subject};
use crate::uri_name::Principal;

/// How long before `now` the validity starts: a router starts without a correct clock.
const BACKDATED: Duration = Duration::from_secs(60 * 60);

/// Maximum length of a common name (RFC 5280). It is informative: only the identity is compared.
pub(super) const COMMON_NAME_CHARS_MAX: usize = 64;

/// Parameters that all certificates share.
pub(super) fn params(
    common_name: &str,
    now: Timestamp,
    valid: Duration,
) -> Result<CertificateParams, PkiError> {
    let mut params = CertificateParams::default();
    let common_name: String = common_name.chars().take(COMMON_NAME_CHARS_MAX).collect();
    params.distinguished_name = DistinguishedName::new();
    params
        .distinguished_name
        .push(DnType::CommonName, common_name);
    let millis = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
    params.not_before = date(now.as_millis().saturating_sub(millis(BACKDATED)))?;
    params.not_after = date(now.as_millis().saturating_add(millis(valid)))?;
    Ok(params)
}

pub(super) fn date(millis: u64) -> Result<OffsetDateTime, PkiError> {
    i64::try_from(millis / 1000)
        .ok()
        .and_then(|seconds| OffsetDateTime::from_unix_timestamp(seconds).ok())
        .ok_or(PkiError::Date {
            at: Timestamp::from_millis(millis),
        })
}

pub(super) fn alternative_name(address: &str) -> Result<SanType, PkiError> {
    if let Ok(ip) = address.parse::<IpAddr>() {
        return Ok(SanType::IpAddress(ip));
    }
    let invalid = || PkiError::Address {
        address: address.chars().take(COMMON_NAME_CHARS_MAX).collect(),
    };
    let name = DnsName::try_from(address).map_err(|_| invalid())?;
    let name = Ia5String::try_from(name.as_ref()).map_err(|_| invalid())?;
    Ok(SanType::DnsName(name))
}

/// Adds the names and usages that a node or client needs.
pub(super) fn with_subject(
    mut params: CertificateParams,
    Subject {
        identity,
        addresses,
    }: &Subject,
) -> Result<CertificateParams, PkiError> {
    let uri = Ia5String::try_from(identity.to_string()).map_err(|cause| PkiError::Issue {
        subject: identity.to_string(),
        cause,
    })?;
    params.subject_alt_names = vec![SanType::URI(uri)];
    for address in addresses {
        params.subject_alt_names.push(alternative_name(address)?);
    }
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = match identity.principal {
        Principal::Node(_) => vec![
            ExtendedKeyUsagePurpose::ServerAuth,
            ExtendedKeyUsagePurpose::ClientAuth,
        ],
        Principal::Client(_) => vec![ExtendedKeyUsagePurpose::ClientAuth],
    };
    params.use_authority_key_identifier_extension = true;
    Ok(params)
}
