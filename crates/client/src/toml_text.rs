//! Edits keys in the text of a TOML file. Every other byte stays.
//!
//! `toml_edit` finds the places, and does not print the document: it would remove the comments above a key with that key,
//! and those of `dns connect` are records.

use std::fmt::Display;
use toml_edit::Document;

/// The text with this TOML value for a key; `None` if the text is no TOML, or a new key has no header to follow.
pub fn with_key(text: &str, table: &str, key: &str, value: &str) -> Option<String> {
    let document = Document::parse(text).ok()?;
    let table = document.get(table)?;
    let mut new = text.to_owned();
    if let Some(old) = table.get(key) {
        new.replace_range(old.as_value()?.span()?, value);
        return Some(new);
    }

    let header = table
        .as_table()
        .filter(|table| !table.is_dotted() && !table.is_implicit())?;
    let at = line_end(text, header.span()?.start)?;
    let gap = if text.get(..at)?.ends_with('\n') {
        ""
    } else {
        "\n"
    };
    new.insert_str(at, &format!("{gap}{key} = {value}\n"));
    Some(new)
}

/// The text with another value for a top-level list; `None` unless that list has one line, directly below `comment`.
pub(crate) fn with_marked_list(
    text: &str,
    comment: &str,
    key: &str,
    value: &str,
) -> Option<String> {
    let document = Document::parse(text).ok()?;
    let (key, list) = document.get_key_value(key)?;
    let span = list.as_array()?.span()?;
    let is_marked = text.get(..key.span()?.start)?.ends_with(comment);
    if !is_marked || text.get(span.clone())?.contains('\n') {
        return None;
    }
    let mut new = text.to_owned();
    new.replace_range(span, value);
    Some(new)
}

/// The text without the lines of a key; `None` if it has no such lines.
pub fn without_key(text: &str, table: &str, key: &str) -> Option<String> {
    let document = Document::parse(text).ok()?;
    let value = document
        .get(table)?
        .as_table()?
        .get(key)?
        .as_value()?
        .span()?;
    let start = text.get(..value.start)?.rfind('\n').map_or(0, |at| at + 1);
    let mut new = text.to_owned();
    new.replace_range(start..line_end(text, value.end)?, "");
    Some(new)
}

/// A TOML string on one line. Each string of JSON is one.
pub fn quoted(text: impl Display) -> String {
    reports::json_line(&text.to_string()).trim_end().to_owned()
}

/// The place after the line with the byte `at`.
fn line_end(text: &str, at: usize) -> Option<usize> {
    Some(
        text.get(at..)?
            .find('\n')
            .map_or(text.len(), |length| at + length + 1),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "# top\n[node] # own\n# the site\nsite = 'rome'  # why\n[dns]\n# record\nsite = [\n  \"[::1]\",\n]\nb = 2\n";

    #[test]
    fn only_the_value_in_this_table_changes() {
        assert_eq!(
            with_key(TEXT, "node", "site", "1"),
            Some(TEXT.replace("'rome'", "1"))
        );
        assert_eq!(
            with_key(TEXT, "dns", "site", "1"),
            Some(TEXT.replace("[\n  \"[::1]\",\n]", "1"))
        );
    }

    #[test]
    fn a_new_key_follows_the_real_header() {
        let decoy = "[hook]\ncommand = '''\n[node]\n'''\n[node] # own";
        assert_eq!(
            with_key(decoy, "node", "a", "1"),
            Some(format!("{decoy}\na = 1\n"))
        );
        for text in [
            "node = { name = 'a' }\n",
            "node.name = 'a'\n",
            "[node.more]\n",
        ] {
            assert_eq!(with_key(text, "node", "a", "1"), None, "{text}");
        }
    }

    #[test]
    fn the_comment_above_a_removed_key_stays() {
        let rest = without_key(TEXT, "dns", "site").unwrap();
        assert!(rest.ends_with("[dns]\n# record\nb = 2\n"), "{rest}");
    }
}
