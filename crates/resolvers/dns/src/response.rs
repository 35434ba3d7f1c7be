//! Writes a response directly into the buffer of the caller.
//!
//! Stored data is in wire form already, and an owner is a pointer to a name that the message has: the question, or the
//! target of a CNAME. Names inside data are not compressed.

use crate::codes::{class, kind};
use crate::request::{Edns, HEADER_BYTES, Header, RESPONSE, Request};
use hosts::{Data, Hostname};
use std::net::{IpAddr, Ipv4Addr};

/// A response that is being written.
pub(crate) struct Response<'a> {
    out: &'a mut Vec<u8>,
    header: Header,
    edns: Option<Edns>,
    /// Where the question ends.
    records_at: usize,
    /// The most bytes before the OPT record.
    limit: usize,
    answers: u16,
    authorities: u16,
    /// RA, CD and TC.
    flags: u16,
}

/// The owner of a record: `labels`, and then the name at an offset of the message.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Owner<'a> {
    pub(crate) labels: &'a str,
    /// `None`: the root.
    pub(crate) rest: Option<usize>,
}

/// The data of a record.
#[derive(Copy, Clone, Debug)]
pub(crate) enum Rdata<'a> {
    Stored(&'a Data),
    /// An A record that is not stored, such as that of a lease.
    A(Ipv4Addr),
    /// A PTR record that is derived from a host or a lease.
    Reverse(&'a Hostname),
    /// With its serial.
    Soa(u32),
    Ns,
    LoopMarker,
}

/// The largest response over UDP with EDNS: it fits into the smallest packet of IPv6 (RFC 8200).
pub const UDP_BYTES_MAX: u16 = 1232;

/// The TTL of the generated records: SOA, NS and PTR.
pub(crate) const GENERATED_TTL: u32 = 60;

/// The TTL of the records of a lease: a device may move at any time.
pub(crate) const LEASE_TTL: u32 = 5;

/// How long a resolver may keep a negative answer, in seconds.
const NEGATIVE_TTL: u32 = 5;

/// Refresh, retry and expiry of a secondary, in seconds, and the negative TTL.
const SOA_TIMES: [u32; 4] = [60, 10, 30 * 24 * 3600, NEGATIVE_TTL];

const SERVER: &[u8] = b"\x09localhost\0";
const MAILBOX: &[u8] = b"\x0ahostmaster\x09localhost\0";

const OPT_BYTES: usize = 11;
const AUTHORITATIVE: u16 = 0x0400;
pub(crate) const TRUNCATED: u16 = 0x0200;
pub(crate) const RECURSION_DESIRED: u16 = 0x0100;
pub(crate) const RECURSION_AVAILABLE: u16 = 0x0080;
const CHECKING_DISABLED: u16 = 0x0010;
/// The opcode and RD. An authoritative server clears CD (RFC 4035, section 3.1.6).
const COPIED: u16 = 0x7900;

impl<'a> Response<'a> {
    /// Begins the response to `request`, which will have at most `bytes_max`, unless the question alone is longer.
    pub(crate) fn to(request: &Request<'_>, bytes_max: usize, out: &'a mut Vec<u8>) -> Self {
        let mut response = Self::without_question(request.header, out);
        response.out.extend_from_slice(request.question);
        response.records_at = response.out.len();
        response.edns = request.edns;
        response.limit = bytes_max.saturating_sub(request.edns.map_or(0, |_| OPT_BYTES));
        response
    }

    /// Begins the response to a malformed request.
    pub(crate) fn without_question(header: Header, out: &'a mut Vec<u8>) -> Self {
        out.clear();
        out.extend_from_slice(&[0; HEADER_BYTES]);
        Self {
            out,
            header,
            edns: None,
            records_at: HEADER_BYTES,
            limit: HEADER_BYTES,
            answers: 0,
            authorities: 0,
            flags: 0,
        }
    }

    /// The bytes so far.
    pub(crate) fn len(&self) -> usize {
        self.out.len()
    }

    /// The number of answers so far.
    pub(crate) const fn answers(&self) -> u16 {
        self.answers
    }

    /// Adds a record to the answer section, and returns the offset of its data.
    pub(crate) fn answer(&mut self, owner: Owner<'_>, ttl: u32, data: Rdata<'_>) -> usize {
        if self.is_too_long() {
            return 0;
        }
        self.answers += 1;
        record(self.out, owner, ttl, data)
    }

    /// Adds the SOA record of a negative answer (RFC 2308).
    pub(crate) fn negative(&mut self, zone: Owner<'_>, serial: u32) {
        self.authorities += 1;
        record(self.out, zone, NEGATIVE_TTL, Rdata::Soa(serial));
    }

    /// Copies RD to RA. dnsmasq logs a warning about an upstream server without RA, and Pi-hole shows the warning.
    pub(crate) const fn offer_recursion(&mut self) {
        if self.header.flags & RECURSION_DESIRED != 0 {
            self.flags |= RECURSION_AVAILABLE;
        }
    }

    /// Keeps a forwarder from caching a response that ends without data, at the CNAME whose target is at `target_at`.
    ///
    /// dnsmasq would note that the *target* has no data, and tell that to all devices, also for a name on the Internet.
    /// Over UDP, it caches no response with CD. It ignores that flag over TCP, and does not pass it on to a forwarding
    /// router, so the CNAME also gets a TTL of 0. If dnsmasq `caches_all`, even that, only TC stops it, or CD in the query.
    /// TC is the last resort: dnsmasq 2.90 then passes on no CNAME.
    pub(crate) fn prevent_caching(&mut self, target_at: usize, caches_all: bool) {
        if self.header.flags & RECURSION_DESIRED == 0 || self.is_too_long() {
            return;
        }
        self.flags |= CHECKING_DISABLED;
        if self.authorities == 0
            && let Some(ttl) = self.out.get_mut(target_at - 6..target_at - 2)
        {
            ttl.fill(0);
            if caches_all && self.header.flags & CHECKING_DISABLED == 0 {
                self.flags |= TRUNCATED;
            }
        }
    }

    /// Completes an authoritative response. If it is too long, it has no records and the flag TC.
    pub(crate) fn authoritative(mut self, rcode: u16) {
        let mut flags = AUTHORITATIVE | self.flags;
        if self.is_too_long() {
            self.out.truncate(self.records_at);
            (self.answers, self.authorities) = (0, 0);
            flags |= TRUNCATED;
        }
        self.finish(flags, rcode);
    }

    /// Completes a response without records.
    pub(crate) fn error(self, rcode: u16) {
        self.finish(0, rcode);
    }

    fn is_too_long(&self) -> bool {
        self.out.len() > self.limit
    }

    fn finish(self, flags: u16, rcode: u16) {
        if let Some(edns) = self.edns {
            let [_, high_rcode] = (rcode >> 4).to_be_bytes();
            let dnssec_ok = u8::from(edns.is_dnssec_ok) << 7;
            self.out.push(0);
            self.out.extend(kind::OPT.to_be_bytes());
            self.out.extend(UDP_BYTES_MAX.to_be_bytes());
            self.out.extend([high_rcode, 0, dnssec_ok, 0, 0, 0]);
        }
        let header = [
            self.header.id,
            RESPONSE | (self.header.flags & COPIED) | flags | (rcode & 0xf),
            (self.records_at > HEADER_BYTES).into(),
            self.answers,
            self.authorities,
            self.edns.is_some().into(),
        ];
        for (place, field) in self.out.as_chunks_mut().0.iter_mut().zip(header) {
            *place = field.to_be_bytes();
        }
    }
}

impl Owner<'_> {
    /// `domain`, which is `name` or above it. The message has `name` at the offset `at`, without compression.
    pub(crate) fn within(domain: &str, name: &str, at: usize) -> Self {
        Self {
            labels: "",
            rest: (!domain.is_empty()).then(|| at + name.len() - domain.len()),
        }
    }
}

