//! Answers a request from a [`View`], as an authoritative server that never recurses (RFC 1034, section 4.3.2).
//!
//! | Request | Response |
//! |---|---|
//! | a response, less than a header, or unsigned from a sender that is not allowed | none |
//! | malformed; another opcode; EDNS above version 0 | FORMERR; NOTIMP; BADVERS |
//! | an update, or signed | deferred to the caller |
//! | outside the zones, or another class | REFUSED |
//! | no such name; no such type, or only names below it | NXDOMAIN; NOERROR; both with the SOA |
//! | ANY | one set (RFC 8482) |
//! | AXFR, IXFR | see [`Transfer`] |
//! | `port.router-hosts-check.` and any domain, also below one more label, from loopback | [`PORT_SAMPLE_ADDRESS`], or no data |
//! | the [`loop_marker`], from loopback | its TXT record, or no data |
//!
//! The name of a lease comes after hosts and CNAME records, and before wildcards. It makes no name above it exist.
//! Neither does the completed name of a host ([`crate::ShortNames`]). [`crate::relay`] comes first for the node's own dnsmasq.

use crate::codes::{class, kind, opcode, rcode};
use crate::index::Index;
use crate::loop_marker;
use crate::request::{HEADER_BYTES, Header, NAME_BYTES_MAX, Request};
use crate::response::{GENERATED_TTL, LEASE_TTL, Owner, Rdata, Response, UDP_BYTES_MAX};
use crate::reverse;
use crate::transfer::{self, Transfer};
use crate::zone::{View, Zone};
use hosts::limits::CNAMES_MAX;
use hosts::{Address, Host, Hostname, Lookup};
use std::net::Ipv4Addr;
use std::sync::Arc;

/// How a request has arrived.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Transport {
    /// A response has at most 512 bytes, or 1,232 with EDNS.
    Udp,
    /// A response has at most 65,535 bytes.
    Tcp,
}

/// The sender of a request.
#[derive(Copy, Clone, Debug)]
pub struct Asker {
    /// How the request has arrived.
    pub transport: Transport,
    /// Whether it may send unsigned queries.
    pub is_allowed: bool,
    /// Whether it is on this machine, also in a container.
    pub is_loopback: bool,
    /// Whether it may transfer the zone.
    pub may_transfer: bool,
    /// If the caller has verified the signature: the bytes that each response leaves free for its own.
    pub verified: Option<usize>,
}

/// What the caller of [`answer`] has to do.
#[derive(Debug)]
pub enum Outcome<'a> {
    /// Send nothing.
    Ignored,
    /// Send the buffer, a response with this code.
    Answered(u16),
    /// Send the messages of a transfer. Only over TCP.
    Transfer(Transfer<'a>),
    /// Verify the signature, or apply the update: the request is well formed, and the buffer is empty.
    Deferred,
}

/// The address of the name with which the resolver check samples the DNS port. The address is private, so that a resolver
/// that filters such addresses fails the check.
pub const PORT_SAMPLE_ADDRESS: Ipv4Addr = Ipv4Addr::new(192, 168, 255, 254);

/// The first labels of the name with [`PORT_SAMPLE_ADDRESS`].
const PORT_SAMPLE_LABELS: &str = "port.router-hosts-check.";

/// The largest response over UDP without EDNS.
const PLAIN_UDP_BYTES_MAX: u16 = 512;

/// Answers the request in `bytes`. Replaces the content of `out` with the response, if there is a single one.
pub fn answer<'a>(bytes: &'a [u8], view: &'a View, asker: Asker, out: &mut Vec<u8>) -> Outcome<'a> {
    answer_with(bytes, view, None, asker, out)
}

