//! Tags and comments: bounded, single-line.
//!
//! Valid texts contain no control characters, so they cannot end a line of the hosts file.

use std::sync::Arc;

use thiserror::Error;

use super::thin_list::ThinList;
use crate::limits::{COMMENT_BYTES_MAX, TAG_CHARS_MAX, TAGS_MAX};
use crate::value::composed;

/// A tag: 1–64 letters, digits, `-`, `_`, `.`, `/`, `:` or `=`, case-sensitive. It is kept as typed, except that a letter
/// and its marks become one character.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, derive_more::Display)]
pub struct Tag(Arc<str>);

impl Tag {
    /// Parses a tag and trims it.
    ///
    /// # Errors
    /// [`InvalidText`] when it is empty, too long or has other characters.
    pub fn parse(text: &str) -> Result<Self, InvalidText> {
        Self::of(&composed(text.trim()), tag_character)
    }

    /// Restores a stored tag, which another version may have parsed: letters beyond ASCII are not checked or composed,
    /// because the result depends on the version of Unicode.
    ///
    /// # Errors
    /// [`InvalidText`] for a text that no version accepts as a tag.
    pub fn stored(text: &str) -> Result<Self, InvalidText> {
        Self::of(text, |c| {
            tag_character(c) || !c.is_ascii() && !breaks_a_line(c)
        })
    }

    fn of(tag: &str, fits: impl Fn(char) -> bool) -> Result<Self, InvalidText> {
        let refuse = |why| Err(InvalidText::new("tag", tag, why));
        if tag.is_empty() {
            return refuse(TextFault::Empty);
        }
        if tag.chars().count() > TAG_CHARS_MAX {
            return refuse(TextFault::TooManyCharacters { max: TAG_CHARS_MAX });
        }
        match tag.chars().find(|&c| !fits(c)) {
            Some(found) => refuse(TextFault::Character { found }),
            None => Ok(Self(tag.into())),
        }
    }

    /// The text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

fn tag_character(c: char) -> bool {
    c.is_alphanumeric() || matches!(c, '-' | '_' | '.' | '/' | ':' | '=')
}

/// A comment on a host: 1–1024 bytes of UTF-8 on one line, without control characters.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, derive_more::Display)]
pub struct Comment(Arc<Box<str>>);

impl Comment {
    /// Parses a comment and trims it.
    ///
    /// # Errors
    /// [`InvalidText`] when it is empty, too long, or holds a control character or a line or paragraph separator.
    pub fn parse(text: &str) -> Result<Self, InvalidText> {
        let comment = text.trim();
        let refuse = |why| Err(InvalidText::new("comment", comment, why));
        if comment.is_empty() {
            return refuse(TextFault::Empty);
        }
        if comment.len() > COMMENT_BYTES_MAX {
            return refuse(TextFault::TooManyBytes {
                max: COMMENT_BYTES_MAX,
            });
        }
        match comment.chars().find(|&c| breaks_a_line(c)) {
            Some(found) => refuse(TextFault::Character { found }),
            None => Ok(Self(Arc::new(comment.into()))),
        }
    }

    /// Parses a comment; an empty one means "none", as on the wire.
    ///
    /// # Errors
    /// As [`Comment::parse`], except that an empty text is `None`.
    pub fn parse_optional(text: &str) -> Result<Option<Self>, InvalidText> {
        if text.trim().is_empty() {
            return Ok(None);
        }
        Self::parse(text).map(Some)
    }

    /// The text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

/// Whether `c` would break a line of a file.
pub fn breaks_a_line(c: char) -> bool {
    c.is_control() || matches!(c, '\u{2028}' | '\u{2029}')
}

/// The tags of one host: sorted, each once, at most 32.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Tags(ThinList<Tag>);

impl Tags {
    /// Sorts the tags and removes repetitions.
    ///
    /// # Errors
    /// [`TooMany`] for more than 32 different tags.
    pub fn new(mut tags: Vec<Tag>) -> Result<Self, TooMany> {
        crate::sort::ascending(&mut tags);
        tags.dedup();
        TooMany::check("tags", tags.len(), TAGS_MAX)?;
        Ok(Self(tags.into()))
    }

