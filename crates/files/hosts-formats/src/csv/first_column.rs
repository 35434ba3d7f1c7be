//! Restores CSV files with commas that a spreadsheet opened with `;` as separator and saved again.
//!
//! The spreadsheet puts each line into the first column, and splits it at `;` in lists. German versions of Excel do that
//! if an export is opened with a double click. If lines in the first column are saved with commas as separators, each is
//! in quotes, also the header.

use crate::text::lines;

/// The text before the spreadsheet changed it; `None` if it is no such file.
pub(super) fn restored(text: &str) -> Option<String> {
    let (_, header) = lines(text).find(|(_, line)| !line.is_empty())?;
    let columns = header.trim_end_matches(';');
    let columns = only_field(columns).unwrap_or(columns);
    if !columns.contains(',') || columns.contains([';', '"']) {
        return None;
    }
    let is_changed = columns.len() < header.len();
    if !is_changed && !lines(text).any(|(_, line)| only_field(line).is_some()) {
        return None;
    }
    let mut restored = String::with_capacity(text.len());
    for (number, line) in lines(text) {
        if number > 1 {
            restored.push('\n');
        }
        restored.push_str(join_fields(line).trim_end_matches(';'));
    }
    Some(restored)
}

/// The content of a line that is a single quoted field with commas.
fn only_field(line: &str) -> Option<&str> {
    let text = line.strip_prefix('"')?.strip_suffix('"')?;
    (text.contains(',') && !text.replace("\"\"", "").contains('"')).then_some(text)
}

/// The fields of a line without their quotes, and with `;` between them.
fn join_fields(line: &str) -> String {
    let mut joined = String::with_capacity(line.len());
    let (mut is_quoted, mut begins) = (false, true);
    let mut chars = line.chars().peekable();
    while let Some(c) = chars.next() {
        match c {
            '"' if begins => is_quoted = true,
            '"' if is_quoted && chars.peek() == Some(&'"') => joined.extend(chars.next()),
            '"' if is_quoted => is_quoted = false,
            _ => joined.push(c),
        }
        begins = c == ';' && !is_quoted;
    }
    joined
}
