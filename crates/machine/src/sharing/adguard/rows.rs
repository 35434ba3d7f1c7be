//! The names of DNS rewrites. All functions are pure.

use dns_compare::Source;
use hosts::HostFields;
use resolving::adguard::Row;
use std::net::IpAddr;

/// The list in the syntax from which the comparison takes its questions.
pub(super) fn source(list: &[Row]) -> Source {
    let mut text = String::new();
    for row in list.iter().filter(|row| row.marker().is_none()) {
        text += &if row.answer.parse::<IpAddr>().is_ok() {
            format!("{} {}\n", row.answer, row.domain)
        } else if row.is_exception() {
            format!("name: {}\n", row.domain)
        } else {
            format!("cname: {} {}\n", row.domain, row.answer)
        };
    }
    Source {
        file: "DNS rewrites".to_owned(),
        text,
    }
}

/// Its names as rewrites spell them.
pub(super) fn names_of(row: &HostFields) -> Vec<String> {
    let prefix = if row.data.is_wildcard() { "*." } else { "" };
    row.names()
        .map(|name| format!("{prefix}{}", name.as_str()))
        .collect()
}
