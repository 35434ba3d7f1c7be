//! Reports of named snapshots, and of differences between states.

use crate::change::CommitInfo;
use crate::host::{HostView, Hosts};
use crate::record::{ChangedRecords, RecordList};
use crate::table::{Table, or, pairs, record, records};
use crate::{Csv, Page, Report};
use hosts::{Difference, RollbackCounts, Snapshot, SnapshotId, SnapshotMade};
use serde::Serialize;

/// A snapshot, with the field names of the API.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct SnapshotView {
    /// The id, a ULID.
    pub snapshot_id: String,
    /// The name, if it was given one.
    pub name: Option<String>,
    /// Why it was created.
    pub trigger: String,
    /// The time of its creation, RFC 3339.
    pub created_at: String,
    /// The identity that created it.
    pub created_by: String,
    /// The revision of its hosts.
    pub revision: u64,
    /// Number of its hosts.
    pub entry_count: u32,
}

impl From<&Snapshot> for SnapshotView {
    fn from(snapshot: &Snapshot) -> Self {
        Self {
            snapshot_id: snapshot.id.to_string(),
            name: snapshot.name.as_ref().map(ToString::to_string),
            trigger: snapshot.trigger.to_string(),
            created_at: snapshot.created.to_string(),
            created_by: snapshot.by.to_string(),
            revision: snapshot.revision.get(),
            entry_count: snapshot.hosts,
        }
    }
}

impl SnapshotView {
    const FIELDS: [&'static str; 7] = [
        "snapshot_id",
        "name",
        "trigger",
        "created_at",
        "created_by",
        "revision",
        "entry_count",
    ];
}

/// Report of `snapshot list`.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
#[serde(transparent)]
pub struct Snapshots(pub Vec<SnapshotView>);

impl Report for Snapshots {
    const CSV: Csv = Csv::Keys(&SnapshotView::FIELDS);

    fn table(&self, page: Page) -> String {
        if self.0.is_empty() {
            return "no snapshots\n".to_owned();
        }
        Table::of(&self.0)
            .fixed("ID", |snapshot| &snapshot.snapshot_id)
            .flowing("NAME", |snapshot| or(snapshot.name.as_ref(), ""))
            .flowing("TRIGGER", |snapshot| &snapshot.trigger)
            .fixed("CREATED", |snapshot| &snapshot.created_at)
            .flowing("BY", |snapshot| crate::members::label(&snapshot.created_by))
            .spare("REVISION", |snapshot| snapshot.revision)
            .fixed("HOSTS", |snapshot| snapshot.entry_count)
            .text(page)
    }
}

/// Report of `snapshot show`: the snapshot and its hosts; CSV has only the hosts.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub struct ShownSnapshot {
    /// Its description.
    #[serde(flatten)]
    pub snapshot: SnapshotView,
    /// Its hosts.
    pub hosts: Hosts,
    /// Its DNS records.
    #[serde(skip_serializing_if = "RecordList::is_empty")]
    pub records: RecordList,
}

impl Report for ShownSnapshot {
    fn table(&self, page: Page) -> String {
        let names = [
            "id", "name", "trigger", "created", "by", "revision", "hosts",
        ];
        let values = record(&SnapshotView::FIELDS, &self.snapshot);
        let rows = names.into_iter().zip(values).collect();
        let mut hosts = self.hosts.wrapped(page);
        if !self.records.is_empty() {
            hosts = format!("{hosts}\n{}", self.records.table(page));
        }
        format!("{}\n{hosts}", pairs(page, rows))
    }

    fn csv(&self) -> Vec<Vec<String>> {
        self.hosts.csv()
    }
}

/// Report of `snapshot create`.
#[derive(Serialize, Clone, PartialEq, Debug, utoipa::ToSchema)]
pub struct SnapshotCreated {
    /// The id of the new snapshot.
    pub snapshot_id: String,
    /// The time of its creation, RFC 3339.
    pub created_at: String,
    /// Number of its hosts.
    pub entry_count: u32,
    /// The commit of the change.
    #[serde(flatten)]
    pub done: CommitInfo,
}

