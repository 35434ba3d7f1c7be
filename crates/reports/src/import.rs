//! Reports of imported and written files.

mod cleanup;
mod file;
mod records;
mod repeated;
mod sheet;

pub use cleanup::Cleanup;
pub use file::not_imported;
pub use records::ImportedRecords;
pub use sheet::{ImportedColumn, ImportedSheet};

use crate::change::{CommitInfo, commit_records};
use crate::difference_lines::difference_lines;
use crate::failure::{FileLine, FileLines};
use crate::snapshot::DifferenceView;
use crate::table::notes_table;
use crate::table::{record, records};
use crate::{Page, Report, escape_controls};
use hosts::{Difference, Host, WarningCode, counted};
use hosts_formats::{ConflictCode, WarningKind, editor_text};
use importers::{Content, ReservationCounts};
use proto::Reason;
use proto::convert::InvalidMessage;
use proto::v1;
use serde::{Serialize, Serializer};
use std::sync::Arc;

/// The messages that a node has answered an import with.
#[derive(Debug, Default)]
pub struct Replies {
    /// The last message without changes. It lists bad lines if an error status follows.
    pub summary: Option<v1::ImportHostsResponse>,
    /// The first changes of a dry run.
    pub changes: Vec<Difference>,
    /// The number of all received changes.
    pub listed: usize,
}

impl Replies {
    /// Adds a message, and keeps the first `changes_max` changes.
    ///
    /// # Errors
    /// One of these changes is not valid.
    pub fn add(
        &mut self,
        reply: v1::ImportHostsResponse,
        changes_max: usize,
    ) -> Result<(), InvalidMessage> {
        if reply.changes.is_empty() {
            self.summary = Some(reply);
            return Ok(());
        }
        let room = changes_max.saturating_sub(self.changes.len());
        self.listed += reply.changes.len();
        for change in reply.changes.into_iter().take(room) {
            self.changes.push(change.try_into()?);
        }
        Ok(())
    }
}

/// Report of `host import`.
#[derive(Serialize, Clone, PartialEq, Debug, utoipa::ToSchema)]
pub struct Imported {
    /// Whether nothing was changed, and the numbers are what an import would do.
    pub dry_run: bool,
    /// Whether a host or record was changed; after a dry run, whether one would be.
    pub changed: bool,
    /// Number of rows.
    pub processed: i32,
    /// Number of new hosts.
    pub created: i32,
    /// Number of changed hosts.
    pub updated: i32,
    /// Number of rows without an effect.
    pub skipped: i32,
    /// The first skipped lines whose content differs from the existing host.
    pub left_out: Vec<FileLine>,
    /// Number of all such lines.
    pub left_out_total: usize,
    /// The commit, or the revision of a dry run.
    #[serde(flatten)]
    #[schema(value_type = crate::schemas::CommitOrDryRun)]
    pub at: Imports,
    /// Hosts that `--exact` deleted.
    pub deleted: i32,
    /// The first warnings about the file, and those of the node, such as a name with two IPv4 addresses.
    pub warnings: Vec<FileLine>,
    /// Number of all warnings.
    pub warnings_total: usize,
    /// The DNS records of `import`. For `record import`, the numbers above are those of the records instead.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub records: Option<ImportedRecords>,
    /// Whether the numbers above count records.
    #[serde(skip)]
    pub are_records: bool,
    /// What the file contained.
    #[serde(flatten)]
    pub content: FileContent,
    /// The hosts that would change; only after a dry run, and if the node can list them.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Vec<DifferenceView>>)]
    pub changes: Option<Changes>,
    /// What to delete in the file of another program; only from the command line, and not after a dry run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cleanup: Option<Cleanup>,
}

/// The content of an imported file that does not become hosts, and the format.
#[derive(Serialize, Clone, PartialEq, Debug, Default, utoipa::ToSchema)]
pub struct FileContent {
    /// The value of `--from` for this file.
    pub format: &'static str,
    /// The format in words, if neither the user nor the suffix names it, or if it is that of another program.
    #[serde(skip)]
    pub detected: Option<&'static str>,
    /// Hosts in the file.
    #[serde(skip)]
    pub hosts: usize,
    /// DNS records in the file; `None` if only hosts are imported.
    #[serde(skip)]
    pub records: Option<usize>,
    /// The first invalid lines that `--invalid skip` left out.
    pub invalid: Vec<FileLine>,
    /// Number of all such lines.
    pub invalid_total: usize,
    /// The first records of another program that cannot be imported, or only in part.
    pub omitted: Vec<FileLine>,
    /// Number of all such records.
    pub omitted_total: usize,
    /// Number of reservations read from another program.
    #[serde(serialize_with = "number_read")]
    #[schema(value_type = usize)]
    pub reservations: ReservationCounts,
    /// Lines that only concern the machine of the file, such as `127.0.0.1 localhost`.
    pub skipped_local: usize,
    /// Only for CSV with chosen columns, or with names without a domain.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sheet: Option<ImportedSheet>,
}

