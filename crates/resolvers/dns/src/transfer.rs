//! Zone transfers (RFC 5936), NOTIFY (RFC 1996), and the query for the serial of a secondary.
//!
//! IXFR (RFC 1995) gets only the SOA record over UDP, and if the secondary is current. It gets the difference if the caller
//! has the view that the secondary has, and else the whole zone. There are no delegations, so a zone also contains the names
//! of the zones below it.
//!
//! A wildcard also covers the names that exist only because of underscore labels below them. A secondary follows RFC 4592,
//! so each such name gets two copies of the wildcard: at the name, and as the wildcard of the name.

use crate::answer::{Asker, Transport};
use crate::codes::{class, kind, opcode, rcode};
use crate::name_set::NameSet;
use crate::request::{HEADER_BYTES, Header, Request};
use crate::response::{self, GENERATED_TTL, Owner, Rdata, Response};
use crate::reverse;
use crate::zone::{View, Zone};
use hickory_proto::op::{Message, MessageType};
use hickory_proto::rr::RData;
use hosts::{Address, Host, Hostname, Lookup};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::{fmt, iter};

/// The messages of a transfer, all from one revision. Each is made when it is needed.
pub struct Transfer<'a> {
    request: Request<'a>,
    zone: &'a Zone,
    view: &'a View,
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
    let rows = view.visible().zone_rows(zone.as_str());
    let entries = entries
        .chain(stored(view, zone, rows))
        .chain(copies(view, zone));
    let entries = entries.chain(reverse(view, reverse::addresses(zone.as_str())));
    Ok(Some(Transfer {
        request,
        zone,
        view,
        entries: Box::new(entries.chain([apex(soa)])),
    }))
}

/// Whether the bytes are a query of type AXFR or IXFR.
pub fn is_transfer(bytes: &[u8]) -> bool {
    transfer_request(bytes).is_some()
}

/// Whether they are such a query without EDNS, as Unbound sends it. Those of `dig` have EDNS.
pub fn is_plain_transfer(bytes: &[u8]) -> bool {
    transfer_request(bytes).is_some_and(|request| request.edns.is_none())
}

fn transfer_request(bytes: &[u8]) -> Option<Request<'_>> {
    let request = Request::read(Header::read(bytes)?, bytes)?;
    matches!(request.kind, kind::AXFR | kind::IXFR).then_some(request)
}

impl<'a> Transfer<'a> {
    /// Reduces the transfer to the difference from `before`, if the request is an IXFR query with the serial of that view.
    /// Call it before the first message. The difference is held in memory.
    pub fn reduce_to_changes(&mut self, before: &'a View) {
        if self.request.kind != kind::IXFR || self.request.serial != Some(before.serial()) {
            return;
        }
        let zone = self.zone;
        let names = self.view.changed_names(before);
        let mut removed = changeable(before, zone, &names);
        let mut added = changeable(self.view, zone, &names);
        added.retain(|bytes, _| removed.remove(bytes).is_none());

        let soa = |view: &View| Entry {
            name: zone.as_str().into(),
            ttl: GENERATED_TTL,
            data: Rdata::Soa(view.serial()),
        };
        let mut entries = vec![soa(self.view), soa(before)];
        entries.extend(removed.into_values());
        entries.push(soa(self.view));
        entries.extend(added.into_values());
        entries.push(soa(self.view));
        self.entries = Box::new(entries.into_iter());
    }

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

/// The entries that a change of `names` can affect, by their bytes. CNAME records and copies depend on other names.
fn changeable<'a>(view: &'a View, zone: &'a Zone, names: &NameSet) -> BTreeMap<Vec<u8>, Entry<'a>> {
    let rows = view.visible().zone_rows(zone.as_str());
    let rows: Vec<_> = rows
        .filter(|(name, row)| {
            row.data.kind().number() == kind::CNAME || names.contains(name.as_str())
        })
        .collect();
    let mut entries = Vec::from_iter(stored(view, zone, rows.into_iter()));
    entries.extend(copies(view, zone));
    for address in names
        .iter()
        .filter(|name| zone.contains(name))
        .filter_map(reverse::address)
    {
        entries.extend(reverse(view, Some((address, address))));
    }

    let mut by_bytes = BTreeMap::new();
    for entry in entries {
        let mut bytes = Vec::new();
        let owner = Owner {
            labels: &entry.name,
            rest: None,
        };
        response::record(&mut bytes, owner, entry.ttl, entry.data);
        by_bytes.insert(bytes, entry);
    }
    by_bytes
}

/// The entries for hosts and records of a zone. The `rows` of a name follow each other.
fn stored<'a>(
    view: &'a View,
    zone: &'a Zone,
    rows: impl Iterator<Item = (&'a Hostname, &'a Arc<Host>)> + Send,
) -> impl Iterator<Item = Entry<'a>> + Send {
    let mut rows = rows.peekable();
    let names = iter::from_fn(move || {
        let (name, first) = rows.next()?;
        let others = iter::from_fn(|| rows.next_if(|(other, _)| *other == name));
        let all = iter::once(first).chain(others.map(|(_, row)| row));
        Some((name.as_str(), all.map(|row| &**row).collect::<Vec<&Host>>()))
    });
    names.flat_map(move |(name, mut rows)| {
        // A secondary rejects a zone with a CNAME beside its SOA record.
        let is_alias =
            |row: &Host| !row.data.is_wildcard() && row.data.kind().number() == kind::CNAME;
        rows.retain(|row| name != zone.as_str() || !is_alias(row));
        sets(view, rows, &|row| match row.data.is_wildcard() {
            true => format!("*.{name}").into(),
            false => name.into(),
        })
    })
}

