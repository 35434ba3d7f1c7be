//! The lists in which a resolver has entries, and how a message names them.

use std::fmt;
use std::path::PathBuf;

use dnsmasq::{Key, Line, Page};
use entries::{Remark, SettingsFile, Syntax};
use findings::faults::following::{FollowFault, SkipReason, SkippedEntry};

/// A file of a resolver, or a list of entries that is no file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EntryList {
    pub location: Location,
    pub syntax: Syntax,
    pub text: String,
}

/// A part of the settings of a resolver.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Location {
    File(PathBuf),
    /// Those of its process.
    Arguments,
    /// Any of its files. The receiver of a router sends no paths.
    Settings,
    /// The same for OpenWrt, where most entries are on a page.
    OpenWrtSettings,
}

impl EntryList {
    /// The input of the importers.
    pub fn to_file(&self) -> SettingsFile {
        SettingsFile {
            path: self.location.to_string(),
            syntax: self.syntax,
            text: self.text.clone(),
            is_writable: false,
        }
    }
}

impl From<SettingsFile> for EntryList {
    fn from(file: SettingsFile) -> Self {
        Self {
            location: Location::File(file.path.into()),
            syntax: file.syntax,
            text: file.text,
        }
    }
}

impl Location {
    /// Where the user edits the entry in `line`, which has this `option` if the list has options.
    pub fn place(&self, line: u32, option: Key) -> String {
        let Self::File(path) = self else {
            return self.to_string();
        };
        match Page::of(path, option) {
            Some(page) => page.to_string(),
            None => format!("{self}:{line}"),
        }
    }

    /// As [`Self::place`], without a line.
    pub(crate) fn list(&self, option: Key) -> String {
        let page = match self {
            Self::File(path) => Page::of(path, option),
            _ => None,
        };
        page.map_or_else(|| self.to_string(), |page| page.to_string())
    }

    /// The report of an entry of this list that no row replaces.
    pub fn skipped(&self, remark: Remark) -> SkippedEntry {
        let option = Line::parse(&remark.text).map_or(Key::Other, |line| Key::of(&line.name));
        SkippedEntry {
            name: format!("`{}`", remark.text),
            place: self.place(remark.line, option),
            reason: SkipReason::Unsupported(remark.why),
        }
    }

    /// The fault that entries of this part may be missing.
    pub fn incomplete(&self, why: &str) -> FollowFault {
        FollowFault::Incomplete {
            path: self.to_string(),
            why: why.to_owned(),
        }
    }
}

impl fmt::Display for Location {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(path) => write!(out, "{}", path.display()),
            Self::Arguments => out.write_str("the arguments of dnsmasq"),
            Self::Settings => out.write_str("its settings"),
            Self::OpenWrtSettings => write!(out, "{}, or its files", Page::LuCi),
        }
    }
}
