//! Zone transfers (RFC 5936), and NOTIFY (RFC 1996).
//!
//! IXFR gets the whole zone, as RFC 1995 permits, or only the SOA record: over UDP, and if the secondary is current. There
//! are no delegations, so a zone also contains the names of the zones below it.

use crate::answer::{Asker, Transport};
use crate::codes::{class, kind, opcode, rcode};
use crate::request::{HEADER_BYTES, Header, RESPONSE, Request};
use crate::response::{self, GENERATED_TTL, Owner, Rdata, Response};
use crate::reverse;
use crate::zone::{View, Zone};
use hosts::{Host, Lookup};
use std::borrow::Cow;
use std::{fmt, iter};

/// The messages of a transfer, all from one revision. Each is made when it is needed.
pub struct Transfer<'a> {
    request: Request<'a>,
    zone: &'a Zone,
    entries: Box<dyn Iterator<Item = Entry<'a>> + Send + 'a>,
}

/// A record of a zone.
struct Entry<'a> {
    name: Cow<'a, str>,
    ttl: u32,
    data: Rdata<'a>,
}

/// The length at which a message ends. With its last record and a signature it stays below 16 KiB.
const MESSAGE_BYTES: usize = 12 * 1024;

/// Begins the transfer of the zone `name`; `None` if the answer is its SOA record.
///
/// # Errors
/// The code of a response without records.
pub(crate) fn begin<'a>(
    request: Request<'a>,
    name: &str,
    view: &'a View,
    asker: Asker,
) -> Result<Option<Transfer<'a>>, u16> {
    let is_udp = asker.transport == Transport::Udp;
    if request.kind == kind::AXFR && is_udp {
        return Err(rcode::NOTIMP);
    }
    let zone = view.zones().exactly(name).ok_or(rcode::NOTAUTH)?;
    if !asker.may_transfer {
        return Err(rcode::REFUSED);
    }
    if request.kind == kind::IXFR {
        // Serials are compared modulo 2³² (RFC 1982).
        let ahead = request.serial.ok_or(rcode::FORMERR)?;
        if is_udp || ahead.wrapping_sub(view.serial()) < 1 << 31 {
            return Ok(None);
        }
    }
    let apex = move |data| Entry {
        name: zone.as_str().into(),
        ttl: GENERATED_TTL,
        data,
    };
    let soa = Rdata::Soa(view.serial());
    let entries = [apex(soa), apex(Rdata::Ns)].into_iter();
    let entries = entries.chain(stored(view, zone)).chain(reverse(view, zone));
    Ok(Some(Transfer {
        request,
        zone,
        entries: Box::new(entries.chain([apex(soa)])),
    }))
}

/// Whether the bytes are a query of type AXFR or IXFR.
pub fn is_transfer(bytes: &[u8]) -> bool {
    let request = Header::read(bytes).and_then(|header| Request::read(header, bytes));
    request.is_some_and(|request| matches!(request.kind, kind::AXFR | kind::IXFR))
}

impl Transfer<'_> {
    /// The zone.
    pub const fn zone(&self) -> &Zone {
        self.zone
    }

    /// Replaces the content of `out` with the next message. Returns false after the last one.
    pub fn next(&mut self, out: &mut Vec<u8>) -> bool {
        let zone = self.zone.as_str();
        let mut response = Response::to(&self.request, usize::MAX, out);
        let empty = response.len();
        for Entry { name, ttl, data } in &mut self.entries {
            let labels = name.strip_suffix(zone).unwrap_or(&name);
            let owner = Owner {
                is_wildcard: matches!(data, Rdata::Stored(data) if data.is_wildcard()),
                labels,
                ..Owner::within(zone, zone, HEADER_BYTES)
            };
            response.answer(owner, ttl, data);
            if response.len() >= MESSAGE_BYTES {
                break;
            }
        }
        let has_records = response.len() > empty;
        response.authoritative(rcode::NOERROR);
        has_records
    }
}

impl fmt::Debug for Transfer<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "Transfer({})", self.zone)
    }
}

/// The hosts and records of a zone, each with the TTL of its set.
fn stored<'a>(view: &'a View, zone: &'a Zone) -> impl Iterator<Item = Entry<'a>> + Send {
    let mut rows = view.visible().zone_rows(zone.as_str()).peekable();
    let names = iter::from_fn(move || {
        let (name, first) = rows.next()?;
        let others = iter::from_fn(|| rows.next_if(|(other, _)| *other == name));
        let all = iter::once(first).chain(others.map(|(_, row)| row));
        Some((name.as_str(), all.map(|row| &**row).collect::<Vec<&Host>>()))
    });
    names.flat_map(move |(name, mut rows)| {
        let set_of = |row: &&Host| (row.data.is_wildcard(), row.data.kind().number());
        // A secondary rejects a zone with a CNAME beside its SOA record.
        rows.retain(|row| name != zone.as_str() || set_of(row) != (false, kind::CNAME));
        rows.sort_by_key(set_of);
        let mut entries = Vec::with_capacity(rows.len());
        for set in rows.chunk_by(|one, other| set_of(one) == set_of(other)) {
            let ttl = view.ttl(set.iter().copied());
            entries.extend(set.iter().map(|&row| Entry {
                name: name.into(),
                ttl,
                data: Rdata::Stored(&row.data),
            }));
        }
        entries
    })
}

/// The PTR records of a zone that are derived from hosts.
fn reverse<'a>(view: &'a View, zone: &Zone) -> impl Iterator<Item = Entry<'a>> + Send + use<'a> {
    let visible = view.visible();
    let ranges = reverse::addresses(zone.as_str()).into_iter();
    let lines = ranges.flat_map(|(first, last)| visible.reverse_rows(first, last));
    lines.filter_map(|(address, hostname)| {
        let name = reverse::name(address);
        let is_stored = match visible.lookup(&name) {
            Lookup::Rows(rows) => rows.iter().any(|row| replaces_reverse(row)),
            _ => false,
        };
        (!is_stored).then(|| Entry {
            name: name.into(),
            ttl: GENERATED_TTL,
            data: Rdata::Reverse(hostname),
        })
    })
}

/// Whether a name with this row gets no PTR record from a host.
pub(crate) fn replaces_reverse(row: &Host) -> bool {
    matches!(row.data.kind().number(), kind::PTR | kind::CNAME)
}

/// The flags of a NOTIFY request: its opcode, and AA.
const NOTIFY: u16 = (opcode::NOTIFY << 11) | 0x0400;

/// The NOTIFY request for a zone, with its SOA record.
pub fn notify(id: u16, zone: &Zone, serial: u32) -> Vec<u8> {
    let header = [id, NOTIFY, 1, 1, 0, 0].map(u16::to_be_bytes);
    let mut out = header.as_flattened().to_vec();
    response::labels(&mut out, zone.as_str());
    out.push(0);
    out.extend([kind::SOA, class::IN].map(u16::to_be_bytes).as_flattened());
    let owner = Owner::within(zone.as_str(), zone.as_str(), HEADER_BYTES);
    response::record(&mut out, owner, GENERATED_TTL, Rdata::Soa(serial));
    out
}

/// The id and the code of a response to NOTIFY; `None` if the bytes are something else.
pub fn notified(bytes: &[u8]) -> Option<(u16, u16)> {
    let &[id_high, id_low, high, low, ..] = bytes.first_chunk::<HEADER_BYTES>()?;
    let flags = u16::from_be_bytes([high, low]);
    let is_response = (flags & 0xf800) == RESPONSE | (opcode::NOTIFY << 11);
    is_response.then_some((u16::from_be_bytes([id_high, id_low]), flags & 0xf))
}
