//! Keeps the characters that reverse the direction of text out of logs and files. They can make a line read as another one.

use std::borrow::Cow;

use crate::value::Comment;

/// `text` with each such character as an escape of JSON, such as `\u202e`.
pub fn escaped(text: &str) -> Cow<'_, str> {
    if !text.contains(reverses) {
        return text.into();
    }
    let mut escaped = String::new();
    for character in text.chars() {
        if reverses(character) {
            escaped += &format!("\\u{:04x}", u32::from(character));
        } else {
            escaped.push(character);
        }
    }
    escaped.into()
}

impl Comment {
    /// The comment for a file that has no escapes: without such characters. `None` if nothing else is left.
    pub fn for_file(&self) -> Option<Self> {
        if !self.as_str().contains(reverses) {
            return Some(self.clone());
        }
        Self::parse(&self.as_str().replace(reverses, "")).ok()
    }
}

/// The embeddings, overrides and isolates of UAX #9. Its marks stay: Hebrew and Arabic need them, and they reverse no word.
const fn reverses(character: char) -> bool {
    matches!(character, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}