fn number_read<S: Serializer>(counts: &ReservationCounts, to: S) -> Result<S::Ok, S::Error> {
    counts.read.serialize(to)
}

/// The commit of an import, or the revision on which a dry run is based.
#[derive(Serialize, Clone, PartialEq, Debug)]
#[serde(untagged)]
pub enum Imports {
    /// The import was committed.
    Done(CommitInfo),
    /// Nothing was changed.
    DryRun {
        /// The revision that the file was compared with.
        revision: u64,
        /// As in [`CommitInfo`].
        #[serde(skip_serializing_if = "Vec::is_empty")]
        failover_warnings: Vec<String>,
    },
}

/// Hosts before and after an import, by address and then by name. They are converted while they are written, because
/// their JSON needs several times the memory.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Changes(pub Vec<Difference>);

impl Serialize for Changes {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.collect_seq(self.0.iter().map(DifferenceView::from))
    }
}

impl Changes {
    /// The hosts as lines; `total` is the number of all changed hosts.
    pub fn lines(&self, total: usize, color: bool) -> String {
        let line = |host: &Option<Arc<Host>>| {
            host.as_ref().map(|host| match host.record() {
                Some(it) => format!("{} {} {}", host.name(), it.kind(), host.data.notation()),
                None if host.policy.is_some() => {
                    let policy = crate::failover::summary(&host.as_ref().into());
                    format!("{}  ({policy})", editor_text::line(&host.fields))
                }
                None => editor_text::line(&host.fields),
            })
        };
        let hosts = self
            .0
            .iter()
            .map(|Difference { before, after }| (line(before), line(after)));
        difference_lines(hosts, total, color)
    }
}

/// Whether a node has skipped this line because it clashes with a CNAME, a host or another line, or is for `localhost`.
fn is_clash(line: &FileLine) -> bool {
    let reason = line.reason.as_str();
    [Reason::CnameConflict, Reason::Localhost].contains(&Reason::from(reason))
        || matches!(
            ConflictCode::from(reason),
            ConflictCode::Taken | ConflictCode::Repeated
        )
}

impl FileContent {
    /// Moves the lines that clash from those that a node has `skipped` to the invalid ones.
    fn take_clashes(&mut self, skipped: &mut FileLines) {
        for clash in skipped.shown.extract_if(.., |line| is_clash(line)) {
            let at = self.invalid.partition_point(|line| line.line <= clash.line);
            self.invalid.insert(at, clash);
            self.invalid_total += 1;
            skipped.total = skipped.total.saturating_sub(1);
        }
    }

    /// Lists the reservations whose MAC the node has left out, so that they stay in their DHCP server.
    fn omit_macs(&mut self, warnings: &[FileLine]) {
        let is_of_one =
            |it: &&FileLine| it.line > 0 && it.warning_code() == WarningCode::MacLeftOut;
        for warning in warnings.iter().filter(is_of_one) {
            let counts = &mut self.reservations;
            counts.read = counts.read.saturating_sub(1);
            counts.partly = counts.partly.min(counts.read);
            counts.left_out += 1;
            let at = self.omitted.partition_point(|it| it.line <= warning.line);
            self.omitted.insert(at, warning.clone());
            self.omitted_total += 1;
        }
    }

    /// The detected format, and the numbers of what it has.
    fn table(&self) -> String {
        let Self {
            format: _,
            detected,
            hosts,
            records,
            invalid: _, // in the table of lines
            invalid_total: _,
            omitted: _,
            omitted_total,
            reservations,
            skipped_local: _, // a warning
            sheet,
        } = self;
        let mut text = String::new();
        if let Some(detected) = detected {
            text.push_str(&format!("read as {detected}: {}", counted(*hosts, "host")));
            match (records, omitted_total.saturating_sub(reservations.partly)) {
                (None, 0) => {}
                (None, left) => text.push_str(&format!(", {} left out", counted(left, "record"))),
                (Some(records), 0) => text.push_str(&format!(", {}", counted(*records, "record"))),
                (Some(records), left) => text.push_str(&format!(
                    ", {}, {left} left out",
                    counted(*records, "record")
                )),
            }
            text.push('\n');
        }
        text.extend(sheet.iter().map(ImportedSheet::text));
        let ReservationCounts {
            read,
            partly,
            left_out,
        } = reservations;
        if read + left_out > 0 {
            text.push_str(&format!("reservations: {read} read"));
            text.extend((*partly > 0).then(|| format!(" ({partly} only in part)")));
            text.extend((*left_out > 0).then(|| format!(", {left_out} not")));
            if partly + left_out > 0 {
                text.push_str(": keep the listed ones in the DHCP server");
            }
            text.push('\n');
        }
        text
    }
}

