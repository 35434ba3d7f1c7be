//! The numbers of the protocol that answers use, from the IANA registry of DNS parameters.

/// Response codes.
pub mod rcode {
    /// No error; the answer may be empty.
    pub const NOERROR: u16 = 0;
    /// The request is malformed.
    pub const FORMERR: u16 = 1;
    /// The server cannot answer at the moment.
    pub const SERVFAIL: u16 = 2;
    /// The name does not exist.
    pub const NXDOMAIN: u16 = 3;
    /// The server does not support this kind of request.
    pub const NOTIMP: u16 = 4;
    /// The server does not answer this name, or this sender.
    pub const REFUSED: u16 = 5;
    /// The server does not have the zone, or the signature is wrong.
    pub const NOTAUTH: u16 = 9;
    /// The server does not support this version of EDNS.
    pub const BADVERS: u16 = 16;
}

pub(crate) mod opcode {
    pub(crate) const QUERY: u16 = 0;
    pub(crate) const NOTIFY: u16 = 4;
    pub(crate) const UPDATE: u16 = 5;
}

pub(crate) mod kind {
    pub(crate) const A: u16 = 1;
    pub(crate) const NS: u16 = 2;
    pub(crate) const CNAME: u16 = 5;
    pub(crate) const SOA: u16 = 6;
    pub(crate) const PTR: u16 = 12;
    pub(crate) const TXT: u16 = 16;
    pub(crate) const AAAA: u16 = 28;
    pub(crate) const OPT: u16 = 41;
    pub(crate) const TSIG: u16 = 250;
    pub(crate) const IXFR: u16 = 251;
    pub(crate) const AXFR: u16 = 252;
    pub(crate) const ANY: u16 = 255;
}

pub(crate) mod class {
    pub(crate) const IN: u16 = 1;
    pub(crate) const ANY: u16 = 255;
}
