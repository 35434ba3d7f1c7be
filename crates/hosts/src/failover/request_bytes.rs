//! The bytes that a TCP check sends, and their form as a text with escapes.

use std::fmt::{self, Write as _};

use super::policy::InvalidPolicy;
use crate::limits::CHECK_TEXT_BYTES_MAX;
use crate::value::shorten;

/// Up to 128 bytes. Displayed as visible ASCII and inner blanks, with `\r`, `\n`, `\t`, `\\` and `\xHH` for the rest.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(super) struct RequestBytes(Vec<u8>);

impl RequestBytes {
    /// Parses a text with escapes. Any other character stands for its bytes in UTF-8.
    pub(super) fn parse(text: &str) -> Result<Self, InvalidPolicy> {
        let invalid = || InvalidPolicy::Send {
            input: shorten(text),
        };
        let mut bytes = Vec::new();
        let mut rest = text.bytes();
        while let Some(byte) = rest.next() {
            if bytes.len() == CHECK_TEXT_BYTES_MAX {
                return Err(invalid());
            }
            if byte == b'\\' {
                bytes.push(unescape(&mut rest).ok_or_else(invalid)?);
            } else {
                bytes.push(byte);
            }
        }
        Ok(Self(bytes))
    }

    pub(super) fn as_slice(&self) -> &[u8] {
        &self.0
    }
}

/// Reads what follows a backslash.
fn unescape(rest: &mut impl Iterator<Item = u8>) -> Option<u8> {
    match rest.next()? {
        b'r' => Some(b'\r'),
        b'n' => Some(b'\n'),
        b't' => Some(b'\t'),
        b'\\' => Some(b'\\'),
        b'x' => {
            let high = char::from(rest.next()?).to_digit(16)?;
            let low = char::from(rest.next()?).to_digit(16)?;
            u8::try_from(high * 16 + low).ok()
        }
        _ => None,
    }
}

impl fmt::Display for RequestBytes {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, &byte) in self.0.iter().enumerate() {
            let following = self.0.split_at(index + 1).1;
            // An import trims its fields, and the stored form of a probe has the next option after a blank.
            let is_inner =
                index > 0 && !following.is_empty() && !following.starts_with(b"contains=");
            match byte {
                b' ' if !is_inner => out.write_str(r"\x20")?,
                b'"' | b'\'' => out.write_char(byte.into())?,
                _ => write!(out, "{}", byte.escape_ascii())?,
            }
        }
        Ok(())
    }
}
