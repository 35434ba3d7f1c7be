//! Lease files: what all formats have in common, and the detection of the format. Only IPv4 is read.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use hosts::{Mac, decode_text};
use thiserror::Error;

use crate::{adguard, dnsmasq_leases, isc, kea};

/// Reads a lease file of any supported format. Lines that cannot be read are counted, and the others are used.
///
/// # Errors
/// The file is too large, half written, or of no known format.
pub fn parse(bytes: &[u8]) -> Result<LeaseFile, InvalidFile> {
    if kea::is_kea(bytes) {
        return kea::parse_kea(&[bytes]);
    }
    let text = content(bytes)?;
    if text.trim_ascii().is_empty() {
        Ok(LeaseFile::default())
    } else if text.trim_ascii_start().starts_with('{') {
        adguard::parse(&text)
    } else if !text.ends_with('\n') {
        Err(InvalidFile::Incomplete)
    } else if isc::is_isc(&text) {
        Ok(isc::parse(&text))
    } else {
        dnsmasq_leases::parse(&text)
    }
}

/// The text of a file that is not too large.
pub(crate) fn content(bytes: &[u8]) -> Result<Cow<'_, str>, InvalidFile> {
    if bytes.len() > FILE_BYTES_MAX {
        return Err(InvalidFile::TooLarge);
    }
    Ok(decode_text(bytes))
}

/// The content of a lease file. The default is that of an empty or absent file.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct LeaseFile {
    /// The server that wrote it; `None` if it is empty.
    pub source: Option<Source>,
    /// The last entry of each address, by address.
    pub leases: Vec<FileLease>,
    /// How many entries could not be read.
    pub odd_lines: usize,
}

impl LeaseFile {
    /// Collects entries in the order of the file; `None` is one that could not be read.
    pub(crate) fn of(source: Source, entries: impl Iterator<Item = Option<FileLease>>) -> Self {
        let (mut leases, mut odd_lines) = (BTreeMap::new(), 0);
        for entry in entries {
            match entry.filter(|lease| is_of_a_device(lease.address)) {
                Some(lease) => drop(leases.insert(lease.address, lease)),
                None => odd_lines += 1,
            }
        }
        Self {
            source: Some(source),
            leases: leases.into_values().collect(),
            odd_lines,
        }
    }
}

pub(crate) const fn is_of_a_device(address: Ipv4Addr) -> bool {
    !(address.is_unspecified() || address.is_multicast() || address.is_broadcast())
}

/// A lease as its file has it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FileLease {
    /// The address of the device.
    pub address: Ipv4Addr,
    /// Its hardware address, if that is one of Ethernet.
    pub mac: Option<Mac>,
    /// Its name up to the first dot, not validated.
    pub name: Option<String>,
    /// When the lease ends.
    pub end: End,
    /// The last renewal in seconds since 1970, if the server records it.
    pub renewed: Option<u64>,
}

/// An entry of a journal: its line, counted from 1, and its lease, unless that cannot be read.
pub type JournalEntry = (u32, Option<FileLease>);

/// The value of [`FileLease::name`] for a name in a file. One that is too long is cut, and stays too long.
pub(crate) fn device_name(text: &str) -> Option<String> {
    let label = text.chars().take_while(|c| *c != '.').take(64);
    (!text.is_empty() && text != "*").then(|| label.collect())
}

/// The end of a lease in its file.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum End {
    /// It has none.
    Never,
    /// Seconds since 1970.
    At(u64),
    /// Seconds from the first sight: the server has no clock, or one that was not set.
    After(u64),
    /// It was released, declined or reclaimed.
    Over,
}

/// Why a lease file cannot be used. The leases that were read before stay valid.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum InvalidFile {
    /// It exceeds [`FILE_BYTES_MAX`].
    #[error("it is larger than 1 MiB")]
    TooLarge,
    /// It is cut off, as while its server writes it.
    #[error("it ends in the middle of a line")]
    Incomplete,
    /// It has no known format.
    #[error("it is no lease file of dnsmasq, Kea (DHCPv4), ISC dhcpd or AdGuard Home")]
    UnknownFormat,
}

/// Where a name comes from.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Debug, derive_more::Display)]
#[display("{}", self.as_str())]
pub enum Source {
    /// dnsmasq.
    Dnsmasq,
    /// The dnsmasq in Pi-hole. Only the place of its file tells it from another one.
    PiHole,
    /// Kea.
    Kea,
    /// ISC dhcpd.
    Isc,
    /// AdGuard Home.
    AdGuard,
    /// A label of a container.
    Container,
}

impl Source {
    /// Its name in messages and in JSON.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Dnsmasq => "dnsmasq",
            Self::PiHole => "pihole",
            Self::Kea => "kea",
            Self::Isc => "isc",
            Self::AdGuard => "adguard",
            Self::Container => "container",
        }
    }

    /// The source with this name.
    pub fn parse(text: &str) -> Option<Self> {
        let all = [
            Self::Dnsmasq,
            Self::PiHole,
            Self::Kea,
            Self::Isc,
            Self::AdGuard,
            Self::Container,
        ];
        all.into_iter().find(|source| source.as_str() == text)
    }
}

/// The largest lease file.
pub const FILE_BYTES_MAX: usize = 1 << 20;
