//! Transaction signatures (TSIG, RFC 8945): verifies a request, and signs the messages of its answer.
//!
//! The MAC is verified over the received bytes. The algorithms are HMAC-SHA256 and HMAC-SHA512, without truncation.

use crate::sections::{ANY, Sections, WireName};
use hosts::trust::KeyName;
use hosts::{ByteReader, Sha256, Timestamp};
use ring::hmac;
use std::fmt;

/// The secret of a key.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret(Vec<u8>);

impl Secret {
    /// The secret of the key `name`, whose pinned key has the bytes `salt`, in a cluster whose signing authority has this
    /// private key (ADR 37).
    pub fn derive(authority_key: &[u8], name: &KeyName, salt: &Sha256) -> Self {
        let mut mac = hmac::Context::with_key(&hmac::Key::new(hmac::HMAC_SHA256, authority_key));
        mac.update(b"router-hosts TSIG secret\0");
        mac.update(name.identity().to_string().as_bytes());
        mac.update(salt.as_bytes());
        Self::new(mac.sign().as_ref())
    }

    /// A secret with these bytes.
    pub fn new(bytes: &[u8]) -> Self {
        Self(bytes.to_vec())
    }

    /// Its bytes.
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("Secret(..)")
    }
}

/// The TSIG record of a request, not verified yet.
#[derive(Debug)]
pub struct Signature<'a> {
    /// The message up to this record.
    covered: &'a [u8],
    question: String,
    fields: Fields,
    mac: &'a [u8],
}

/// The data of a TSIG record, apart from the MAC.
#[derive(Clone, Debug)]
struct Fields {
    key: WireName,
    algorithm: WireName,
    /// Seconds since 1970, 48 bits.
    time: u64,
    /// The permitted difference of the clocks, in seconds.
    fudge: u16,
    original_id: u16,
    error: u16,
    other: Vec<u8>,
}

/// A message or its TSIG record cannot be parsed. The answer is FORMERR.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("the message or its signature is malformed")]
pub struct Malformed;

/// Why a signature is not accepted. The answer is NOTAUTH.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum TsigError {
    /// BADKEY.
    #[error("the algorithm {0} is not supported: set hmac-sha256 in the client")]
    Algorithm(String),
    /// BADKEY.
    #[error(
        "the key does not exist or is revoked, or this node does not vote: see `router-hosts dns key list`"
    )]
    Key,
    /// BADSIG.
    #[error("the signature is wrong: compare the secret with `router-hosts dns key show`")]
    Mac,
    /// BADTIME.
    #[error("the clocks of the client and this node differ by {0} s: set them")]
    Time(u64),
    /// BADTRUNC.
    #[error("the signature is truncated: let the client send all of it")]
    Truncated,
}

/// A signature that is not accepted, and the TSIG record of its answer.
#[derive(Debug)]
pub struct Unverified {
    /// The reason.
    pub error: TsigError,
    /// Adds the record. It has a MAC only if that of the request was right.
    pub signer: Box<Signer>,
}

/// Signs the messages of one answer.
#[derive(Debug)]
pub struct Signer {
    key: Option<hmac::Key>,
    fields: Fields,
    /// The MAC of the request, then that of the last signed message.
    prior_mac: Vec<u8>,
    is_first: bool,
}

const TSIG: u16 = 250;
const BADTIME: u16 = 18;

/// The permitted difference of the clocks for answers, in seconds: the value that the RFC recommends.
const FUDGE: u16 = 300;

/// The longest answer that every client accepts.
const ANSWER_BYTES_MAX: usize = 512;

impl<'a> Signature<'a> {
    /// The signature of `message`; `None` if it has none.
    ///
    /// # Errors
    /// [`Malformed`], also if a TSIG record is not the last one, or its MAC has an impossible length.
    pub fn of(message: &'a [u8]) -> Result<Option<Self>, Malformed> {
        let sections = Sections::of(message).ok_or(Malformed)?;
        let records = [&sections.answers, &sections.authorities];
        let records = records.into_iter().flatten().chain(&sections.additionals);
        match records.filter(|record| record.kind == TSIG).count() {
            0 => Ok(None),
            1 => Self::last(message, &sections).map(Some).ok_or(Malformed),
            _ => Err(Malformed),
        }
    }

