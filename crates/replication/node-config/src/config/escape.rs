//! Escapes input for error messages.

/// Escapes control characters in a message and shortens it to [`CHARS_MAX`] characters, because a parser quotes whole
/// lines.
pub(super) fn escaped_short(message: &str) -> String {
    let escaped = escaped(message);
    match escaped.char_indices().nth(CHARS_MAX) {
        Some((end, _)) => format!("{}…", &escaped[..end]),
        None => escaped,
    }
}

/// Escapes control characters, which could rewrite a terminal or a log. Line breaks stay.
pub(super) fn escaped(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        match c.is_control() && c != '\n' {
            true => escaped.extend(c.escape_default()),
            false => escaped.push(c),
        }
    }
    escaped
}

const CHARS_MAX: usize = 2000;

#[cfg(test)]
mod tests {
    use crate::config::tests::{GOOD, parse};

    #[test]
    fn input_in_a_message_cannot_rewrite_a_terminal() {
        let input = "\u{1b}[2J";
        for text in [
            format!("{GOOD}\n# {input}"),
            GOOD.replace(
                "attic.lan:50051",
                &format!("{}\\u001b[2J", "x".repeat(9000)),
            ),
            GOOD.replace("\"data\"", "\"${NOWHERE}\\u001b[2J\""),
            GOOD.replace("data_dir", "\"\\u001b[2J\""),
        ] {
            let error = parse(&text).unwrap_err();
            assert!(error.contains("\\u{1b}") || error.contains('…'), "{error}");
            assert!(!error.contains('\u{1b}') && error.len() < 9000, "{error}");
        }
    }
}