/// `index` is that of `view`.
pub(crate) fn answer_with<'a>(
    bytes: &'a [u8],
    view: &'a View,
    index: Option<&Index>,
    asker: Asker,
    out: &mut Vec<u8>,
) -> Outcome<'a> {
    out.clear();
    let Some(header) = Header::read(bytes) else {
        return Outcome::Ignored;
    };
    let request = Request::read(header, bytes);
    if asker.verified.is_none() && request.is_some_and(|request| request.is_signed) {
        return Outcome::Deferred;
    }
    if !asker.is_allowed {
        return Outcome::Ignored;
    }
    let code = match (header.opcode(), request) {
        (opcode::QUERY | opcode::UPDATE, None) => rcode::FORMERR,
        (_, Some(request)) if request.edns.is_some_and(|edns| edns.version > 0) => rcode::BADVERS,
        (opcode::UPDATE, Some(_)) => return Outcome::Deferred,
        (opcode::QUERY, Some(request)) => match query(request, view, index, asker, out) {
            Ok(outcome) => return outcome,
            Err(code) => code,
        },
        _ => rcode::NOTIMP,
    };
    error_reply(bytes, code, out);
    Outcome::Answered(code)
}

/// Replaces the content of `out` with a response that has only `rcode`, and the question and OPT record of a well-formed
/// request. Returns false if `bytes` are no request.
pub fn error_reply(bytes: &[u8], rcode: u16, out: &mut Vec<u8>) -> bool {
    let Some(header) = Header::read(bytes) else {
        return false;
    };
    match Request::read(header, bytes) {
        Some(request) => Response::to(&request, usize::MAX, out).error(rcode),
        None => Response::without_question(header, out).error(rcode),
    }
    true
}

/// # Errors
/// The code of a response without records.
fn query<'a>(
    request: Request<'a>,
    view: &'a View,
    index: Option<&Index>,
    asker: Asker,
    out: &mut Vec<u8>,
) -> Result<Outcome<'a>, u16> {
    if !matches!(request.class, class::IN | class::ANY) {
        return Err(rcode::REFUSED);
    }
    let mut buffer = [0; NAME_BYTES_MAX];
    let name = request.name(&mut buffer);
    let mut wanted = request.kind;
    if matches!(wanted, kind::AXFR | kind::IXFR) {
        match transfer::begin(request, name, view, asker)? {
            Some(transfer) => return Ok(Outcome::Transfer(transfer)),
            None => wanted = kind::SOA,
        }
    }
    let zone = view.zones().answering(name, asker.is_loopback);
    let is_sample = asker.is_loopback && is_sample(name);
    if zone.is_none() && !is_sample {
        return Err(rcode::REFUSED);
    }
    let mut search = Search {
        view,
        index,
        is_signed: asker.verified.is_some(),
        wanted,
        asker,
        response: Response::to(&request, response_bytes_max(&request, asker), out),
    };
    let code = match is_sample {
        true => search.sample(name, zone),
        false => search.follow(name, zone),
    };
    if asker.is_loopback {
        search.response.offer_recursion();
    }
    search.response.authoritative(code);
    Ok(Outcome::Answered(code))
}

/// The size of the largest response that the sender of `request` takes.
pub(crate) fn response_bytes_max(request: &Request<'_>, asker: Asker) -> usize {
    let bytes_max = match (asker.transport, request.edns) {
        (Transport::Tcp, _) => u16::MAX,
        (Transport::Udp, None) => PLAIN_UDP_BYTES_MAX,
        (Transport::Udp, Some(edns)) => edns.udp_bytes.clamp(PLAIN_UDP_BYTES_MAX, UDP_BYTES_MAX),
    };
    usize::from(bytes_max).saturating_sub(asker.verified.unwrap_or(0))
}

/// Whether `name` is the loop marker, or the sample of the port. The check puts a random label before the sample, because
/// a resolver may serve even a TTL of 0 from its cache.
pub(crate) fn is_sample(name: &str) -> bool {
    let parent = name.split_once('.').map_or("", |(_, parent)| parent);
    name.starts_with(PORT_SAMPLE_LABELS)
        || parent.starts_with(PORT_SAMPLE_LABELS)
        || name == loop_marker::NAME
}

/// Collects the records for one question.
struct Search<'a> {
    view: &'a View,
    index: Option<&'a Index>,
    /// Clients of updates must see only the stored rows, which their prerequisites are checked against.
    is_signed: bool,
    wanted: u16,
    asker: Asker,
    response: Response<'a>,
}

/// What exists at a name.
#[derive(Default)]
struct Node<'a> {
    /// Its own rows, or those of the wildcard that covers it.
    rows: Vec<&'a Arc<Host>>,
    /// Its rows, if the index has them. The other fields are empty then.
    indexed: &'a [Arc<Host>],
    /// The target of its generated PTR record.
    reverse: Option<&'a Hostname>,
    /// The A or PTR record of a lease.
    leased: Option<Rdata<'a>>,
}

