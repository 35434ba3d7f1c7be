//! Chooses between short and full names by the hosts that exist, so that a repeated import renames none of them.

use hosts::{Host, sort};
use hosts_formats::cells;

use super::columns::Layout;
use super::names::RowName;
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
