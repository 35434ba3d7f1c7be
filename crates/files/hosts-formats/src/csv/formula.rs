//! Protects texts in CSV from spreadsheets, which would run them as formulas.
//!
//! A `'` is written before a text that begins like a formula, and removed when the file is read. The same happens after
//! each `;` within a text, because a spreadsheet with a German, French or Spanish locale splits lines there. See OWASP,
//! "CSV Injection".

use std::borrow::Cow;
use std::iter::repeat_n;

/// Escapes a text that a spreadsheet would read as a formula.
pub fn escape_formula(text: Cow<'_, str>) -> Cow<'_, str> {
    let mut parts = text.split(';').map(|part| part.trim_start_matches(' '));
    if !parts.any(is_formula) {
        return text;
    }
    replace_parts(&text, |part| match is_formula(part) {
        true => ("'", part),
        false => ("", part),
    })
    .into()
}

/// Reverses [`escape_formula`].
pub(super) fn unescape_formula(text: &str) -> Cow<'_, str> {
    if !text.contains('\'') {
        return text.into();
    }
    replace_parts(text, |part| match part.strip_prefix('\'') {
        Some(formula) if is_formula(formula) => ("", formula),
        _ => ("", part),
    })
    .into()
}

/// Replaces each part of a text by two texts. A part ends with `;`, and is passed without leading blanks.
fn replace_parts<'a>(text: &'a str, replace: impl Fn(&'a str) -> (&'a str, &'a str)) -> String {
    let mut replaced = String::with_capacity(text.len() + 1);
    for part in text.split_inclusive(';') {
        let words = part.trim_start_matches(' ');
        replaced.extend(repeat_n(' ', part.len() - words.len()));
        let (before, words) = replace(words);
        replaced.extend([before, words]);
    }
    replaced
}

/// Whether a text begins like a formula. Leading quotes are ignored, so that quotes of the original text are escaped,
/// too.
fn is_formula(text: &str) -> bool {
    text.trim_start_matches('\'').starts_with(FORMULA_STARTS)
}

/// The first characters of formulas, in the wide forms of East Asian keyboards, too. Spreadsheets skip a tab and a line
/// end before them.
const FORMULA_STARTS: [char; 10] = ['=', '+', '-', '@', '＝', '＋', '－', '＠', '\t', '\r'];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formulas_are_escaped_and_restored() {
        for (text, escaped) in [
            ("", ""),
            ("attic; left - or right", "attic; left - or right"),
            ("'tis", "'tis"),
            ("=1+1", "'=1+1"),
            ("'=1", "''=1"),
            ("＝1", "'＝1"),
            ("\t=1", "'\t=1"),
            ("\r=1", "'\r=1"),
            ("a;=1", "a;'=1"),
            ("a; '@b;;+c;", "a; ''@b;;'+c;"),
            ("-a;-b", "'-a;'-b"),
        ] {
            assert_eq!(escape_formula(text.into()), escaped);
            assert_eq!(unescape_formula(escaped), text);
        }
    }

    #[test]
    fn released_exports_are_escaped_only_at_the_start() {
        assert_eq!(unescape_formula("'-a;-b"), "-a;-b");
    }
}
