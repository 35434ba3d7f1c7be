//! Reads the frame of a request (RFC 1035, section 4.1) without allocating.
//!
//! Only the name of the question is read, and it cannot be compressed. Other names are skipped, so no pointer is ever
//! followed, and the time is linear in the length of the message.

use hosts::ByteReader;

use crate::codes::{kind, opcode};

/// The header of a request.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Header {
    pub(crate) id: u16,
    pub(crate) flags: u16,
}

/// A request with one question, or an update of one zone.
#[derive(Copy, Clone, Debug)]
pub(crate) struct Request<'a> {
    pub(crate) header: Header,
    /// Name, type and class as they were received.
    pub(crate) question: &'a [u8],
    pub(crate) kind: u16,
    pub(crate) class: u16,
    pub(crate) edns: Option<Edns>,
    /// Whether its last record is a TSIG.
    pub(crate) is_signed: bool,
    /// The serial that the sender of an IXFR query has.
    pub(crate) serial: Option<u32>,
}

/// The OPT record of a request (RFC 6891).
#[derive(Copy, Clone, Debug)]
pub(crate) struct Edns {
    pub(crate) udp_bytes: u16,
    pub(crate) version: u8,
    pub(crate) is_dnssec_ok: bool,
}

/// The length of a header, and so the offset of the question.
pub(crate) const HEADER_BYTES: usize = 12;

/// The longest name in a message.
pub(crate) const NAME_BYTES_MAX: usize = 255;

/// The flag QR.
pub(crate) const RESPONSE: u16 = 0x8000;

impl Header {
    /// `None` if the bytes are too few, or a response.
    pub(crate) fn read(bytes: &[u8]) -> Option<Self> {
        let mut reader = ByteReader(bytes.get(..HEADER_BYTES)?);
        let (id, flags) = (reader.u16()?, reader.u16()?);
        (flags & RESPONSE == 0).then_some(Self { id, flags })
    }

    pub(crate) const fn opcode(self) -> u16 {
        (self.flags >> 11) & 0xf
    }
}

impl<'a> Request<'a> {
    /// `None` if the message is malformed.
    pub(crate) fn read(header: Header, bytes: &'a [u8]) -> Option<Self> {
        let mut reader = ByteReader(bytes.get(4..)?);
        let (questions, answers) = (reader.u16()?, u32::from(reader.u16()?));
        let before_additional = answers + u32::from(reader.u16()?);
        let records = before_additional + u32::from(reader.u16()?);
        let start = reader.0;
        if questions != 1 || skip_name(&mut reader)?.is_some() {
            return None;
        }
        let (kind, class) = (reader.u16()?, reader.u16()?);
        let mut request = Self {
            header,
            question: start.get(..start.len() - reader.0.len())?,
            kind,
            class,
            edns: None,
            is_signed: false,
            serial: None,
        };
        for index in 0..records {
            let (at, is_root) = (bytes.len() - reader.0.len(), reader.0.first() == Some(&0));
            let pointer = skip_name(&mut reader)?;
            if request.is_signed || pointer.is_some_and(|to| !(HEADER_BYTES..at).contains(&to)) {
                return None;
            }
            let (kind, class, ttl) = (reader.u16()?, reader.u16()?, reader.u32()?);
            let data = ByteReader(reader.counted()?);
            let is_additional = index >= before_additional;
            match kind {
                kind::OPT if is_additional && is_root && request.edns.is_none() => {
                    request.edns = Some(Edns::read(class, ttl, data)?);
                }
                kind::TSIG if is_additional => request.is_signed = true,
                kind::OPT | kind::TSIG => return None,
                kind::SOA if index == answers && header.opcode() == opcode::QUERY => {
                    request.serial = Some(soa_serial(data)?);
                }
                _ => {}
            }
        }
        reader.0.is_empty().then_some(request)
    }

    /// The name of the question as text. A byte that is no ASCII, and a dot inside a label, become `?`, which no stored
    /// name contains. Each label begins at the offset that its length has in the message.
    pub(crate) fn name<'b>(&self, buffer: &'b mut [u8; NAME_BYTES_MAX]) -> &'b str {
        // Without the first length, the root label, type and class.
        let labels = self.question.get(1..self.question.len() - 5);
        let labels = labels.unwrap_or_default();
        let mut left = self.question.first().copied().unwrap_or(0);
        for (to, &byte) in buffer.iter_mut().zip(labels) {
            (*to, left) = match byte {
                _ if left == 0 => (b'.', byte),
                b'.' | 0x80.. => (b'?', left - 1),
                _ => (byte.to_ascii_lowercase(), left - 1),
            };
        }
        let text = buffer.get(..labels.len()).map(str::from_utf8);
        text.and_then(Result::ok)
            .expect("a name fits, and only ASCII was written")
    }
}

impl Edns {
    fn read(class: u16, ttl: u32, mut options: ByteReader<'_>) -> Option<Self> {
        while !options.0.is_empty() {
            options.u16()?;
            options.counted()?;
        }
        let [_, version, flags, _] = ttl.to_be_bytes();
        Some(Self {
            udp_bytes: class,
            version,
            is_dnssec_ok: flags & 0x80 != 0,
        })
    }
}

/// Skips a name, and returns the pointer with which it ends.
pub(crate) fn skip_name(reader: &mut ByteReader<'_>) -> Option<Option<usize>> {
    let mut bytes = 1;
    while bytes <= NAME_BYTES_MAX {
        match reader.array()? {
            [0] => return Some(None),
            [length @ 1..=63] => bytes += 1 + reader.take(length.into())?.len(),
            [high @ 0xc0..=0xff] => {
                let [low] = reader.array()?;
                return Some(Some(u16::from_be_bytes([high & 0x3f, low]).into()));
            }
            _ => return None,
        }
    }
    None
}

/// The serial in the data of an SOA record.
fn soa_serial(mut data: ByteReader<'_>) -> Option<u32> {
    skip_name(&mut data)?;
    skip_name(&mut data)?;
    data.u32()
}
