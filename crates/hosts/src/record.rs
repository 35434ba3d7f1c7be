//! DNS records that a hosts file cannot express: wildcard addresses, and the types other than A and AAAA.
//!
//! A record is a row of the hosts table whose [`Data`] is no address (ADR 35). Its data is kept as the canonical bytes
//! of the wire format, so equal records have equal bytes.

mod command;
mod decide;
mod explain;
mod kind;
mod plan;
mod rejection;
mod svcb;
mod text;
mod ttl;
mod wire;
mod words;

use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;
use std::sync::Arc;

pub use self::command::{RecordCommand, RecordCounts, RecordImport};
pub(crate) use self::decide::{draft, import};
pub use self::explain::{RecordAnswer, RecordMatch};
pub use self::kind::RecordType;
pub(crate) use self::plan::{check, check_update};
pub use self::rejection::{InvalidRecord, RecordRejection};
pub use self::ttl::{InvalidTtl, Ttl};
pub use self::words::zone_words;
use crate::host::HostFields;
use crate::limits::{DNSMASQ_LINE_BYTES_MAX, HOSTNAME_BYTES_MAX, RECORD_BYTES_MAX};
use crate::value::{Address, Hostname};

/// What the name of a row resolves to. Addresses sort before records.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, derive_more::Display)]
pub enum Data {
    /// The row is a host.
    Address(Address),
    /// The row is a record. It has no aliases and no policy, and is in no hosts file.
    Record(Record),
}

/// The type and data of a record, and whether its name is a wildcard. Displayed as its data in a zone file.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Record(Arc<Parts>);

#[derive(PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Parts {
    wildcard: bool,
    kind: RecordType,
    rdata: Box<[u8]>,
}

/// The name of a record: a host name, or the wildcard `*.` in front of one.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct RecordName {
    /// The name without `*.`.
    pub hostname: Hostname,
    /// Whether it stands for the names below `hostname`.
    pub wildcard: bool,
}

impl Data {
    /// Reads uncompressed data in wire format, and converts the names in it to lower case. A and AAAA of a name that is
    /// no wildcard give an address.
    ///
    /// # Errors
    /// The bytes are too long, or no data of this type.
    pub fn from_wire(
        kind: RecordType,
        wildcard: bool,
        rdata: &[u8],
    ) -> Result<Self, InvalidRecord> {
        if rdata.len() > RECORD_BYTES_MAX {
            return Err(InvalidRecord::TooLong);
        }
        let rdata = wire::canonical(kind, rdata).ok_or(InvalidRecord::Bytes { kind })?;
        Ok(match wire::ip(kind, &rdata).filter(|_| !wildcard) {
            Some(ip) => Self::Address(Address::new(ip)),
            None => Self::Record(Record(Arc::new(Parts {
                wildcard,
                kind,
                rdata: rdata.into(),
            }))),
        })
    }

    /// Reads the data as a zone file has it. Names are absolute, with or without the last dot. Every type also has the
    /// form `\# LENGTH HEX` (RFC 3597). TXT is a list of quoted strings, also in parentheses, or else one text as it is;
    /// a string is split after 255 bytes.
    ///
    /// # Errors
    /// The text is too long, or no data of this type.
    pub fn parse(kind: RecordType, wildcard: bool, text: &str) -> Result<Self, InvalidRecord> {
        Self::from_wire(kind, wildcard, &text::parse(kind, text)?)
    }

    /// The address of a host.
    pub const fn address(&self) -> Option<Address> {
        match self {
            Self::Address(address) => Some(*address),
            Self::Record(_) => None,
        }
    }

    /// The record, if it is no host.
    pub const fn record(&self) -> Option<&Record> {
        match self {
            Self::Address(_) => None,
            Self::Record(record) => Some(record),
        }
    }

    /// Its type; A or AAAA for a host.
    pub fn kind(&self) -> RecordType {
        match self {
            Self::Address(address) if address.ip().is_ipv4() => RecordType::A,
            Self::Address(_) => RecordType::AAAA,
            Self::Record(record) => record.kind(),
        }
    }

    /// Its bytes in wire format.
    pub fn rdata(&self) -> Vec<u8> {
        match self {
            Self::Address(address) => wire::octets(address.ip()),
            Self::Record(record) => record.rdata().to_vec(),
        }
    }

