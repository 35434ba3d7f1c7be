//! A parsed pihole.toml, with the place of each value in the text.

use toml::Spanned;
use toml::de::{DeTable, DeValue};
use toml_parser::Source;
use toml_parser::lexer::TokenKind;

use crate::{HOST_RECORD, Variables};

/// A parsed pihole.toml. Offsets count the bytes of its text.
pub struct Document<'a> {
    pub(crate) text: &'a str,
    table: DeTable<'a>,
}

/// Why a text cannot be parsed.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum Invalid {
    #[error("it has more than {KEYS_MAX} keys, tables and arrays")]
    TooManyKeys { offset: usize },
    #[error("it has more than {TOKENS_MAX} values, comments and separators")]
    TooManyTokens { offset: usize },
    #[error("it is not valid TOML: {message}")]
    Syntax { offset: usize, message: String },
}

/// Why a list cannot be read or written.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum UnusableList {
    #[error("it has no [{table}] table")]
    NoTable { table: String },
    #[error("{key} is not a list of texts")]
    OtherType { key: String },
}

/// Why only the user can change a setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lock {
    /// An environment variable overrides the file.
    Variable,
    /// `misc.readOnly` is on.
    ReadOnly,
}

/// A key of a table.
pub struct Setting<'a> {
    /// Without the name of the table.
    pub name: &'a str,
    pub offset: usize,
    pub shape: Shape,
}

/// The type of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shape {
    Table,
    ListOfTexts,
    NumberOrSwitch,
    Other,
}

impl<'a> Document<'a> {
    /// Parses the text, whose size the caller limits.
    ///
    /// # Errors
    /// It is no TOML, or its parsed form would need too much memory.
    pub fn parse(text: &'a str) -> Result<Self, Invalid> {
        check_tokens(text)?;
        let table = DeTable::parse(text).map_err(|error| Invalid::Syntax {
            offset: error.span().map_or(0, |span| span.start),
            message: error.message().to_owned(),
        })?;
        Ok(Self {
            text,
            table: table.into_inner(),
        })
    }

    /// Whether a switch is present and `true`.
    pub fn is_on(&self, key: &str) -> bool {
        self.value(key).and_then(DeValue::as_bool) == Some(true)
    }

    /// The local domain, which is in a table since version 6.3.
    pub fn domain(&self) -> Option<&str> {
        let domain = self.value("dns.domain.name").or(self.value("dns.domain"));
        domain?.as_str()
    }

    /// The texts of a list, each after its offset. Values of other types are skipped.
    pub fn elements(&self, key: &str) -> Vec<(usize, &str)> {
        let Some(value) = self.get(key) else {
            return Vec::new();
        };
        if key == HOST_RECORD {
            return Vec::from_iter(placed_text(value).filter(|(_, text)| !text.is_empty()));
        }
        let items = value.get_ref().as_array().into_iter().flatten();
        items.filter_map(placed_text).collect()
    }

    /// The [`elements`](Self::elements) without their offsets.
    pub fn list(&self, key: &str) -> Vec<&str> {
        let elements = self.elements(key).into_iter();
        elements.map(|(_, text)| text).collect()
    }

    /// Checks that [`list`](Self::list) has all items of the user.
    ///
    /// # Errors
    /// The value has another type, or its table is missing, as in a file that Pi-hole is still writing.
    pub fn check_list(&self, key: &str) -> Result<(), UnusableList> {
        let (table, _) = key.rsplit_once('.').unwrap_or_default();
        match self.value(key) {
            Some(DeValue::String(_)) if key == HOST_RECORD => Ok(()),
            Some(value) if shape(value) == Shape::ListOfTexts => Ok(()),
            Some(_) => Err(UnusableList::OtherType { key: key.into() }),
            None if self.value(table).is_some_and(DeValue::is_table) => Ok(()),
            None => Err(UnusableList::NoTable {
                table: table.into(),
            }),
        }
    }

