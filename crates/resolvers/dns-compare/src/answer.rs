//! The answer to one question, in a form that can be stored and compared.

use std::collections::BTreeSet;
use std::fmt;
use std::net::IpAddr;

use hickory_proto::op::Message;
use hickory_proto::rr::{self, RData};
use serde::{Deserialize, Serialize};

/// What a resolver has answered. The default is the absence of a reply.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Answer {
    /// The response code; `None` without a reply.
    pub code: Option<u16>,
    /// The records of the asked type as in a zone file, also those behind a CNAME.
    pub data: BTreeSet<String>,
    /// The target of the first CNAME record, if another type was asked.
    pub alias: Option<String>,
    /// Whether the reply has the AA flag.
    pub is_authoritative: bool,
    /// Whether the data is public: it is from an upstream server, and may vary.
    pub is_relayed: bool,
}

/// The type of a record, by its number. Its text is the mnemonic, or `TYPE99` as in RFC 3597.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct RecordType(pub u16);

impl Answer {
    /// Reads a reply. Here, `is_relayed` follows from the AA flag alone.
    pub(crate) fn of(reply: &Message, asked: RecordType) -> Self {
        let mut answer = Self {
            code: Some(reply.metadata.response_code.into()),
            is_authoritative: reply.metadata.authoritative,
            ..Self::default()
        };
        for record in &reply.answers {
            if u16::from(record.record_type()) == asked.0 {
                answer.data.insert(text_of(&record.data));
            } else if matches!(record.data, RData::CNAME(_)) && answer.alias.is_none() {
                answer.alias = Some(text_of(&record.data));
            }
        }
        answer.is_relayed = answer.has_data() && !reply.metadata.authoritative;
        answer
    }

    /// Whether the answer has data or a CNAME record.
    pub fn has_records(&self) -> bool {
        self.has_data() || self.alias.is_some()
    }

    /// Whether the reply is missing, or has an error such as SERVFAIL or REFUSED.
    pub const fn is_failure(&self) -> bool {
        !matches!(self.code, Some(NOERROR | NXDOMAIN))
    }

    pub(crate) fn has_data(&self) -> bool {
        !self.data.is_empty()
    }

    pub(crate) fn is_local(&self) -> bool {
        self.has_data() && !self.is_relayed
    }

    /// The addresses among its data.
    pub fn addresses(&self) -> impl Iterator<Item = IpAddr> {
        self.data.iter().filter_map(|text| text.parse().ok())
    }
}

/// Names are in lower case, and no control character reaches a terminal.
fn text_of(data: &RData) -> String {
    match data {
        RData::TXT(text) => {
            let strings = text.txt_data.iter();
            let quoted = strings.map(|string| format!("\"{}\"", string.escape_ascii()));
            quoted.collect::<Vec<_>>().join(" ")
        }
        RData::CNAME(_) | RData::MX(_) | RData::NS(_) | RData::PTR(_) | RData::SRV(_) => {
            data.to_string().trim_end_matches('.').to_lowercase()
        }
        _ => {
            // `to_string` would panic for a CAA record that hickory cannot display.
            let mut text = String::new();
            match fmt::write(&mut text, format_args!("{data}")) {
                Ok(()) => text.replace(char::is_control, " "),
                Err(fmt::Error) => format!("{data:?}"),
            }
        }
    }
}

impl fmt::Display for Answer {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.has_data() {
            let data = Vec::from_iter(self.data.iter().map(String::as_str)).join(" and ");
            let source = if self.is_relayed { " (public)" } else { "" };
            return write!(out, "{data}{source}");
        }
        match (self.code, &self.alias) {
            (Some(NOERROR), Some(target)) => write!(out, "only CNAME {target}"),
            (Some(NOERROR), None) => out.write_str("no data"),
            (Some(SERVFAIL), _) => out.write_str("SERVFAIL"),
            (Some(NXDOMAIN), _) => out.write_str("NXDOMAIN"),
            (Some(REFUSED), _) => out.write_str("REFUSED"),
            (Some(code), _) => write!(out, "response code {code}"),
            (None, _) => out.write_str("no reply"),
        }
    }
}

impl RecordType {
    pub(crate) const A: Self = Self(1);
    pub(crate) const CNAME: Self = Self(5);
    pub(crate) const PTR: Self = Self(12);
    pub(crate) const MX: Self = Self(15);
    pub(crate) const TXT: Self = Self(16);
    pub(crate) const AAAA: Self = Self(28);
    pub(crate) const SRV: Self = Self(33);

    /// The type that `word` names, in either case.
    pub(crate) fn named(word: &str) -> Option<Self> {
        let word = word.to_ascii_uppercase();
        if let Some(number) = word.strip_prefix("TYPE") {
            return number.parse().ok().map(Self);
        }
        let known = MNEMONICS.iter().find(|(mnemonic, _)| *mnemonic == word);
        known.map(|(_, number)| Self(*number))
    }

    pub(crate) fn on_wire(self) -> rr::RecordType {
        self.0.into()
    }
}

impl fmt::Display for RecordType {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match MNEMONICS.iter().find(|(_, number)| *number == self.0) {
            Some((mnemonic, _)) => out.write_str(mnemonic),
            None => write!(out, "TYPE{}", self.0),
        }
    }
}

impl From<RecordType> for String {
    fn from(record_type: RecordType) -> Self {
        record_type.to_string()
    }
}

impl TryFrom<String> for RecordType {
    type Error = String;

    fn try_from(word: String) -> Result<Self, String> {
        Self::named(&word).ok_or_else(|| format!("{word} is no record type"))
    }
}

pub(crate) const NOERROR: u16 = 0;
pub(crate) const SERVFAIL: u16 = 2;
pub(crate) const NXDOMAIN: u16 = 3;
pub(crate) const REFUSED: u16 = 5;

const MNEMONICS: [(&str, u16); 15] = [
    ("A", 1),
    ("NS", 2),
    ("CNAME", 5),
    ("SOA", 6),
    ("PTR", 12),
    ("MX", 15),
    ("TXT", 16),
    ("AAAA", 28),
    ("SRV", 33),
    ("NAPTR", 35),
    ("SSHFP", 44),
    ("TLSA", 52),
    ("SVCB", 64),
    ("HTTPS", 65),
    ("CAA", 257),
];
