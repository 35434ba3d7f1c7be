//! Record data as text, in the form of zone files (RFC 1035, 5.1, and RFC 3597).

use std::fmt::{self, Write as _};

use super::{InvalidRecord, Record, RecordType, wire};
use crate::digest::hex;
use crate::limits::RECORD_TEXT_BYTES_MAX;
use crate::value::{Address, Hostname, shorten};

/// Begins the form that every type has.
const GENERIC: &str = r"\#";

/// Converts the text to wire format, which the caller validates.
pub(super) fn parse(kind: RecordType, text: &str) -> Result<Vec<u8>, InvalidRecord> {
    if text.len() > RECORD_TEXT_BYTES_MAX {
        return Err(InvalidRecord::TooLong);
    }
    let invalid = || InvalidRecord::Text {
        kind,
        input: shorten(text),
    };
    let words: Vec<&str> = text.split_whitespace().collect();
    match (kind, words.as_slice(), kind.numbers_before_name()) {
        (_, [GENERIC, length, digits @ ..], _) => generic(length, digits).ok_or_else(invalid),
        (RecordType::TXT, [first, ..], _) if first.starts_with('"') => {
            quoted(text.trim().as_bytes()).ok_or_else(invalid)
        }
        (RecordType::TXT, [_, ..], _) => Ok(split(text.as_bytes())),
        (RecordType::A | RecordType::AAAA, [address], _) => {
            let ip = Address::parse(address)?.ip();
            let fits = ip.is_ipv4() == (kind == RecordType::A);
            fits.then(|| wire::octets(ip)).ok_or_else(invalid)
        }
        (_, [numbers @ .., target], Some(count)) if numbers.len() == count => {
            let mut rdata = Vec::new();
            for number in numbers {
                rdata.extend(number.parse::<u16>().map_err(|_| invalid())?.to_be_bytes());
            }
            if *target != "." || count == 0 {
                let stored = Hostname::stored(target.strip_suffix('.').unwrap_or(target));
                let name = stored.or_else(|_| Hostname::parse(target))?;
                rdata.extend(
                    name.as_str()
                        .split('.')
                        .flat_map(|label| split(label.as_bytes())),
                );
            }
            rdata.push(0);
            Ok(rdata)
        }
        _ => Err(invalid()),
    }
}

fn generic(length: &str, words: &[&str]) -> Option<Vec<u8>> {
    let digits = words.iter().flat_map(|word| word.chars());
    let digits: Vec<u32> = digits.map(|c| c.to_digit(16)).collect::<Option<_>>()?;
    let (pairs, odd) = digits.as_chunks::<2>();
    if !odd.is_empty() || length.parse() != Ok(pairs.len()) {
        return None;
    }
    let bytes = pairs
        .iter()
        .map(|[high, low]| u8::try_from(high * 16 + low));
    bytes.map(Result::ok).collect()
}

/// Reads strings in quotes, in which `\` precedes a character or the three decimal digits of a byte.
fn quoted(mut text: &[u8]) -> Option<Vec<u8>> {
    let mut rdata = Vec::new();
    while !text.is_empty() {
        let mut string = Vec::new();
        text = text.strip_prefix(b"\"")?;
        loop {
            let (byte, rest) = match text {
                [b'"', rest @ ..] => break text = rest.trim_ascii_start(),
                [b'\\', b'0'..=b'9', ..] => {
                    let (digits, rest) = text.get(1..)?.split_at_checked(3)?;
                    (std::str::from_utf8(digits).ok()?.parse().ok()?, rest)
                }
                [b'\\', byte, rest @ ..] | [byte, rest @ ..] => (*byte, rest),
                [] => return None,
            };
            string.push(byte);
            text = rest;
        }
        rdata.extend(split(&string));
    }
    Some(rdata)
}

/// The bytes as strings of at most 255, each after its length.
fn split(bytes: &[u8]) -> Vec<u8> {
    let mut rdata = Vec::new();
    for piece in bytes.chunks(usize::from(u8::MAX)) {
        rdata.extend(u8::try_from(piece.len()));
        rdata.extend(piece);
    }
    match rdata.is_empty() {
        true => vec![0],
        false => rdata,
    }
}

impl fmt::Display for Record {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rdata = self.rdata();
        if let Some(ip) = self.ip() {
            return write!(out, "{ip}");
        }
        if let Some(count) = self.kind().numbers_before_name() {
            for number in rdata.as_chunks::<2>().0.iter().take(count) {
                write!(out, "{} ", u16::from_be_bytes(*number))?;
            }
            return write!(
                out,
                "{}.",
                self.target().as_ref().map_or("", Hostname::as_str)
            );
        }
        let Some(strings) = wire::strings(rdata).filter(|_| self.kind() == RecordType::TXT) else {
            return write!(out, "{GENERIC} {} {}", rdata.len(), hex(rdata));
        };
        for (place, string) in strings.into_iter().enumerate() {
            out.write_str(if place == 0 { "\"" } else { " \"" })?;
            for &byte in string {
                match byte {
                    b'"' | b'\\' => write!(out, "\\{}", char::from(byte)),
                    b' '..=b'~' => out.write_char(char::from(byte)),
                    _ => write!(out, "\\{byte:03}"),
                }?;
            }
            out.write_char('"')?;
        }
        Ok(())
    }
}
