//! Lists in which each line has names and then their address: `nas.lan 10.0.0.5`.

use hosts::{Address, Hostname};

use crate::limits::NAMES_MAX;
use crate::records::Records;
use crate::text::statements;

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
    let lines = || statements(text).map(split);
    lines().all(|(names, address, _)| {
        is_address(address) && names.first().is_some_and(|name| *name != "nameserver")
    }) && lines().any(|(names, address, _)| {
        Address::parse(address).is_ok() && names.iter().all(|name| Hostname::parse(name).is_ok())
    })
}

pub(crate) fn records(text: &str) -> Records {
    let mut records = Records::default();
    for (line, (names, address, comment)) in (1..).zip(text.lines().map(split)) {
        if !address.is_empty() {
            records.host(line, address, &names, Some(comment));
        }
    }
    records
}

/// The names, the last word, and the comment of a line.
fn split(line: &str) -> (Vec<&str>, &str, &str) {
    let (text, comment) = line.split_once('#').unwrap_or((line, ""));
    let mut words = text.split_whitespace();
    let address = words.next_back().unwrap_or_default();
    (words.take(NAMES_MAX).collect(), address, comment)
}
