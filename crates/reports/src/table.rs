//! Lays out tables, and writes comma-separated values (RFC 4180).

use crate::failure::FileLines;
use crate::status::Verdict;
use crate::{Page, json, visible};
use comfy_table::{ColumnConstraint, ContentArrangement, Row, Table as Grid, presets};
use hosts_formats::escape_formula;
use serde::Serialize;
use serde_json::Value;
use std::fmt::Display;

/// A table with a row for each item. Each column is stated once: its width rule, its title and its cell.
#[derive(Debug)]
#[must_use]
pub struct Table<'a, T> {
    items: &'a [T],
    columns: Vec<(&'a str, Width)>,
    rows: Vec<Vec<String>>,
}

/// How a column adapts to a narrow terminal.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
enum Width {
    Fixed,
    Flowing,
    Spare,
}

impl<'a, T> Table<'a, T> {
    /// A table of these items, without columns.
    pub fn of(items: &'a [T]) -> Self {
        Self {
            items,
            columns: Vec::new(),
            rows: vec![Vec::new(); items.len()],
        }
    }

    /// Adds a column whose text wraps only if the other measures are not enough.
    pub fn fixed<C: Display>(self, title: &'a str, cell: impl Fn(&'a T) -> C) -> Self {
        self.column(title, Width::Fixed, &|item| cell(item).to_string())
    }

    /// Adds a column whose text wraps first.
    pub fn flowing<C: Display>(self, title: &'a str, cell: impl Fn(&'a T) -> C) -> Self {
        self.column(title, Width::Flowing, &|item| cell(item).to_string())
    }

    /// Adds a column that is hidden if wrapping is not enough.
    pub fn spare<C: Display>(self, title: &'a str, cell: impl Fn(&'a T) -> C) -> Self {
        self.column(title, Width::Spare, &|item| cell(item).to_string())
    }

    fn column(mut self, title: &'a str, width: Width, cell: &dyn Fn(&'a T) -> String) -> Self {
        self.columns.push((title, width));
        for (row, item) in self.rows.iter_mut().zip(self.items) {
            row.push(cell(item));
        }
        self
    }

    /// The table without the columns that have no text in any row.
    pub(crate) fn without_empty_columns(mut self) -> Self {
        for at in (0..self.columns.len()).rev() {
            let mut cells = self.rows.iter().filter_map(|row| row.get(at));
            if cells.all(String::is_empty) {
                self.columns.remove(at);
                self.rows.iter_mut().for_each(|row| drop(row.remove(at)));
            }
        }
        self
    }

    /// The table with a header, and two blanks between columns.
    pub fn text(self, page: Page) -> String {
        laid_out(page, &self.columns, self.rows)
    }

    /// The table without any wrapping; if that does not fit the page, titles and cells as [`pairs`] for each item.
    pub(crate) fn text_or_blocks(self, page: Page) -> String {
        let unbound = Page {
            width: None,
            ..page
        };
        let text = laid_out(unbound, &self.columns, self.rows.clone());
        if fits(&text, page) {
            return text;
        }
        let titles = self.columns.iter().map(|(title, _)| *title);
        let block = |row| pairs(page, titles.clone().zip(row).collect());
        let blocks: Vec<_> = self.rows.into_iter().map(block).collect();
        blocks.join("\n")
    }

    /// The table with one line for each item. If it does not fit the page, flowing columns are cut, the `optional` ones are
    /// left out in their order as far as needed, and `note` follows. `None` if even that is too wide.
    pub(crate) fn one_line_each(self, page: Page, optional: &[&str], note: &str) -> Option<String> {
        let page_width = usize::from(page.width?);
        let mut table = Grid::new();
        table
            .load_style(presets::NOTHING)
            .set_truncation_indicator("…");
        table.set_header(self.columns.iter().map(|(title, _)| title));
        for cells in self.rows {
            let mut row = Row::from(cells.into_iter().map(visible));
            row.max_height(1);
            table.add_row(row);
        }
        let full = table.column_max_content_widths();
        let needed = |widths: &[u16]| -> usize {
            let shown = widths.iter().filter(|width| **width > 0);
            shown
                .map(|width| usize::from(*width) + usize::from(GAP))
                .sum()
        };

        // Each column begins with its least width; 0 hides it.
        let mut widths = Vec::new();
        for ((_, rule), &width) in self.columns.iter().zip(&full) {
            widths.push(if *rule == Width::Flowing {
                width.min(FLOWING_MIN)
            } else {
                width
            });
        }
        for hidden in optional {
            let is_too_wide = needed(&widths) > page_width;
            for ((title, _), width) in self.columns.iter().zip(&mut widths) {
                if is_too_wide && title == hidden {
                    *width = 0;
                }
            }
        }

        // The columns that are cut get the remaining room in turns.
        let mut room = page_width.checked_sub(needed(&widths))?;
        for _ in 0..page_width {
            for (width, &most) in widths.iter_mut().zip(&full) {
                if room > 0 && (1..most).contains(width) {
                    *width += 1;
                    room -= 1;
                }
            }
        }
        for (column, &width) in table.column_iter_mut().zip(&widths) {
            column.set_constraint(match width {
                0 => ColumnConstraint::Hidden,
                _ => ColumnConstraint::Absolute(comfy_table::Width::Fixed(width + GAP)),
            });
        }
        let text = bold_header(fit(table, page), page);
        Some(if widths == full {
            text
        } else {
            format!("{text}{note}\n")
        })
    }

    /// The titles and the cells as CSV, for columns that are no keys of the JSON.
    pub fn csv(self) -> Vec<Vec<String>> {
        let titles: Vec<_> = self.columns.iter().map(|(title, _)| *title).collect();
        with_header(&titles, self.rows)
    }

    /// The cells, by rows.
    pub fn into_rows(self) -> Vec<Vec<String>> {
        self.rows
    }
}

