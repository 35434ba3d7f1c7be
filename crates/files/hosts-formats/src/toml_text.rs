//! Characters that editors put in place of those of TOML. Other crates parse the files.

use std::fmt;

use thiserror::Error;

use super::text::is_blank;

/// A character that TOML allows only in strings and comments.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub struct TomlCharacter {
    /// Its line, counted from 1.
    pub line: u32,
    /// The character.
    pub found: char,
}

impl TomlCharacter {
    /// Finds the character that explains a syntax error at the byte `offset`: the first one on this line.
    pub fn at(text: &str, offset: usize) -> Option<Self> {
        let before = text.get(..offset)?;
        let begins = before.rfind('\n').map_or(0, |end| end + 1);
        let line = text.get(begins..)?.lines().next()?;
        let number = before.bytes().filter(|byte| *byte == b'\n').count() + 1;
        Some(Self {
            line: u32::try_from(number).ok()?,
            found: first_foreign(line)?,
        })
    }
}

impl fmt::Display for TomlCharacter {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { line, found } = *self;
        let code = u32::from(found);
        let meant = match found {
            '\u{2010}'..='\u{2015}' | '\u{2212}' => "`-`",
            '\u{201c}'..='\u{201f}' | '\u{ab}' | '\u{bb}' => "`\"`",
            '\u{2018}'..='\u{201b}' => "`'`",
            _ if is_blank(found) => {
                return write!(
                    out,
                    "line {line} has an invisible character (U+{code:04X}): write a space"
                );
            }
            _ => {
                let found = found.escape_debug();
                return write!(
                    out,
                    "line {line}: `{found}` (U+{code:04X}) must be in quotes"
                );
            }
        };
        write!(
            out,
            "line {line}: write {meant} instead of `{found}` (U+{code:04X})"
        )
    }
}

/// The first character outside of strings and the comment that is not ASCII. Strings of several lines are taken for
/// single lines.
fn first_foreign(line: &str) -> Option<char> {
    let mut quote = None;
    let mut chars = line.chars();
    while let Some(c) = chars.next() {
        match (quote, c) {
            (None, '#') => return None,
            (None, '"' | '\'') => quote = Some(c),
            (None, _) if !c.is_ascii() => return Some(c),
            // The next character is escaped.
            (Some('"'), '\\') => drop(chars.next()),
            (Some(open), _) if open == c => quote = None,
            _ => {}
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_typographic_character_is_named_with_its_correction() {
        for (text, expected) in [
            (
                "a = 1\ndata–dir = 'x'",
                "line 2: write `-` instead of `–` (U+2013)",
            ),
            (
                "\nname = “attic”",
                "line 2: write `\"` instead of `“` (U+201C)",
            ),
            (
                "\nname = ’attic’",
                "line 2: write `'` instead of `’` (U+2019)",
            ),
            (
                "\nname\u{a0}= 'a'",
                "line 2 has an invisible character (U+00A0): write a space",
            ),
            ("\nküche = 1", "line 2: `ü` (U+00FC) must be in quotes"),
        ] {
            let found = TomlCharacter::at(text, text.len()).unwrap();
            assert_eq!(found.to_string(), expected);
        }
        for text in ["name = 'a–b'", "name = 1 # –", "name = “a”\nb", ""] {
            assert_eq!(TomlCharacter::at(text, text.len()), None, "{text}");
        }
    }
}