    fn last(message: &'a [u8], sections: &Sections<'a>) -> Option<Self> {
        let record = sections.additionals.last();
        let record = record.filter(|last| (last.kind, last.class, last.ttl) == (TSIG, ANY, 0))?;
        let algorithm = WireName::at(message, record.data_start)?;
        let mut data = ByteReader(message.get(algorithm.end..)?);
        let time: [u8; 6] = data.array()?;
        let (fudge, mac) = (data.u16()?, data.counted()?);
        let fields = Fields {
            key: WireName::at(message, record.start)?,
            algorithm,
            time: time.iter().fold(0, |all, low| all << 8 | u64::from(*low)),
            fudge,
            original_id: data.u16()?,
            error: data.u16()?,
            other: data.counted()?.to_vec(),
        };
        let full = fields.algorithm().map(mac_len);
        let is_possible = full.is_none_or(|full| (full / 2..=full).contains(&mac.len()));
        let question = WireName::at(message, sections.questions.first()?.start)?;
        (is_possible && data.0.is_empty()).then_some(Self {
            covered: message.get(..record.start)?,
            question: question.text,
            fields,
            mac,
        })
    }

    /// The name of the key, in visible ASCII characters.
    pub fn key(&self) -> &str {
        &self.fields.key.text
    }

    /// The name in the question, or the zone of an update: in lower case, without a final dot.
    pub fn question(&self) -> &str {
        &self.question
    }

    /// The MAC. Once it is verified, it identifies the message.
    pub const fn mac(&self) -> &[u8] {
        self.mac
    }

    /// Verifies it with the `secret` of its key, if there is one, in the order of the RFC.
    ///
    /// # Errors
    /// [`Unverified`].
    pub fn verify(&self, secret: Option<&Secret>, now: Timestamp) -> Result<Signer, Unverified> {
        let Some(algorithm) = self.fields.algorithm() else {
            let name = self.fields.algorithm.text.clone();
            return Err(self.unverified(TsigError::Algorithm(name), None, now));
        };
        let Some(secret) = secret else {
            return Err(self.unverified(TsigError::Key, None, now));
        };
        let key = hmac::Key::new(algorithm, secret.as_bytes());
        let mut mac = hmac::Context::with_key(&key);
        let mut covered = self.covered.to_vec();
        add_to_count(&mut covered, -1);
        self.fields.add_message(&mut mac, &covered, true);
        let expected = mac.sign();
        if !begins_with(&key, expected.as_ref(), self.mac) {
            return Err(self.unverified(TsigError::Mac, None, now));
        }
        let difference = seconds(now).abs_diff(self.fields.time);
        if difference > self.fields.fudge.into() {
            return Err(self.unverified(TsigError::Time(difference), Some(key), now));
        }
        // Otherwise one message would have several MACs, and could be replayed with each.
        if self.mac.len() < expected.as_ref().len() {
            return Err(self.unverified(TsigError::Truncated, Some(key), now));
        }
        Ok(self.signer(Some(key), 0, Vec::new()))
    }

    fn unverified(&self, error: TsigError, key: Option<hmac::Key>, now: Timestamp) -> Unverified {
        let (code, other) = match error {
            TsigError::Mac => (16, Vec::new()),
            TsigError::Algorithm(_) | TsigError::Key => (17, Vec::new()),
            TsigError::Time(_) => (BADTIME, time_bytes(seconds(now)).to_vec()),
            TsigError::Truncated => (22, Vec::new()),
        };
        let signer = Box::new(self.signer(key, code, other));
        Unverified { error, signer }
    }

    fn signer(&self, key: Option<hmac::Key>, error: u16, other: Vec<u8>) -> Signer {
        Signer {
            key,
            fields: Fields {
                fudge: self.fields.fudge.max(FUDGE),
                error,
                other,
                ..self.fields.clone()
            },
            prior_mac: self.mac.to_vec(),
            is_first: true,
        }
    }
}

