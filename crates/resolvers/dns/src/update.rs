//! Parses a dynamic update (RFC 2136) into a command for the leader, and gives rejections their response codes.
//!
//! Whatever needs no stored row is decided here: the generated SOA and NS records, and names and types that no row can
//! have.

use crate::sections::{ANY, Entry, Sections, WireName};
use crate::{Zone, Zones};
use hosts::dynamic_update::{NameSet, NameUpdate, Operation, Prerequisite, UpdateFault};
use hosts::{Data, Hostname, RecordName, RecordType, Rejection, Ttl};

/// The response codes of updates.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u16)]
pub enum Code {
    /// The update is applied.
    NoError = 0,
    /// The message is malformed.
    FormErr = 1,
    /// The cluster has not decided in time.
    ServFail = 2,
    /// A name that must exist does not.
    NxDomain = 3,
    /// The update is not permitted, or cannot be stored.
    Refused = 5,
    /// A name exists that must not.
    YxDomain = 6,
    /// A set exists that must not.
    YxRrSet = 7,
    /// A set is missing, or has other records.
    NxRrSet = 8,
    /// The node does not serve the zone, or the signature is not accepted.
    NotAuth = 9,
    /// A name is outside the zone.
    NotZone = 10,
}

impl Code {
    /// Whether it says that a prerequisite does not hold. Clients provoke that to learn what exists.
    pub const fn is_of_prerequisite(self) -> bool {
        matches!(
            self,
            Self::NxDomain | Self::YxDomain | Self::YxRrSet | Self::NxRrSet
        )
    }
}

/// An update that has failed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Failure {
    /// The code of the answer.
    pub code: Code,
    /// The reason, for the log.
    pub reason: String,
}

impl Failure {
    /// A failure with this code and reason.
    pub fn new(code: Code, reason: impl ToString) -> Self {
        let reason = reason.to_string();
        Self { code, reason }
    }

    fn malformed() -> Self {
        Self::new(Code::FormErr, "the update is malformed")
    }
}

impl From<&Rejection> for Failure {
    fn from(rejection: &Rejection) -> Self {
        let code = match rejection {
            Rejection::Update(rejection) => match rejection.fault {
                UpdateFault::NameInUse => Code::YxDomain,
                UpdateFault::NameNotInUse => Code::NxDomain,
                UpdateFault::SetExists => Code::YxRrSet,
                UpdateFault::SetDiffers => Code::NxRrSet,
                UpdateFault::OutsideDomain | UpdateFault::NotOwned => Code::Refused,
            },
            rejection if rejection.is_of_request() => Code::ServFail,
            _ => Code::Refused,
        };
        Self::new(code, rejection)
    }
}

/// Whether `message` has the opcode UPDATE.
pub fn is_update(message: &[u8]) -> bool {
    message.get(2).is_some_and(|flags| flags >> 3 & 0xf == 5)
}

/// Parses an update of one of `zones`.
///
/// # Errors
/// It is malformed, is for another zone, adds what cannot be stored, or has a prerequisite that never holds.
pub fn parse(message: &[u8], zones: &Zones) -> Result<NameUpdate, Failure> {
    let sections = Sections::of(message).ok_or_else(Failure::malformed)?;
    let [question @ Entry { kind: SOA, .. }] = &sections.questions[..] else {
        return Err(Failure::malformed());
    };
    let name = WireName::at(message, question.start).ok_or_else(Failure::malformed)?;
    let zone = zones.exactly(&name.text).filter(|_| question.class == IN);
    let zone = zone.ok_or_else(|| {
        let reason = format!("`{}.` is not among `dns.zones` of this node", name.text);
        Failure::new(Code::NotAuth, reason)
    })?;
    let mut update = NameUpdate::default();
    for entry in &sections.answers {
        let record = Record::new(message, entry, zone, zones)?;
        update.prerequisites.extend(record.prerequisite()?);
    }
    for entry in &sections.authorities {
        let record = Record::new(message, entry, zone, zones)?;
        update.operations.extend(record.operation()?);
    }
    Ok(update)
}

const IN: u16 = 1;
const NONE: u16 = 254;
const NS: u16 = 2;
const SOA: u16 = 6;

/// A record of an update, with a name in its zone.
struct Record<'a> {
    message: &'a [u8],
    entry: &'a Entry<'a>,
    name: String,
    is_apex: bool,
}

impl<'a> Record<'a> {
    fn new(
        message: &'a [u8],
        entry: &'a Entry<'a>,
        zone: &Zone,
        zones: &Zones,
    ) -> Result<Self, Failure> {
        let name = WireName::at(message, entry.start).ok_or_else(Failure::malformed)?;
        let name = name.text;
        if zones.find(&name) != Some(zone) {
            let reason = format!("`{name}` is not in the zone {zone}");
            return Err(Failure::new(Code::NotZone, reason));
        }
        Ok(Self {
            message,
            entry,
            is_apex: name == zone.as_str(),
            name,
        })
    }

