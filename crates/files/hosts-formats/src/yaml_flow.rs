//! Bounds the memory for YAML's flow style: `{…}`, `[…]`, and so JSON.
//!
//! A bracket at the start of a line or of a list item may begin a key. The parser therefore keeps all tokens up to the
//! closing bracket before it returns the first event, so the limits on events come too late.

use std::cell::Cell;

/// Punctuation marks that the YAML parser may read for one event. Each takes up to 500 bytes of memory.
pub const READ_AHEAD_MAX: usize = 250_000;

/// Puts the bracket of the document behind `---`, and that of a section behind its key, where the parser expects no key.
/// All other text keeps its line. `sections` are top-level keys with their colon.
pub fn streamable(text: &str, sections: &[&str]) -> String {
    let mut result = String::with_capacity(text.len() + "--- ".len());
    let mut is_first = true;
    // The end of the preceding `---` or section key in `result`.
    let mut heading_end = None;
    for line in text.split_inclusive('\n') {
        let words = line.split_ascii_whitespace();
        let mut words = words.take_while(|word| !word.starts_with('#'));
        let Some(word) = words.next() else {
            result += line;
            continue;
        };

        let is_heading = line.starts_with(word) && (word == "---" || sections.contains(&word));
        let own_end = (is_heading && words.next().is_none()).then(|| result.len() + word.len());
        let bracket = word
            .chars()
            .next()
            .filter(|first| matches!(first, '{' | '['));
        match (heading_end, bracket) {
            (Some(end), Some(bracket)) => {
                result.insert_str(end, &format!(" {bracket}"));
                result += &line.replacen(bracket, " ", 1);
            }
            (None, Some(_)) if is_first => result.extend(["--- ", line]),
            _ => result += line,
        }
        heading_end = own_end;
        is_first = false;
    }
    result
}

/// Counts the punctuation marks that the parser has read since its last event. Each gives at most four tokens.
#[derive(Default, Debug)]
pub struct ReadAhead(Cell<usize>);

impl ReadAhead {
    /// The characters of `text`. They end early if the limit is exceeded.
    pub fn limit(&self, text: &str) -> impl Iterator<Item = char> {
        let mut is_indentation = true;
        let mut is_comment = false;
        let mut previous = '\n';
        text.chars().take_while(move |&character| {
            // A zone in one text has many dots, which give no token.
            let is_inner_dot = character == '.' && !matches!(previous, '\n' | '\r');
            previous = character;
            if character.is_ascii_punctuation() && !is_comment && !is_inner_dot {
                self.0.set(self.0.get() + 1);
            }
            match character {
                '#' if is_indentation => is_comment = true,
                // A line that looks like a comment may be the end of a quoted text.
                '\n' | '\r' | '"' | '\'' => is_comment = false,
                _ => {}
            }
            is_indentation = character == '\n' || (is_indentation && character == ' ');
            self.0.get() <= READ_AHEAD_MAX
        })
    }

    /// Starts the count again after an event or an error of the parser.
    ///
    /// # Errors
    /// The text has ended early, so the parser's result must not be used.
    pub fn restart(&self) -> Result<(), ValueTooLarge> {
        if self.0.take() > READ_AHEAD_MAX {
            return Err(ValueTooLarge);
        }
        Ok(())
    }
}

/// The value after the last event exceeds [`READ_AHEAD_MAX`].
#[derive(Copy, Clone, Debug, thiserror::Error)]
#[error(
    "the next value is too large, with more than {READ_AHEAD_MAX} punctuation marks: split it, or write it without brackets"
)]
pub struct ValueTooLarge;
