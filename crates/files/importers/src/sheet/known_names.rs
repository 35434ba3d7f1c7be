//! Decides doubtful names by the hosts that exist, so that a repeated import renames or deletes none of them.

use std::collections::BTreeSet;

use hosts::{Host, Hostname, sort};
use hosts_formats::cells::{self, CellRow};

use super::columns::Layout;
use super::names::RowName;
use super::values::is_no_name;
use super::{SheetOptions, Table};
use crate::ContentError;

/// The options that import the short names of `file`, if more of them exist than of its full names.
///
/// Aliases do not count: a host with a full name often has its short name as one.
///
/// # Errors
/// As [`Layout::choose`].
pub(crate) fn options_for_short_names(
    file: &[u8],
    options: &SheetOptions,
    existing: &[Host],
) -> Result<Option<SheetOptions>, ContentError> {
    let text = cells::decode(file).unwrap_or_default();
    let Some(table) = Table::find(&text) else {
        return Ok(None);
    };
    let full = Layout::choose(&table, options)?;
    if full.full_name.is_none() {
        return Ok(None);
    }
    let short_options = SheetOptions {
        name_column: Some((full.name + 1).to_string()),
        ..options.clone()
    };
    let short = Layout::choose(&table, &short_options)?;

    let hostnames = sort::set(existing.iter().map(|host| &host.hostname));
    let count_known = |layout: &Layout| {
        let names = table
            .rows()
            .filter_map(|row| RowName::of(&row, layout, options.domain.as_ref()));
        names.filter(|row| hostnames.contains(&row.name)).count()
    };
    Ok((count_known(&short) > count_known(&full)).then_some(short_options))
}

/// The lines whose doubtful name is that of an existing host.
pub(super) fn literal_lines(
    table: &Table<'_>,
    layout: &Layout,
    domain: Option<&Hostname>,
    existing: &[Host],
) -> BTreeSet<u32> {
    let mut lines = BTreeSet::new();
    if existing.is_empty() {
        return lines;
    }
    let hostnames = sort::set(existing.iter().map(|host| &host.hostname));
    for row in table.rows() {
        if has_doubtful_name(&row, layout)
            && let Some(literal) = RowName::of_cell(row.cell(layout.name), &row, layout, domain)
            && hostnames.contains(&literal.name)
        {
            lines.insert(row.place.line);
        }
    }
    lines
}

/// Whether the name of a row is valid, but usually means that there is none, as `unknown` does.
pub(super) fn has_doubtful_name(row: &CellRow, layout: &Layout) -> bool {
    let cell = row.cell(layout.name);
    is_no_name(cell) && Hostname::parse(cell).is_ok()
}
