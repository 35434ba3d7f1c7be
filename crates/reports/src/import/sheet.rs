//! How the columns and names of a CSV file were read, in the report of an import.

use crate::escape_controls;
use hosts::counted;
use importers::{SheetSummary, TakenColumn};
use serde::Serialize;

/// How a CSV file was read.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct ImportedSheet {
    /// The columns that were taken; empty if their titles alone decided.
    pub columns: Vec<ImportedColumn>,
    /// Number of hosts whose name has no domain.
    pub short_names: usize,
}

/// A column that a field was read from.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct ImportedColumn {
    /// `name`, `ip` or `mac`.
    pub field: &'static str,
    /// Its position, from 1.
    pub number: usize,
    /// Its title; empty if it has none.
    pub title: String,
}

impl ImportedSheet {
    /// `None` if there is nothing to say.
    pub(super) fn new(summary: &SheetSummary) -> Option<Self> {
        if *summary == SheetSummary::default() {
            return None;
        }
        let view = |column: &TakenColumn| ImportedColumn {
            field: column.field.as_str(),
            number: column.number,
            title: column.title.clone(),
        };
        Some(Self {
            columns: summary.columns.iter().map(view).collect(),
            short_names: summary.short_names,
        })
    }

    /// The lines for a person.
    pub fn text(&self) -> String {
        let describe = |column: &ImportedColumn| match column.title.as_str() {
            "" => format!("{} from column {}", column.field, column.number),
            title => format!("{} from `{title}`", column.field),
        };
        let mut text = String::new();
        if !self.columns.is_empty() {
            let columns: Vec<String> = self.columns.iter().map(describe).collect();
            text.push_str(&format!("columns: {}\n", columns.join(", ")));
        }
        if self.short_names > 0 {
            let names = counted(self.short_names, "name");
            text.push_str(&format!("note: the file has {names} without a domain; `--domain lan` imports `nas` as `nas.lan`\n"));
        }
        escape_controls(&text)
    }
}
