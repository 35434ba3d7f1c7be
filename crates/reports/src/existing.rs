//! Results of `--if-not-exists`: the object was created, it exists as wanted, or it exists with other values.

use crate::failure::{Failure, reasons};
use crate::{Csv, Page, Report, escape_controls};
use serde::Serialize;
use std::fmt::Display;

/// A report whose JSON also has the key `changed`. Its table and CSV stay the same.
#[derive(Serialize, Debug)]
pub struct WithChanged<R> {
    #[serde(flatten)]
    pub report: R,
    pub changed: bool,
}

impl<R> WithChanged<R> {
    /// The report of a command that has created its object.
    pub const fn created(report: R) -> Self {
        Self {
            report,
            changed: true,
        }
    }
}

impl<R: Report> Report for WithChanged<R> {
    fn table(&self, page: Page) -> String {
        self.report.table(page)
    }

    fn csv(&self) -> Vec<Vec<String>> {
        self.report.csv()
    }

    fn done(&self) -> Option<String> {
        self.report.done()
    }

    fn quotes_commands(&self) -> bool {
        self.report.quotes_commands()
    }
}

/// Compares an existing object with the wanted one, field by field.
#[derive(Debug)]
pub struct Existing {
    object: String,
    differences: Vec<String>,
}

impl Existing {
    /// `object` is the subject of the messages, such as `the token ci`.
    pub fn new(object: impl Into<String>) -> Self {
        Self {
            object: object.into(),
            differences: Vec::new(),
        }
    }

    /// Compares the values of a field, in any order. An `Option` is a list of at most one value.
    pub fn compare(
        &mut self,
        field: &str,
        found: impl IntoIterator<Item = impl Display>,
        wanted: impl IntoIterator<Item = impl Display>,
    ) {
        let found = sorted_texts(found);
        let wanted = sorted_texts(wanted);
        if found != wanted {
            let difference = format!("{field}: {} instead of {}", shown(&found), shown(&wanted));
            self.differences.push(difference);
        }
    }

    /// As [`Self::compare`], for an option whose absence accepts any value.
    pub fn compare_given(
        &mut self,
        field: &str,
        found: Option<impl Display>,
        wanted: Option<impl Display>,
    ) {
        if wanted.is_some() {
            self.compare(field, found, wanted);
        }
    }

    /// Fails with all differences and `hint`, if there is a difference.
    pub fn require_equal(&self, hint: &str) -> Result<(), Failure> {
        if self.differences.is_empty() {
            return Ok(());
        }
        let differences = self.differences.join("; ");
        let message = format!("{} exists with other values ({differences})", self.object);
        Err(Failure::of(reasons::EXISTING_DIFFERS, message).hint(hint))
    }

    /// As [`Self::require_equal`], and returns a report with the JSON keys of `view`.
    pub fn unchanged<T>(self, view: T, hint: &str) -> Result<Unchanged<T>, Failure> {
        self.require_equal(hint)?;
        Ok(Unchanged::new(self.object, view))
    }
}

/// The report of an object that exists as wanted.
#[derive(Serialize, Debug)]
pub struct Unchanged<T> {
    #[serde(skip)]
    object: String,
    #[serde(flatten)]
    view: T,
    changed: bool,
}

impl<T> Unchanged<T> {
    /// The view alone, for a command whose further step has changed something.
    pub fn into_view(self) -> T {
        self.view
    }

    /// The table names `object`, and the JSON has the keys of `view`.
    pub const fn new(object: String, view: T) -> Self {
        Self {
            object,
            view,
            changed: false,
        }
    }
}

impl<T: Serialize> Report for Unchanged<T> {
    const CSV: Csv = Csv::Keys(&["changed"]);

    fn table(&self, _: Page) -> String {
        escape_controls(&format!("no change: {} already exists\n", self.object))
    }
}

fn sorted_texts(values: impl IntoIterator<Item = impl Display>) -> Vec<String> {
    let mut texts: Vec<_> = values.into_iter().map(|value| value.to_string()).collect();
    hosts::sort::ascending(&mut texts);
    texts.dedup();
    texts
}

fn shown(values: &[String]) -> String {
    if values.is_empty() {
        return "none".to_owned();
    }
    values.join(", ")
}
