//! The records of a message as ranges of its bytes.
//!
//! A signature covers the received bytes, and an update has records without data: neither needs decoded records.

use hickory_proto::rr::Name;
use hickory_proto::serialize::binary::{BinDecodable as _, BinDecoder};

/// The four sections of a message. In an update, they are zone, prerequisites, updates and additional data.
pub(crate) struct Sections<'a> {
    pub(crate) questions: Vec<Entry<'a>>,
    pub(crate) answers: Vec<Entry<'a>>,
    pub(crate) authorities: Vec<Entry<'a>>,
    pub(crate) additionals: Vec<Entry<'a>>,
}

/// A record, or a question, which has neither TTL nor data.
pub(crate) struct Entry<'a> {
    /// The offset of its name in the message.
    pub(crate) start: usize,
    pub(crate) kind: u16,
    pub(crate) class: u16,
    pub(crate) ttl: u32,
    /// The offset of its data in the message.
    pub(crate) data_start: usize,
    pub(crate) data: &'a [u8],
}

/// The length of the header of a message.
pub(crate) const HEADER_BYTES: usize = 12;

/// The class, and the type, that stands for all.
pub(crate) const ANY: u16 = 255;

impl<'a> Sections<'a> {
    /// Splits a message, without following compression pointers. `None`: it is too short or too long for its counts.
    pub(crate) fn of(message: &'a [u8]) -> Option<Self> {
        let mut counts = Reader(message.get(4..HEADER_BYTES)?);
        let mut reader = Reader(message.get(HEADER_BYTES..)?);
        let mut section = |is_question| -> Option<Vec<Entry<'a>>> {
            let entries = (0..counts.u16()?).map(|_| reader.entry(message.len(), is_question));
            entries.collect()
        };
        let sections = Self {
            questions: section(true)?,
            answers: section(false)?,
            authorities: section(false)?,
            additionals: section(false)?,
        };
        reader.0.is_empty().then_some(sections)
    }
}

/// The bytes that are not read yet.
pub(crate) struct Reader<'a>(pub(crate) &'a [u8]);

impl<'a> Reader<'a> {
    pub(crate) fn take(&mut self, len: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.0.split_at_checked(len)?;
        self.0 = rest;
        Some(taken)
    }

    pub(crate) fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        self.take(N)?.try_into().ok()
    }

    pub(crate) fn u16(&mut self) -> Option<u16> {
        self.array().map(u16::from_be_bytes)
    }

    /// Reads bytes that follow their length.
    pub(crate) fn counted(&mut self) -> Option<&'a [u8]> {
        let len = self.u16()?;
        self.take(len.into())
    }

    fn entry(&mut self, message_len: usize, is_question: bool) -> Option<Entry<'a>> {
        let start = message_len - self.0.len();
        loop {
            match self.array()? {
                [0] => break,
                [len @ 1..64] => self.take(len.into()).map(drop)?,
                [0xc0..=0xff] => break self.take(1).map(drop)?,
                [_] => return None,
            }
        }
        let (kind, class) = (self.u16()?, self.u16()?);
        let (ttl, data) = match is_question {
            true => (0, &[][..]),
            false => (u32::from_be_bytes(self.array()?), self.counted()?),
        };
        Some(Entry {
            start,
            kind,
            class,
            ttl,
            data_start: message_len - self.0.len() - data.len(),
            data,
        })
    }
}

/// A name from a message: uncompressed, and in lower case.
#[derive(Clone, Debug)]
pub(crate) struct WireName {
    pub(crate) bytes: Vec<u8>,
    /// Without a final dot, and with `?` for a dot or a byte within a label that is not visible ASCII.
    pub(crate) text: String,
    /// The offset in the message of the byte after it.
    pub(crate) end: usize,
}

impl WireName {
    /// Reads the name at the offset `start`.
    pub(crate) fn at(message: &[u8], start: usize) -> Option<Self> {
        let mut decoder = BinDecoder::new(message);
        decoder.read_slice(start).ok()?;
        let name = Name::read(&mut decoder).ok()?;
        let (mut bytes, mut text) = (Vec::new(), String::new());
        for label in name.iter() {
            let label = label.to_ascii_lowercase();
            bytes.push(u8::try_from(label.len()).ok()?);
            bytes.extend(&label);
            text.extend((!text.is_empty()).then_some('.'));
            text.extend(label.iter().map(|byte| match byte {
                b'!'..=b'-' | b'/'..=b'~' => char::from(*byte),
                _ => '?',
            }));
        }
        bytes.push(0);
        let end = decoder.index();
        Some(Self { bytes, text, end })
    }
}
