//! The records of a message as ranges of its bytes.
//!
//! A signature covers the received bytes, and an update has records without data: neither needs decoded records.

use hickory_proto::rr::Name;
use hickory_proto::serialize::binary::{BinDecodable as _, BinDecoder};
use hosts::ByteReader;

use crate::request::HEADER_BYTES;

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

/// The class, and the type, that stands for all.
pub(crate) const ANY: u16 = 255;

impl<'a> Sections<'a> {
    /// Splits a message, without following compression pointers. `None`: it is too short or too long for its counts.
    pub(crate) fn of(message: &'a [u8]) -> Option<Self> {
        let mut counts = ByteReader(message.get(4..HEADER_BYTES)?);
        let mut reader = ByteReader(message.get(HEADER_BYTES..)?);
        let mut section = |is_question| -> Option<Vec<Entry<'a>>> {
            let entries =
                (0..counts.u16()?).map(|_| Entry::read(&mut reader, message.len(), is_question));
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

impl<'a> Entry<'a> {
    /// Reads the next entry. Its name is skipped, and may have any length.
    fn read(reader: &mut ByteReader<'a>, message_len: usize, is_question: bool) -> Option<Self> {
        let start = message_len - reader.0.len();
        loop {
            match reader.array()? {
                [0] => break,
                [len @ 1..64] => reader.take(len.into()).map(drop)?,
                [0xc0..=0xff] => break reader.take(1).map(drop)?,
                [_] => return None,
            }
        }
        let (kind, class) = (reader.u16()?, reader.u16()?);
        let (ttl, data) = match is_question {
            true => (0, &[][..]),
            false => (reader.u32()?, reader.counted()?),
        };
        Some(Self {
            start,
            kind,
            class,
            ttl,
            data_start: message_len - reader.0.len() - data.len(),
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