impl Signer {
    /// The number of bytes that [`sign`](Self::sign) adds.
    pub fn record_len(&self) -> usize {
        let mac = self.key.as_ref().map_or(0, |key| mac_len(key.algorithm()));
        self.fields.record(&vec![0; mac]).len()
    }

    /// Adds a TSIG record to the next message of the answer.
    pub fn sign(&mut self, message: &mut Vec<u8>, now: Timestamp) {
        // A client with another time can verify the answer only if it has its own.
        if self.fields.error == 0 {
            self.fields.time = seconds(now);
        }
        self.prior_mac = match &self.key {
            Some(key) => {
                let mut mac = hmac::Context::with_key(key);
                mac.update(&counted(&self.prior_mac));
                self.fields.add_message(&mut mac, message, self.is_first);
                mac.sign().as_ref().to_vec()
            }
            // The names in the record are those of a stranger, and may be long.
            None if message.len() + self.record_len() > ANSWER_BYTES_MAX => return,
            None => Vec::new(),
        };
        self.is_first = false;
        add_to_count(message, 1);
        message.extend(self.fields.record(&self.prior_mac));
    }
}

impl Fields {
    fn algorithm(&self) -> Option<hmac::Algorithm> {
        match self.algorithm.text.as_str() {
            "hmac-sha256" => Some(hmac::HMAC_SHA256),
            "hmac-sha512" => Some(hmac::HMAC_SHA512),
            _ => None,
        }
    }

    /// Adds a message without its TSIG record to a MAC, and these fields: all for the first message, else the times.
    fn add_message(&self, mac: &mut hmac::Context, message: &[u8], is_first: bool) {
        mac.update(&self.original_id.to_be_bytes());
        mac.update(message.get(2..).unwrap_or_default());
        if is_first {
            mac.update(&self.key.bytes);
            mac.update(&CLASS_AND_TTL);
            mac.update(&self.algorithm.bytes);
        }
        mac.update(&time_bytes(self.time));
        mac.update(&self.fudge.to_be_bytes());
        if is_first {
            mac.update(&self.error.to_be_bytes());
            mac.update(&counted(&self.other));
        }
    }

    fn record(&self, mac: &[u8]) -> Vec<u8> {
        let data: [&[u8]; 7] = [
            &self.algorithm.bytes,
            &time_bytes(self.time),
            &self.fudge.to_be_bytes(),
            &counted(mac),
            &self.original_id.to_be_bytes(),
            &self.error.to_be_bytes(),
            &counted(&self.other),
        ];
        let (kind, data) = (TSIG.to_be_bytes(), counted(&data.concat()));
        [&self.key.bytes[..], &kind, &CLASS_AND_TTL, &data].concat()
    }
}

/// The class ANY and the TTL 0.
const CLASS_AND_TTL: [u8; 6] = [0, 255, 0, 0, 0, 0];

/// Whether `whole` begins with `part`. It compares their MACs, so its time tells nothing about `whole`.
fn begins_with(key: &hmac::Key, whole: &[u8], part: &[u8]) -> bool {
    let start = whole.get(..part.len()).unwrap_or(whole);
    hmac::verify(key, part, hmac::sign(key, start).as_ref()).is_ok()
}

/// Changes the number of additional records in the header of `message`.
fn add_to_count(message: &mut [u8], records: i16) {
    if let Some([high, low]) = message.get_mut(10..12) {
        let count = u16::from_be_bytes([*high, *low]).wrapping_add_signed(records);
        [*high, *low] = count.to_be_bytes();
    }
}

/// Bytes after their length. They are a part of a message, which has at most 65,535.
fn counted(bytes: &[u8]) -> Vec<u8> {
    let len = u16::try_from(bytes.len()).unwrap_or(u16::MAX);
    [&len.to_be_bytes()[..], bytes].concat()
}

fn mac_len(algorithm: hmac::Algorithm) -> usize {
    algorithm.digest_algorithm().output_len()
}

const fn time_bytes(seconds: u64) -> [u8; 6] {
    let [_, _, low @ ..] = seconds.to_be_bytes();
    low
}

fn seconds(time: Timestamp) -> u64 {
    time.as_millis() / 1000
}

#[cfg(test)]
mod tests;