impl Imported {
    /// The report for the `summary` and the `changes` of a node. Its lines are those of the original file.
    pub fn new(
        summary: v1::ImportHostsResponse,
        changes: Option<Vec<Difference>>,
        content: &Content,
        at: Imports,
    ) -> Self {
        let lines = |lines, total| FileLines::from_wire(lines, total).in_original(content);
        let mut left_out = lines(summary.lines, summary.lines_total);
        let warnings = lines(summary.warnings, summary.warnings_total).without_invalid(content);
        let mut file = FileContent::from(&content.summary);
        file.take_clashes(&mut left_out);
        if content.is_converted() {
            file.omit_macs(&warnings.shown);
        }
        let doubled = i32::try_from(content.doubled).map_or(0, |it| it.min(summary.skipped));
        let report = Self {
            dry_run: matches!(at, Imports::DryRun { .. }),
            changed: false,
            processed: summary.processed - doubled,
            created: summary.created,
            updated: summary.updated,
            skipped: summary.skipped - doubled,
            left_out: left_out.shown,
            left_out_total: left_out.total,
            at,
            deleted: summary.deleted,
            warnings: warnings.shown,
            warnings_total: warnings.total,
            records: None,
            are_records: false,
            content: file,
            changes: changes.map(Changes),
            cleanup: None,
        };
        let mut report = report.with_records(content, summary.records.unwrap_or_default().into());
        report.changed = report.changed() > 0;
        report
    }

    /// The warnings of the node.
    pub fn warnings(&self) -> FileLines {
        FileLines {
            shown: self.warnings.clone(),
            total: self.warnings_total,
        }
    }

    /// One table with all that there is to say about lines. Only an invalid line is a problem.
    fn lines_table(&self) -> String {
        let content = &self.content;
        let skipped_total = if self.left_out.is_empty() {
            0
        } else {
            self.left_out_total
        };
        let warnings = self.warnings_of_table();
        let mut all = FileLines {
            shown: Vec::new(),
            total: content.invalid_total + content.omitted_total + warnings.total + skipped_total,
        };
        for (lines, title) in [
            (&content.invalid, "problem, skipped: "),
            (&content.omitted, ""),
            (&self.left_out, "skipped: "),
            (&warnings.shown, ""),
        ] {
            for line in lines {
                let message = format!("{title}{}", line.message);
                all.shown.push(FileLine {
                    message,
                    ..line.clone()
                });
            }
        }
        hosts::sort::by_key(&mut all.shown, |line| line.line);
        match all.total {
            0 => String::new(),
            _ => escape_controls(&notes_table(&all)),
        }
    }

    /// The warnings that no other part of the table repeats, with equal ones in one line.
    fn warnings_of_table(&self) -> FileLines {
        let mut warnings = self.warnings();
        warnings.shown.retain(|line| {
            // A MAC that the node has left out is a warning, and an omitted entry.
            let is_omitted = self.content.omitted.contains(line);
            // The steps at the end say which of the server's own entries to delete.
            let is_in_cleanup =
                self.cleanup.is_some() && line.warning_code() == WarningCode::OwnEntry;
            !is_omitted && !is_in_cleanup
        });
        let removed = self.warnings.len() - warnings.shown.len();
        warnings.total = warnings.total.saturating_sub(removed);

        // Almost every hosts file has `localhost`, so this one is only a note.
        let lines = self.content.skipped_local;
        let on_local_lines = WarningKind::LocalLines { lines }.to_string();
        let mut warnings = warnings.folded();
        for line in &mut warnings.shown {
            if line.message != on_local_lines {
                line.message.insert_str(0, "warning: ");
            }
        }
        warnings
    }

    /// Whether the node warns of a host whose MAC address is not that of the file, even after the import.
    pub fn has_other_macs(&self) -> bool {
        let mut reasons = self.warnings.iter().map(FileLine::warning_code);
        reasons.any(|it| matches!(it, WarningCode::MacLeftOut | WarningCode::MacKept))
    }

