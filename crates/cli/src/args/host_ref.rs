//! How the command line names a host: an existing one, and a new one.

use hosts::{Address, HostId, Hostname, InvalidAddress, InvalidHostname};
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
}

impl FromStr for HostRef {
    type Err = InvalidHost;

    fn from_str(text: &str) -> Result<Self, InvalidHost> {
        if let Some((name, address)) = text.split_once('@') {
            return Ok(Self::At(name.parse()?, address.parse()?));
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
        }
    }
}

/// An argument of `host add`. No text is both a name and an address, so their order is free.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum NameOrAddress {
    Name(Hostname),
    Address(Address),
}

impl FromStr for NameOrAddress {
    type Err = InvalidHost;

    fn from_str(text: &str) -> Result<Self, InvalidHost> {
        let is_numeric = |c: char| c.is_ascii_digit() || matches!(c, '.' | ',' | '/');
        // This selects the error for a text that is neither.
        let looks_like_address = text.contains(':') || text.chars().all(is_numeric);
        match (text.parse(), text.parse()) {
            (Ok(address), _) => Ok(Self::Address(address)),
            (_, Ok(name)) => Ok(Self::Name(name)),
            (Err(fault), Err(_)) if looks_like_address => Err(InvalidHost::Address(fault)),
            (Err(_), Err(fault)) => Err(InvalidHost::Name(fault)),
        }
    }
}

/// Why arguments do not name a host.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub(crate) enum InvalidHost {
    #[error(transparent)]
    Name(#[from] InvalidHostname),
    #[error(transparent)]
    Address(#[from] InvalidAddress),
    #[error(
        "an address alone selects no host: write NAME@{0}; `router-hosts host search {0}` shows the names"
    )]
    OnlyAddress(Address),
    #[error(
        "{0} and {1} are both names: a host needs one name and an IP address; further names follow --alias"
    )]
    TwoNames(Hostname, Hostname),
    #[error("{0} and {1} are both addresses: a host has one; add a host for each")]
    TwoAddresses(Address, Address),
    #[error("the address is missing: write `router-hosts host add {0} IP`")]
    NoAddress(Hostname),
    #[error("the name is missing: write `router-hosts host add NAME IP`")]
    NoName,
}
