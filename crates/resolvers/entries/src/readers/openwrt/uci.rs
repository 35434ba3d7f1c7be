//! The syntax of OpenWrt's configuration (UCI): sections with options, as a file or as the output of `uci show`.

use std::iter::Peekable;
use std::str::Chars;

use super::KINDS;
use crate::readers::limits::NAMES_MAX;
use crate::readers::records::WhyLeftOut;

/// The error of a section or statement with more values than a file may have names.
const TOO_LONG: WhyLeftOut = WhyLeftOut::Syntax("it has too many values");

/// A section, such as `config host`.
#[derive(Debug, Default)]
pub(crate) struct Section {
    pub line: u32,
    pub kind: String,
    /// The name that `uci show` uses.
    id: String,
    options: Vec<(String, String)>,
    /// Whether it belongs to another package, as in the output of `uci export` without `dhcp`.
    pub(crate) is_foreign: bool,
}

impl Section {
    /// Its name; `None` if it has none, and `uci show` refers to it by its position.
    pub(crate) fn name(&self) -> Option<&str> {
        Some(self.id.as_str()).filter(|id| !id.is_empty() && !id.starts_with('@'))
    }

    /// The number of its values.
    pub(crate) const fn len(&self) -> usize {
        self.options.len()
    }

    /// The names of its options.
    pub(crate) fn keys(&self) -> impl Iterator<Item = &str> {
        self.options.iter().map(|(name, _)| name.as_str())
    }

    /// The values of an option or a list.
    pub(crate) fn all<'a>(&'a self, key: &'a str) -> impl Iterator<Item = &'a str> {
        let options = self.options.iter().filter(move |(name, _)| name == key);
        options.map(|(_, value)| value.trim())
    }

    /// The value of an option; `None` if it is empty.
    pub(crate) fn get(&self, key: &str) -> Option<&str> {
        let options = self.options.iter().rfind(|(name, _)| name == key);
        let value = options.map(|(_, value)| value.trim());
        value.filter(|value| !value.is_empty())
    }

    /// The value of a Boolean option.
    pub(crate) fn is(&self, key: &str, default: bool) -> bool {
        match self.get(key) {
            Some("1" | "on" | "true" | "yes" | "enabled") => true,
            Some("0" | "off" | "false" | "no" | "disabled") => false,
            _ => default,
        }
    }
}

/// The sections of a text, and the statements that are invalid.
pub(crate) fn sections(text: &str) -> Sections<'_> {
    Sections {
        statements: Statements {
            line: 1,
            rest: text.chars().peekable(),
        },
        open: None,
        is_ended: false,
        is_foreign: false,
    }
}

pub(crate) struct Sections<'a> {
    statements: Statements<'a>,
    open: Option<Section>,
    /// Whether an invalid statement was meant to begin a section, whose options do not belong to the open one.
    is_ended: bool,
    is_foreign: bool,
}

impl Iterator for Sections<'_> {
    type Item = Result<Section, (u32, WhyLeftOut)>;

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            let (line, words) = match self.statements.next() {
                None => return self.open.take().map(Ok),
                Some(Err(error)) => return Some(Err(error)),
                Some(Ok(statement)) => statement,
            };
            let words: Vec<_> = words.iter().map(String::as_str).collect();
            let (id, kind) = match words.as_slice() {
                ["package", name] => {
                    self.is_foreign = *name != "dhcp";
                    continue;
                }
                ["config", kind] => ("", *kind),
                ["config", kind, id] => (*id, *kind),
                ["option" | "list", key, values @ ..]
                    if values.len() < 2 && self.open.is_some() && !self.is_ended =>
                {
                    if let Err(why) = self.add(key, values) {
                        return Some(Err((line, why)));
                    }
                    continue;
                }
                ["option" | "list", _] | ["option" | "list", _, _] => {
                    return Some(Err((line, WhyLeftOut::Syntax("it is not in a section"))));
                }
                [first, more @ ..] => match shown(first) {
                    // The output of `uci show` without `dhcp` has other packages, too.
                    Some((package, ..)) if package != "dhcp" => continue,
                    Some((_, id, None, kind)) => (id, kind),
                    Some((_, id, Some(key), value))
                        if self.open.as_ref().is_some_and(|open| open.id == id) =>
                    {
                        let values: Vec<_> = [value].iter().chain(more).copied().collect();
                        if let Err(why) = self.add(key, &values) {
                            return Some(Err((line, why)));
                        }
                        continue;
                    }
                    _ => {
                        let is_config = |word: &&str| word.eq_ignore_ascii_case("config");
                        self.is_ended |= words.iter().take(2).any(is_config)
                            || matches!(more, [kind] if KINDS.contains(kind));
                        return Some(Err((line, WhyLeftOut::Syntax("it is not a UCI statement"))));
                    }
                },
                [] => continue,
            };
            let section = Section {
                line,
                kind: kind.to_owned(),
                id: id.to_owned(),
                options: Vec::new(),
                is_foreign: self.is_foreign,
            };
            self.is_ended = false;
            if let Some(complete) = self.open.replace(section) {
                return Some(Ok(complete));
            }
        }
    }
}