    /// Adds the warnings of the file, in front of those of the node.
    pub fn with_warnings(mut self, file: &FileLines) -> Self {
        self.warnings.splice(..0, file.shown.iter().cloned());
        self.warnings_total += file.total;
        self
    }

    /// Number of all changed hosts and records.
    pub fn changed(&self) -> usize {
        let counts = [self.created, self.updated, self.deleted];
        let counts = counts.map(|count| usize::try_from(count).unwrap_or(0));
        let records = self
            .records
            .iter()
            .map(|it| it.created + it.updated + it.deleted);
        counts.iter().copied().chain(records).sum()
    }
}

impl Report for Imported {
    fn done(&self) -> Option<String> {
        match &self.at {
            Imports::Done(done) => Some(done.fact()),
            Imports::DryRun { .. } => None,
        }
    }

    fn table(&self, page: Page) -> String {
        let Self {
            dry_run: _,
            changed: _,
            processed,
            created,
            updated,
            skipped,
            left_out,
            left_out_total,
            at,
            deleted,
            cleanup,
            warnings: _, // in the table of lines
            warnings_total: _,
            records,
            are_records,
            content,
            changes: _, // on standard error, as those of `edit`
        } = self;
        let mut text = content.table() + &self.lines_table();
        let rows = counted(processed, if *are_records { "record" } else { "host" });
        let records = records
            .as_ref()
            .map(|records| records.words(at))
            .unwrap_or_default();
        let deleted = match deleted {
            0 => String::new(),
            deleted => format!(", {deleted} deleted"),
        };
        text.push_str(&match at {
            Imports::Done(done) => format!(
                "imported {rows}: {created} created, {updated} updated{deleted}, {skipped} skipped{records}{}",
                done.tail(page)
            ),
            Imports::DryRun { revision, .. } => format!(
                "dry run at revision {revision}: of {rows}, {created} would be created, \
                 {updated} updated{deleted}, {skipped} skipped{records}\n"
            ),
        });
        if left_out.is_empty() && *left_out_total > 0 {
            text.push_str(&format!(
                "{left_out_total} of the skipped lines differ from the existing host\n"
            ));
        }
        text.extend(
            cleanup
                .iter()
                .map(|cleanup| crate::user_command::in_message(escape_controls(&cleanup.text()))),
        );
        text
    }

    fn csv(&self) -> Vec<Vec<String>> {
        let mut rows = commit_records(&["processed", "created", "updated", "skipped"], self);
        // Some columns are numbers, and the fields of that name lists.
        let last = [
            [
                "left_out",
                "dry_run",
                "deleted",
                "format",
                "invalid",
                "omitted",
                "skipped_local",
                "warnings",
            ]
            .map(str::to_owned)
            .to_vec(),
            record(
                &[
                    "left_out_total",
                    "dry_run",
                    "deleted",
                    "format",
                    "invalid_total",
                    "omitted_total",
                    "skipped_local",
                    "warnings_total",
                ],
                self,
            ),
        ];
        for (row, last) in rows.iter_mut().zip(last) {
            row.extend(last);
        }
        if let Some(records) = &self.records {
            for (row, more) in rows.iter_mut().zip(records.csv()) {
                row.extend(more);
            }
        }
        rows
    }
}

/// Report of `host export` to a file.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub struct Exported {
    /// The file that was written.
    pub path: String,
    /// Its size.
    pub bytes: usize,
    /// The revision in the file, if the node reports it.
    pub revision: Option<u64>,
}

impl Report for Exported {
    fn table(&self, _: Page) -> String {
        let at = self
            .revision
            .map_or_else(String::new, |revision| format!(", revision {revision}"));
        format!("wrote {} ({} bytes{at})\n", self.path, self.bytes)
    }

    fn csv(&self) -> Vec<Vec<String>> {
        records(&["path", "bytes", "revision"], [self])
    }
}

/// Report of `man`: the written files.
#[derive(Serialize, Clone, PartialEq, Eq, Debug)]
pub struct Written {
    /// The paths of the files.
    pub files: Vec<String>,
}

impl Report for Written {
    fn table(&self, _: Page) -> String {
        let line = |file: &String| format!("wrote {file}\n");
        self.files.iter().map(line).collect()
    }

    fn csv(&self) -> Vec<Vec<String>> {
        let file = vec!["file".to_owned()];
        let rows = self.files.iter().map(|file| vec![file.clone()]);
        std::iter::once(file).chain(rows).collect()
    }
}
