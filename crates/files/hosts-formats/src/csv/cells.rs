//! CSV as rows of cells, for code that corrects a file before a node parses it.
//!
//! Encodings, records and titles are read by the code of the parser, so both see the same table.

use std::borrow::Cow;
use std::iter;
use std::ops::Range;

use hosts::Hostname;

use super::first_column;
use super::header::Header;
use super::records::Records;
use crate::columns::{Column, Columns, known_name, shown};
use crate::parsed::Place;
use crate::{host_fields, text};

/// Decodes a file; `None` if it is too large. The parser reads the result as it reads the file.
pub fn decode(file: &[u8]) -> Option<Cow<'_, str>> {
    let text = text::decode(file).ok()?;
    Some(first_column::restored(&text).map_or(text, Cow::Owned))
}

/// The separator and the first byte of the header, if the parser finds one.
pub fn header(text: &str) -> Option<(u8, usize)> {
    let header = Header::find(text).ok()??;
    Some((header.separator, header.begins))
}

/// The rows from the byte `begins` on, without empty ones.
pub fn rows(text: &str, separator: u8, begins: usize) -> impl Iterator<Item = CellRow> {
    let mut records = Records::of(text, separator).starting_at(begins);
    iter::from_fn(move || {
        loop {
            let record = records.next()?;
            let is_empty = |field: &&str| host_fields::trim(field).is_empty();
            if matches!(&record.fields, Ok(fields) if fields.iter().all(is_empty)) {
                continue;
            }
            let fields = record.fields.unwrap_or_default();
            return Some(CellRow {
                place: record.place,
                span: record.span,
                cells: fields.into_iter().map(str::to_owned).collect(),
                has_end: record.has_end,
            });
        }
    })
}

/// One record of a file.
#[derive(Clone, Debug)]
pub struct CellRow {
    pub place: Place,
    /// Its bytes in the text, without the line end.
    pub span: Range<usize>,
    /// Empty if the record cannot be split.
    pub cells: Vec<String>,
    /// Whether a line end follows it.
    pub has_end: bool,
}

impl CellRow {
    /// A cell without the blanks around it; empty if the row is shorter.
    pub fn cell(&self, column: usize) -> &str {
        let cell = self.cells.get(column);
        cell.map_or("", |cell| host_fields::trim(cell))
    }
}

/// Writes the record that replaces `original`. It has as many lines, so later records keep their line numbers.
pub fn replacement(original: &str, cells: &[String], separator: u8) -> String {
    let separator = char::from(separator);
    let mut record = String::new();
    for (column, cell) in cells.iter().enumerate() {
        if column > 0 {
            record.push(separator);
        }
        if cell.contains([separator, '"', '\r', '\n']) {
            record.push_str(&format!("\"{}\"", cell.replace('"', "\"\"")));
        } else {
            record.push_str(cell);
        }
    }
    let lost_lines = line_count(original).saturating_sub(line_count(&record));
    record + &"\n".repeat(lost_lines)
}

/// The number of lines of a text, with any kind of line end.
pub fn line_count(text: &str) -> usize {
    text::lines(text).count()
}

/// What a title means to the parser.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Meaning {
    Id,
    Address,
    Ipv6,
    Name,
    Domain,
    Aliases,
    Mac,
    /// Another field of a host.
    Other,
    /// The parser does not read the column.
    Unread,
}

impl Meaning {
    /// The meaning of a title on its own.
    pub fn of_title(title: &str) -> Self {
        Self::of_column(known_name(title).map(|(_, column)| column))
    }

    /// The meanings in a header, where the most precise title of a field wins; `None` if a title is repeated.
    pub fn of_header(titles: &[String]) -> Option<Vec<Self>> {
        let header = Columns::named(titles.iter().map(String::as_str)).ok()?;
        Some(header.columns.into_iter().map(Self::of_column).collect())
    }

    const fn of_column(column: Option<Column>) -> Self {
        match column {
            Some(Column::Id) => Self::Id,
            Some(Column::Address) => Self::Address,
            Some(Column::Ipv6) => Self::Ipv6,
            Some(Column::Hostname) => Self::Name,
            Some(Column::Domain) => Self::Domain,
            Some(Column::Aliases) => Self::Aliases,
            Some(Column::Mac) => Self::Mac,
            Some(Column::Unnamed) | None => Self::Unread,
            Some(_) => Self::Other,
        }
    }
}

/// Whether a cell is an IP address, with or without a prefix length.
pub fn is_address(cell: &str) -> bool {
    host_fields::is_address(cell)
}

/// The name that the parser makes of `name` and the cell of a domain column.
pub fn in_domain(name: Hostname, domain: &str) -> Hostname {
    host_fields::in_domain(name, domain, &mut Vec::new())
}

/// A cell for a message: shortened, and on one line.
pub fn excerpt(cell: &str) -> String {
    shown(cell)
}