fn laid_out(page: Page, columns: &[(&str, Width)], rows: Vec<Vec<String>>) -> String {
    let mut table = Grid::new();
    let titles = columns.iter().map(|(title, _)| title);
    table.load_style(presets::NOTHING).set_header(titles);
    // The least width of each column in which no word is broken.
    let mut words = vec![FLOWING_MIN; columns.len()];
    for row in rows {
        // Before the layout, because escapes need space.
        let row: Vec<String> = row.into_iter().map(visible).collect();
        for (least, cell) in words.iter_mut().zip(&row) {
            let longest = cell.split(' ').map(|word| word.chars().count()).max();
            let longest = u16::try_from(longest.unwrap_or(0)).unwrap_or(u16::MAX);
            *least = longest.clamp(*least, WORD_MAX);
        }
        table.add_row(row);
    }
    let Some(page_width) = page.width.map(usize::from) else {
        return bold_header(fit(table, page), page);
    };
    let widths = table.column_max_content_widths();
    let needed = |hides_spare: bool, least: &[u16]| -> usize {
        let needs = columns.iter().zip(&widths).zip(least);
        let needs = needs.map(|(((_, rule), &width), &least)| match rule {
            Width::Spare if hides_spare => 0,
            Width::Flowing => usize::from(width.min(least) + GAP),
            Width::Fixed | Width::Spare => usize::from(width + GAP),
        });
        needs.sum()
    };
    let hides_spare = needed(false, &words) > page_width;
    // If not all words fit, only the longest ones are broken.
    for most in (FLOWING_MIN..WORD_MAX).rev() {
        if needed(hides_spare, &words) > page_width {
            words.iter_mut().for_each(|least| *least = most.min(*least));
        }
    }
    let has_room = needed(hides_spare, &words) <= page_width;
    let mut room = page_width.saturating_sub(needed(hides_spare, &words));
    let mut shares: Vec<u16> = words.iter().zip(&widths).map(|(a, b)| *a.min(b)).collect();
    // The columns that wrap get the remaining room in turns.
    for _ in 0..page_width {
        for ((share, width), (_, rule)) in shares.iter_mut().zip(&widths).zip(columns) {
            if *rule == Width::Flowing && *share < *width && room > 0 {
                (*share, room) = (*share + 1, room - 1);
            }
        }
    }
    for ((column, &(_, rule)), share) in table.column_iter_mut().zip(columns).zip(shares) {
        column.set_constraint(match rule {
            Width::Spare if hides_spare => ColumnConstraint::Hidden,
            _ if !has_room => continue,
            Width::Flowing => ColumnConstraint::Absolute(comfy_table::Width::Fixed(share + GAP)),
            Width::Fixed | Width::Spare => ColumnConstraint::ContentWidth,
        });
    }
    bold_header(fit(table, page), page)
}

/// A cell for an optional value: its text, else `absent`.
pub fn or(value: Option<impl Display>, absent: &str) -> String {
    value.map_or_else(|| absent.to_owned(), |value| value.to_string())
}

/// A table of lines and their errors. Its last line counts the errors that are not listed.
pub fn lines_table(lines: &FileLines) -> String {
    titled_lines("PROBLEM", lines)
}

/// As [`lines_table`], for messages that are no errors.
pub fn notes_table(lines: &FileLines) -> String {
    titled_lines("NOTE", lines)
}

fn titled_lines(title: &'static str, FileLines { shown, total }: &FileLines) -> String {
    let page = Page {
        width: None,
        color: false,
    };
    let mut text = Table::of(shown)
        .fixed("LINE", |error| match (error.line, error.record) {
            (line, Some(record)) => format!("{line} (record {record})"),
            (0, None) => "-".to_owned(),
            (line, None) => line.to_string(),
        })
        .fixed(title, |error| &error.message)
        .text(page);
    if let Some(more @ 1..) = total.checked_sub(shown.len()) {
        text.push_str(&format!("and {more} more\n"));
    }
    text
}

/// Makes the first line bold if colours are enabled.
fn bold_header(text: String, page: Page) -> String {
    match text.split_once('\n').filter(|_| page.color) {
        Some((header, rows)) => format!("{BOLD}{header}{PLAIN}\n{rows}"),
        None => text,
    }
}

