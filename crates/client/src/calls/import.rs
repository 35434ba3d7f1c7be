//! Imports a file of hosts: sends it in chunks, and reads the result.

use super::{Hosts, malformed, unreadable};
use crate::{Answer, Call, Client, IMPORT_TRY, RequestKey};
use bytes::Bytes;
use hosts::format::FileFormat;
use hosts::{ConflictMode, Difference, RecordCounts, RecordImport};
use proto::convert::{ImportScope, conflict_mode_name};
use proto::metadata;
use proto::v1;
use reports::failure::{Failure, FileLines, reasons};
use std::cell::RefCell;
use std::sync::Arc;
use tonic::codec::Streaming;
use tonic::metadata::MetadataMap;
use tonic::{Extensions, Request, Response, Status};

/// A file to import.
#[derive(Debug)]
pub struct ImportFile {
    /// The content of the file.
    pub bytes: Vec<u8>,
    /// Its format.
    pub format: FileFormat,
    /// How to treat existing hosts.
    pub mode: ConflictMode,
    /// Whether to import the valid lines of a file with invalid ones. Older nodes reject such a file.
    pub skip_invalid: bool,
    /// Whether an exact import may delete all hosts.
    pub delete_all: bool,
    /// The records to import in the same change. With [`RecordImport::only`], the file is empty.
    pub records: Option<RecordImport>,
}

/// The result of an import, or of its dry run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Import {
    /// Hosts in the file.
    pub processed: i32,
    /// Hosts that were added.
    pub created: i32,
    /// Existing hosts that were changed.
    pub updated: i32,
    /// Hosts that an exact import deleted.
    pub deleted: i32,
    /// Hosts that were not imported.
    pub skipped: i32,
    /// The changed records.
    pub records: RecordCounts,
    /// Skipped lines whose content differs from the existing host.
    pub left_out: FileLines,
    /// Invalid lines that were skipped, names that have several addresses now, and reverse names that are not those of
    /// the file.
    pub warnings: FileLines,
    /// The first changes of a dry run, in the order of the hosts file: as many as were requested. `None` if the node is
    /// too old to list them. `created`, `updated` and `deleted` count all.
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

/// Bytes of the file in one message, as in clients of the earlier server.
const CHUNK: usize = 64 * 1024;

/// Records in one message: each has up to 20 KiB as text.
const CHUNK_RECORDS: usize = 32;

impl Client {
    /// Imports a file as one change. `sent` is called with the number of bytes sent so far; it restarts at 0 when the
    /// client tries another node.
    pub async fn import_hosts(
        &mut self,
        file: ImportFile,
        send: ImportRun<'_>,
        sent: impl Fn(u64) + Send + Sync + 'static,
    ) -> Result<Answer<Import>, Failure> {
        if file.records.is_some() {
            self.require_records().await?;
        }
        let mut chunks = import_chunks(file);
        let (key, changes_max) = match send {
            ImportRun::Change(key) => (Some(key), 0),
            ImportRun::DryRun { changes_max } => (None, changes_max),
        };
        let dry_run = key.is_none();
        if let Some(first) = chunks.first_mut() {
            first.edit_token = self.edit_token();
            first.dry_run = dry_run.then_some(true);
            first.list_changes = (changes_max > 0).then_some(true);
        }
        let chunks = Arc::new(chunks);
        let sent = Arc::new(sent);
        let received = RefCell::new(Received::default());
        let attempt = async |channel, metadata| {
            received.take();
            let stream = Outgoing {
                chunks: Arc::clone(&chunks),
                next: 0,
                bytes: 0,
                sent: Arc::clone(&sent),
            };
            let request =
                Request::from_parts(metadata, Extensions::new(), tokio_stream::iter(stream));
            let answer = Hosts::new(channel).import_hosts(request).await?;
            receive(answer, changes_max, &received).await
        };
        let call = match key {
            Some(_) => Call {
                operation: "import",
                key,
                limit: self.timeout,
            },
            None => Call::read("try the import", self.limit(IMPORT_TRY)),
        };
        match self.call(call, attempt).await {
            Ok(metadata) => imported(received.take(), dry_run, &metadata),
            Err(failure) => Err(match received.take().summary {
                Some(lines) => with_lines(failure, lines),
                None => failure,
            }),
        }
    }
}

