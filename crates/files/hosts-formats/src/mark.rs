//! The mark of a line that router-hosts has disabled in a file of a resolver.
//!
//! ```text
//! #10.0.0.8 nas.lan # router-hosts 41: to enable it, remove only the first #
//! ```
//!
//! The mark stays on a line that a person enables, and vanishes with a file that is deployed or restored. The receiver
//! of a router writes and reads the same text.

/// The beginning of a line that version 0.10.0 or an earlier one has disabled. Such a line has no number.
pub const OLD_PREFIX: &str = "# moved to router-hosts: ";

/// A `line` without its end as a comment, with this mark in place of an earlier one.
pub fn disabled(line: &str, number: u64) -> String {
    format!("#{} # {BEGIN}{number}{END}", strip(line))
}

/// The number in the mark of a disabled or enabled line.
pub fn number(line: &str) -> Option<u64> {
    split(line).map(|(_, number)| number)
}

/// A line, or the text of its comment, without the mark.
pub fn strip(text: &str) -> &str {
    split(text).map_or(text, |(rest, _)| rest)
}

/// The former text of a line that router-hosts has disabled; `None` for any other line.
pub fn disabled_text(line: &str) -> Option<&str> {
    line.strip_prefix(OLD_PREFIX)
        .or_else(|| split(line)?.0.strip_prefix('#'))
}

fn split(text: &str) -> Option<(&str, u64)> {
    let (rest, digits) = text.trim_end().strip_suffix(END)?.rsplit_once(BEGIN)?;
    let number = digits.parse().ok()?;
    // The text of a comment lacks the first `#`.
    if rest.trim().is_empty() {
        return Some(("", number));
    }
    Some((rest.strip_suffix(" # ")?, number))
}

const BEGIN: &str = "router-hosts ";
const END: &str = ": to enable it, remove only the first #";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_keeps_its_text_and_gets_only_the_last_mark() {
        for line in ["10.0.0.8 nas", "\t10.0.0.8 nas # in the attic "] {
            let first = disabled(line, 41);
            let expected =
                format!("#{line} # router-hosts 41: to enable it, remove only the first #");
            assert_eq!(first, expected);
            assert_eq!(disabled_text(&first), Some(line));

            let enabled = first.strip_prefix('#').unwrap();
            assert_eq!(number(enabled), Some(41));
            assert_eq!(strip(enabled), line);
            assert_eq!(disabled_text(enabled), None);
            assert_eq!(disabled(enabled, 42), disabled(line, 42));
        }
    }

    #[test]
    fn an_imported_line_has_only_the_comment_of_its_user() {
        for (line, expected) in [
            ("10.0.0.8 nas", None),
            ("10.0.0.8 nas # attic", Some("attic")),
        ] {
            let enabled = disabled(line, 41).replacen('#', "", 1);
            let parsed = crate::hosts_file::parse(enabled.as_bytes()).unwrap();
            let comment = parsed.rows[0].host.comment.as_ref();
            assert_eq!(comment.map(hosts::Comment::as_str), expected);
        }
    }

    #[test]
    fn other_comments_are_no_marks() {
        for line in [
            "10.0.0.8 nas # router-hosts 41",
            "10.0.0.8 nas # router-hosts N: to enable it, remove only the first #",
            "#10.0.0.8 nas",
        ] {
            assert_eq!(number(line), None, "{line}");
            assert_eq!(strip(line), line);
            assert_eq!(disabled_text(line), None, "{line}");
        }
    }
}
