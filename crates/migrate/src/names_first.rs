//! Lists in which each line has names and then their address: `nas.lan 10.0.0.5`.

use hosts::{Address, Hostname};

use crate::limits::NAMES_MAX;
use crate::records::Records;

/// Whether all lines have this order, and one is valid. The lines of `resolv.conf` have it, too.
pub(crate) fn recognises(text: &str) -> bool {
    // An address with a typing error is listed later.
    let is_address = |word: &str| {
        word.contains("::")
            || Address::parse(word).is_ok()
            || word
                .split('.')
                .filter(|part| part.parse::<u16>().is_ok())
                .count()
                > 2
    };
    let lines = || entries(text).map(|(_, entry)| entry);
    lines().all(|(names, address, _)| {
        is_address(address) && names.first().is_some_and(|name| *name != "nameserver")
    }) && lines().any(|(names, address, _)| {
        Address::parse(address).is_ok() && names.iter().all(|name| Hostname::parse(name).is_ok())
    })
}

pub(crate) fn records(text: &str) -> Records {
    let mut records = Records::default();
    for (line, (names, address, comment)) in entries(text) {
        records.host(line, address, &names, Some(comment));
    }
    records
}

/// The lines with their numbers, without empty ones, comments and a title.
fn entries(text: &str) -> impl Iterator<Item = (u32, (Vec<&str>, &str, &str))> {
    let lines = (1..).zip(text.lines());
    let mut lines = lines.filter(|(_, it)| !split(it).1.is_empty()).peekable();
    lines.next_if(|(_, line)| is_title(line));
    lines.map(|(number, line)| (number, split(line)))
}

/// Whether a line is like `Name  IP`. With another separator than spaces, it begins a CSV file.
fn is_title(line: &str) -> bool {
    let last = split(line).1.rsplit('-').next().unwrap_or_default();
    let is_last = |word: &&str| word.eq_ignore_ascii_case(last);
    !line.contains([',', ';', '\t']) && ["ip", "address", "adresse"].iter().any(is_last)
}

/// The names, the address and the comment of a line. A comma or semicolon follows exactly one name: a cell with spaces,
/// or a further cell, may be a description.
fn split(line: &str) -> (Vec<&str>, &str, &str) {
    let (text, comment) = line.split_once('#').unwrap_or((line, ""));
    let text = text.trim_end().trim_end_matches([',', ';']);
    if let Some((name, address)) = text.rsplit_once([',', ';']) {
        return (vec![name.trim()], address.trim(), comment);
    }
    let mut words = text.split_whitespace();
    let address = words.next_back().unwrap_or_default();
    (words.take(NAMES_MAX).collect(), address, comment)
}
