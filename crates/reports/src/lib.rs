//! What users are shown: reports as tables, JSON and CSV, and failures with their hints.
//!
//! Nothing here uses arguments, a terminal or a connection, so a node can use it as well as a client.

#![forbid(unsafe_code)]

pub mod change;
pub mod difference_lines;
pub mod failover;
pub mod failure;
mod file_lines;
pub mod history;
pub mod host;
pub mod import;
mod json;
pub mod lease;
pub mod login;
pub mod members;
pub mod record;
pub mod schemas;
pub mod session;
pub mod snapshot;
pub mod status;
pub mod table;
pub mod undo;
mod visible;
pub mod web;

pub use file_lines::lines_table;
pub use json::{failure_as_json, json, json_line, write_json};
pub use visible::{harmless, is_invisible, visible};

use serde::Serialize;

/// The result of a command, for standard output. Its JSON is the serialized value.
pub trait Report: Serialize {
    /// The report for people, with lines of at most `page.width` characters.
    fn table(&self, page: Page) -> String;

    /// The report as CSV: a header, then rows.
    fn csv(&self) -> Vec<Vec<String>>;

    /// A change that is committed already, such as `revision 41 is committed`. If the report cannot be written, the
    /// error message names it.
    fn done(&self) -> Option<String> {
        None
    }
}

/// The layout of a table.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Page {
    /// Width of the terminal in characters; `None` in a pipe: unlimited.
    pub width: Option<u16>,
    /// Whether to use colours.
    pub color: bool,
}

#[cfg(test)]
mod tests;
