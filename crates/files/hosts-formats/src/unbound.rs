//! The reader of the settings of Unbound (`unbound.conf(5)`), for the import and the node.
//!
//! It takes one line at a time, because block lists have millions. The caller opens the files, and follows the includes.

mod directive;

pub use directive::{Clause, Directive, LocalRecord, ReversePair, ZoneType};
use std::fmt;

/// Turns lines into statements. Any white space separates keys and values, so a line may have several statements, or a
/// part of one.
#[derive(Debug, Default)]
pub struct Reader {
    clause: Clause,
    /// The statement whose values may follow on the next line.
    open: Option<Statement>,
}

/// What one line has.
#[derive(Debug, Default)]
pub struct Line<'a> {
    /// The statements that end in the line.
    pub statements: Vec<Statement>,
    /// The rest of the line, if it belongs to no statement.
    pub stray: Option<&'a str>,
}

/// A key with its values. The display has the spelling of the file.
#[derive(Debug)]
pub struct Statement {
    /// The number of the line with the key.
    pub line: u32,
    /// The clause that the statement is in, or begins.
    pub clause: Clause,
    key: String,
    /// The values that [`Self::directive`] needs, with their quotes.
    values: Vec<String>,
}

impl Reader {
    /// Reads the next line.
    pub fn line<'a>(&mut self, number: u32, text: &'a str) -> Line<'a> {
        let mut line = Line::default();
        let mut rest = text;
        let mut takes_more_values = false;
        loop {
            if let Some((key, after)) = attribute(rest) {
                line.statements.extend(self.end());
                let begun = Clause::parse(key);
                self.clause = begun.unwrap_or(self.clause);
                takes_more_values = begun.is_none() && !defines_names(key);
                self.open = Some(Statement {
                    line: number,
                    clause: self.clause,
                    key: key.to_owned(),
                    values: Vec::new(),
                });
                rest = after;
            } else if let Some((value, after)) = value(rest) {
                if let Some(open) = &mut self.open {
                    open.values.push(value.to_owned());
                } else if !takes_more_values {
                    line.stray = Some(rest);
                    return line;
                }
                rest = after;
            } else {
                return line;
            }
            line.statements
                .extend(self.open.take_if(|open| open.is_complete()));
        }
    }

    /// Ends a file, and returns the statement that still lacks a value. The clause continues, as it does after an include.
    pub const fn end(&mut self) -> Option<Statement> {
        self.open.take()
    }
}

impl Statement {
    /// The meaning of the statement. A missing value is empty.
    pub fn directive(&self) -> Directive<'_> {
        let value = |index: usize| {
            self.values
                .get(index)
                .map_or("", |text| without_quotes(text))
        };
        Directive::new(&self.key, value(0), value(1))
    }

    /// Whether the statement has all its values.
    pub fn is_complete(&self) -> bool {
        let needed = match self.key.as_str() {
            "local-zone" => 2,
            key if Clause::parse(key).is_some() => 0,
            _ => 1,
        };
        self.values.len() >= needed
    }
}

impl fmt::Display for Statement {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}: {}", self.key, self.values.join(" "))
    }
}

/// Whether the statements with this key define local names.
pub fn defines_names(key: &str) -> bool {
    matches!(key, "local-data" | "local-data-ptr" | "local-zone")
}

/// The key at the start of `key: values`, and the rest of the line.
pub fn attribute(line: &str) -> Option<(&str, &str)> {
    let line = line.trim_start();
    let is_key = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
    let (key, rest) = line.split_at(line.find(|c| !is_key(c))?);
    let rest = rest.strip_prefix(':')?;
    // An IPv6 address begins with digits and a colon, too.
    (!key.bytes().all(|b| b.is_ascii_hexdigit())).then_some((key, rest))
}

/// The next value with its quotes, and the rest of the line. A `#` begins a comment only after a blank.
fn value(text: &str) -> Option<(&str, &str)> {
    let text = text.trim_start();
    let end = match text.chars().next()? {
        '#' => return None,
        quote @ ('"' | '\'') => {
            let mut is_escaped = false;
            let end = text.get(1..)?.find(|c| {
                let protected = std::mem::take(&mut is_escaped);
                is_escaped = !protected && c == '\\';
                !protected && c == quote
            });
            end.map(|end| end + 2)
        }
        _ => text.find(char::is_whitespace),
    };
    Some(text.split_at(end.unwrap_or(text.len())))
}

/// A value without its quotes.
fn without_quotes(value: &str) -> &str {
    // The data of a TXT record has quotes of the other kind.
    let inner = |quote| {
        value
            .strip_prefix(quote)?
            .strip_suffix(quote)
            .filter(|inner| inner.contains(' '))
    };
    inner('\'').unwrap_or_else(|| value.trim_matches(['"', '\'']))
}