    /// Why only the user can change this setting of a Pi-hole with these `variables`.
    pub fn lock(&self, key: &str, variables: &Variables) -> Option<Lock> {
        if variables.fix(key) || self.is_from_variable(key) {
            return Some(Lock::Variable);
        }
        self.is_on("misc.readOnly").then_some(Lock::ReadOnly)
    }

    /// Whether Pi-hole has noted, in a comment after the value, that a variable sets it.
    pub fn is_from_variable(&self, key: &str) -> bool {
        let rest = self
            .get(key)
            .and_then(|value| self.text.get(value.span().end..)?.lines().next());
        rest.is_some_and(|comment| comment.contains("### CHANGED (env)"))
    }

    /// Where the value of a setting begins.
    pub fn offset(&self, key: &str) -> Option<usize> {
        self.get(key).map(|value| value.span().start)
    }

    /// The keys at the top of the file.
    pub fn top_level(&self) -> Vec<Setting<'_>> {
        settings(&self.table)
    }

    /// The keys of a table.
    pub fn settings_in(&self, table: &str) -> Vec<Setting<'_>> {
        let table = self.value(table).and_then(DeValue::as_table);
        table.map(settings).unwrap_or_default()
    }

    pub(crate) fn number(&self, key: &str) -> Option<u32> {
        let number = self.value(key)?.as_integer()?;
        u32::from_str_radix(number.as_str(), number.radix()).ok()
    }

    pub(crate) fn get(&self, key: &str) -> Option<&Spanned<DeValue<'a>>> {
        let mut parts = key.split('.');
        let mut value = self.table.get(parts.next()?)?;
        for part in parts {
            value = value.get_ref().as_table()?.get(part)?;
        }
        Some(value)
    }

    fn value(&self, key: &str) -> Option<&DeValue<'a>> {
        self.get(key).map(Spanned::get_ref)
    }
}

fn check_tokens(text: &str) -> Result<(), Invalid> {
    let mut keys = 0;
    for (number, token) in Source::new(text).lex().enumerate() {
        keys += usize::from(matches!(
            token.kind(),
            TokenKind::Equals
                | TokenKind::Dot
                | TokenKind::LeftSquareBracket
                | TokenKind::LeftCurlyBracket
        ));
        let offset = token.span().start();
        if keys > KEYS_MAX {
            return Err(Invalid::TooManyKeys { offset });
        }
        if number > TOKENS_MAX {
            return Err(Invalid::TooManyTokens { offset });
        }
    }
    Ok(())
}

fn placed_text<'a>(value: &'a Spanned<DeValue<'_>>) -> Option<(usize, &'a str)> {
    Some((value.span().start, value.get_ref().as_str()?))
}

fn settings<'a>(table: &'a DeTable<'_>) -> Vec<Setting<'a>> {
    let settings = table.iter().map(|(key, value)| Setting {
        name: key.get_ref(),
        offset: key.span().start,
        shape: shape(value.get_ref()),
    });
    settings.collect()
}

fn shape(value: &DeValue<'_>) -> Shape {
    match value {
        DeValue::Table(_) => Shape::Table,
        DeValue::Array(items) if items.iter().all(|item| item.get_ref().is_str()) => {
            Shape::ListOfTexts
        }
        DeValue::Boolean(_) | DeValue::Integer(_) | DeValue::Float(_) => Shape::NumberOrSwitch,
        DeValue::Array(_) | DeValue::String(_) | DeValue::Datetime(_) => Shape::Other,
    }
}

/// Tokens of the file: values, punctuation, comments, blanks and line ends. A host has four, and each needs some 70
/// bytes of memory.
pub const TOKENS_MAX: usize = 500_000;

/// Keys, tables and arrays among them: twenty times those of Pi-hole. A table needs 1 KiB of memory.
pub const KEYS_MAX: usize = 10_000;
