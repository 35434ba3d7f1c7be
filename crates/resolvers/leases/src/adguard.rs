//! The file `data/leases.json` of AdGuard Home (`internal/dhcpd/db.go` in its source).

use std::net::IpAddr;

use hosts::{Mac, Timestamp, unix_seconds};
use serde::Deserialize;

use crate::file::{End, FileLease, InvalidFile, LeaseFile, Source, device_name};

pub(crate) fn parse(text: &str) -> Result<LeaseFile, InvalidFile> {
    let stored = match serde_json::from_str::<Stored>(text) {
        Ok(stored) if stored.version == 1 => stored,
        Err(error) if error.is_eof() => return Err(InvalidFile::Incomplete),
        _ => return Err(InvalidFile::UnknownFormat),
    };
    let leases = stored.leases.iter().flatten();
    let leases = leases.filter(|lease| !matches!(lease.ip.parse(), Ok(IpAddr::V6(_))));
    Ok(LeaseFile::of(Source::AdGuard, leases.map(lease)))
}

#[derive(Deserialize)]
struct Stored {
    version: u32,
    leases: Option<Vec<StoredLease>>,
}

#[derive(Deserialize)]
struct StoredLease {
    ip: String,
    mac: String,
    #[serde(default)]
    hostname: String,
    #[serde(default)]
    expires: String,
    #[serde(default, rename = "static")]
    is_static: bool,
}

fn lease(stored: &StoredLease) -> Option<FileLease> {
    let end = if stored.is_static {
        End::Never
    } else {
        End::At(date(&stored.expires)?)
    };
    Some(FileLease {
        address: stored.ip.parse().ok()?,
        mac: Mac::parse_observed(&stored.mac),
        name: device_name(&stored.hostname),
        end,
        renewed: None,
    })
}

/// Reads RFC 3339, which has the offset of the server's time zone. Go writes the year 1 for a time that is not set.
fn date(text: &str) -> Option<u64> {
    match Timestamp::from_rfc_3339(text) {
        Some(time) => Some(time.as_millis() / 1000),
        None => unix_seconds(text).filter(|seconds| *seconds == 0),
    }
}
