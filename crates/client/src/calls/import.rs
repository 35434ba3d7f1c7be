//! Imports a file of hosts: sends it in chunks, and reads the result.

use super::{Hosts, malformed, start, unreadable};
use crate::{Answer, Call, Client, IMPORT_TRY, RequestKey};
use hosts::{ConflictMode, Difference, RecordCounts, RecordImport, Revision};
use hosts_formats::{FileFormat, Invalid};
use proto::convert::{ImportOptions, ImportScope};
use proto::v1;
use reports::failure::{Failure, FileLines, reasons};
use reports::import::Replies;
use std::mem::take;
use std::sync::Arc;
use tokio::sync::Mutex;
use tokio::task::coop::consume_budget;

/// A file to import.
#[derive(Debug)]
pub struct ImportFile {
    /// The content of the file.
    pub bytes: Vec<u8>,
    pub format: FileFormat,
    /// How to treat existing hosts.
    pub mode: ConflictMode,
    /// Whether to import the valid lines of a file with invalid ones, or with ones that clash.
    pub skip_invalid: bool,
    /// Whether an exact import may delete all hosts.
    pub delete_all: bool,
    /// The records to import in the same change. With [`RecordImport::only`], the file is empty.
    pub records: Option<RecordImport>,
    /// The revision of a dry run: the file is imported only if no host has changed since.
    pub unchanged_since: Option<Revision>,
}

/// The result of an import, or of its dry run.
#[derive(Clone, PartialEq, Debug)]
pub struct Import {
    /// The numbers, skipped lines and warnings, without a failure.
    pub summary: v1::ImportHostsResponse,
    /// The first changes of a dry run, in the order of the hosts file: as many as were requested. `None` if the node is
    /// too old to list them. The summary counts all.
    pub changes: Option<Vec<Difference>>,
}

/// Whether an import changes hosts.
#[derive(Copy, Clone, Debug)]
pub enum ImportRun<'a> {
    /// It is committed, with this request key.
    Change(&'a RequestKey),
    /// The node only computes the result.
    DryRun {
        /// How many of the changed hosts to return. Each needs about 1 KiB.
        changes_max: usize,
    },
}

impl Client {
    /// Imports a file as one change. `sent` is called with the number of bytes sent so far; it restarts at 0 when the
    /// client tries another node.
    pub async fn import_hosts(
        &mut self,
        file: ImportFile,
        send: ImportRun<'_>,
        sent: impl Fn(u64) + Send + Sync + 'static,
    ) -> Result<Answer<Import>, Failure> {
        let (key, changes_max) = match send {
            ImportRun::Change(key) => (Some(key), 0),
            ImportRun::DryRun { changes_max } => (None, changes_max),
        };
        let dry_run = key.is_none();
        let options = ImportOptions {
            format: file.format,
            mode: file.mode,
            invalid: match file.skip_invalid {
                true => Invalid::Skip,
                false => Invalid::Reject,
            },
            delete_all: file.delete_all,
            dry_run,
            list_changes: changes_max > 0,
            unchanged_since: file.unchanged_since,
            scope: ImportScope::of(file.records.as_ref()),
            lists_macs: file.mode == ConflictMode::ExactLine,
        };
        let records = file.records.map(|records| records.rows);
        let mut chunks = options.messages(file.bytes.into(), &records.unwrap_or_default());
        if let Some(first) = chunks.first_mut() {
            first.edit_token = self.edit_token();
        }
        let is_repeated = self.network().is_some();
        let (chunks, sent) = (&Mutex::new(chunks), &Arc::new(sent));
        // The replies before an error are needed, too.
        let received = &Mutex::new(Replies::default());
        let attempt = |transport, metadata| async move {
            let (mut chunks, mut received) = (chunks.lock().await, received.lock().await);
            *received = Replies::default();
            // A node frees the file as it reads it.
            let chunks = if is_repeated {
                chunks.clone()
            } else {
                take(&mut *chunks)
            };
            let stream = tokio_stream::iter(Outgoing {
                chunks: chunks.into_iter(),
                bytes: 0,
                sent: Arc::clone(sent),
            });
            let answer = start(transport, metadata, stream, Hosts::import_hosts).await?;
            let (metadata, mut replies, _) = answer.into_parts();
            let mut added = Ok(());
            while let Some(reply) = replies.message().await? {
                added = added.and(received.add(reply, changes_max));
                consume_budget().await;
            }
            Ok((metadata, added))
        };
        let call = match key {
            Some(_) => Call {
                operation: "import",
                key,
                limit: self.timeout,
                is_status: false,
            },
            None => Call::read("try the import", self.limit(IMPORT_TRY)),
        };
        let answer = self.call(call, attempt).await;
        let received = take(&mut *received.lock().await);
        match answer {
            Ok((_, Err(fault))) => Err(unreadable(fault)),
            Ok((metadata, Ok(()))) => {
                // Those of an earlier dry run are outdated.
                self.warnings.clear();
                let revision = self.note(metadata, true);
                imported(received, dry_run).map(|value| Answer { value, revision })
            }
            Err(failure) => Err(match received.summary {
                Some(lines) => with_lines(failure, lines),
                None => failure,
            }),
        }
    }
}