impl SnapshotCreated {
    /// The report of this answer.
    pub fn new(SnapshotMade { id, created, hosts }: &SnapshotMade, done: CommitInfo) -> Self {
        Self {
            snapshot_id: id.to_string(),
            created_at: created.to_string(),
            entry_count: *hosts,
            done,
        }
    }
}

impl Report for SnapshotCreated {
    const CSV: Csv = Csv::Change(&["snapshot_id", "created_at", "entry_count"]);

    fn table(&self, page: Page) -> String {
        let (id, hosts, tail) = (&self.snapshot_id, self.entry_count, self.done.tail(page));
        format!("created snapshot {id} of {hosts} hosts{tail}")
    }
}

/// Report of `snapshot delete`.
#[derive(Serialize, Clone, PartialEq, Debug, utoipa::ToSchema)]
pub struct SnapshotDeleted {
    /// The id of the snapshot.
    pub snapshot_id: String,
    /// Always true.
    pub deleted: bool,
    /// The commit of the change.
    #[serde(flatten)]
    pub done: CommitInfo,
}

impl SnapshotDeleted {
    /// The report of this answer.
    pub fn new(id: SnapshotId, done: CommitInfo) -> Self {
        Self {
            snapshot_id: id.to_string(),
            deleted: true,
            done,
        }
    }
}

impl Report for SnapshotDeleted {
    const CSV: Csv = Csv::Change(&["snapshot_id", "deleted"]);

    fn table(&self, page: Page) -> String {
        format!(
            "deleted snapshot {}{}",
            self.snapshot_id,
            self.done.tail(page)
        )
    }
}

/// Number of hosts that a rollback changes.
#[derive(Serialize, Copy, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct Counts {
    /// Number of hosts in the snapshot.
    pub restored_entry_count: u32,
    /// Number of hosts that come back.
    pub created: u32,
    /// Number of hosts that change.
    pub updated: u32,
    /// Number of hosts that are deleted.
    pub deleted: u32,
    /// The changed DNS records, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub records: Option<ChangedRecords>,
}

impl From<&RollbackCounts> for Counts {
    fn from(counts: &RollbackCounts) -> Self {
        Self {
            restored_entry_count: counts.hosts,
            created: counts.created,
            updated: counts.updated,
            deleted: counts.deleted,
            records: ChangedRecords::of(counts.records),
        }
    }
}

impl Counts {
    fn text(&self) -> String {
        let (created, updated, deleted) = (self.created, self.updated, self.deleted);
        let (hosts, records) = (
            self.restored_entry_count,
            ChangedRecords::clause(self.records),
        );
        format!(
            "{created} restored, {updated} changed back, {deleted} removed; {hosts} hosts{records}"
        )
    }
}

/// Report of `snapshot rollback`.
#[derive(Serialize, Clone, PartialEq, Debug, utoipa::ToSchema)]
pub struct RolledBack {
    /// What has changed.
    #[serde(flatten)]
    pub counts: Counts,
    /// The snapshot of the previous state; `None` if nothing changed.
    pub new_snapshot_id: Option<String>,
    /// Whether this command changed anything.
    pub changed: bool,
    /// The commit of the change.
    #[serde(flatten)]
    pub done: CommitInfo,
}

impl RolledBack {
    /// The report of this answer.
    pub fn new(counts: &RollbackCounts, done: CommitInfo) -> Self {
        Self {
            counts: counts.into(),
            new_snapshot_id: counts.backup.map(|id| id.to_string()),
            changed: counts.backup.is_some(),
            done,
        }
    }
}

impl Report for RolledBack {
    const CSV: Csv = Csv::Change(&[
        "restored_entry_count",
        "created",
        "updated",
        "deleted",
        "new_snapshot_id",
        "changed",
    ]);

    fn table(&self, page: Page) -> String {
        let tail = self.done.tail(page);
        match &self.new_snapshot_id {
            Some(id) => format!(
                "rolled back: {}{tail}the previous state is in snapshot {id}\n",
                self.counts.text()
            ),
            None => format!("no change: the hosts are already as in the snapshot{tail}"),
        }
    }
}

