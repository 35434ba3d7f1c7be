//! How the command line names a host: an existing one, and a new one.

use client::output::shell_word;
use hosts::{
    Address, HostId, Hostname, InvalidAddress, InvalidHostname, InvalidRecord, RecordName,
};
use std::fmt;
use std::str::FromStr;
use thiserror::Error;

/// A host on the command line. A text of 26 letters and digits may be both an id and a name: the id takes precedence.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum HostRef {
    Id(HostId),
    Name(Hostname),
    Either(HostId, Hostname),
    /// `NAME@ADDRESS`. No two hosts have the same name and address.
    At(Hostname, Address),
    /// `*.DOMAIN` or `*.DOMAIN@ADDRESS`: a record with an address, which the commands for hosts accept, too.
    Wildcard(RecordName, Option<Address>),
}

impl FromStr for HostRef {
    type Err = InvalidHost;

    fn from_str(text: &str) -> Result<Self, InvalidHost> {
        match (text.split_once('@'), text.contains('*')) {
            (Some((name, address)), true) => {
                return Ok(Self::Wildcard(name.parse()?, Some(address.parse()?)));
            }
            (Some((name, address)), false) => return Ok(Self::At(name.parse()?, address.parse()?)),
            (None, true) => return Ok(Self::Wildcard(text.parse()?, None)),
            (None, false) => {}
        }
        if let Ok(address) = text.parse() {
            return Err(InvalidHost::OnlyAddress(address));
        }
        match (text.parse(), Hostname::parse(text)) {
            (Ok(id), Ok(name)) => Ok(Self::Either(id, name)),
            (Ok(id), Err(_)) => Ok(Self::Id(id)),
            (Err(_), Ok(name)) => Ok(Self::Name(name)),
            (Err(_), Err(fault)) => Err(fault.into()),
        }
    }
}

impl fmt::Display for HostRef {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Id(id) | Self::Either(id, _) => id.fmt(out),
            Self::Name(name) => name.fmt(out),
            Self::At(name, address) => write!(out, "{name}@{address}"),
            Self::Wildcard(name, None) => name.fmt(out),
            Self::Wildcard(name, Some(address)) => write!(out, "{name}@{address}"),
        }
    }
}

/// An argument of `host add`. No text is both a name and an address, so their order is free.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum NameOrAddress {
    Name(RecordName),
    Address(Address),
}

impl FromStr for NameOrAddress {
    type Err = InvalidHost;

    fn from_str(text: &str) -> Result<Self, InvalidHost> {
        let is_numeric = |c: char| c.is_ascii_digit() || matches!(c, '.' | ',' | '/');
        // This selects the error for a text that is neither.
        let looks_like_address = text.contains(':') || text.chars().all(is_numeric);
        match (text.parse(), new_name(text)) {
            (Ok(address), _) => Ok(Self::Address(address)),
            (_, Ok(name)) => Ok(Self::Name(name)),
            (Err(fault), Err(_)) if looks_like_address => Err(InvalidHost::Address(fault)),
            (Err(_), Err(fault)) => Err(fault),
        }
    }
}

/// Parses the name of a new host, or a wildcard.
pub(super) fn new_name(text: &str) -> Result<RecordName, InvalidHost> {
    if text.contains('*') {
        return Ok(text.parse()?);
    }
    Ok(RecordName {
        hostname: text.parse()?,
        wildcard: false,
    })
}

/// Why arguments do not name a host.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub(crate) enum InvalidHost {
    #[error(transparent)]
    Name(#[from] InvalidHostname),
    #[error(transparent)]
    Wildcard(#[from] InvalidRecord),
    #[error(transparent)]
    Address(#[from] InvalidAddress),
    #[error(
        "an address alone selects no host: write NAME@{0}; `router-hosts host search {0}` shows the names"
    )]
    OnlyAddress(Address),
    #[error(
        "{0} and {1} are both names: a host needs one name and an IP address; further names follow --alias"
    )]
    TwoNames(RecordName, RecordName),
    #[error("{0} and {1} are both addresses: a host has one; add a host for each")]
    TwoAddresses(Address, Address),
    #[error("the address is missing: write `router-hosts host add {} IP`", shell_word(&.0.to_string()))]
    NoAddress(RecordName),
    #[error("the name is missing: write `router-hosts host add NAME IP`")]
    NoName,
}
