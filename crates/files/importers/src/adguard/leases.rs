//! `data/leases.json` of `AdGuard` Home. Each lease gives a host, and a static one a reservation, too.

use ::leases::End;
use hosts::Timestamp;
use serde::Deserialize;
use serde_json::value::RawValue;

use entries::readers::limits::CONFIG_BYTES_MAX;
use entries::readers::lines::Lines;
use entries::readers::records::Records;
use entries::readers::records::reservations::Reservation;
use entries::readers::{WhyLeftOut, text};

#[derive(Deserialize)]
struct File<'a> {
    #[serde(borrow)]
    leases: Vec<&'a RawValue>,
}

#[derive(Deserialize)]
struct Lease {
    mac: String,
    ip: String,
    #[serde(default)]
    hostname: String,
    expires: Option<String>,
    #[serde(rename = "static")]
    is_static: bool,
}

/// Whether a file is such a list.
pub(crate) fn is_file(file: &[u8]) -> bool {
    let is_object = file.len() <= CONFIG_BYTES_MAX && file.trim_ascii_start().starts_with(b"{");
    is_object && text::decode(file).is_ok_and(|text| entries(&text).is_some())
}

/// `None` if the text is not such a list.
pub(super) fn records(text: &str, now: Timestamp) -> Option<Records> {
    let entries = entries(text)?;
    let (lines, mut records) = (Lines::of(text), Records::default());
    for entry in entries.into_iter().map(RawValue::get) {
        let line = lines.at(entry.as_ptr().addr() - text.as_ptr().addr());
        let Ok(lease) = serde_json::from_str::<Lease>(entry) else {
            records.leave_out(line, entry, WhyLeftOut::Syntax("it is not a lease"));
            continue;
        };
        let name = Some(lease.hostname.as_str()).filter(|name| !name.is_empty());
        if lease.is_static {
            records.reservation(&Reservation {
                line,
                text: &format!("{} {} {}", lease.mac, lease.ip, lease.hostname),
                addresses: vec![&lease.ip],
                name,
                macs: vec![lease.mac.clone()],
                ..Reservation::default()
            });
        }
        if name.is_some() || !lease.is_static {
            let end = lease.expires.as_deref().filter(|_| !lease.is_static);
            let end = end.and_then(Timestamp::from_rfc_3339);
            let end = end.map_or(End::Never, |end| End::At(end.as_millis() / 1000));
            entries::readers::leases::add(&mut records, line, &lease.ip, name, end, now);
        }
    }
    Some(records)
}

/// The items of the list, if the first one is a lease.
fn entries(text: &str) -> Option<Vec<&RawValue>> {
    let File { leases } = serde_json::from_str(text).ok()?;
    serde_json::from_str::<Lease>(leases.first()?.get()).ok()?;
    Some(leases)
}
