//! Bytes of a file as text: its size, line ends, blanks and line numbers.
//!
//! A line ends with LF, CRLF, CR or CR CR LF, which is a CRLF whose LF was converted again.

use std::borrow::Cow;
use std::iter;
use std::ops::Range;

use super::parsed::ParseFault;
use hosts::decode_text;
use hosts::limits::FILE_BYTES_MAX;

pub(crate) const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

/// Decodes a file, without a leading byte order mark.
///
/// # Errors
/// It is too large. The error comes with line 1.
pub(crate) fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, (u32, ParseFault)> {
    if bytes.len() > FILE_BYTES_MAX {
        return Err((1, ParseFault::FileTooLarge));
    }
    Ok(decode_text(bytes))
}

/// Decodes a text of another format than those in this crate: LF ends each line, and NULs at the end are removed.
///
/// # Errors
/// The line of the first error, counted from 1, and the error.
pub fn plain_text(bytes: &[u8]) -> Result<String, (u32, ParseFault)> {
    let text = decode(bytes)?;
    let text = text.trim_end_matches('\0');
    if let Some(nul) = text.find('\0') {
        return Err((LineCounter::of(text.as_bytes()).at(nul), ParseFault::Nul));
    }
    // Most files need no change. Searching for a character takes a fraction of the time of splitting all lines.
    if !text.contains('\r') {
        return Ok(text.to_owned());
    }
    let mut plain = String::with_capacity(text.len());
    for (number, line) in lines(text) {
        if number > 1 {
            plain.push('\n');
        }
        plain.push_str(line);
    }
    Ok(plain)
}

/// Whether a character separates words: a tab or any space, also one that does not break a line, or a byte order mark
/// inside of a file, which results from concatenating files.
pub(crate) fn is_blank(c: char) -> bool {
    match c {
        ' ' | '\t' | '\u{feff}' => true,
        _ => !c.is_ascii() && c.is_whitespace() && !c.is_control(),
    }
}

/// The positions of all lines, without their ends. After a line end at the end of the text, there is an empty line.
pub(crate) fn line_ranges(bytes: &[u8]) -> impl Iterator<Item = Range<usize>> {
    let mut next = Some(0);
    iter::from_fn(move || {
        let begins = next?;
        let rest = bytes.get(begins..)?;
        let Some(length) = rest.iter().position(|byte| matches!(byte, b'\n' | b'\r')) else {
            next = None;
            return Some(begins..bytes.len());
        };
        let ends = begins + length;
        next = Some(
            ends + match rest.get(length..) {
                Some([b'\r', b'\r', b'\n', ..]) => 3,
                Some([b'\r', b'\n', ..]) => 2,
                _ => 1,
            },
        );
        Some(begins..ends)
    })
}

/// All lines of a text with their numbers, counted from 1.
pub(crate) fn lines(text: &str) -> impl Iterator<Item = (u32, &str)> {
    let lines = line_ranges(text.as_bytes()).map(|range| text.get(range).unwrap_or_default());
    (1..).zip(lines)
}

/// Counts lines while it reads each byte once.
pub(super) struct LineCounter<'a> {
    bytes: &'a [u8],
    counted: usize,
    line: u32,
}

impl<'a> LineCounter<'a> {
    pub(super) const fn of(bytes: &'a [u8]) -> Self {
        Self {
            bytes,
            counted: 0,
            line: 1,
        }
    }

    /// The line of the byte at `offset`, counted from 1. Offsets must not decrease.
    pub(super) fn at(&mut self, offset: usize) -> u32 {
        let passed = self.bytes.get(self.counted..offset).unwrap_or_default();
        // Counting one character is several times as fast.
        let lines = match passed.contains(&b'\r') {
            true => self.line_ends(passed),
            false => passed.iter().filter(|byte| **byte == b'\n').count(),
        };
        self.line += u32::try_from(lines).expect("a file has fewer bytes than `u32::MAX`");
        self.counted = self.counted.max(offset);
        self.line
    }

    /// The number of line ends in the next bytes.
    fn line_ends(&self, passed: &[u8]) -> usize {
        let ends = (self.counted..)
            .zip(passed)
            .filter(|(place, byte)| match byte {
                b'\n' => true,
                b'\r' => !matches!(
                    self.bytes.get(place + 1..),
                    Some([b'\n', ..] | [b'\r', b'\n', ..])
                ),
                _ => false,
            });
        ends.count()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_end_with_lf_crlf_cr_or_cr_cr_lf() {
        let text = "a\nb\r\nc\rd\r\r\ne\r\r\r\n";
        let found: Vec<_> = lines(text).collect();
        let expected = [
            (1, "a"),
            (2, "b"),
            (3, "c"),
            (4, "d"),
            (5, "e"),
            (6, ""),
            (7, ""),
        ];
        assert_eq!(found, expected);
        let mut counter = LineCounter::of(text.as_bytes());
        for ((line, _), range) in found.iter().zip(line_ranges(text.as_bytes())) {
            assert_eq!(counter.at(range.start), *line);
            assert_eq!(counter.at(range.end), *line);
        }
    }

    #[test]
    fn the_size_of_a_file_is_limited() {
        let large = vec![b' '; FILE_BYTES_MAX + 1];
        assert_eq!(decode(&large), Err((1, ParseFault::FileTooLarge)));
        assert!(decode(&large[1..]).is_ok());
    }

    #[test]
    fn the_encodings_and_line_ends_of_editors_are_read() {
        let text = "a = 1\n# Gerät\nb = 2\n";
        let utf16 = |order: fn(u16) -> [u8; 2]| {
            let units = "\u{feff}".encode_utf16().chain(text.encode_utf16());
            units.flat_map(order).collect::<Vec<_>>()
        };
        for bytes in [
            format!("\u{feff}{text}").into_bytes(),
            text.replace('\n', "\r").into_bytes(),
            text.replace('\n', "\r\n").into_bytes(),
            format!("{text}\0\0\0").into_bytes(),
            b"a = 1\n# Ger\xe4t\nb = 2\n".to_vec(),
            utf16(u16::to_le_bytes),
            utf16(u16::to_be_bytes),
        ] {
            assert_eq!(plain_text(&bytes).as_deref(), Ok(text));
        }
    }
}
