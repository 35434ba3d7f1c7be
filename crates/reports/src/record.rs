//! Reports of DNS records.

mod unserved;

pub use self::unserved::unserved;
pub(crate) use self::unserved::why_not_served;
use crate::change::{CommitInfo, commit_records};
use crate::table::{Columns, columns, records};
use crate::{Page, Report};
use hosts::{Host, RecordCounts, Ttl};
use serde::Serialize;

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
    /// Its own TTL in seconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ttl: Option<u32>,
    /// Its tags.
    pub tags: Vec<String>,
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
            ttl: record.ttl.map(Ttl::seconds),
            tags: record.tags.iter().map(ToString::to_string).collect(),
            comment: record.comment.as_ref().map(ToString::to_string),
            disabled: !record.enabled,
            version: record.version.to_string(),
            created_at: record.created.to_string(),
            updated_at: record.updated.to_string(),
        }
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
    fn table(&self, page: Page) -> String {
        if self.is_empty() {
            return "no records\n".to_owned();
        }
        let rows = self.0.iter().cloned().map(|record| {
            vec![
                record.name,
                record.kind,
                record.data,
                record.ttl.map(|ttl| ttl.to_string()).unwrap_or_default(),
                record.tags.join(" "),
                record.comment.unwrap_or_default(),
                crate::host::state(record.disabled).to_owned(),
                record.id,
            ]
        });
        let layout = Columns {
            header: &[
                "NAME", "TYPE", "DATA", "TTL", "TAGS", "COMMENT", "STATE", "ID",
            ],
            flowing: &["DATA", "TAGS", "COMMENT"],
            spare: &["ID"],
        };
        columns(page, layout, rows)
    }

    fn csv(&self) -> Vec<Vec<String>> {
        records(&FIELDS, &self.0)
    }
}

/// Report of `record add`.
#[derive(Serialize, Clone, PartialEq, Debug, utoipa::ToSchema)]
pub struct RecordAdded {
    /// The new record.
    #[serde(flatten)]
    pub record: RecordView,
    /// The commit of the change.
    #[serde(flatten)]
    pub done: CommitInfo,
    /// Why the record may not have the effect that was meant.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

impl Report for RecordAdded {
    fn done(&self) -> Option<String> {
        Some(self.done.fact())
    }

    fn table(&self, _: Page) -> String {
        let RecordView {
            id,
            name,
            kind,
            data,
            ..
        } = &self.record;
        format!("added {name} {kind} {data} ({id}){}", self.done.tail())
    }

    fn csv(&self) -> Vec<Vec<String>> {
        commit_records(&FIELDS, self)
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
    fn done(&self) -> Option<String> {
        self.done.as_ref().map(CommitInfo::fact)
    }

    fn table(&self, _: Page) -> String {
        let Self {
            name,
            kind,
            deleted,
            done,
        } = self;
        let plural = if *deleted == 1 { "" } else { "s" };
        match done {
            Some(done) => format!(
                "deleted {deleted} {kind} record{plural} of {name}{}",
                done.tail()
            ),
            None => format!("{name} has no such {kind} record: nothing to delete\n"),
        }
    }

    fn csv(&self) -> Vec<Vec<String>> {
        commit_records(&["name", "type", "deleted"], self)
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
        let RecordCounts {
            created,
            updated,
            deleted,
        } = counts;
        (counts.total() > 0).then_some(Self {
            created,
            updated,
            deleted,
        })
    }

    /// What follows the numbers of hosts in a sentence; empty without records.
    pub fn clause(changed: Option<Self>) -> String {
        changed.map_or_else(
            String::new,
            |Self {
                 created,
                 updated,
                 deleted,
             }| {
                format!("; records: {created} created, {updated} updated, {deleted} deleted")
            },
        )
    }
}
