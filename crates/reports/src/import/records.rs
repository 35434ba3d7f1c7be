//! The DNS records in the report of an import.

use super::{Imported, Imports};
use hosts::{RecordCounts, counted};
use importers::{Content, Take};
use serde::Serialize;

/// What an import does with the DNS records of a file.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct ImportedRecords {
    /// Number of records in the file.
    pub processed: usize,
    /// Number of new records.
    pub created: usize,
    /// Number of changed records.
    pub updated: usize,
    /// Number of records in the file without an effect.
    pub skipped: usize,
    /// Records that `--exact` deleted.
    pub deleted: usize,
}

impl Imported {
    /// Adds the numbers of the records, if `content` was read with them.
    #[must_use]
    pub fn with_records(self, content: &Content, counts: RecordCounts) -> Self {
        let [created, updated, deleted] =
            [counts.created, counts.updated, counts.deleted].map(|count| count as usize);
        let processed = content.records.len();
        let skipped = processed.saturating_sub(created + updated);
        let number = |count| i32::try_from(count).unwrap_or(i32::MAX);
        match content.take {
            Take::Hosts => self,
            Take::Records => Self {
                processed: number(processed),
                created: number(created),
                updated: number(updated),
                skipped: number(skipped),
                deleted: number(deleted),
                are_records: true,
                ..self
            },
            Take::All => Self {
                records: Some(ImportedRecords {
                    processed,
                    created,
                    updated,
                    skipped,
                    deleted,
                }),
                ..self
            },
        }
    }
}

impl ImportedRecords {
    /// The end of the sentence about the hosts; empty without records.
    pub(super) fn words(&self, at: &Imports) -> String {
        let Self {
            processed,
            created,
            updated,
            skipped,
            deleted,
        } = self;
        let deleted = match (processed, deleted) {
            (0, 0) => return String::new(),
            (_, 0) => String::new(),
            _ => format!(", {deleted} deleted"),
        };
        let records = counted(processed, "record");
        let begin = match at {
            Imports::Done(_) => format!("{records}: {created} created"),
            Imports::DryRun { .. } => format!("of {records}, {created} would be created"),
        };
        format!("; {begin}, {updated} updated{deleted}, {skipped} skipped")
    }

    /// Further columns: their names, and their values.
    pub(super) fn csv(&self) -> [Vec<String>; 2] {
        let names = ["processed", "created", "updated", "skipped", "deleted"];
        let values = [
            self.processed,
            self.created,
            self.updated,
            self.skipped,
            self.deleted,
        ];
        [
            names.map(|name| format!("records_{name}")).to_vec(),
            values.map(|count| count.to_string()).to_vec(),
        ]
    }
}
