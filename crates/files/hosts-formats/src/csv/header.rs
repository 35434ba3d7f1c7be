//! Finds the header of a CSV file, and with it the separator and the columns.
//!
//! The header is the first record that names an address and a host name. Only its names decide on the separator: in the
//! data, the other separators are part of lists and comments. A line `sep=;` and title lines may precede it.

use super::records::Records;
use crate::columns::Columns;
use crate::host_fields::is_address;
use crate::parsed::{ParseFault, Place};
use crate::text::{is_blank, line_ranges};
use hosts::limits::{FILE_COLUMNS_MAX, FILE_RECORD_BYTES_MAX, HEADER_LINES_MAX};
use hosts::shorten;

/// The header of a file.
pub(super) struct Header {
    /// The ASCII character between two fields.
    pub(super) separator: u8,
    /// What the fields contain.
    pub(super) columns: Columns,
    /// The position of its first byte.
    pub(super) begins: usize,
    /// The first title line above it.
    pub(super) title: Option<Place>,
}

impl Header {
    /// Finds the header; `None` in a file without text.
    ///
    /// # Errors
    /// No record is a valid header, or a host precedes it.
    pub(super) fn find(text: &str) -> Result<Option<Self>, (Place, ParseFault)> {
        let mut lines = lines_with_text(text).peekable();
        let named = lines.peek().and_then(|line| named_separator(line.text));
        if named.is_some() {
            lines.next();
        }
        let separators = named.into_iter().chain(SEPARATORS);
        let lines: Vec<Line<'_>> = lines.take(HEADER_LINES_MAX).collect();
        for (above, line) in lines.iter().enumerate() {
            let candidates = separators.clone().filter_map(|separator| {
                let columns = columns(text, line, separator).ok()?;
                (columns.missing().is_none()).then_some((separator, columns))
            });
            let Some((separator, columns)) = candidates.max_by_key(|(_, found)| found.known())
            else {
                continue;
            };
            let mut above = lines.iter().take(above);
            let title = above.clone().next().map(Line::place);
            if let Some(host) = above.find(|line| address_separator(line.text).is_some()) {
                let why = format!("line {} does, but this one above it is a host", line.number);
                return Err((host.place(), ParseFault::Header { why }));
            }
            return Ok(Some(Self {
                separator,
                columns,
                begins: line.begins,
                title,
            }));
        }
        match lines.first() {
            None => Ok(None),
            Some(first) => Err(explain(text, first, &lines, separators)),
        }
    }
}

/// Why no line is a header: the error of the line that is the most similar to one.
fn explain(
    text: &str,
    first: &Line<'_>,
    lines: &[Line<'_>],
    separators: impl Iterator<Item = u8> + Clone,
) -> (Place, ParseFault) {
    if let Some(separator) = address_separator(first.text) {
        let separator = char::from(separator).escape_default();
        let why =
            format!("this one is a host. Put `ip_address{separator}hostname` or the like above it");
        return (first.place(), ParseFault::Header { why });
    }
    let why = format!("`{}` is not a column", shorten(first.text));
    let mut nearest = (0, first.place(), ParseFault::Header { why });
    for line in lines {
        for separator in separators.clone() {
            let (known, fault) = match columns(text, line, separator) {
                Err(fault) => (usize::MAX, fault),
                Ok(columns) => {
                    let missing = columns.missing().unwrap_or_default();
                    let why = format!("`{missing}` is missing");
                    (columns.known(), ParseFault::Header { why })
                }
            };
            if known > nearest.0 {
                nearest = (known, line.place(), fault);
            }
        }
    }
    (nearest.1, nearest.2)
}

/// The columns that the record beginning with this line names.
fn columns(text: &str, line: &Line<'_>, separator: u8) -> Result<Columns, ParseFault> {
    // The limit bounds the time if a quote is never closed.
    let rest = text.get(line.begins..).unwrap_or_default();
    let ends = (0..4).find_map(|less| rest.get(..FILE_RECORD_BYTES_MAX - less));
    let mut records = Records::of(ends.unwrap_or(rest), separator);
    let fields = match records.next() {
        Some(record) => record.fields?,
        None => Vec::new(),
    };
    Columns::named(fields.into_iter()).map_err(|name| {
        let why = format!("`{name}` is repeated");
        ParseFault::Header { why }
    })
}

/// A line above the data.
struct Line<'a> {
    number: u32,
    begins: usize,
    text: &'a str,
}

impl Line<'_> {
    const fn place(&self) -> Place {
        Place {
            line: self.number,
            record: Some(1),
        }
    }
}

fn lines_with_text(text: &str) -> impl Iterator<Item = Line<'_>> {
    let lines = (1..).zip(line_ranges(text.as_bytes()));
    let lines = lines.map(|(number, range)| Line {
        number,
        begins: range.start,
        text: text.get(range).unwrap_or_default(),
    });
    let is_empty = |c: char| is_blank(c) || c == '"' || SEPARATORS.map(char::from).contains(&c);
    lines.filter(move |line| !line.text.chars().all(is_empty))
}

/// The separators that are recognised by the header.
const SEPARATORS: [u8; 3] = *b",;\t";

/// The separator in a line such as `sep=;`, which Excel reads. A program that did not know it may have added quotes and
/// separators.
fn named_separator(line: &str) -> Option<u8> {
    let line = line.trim_matches([' ', '"']);
    let (name, rest) = line.split_at_checked(4)?;
    let mut rest = rest.bytes();
    let separator = rest.next().filter(u8::is_ascii)?;
    let is_padding = |byte| byte == separator || byte == b'"' || SEPARATORS.contains(&byte);
    let is_named = name.eq_ignore_ascii_case("sep=") && rest.all(is_padding);
    is_named.then_some(separator)
}

/// The separator beside an address that is a field of its own.
fn address_separator(line: &str) -> Option<u8> {
    let is_address = |field: &str| is_address(field.trim_matches(|c| is_blank(c) || c == '"'));
    SEPARATORS.into_iter().find(|separator| {
        let mut fields = line.split(char::from(*separator)).take(FILE_COLUMNS_MAX);
        fields.any(is_address)
    })
}