/// How the search at one name has ended.
enum Step {
    Done(u16),
    /// At a CNAME, with its target and the offset of that in the response.
    Alias(Hostname, usize),
}

impl<'a> Search<'a> {
    /// Adds the address of the port's sample, or the loop marker. Its TTL is 0, so that it takes no room in a cache.
    fn sample(&mut self, name: &str, zone: Option<&Zone>) -> u16 {
        let (own_kind, data) = if name == loop_marker::NAME {
            (kind::TXT, Rdata::LoopMarker)
        } else {
            (kind::A, Rdata::A(PORT_SAMPLE_ADDRESS))
        };
        if self.wanted == own_kind || self.wanted == kind::ANY {
            let owner = Owner::within(name, name, HEADER_BYTES);
            self.response.answer(owner, 0, data);
        } else {
            self.step(name, HEADER_BYTES, zone, Some(Node::default()));
        }
        rcode::NOERROR
    }

    /// Adds the records of `name`, and of the names that CNAME records lead to. Returns the response code, which is that
    /// of the last name (RFC 6604).
    fn follow(&mut self, name: &str, zone: Option<&Zone>) -> u16 {
        let view = self.view;
        let mut step = self.step(name, HEADER_BYTES, zone, self.node(name));
        let mut seen = Vec::new();
        loop {
            let (target, at) = match step {
                Step::Done(code) => return code,
                Step::Alias(target, at) => (target, at),
            };
            let is_loop = target.as_str() == name || seen.contains(&target);
            let node = self.node(target.as_str());
            let has_rows = node.as_ref().is_some_and(Node::has_records);
            let is_last = seen.len() + 1 == CNAMES_MAX && node.as_ref().is_some_and(Node::is_alias);
            let zone = view
                .zones()
                .answering(target.as_str(), self.asker.is_loopback);
            // The zone `.` has no authority over the names of the Internet.
            let is_ours = has_rows || zone.is_some_and(|zone| !zone.is_root());
            let answers = self.response.answers();
            step = match is_loop || is_last || !is_ours {
                true => Step::Done(rcode::NOERROR),
                false => self.step(target.as_str(), at, zone, node),
            };
            if self.response.answers() == answers {
                let is_tcp = self.asker.transport == Transport::Tcp;
                let caches_all = is_tcp && self.asker.is_loopback && view.caches_all();
                self.response.prevent_caching(at, caches_all);
            }
            seen.push(target);
        }
    }

