//! One option of a dnsmasq, with its typed value and its origin.

use crate::line::words;
use crate::{Cname, DomainRule, HostRecord, Key, PathOption, Range, RecordOption, Switch};
use hosts::RecordType;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// An option from a file or from the arguments. It is displayed as `NAME` or `NAME=VALUE`, without quotes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Directive {
    pub(crate) key: Key,
    name: Box<str>,
    /// The text of the value; empty for a switch.
    pub(crate) text: Box<str>,
    place: Option<Place>,
    is_unmounted: bool,
}

/// A line of a file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Place {
    pub file: Arc<Path>,
    /// Counted from 1.
    pub line: usize,
}

/// The meaning of an option. It borrows the text, so that a block list is in memory only once.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Value<'a> {
    /// `server`, `local` or `address`, with domains.
    Rule(DomainRule<'a>),
    HostRecord(HostRecord<'a>),
    Cname(Cname<'a>),
    /// Another record. `kind` is `None` for a type that the cluster cannot have.
    Record {
        name: &'a str,
        kind: Option<RecordType>,
    },
    Range(Range),
    /// The port for DNS; 0 turns DNS off.
    Port(u16),
    /// A file or a directory. Only `conf-dir` has filters, for [`crate::is_included`].
    Path {
        option: PathOption,
        path: &'a Path,
        filters: Vec<&'a str>,
    },
    /// An invalid value, or an option that is read only through [`crate::Settings`], if at all.
    Other,
}

impl Directive {
    pub(crate) fn new(name: &str, text: &str, place: Option<Place>) -> Self {
        Self {
            key: Key::of(name),
            name: name.into(),
            text: text.into(),
            place,
            is_unmounted: false,
        }
    }

    /// The option that includes a file.
    pub fn conf_file(path: &Path) -> Self {
        Self::new("conf-file", &path.to_string_lossy(), None)
    }

    /// What the option means.
    pub fn value(&self) -> Value<'_> {
        Value::parse(self.key, &self.text)
    }

    /// Its file and line; `None` for an argument, and for a text that comes from no known file.
    pub const fn place(&self) -> Option<&Place> {
        self.place.as_ref()
    }

    /// The file or directory that it names. See [`Self::is_unmounted`] before you open it.
    pub fn path(&self) -> Option<&Path> {
        match self.value() {
            Value::Path { path, .. } => Some(path),
            _ => None,
        }
    }

    /// Whether its path lies in a container and in no mount. The same path on this machine is another file.
    pub const fn is_unmounted(&self) -> bool {
        self.is_unmounted
    }

    /// Whether it can affect leases, their names or reservations.
    pub fn concerns_dhcp(&self) -> bool {
        self.has_dhcp_prefix()
            || matches!(
                self.key,
                Key::Switch(Switch::ReadEthers) | Key::Domain | Key::Port
            )
    }

    pub(crate) fn has_dhcp_prefix(&self) -> bool {
        self.name.starts_with("dhcp-")
    }

    pub(crate) fn with_path(&self, map: impl Fn(&Path) -> Option<PathBuf>) -> Self {
        let Value::Path { path, filters, .. } = self.value() else {
            return self.clone();
        };
        let Some(mapped) = map(path) else {
            return Self {
                is_unmounted: true,
                ..self.clone()
            };
        };
        let mut text = mapped.display().to_string();
        for filter in filters {
            text.extend([",", filter]);
        }
        Self {
            text: text.into(),
            ..self.clone()
        }
    }
}

impl<'a> Value<'a> {
    /// Parses the text after the `=` of an option.
    pub fn parse(key: Key, text: &'a str) -> Self {
        let value = match key {
            Key::Server | Key::Address => DomainRule::parse(key, text).map(Self::Rule),
            Key::HostRecord => Some(Self::HostRecord(HostRecord::parse(text))),
            Key::Cname => Cname::parse(text).map(Self::Cname),
            Key::Record(option) => Self::record(option, text),
            Key::DhcpRange => Range::parse(text).map(Self::Range),
            Key::Port => text.parse().ok().map(Self::Port),
            Key::Path(option) => Self::path(option, text),
            _ => None,
        };
        value.unwrap_or(Self::Other)
    }

    fn record(option: RecordOption, text: &'a str) -> Option<Self> {
        let mut words = words(text);
        let name = words.next()?;
        let kind = match option {
            RecordOption::Caa => "CAA",
            RecordOption::Mx => "MX",
            RecordOption::Ptr => "PTR",
            RecordOption::Raw => &format!("TYPE{}", words.next()?),
            RecordOption::Srv => "SRV",
            RecordOption::Txt => "TXT",
        };
        Some(Self::Record {
            name,
            kind: kind.parse().ok(),
        })
    }

    fn path(option: PathOption, text: &'a str) -> Option<Self> {
        if option != PathOption::ConfDir {
            return Some(Self::Path {
                option,
                path: Path::new(text),
                filters: Vec::new(),
            });
        }
        let mut words = words(text);
        Some(Self::Path {
            option,
            path: Path::new(words.next()?),
            filters: words.collect(),
        })
    }
}

impl fmt::Display for Directive {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.text.is_empty() {
            return out.write_str(&self.name);
        }
        write!(out, "{}={}", self.name, self.text)
    }
}

impl fmt::Display for Place {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}:{}", self.file.display(), self.line)
    }
}
