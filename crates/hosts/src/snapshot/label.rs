//! Names and triggers of snapshots: short texts on one line.

use std::sync::Arc;

use crate::limits::LABEL_CHARS_MAX;
use crate::snapshot::{BEFORE_APPLY, BEFORE_ROLLBACK};
use crate::value::{InvalidText, TextFault, breaks_a_line};

/// The name or trigger of a snapshot: 1–64 characters on one line, without control characters.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, derive_more::Display)]
pub struct Label(Arc<str>);

impl Label {
    /// Parses a label and trims it. `what` names it in the error: `name` or `trigger`.
    ///
    /// # Errors
    /// [`InvalidText`] when it is empty, too long, or holds a control character or a line or paragraph separator.
    pub fn parse(what: &'static str, text: &str) -> Result<Self, InvalidText> {
        let label = text.trim();
        let refuse = |why| Err(InvalidText::new(what, label, why));
        if label.is_empty() {
            return refuse(TextFault::Empty);
        }
        if label.chars().count() > LABEL_CHARS_MAX {
            return refuse(TextFault::TooManyCharacters {
                max: LABEL_CHARS_MAX,
            });
        }
        match label.chars().find(|&c| breaks_a_line(c)) {
            Some(found) => refuse(TextFault::Character { found }),
            None => Ok(Self(label.into())),
        }
    }

    /// Parses a label; an empty one means "none", as on the wire.
    ///
    /// # Errors
    /// As [`Label::parse`], except that an empty text is `None`.
    pub fn parse_optional(what: &'static str, text: &str) -> Result<Option<Self>, InvalidText> {
        if text.trim().is_empty() {
            return Ok(None);
        }
        Self::parse(what, text).map(Some)
    }

    /// The text.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The trigger of the automatic snapshot before a large `apply`.
    pub fn before_apply() -> Self {
        Self::own(BEFORE_APPLY)
    }

    /// Whether it is the trigger of an automatic snapshot before a change.
    pub(crate) fn is_before_change(&self) -> bool {
        [BEFORE_ROLLBACK, BEFORE_APPLY].contains(&self.as_str())
    }

    /// A label from this source code, which is valid.
    pub(crate) fn own(text: &'static str) -> Self {
        Self(text.into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_label_has_64_characters_on_one_line_at_most() {
        for n in [1, 63, 64] {
            assert!(Label::parse("name", &"ü".repeat(n)).is_ok());
        }
        assert_eq!(Label::parse("name", "  a b ").unwrap().as_str(), "a b");
        assert_eq!(Label::parse_optional("name", " "), Ok(None));
        for text in ["", " ", "a\nb", "a\u{1b}[2J", "a\u{2028}b", &"x".repeat(65)] {
            assert!(Label::parse("name", text).is_err(), "{text:?}");
        }
    }

    #[test]
    fn built_in_labels_are_valid() {
        for own in [
            crate::snapshot::MANUAL,
            BEFORE_ROLLBACK,
            BEFORE_APPLY,
            crate::snapshot::schedule::SCHEDULED,
        ] {
            assert_eq!(Label::parse("trigger", own), Ok(Label::own(own)));
        }
    }
}