impl Sections<'_> {
    fn add(&mut self, key: &str, values: &[&str]) -> Result<(), WhyLeftOut> {
        if let Some(open) = &mut self.open {
            if open.options.len() + values.len() > NAMES_MAX {
                return Err(TOO_LONG);
            }
            let values = values
                .iter()
                .map(|value| (key.to_owned(), (*value).to_owned()));
            open.options.extend(values);
        }
        Ok(())
    }
}

/// The parts of `dhcp.nas=host` or `dhcp.nas.ip=10.0.0.5`: package, section, option and value.
fn shown(word: &str) -> Option<(&str, &str, Option<&str>, &str)> {
    let (path, value) = word.split_once('=')?;
    let (package, path) = path.split_once('.')?;
    Some(match path.split_once('.') {
        Some((section, option)) => (package, section, Some(option), value),
        None => (package, path, None, value),
    })
}

/// The statements of a text as words without quotes.
struct Statements<'a> {
    line: u32,
    rest: Peekable<Chars<'a>>,
}

impl Iterator for Statements<'_> {
    type Item = Result<(u32, Vec<String>), (u32, WhyLeftOut)>;

    fn next(&mut self) -> Option<Self::Item> {
        self.rest.peek()?;
        let start = self.line;
        let mut words = Vec::new();
        let mut word: Option<String> = None;
        loop {
            let c = self.read();
            match c {
                Some('#') => while self.rest.next_if(|c| *c != '\n').is_some() {},
                Some(quote @ ('\'' | '"')) => {
                    if self.quoted(quote, word.get_or_insert_default()).is_none() {
                        let why = WhyLeftOut::Syntax("a quote is never closed");
                        return Some(Err((start, why)));
                    }
                }
                Some('\\') => match self.read() {
                    None | Some('\n') => {}
                    Some(c) => word.get_or_insert_default().push(c),
                },
                Some(c) if c != ';' && !c.is_whitespace() => word.get_or_insert_default().push(c),
                _ => {
                    words.extend(word.take());
                    if words.len() > NAMES_MAX {
                        return Some(Err((start, TOO_LONG)));
                    }
                    if matches!(c, None | Some(';' | '\n')) {
                        return Some(Ok((start, words)));
                    }
                }
            }
        }
    }
}

impl Statements<'_> {
    fn read(&mut self) -> Option<char> {
        let c = self.rest.next();
        self.line += u32::from(c == Some('\n'));
        c
    }

    /// Whether the next line begins as a statement does.
    fn is_at_statement(&self) -> bool {
        let line = self.rest.clone().skip_while(|c| matches!(c, ' ' | '\t'));
        let begins = |word: &&str| line.clone().take(word.len()).eq(word.chars());
        ["config ", "option ", "list ", "dhcp."].iter().any(begins)
    }

    /// Reads up to the closing quote; `None` if there is none before the next statement.
    fn quoted(&mut self, quote: char, word: &mut String) -> Option<()> {
        loop {
            match self.read()? {
                c if c == quote => return Some(()),
                '\n' if self.is_at_statement() => return None,
                '\\' if quote == '"' => match self.read()? {
                    '\n' => {}
                    c => word.push(c),
                },
                c => word.push(c),
            }
        }
    }
}
