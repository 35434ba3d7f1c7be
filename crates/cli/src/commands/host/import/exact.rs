//! What `import --exact` adds to its report: the rows that it has deleted, and what `--check` has not compared.

use crate::commands::host::all_hosts;
use client::output::Output;
use client::{Client, View};
use hosts::{Absent, ConflictMode, Host, sort};
use hosts_formats::FileFormat;
use importers::Content;
use reports::difference_lines::difference_lines;
use reports::failure::Failure;
use reports::import::Imported;
use reports::{Page, Report};
use serde::Serialize;

/// The report of an import. Both lists are empty without `--exact`.
#[derive(Serialize)]
pub(super) struct ImportReport<'a> {
    #[serde(flatten)]
    pub(super) imported: &'a Imported,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) deleted_rows: Vec<DeletedRow>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) not_compared: Vec<&'static str>,
}

#[derive(Serialize)]
pub(super) struct DeletedRow {
    name: String,
    r#type: String,
    data: String,
}

impl Report for ImportReport<'_> {
    fn table(&self, page: Page) -> String {
        let lines = self.deleted_rows.iter().map(|row| {
            let line = format!("{} {} {}", row.name, row.r#type, row.data);
            (Some(line), None)
        });
        let mut text = difference_lines(lines, self.deleted_rows.len(), page.color);
        text += &self.imported.table(page);
        if !self.not_compared.is_empty() {
            text += &format!(
                "not compared, because the file does not have them: {}\nfor a complete drift check, see docs/guides/names-in-git.md\n",
                self.not_compared.join(", ")
            );
        }
        text
    }

    fn csv(&self) -> Vec<Vec<String>> {
        self.imported.csv()
    }

    fn done(&self) -> Option<String> {
        self.imported.done()
    }
}

/// All hosts and records. They are read before the import, because the history does not keep the rows of a large change.
pub(super) async fn rows(client: &mut Client) -> Result<Vec<Host>, Failure> {
    let mut rows = all_hosts(None, View::default(), client).await?;
    rows.extend(client.all_records(View::default()).await?);
    Ok(rows)
}

/// The rows of `before` that are gone. The import is committed, so an error is only a warning.
pub(super) async fn deleted_rows(
    mut before: Vec<Host>,
    report: &Imported,
    client: &mut Client,
    output: &Output,
) -> Vec<DeletedRow> {
    let records = report.records.as_ref().map_or(0, |records| records.deleted);
    let count = usize::try_from(report.deleted).unwrap_or(0) + records;
    if count == 0 {
        return Vec::new();
    }
    let remaining = match rows(client).await {
        Ok(rows) => sort::set(rows.iter().map(|row| row.id)),
        Err(failure) => {
            output.warn([format!(
                "cannot list what the import has deleted: {}",
                failure.message
            )]);
            return Vec::new();
        }
    };
    before.retain(|row| !remaining.contains(&row.id));
    if before.len() != count {
        output.warn(["the list of deleted names is not exact, because of another change or an earlier attempt: see `router-hosts log`"]);
    }
    let deleted = before.iter().map(|row| DeletedRow {
        name: row.name().to_string(),
        r#type: row.data.kind().to_string(),
        data: row.data.notation(),
    });
    deleted.collect()
}

/// What an exact import of `content` leaves as it is in the cluster.
pub(super) fn not_compared(content: &Content) -> Vec<&'static str> {
    let mode = ConflictMode::Exact;
    let records = content.record_import(mode);
    let has_lines = content.format == FileFormat::Hosts || content.is_converted();
    let mut kept = Vec::new();
    if records.as_ref().is_some_and(|records| records.only) {
        kept.push("hosts");
    } else if has_lines {
        kept.extend([
            "tags",
            "TTLs",
            "expiry times",
            "disabled hosts",
            "names with a site or a failover",
        ]);
        if !content.has_macs && !content.lists_macs {
            kept.push("MAC addresses");
        }
    } else {
        let absent = content.kept_fields(mode);
        let mut add = |is_kept: bool, what| kept.extend(is_kept.then_some(what));
        add(absent.includes(Absent::ALIASES), "aliases");
        add(absent.includes(Absent::TAGS), "tags");
        add(absent.includes(Absent::COMMENT), "comments");
        add(absent.includes(Absent::STATE), "whether a host is disabled");
        add(absent.includes(Absent::TTL), "TTLs");
        add(absent.includes(Absent::EXPIRES), "expiry times");

        // An import clears these fields only where a row has them with an empty value.
        let parsed =
            hosts_formats::parse(content.format, &content.bytes, hosts_formats::Invalid::Skip);
        let rows = parsed.into_iter().flat_map(|parsed| parsed.rows);
        let rows: Vec<_> = rows.map(hosts::ImportRow::from).collect();
        add(
            rows.iter()
                .any(|row| row.host.mac.is_none() && !row.clears_mac),
            "MAC addresses",
        );
        add(
            rows.iter()
                .any(|row| row.host.site().is_none() && !row.cleared.site),
            "sites",
        );
        let keeps_failover = |row: &hosts::ImportRow| match row.host.failover() {
            Some(_) => absent.includes(Absent::FAILOVER | Absent::OPTIONS),
            None => !row.cleared.failover,
        };
        add(rows.iter().any(keeps_failover), "failover settings");
    }
    if records.is_none() {
        kept.push("wildcards and other records");
    } else if content.needs_records(mode) || content.is_converted() {
        kept.push("further fields of records");
    }
    kept
}
