//! Corrects a device list from a spreadsheet, so that the CSV parser of any node reads it.
//!
//! Titles, names and MAC addresses are rewritten in place. Nodes get no new option, so an older one cannot ignore any.
//! A row that needs no correction, or has none, stays as it is for the parser to judge.

mod columns;
mod known_names;
mod names;
mod rewrite;
mod table;
mod values;

use hosts::{Hostname, InvalidHostname};

pub(crate) use known_names::options_for_short_names;
pub(crate) use rewrite::{Corrected, correct};
pub(crate) use table::Table;

/// What the user says about a CSV file. A column is given by its title, or by its number from 1.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct SheetOptions {
    /// It is appended to names without a dot.
    pub domain: Option<Hostname>,
    pub name_column: Option<String>,
    pub ip_column: Option<String>,
    pub mac_column: Option<String>,
}

impl SheetOptions {
    /// Reads `lan` or `.lan`.
    ///
    /// # Errors
    /// As [`Hostname::parse_domain`].
    pub fn parse_domain(text: &str) -> Result<Hostname, InvalidHostname> {
        Hostname::parse_domain(text.strip_prefix('.').unwrap_or(text))
    }

    /// Whether no option is given.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// How a CSV file was read.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct SheetSummary {
    /// The columns that were taken; empty if their titles alone decided.
    pub columns: Vec<TakenColumn>,
    /// The number of hosts whose name has no domain. Exported hosts do not count.
    pub short_names: usize,
}

/// A column that a field is read from.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TakenColumn {
    pub field: SheetField,
    /// Its position, from 1.
    pub number: usize,
    /// Shortened; empty if it has none.
    pub title: String,
}

/// A field whose column can be found by its values.
#[derive(Copy, Clone, PartialEq, Eq, Debug, derive_more::Display)]
pub enum SheetField {
    #[display("names")]
    Name,
    #[display("IP addresses")]
    Ip,
    #[display("MAC addresses")]
    Mac,
}

impl SheetField {
    /// Its word in options and JSON.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Name => "name",
            Self::Ip => "ip",
            Self::Mac => "mac",
        }
    }
}
