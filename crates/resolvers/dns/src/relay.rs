//! Decides which queries of the node's own dnsmasq go on to another server, and makes their responses (ADR 79).
//!
//! dnsmasq can route only a whole name to the node. A row is about less than that, so the node relays the rest.
//!
//! | The name has | The cluster answers | An NXDOMAIN from upstream | A CNAME from upstream |
//! |---|---|---|---|
//! | an address | A, AAAA, HTTPS, SVCB, CNAME, and the types of its records | is an empty answer | is an empty answer |
//! | only other records | their types, and CNAME | is an empty answer | gives its data, under the name |
//! | nothing, but is below a wildcard | nothing | stays | stays |
//! | a CNAME that leaves the cluster | CNAME. The resolver is asked for the target, whose data the name gets | leaves the CNAME alone | gives its data |
//!
//! A public wildcard covers no name with an underscore label, such as `_acme-challenge`.

mod upstreams;

pub use upstreams::Upstreams;

use crate::answer::{Asker, answer, error_reply, is_sample, response_bytes_max};
use crate::codes::{class, kind, opcode, rcode};
use crate::local_domain::{is_public, is_reverse, names_service};
use crate::query::is_truncated;
use crate::request::{HEADER_BYTES, Header, NAME_BYTES_MAX, RESPONSE, Request, skip_name};
use crate::response::{Owner, RECURSION_AVAILABLE, RECURSION_DESIRED, Response, TRUNCATED};
use crate::routes::name_and_parents;
use crate::zone::View;
use hickory_proto::op::{Message, MessageType, OpCode, Query};
use hickory_proto::rr::Name;
use hosts::limits::CNAMES_MAX;
use hosts::{ByteReader, Host, Hostname, Lookup, RecordType};
use std::net::SocketAddr;
use std::sync::Arc;

/// The servers to which a node can relay.
#[derive(Clone, Debug)]
pub struct RelayTargets {
    /// Those of its dnsmasq.
    pub upstreams: Arc<Upstreams>,
    /// The node's own DNS port, as dnsmasq asks it.
    pub port: SocketAddr,
    /// That dnsmasq.
    pub resolver: Option<SocketAddr>,
}

/// A request whose response needs another server.
#[derive(Debug)]
pub struct Relay {
    request: Vec<u8>,
    name: String,
    kind: u16,
    bytes_max: usize,
    /// The response without data.
    empty: Vec<u8>,
    servers: Vec<SocketAddr>,
    local: LocalPart,
}

/// What the cluster has at the name of a relayed query.
#[derive(Debug)]
enum LocalPart {
    Nothing,
    Records,
    Address,
    /// A CNAME that leaves the cluster.
    Alias {
        /// The query for its last target.
        query: Vec<u8>,
        /// The lowest TTL on the way.
        ttl: u32,
        /// The response with the CNAME alone.
        alone: Vec<u8>,
    },
}

/// The types with which a device finds the server of a name.
const ADDRESS_TYPES: [RecordType; 4] = [
    RecordType::A,
    RecordType::AAAA,
    RecordType::HTTPS,
    RecordType::SVCB,
];

impl Relay {
    /// `None` if [`answer`] has the whole response. That holds for each sender but the node's own machine, and for each
    /// name that no line of the servers file can lead to the node.
    pub fn of(bytes: &[u8], view: &View, asker: Asker, targets: &RelayTargets) -> Option<Self> {
        if !asker.is_loopback || !asker.is_allowed {
            return None;
        }
        let request = Request::read(Header::read(bytes)?, bytes).filter(is_plain_query)?;
        let mut buffer = [0; NAME_BYTES_MAX];
        let name = request.name(&mut buffer);
        // Clients of dynamic updates look for the zone.
        let is_of_zone = request.kind == kind::SOA && view.zones().exactly(name).is_some();
        if is_of_zone || is_sample(name) || is_reverse(name) {
            return None;
        }

        let mut local = None;
        let rows = rows_of(view, name);
        if let Some(rows) = rows.as_deref()
            && let Some((target, ttl)) = outside_target(view, rows, request.kind)
        {
            let mut alone = Vec::new();
            answer(bytes, view, asker, &mut alone);
            let query = query_for(&target, &request)?;
            let resolver = targets.resolver?;
            if targets.upstreams.forwards(target.as_str()) {
                local = Some((LocalPart::Alias { query, ttl, alone }, vec![resolver]));
            }
        } else if name.contains('.') {
            let part = local_part(view, name, rows.as_deref(), request.kind)?;
            let is_address = ADDRESS_TYPES
                .map(RecordType::number)
                .contains(&request.kind);
            // The public address must not replace one that the user has set or blocked.
            if !is_address || !targets.upstreams.has_address(name) {
                local = Some((part, targets.upstreams.servers(name, targets.port)));
            }
        }
        let (local, servers) = local.filter(|(_, servers)| !servers.is_empty())?;

        Some(Self {
            request: bytes.to_vec(),
            name: name.to_owned(),
            kind: request.kind,
            bytes_max: response_bytes_max(&request, asker),
            empty: empty_response(&request, name, view),
            servers,
            local,
        })
    }

