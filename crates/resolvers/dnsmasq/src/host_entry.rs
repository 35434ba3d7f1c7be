//! One reservation: a line with `dhcp-host`, or a line of a `dhcp-hostsfile` or of /etc/ethers.

use crate::Word;
use hosts::Mac;
use std::net::Ipv4Addr;

/// The text of a reservation, without a comment.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct HostEntry<'a>(pub &'a str);

/// A MAC address in which `None` is a wildcard.
pub type MacPattern = [Option<u8>; 6];

impl<'a> HostEntry<'a> {
    /// The text without the name of the option.
    pub fn value(self) -> &'a str {
        self.0.strip_prefix(OPTION).unwrap_or(self.0)
    }

    /// Whether it is an option. dnsmasq reads those before all files with reservations.
    pub fn is_option(self) -> bool {
        self.0.starts_with(OPTION)
    }

    /// Whether it has the form of /etc/ethers.
    pub fn is_of_ethers(self) -> bool {
        !self.0.contains([',', '='])
    }

    /// All its words.
    pub fn fields(self) -> impl Iterator<Item = &'a str> {
        self.value()
            .split([',', ' ', '\t', '"'])
            .filter(|field| !field.is_empty())
    }

    /// The devices to which it applies.
    pub fn macs(self) -> impl Iterator<Item = MacPattern> {
        self.fields().filter_map(mac_pattern)
    }

    /// The address that it reserves.
    pub fn address(self) -> Option<Ipv4Addr> {
        self.fields().find_map(|field| field.parse().ok())
    }

    /// Whether it has a word with this meaning.
    pub fn has(self, word: Word) -> bool {
        self.fields().any(|field| Word::of(field) == word)
    }

    /// Whether it gives the device an address, or denies it one.
    pub fn decides_address(self) -> bool {
        self.address().is_some() || self.has(Word::Ignore)
    }

    /// Whether a MAC address or the client id has a `*`.
    pub fn has_wildcard(self) -> bool {
        self.0.contains('*')
    }

    /// Whether it names a client id.
    pub fn has_client_id(self) -> bool {
        self.0.contains("id:")
    }
}

/// The usual client id is the MAC after the type of its network, which may also stand before a MAC, as in `01-`.
fn mac_pattern(field: &str) -> Option<MacPattern> {
    let of_id = field.strip_prefix("id:01:").or(field.strip_prefix("id:1:"));
    let text = of_id.or(field.rsplit('-').next())?;
    let octets = Mac::parse_observed(&text.replace('*', "0"))?.octets();
    let mut parts = text.split(':');
    Some(octets.map(|octet| (parts.next() != Some("*")).then_some(octet)))
}

const OPTION: &str = "dhcp-host=";
