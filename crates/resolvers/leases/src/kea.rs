//! Lease files of Kea: a journal in CSV without quoting, in which the last line of an address counts.

use hosts::Mac;

use crate::file::{
    End, FileLease, InvalidFile, JournalEntry, LeaseFile, Source, content, device_name,
};

/// Whether a file begins with the header of Kea for DHCPv4.
pub fn is_kea(bytes: &[u8]) -> bool {
    content(bytes).is_ok_and(|text| text.starts_with("address,hwaddr,"))
}

/// Reads the parts of a journal, the oldest first: see [`KEA_SUFFIXES`].
///
/// # Errors
/// A part is too large or has another format, or the last one is half written.
pub fn parse_kea(parts: &[&[u8]]) -> Result<LeaseFile, InvalidFile> {
    let mut texts = Vec::new();
    for part in parts.iter().filter(|part| !part.is_empty()) {
        texts.push(content(part)?);
    }
    if texts.last().is_some_and(|text| !text.ends_with('\n')) {
        return Err(InvalidFile::Incomplete);
    }
    let mut tables = Vec::new();
    for text in &texts {
        let entries = kea_entries(text).ok_or(InvalidFile::UnknownFormat)?;
        tables.push(entries.map(|(_, lease)| lease));
    }
    Ok(LeaseFile::of(Source::Kea, tables.into_iter().flatten()))
}

/// The entries of one part of a journal, each with its line; `None` without the header of DHCPv4.
pub fn kea_entries(text: &str) -> Option<impl Iterator<Item = JournalEntry>> {
    let mut lines = (1..).zip(text.lines()).filter(|(_, line)| !line.is_empty());
    let (_, header) = lines.next()?;
    let places = places(header)?;
    // Parts that were joined to one file repeat the header.
    let lines = lines.filter(move |(_, line)| *line != header);
    Some(lines.map(move |(number, line)| (number, lease(line, places))))
}

/// The places of [`COLUMNS`] in a header. Versions of Kea differ in the others.
fn places(header: &str) -> Option<[usize; 6]> {
    let mut places = [0; 6];
    for (place, column) in places.iter_mut().zip(COLUMNS) {
        *place = header.split(',').position(|name| name == column)?;
    }
    Some(places)
}

fn lease(line: &str, places: [usize; 6]) -> Option<FileLease> {
    let fields: Vec<&str> = line.split(',').collect();
    let [address, mac, lifetime, expire, name, state] = places.map(|at| fields.get(at).copied());
    let (lifetime, expire): (u32, u64) = (lifetime?.parse().ok()?, expire?.parse().ok()?);
    let end = match (state?.parse::<u32>().ok()?, lifetime) {
        (1.., _) | (0, 0) => End::Over,
        (0, u32::MAX) => End::Never,
        (0, _) => End::At(expire),
    };
    Some(FileLease {
        address: address?.parse().ok()?,
        mac: Mac::parse_observed(mac?),
        name: device_name(name?),
        end,
        renewed: expire.checked_sub(lifetime.into()),
    })
}

/// What Kea appends to the name of its lease file for the older parts of the journal, the oldest first.
pub const KEA_SUFFIXES: [&str; 2] = [".2", ".1"];

const COLUMNS: [&str; 6] = [
    "address",
    "hwaddr",
    "valid_lifetime",
    "expire",
    "hostname",
    "state",
];