    /// The name and the type of the request.
    pub fn question(&self) -> (&str, u16) {
        (&self.name, self.kind)
    }

    /// The servers to ask, at least one, in the order of the settings.
    pub fn servers(&self) -> &[SocketAddr] {
        &self.servers
    }

    /// The message for these servers.
    pub fn query(&self) -> &[u8] {
        match &self.local {
            LocalPart::Alias { query, .. } => query,
            _ => &self.request,
        }
    }

    /// The response for the client, with its code. `None` if the server has failed, or `reply` is none for the query.
    pub fn response(&self, reply: &[u8]) -> Option<(Vec<u8>, u16)> {
        let frame = Frame::read(self.query(), reply)?;
        let empty = |flags| Some((with_flags(&self.empty, flags), rcode::NOERROR));
        match (&self.local, frame.code) {
            (LocalPart::Alias { alone, .. }, rcode::NXDOMAIN | rcode::REFUSED) => {
                Some((alone.clone(), u16::from(*alone.get(3)? & 0xf)))
            }
            (_, code) if code != rcode::NOERROR && code != rcode::NXDOMAIN => None,
            _ if is_truncated(reply) => empty(TRUNCATED),
            (LocalPart::Alias { ttl, .. }, _) => self.under_own_name(reply, *ttl),
            (LocalPart::Records | LocalPart::Address, rcode::NXDOMAIN) => empty(0),
            (LocalPart::Address, _) if frame.has_alias => empty(0),
            (LocalPart::Records, _) if frame.has_alias => self.under_own_name(reply, u32::MAX),
            (_, code) => Some((with_flags(reply, RECURSION_AVAILABLE), code)),
        }
    }

    /// The response if no server has replied, with its code.
    pub fn failure(&self) -> (Vec<u8>, u16) {
        let mut out = Vec::new();
        error_reply(&self.request, rcode::SERVFAIL, &mut out);
        (out, rcode::SERVFAIL)
    }

    /// The data at the end of the CNAME records in `reply`, as records of the asked name. With those CNAME records in its
    /// cache, dnsmasq would pass the cluster's rows by.
    fn under_own_name(&self, reply: &[u8], ttl_max: u32) -> Option<(Vec<u8>, u16)> {
        let mut records = Message::from_vec(reply).ok()?.answers;
        let ttl = records
            .iter()
            .map(|record| record.ttl)
            .fold(ttl_max, u32::min);
        records.retain(|record| u16::from(record.record_type()) == self.kind);
        if records.is_empty() {
            return Some((self.empty.clone(), rcode::NOERROR));
        }

        let mut response = Message::from_vec(&self.empty).ok()?;
        let owner = response.queries.first()?.name().clone();
        for record in &mut records {
            record.name = owner.clone();
            record.ttl = ttl;
        }
        response.answers = records;
        response.authorities.clear();
        let mut bytes = response.to_vec().ok()?;
        if bytes.len() > self.bytes_max {
            bytes = with_flags(&self.empty, TRUNCATED);
        }
        Some((bytes, rcode::NOERROR))
    }
}

/// Whether a resolver can have sent it for a device.
fn is_plain_query(request: &Request<'_>) -> bool {
    request.header.opcode() == opcode::QUERY
        && request.header.flags & RECURSION_DESIRED != 0
        && request.class == class::IN
        && !request.is_signed
        && request.edns.is_none_or(|edns| edns.version == 0)
        && !matches!(request.kind, kind::AXFR | kind::IXFR)
}

/// Whether the wildcard with these `rows` leaves `name` to the public servers. One for `*._tcp.DOMAIN` is about such names.
pub(crate) fn is_left_by_wildcard(name: &str, rows: &[&Arc<Host>]) -> bool {
    let is_for_services = rows.iter().any(|row| names_service(row.hostname.as_str()));
    is_public(name) && names_service(name) && !is_for_services
}

/// The rows that answer `name`; none for a lease. `None` if the cluster has nothing for it.
fn rows_of<'a>(view: &'a View, name: &str) -> Option<Vec<&'a Arc<Host>>> {
    let is_leased = view.leases().address(name).is_some();
    match view.lookup(name) {
        Lookup::Rows(mut rows) => {
            rows.extend(view.inherited(name, &rows));
            Some(rows)
        }
        _ if is_leased => Some(Vec::new()),
        Lookup::Wildcard(rows) if !is_left_by_wildcard(name, &rows) => Some(rows),
        _ => None,
    }
}