    /// `None` if the name does not exist.
    fn node(&self, name: &str) -> Option<Node<'a>> {
        if let Some(indexed) = self.index.and_then(|index| index.rows(name)) {
            return Some(Node {
                indexed,
                ..Node::default()
            });
        }
        let visible = self.view.visible();
        let found = match self.is_signed {
            true => visible.lookup(name),
            false => self.view.lookup(name),
        };
        let (rows, exists) = match found {
            Lookup::Rows(mut rows) => {
                rows.extend(self.view.inherited(name, &rows));
                (rows, true)
            }
            Lookup::Wildcard(rows) => (rows, false),
            Lookup::Empty => (Vec::new(), true),
            Lookup::Absent => (Vec::new(), false),
        };
        let addresses = reverse::addresses(name);
        let address = addresses.and_then(|(first, last)| (first == last).then_some(first));
        let own_rows = if exists { rows.as_slice() } else { &[] };
        let leased = self.leased(name, address, own_rows);
        let mut node = Node {
            rows,
            leased,
            ..Node::default()
        };
        if !exists && (leased.is_some() || self.view.generates(name)) {
            // The name exists without stored rows, so no wildcard covers it.
            node.rows.clear();
        } else if !exists && node.rows.is_empty() {
            return None;
        }
        if node.is_alias() && self.view.zones().exactly(name).is_some() {
            // A CNAME cannot be beside the SOA record, so transfers omit it, too.
            node.rows.clear();
        }
        if let Some(address) = address {
            let is_stored = node.rows.iter().any(|row| transfer::replaces_reverse(row));
            node.reverse = visible.reverse(address).filter(|_| !is_stored);
        }
        Some(node)
    }

    /// The record of a lease at a name with these rows. `address` is that of a reverse name.
    fn leased(
        &self,
        name: &str,
        address: Option<Address>,
        rows: &[&Arc<Host>],
    ) -> Option<Rdata<'a>> {
        let has = |kinds: &[u16]| {
            rows.iter()
                .any(|row| kinds.contains(&row.data.kind().number()))
        };
        let leases = (!self.is_signed).then_some(self.view.leases())?;
        match address {
            None if !has(&[kind::A, kind::AAAA, kind::CNAME]) => leases.address(name).map(Rdata::A),
            Some(address) if !has(&[kind::PTR, kind::CNAME]) => {
                leases.reverse(address).map(Rdata::Reverse)
            }
            _ => None,
        }
    }

    /// Adds the IPv6 addresses of the DHCP device with this name, and returns whether it has some.
    fn add_leased_ipv6(&mut self, name: &str, owner: Owner<'_>) -> bool {
        if self.is_signed {
            return false;
        }
        let addresses = self.view.leases().ipv6_addresses(name);
        for &address in addresses {
            self.response
                .answer(owner, LEASE_TTL, Rdata::Stored(&address.into()));
        }
        !addresses.is_empty()
    }

    /// Adds the records of one name, which the response has at the offset `at`.
    fn step(&mut self, name: &str, at: usize, zone: Option<&Zone>, node: Option<Node<'_>>) -> Step {
        let code = node.as_ref().map_or(rcode::NXDOMAIN, |_| rcode::NOERROR);
        let node = node.unwrap_or_default();
        let owner = Owner::within(name, name, at);
        let is_apex = zone.is_some_and(|zone| zone.as_str() == name);
        let generated = match self.wanted {
            kind::SOA | kind::ANY if is_apex => Some(Rdata::Soa(self.view.serial())),
            kind::NS if is_apex => Some(Rdata::Ns),
            kind::PTR | kind::ANY => node.reverse.map(Rdata::Reverse),
            _ => None,
        };
        if let Some(data) = generated {
            self.response.answer(owner, GENERATED_TTL, data);
            return Step::Done(code);
        }
        let is_wanted = |data: &Rdata<'_>| [data.kind(), kind::ANY].contains(&self.wanted);
        if let Some(data) = node.leased.filter(is_wanted) {
            self.response.answer(owner, LEASE_TTL, data);
            return Step::Done(code);
        }
        let kind_of = |row: &Host| row.data.kind().number();
        let rows = node
            .rows
            .iter()
            .copied()
            .chain(node.indexed)
            .map(|row| &**row);
        let chosen = match self.wanted {
            _ if node.is_alias() => kind::CNAME,
            kind::ANY => rows.clone().map(kind_of).min().unwrap_or(kind::ANY),
            wanted => wanted,
        };
        let set = rows.filter(|row| kind_of(row) == chosen);
        if chosen == kind::AAAA && set.clone().next().is_none() && self.add_leased_ipv6(name, owner)
        {
            return Step::Done(code);
        }
        let (ttl, mut last) = (self.view.ttl(set.clone()), None);
        for row in set {
            let data_at = self.response.answer(owner, ttl, Rdata::Stored(&row.data));
            last = Some((row, data_at));
        }
        match (last, zone) {
            (Some((row, data_at)), _) if self.wanted != chosen && self.wanted != kind::ANY => {
                let target = row.record().and_then(|record| record.target());
                return target.map_or(Step::Done(code), |target| Step::Alias(target, data_at));
            }
            (None, Some(zone)) => {
                let apex = Owner::within(zone.as_str(), name, at);
                self.response.negative(apex, self.view.serial());
            }
            _ => {}
        }
        Step::Done(code)
    }
}

impl Node<'_> {
    const fn has_records(&self) -> bool {
        !self.rows.is_empty() || !self.indexed.is_empty() || self.leased.is_some()
    }

    /// Whether it has a CNAME record, which is alone at its name.
    fn is_alias(&self) -> bool {
        let first = self.rows.first();
        first.is_some_and(|row| row.data.kind().number() == kind::CNAME)
    }
}

#[cfg(test)]
pub(crate) mod tests;