/// Report of `snapshot rollback --dry-run`.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct TriedRollback {
    /// Always true.
    pub dry_run: bool,
    /// What would change.
    #[serde(flatten)]
    pub counts: Counts,
    /// Each host before and after the rollback.
    pub differences: Differences,
    /// Why the change may not be what was meant.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

impl TriedRollback {
    /// The report of this answer.
    pub fn new(counts: &RollbackCounts, differences: Differences, warnings: Vec<String>) -> Self {
        Self {
            dry_run: true,
            warnings,
            counts: counts.into(),
            differences,
        }
    }
}

impl Report for TriedRollback {
    fn table(&self, page: Page) -> String {
        let counts = self.counts.text();
        let differences = self.differences.table(page);
        format!(
            "{differences}dry run, nothing was changed; the rollback would result in: {counts}\n"
        )
    }

    fn csv(&self) -> Vec<Vec<String>> {
        self.differences.csv()
    }
}

/// Hosts that differ between two states, by address and then by name. Report of `snapshot diff` and `session diff`.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
#[serde(transparent)]
pub struct Differences(pub Vec<DifferenceView>);

/// A host that differs between two states.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct DifferenceView {
    /// The kind of difference.
    pub change: Kind,
    /// The old host, unless it was added.
    pub before: Option<HostView>,
    /// The new host, unless it was deleted.
    pub after: Option<HostView>,
}

/// The kind of a difference.
#[derive(Serialize, Copy, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum Kind {
    /// The host exists only afterwards.
    Added,
    /// Fields of the host differ.
    Changed,
    /// The host exists only before.
    Deleted,
}

impl DifferenceView {
    fn new(before: Option<HostView>, after: Option<HostView>) -> Self {
        let change = match (&before, &after) {
            (None, _) => Kind::Added,
            (Some(_), Some(_)) => Kind::Changed,
            (Some(_), None) => Kind::Deleted,
        };
        Self {
            change,
            before,
            after,
        }
    }
}

impl From<&Difference> for DifferenceView {
    fn from(Difference { before, after }: &Difference) -> Self {
        let [before, after] = [before, after].map(|side| side.as_deref().map(HostView::from));
        Self::new(before, after)
    }
}

impl Differences {
    /// The report of these differences.
    pub fn of(found: &[Difference]) -> Self {
        Self(found.iter().map(DifferenceView::from).collect())
    }

    /// The differences in the opposite direction.
    pub fn reversed(self) -> Self {
        let turned = |DifferenceView { before, after, .. }| DifferenceView::new(after, before);
        Self(self.0.into_iter().map(turned).collect())
    }

    /// The hosts before (`-`) and after (`+`), those of one difference together.
    fn sides(&self) -> impl Iterator<Item = (&'static str, &HostView)> {
        self.0.iter().flat_map(|difference| {
            let before = difference.before.iter().map(|host| ("-", host));
            before.chain(difference.after.iter().map(|host| ("+", host)))
        })
    }
}

impl Report for Differences {
    fn table(&self, page: Page) -> String {
        if self.0.is_empty() {
            return "no difference\n".to_owned();
        }
        Table::of(&self.sides().collect::<Vec<_>>())
            .fixed("", |(sign, _)| sign)
            .fixed("ADDRESS", |(_, host)| host.value())
            .fixed("HOSTNAME", |(_, host)| page.letters(&host.hostname))
            .flowing("ALIASES", |(_, host)| page.letters(&host.aliases.join(" ")))
            .flowing("TAGS", |(_, host)| {
                crate::host::shown_tags(&host.tags).join(" ")
            })
            .flowing("COMMENT", |(_, host)| or(host.comment.as_ref(), ""))
            .flowing("STATE", |(_, host)| host.state_cell(page))
            .spare("ID", |(_, host)| &host.id)
            .text(page)
    }

    fn csv(&self) -> Vec<Vec<String>> {
        let hosts: Vec<_> = self.sides().map(|(_, host)| host).collect();
        let mut rows = records(&HostView::fields(&hosts), hosts);
        let sides = self.sides().map(|(sign, _)| match sign {
            "-" => "before",
            _ => "after",
        });
        for (row, side) in rows.iter_mut().zip(std::iter::once("side").chain(sides)) {
            row.insert(0, side.to_owned());
        }
        rows
    }
}