    /// The tags as [`Tag::parse`] returns them. Stored ones may have another form.
    pub fn composed(&self) -> Self {
        if self.iter().all(|tag| tag.0.is_ascii()) {
            return self.clone();
        }
        let tags = self.iter().map(|tag| Tag(composed(&tag.0).into()));
        // They do not become more.
        Self::new(tags.collect()).unwrap_or_else(|_| self.clone())
    }

    /// The tags in their order.
    pub fn as_slice(&self) -> &[Tag] {
        &self.0
    }

    /// The tags in their order.
    pub fn iter(&self) -> std::slice::Iter<'_, Tag> {
        self.0.iter()
    }

    /// How many there are.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl<'a> IntoIterator for &'a Tags {
    type Item = &'a Tag;
    type IntoIter = std::slice::Iter<'a, Tag>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

/// A text that is not a tag, a comment or a label.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[error("`{input}` is not a {what}: {why}")]
pub struct InvalidText {
    /// The expected kind: tag, comment or label.
    pub what: &'static str,
    /// The text, shortened.
    pub input: String,
    /// The error.
    pub why: TextFault,
}

impl InvalidText {
    pub(crate) fn new(what: &'static str, input: &str, why: TextFault) -> Self {
        Self {
            what,
            input: shorten(input),
            why,
        }
    }
}

/// Errors of a text.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum TextFault {
    /// It is empty or blank.
    #[error("it is empty")]
    Empty,
    /// Longer than allowed, in characters.
    #[error("it is longer than {max} characters")]
    TooManyCharacters { max: usize },
    /// Longer than allowed, in bytes.
    #[error("it is longer than {max} bytes")]
    TooManyBytes { max: usize },
    /// It contains an invalid character.
    #[error("it may not contain {found:?}")]
    Character { found: char },
}

/// More aliases or tags than one host may have.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
#[error("{count} {what} are more than the {max} a host may have")]
pub struct TooMany {
    /// `aliases` or `tags`.
    pub what: &'static str,
    /// How many were given, without repetitions.
    pub count: usize,
    /// The maximum.
    pub max: usize,
}

impl TooMany {
    pub(crate) const fn check(what: &'static str, count: usize, max: usize) -> Result<(), Self> {
        if count > max {
            return Err(Self { what, count, max });
        }
        Ok(())
    }
}

/// Shortens a foreign text for an error message: at most 60 characters, with control characters escaped.
pub fn shorten(text: &str) -> String {
    shorten_to(text, 60)
}

/// The same with at most `chars_max` characters.
pub fn shorten_to(text: &str, chars_max: usize) -> String {
    let mut short = String::with_capacity(text.len().min(chars_max));
    for c in text.chars().take(chars_max) {
        match breaks_a_line(c) {
            true => short.extend(c.escape_default()),
            false => short.push(c),
        }
    }
    if text.chars().nth(chars_max).is_some() {
        short.push('…');
    }
    short
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tag_fault(text: &str) -> TextFault {
        Tag::parse(text).unwrap_err().why
    }

    fn comment_fault(text: &str) -> TextFault {
        Comment::parse(text).unwrap_err().why
    }

    #[test]
    fn a_tag_is_kept_as_typed() {
        assert_eq!(
            Tag::parse(" site/Köln-2.a_b:c=d ").unwrap().as_str(),
            "site/Köln-2.a_b:c=d"
        );
    }

    #[test]
    fn a_letter_and_its_marks_become_one_character_except_in_a_stored_tag() {
        assert_eq!(Tag::parse("bu\u{308}ro").unwrap().as_str(), "b\u{fc}ro");
        assert!(Tag::parse(&"u\u{308}".repeat(64)).is_ok());
        // Earlier versions accepted the parts of Korean syllables, which are letters.
        let old = "\u{1112}\u{1161}";
        let stored = Tag::stored(old).unwrap();
        assert_eq!(stored.as_str(), old);
        let parsed = Tag::parse(old).unwrap();
        assert!(stored != parsed && composed(stored.as_str()) == parsed.as_str());
        let tags = Tags::new(vec![stored]).unwrap();
        assert_eq!(tags.composed().as_slice(), [parsed]);
    }

    #[test]
    fn a_stored_tag_may_have_letters_of_a_later_unicode() {
        let unassigned = "site/\u{3ffff}";
        assert!(Tag::parse(unassigned).is_err());
        assert_eq!(Tag::stored(unassigned).unwrap().as_str(), unassigned);
        for damaged in ["", "a b", "a\u{85}b", "a*b", &"x".repeat(65)] {
            assert!(Tag::stored(damaged).is_err(), "{damaged}");
        }
    }

    #[test]
    fn a_tag_has_64_characters_at_most() {
        assert!(Tag::parse(&"x".repeat(63)).is_ok());
        assert!(Tag::parse(&"ü".repeat(64)).is_ok());
        assert_eq!(
            tag_fault(&"x".repeat(65)),
            TextFault::TooManyCharacters { max: 64 }
        );
    }

    #[test]
    fn a_tag_is_one_word() {
        assert_eq!(tag_fault("  "), TextFault::Empty);
        for found in [' ', ',', ';', '\n', '\0', '*', '\u{2028}'] {
            let text = format!("a{found}b");
            assert_eq!(tag_fault(&text), TextFault::Character { found });
        }
    }

    #[test]
    fn a_comment_has_1024_bytes_at_most() {
        assert!(Comment::parse(&"x".repeat(1023)).is_ok());
        assert!(Comment::parse(&"ü".repeat(512)).is_ok());
        assert_eq!(
            comment_fault(&"x".repeat(1025)),
            TextFault::TooManyBytes { max: 1024 }
        );
    }

    #[test]
    fn a_comment_stays_on_its_line() {
        assert_eq!(Comment::parse(" a # b ").unwrap().as_str(), "a # b");
        for found in [
            '\n', '\r', '\t', '\0', '\u{7f}', '\u{85}', '\u{2028}', '\u{2029}',
        ] {
            let text = format!("a{found}b");
            assert_eq!(comment_fault(&text), TextFault::Character { found });
        }
    }

    #[test]
    fn an_empty_comment_is_none() {
        assert_eq!(Comment::parse_optional(" ").unwrap(), None);
        assert_eq!(comment_fault(" "), TextFault::Empty);
        assert!(Comment::parse_optional("x").unwrap().is_some());
    }

    #[test]
    fn tags_are_sorted_and_32_at_most() {
        let numbered = |n: usize| -> Vec<Tag> {
            (0..n)
                .rev()
                .chain(0..n)
                .map(|i| Tag::parse(&format!("t{i:02}")).unwrap())
                .collect()
        };
        for n in [0, 31, 32] {
            let tags = Tags::new(numbered(n)).unwrap();
            assert_eq!(tags.len(), n);
            assert!(tags.as_slice().is_sorted());
        }
        let refused = Tags::new(numbered(33)).unwrap_err();
        assert_eq!((refused.count, refused.max), (33, 32));
    }

    #[test]
    fn a_quoted_text_is_short_and_on_one_line() {
        assert_eq!(shorten("a\nb\u{2028}ü"), "a\\nb\\u{2028}ü");
        assert_eq!(shorten(&"x".repeat(61)).chars().count(), 61);
        assert!(shorten(&"x".repeat(61)).ends_with('…'));
        assert_eq!(shorten(&"x".repeat(60)), "x".repeat(60));
    }
}