const BOLD: &str = "\x1b[1m";
const PLAIN: &str = "\x1b[0m";

/// A table of two columns: names and values.
pub fn pairs(page: Page, rows: Vec<(&str, String)>) -> String {
    let mut table = Grid::new();
    table.load_style(presets::NOTHING);
    table.add_rows(
        rows.into_iter()
            .map(|(name, value)| [name.to_owned(), visible(value)]),
    );
    fit(table, page)
}

/// A word in the colour of its meaning, if colours are enabled.
pub fn tinted(tint: Tint, word: &str, page: Page) -> String {
    let code = match tint {
        Tint::Good => "32",
        Tint::Doubtful => "33",
        Tint::Bad => "31",
    };
    match page.color {
        true => format!("\x1b[{code}m{word}{PLAIN}"),
        false => word.to_owned(),
    }
}

/// The meaning of a colour.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Tint {
    /// Green.
    Good,
    /// Yellow.
    Doubtful,
    /// Red.
    Bad,
}

impl Tint {
    /// The colour for a cluster's verdict.
    pub fn of_verdict(verdict: Verdict) -> Self {
        match verdict {
            Verdict::Healthy => Self::Good,
            Verdict::Degraded => Self::Doubtful,
            Verdict::NoQuorum | Verdict::Unknown => Self::Bad,
        }
    }
}

/// Whether the widest line of a text fits the page.
fn fits(text: &str, page: Page) -> bool {
    let width = |line: &str| line.replace(BOLD, "").replace(PLAIN, "").chars().count();
    let widest = text.lines().map(width).max();
    page.width
        .is_none_or(|width| widest.unwrap_or(0) <= usize::from(width))
}

/// Blanks between columns.
const GAP: u16 = 2;
/// Minimum width of a wrapped column, enough for most words.
const FLOWING_MIN: u16 = 8;
/// A longer word is broken, so that it does not take the room of all other columns.
const WORD_MAX: u16 = 40;

fn fit(mut table: Grid, page: Page) -> String {
    match page.width {
        Some(width) => table
            .set_content_arrangement(ContentArrangement::Dynamic)
            .set_width(width),
        None => table.set_content_arrangement(ContentArrangement::Disabled),
    };
    for column in table.column_iter_mut() {
        column.set_padding((0, GAP));
    }
    let mut text = table.trim_fmt();
    text.push('\n');
    text
}

/// Rows as comma-separated values with LF line ends. Values that a spreadsheet would evaluate as a formula get a
/// prefix, as in an export.
pub fn csv(rows: &[Vec<String>]) -> String {
    let mut text = String::new();
    for row in rows {
        let line: Vec<String> = row.iter().map(|value| quoted(value)).collect();
        text.push_str(&line.join(","));
        text.push('\n');
    }
    text
}

fn quoted(value: &str) -> String {
    let value = escape_formula(value.into());
    if value.contains([',', '"', '\n', '\r']) {
        return format!("\"{}\"", value.replace('"', "\"\""));
    }
    value.into_owned()
}

/// The header row with these column names.
pub fn header(names: &[&str]) -> Vec<String> {
    names.iter().map(|&name| name.to_owned()).collect()
}

/// A header with these column names, then the rows.
pub fn with_header(
    names: &[&str],
    rows: impl IntoIterator<Item = Vec<String>>,
) -> Vec<Vec<String>> {
    std::iter::once(header(names)).chain(rows).collect()
}

/// A header and a row for each value, whose columns are fields of its JSON; see [`record`].
pub fn records<T: Serialize>(
    fields: &[&str],
    values: impl IntoIterator<Item = T>,
) -> Vec<Vec<String>> {
    with_header(
        fields,
        values.into_iter().map(|value| record(fields, &value)),
    )
}

/// A row with these fields of a value's JSON. `null` and missing fields are empty, items of a list are separated by
/// blanks, and a node with its result becomes `NAME=RESULT`.
pub fn record(fields: &[&str], value: &impl Serialize) -> Vec<String> {
    cells(fields, &json::value(value))
}

pub(crate) fn cells(fields: &[&str], value: &Value) -> Vec<String> {
    let cell = |field: &&str| value.get(*field).map_or_else(String::new, cell);
    fields.iter().map(cell).collect()
}

fn cell(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Array(items) => items.iter().map(cell).collect::<Vec<_>>().join(" "),
        Value::Object(fields) => match (fields.get("name"), fields.get("result")) {
            (Some(name), Some(result)) => format!("{}={}", cell(name), cell(result)),
            _ => value.to_string(),
        },
        Value::Bool(_) | Value::Number(_) => value.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_record_has_the_fields_of_the_json() {
        let value = json!({
            "id": 1,
            "names": ["a.lan", "b.lan"],
            "comment": null,
            "published": [{"id": 1, "name": "attic", "result": "failed"}],
            "disabled": false,
        });
        let fields = ["disabled", "id", "names", "comment", "published", "absent"];
        let row = ["false", "1", "a.lan b.lan", "", "attic=failed", ""];
        assert_eq!(records(&fields, [value]), [header(&fields), header(&row)]);
    }
}
