//! Bounds the memory for flow style: `{…}`, `[…]`, and so JSON.
//!
//! A bracket at the start of a line or of a list item may begin a key. The parser therefore keeps all tokens up to the
//! closing bracket before it returns the first event, so the limits on events come too late.

use std::cell::Cell;

use crate::limits::READ_AHEAD_MAX;

/// Puts the `{` of the document behind `---`, and that of a section behind its key, where the parser expects no key.
/// All other text keeps its line.
pub(super) fn streamable(text: &str) -> String {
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

        let is_heading = line.starts_with(word) && HEADINGS.contains(&word);
        let own_end = (is_heading && words.next().is_none()).then(|| result.len() + word.len());
        match heading_end {
            Some(end) if word.starts_with('{') => {
                result.insert_str(end, " {");
                result += &line.replacen('{', " ", 1);
            }
            None if is_first && word.starts_with('{') => result.extend(["--- ", line]),
            _ => result += line,
        }
        heading_end = own_end;
        is_first = false;
    }
    result
}

/// Counts the punctuation marks that the parser has read since its last event. Each gives at most four tokens.
#[derive(Default)]
pub(super) struct ReadAhead(Cell<usize>);

impl ReadAhead {
    /// The characters of `text`. They end early if the limit is exceeded.
    pub(super) fn limit(&self, text: &str) -> impl Iterator<Item = char> {
        let mut is_indentation = true;
        let mut is_comment = false;
        text.chars().take_while(move |&character| {
            if character.is_ascii_punctuation() && !is_comment {
                self.0.set(self.0.get() + 1);
            }
            match character {
                '#' if is_indentation => is_comment = true,
                // A line that looks like a comment may be the end of a quoted text.
                '\n' | '\r' | '"' | '\'' => is_comment = false,
                _ => {}
            }
            is_indentation = character == '\n' || (is_indentation && character == ' ');
            !self.is_exceeded()
        })
    }

    pub(super) fn is_exceeded(&self) -> bool {
        self.0.get() > READ_AHEAD_MAX
    }

    pub(super) fn reset(&self) {
        self.0.set(0);
    }
}

const HEADINGS: [&str; 4] = ["---", "hosts:", "records:", "failover:"];
