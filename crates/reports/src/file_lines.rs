//! A table of errors in an input file.

use super::Page;
use super::table::{Columns, columns};
use crate::failure::{FileLine, FileLines};

/// A table of lines and their errors. Its last line counts the errors that are not listed.
pub fn lines_table(FileLines { shown, total }: &FileLines) -> String {
    let page = Page {
        width: None,
        color: false,
    };
    let rows = shown.iter().map(|line| {
        let FileLine {
            line,
            record,
            reason: _,
            message,
        } = line;
        let place = match record {
            Some(record) => format!("{line} (record {record})"),
            None if *line == 0 => "-".to_owned(),
            None => line.to_string(),
        };
        vec![place, message.clone()]
    });
    let layout = Columns {
        header: &["LINE", "PROBLEM"],
        flowing: &[],
        spare: &[],
    };
    let mut text = columns(page, layout, rows);
    if let Some(more @ 1..) = total.checked_sub(shown.len()) {
        text.push_str(&format!("and {more} more\n"));
    }
    text
}