    /// `None`: it always holds.
    fn prerequisite(&self) -> Result<Option<Prerequisite>, Failure> {
        let &Entry { kind, class, .. } = self.entry;
        if self.entry.ttl != 0 || (class != IN && !self.entry.data.is_empty()) {
            return Err(Failure::malformed());
        }
        let is_generated = self.is_apex && matches!(kind, SOA | NS | ANY);
        let set = self.set().filter(|_| !is_generated);
        let code = match (class, set) {
            (ANY, Some(set)) => return Ok(Some(Prerequisite::Exists(set))),
            (NONE, Some(set)) => return Ok(Some(Prerequisite::Absent(set))),
            (IN, _) if kind == ANY => return Err(Failure::malformed()),
            (IN, Some(_)) => {
                let (name, data) = self.row()?;
                return Ok(Some(Prerequisite::Has(name, data)));
            }
            (ANY, None) if is_generated => return Ok(None),
            (NONE, None) if !is_generated => return Ok(None),
            (ANY, None) if kind == ANY => Code::NxDomain,
            (NONE, None) if kind == ANY => Code::YxDomain,
            (NONE, None) => Code::YxRrSet,
            (ANY | IN, None) => Code::NxRrSet,
            _ => return Err(Failure::malformed()),
        };
        let reason = format!("a prerequisite about `{}` never holds", self.name);
        Err(Failure::new(code, reason))
    }

    /// `None`: it is ignored.
    fn operation(&self) -> Result<Option<Operation>, Failure> {
        let &Entry {
            kind,
            class,
            ttl,
            data,
            ..
        } = self.entry;
        // The types of questions, such as AXFR and ANY.
        let is_meta = matches!(kind, 128..=ANY);
        match class {
            // The NS record is generated. DNSControl adds a temporary one before it deletes that record.
            IN if self.is_apex && kind == NS => Ok(None),
            IN if !is_meta => {
                let (name, data) = self.row()?;
                // RFC 2181, section 8.
                let ttl = Ttl::new(ttl).or(Ttl::new(0));
                let ttl = ttl.expect("0 is a TTL");
                // The SOA record is there.
                let conflicts = self.is_apex && data.kind() == RecordType::CNAME;
                Ok((!conflicts).then_some(Operation::Add(name, data, ttl)))
            }
            ANY if ttl == 0 && data.is_empty() && (kind == ANY || !is_meta) => {
                Ok(self.set().map(Operation::DeleteSet))
            }
            NONE if ttl == 0 && !is_meta => {
                let row = self.set().map(|_| self.row()).transpose()?;
                Ok(row.map(|(name, data)| Operation::Delete(name, data)))
            }
            _ => Err(Failure::malformed()),
        }
    }

    /// The rows with its name and type; `None` if there can be none.
    fn set(&self) -> Option<NameSet> {
        let kind = match self.entry.kind {
            ANY => None,
            kind => Some(RecordType::from_number(kind)?),
        };
        let name = self.name.parse().ok()?;
        Some(NameSet { name, kind })
    }

    /// Its name, without the label of a wildcard, and its data.
    fn row(&self) -> Result<(Hostname, Data), Failure> {
        let (name, number) = (&self.name, self.entry.kind);
        let refused = |reason: String| Failure::new(Code::Refused, reason);
        let RecordName { hostname, wildcard } = name.parse().map_err(|error| {
            refused(match name.contains("-*.") {
                true => format!(
                    "`{name}` is not a name: start external-dns with --txt-wildcard-replacement=any"
                ),
                false => hosts::error_chain::chain(&error),
            })
        })?;
        let kind = RecordType::from_number(number).ok_or_else(|| {
            let kind = hickory_proto::rr::RecordType::from(number);
            refused(format!(
                "`{name}` cannot have a record of type {number} ({kind}): it is not supported"
            ))
        })?;
        let data = self.uncompressed(kind).ok_or_else(Failure::malformed)?;
        let data = Data::from_wire(kind, wildcard, &data)
            .map_err(|error| refused(format!("`{name}`: {error}")))?;
        Ok((hostname, data))
    }

    /// Its data with the name in it written out; `None` if it has the wrong length for its type.
    fn uncompressed(&self, kind: RecordType) -> Option<Vec<u8>> {
        let &Entry {
            data, data_start, ..
        } = self.entry;
        let before_name = match kind {
            RecordType::CNAME | RecordType::PTR => 0,
            RecordType::MX => 2,
            RecordType::SRV => 6,
            RecordType::A if data.len() != 4 => return None,
            RecordType::AAAA if data.len() != 16 => return None,
            _ => return (!data.is_empty()).then(|| data.to_vec()),
        };
        let name = WireName::at(self.message, data_start + before_name)?;
        let whole = [data.get(..before_name)?, &name.bytes].concat();
        (name.end == data_start + data.len()).then_some(whole)
    }
}

#[cfg(test)]
mod tests;
