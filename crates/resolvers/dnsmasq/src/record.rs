//! The values of the options that define records. Their names, numbers and addresses need not be valid.

use crate::line::words;
use crate::{Line, RecordOption, is_address};

/// A `host-record`: each name gets the addresses.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct HostRecord<'a> {
    pub names: Vec<&'a str>,
    /// All that are written; see [`Self::answered`].
    pub addresses: Vec<&'a str>,
    pub has_ttl: bool,
}

impl<'a> HostRecord<'a> {
    /// Parses `NAME,…,ADDRESS,…[,TTL]`.
    pub fn parse(text: &'a str) -> Self {
        let mut record = Self::default();
        for word in words(text) {
            if is_number(word) {
                record.has_ttl = true;
            } else if is_address(word) {
                record.addresses.push(word);
            } else {
                record.names.push(word);
            }
        }
        record
    }

    /// The addresses that dnsmasq keeps: the last one of each family.
    pub fn answered(&self) -> impl Iterator<Item = &'a str> {
        let ipv4 = self.addresses.iter().rfind(|word| !word.contains(':'));
        let ipv6 = self.addresses.iter().rfind(|word| word.contains(':'));
        ipv4.into_iter().chain(ipv6).copied()
    }
}

/// A `cname`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Cname<'a> {
    /// At least one.
    pub aliases: Vec<&'a str>,
    pub target: &'a str,
}

impl<'a> Cname<'a> {
    /// Parses `ALIAS,…,TARGET[,TTL]`.
    pub fn parse(text: &'a str) -> Option<Self> {
        let mut aliases: Vec<_> = words(text).collect();
        if aliases.len() > 2 {
            aliases.pop_if(|word| is_number(word));
        }
        let target = aliases.pop()?;
        (!aliases.is_empty()).then_some(Self { aliases, target })
    }
}

/// The record of a [`RecordOption`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Record {
    pub name: String,
    pub data: RecordData,
}

/// The data of a [`Record`], with the defaults of dnsmasq(8).
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RecordData {
    Caa {
        flags: String,
        tag: String,
        value: String,
    },
    Mx {
        preference: String,
        target: String,
    },
    Ptr {
        target: String,
    },
    Raw {
        type_number: String,
        hex: String,
    },
    Srv {
        priority: String,
        weight: String,
        port: String,
        target: String,
    },
    Txt(Vec<String>),
}

impl Record {
    /// Parses the `value` of an option. `line` is its whole text, and counts only if it has quotes.
    ///
    /// `None` if the value does not determine the data, as with an `mx-host` whose target is the machine.
    pub fn parse(option: RecordOption, line: &str, value: &str) -> Option<Self> {
        let fields = fields(line, value);
        let (name, rest) = fields.split_first()?;
        let field_or = |index: usize, default: &str| match rest.get(index) {
            Some(field) if !field.is_empty() => field.clone(),
            _ => default.to_owned(),
        };

        let data = match (option, rest) {
            (RecordOption::Caa, [flags, tag, value]) => RecordData::Caa {
                flags: flags.clone(),
                tag: tag.clone(),
                value: value.clone(),
            },
            (RecordOption::Mx, [target, ..]) if !is_number(target) => RecordData::Mx {
                preference: field_or(1, "1"),
                target: target.clone(),
            },
            (RecordOption::Ptr, _) => RecordData::Ptr {
                target: field_or(0, ""),
            },
            (RecordOption::Raw, [number, ..]) => RecordData::Raw {
                type_number: number.clone(),
                hex: field_or(1, "").replace([':', ' '], ""),
            },
            (RecordOption::Srv, _) => RecordData::Srv {
                target: field_or(0, "."),
                port: field_or(1, "1"),
                priority: field_or(2, "0"),
                weight: field_or(3, "0"),
            },
            (RecordOption::Txt, []) => RecordData::Txt(vec![String::new()]),
            (RecordOption::Txt, strings) => RecordData::Txt(strings.to_vec()),
            (RecordOption::Caa | RecordOption::Mx | RecordOption::Raw, _) => return None,
        };
        Some(Self {
            name: name.clone(),
            data,
        })
    }
}

fn is_number(word: &str) -> bool {
    word.bytes().all(|byte| byte.is_ascii_digit())
}

/// The parts of the value between commas. Those in quotes may have commas, and blanks at their ends.
fn fields(line: &str, plain_value: &str) -> Vec<String> {
    // No text has these characters: a file with NUL is rejected.
    const HIDDEN: [(char, &str); 7] = [
        (',', "\0c"),
        (' ', "\0s"),
        ('\x08', "\0b"),
        ('\x1b', "\0e"),
        ('\n', "\0n"),
        ('\r', "\0r"),
        ('\t', "\0t"),
    ];
    let mut hidden = String::new();
    let (mut is_quoted, mut is_escaped) = (false, false);
    for c in line.chars() {
        match HIDDEN.iter().find(|(plain, _)| is_quoted && *plain == c) {
            Some((_, code)) => hidden.push_str(code),
            // The code of a control character has the letter of its escape.
            None if is_escaped && "benrt".contains(c) => {
                hidden.pop();
                hidden.extend(['\0', c]);
            }
            None => hidden.push(c),
        }
        is_quoted ^= c == '"' && !is_escaped;
        is_escaped = is_quoted && c == '\\' && !is_escaped;
    }

    let plain = Line::parse(&hidden).filter(|_| hidden.contains('\0'));
    let value = plain.as_ref().map(|line| &*line.value);
    let shown = |field: &str| {
        HIDDEN
            .iter()
            .fold(field.trim().to_owned(), |text, (plain, code)| {
                text.replace(code, &plain.to_string())
            })
    };
    value.unwrap_or(plain_value).split(',').map(shown).collect()
}
