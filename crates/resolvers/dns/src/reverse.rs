//! Names below `in-addr.arpa` (RFC 1035, section 3.5) and `ip6.arpa` (RFC 3596, section 2.5).

use hosts::Address;
use std::net::{Ipv4Addr, Ipv6Addr};

/// The first and the last address whose reverse names are at or below `name`; `None` if there are none.
pub(crate) fn addresses(name: &str) -> Option<(Address, Address)> {
    let v4 = |bits| Address::new(Ipv4Addr::from_bits(bits).into());
    let v6 = |bits| Address::new(Ipv6Addr::from_bits(bits).into());
    if name.is_empty() {
        return Some((v4(0), v6(u128::MAX)));
    }
    let mut labels = name.strip_suffix("arpa")?.rsplit('.');
    if labels.next() != Some("") {
        return None;
    }
    match labels.next() {
        None => addresses(""),
        Some("in-addr") => {
            let (first, last) = prefix(labels.map(octet), 8, 32)?;
            Some((v4(first.try_into().ok()?), v4(last.try_into().ok()?)))
        }
        Some("ip6") => {
            let (first, last) = prefix(labels.map(nibble), 4, 128)?;
            // No host has an IPv4-mapped address, and as a bound it would be an IPv4 address.
            let is_mapped = |bits| v6(bits).ip().is_ipv4();
            let last = if is_mapped(last) { MAPPED - 1 } else { last };
            (!is_mapped(first)).then(|| (v6(first), v6(last)))
        }
        Some(_) => None,
    }
}

/// The address whose reverse name is `name`.
pub(crate) fn address(name: &str) -> Option<Address> {
    let (first, last) = addresses(name)?;
    (first == last).then_some(first)
}

/// `::ffff:0:0`, the first IPv4-mapped address.
const MAPPED: u128 = 0xffff << 32;

/// The first and the last number of `width` bits that begin with these digits of `step` bits.
fn prefix(digits: impl Iterator<Item = Option<u8>>, step: u32, width: u32) -> Option<(u128, u128)> {
    let (mut first, mut free) = (0, width);
    for digit in digits {
        free = free.checked_sub(step)?;
        first |= u128::from(digit?) << free;
    }
    Some((
        first,
        first | u128::MAX.checked_shr(128 - free).unwrap_or(0),
    ))
}

fn octet(label: &str) -> Option<u8> {
    let is_canonical = label == "0" || label.starts_with(|c| matches!(c, '1'..='9'));
    label.parse().ok().filter(|_| is_canonical)
}

fn nibble(label: &str) -> Option<u8> {
    let digit = u8::from_str_radix(label, 16).ok();
    digit.filter(|_| label.len() == 1)
}
