//! Finds the table in a text: its separator, its titles and its rows.

use hosts::limits::HEADER_LINES_MAX;
use hosts_formats::cells::{self, CellRow, Meaning, excerpt, is_address};

use super::values::{has_word, is_placeholder};
use crate::names_first;

/// The table of a CSV file.
pub(crate) struct Table<'a> {
    text: &'a str,
    pub(super) separator: u8,
    /// `None` if the file begins with a device.
    pub(super) header: Option<CellRow>,
    /// One for each column; all are empty without a header.
    pub(super) titles: Vec<String>,
    /// Whether the parser of the nodes finds a name and an address among the titles.
    pub(super) has_known_titles: bool,
    /// The first rows with an address, by which the columns are judged.
    pub(super) sample: Vec<CellRow>,
}

impl<'a> Table<'a> {
    /// `None` if the text has neither known titles nor a column with addresses.
    pub(crate) fn find(text: &'a str) -> Option<Self> {
        // The parser accepts these at the end of a file.
        let text = text.trim_end_matches(['\0', '\u{1a}']);
        if text.contains('\0') {
            return None;
        }
        if let Some((separator, begins)) = cells::header(text) {
            let header = cells::rows(text, separator, begins).next();
            return Some(Self::new(text, separator, header, true));
        }
        let tables = (*b"\t;,")
            .into_iter()
            .map(|separator| Self::new(text, separator, guess_header(text, separator), false));
        tables
            .filter(|table| !table.sample.is_empty())
            .max_by_key(|table| table.sample.len())
    }

    fn new(text: &'a str, separator: u8, header: Option<CellRow>, has_known_titles: bool) -> Self {
        let begins = header.as_ref().map_or(0, |header| header.span.end);
        let sample: Vec<CellRow> = first_rows(text, separator, begins)
            .filter(has_address)
            .take(SAMPLE_ROWS)
            .collect();
        let width = sample.iter().map(|row| row.cells.len()).max();
        let titles = match &header {
            Some(header) => header.cells.clone(),
            None => vec![String::new(); width.unwrap_or(0)],
        };
        Self {
            text,
            separator,
            header,
            titles,
            has_known_titles,
            sample,
        }
    }

    /// Whether a title says that the file is a table of addresses. The comment of a hosts file does not.
    pub(crate) fn has_address_title(&self) -> bool {
        self.titles.len() > 1
            && !self.title(0).starts_with('#')
            && self.titles.iter().any(|title| is_address_title(title))
    }

    /// Whether commas or semicolons separate the cells, and the table has a header or is at the top of the file.
    pub(crate) fn is_plain_csv(&self) -> bool {
        let begins_with_device = self.sample.first().is_some_and(|row| row.place.line <= 2);
        self.separator != b'\t' && (self.header.is_some() || begins_with_device)
    }

    /// The rows below the titles.
    pub(super) fn rows(&self) -> impl Iterator<Item = CellRow> {
        let begins = self.header.as_ref().map_or(0, |header| header.span.start);
        cells::rows(self.text, self.separator, begins).skip(usize::from(self.header.is_some()))
    }

    pub(super) fn title(&self, column: usize) -> &str {
        self.titles.get(column).map_or("", |title| title.trim())
    }

    /// The cells of a column that have a value, in the sample.
    pub(super) fn values(&self, column: usize) -> Vec<&str> {
        let cells = self.sample.iter().map(|row| row.cell(column));
        cells.filter(|cell| !is_placeholder(cell)).collect()
    }

    /// The number of rows in the sample that have more than an address. A plan of a network also lists the free ones.
    pub(super) fn filled_rows(&self) -> usize {
        let is_filled = |row: &&CellRow| {
            let mut cells = (0..row.cells.len()).map(|column| row.cell(column));
            cells.any(|cell| !is_placeholder(cell) && !is_address(cell))
        };
        self.sample.iter().filter(is_filled).count()
    }

    /// Columns for a message: their numbers, each with its title or its first value.
    pub(super) fn listed(&self, columns: impl IntoIterator<Item = usize>) -> String {
        let describe = |column: usize| {
            let label = match self.title(column) {
                "" => self.values(column).first().copied().unwrap_or("-"),
                title => title,
            };
            format!("{} (`{}`)", column + 1, excerpt(label))
        };
        let described: Vec<String> = columns.into_iter().map(describe).collect();
        described.join(", ")
    }
}

/// The row that calls a column of addresses so; else the fullest row above the first address.
fn guess_header(text: &str, separator: u8) -> Option<CellRow> {
    let rows: Vec<CellRow> = first_rows(text, separator, 0).take(SAMPLE_ROWS).collect();
    let has_title = |row: &CellRow, fits: fn(&str) -> bool| {
        (0..row.cells.len()).any(|column| {
            fits(row.cell(column)) && rows.iter().any(|other| is_address(other.cell(column)))
        })
    };
    let filled = |row: &CellRow| {
        row.cells
            .iter()
            .filter(|cell| !cell.trim().is_empty())
            .count()
    };

    let top = rows.iter().take(HEADER_LINES_MAX);
    let mut candidates: Vec<&CellRow> = top
        .clone()
        .filter(|row| !has_address(row) && has_title(row, is_address_title))
        .collect();
    if candidates.is_empty() {
        let above = top.take_while(|row| !has_address(row));
        candidates.extend(above.filter(|row| filled(row) > 1 && has_title(row, may_be_title)));
    }
    // Of equally full rows, the first one wins.
    candidates
        .into_iter()
        .rev()
        .max_by_key(|row| filled(row))
        .cloned()
}

fn first_rows(text: &str, separator: u8, begins: usize) -> impl Iterator<Item = CellRow> {
    let start = text.get(..text.floor_char_boundary(begins + SAMPLE_BYTES));
    cells::rows(start.unwrap_or(text), separator, begins)
}

fn has_address(row: &CellRow) -> bool {
    row.cells.len() > 1 && (0..row.cells.len()).any(|column| is_address(row.cell(column)))
}

fn is_address_title(title: &str) -> bool {
    Meaning::of_title(title) == Meaning::Address || has_word(title, &["ip", "ipv4", "ipv6"])
}

/// Whether a cell above addresses is not itself the value of a device.
fn may_be_title(cell: &str) -> bool {
    !is_placeholder(cell) && !cell.eq_ignore_ascii_case("dhcp") && !names_first::is_address(cell)
}

/// The sample has at most the rows of a /24 network, from the start of the file.
const SAMPLE_ROWS: usize = 256;
const SAMPLE_BYTES: usize = 256 * 1024;