impl Rdata<'_> {
    pub(crate) fn kind(self) -> u16 {
        match self {
            Self::Stored(data) => data.kind().number(),
            Self::A(_) => kind::A,
            Self::Reverse(_) => kind::PTR,
            Self::Soa(_) => kind::SOA,
            Self::Ns => kind::NS,
            Self::LoopMarker => kind::TXT,
        }
    }
}

/// Appends a record, and returns the offset of its data.
pub(crate) fn record(out: &mut Vec<u8>, owner: Owner<'_>, ttl: u32, data: Rdata<'_>) -> usize {
    labels(out, owner.labels);
    match owner.rest {
        Some(at) => {
            let at = u16::try_from(at).expect("a name is among the first nine of its message");
            out.extend((0xc000 | at).to_be_bytes());
        }
        None => out.push(0),
    }
    out.extend(data.kind().to_be_bytes());
    out.extend(class::IN.to_be_bytes());
    out.extend(ttl.to_be_bytes());
    out.extend([0, 0]);
    let at = out.len();
    match data {
        Rdata::Stored(Data::Address(address)) => match address.ip() {
            IpAddr::V4(ip) => out.extend(ip.octets()),
            IpAddr::V6(ip) => out.extend(ip.octets()),
        },
        Rdata::Stored(Data::Record(record)) => out.extend_from_slice(record.rdata()),
        Rdata::A(ip) => out.extend(ip.octets()),
        Rdata::Reverse(name) => {
            labels(out, name.as_str());
            out.push(0);
        }
        Rdata::Soa(serial) => {
            out.extend_from_slice(SERVER);
            out.extend_from_slice(MAILBOX);
            out.extend(serial.to_be_bytes());
            out.extend_from_slice(SOA_TIMES.map(u32::to_be_bytes).as_flattened());
        }
        Rdata::Ns => out.extend_from_slice(SERVER),
        Rdata::LoopMarker => out.extend_from_slice(crate::loop_marker::RDATA),
    }
    let length = u16::try_from(out.len() - at).expect("a record has at most 2 KiB");
    if let Some(place) = out.get_mut(at - 2..at) {
        place.copy_from_slice(&length.to_be_bytes());
    }
    at
}

/// Appends the labels of a valid name, without the root label.
pub(crate) fn labels(out: &mut Vec<u8>, name: &str) {
    for label in name.split_terminator('.') {
        out.push(u8::try_from(label.len()).expect("a label has at most 63 bytes"));
        out.extend_from_slice(label.as_bytes());
    }
}
