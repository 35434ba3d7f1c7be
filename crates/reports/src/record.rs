//! Reports of DNS records.

use crate::change::{CommitInfo, Outcome};
use crate::host::{home_cell, shown_tags};
use crate::table::{Table, or};
use crate::{Csv, Page, Report};
use hosts::{Host, RecordCounts, Ttl, counted};
use serde::Serialize;
use std::collections::BTreeMap;

/// A record, with the field names of the API.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct RecordView {
    /// The id, a ULID.
    pub id: String,
    /// Its name, which may begin with `*.`.
    pub name: String,
    /// Its type.
    #[serde(rename = "type")]
    pub kind: String,
    /// Its data, as in a zone file.
    pub data: String,
    /// The data in the usual notation of its type, if `data` has the form of RFC 3597.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub notation: Option<String>,
    /// Its own TTL in seconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ttl: Option<u32>,
    /// Its tags.
    pub tags: Vec<String>,
    /// The machine whose resolver it follows, or its file of `apply`, for a table. JSON has the tag.
    #[serde(skip)]
    pub home: Option<String>,
    /// Its comment.
    pub comment: Option<String>,
    /// Whether it is left out of answers.
    pub disabled: bool,
    /// The revision of its last change.
    pub version: String,
    /// The time of its creation, RFC 3339.
    pub created_at: String,
    /// The time of its last change, RFC 3339.
    pub updated_at: String,
    /// The letters of each of its names that has punycode.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub unicode: BTreeMap<String, String>,
}

const FIELDS: [&str; 11] = [
    "id",
    "name",
    "type",
    "data",
    "ttl",
    "tags",
    "comment",
    "disabled",
    "version",
    "created_at",
    "updated_at",
];

impl From<&Host> for RecordView {
    fn from(record: &Host) -> Self {
        Self {
            id: record.id.to_string(),
            name: record.name().to_string(),
            kind: record.data.kind().to_string(),
            data: record.data.to_string(),
            notation: crate::host::notation(record),
            ttl: record.ttl.map(Ttl::seconds),
            tags: record.tags.iter().map(ToString::to_string).collect(),
            home: home_cell(record),
            comment: record.comment.as_ref().map(ToString::to_string),
            disabled: !record.enabled,
            version: record.version.to_string(),
            created_at: record.created.to_string(),
            updated_at: record.updated.to_string(),
            unicode: crate::host::unicode(record),
        }
    }
}

impl RecordView {
    /// The data for people.
    fn shown(&self) -> &str {
        self.notation.as_ref().unwrap_or(&self.data)
    }
}

/// Report of `record list`.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, Default, utoipa::ToSchema)]
#[serde(transparent)]
pub struct RecordList(pub Vec<RecordView>);

impl RecordList {
    /// The report of these records.
    pub fn of(records: &[Host]) -> Self {
        Self(records.iter().map(RecordView::from).collect())
    }

    /// Whether there are none.
    pub const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl Report for RecordList {
    const CSV: Csv = Csv::Keys(&FIELDS);

    fn table(&self, page: Page) -> String {
        if self.is_empty() {
            return "no records\n".to_owned();
        }
        let table = Table::of(&self.0)
            .fixed("NAME", |record| page.letters(&record.name))
            .fixed("TYPE", |record| &record.kind)
            .flowing("DATA", |record| record.shown())
            .fixed("TTL", |record| or(record.ttl, ""));
        let table = if self.0.iter().any(|record| record.home.is_some()) {
            table.fixed("LIVES IN", |record| or(record.home.as_ref(), "cluster"))
        } else {
            table
        };
        table
            .flowing("TAGS", |record| shown_tags(&record.tags).join(" "))
            .flowing("COMMENT", |record| or(record.comment.as_ref(), ""))
            .fixed("STATE", |record| crate::host::state(record.disabled))
            .spare("ID", |record| &record.id)
            .text(page)
    }
}

/// Report of `record add` and `record update`.
#[derive(Serialize, Clone, PartialEq, Debug, utoipa::ToSchema)]
pub struct RecordAdded {
    /// The kind of change.
    #[serde(skip)]
    pub outcome: Outcome,
    /// The record after the change.
    #[serde(flatten)]
    pub record: RecordView,
    /// The commit of the change.
    #[serde(flatten)]
    pub done: CommitInfo,
    /// Why the record may not have the effect that was meant.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

impl RecordAdded {
    /// The report of this record. The warnings of the comparison follow those of the node.
    pub fn new(record: &Host, done: CommitInfo, mut warnings: Vec<String>) -> Self {
        warnings.extend(done.warnings().map(str::to_owned));
        Self {
            outcome: Outcome::Added,
            record: record.into(),
            done,
            warnings,
        }
    }
}

impl Report for RecordAdded {
    const CSV: Csv = Csv::Change(&FIELDS);

    fn table(&self, page: Page) -> String {
        let (record, name) = (&self.record, page.letters(&self.record.name));
        let row = format!("{name} {} {}", record.kind, record.shown());
        self.outcome.sentence(&row, &record.id, &self.done, page)
    }
}

/// Report of `record delete`.
#[derive(Serialize, Clone, PartialEq, Debug, utoipa::ToSchema)]
pub struct RecordsDeleted {
    /// The name.
    pub name: String,
    /// The type.
    #[serde(rename = "type")]
    pub kind: String,
    /// How many records were deleted.
    pub deleted: u32,
    /// The commit, if records were deleted.
    #[serde(flatten)]
    pub done: Option<CommitInfo>,
}

impl Report for RecordsDeleted {
    const CSV: Csv = Csv::Change(&["name", "type", "deleted"]);

    fn table(&self, page: Page) -> String {
        let (name, kind) = (page.letters(&self.name), &self.kind);
        let records = counted(self.deleted, &format!("{kind} record"));
        match &self.done {
            Some(done) => format!("deleted {records} of {name}{}", done.tail(page)),
            None => format!("{name} has no such {kind} record: nothing to delete\n"),
        }
    }
}

/// The records that an import, a rollback or a session has changed.
#[derive(Serialize, Copy, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct ChangedRecords {
    /// Number of new or restored records.
    pub created: u32,
    /// Number of changed records.
    pub updated: u32,
    /// Number of deleted records.
    pub deleted: u32,
}

impl ChangedRecords {
    /// `None` if no record was changed.
    pub fn of(counts: RecordCounts) -> Option<Self> {
        (counts.total() > 0).then_some(Self {
            created: counts.created,
            updated: counts.updated,
            deleted: counts.deleted,
        })
    }

    /// What follows the numbers of hosts in a sentence; empty without records.
    pub fn clause(changed: Option<Self>) -> String {
        changed.map_or_else(String::new, |counts| {
            let (created, updated, deleted) = (counts.created, counts.updated, counts.deleted);
            format!("; records: {created} created, {updated} updated, {deleted} deleted")
        })
    }
}
