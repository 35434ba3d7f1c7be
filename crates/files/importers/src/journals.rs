//! Lease files of Kea and ISC dhcpd, as hosts. Both are journals, in which only the last entry of an address counts.
//!
//! The crate `leases` reads the entries.

use std::collections::BTreeMap;

use ::leases::{End, JournalEntry, isc_entries, kea_entries};
use hosts::{Address, Timestamp};
use hosts_formats::ParseFault;

use entries::readers::known::Known;
use entries::readers::records::{Records, WhyLeftOut};
use entries::readers::{text, unreadable};

/// Whether a text has the columns of Kea, also those of DHCPv6, or as a spreadsheet saves them.
pub(crate) fn is_kea(text: &str) -> bool {
    const LINES_TO_HEADER: usize = 20;
    text.lines().take(LINES_TO_HEADER).any(|line| {
        let letters = line.chars().take(HEADER_BYTES_MAX);
        let letters: String = letters.filter(char::is_ascii_alphabetic).collect();
        let has = |column: &&str| letters.to_ascii_lowercase().contains(*column);
        ["address", "validlifetime", "expire"].iter().all(has)
    })
}

/// As [`is_kea`], by the first bytes of a file.
pub(crate) fn is_kea_file(file: &[u8]) -> bool {
    text::decode(file.get(..HEADER_BYTES_MAX).unwrap_or(file)).is_ok_and(|text| is_kea(&text))
}

pub(crate) fn kea(text: &str, now: Timestamp) -> Result<Records, (u32, ParseFault)> {
    let why = "only the leases of DHCPv4 are read, as Kea writes them; `--from csv` takes every row, also leases that have ended";
    let entries = kea_entries(text).filter(|_| !text.trim_start().starts_with("address,duid,"));
    let entries: Vec<_> = entries.ok_or_else(|| unreadable(1, why))?.collect();
    let mut records = records(&entries, now);
    let header = text.trim_start().lines().next().unwrap_or_default();
    for column in header
        .split(',')
        .map(str::trim)
        .filter(|it| !KEA_COLUMNS.has(it))
    {
        records.unknown(1, column);
    }
    Ok(records)
}

pub(crate) fn isc(text: &str, now: Timestamp) -> Result<Records, (u32, ParseFault)> {
    let (mut entries, cut) = isc_entries(text);
    entries.extend(cut.map(|line| (line, None)));
    if entries.is_empty() && text.contains("\nia-") {
        return Err(unreadable(1, "only the leases of DHCPv4 are read"));
    }
    let mut records = records(&entries, now);
    // The server indents all but the outermost statements. Only blocks can have names.
    for (line, text) in (1..).zip(text.lines()) {
        let name = text.split(char::is_whitespace).next().unwrap_or_default();
        if text.trim_end().ends_with('{')
            && name.starts_with(char::is_alphabetic)
            && !ISC_BLOCKS.has(name)
        {
            records.leave_out(line, text, WhyLeftOut::Unknown);
        }
    }
    Ok(records)
}

fn records(entries: &[JournalEntry], now: Timestamp) -> Records {
    let (mut records, mut last) = (Records::default(), BTreeMap::new());
    for (index, (_, lease)) in entries.iter().enumerate() {
        if let Some(lease) = lease {
            last.insert(Address::new(lease.address.into()), index);
        }
    }
    for (index, (line, lease)) in entries.iter().enumerate() {
        let Some(lease) = lease else {
            records.leave_out(
                *line,
                "lease",
                WhyLeftOut::Syntax("it is incomplete, or has an invalid value"),
            );
            continue;
        };
        let address = lease.address.to_string();
        match (lease.end, lease.name.as_deref()) {
            _ if last.get(&Address::new(lease.address.into())) != Some(&index) => {}
            // A journal keeps each address that was ever used.
            (End::Over, None) => {}
            (end, name) => {
                entries::readers::leases::add(&mut records, *line, &address, name, end, now)
            }
        }
    }
    records
}

/// The header of Kea has about 100 bytes.
const HEADER_BYTES_MAX: usize = 4096;

/// The columns of a lease file of DHCPv4.
static KEA_COLUMNS: Known = Known::new(
    "address client_id expire fqdn_fwd fqdn_rev hostname hwaddr pool_id state subnet_id user_context valid_lifetime",
);

/// The blocks of `dhcpd.leases(5)` that are read or have no names.
static ISC_BLOCKS: Known = Known::new("class failover group ia-* lease subclass");
