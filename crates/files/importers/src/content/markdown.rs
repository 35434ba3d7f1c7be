//! Turns a Markdown table into CSV. The lines keep their numbers.

use hosts::limits::TEXT_BYTES_MAX;
use hosts_formats::cells::replacement;

/// The only table of a page.
pub(super) struct Table {
    pub(super) csv: String,
    /// The first line outside of the table that is neither blank nor a heading.
    pub(super) other_text: Option<u32>,
}

/// `None` unless the file has exactly one table.
pub(super) fn only_table(file: &[u8]) -> Option<Table> {
    if file.len() > TEXT_BYTES_MAX || !has_table(file) {
        return None;
    }
    let text = str::from_utf8(file).ok()?;
    let mut csv = String::new();
    let mut other_text = None;
    let mut rows = 0_usize;
    for (number, line) in (1..).zip(text.lines().map(str::trim)) {
        if let Some(row) = line.strip_prefix('|') {
            rows += 1;
            match (rows, is_rule(line)) {
                (2, true) => {}
                (2, false) => return None,
                // The titles of a second table would be read as a device.
                (_, true) if line.contains("---") => return None,
                _ => csv.push_str(&record(row)?),
            }
        } else if line.contains('|') && !line.starts_with('#') {
            // It may be a row, of this table or of another one.
            return None;
        } else if !line.is_empty() && !line.starts_with('#') {
            other_text.get_or_insert(number);
        }
        csv.push('\n');
    }
    (rows >= 2).then_some(Table { csv, other_text })
}

/// Whether the file has a table anywhere.
pub(super) fn has_table(file: &[u8]) -> bool {
    str::from_utf8(file).is_ok_and(|text| text.lines().any(is_rule))
}

/// Whether this is the line below the titles.
fn is_rule(line: &str) -> bool {
    line.chars().all(|c| "|-: \t".contains(c)) && line.contains('|') && line.contains('-')
}

/// `None` if the row is too long.
fn record(row: &str) -> Option<String> {
    if row.len() > ROW_BYTES_MAX {
        return None;
    }
    // No row has a line end, so one can stand for an escaped bar.
    let row = row.replace("\\|", "\n");
    let cells = row.strip_suffix('|').unwrap_or(&row).split('|');
    let cells = Vec::from_iter(cells.map(|cell| plain(&cell.replace('\n', "|")).to_owned()));
    Some(replacement("", &cells, b','))
}

/// A cell without the marks of bold text or code around it.
fn plain(cell: &str) -> &str {
    let mut cell = cell.trim();
    for mark in ["**", "`"] {
        let inner = cell
            .strip_prefix(mark)
            .and_then(|rest| rest.strip_suffix(mark));
        cell = inner.unwrap_or(cell);
    }
    cell
}

const ROW_BYTES_MAX: usize = 8 * 1024;