/// Adds the bad lines to a failure. The node's message repeats the first ones for older clients; they are cut off.
fn with_lines(mut failure: Failure, summary: v1::ImportHostsResponse) -> Failure {
    let lines = FileLines::from_wire(summary.lines, summary.lines_total);
    if lines.total > 0
        && let Some(first) = failure.message.find('\n')
    {
        failure.message.truncate(first);
    }
    failure.lines(lines)
}

/// The chunks to send to one node; counts the bytes.
struct Outgoing<F> {
    chunks: std::vec::IntoIter<v1::ImportHostsRequest>,
    bytes: u64,
    sent: Arc<F>,
}

impl<F: Fn(u64)> Iterator for Outgoing<F> {
    type Item = v1::ImportHostsRequest;

    fn next(&mut self) -> Option<Self::Item> {
        let chunk = self.chunks.next()?;
        self.bytes += u64::try_from(chunk.chunk.len()).unwrap_or(0);
        (self.sent)(self.bytes);
        Some(chunk)
    }
}

fn imported(replies: Replies, dry_run: bool) -> Result<Import, Failure> {
    let summary = replies
        .summary
        .ok_or_else(|| malformed("the summary is missing"))?;
    if dry_run && !summary.dry_run {
        return Err(malformed(
            "the node does not support --dry-run, and may have imported the file",
        ));
    }
    if summary.failed > 0 || summary.error.is_some() || !summary.validation_errors.is_empty() {
        let lines = FileLines::from_wire(summary.lines, summary.lines_total);
        let mut message = summary
            .error
            .unwrap_or_else(|| format!("{} rows failed", summary.failed));
        if lines.total == 0 {
            for line in summary.validation_errors {
                message.push_str("\n  ");
                message.push_str(&line);
            }
        }
        return Err(Failure::of(reasons::IMPORT_FAILED, message).lines(lines));
    }
    let hosts = [summary.created, summary.updated, summary.deleted];
    let hosts = hosts.map(|count| usize::try_from(count).unwrap_or(0));
    let records = RecordCounts::from(summary.records.unwrap_or_default());
    let changed = hosts.iter().sum::<usize>() + records.total() as usize;
    // A move lists rows that are not in the file, too.
    if replies.listed > 0 && replies.listed < changed {
        return Err(malformed("the list of changes is incomplete"));
    }
    let changes = (replies.listed >= changed).then_some(replies.changes);
    Ok(Import { summary, changes })
}

#[cfg(test)]
mod tests {
    use super::*;
    use reports::failure::Exit;

    fn answered(summary: v1::ImportHostsResponse) -> Replies {
        Replies {
            summary: Some(summary),
            ..Replies::default()
        }
    }

    #[test]
    fn a_node_that_lists_no_changes_is_recognised() {
        let summary = |created| v1::ImportHostsResponse {
            created,
            dry_run: true,
            ..Default::default()
        };
        let read = |received| imported(received, true);
        let listed = |created| read(answered(summary(created))).unwrap().changes;
        assert_eq!(listed(0), Some(Vec::new()));
        assert_eq!(listed(2), None);
        let incomplete = Replies {
            listed: 1,
            ..answered(summary(2))
        };
        assert!(read(incomplete).is_err());
    }

    #[test]
    fn an_import_with_failed_rows_fails() {
        let answer = v1::ImportHostsResponse {
            processed: 2,
            failed: 1,
            validation_errors: vec!["line 2: no name".to_owned()],
            ..Default::default()
        };
        let failure = imported(answered(answer), false).unwrap_err();
        assert_eq!(failure.exit, Exit::Failed);
        assert!(failure.message.contains("line 2"));
    }

    #[test]
    fn an_ignored_dry_run_is_an_error() {
        let answer = v1::ImportHostsResponse::default();
        let failure = imported(answered(answer), true).unwrap_err();
        assert!(failure.message.contains("may have imported"));
    }
}
