//! Files for `dhcp-hostsfile` and `dhcp-hostsdir`: each line is the value of a `dhcp-host`.

use dnsmasq::is_address;
use hosts::Mac;

use super::add;
use super::devices::is_name;
use crate::readers::records::Records;
use crate::readers::text::{Fit, fits, statements};

/// Whether a text is such a file. One with two names in a line is rather a table without the names of its columns.
pub(super) fn recognises(text: &str) -> bool {
    let has_two_names = |line| words(line).filter(|word| is_name(word)).nth(1).is_some();
    has_form(text) && !statements(text).any(has_two_names)
}

/// Whether a text can be read as such a file. CSV has the same lines, but begins with the names of its columns.
pub(super) fn has_form(text: &str) -> bool {
    let first = statements(text).next();
    first.is_some_and(|line| fit(line) != Fit::Odd) && fits(statements(text).map(fit))
}

pub(super) fn records(text: &str) -> Records {
    let records = Records::of_lines(text);
    let lines = (1..).zip(text.lines());
    let lines = lines.filter(|(_, text)| !records.is_rejected() && statements(text).count() > 0);
    let settings: Vec<_> = lines
        .map(|(line, text)| (line, format!("dhcp-host={text}")))
        .collect();
    add(records, settings.iter().map(|(at, it)| (*at, it.as_str())))
}

fn words(line: &str) -> impl Iterator<Item = &str> + Clone {
    let value = line.split('#').next().unwrap_or_default();
    value.split(',').map(str::trim)
}

fn fit(line: &str) -> Fit {
    let mut words = words(line);
    let is_other = |word: &str| word.contains([' ', '\t', '=', '"']);
    let is_mac = |word: &str| word.contains(':') && Mac::parse(word).is_ok();
    if words.clone().nth(1).is_none() || words.clone().any(is_other) {
        Fit::Odd
    } else if words.clone().any(is_mac) {
        Fit::Distinctive
    } else if words.any(is_address) {
        Fit::Valid
    } else {
        Fit::Odd
    }
}