/// The copies of wildcards for the covered names above underscore labels.
fn copies<'a>(view: &'a View, zone: &'a Zone) -> impl Iterator<Item = Entry<'a>> + Send {
    let visible = view.visible();
    let mut names = BTreeSet::new();
    let rows = visible.zone_rows(zone.as_str());
    for (name, _) in rows.take_while(|_| visible.records_len() > 0) {
        let (mut rest, mut is_above) = (name.as_str(), false);
        while let Some((label, parent)) = rest.split_once('.').filter(|it| zone.contains(it.1)) {
            (rest, is_above) = (parent, is_above || label.starts_with('_'));
            names.extend(is_above.then_some(parent));
        }
    }
    names.into_iter().flat_map(move |name| {
        let Lookup::Wildcard(rows) = visible.lookup(name) else {
            return Vec::new();
        };
        let rows: Vec<&Host> = rows.into_iter().map(|row| &**row).collect();
        let mut entries = sets(view, rows.clone(), &|_| format!("*.{name}").into());
        if !view.generates(name) {
            entries.extend(sets(view, rows, &|_| name.into()));
        }
        entries
    })
}

/// The rows of one name and of its wildcard, each with the TTL of its set.
fn sets<'a>(
    view: &View,
    mut rows: Vec<&'a Host>,
    owner: &dyn Fn(&Host) -> Cow<'a, str>,
) -> Vec<Entry<'a>> {
    let set_of = |row: &&Host| (row.data.is_wildcard(), row.data.kind().number());
    rows.sort_by_key(set_of);
    let mut entries = Vec::with_capacity(rows.len());
    for set in rows.chunk_by(|one, other| set_of(one) == set_of(other)) {
        let ttl = view.ttl(set.iter().copied());
        entries.extend(set.iter().map(|&row| Entry {
            name: owner(row),
            ttl,
            data: Rdata::Stored(&row.data),
        }));
    }
    entries
}

/// The PTR records that are derived from the hosts in a range of addresses.
fn reverse(
    view: &View,
    range: Option<(Address, Address)>,
) -> impl Iterator<Item = Entry<'_>> + Send {
    let visible = view.visible();
    let ranges = range.into_iter();
    let lines = ranges.flat_map(|(first, last)| visible.reverse_rows(first, last));
    lines.filter_map(|(address, hostname)| {
        let name = address.reverse_name();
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
    let mut out = about_soa([id, NOTIFY, 1, 1, 0, 0], zone);
    let owner = Owner::within(zone.as_str(), zone.as_str(), HEADER_BYTES);
    response::record(&mut out, owner, GENERATED_TTL, Rdata::Soa(serial));
    out
}

/// The query for the SOA record of a zone. It has no RD: a resolver must not ask other servers.
pub fn serial_query(id: u16, zone: &Zone) -> Vec<u8> {
    about_soa([id, 0, 1, 0, 0, 0], zone)
}

/// A header, and the question for the SOA record of a zone.
fn about_soa(header: [u16; 6], zone: &Zone) -> Vec<u8> {
    let mut out = header.map(u16::to_be_bytes).as_flattened().to_vec();
    response::labels(&mut out, zone.as_str());
    out.push(0);
    out.extend([kind::SOA, class::IN].map(u16::to_be_bytes).as_flattened());
    out
}

/// The response of a secondary to [`notify`] or [`serial_query`].
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct SecondaryResponse {
    /// The id of the request.
    pub id: u16,
    /// The response code.
    pub code: u16,
    /// The serial in an authoritative answer.
    pub serial: Option<u32>,
}

impl SecondaryResponse {
    /// `None` if the bytes are no response.
    pub fn read(bytes: &[u8]) -> Option<Self> {
        let message = Message::from_vec(bytes).ok()?;
        let head = &message.metadata;
        let serial = match message.answers.first().map(|record| &record.data) {
            Some(RData::SOA(soa)) if head.authoritative => Some(soa.serial),
            _ => None,
        };
        (head.message_type == MessageType::Response).then_some(Self {
            id: head.id,
            code: head.response_code.into(),
            serial,
        })
    }
}
