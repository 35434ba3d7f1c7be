//! Lease files of ISC dhcpd (dhcpd.leases(5)): a journal of blocks `lease ADDRESS { … }`, with one statement per line.

use hosts::{Mac, unix_seconds};

use crate::file::{End, FileLease, JournalEntry, LeaseFile, Source, device_name};

/// Whether a text is a lease file of ISC dhcpd.
pub fn is_isc(text: &str) -> bool {
    let is_distinctive = |line: &str| {
        line.starts_with("authoring-byte-order ")
            || line.starts_with("# This lease file was written by isc-dhcp")
            || opened_lease(line).is_some()
    };
    text.lines().any(is_distinctive)
}

/// Reads the complete blocks. While the server appends one, the earlier block of its address counts.
pub(crate) fn parse(text: &str) -> LeaseFile {
    let (entries, _) = isc_entries(text);
    LeaseFile::of(Source::Isc, entries.into_iter().map(|(_, lease)| lease))
}

/// The complete blocks, each with its first line, and the first line of a block that the text ends in.
pub fn isc_entries(text: &str) -> (Vec<JournalEntry>, Option<u32>) {
    let mut entries = Vec::new();
    let mut open: Option<(u32, &str, Vec<&str>)> = None;
    for (number, line) in (1..).zip(text.lines()) {
        if let Some(address) = opened_lease(line) {
            // A block that was never closed is odd.
            let earlier = open.replace((number, address, Vec::new()));
            entries.extend(earlier.map(|(at, ..)| (at, None)));
        } else if line.trim_ascii_end() == "}" {
            // Inner blocks, such as `on expiry`, are indented.
            entries.extend(
                open.take()
                    .map(|(at, address, lines)| (at, lease(address, &lines))),
            );
        } else if let Some((.., lines)) = &mut open {
            lines.push(line.trim_ascii());
        }
    }
    (entries, open.map(|(at, ..)| at))
}

fn opened_lease(line: &str) -> Option<&str> {
    let rest = line.strip_prefix("lease ")?;
    Some(rest.trim_ascii_end().strip_suffix('{')?.trim_ascii())
}

fn lease(address: &str, lines: &[&str]) -> Option<FileLease> {
    let value = |key: &str| {
        let rest = lines.iter().find_map(|line| line.strip_prefix(key))?;
        Some(rest.rsplit_once(';')?.0)
    };
    let end = match (value("binding state "), value("ends ")) {
        (Some(state), _) if state != "active" => End::Over,
        (_, None | Some("never")) => End::Never,
        (_, Some(ends)) => End::At(date(ends)?),
    };
    let name = value("client-hostname ").map(|name| name.trim_matches('"'));
    Some(FileLease {
        address: address.parse().ok()?,
        mac: value("hardware ethernet ").and_then(Mac::parse_observed),
        name: name.and_then(device_name),
        end,
        renewed: value("cltt ").or_else(|| value("starts ")).and_then(date),
    })
}

/// Reads `WEEKDAY 2026/12/26 08:34:38` in UTC, or `epoch SECONDS`.
fn date(text: &str) -> Option<u64> {
    match text.split_once(' ')? {
        ("epoch", seconds) => seconds.parse().ok(),
        (_, date) => unix_seconds(date),
    }
}