/// The messages of a node.
#[derive(Debug, Default)]
struct Received {
    /// The last message. It lists bad lines if an error status follows.
    summary: Option<v1::ImportHostsResponse>,
    /// The first changes.
    changes: Vec<Difference>,
    /// The number of all received changes.
    listed: usize,
    /// The first change that cannot be read.
    fault: Option<Failure>,
}

/// Reads the answer to its end, and keeps `changes_max` changes. What was received before an error stays, too.
async fn receive(
    answer: Response<Streaming<v1::ImportHostsResponse>>,
    changes_max: usize,
    received: &RefCell<Received>,
) -> Result<MetadataMap, Status> {
    let (metadata, mut stream, _) = answer.into_parts();
    while let Some(message) = stream.message().await? {
        let mut received = received.borrow_mut();
        if message.changes.is_empty() {
            received.summary = Some(message);
            continue;
        }
        let room = changes_max.saturating_sub(received.changes.len());
        received.listed += message.changes.len();
        for change in message.changes.into_iter().take(room) {
            match Difference::try_from(change) {
                Ok(change) => received.changes.push(change),
                Err(fault) => {
                    received.fault.get_or_insert_with(|| unreadable(fault));
                }
            }
        }
    }
    Ok(metadata)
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

/// Splits the file into messages. The first one has the options, the last one is marked.
fn import_chunks(file: ImportFile) -> Vec<v1::ImportHostsRequest> {
    let ImportFile {
        bytes,
        format,
        mode,
        skip_invalid,
        delete_all,
        records,
    } = file;
    // The chunks share one buffer.
    let mut rest = Bytes::from(bytes);
    let mut chunks = Vec::new();
    while !rest.is_empty() {
        chunks.push(v1::ImportHostsRequest {
            chunk: rest.split_to(rest.len().min(CHUNK)),
            ..Default::default()
        });
    }
    for records in records.iter().flat_map(|it| it.rows.chunks(CHUNK_RECORDS)) {
        chunks.push(v1::ImportHostsRequest {
            records: records.iter().map(Into::into).collect(),
            ..Default::default()
        });
    }
    if chunks.is_empty() {
        chunks.push(v1::ImportHostsRequest::default());
    }
    if let Some(first) = chunks.first_mut() {
        first.format = Some(format.to_string());
        first.conflict_mode = Some(conflict_mode_name(mode).to_owned());
        first.skip_invalid = skip_invalid.then_some(true);
        first.delete_all = delete_all.then_some(true);
        let scope = match records {
            None => ImportScope::Hosts,
            Some(RecordImport { only: true, .. }) => ImportScope::Records,
            Some(_) => ImportScope::All,
        };
        scope.name().clone_into(&mut first.scope);
    }
    if let Some(last) = chunks.last_mut() {
        last.last_chunk = true;
    }
    chunks
}

/// The chunks to send to one node; counts the bytes.
struct Outgoing<F> {
    chunks: Arc<Vec<v1::ImportHostsRequest>>,
    next: usize,
    bytes: u64,
    sent: Arc<F>,
}

impl<F: Fn(u64)> Iterator for Outgoing<F> {
    type Item = v1::ImportHostsRequest;

    fn next(&mut self) -> Option<Self::Item> {
        let chunk = self.chunks.get(self.next)?.clone();
        self.next += 1;
        self.bytes += u64::try_from(chunk.chunk.len()).unwrap_or(0);
        (self.sent)(self.bytes);
        Some(chunk)
    }
}

fn imported(
    Received {
        summary,
        changes,
        listed,
        fault,
    }: Received,
    dry_run: bool,
    metadata: &MetadataMap,
) -> Result<Answer<Import>, Failure> {
    if let Some(fault) = fault {
        return Err(fault);
    }
    let v1::ImportHostsResponse {
        processed,
        created,
        updated,
        skipped,
        failed,
        error,
        validation_errors,
        lines,
        lines_total,
        dry_run: was_dry_run,
        deleted,
        warnings,
        warnings_total,
        changes: _,
        records,
    } = summary.ok_or_else(|| malformed("the summary is missing"))?;
    if dry_run && !was_dry_run {
        return Err(malformed(
            "the node does not support --dry-run, and may have imported the file",
        ));
    }
    let lines = FileLines::from_wire(lines, lines_total);
    if failed > 0 || error.is_some() || !validation_errors.is_empty() {
        let mut message = error.unwrap_or_else(|| format!("{failed} rows failed"));
        if lines.total == 0 {
            for line in validation_errors {
                message.push_str("\n  ");
                message.push_str(&line);
            }
        }
        return Err(Failure::of(reasons::IMPORT_FAILED, message).lines(lines));
    }
    let changed = [created, updated, deleted].map(|count| usize::try_from(count).unwrap_or(0));
    let records = RecordCounts::from(records.unwrap_or_default());
    let changed = changed.iter().sum::<usize>() + records.total() as usize;
    if listed > 0 && listed != changed {
        return Err(malformed("the list of changes is incomplete"));
    }
    Ok(Answer {
        value: Import {
            processed,
            created,
            updated,
            deleted,
            skipped,
            records,
            left_out: lines,
            warnings: FileLines::from_wire(warnings, warnings_total),
            changes: (listed == changed).then_some(changes),
        },
        revision: metadata::revision(metadata),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use reports::failure::Exit;

    #[test]
    fn a_file_is_sent_completely_in_chunks() {
        for size in [0, 1, CHUNK, CHUNK + 1, 3 * CHUNK] {
            let bytes: Vec<u8> = (0..=u8::MAX).cycle().take(size).collect();
            let file = ImportFile {
                bytes: bytes.clone(),
                format: FileFormat::Csv,
                mode: ConflictMode::Strict,
                skip_invalid: true,
                delete_all: false,
                records: None,
            };
            let chunks = import_chunks(file);
            let joined: Vec<u8> = chunks.iter().flat_map(|part| part.chunk.to_vec()).collect();
            assert_eq!(joined, bytes);
            assert!(chunks.iter().all(|part| part.chunk.len() <= CHUNK));
            let last: Vec<bool> = chunks.iter().map(|part| part.last_chunk).collect();
            assert_eq!(last.iter().filter(|last| **last).count(), 1);
            assert_eq!(last.last(), Some(&true));
            assert_eq!(chunks[0].conflict_mode.as_deref(), Some("strict"));
            assert_eq!(chunks[0].format.as_deref(), Some("csv"));
            assert_eq!(chunks[0].skip_invalid, Some(true));
            assert_eq!(chunks[0].delete_all, None);
        }
    }

    fn answered(summary: v1::ImportHostsResponse) -> Received {
        Received {
            summary: Some(summary),
            ..Received::default()
        }
    }

    #[test]
    fn a_node_that_lists_no_changes_is_recognised() {
        let summary = |created| v1::ImportHostsResponse {
            created,
            dry_run: true,
            ..Default::default()
        };
        let read = |received| imported(received, true, &MetadataMap::new());
        let listed = |created| read(answered(summary(created))).unwrap().value.changes;
        assert_eq!(listed(0), Some(Vec::new()));
        assert_eq!(listed(2), None);
        let incomplete = Received {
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
        let failure = imported(answered(answer), false, &MetadataMap::new()).unwrap_err();
        assert_eq!(failure.exit, Exit::Failed);
        assert!(failure.message.contains("line 2"));
    }

    #[test]
    fn an_ignored_dry_run_is_an_error() {
        let answer = v1::ImportHostsResponse::default();
        let failure = imported(answered(answer), true, &MetadataMap::new()).unwrap_err();
        assert!(failure.message.contains("may have imported"));
    }
}
