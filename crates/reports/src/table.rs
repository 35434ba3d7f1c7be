//! Lays out tables, and writes comma-separated values (RFC 4180).

use crate::{Page, visible};
use comfy_table::{ColumnConstraint, ContentArrangement, Table, presets};
use hosts::format::escape_formula;
use serde::Serialize;
use serde_json::Value;

/// The columns of a table, and how it adapts to a narrow terminal.
#[derive(Copy, Clone, Debug)]
pub struct Columns<'a> {
    /// The names of all columns.
    pub header: &'a [&'a str],
    /// Columns whose text wraps first.
    pub flowing: &'a [&'a str],
    /// Columns that are hidden if wrapping is not enough.
    pub spare: &'a [&'a str],
}

/// A table with a header and two blanks between columns. If the other measures are not enough, every column wraps.
pub fn columns(
    page: Page,
    columns: Columns<'_>,
    rows: impl IntoIterator<Item = Vec<String>>,
) -> String {
    let Columns {
        header,
        flowing,
        spare,
    } = columns;
    let mut table = Table::new();
    table.load_style(presets::NOTHING).set_header(header);
    // Before the layout, because escapes need space.
    table.add_rows(rows.into_iter().map(|row| row.into_iter().map(visible)));
    let Some(width) = page.width.map(usize::from) else {
        return bold_header(fit(table, page), page);
    };
    let widths = table.column_max_content_widths();
    let needed = |left_out: &[&str]| -> usize {
        let kept = header.iter().zip(&widths);
        kept.filter(|(name, _)| !left_out.contains(name))
            .map(|(name, &width)| match flowing.contains(name) {
                true => usize::from(width.min(FLOWING_MIN) + GAP),
                false => usize::from(width + GAP),
            })
            .sum()
    };
    let left_out = if needed(&[]) <= width { &[] } else { spare };
    for (column, name) in table.column_iter_mut().zip(header) {
        if left_out.contains(name) {
            column.set_constraint(ColumnConstraint::Hidden);
        } else if needed(left_out) <= width && !flowing.contains(name) {
            column.set_constraint(ColumnConstraint::ContentWidth);
        }
    }
    bold_header(fit(table, page), page)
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
    let mut table = Table::new();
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
    pub fn of_verdict(verdict: &str) -> Self {
        match verdict {
            "healthy" => Self::Good,
            "degraded" => Self::Doubtful,
            _ => Self::Bad,
        }
    }
}

/// Whether the widest line of a text fits the page.
pub(super) fn fits(text: &str, page: Page) -> bool {
    let width = |line: &str| line.replace(BOLD, "").replace(PLAIN, "").chars().count();
    let widest = text.lines().map(width).max();
    page.width
        .is_none_or(|width| widest.unwrap_or(0) <= usize::from(width))
}

/// Blanks between columns.
const GAP: u16 = 2;
/// Minimum width of a wrapped column, enough for most words.
const FLOWING_MIN: u16 = 8;

fn fit(mut table: Table, page: Page) -> String {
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

/// A header and a row for each value, whose columns are fields of its JSON; see [`record`].
pub fn records<T: Serialize>(
    fields: &[&str],
    values: impl IntoIterator<Item = T>,
) -> Vec<Vec<String>> {
    let rows = values.into_iter().map(|value| record(fields, &value));
    std::iter::once(header(fields)).chain(rows).collect()
}

/// A row with these fields of a value's JSON. `null` and missing fields are empty, items of a list are separated by
/// blanks, and a node with its result becomes `NAME=RESULT`.
pub fn record(fields: &[&str], value: &impl Serialize) -> Vec<String> {
    let value = serde_json::to_value(value).unwrap_or_default();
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
