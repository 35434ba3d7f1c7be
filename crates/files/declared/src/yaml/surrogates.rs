//! Reads JSON's escapes for characters above U+FFFF, such as `\ud83d\ude00` (RFC 8259, 7), which the parser rejects.
//!
//! They are escapes only in double quotes, and only the parser knows where those are. So the pairs pass through it
//! with a mask in place of their backslashes.

use std::borrow::Cow;

use saphyr_parser::ScalarStyle;

/// Masks each pair in a file.
pub(super) fn mask(text: &str) -> String {
    replace_pairs(text, "\\", |pair, _| pair.replace('\\', MASK))
}

/// Decodes the masked pairs of a scalar in double quotes, and restores those of any other.
pub(super) fn unmask(scalar: Cow<'_, str>, style: ScalarStyle) -> Cow<'_, str> {
    if scalar.is_ascii() {
        return scalar;
    }
    Cow::Owned(replace_pairs(&scalar, MASK, |pair, character| {
        if style == ScalarStyle::DoubleQuoted {
            character.to_string()
        } else {
            pair.replace(MASK, "\\")
        }
    }))
}

fn replace_pairs(mut text: &str, escape: &str, replace: impl Fn(&str, char) -> String) -> String {
    let mut result = String::with_capacity(text.len());
    while let Some(start) = text.find(escape) {
        result += &text[..start];
        text = &text[start..];
        if let Some((character, rest)) = leading_pair(text, escape) {
            result += &replace(&text[..text.len() - rest.len()], character);
            text = rest;
        } else {
            // The second of two backslashes begins no escape.
            let kept = if text.starts_with(r"\\") {
                r"\\"
            } else {
                escape
            };
            result += kept;
            text = &text[kept.len()..];
        }
    }
    result + text
}

/// The character of the pair at the start of `text`, and the text after it.
fn leading_pair<'a>(text: &'a str, escape: &str) -> Option<(char, &'a str)> {
    let unit = |text: &'a str| {
        let (digits, rest) = text
            .strip_prefix(escape)?
            .strip_prefix('u')?
            .split_at_checked(4)?;
        Some((u16::from_str_radix(digits, 16).ok()?, rest))
    };
    let (high, rest) = unit(text)?;
    let (low, rest) = unit(rest)?;
    let character = char::decode_utf16([high, low]).next()?.ok()?;
    (character.len_utf16() == 2).then_some((character, rest))
}

/// A noncharacter, which Unicode reserves for internal use.
const MASK: &str = "\u{fdd0}";