/// `None` if the cluster answers this type, or the name has no route.
fn local_part(
    view: &View,
    name: &str,
    rows: Option<&[&Arc<Host>]>,
    wanted: u16,
) -> Option<LocalPart> {
    let Some(rows) = rows else {
        let mut parents = name_and_parents(name).skip(1);
        if parents.all(|domain| view.wildcard_of(domain).is_empty()) {
            return None;
        }
        // NXDOMAIN would deny the rows below the name, too (RFC 8020).
        return Some(match view.visible().zone_rows(name).next() {
            Some(_) => LocalPart::Records,
            None => LocalPart::Nothing,
        });
    };

    let has = |kind: u16| rows.iter().any(|row| row.data.kind().number() == kind);
    if has(wanted) || has(kind::CNAME) || matches!(wanted, kind::CNAME | kind::ANY) {
        return None;
    }
    if !has(kind::A) && !has(kind::AAAA) && view.leases().address(name).is_none() {
        return Some(LocalPart::Records);
    }
    let is_owned = ADDRESS_TYPES.map(RecordType::number).contains(&wanted);
    (!is_owned).then_some(LocalPart::Address)
}

/// The name at which the CNAME among `rows` ends, if the cluster has neither an address nor the `wanted` type there. The
/// number is the lowest TTL on the way.
fn outside_target(view: &View, rows: &[&Arc<Host>], wanted: u16) -> Option<(Hostname, u32)> {
    if matches!(wanted, kind::CNAME | kind::ANY) {
        return None;
    }
    let mut link = *rows.first()?;
    let mut ttl = u32::MAX;
    for _ in 0..CNAMES_MAX {
        let target = link.cname_target()?;
        ttl = ttl.min(view.ttl([&**link].into_iter()));
        let rows = rows_of(view, target.as_str());
        if let Some(next) = rows
            .iter()
            .flatten()
            .find(|row| row.cname_target().is_some())
        {
            link = next;
            continue;
        }
        let is_outside = rows.is_none()
            || matches!(
                local_part(view, target.as_str(), rows.as_deref(), wanted),
                Some(LocalPart::Records)
            );
        return is_outside.then_some((target, ttl));
    }
    None
}

/// The query for the type of `request` at another name.
fn query_for(name: &Hostname, request: &Request<'_>) -> Option<Vec<u8>> {
    let name = Name::from_labels(name.as_str().split('.').map(str::as_bytes)).ok()?;
    let mut message = Message::new(request.header.id, MessageType::Query, OpCode::Query);
    message.metadata.recursion_desired = true;
    message.add_query(Query::query(name, request.kind.into()));
    message.to_vec().ok()
}

fn empty_response(request: &Request<'_>, name: &str, view: &View) -> Vec<u8> {
    let zone = view.zones().find(name).map_or("", |zone| zone.as_str());
    let mut out = Vec::new();
    let mut response = Response::to(request, usize::MAX, &mut out);
    response.negative(Owner::within(zone, name, HEADER_BYTES), view.serial());
    response.offer_recursion();
    response.authoritative(rcode::NOERROR);
    out
}

fn with_flags(message: &[u8], flags: u16) -> Vec<u8> {
    let mut message = message.to_vec();
    for (byte, bits) in message.iter_mut().skip(2).zip(flags.to_be_bytes()) {
        *byte |= bits;
    }
    message
}

/// What decides about a reply. Its data stay unread, so a type that this version does not know passes.
struct Frame {
    code: u16,
    /// Whether it has a CNAME record among its answers.
    has_alias: bool,
}

impl Frame {
    /// `None` unless `reply` has the id and the question of `query`.
    fn read(query: &[u8], reply: &[u8]) -> Option<Self> {
        let asked = Request::read(Header::read(query)?, query)?;
        let mut reader = ByteReader(reply);
        let id = reader.u16()?;
        let flags = reader.u16()?;
        let questions = reader.u16()?;
        let answers = reader.u16()?;
        reader.take(4)?;
        let question = reader.take(asked.question.len())?;
        let is_reply = id == asked.header.id && flags & RESPONSE != 0;
        if !is_reply || questions != 1 || !question.eq_ignore_ascii_case(asked.question) {
            return None;
        }

        let mut frame = Self {
            code: flags & 0xf,
            has_alias: false,
        };
        // It may end inside a record.
        if is_truncated(reply) {
            return Some(frame);
        }
        for _ in 0..answers {
            skip_name(&mut reader)?;
            frame.has_alias |= reader.u16()? == kind::CNAME;
            // The class and the TTL, and then the data.
            reader.take(6)?;
            reader.counted()?;
        }
        Some(frame)
    }
}

#[cfg(test)]
mod tests;
