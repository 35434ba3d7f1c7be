//! `/etc/ethers`: each line has a MAC, and an address or a name.

use std::net::IpAddr;

use hosts::Mac;

use super::{Setting, ethernet_address, read};
use crate::readers::records::Records;
use crate::readers::text::statements;

/// Whether a text is such a file. A list with more columns, or with a line of a hosts file, is not.
pub(super) fn recognises(text: &str) -> bool {
    let is_mac = |word: &str| word.contains(':') && Mac::parse(&ethernet_address(word)).is_ok();
    let is_address = |word: &str| word.parse::<IpAddr>().is_ok();
    let is_other = |line| words(line).nth(2).is_some() || words(line).take(1).any(is_address);
    let first = statements(text).next().and_then(|line| words(line).next());
    first.is_some_and(is_mac) && !statements(text).any(is_other)
}

pub(super) fn records(text: &str) -> Records {
    read(Records::of_lines(text), || {
        // dnsmasq passes over the `+` of NIS.
        let is_entry = |line: &str| words(line).next().is_some_and(|it| !it.starts_with('+'));
        let lines = (1..)
            .zip(text.lines())
            .filter(move |(_, line)| is_entry(line));
        lines.map(|(line, text)| Setting {
            line,
            text: text.into(),
            name: "dhcp-host".into(),
            value: Vec::from_iter(words(text)).join(",").into(),
            comment: text.split_once('#').map(|(_, comment)| comment),
            is_off: false,
        })
    })
}

fn words(line: &str) -> impl Iterator<Item = &str> {
    line.split_whitespace()
        .take_while(|word| !word.starts_with('#'))
}