    /// Whether it belongs to a wildcard.
    pub fn is_wildcard(&self) -> bool {
        self.record().is_some_and(Record::is_wildcard)
    }

    /// The size of the allocation of a record, in bytes; 0 for an address.
    pub(crate) fn heap_bytes(&self) -> usize {
        let record = self.record();
        record.map_or(0, |it| 2 * size_of::<Parts>() + it.rdata().len())
    }
}

impl Record {
    /// Its type.
    pub fn kind(&self) -> RecordType {
        self.0.kind
    }

    /// Whether its name is a wildcard.
    pub fn is_wildcard(&self) -> bool {
        self.0.wildcard
    }

    /// Its data in wire format, with uncompressed names in lower case.
    pub fn rdata(&self) -> &[u8] {
        &self.0.rdata
    }

    /// Whether dnsmasq has a directive for its type and its size at `name`.
    pub fn fits_dnsmasq(&self, name: &Hostname) -> bool {
        if self.is_wildcard() {
            return self.kind().gives_address();
        }
        "dns-rr=,65535,".len() + name.as_str().len() + 2 * self.rdata().len()
            <= DNSMASQ_LINE_BYTES_MAX
    }

    /// The address of a wildcard of the type A or AAAA.
    pub fn ip(&self) -> Option<IpAddr> {
        wire::ip(self.kind(), self.rdata())
    }

    /// The name in the data of a CNAME, PTR, MX or SRV, unless that is the root.
    pub fn target(&self) -> Option<Hostname> {
        let numbers = self.kind().numbers_before_name()?;
        wire::name(self.rdata().get(2 * numbers..)?)?
    }
}

impl HostFields {
    /// `None` unless it is a CNAME.
    pub fn cname_target(&self) -> Option<Hostname> {
        if self.data.kind() != RecordType::CNAME {
            return None;
        }
        self.record()?.target()
    }

    /// An enabled record from the texts of its name, type and data. A and AAAA of a plain name give a host.
    ///
    /// # Errors
    /// One of the texts is invalid, or a CNAME points to itself.
    pub fn parse_record(name: &str, kind: &str, data: &str) -> Result<Self, InvalidRecord> {
        let RecordName { hostname, wildcard } = name.parse()?;
        let data = Data::parse(kind.parse()?, wildcard, data)?;
        let target = data.record().and_then(Record::target);
        if data.kind() == RecordType::CNAME && !wildcard && target.as_ref() == Some(&hostname) {
            return Err(InvalidRecord::OwnTarget { name: hostname });
        }
        Ok(Self::new(data, hostname))
    }
}

impl From<Address> for Data {
    fn from(address: Address) -> Self {
        Self::Address(address)
    }
}

impl From<Record> for Data {
    fn from(record: Record) -> Self {
        Self::Record(record)
    }
}

impl PartialEq<Address> for Data {
    fn eq(&self, other: &Address) -> bool {
        self.address() == Some(*other)
    }
}

impl RecordName {
    /// Whether data of this type at this name is a host, and no record.
    pub fn is_host(&self, kind: RecordType) -> bool {
        !self.wildcard && [RecordType::A, RecordType::AAAA].contains(&kind)
    }
}

impl From<Hostname> for RecordName {
    fn from(hostname: Hostname) -> Self {
        let wildcard = false;
        Self { hostname, wildcard }
    }
}

impl FromStr for RecordName {
    type Err = InvalidRecord;

    fn from_str(text: &str) -> Result<Self, InvalidRecord> {
        let below = text.strip_prefix("*.");
        let name = below.unwrap_or(text);
        if name.contains('*') || below == Some("") {
            return Err(InvalidRecord::Wildcard);
        }
        let name = Self {
            hostname: Hostname::parse(name)?,
            wildcard: below.is_some(),
        };
        match name.wildcard && name.hostname.as_str().len() + 2 > HOSTNAME_BYTES_MAX {
            true => Err(InvalidRecord::NameTooLong),
            false => Ok(name),
        }
    }
}

impl fmt::Display for RecordName {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let star = if self.wildcard { "*." } else { "" };
        write!(out, "{star}{}", self.hostname)
    }
}
