//! Splits CSV into records and fields (RFC 4180). Any line end outside of quotes ends a record.

use std::ops::Range;

use csv_core::{ReadRecordResult, Reader, ReaderBuilder};

use crate::host_fields::is_address;
use crate::parsed::{ParseFault, Place};
use crate::text::{LineCounter, lines};
use hosts::limits::{FILE_COLUMNS_MAX, FILE_RECORD_BYTES_MAX};

/// Iterates over the records of a file.
pub(super) struct Records<'a> {
    text: &'a str,
    separator: u8,
    reader: Reader,
    lines: LineCounter<'a>,
    /// Bytes read so far.
    read: usize,
    record: u32,
    fields: Vec<u8>,
    ends: Vec<usize>,
}

/// One record.
pub(super) struct Record<'r> {
    pub(super) place: Place,
    /// Its bytes in the text, without the line end.
    pub(super) span: Range<usize>,
    /// Its fields, or the reason why it cannot be split.
    pub(super) fields: Result<Vec<&'r str>, ParseFault>,
    /// Whether a line end follows it. If not, the file may be incomplete.
    pub(super) has_end: bool,
}

impl<'a> Records<'a> {
    /// The records of a text with this ASCII character between fields.
    pub(super) fn of(text: &'a str, separator: u8) -> Self {
        Self {
            text,
            separator,
            reader: ReaderBuilder::new().delimiter(separator).build(),
            lines: LineCounter::of(text.as_bytes()),
            read: 0,
            record: 0,
            fields: vec![0; FILE_RECORD_BYTES_MAX],
            ends: vec![0; FILE_COLUMNS_MAX],
        }
    }

    /// The same records, beginning at this position.
    pub(super) const fn starting_at(mut self, begins: usize) -> Self {
        self.read = begins;
        self
    }

    /// The next record. One that is too large is skipped to its end and returned as an error.
    pub(super) fn next(&mut self) -> Option<Record<'_>> {
        let rest = self.text.get(self.read..).unwrap_or_default();
        // Skip empty lines.
        self.read += rest.len() - rest.trim_start_matches(['\r', '\n']).len();
        let begins = self.read;
        let mut beyond = None;
        let (mut written, mut ended) = (0, 0);
        loop {
            let input = self.text.as_bytes().get(self.read..).unwrap_or_default();
            let (result, read, wrote, ends) = self.reader.read_record(
                input,
                self.fields.get_mut(written..).unwrap_or_default(),
                self.ends.get_mut(ended..).unwrap_or_default(),
            );
            self.read += read;
            (written, ended) = (written + wrote, ended + ends);
            match result {
                // The next call has no input, which means the end of the file.
                ReadRecordResult::InputEmpty => {}
                ReadRecordResult::OutputFull => {
                    beyond = Some(ParseFault::RecordTooLong);
                    (written, ended) = (0, 0);
                }
                ReadRecordResult::OutputEndsFull => {
                    beyond = beyond.or(Some(ParseFault::TooManyFields));
                    (written, ended) = (0, 0);
                }
                ReadRecordResult::Record => break,
                ReadRecordResult::End => return None,
            }
        }
        self.record += 1;
        let place = Place {
            line: self.lines.at(begins),
            record: Some(self.record),
        };
        let raw = self.text.get(begins..self.read).unwrap_or_default();
        let has_end = self.read < self.text.len() || raw.ends_with(['\r', '\n']);
        let is_open = self.read == self.text.len() && ends_in_quotes(raw, self.separator);
        // The first record is the header, which is also read with wrong separators.
        if is_open || self.record > 1 && contains_records(raw, self.separator) {
            beyond = Some(ParseFault::OpenQuote);
        }
        let fields = match beyond {
            Some(fault) => Err(fault),
            None => Ok(self.fields(ended)),
        };
        Some(Record {
            place,
            span: begins..begins + raw.trim_end_matches(['\r', '\n']).len(),
            fields,
            has_end,
        })
    }

    /// The first `count` fields in the buffer.
    fn fields(&self, count: usize) -> Vec<&str> {
        let mut begin = 0;
        let ends = self.ends.get(..count).unwrap_or_default().iter();
        let fields = ends.map(|&end| {
            let field = self.fields.get(begin..end).unwrap_or_default();
            begin = end;
            std::str::from_utf8(field).expect("the text was split at ASCII characters")
        });
        fields.collect()
    }
}

/// Whether a record ends inside quotes. A quote opens at the start of a field, and again directly after a closing one,
/// where the pair stands for a quote character.
fn ends_in_quotes(raw: &str, separator: u8) -> bool {
    let (mut open, mut may_open) = (false, true);
    for byte in raw.bytes() {
        match byte {
            b'"' if open => (open, may_open) = (false, true),
            b'"' if may_open => open = true,
            _ if byte == separator && !open => may_open = true,
            _ if !open => may_open = false,
            _ => {}
        }
    }
    open
}

/// Whether a quoted field contains the records after it. `"TV 55""` has no closing quote, so the next quote of the file
/// closes the field, and text follows it; or a further line has an address in the same place as the first one.
fn contains_records(raw: &str, separator: u8) -> bool {
    let raw = raw.trim_end_matches(['\r', '\n']);
    if !raw.contains('\n') && !raw.contains('\r') {
        return false;
    }
    let mut lines = lines(raw).map(|(_, line)| line);
    let first = lines.next().unwrap_or_default();
    has_text_after_quotes(raw, separator) || lines.any(|line| is_similar(first, line, separator))
}

/// Whether text follows the closing quote of a field with several lines.
fn has_text_after_quotes(raw: &str, separator: u8) -> bool {
    enum At {
        FieldStart,
        Quoted,
        /// Directly after a closing quote. Another one would continue the field.
        Quote,
        /// After a closing quote and blanks.
        Blank,
        Text,
    }
    let (mut at, mut has_lines) = (At::FieldStart, false);
    for byte in raw.bytes() {
        at = match (at, byte) {
            (At::FieldStart, b'"') => {
                has_lines = false;
                At::Quoted
            }
            (At::Quoted, b'"') => At::Quote,
            (At::Quote, b'"') => At::Quoted,
            (At::Quoted, _) => {
                has_lines |= matches!(byte, b'\n' | b'\r');
                At::Quoted
            }
            _ if byte == separator => At::FieldStart,
            (At::Quote | At::Blank, b' ' | b'\t') => At::Blank,
            (At::Quote | At::Blank, _) if has_lines => return true,
            _ => At::Text,
        };
    }
    false
}

/// Whether a line has three fields or more, as records with a comment have, and an address in the same place as the
/// first line of its record.
fn is_similar(first: &str, line: &str, separator: u8) -> bool {
    let separator = char::from(separator);
    let is_address = |field: &str| is_address(field.trim_matches([' ', '"']));
    let mut fields = first.split(separator).zip(line.split(separator));
    line.split(separator).nth(2).is_some()
        && fields.any(|(one, other)| is_address(one) && is_address(other))
}
