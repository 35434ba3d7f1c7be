//! Reads the files that the earlier single server generates for dnsmasq and Unbound.
//!
//! Each name has a zone of its own, below its comment and tags. The zone only keeps the other record types local, so
//! the name is a host, and no wildcard.
//!
//! ```text
//! # attic [storage]              # attic [storage]
//! local=/nas.lan/                local-zone: "nas.lan." static
//! address=/nas.lan/10.0.0.7      local-data: "nas.lan. 300 IN A 10.0.0.7"
//! ```

use std::collections::BTreeMap;

use hosts::limits::FILE_LINE_BYTES_MAX;
use hosts_formats::earlier_server::HEADER;
use hosts_formats::mark;

use crate::readers::limits::NAMES_MAX;

/// A line with the address of a name.
pub struct ZoneEntry<'a> {
    /// The number of the line that declares its zone.
    pub zone_line: u32,
    name: &'a str,
    address: &'a str,
    /// The whole line with the comment and the tags, or nothing.
    comment: &'a str,
}

impl ZoneEntry<'_> {
    /// The same entry in a hosts file of that server.
    pub fn hosts_line(&self) -> String {
        format!("{} {} {}", self.address, self.name, self.comment)
    }
}

/// The entries by the number of their line. Lines of any other form are not among them.
pub fn zone_entries(text: &str) -> BTreeMap<u32, ZoneEntry<'_>> {
    let mut entries = BTreeMap::new();
    let mut comments = Vec::new();
    let mut zone = None;
    let mut addresses = 0;
    for (number, line) in (1..).zip(text.lines()).take(NAMES_MAX) {
        if line.starts_with("# ") && line != HEADER && mark::disabled_text(line).is_none() {
            comments.push(line);
            continue;
        }
        let line = mark::strip(line);
        if let Some(name) = zone_name(line) {
            let comment = match comments[..] {
                [only] if only.len() <= FILE_LINE_BYTES_MAX => only,
                _ => "",
            };
            zone = Some((number, name, comment));
            addresses = 0;
        } else if let Some((zone_line, name, comment)) = zone
            && let Some(address) = address_of(name, line)
            && addresses < ADDRESSES_MAX
        {
            addresses += 1;
            entries.insert(
                number,
                ZoneEntry {
                    zone_line,
                    name,
                    address,
                    comment,
                },
            );
        }
        comments.clear();
    }
    entries
}

fn zone_name(line: &str) -> Option<&str> {
    match line.strip_prefix("local=/") {
        Some(rest) => rest.strip_suffix('/'),
        None => line
            .strip_prefix("local-zone: \"")?
            .strip_suffix(".\" static"),
    }
}

/// The address that `line` gives to `name`.
fn address_of<'a>(name: &str, line: &'a str) -> Option<&'a str> {
    let address = match line.strip_prefix("address=/") {
        Some(rest) => rest.strip_prefix(name)?.strip_prefix('/')?,
        None => {
            let record = line.strip_prefix("local-data: \"")?.strip_suffix('"')?;
            let rest = record.strip_prefix(name)?.strip_prefix(". ")?;
            let (_ttl, address) = rest.split_once(" IN A ").or(rest.split_once(" IN AAAA "))?;
            address
        }
    };
    dnsmasq::is_address(address).then_some(address)
}

/// The most addresses of one zone. Each gets a copy of the comment.
const ADDRESSES_MAX: usize = 32;

/// What such a file cannot tell.
pub const LACKS_ALIASES: &str = "each alias in this file becomes a separate host, and a name with several comments gets none. \
    To keep them, first import an export of the earlier server (docs/guides/earlier-server.md)";
