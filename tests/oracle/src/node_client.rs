//! One recorded client call: converts it to messages, and the answer to a result.
//!
//! Calls are not retried here and have no timeout of their own; the caller drops the future.

use std::collections::HashMap;
use std::time::Duration;

use hosts::{ConflictMode, EditToken, Host, HostFields, HostRef, ImportCounts, ImportRow, LeftOut};
use proto::convert::{CreateSnapshot, InvalidMessage, RollBack, conflict_mode_name};
use proto::history::history_service_client::HistoryServiceClient;
use proto::history::{ShowSnapshotRequest, WatchChangesRequest, show_snapshot_response};
use proto::metadata::{APPLIED, REQUEST_ID, REQUEST_SINCE, REVISION};
use proto::v1::hosts_service_client::HostsServiceClient;
use proto::v1::{self, watch_hosts_response};
use tonic::metadata::{AsciiMetadataValue, MetadataMap};
use tonic::transport::Channel;
use tonic::{Code, Request, Status};
use tonic_types::{ErrorDetails, StatusExt as _};

use crate::call_result::{CallResult, DOMAIN};
use crate::history::{CallKind, ChangeBatch, Effect, HostSet, HostView, ReadTarget, Response};

/// A client of one node.
#[derive(Clone, Debug)]
pub struct NodeClient {
    hosts: HostsServiceClient<Channel>,
    history: HistoryServiceClient<Channel>,
}

/// The options of one call.
#[derive(Clone, Copy, Debug)]
pub struct Attempt {
    /// The timeout that the node gets.
    pub timeout: Duration,
    /// For a retry: the log index before the first attempt.
    pub since: Option<u64>,
    /// The edit session of the call. Changes in a session are staged, not applied.
    pub edit: Option<EditToken>,
}

impl NodeClient {
    /// A client on this channel.
    pub fn new(channel: Channel) -> Self {
        Self {
            history: HistoryServiceClient::new(channel.clone()),
            hosts: HostsServiceClient::new(channel).max_decoding_message_size(MESSAGE_BYTES_MAX),
        }
    }

    /// Sends one call.
    ///
    /// # Errors
    /// The status of the node or the transport; [`CallResult`] classifies it.
    pub async fn send(
        &mut self,
        call_kind: &CallKind,
        attempt: Attempt,
    ) -> Result<Response, Status> {
        let client = &mut self.hosts;
        let id = call_kind.request();
        let edit_token = attempt.edit.map(|token| token.to_string());
        match call_kind {
            CallKind::Add { host, .. } => {
                let message = v1::AddHostRequest {
                    edit_token,
                    ..host.into()
                };
                let answer = client.add_host(attempt.of(id, message)).await?;
                let revision = index(answer.metadata(), REVISION)?;
                let effect = Effect::Host(seen(answer.into_inner().entry)?);
                Ok(Response::Acknowledged { revision, effect })
            }
            CallKind::Update {
                host,
                patch,
                expected,
                ..
            } => {
                let message = v1::UpdateHostRequest {
                    expected_version: expected.map(|version| version.to_string()),
                    edit_token,
                    ..v1::UpdateHostRequest::from((host, patch))
                };
                let answer = client.update_host(attempt.of(id, message)).await?;
                let revision = index(answer.metadata(), REVISION)?;
                let effect = Effect::Host(seen(answer.into_inner().entry)?);
                Ok(Response::Acknowledged { revision, effect })
            }
            CallKind::Delete { host, expected, .. } => {
                let message = v1::DeleteHostRequest {
                    expected_version: expected.map(|version| version.to_string()),
                    edit_token,
                    ..v1::DeleteHostRequest::from(host)
                };
                let answer = client.delete_host(attempt.of(id, message)).await?;
                done(answer.metadata(), Effect::Gone)
            }
            CallKind::Import { rows, mode, .. } => {
                let chunks = futures::stream::iter(chunks(rows, *mode));
                let answer = client.import_hosts(attempt.of(id, chunks)).await?;
                let revision = index(answer.metadata(), REVISION);
                let mut answers = answer.into_inner();
                let summary = answers.message().await?.ok_or_else(malformed)?;
                // A refused import first returns its invalid lines, and then the error.
                while answers.message().await?.is_some() {}
                let effect = Effect::Imported(without_repeated(counts(&summary)?, rows)?);
                let revision = revision?;
                Ok(Response::Acknowledged { revision, effect })
            }
            CallKind::CreateSnapshot { name, .. } => {
                // Only automatic snapshots expire, and are never refused.
                let trigger = Some(hosts::Label::before_apply());
                let name = name.clone();
                let message = v1::CreateSnapshotRequest::from(&CreateSnapshot { name, trigger });
                let answer = client.create_snapshot(attempt.of(id, message)).await?;
                let revision = index(answer.metadata(), REVISION)?;
                let effect = Effect::Kept(read(answer.into_inner())?);
                Ok(Response::Acknowledged { revision, effect })
            }
            CallKind::DeleteSnapshot { id: snapshot, .. } => {
                let snapshot_id = snapshot.to_string();
                let message = v1::DeleteSnapshotRequest { snapshot_id };
                let answer = client.delete_snapshot(attempt.of(id, message)).await?;
                done(answer.metadata(), Effect::Dropped)
            }
            CallKind::RollBack { to, .. } => {
                let (to, dry_run) = (*to, false);
                let message = v1::RollbackToSnapshotRequest::from(RollBack { to, dry_run });
                let answer = client.rollback_to_snapshot(attempt.of(id, message)).await?;
                let revision = index(answer.metadata(), REVISION)?;
                let effect = Effect::RolledBack(read(answer.into_inner())?);
                Ok(Response::Acknowledged { revision, effect })
            }
            CallKind::FinishEdit { .. } => {
                let message = v1::FinishEditRequest {
                    edit_token: edit_token.unwrap_or_default(),
                    rebase: false,
                };
                let answer = client.finish_edit(attempt.of(id, message)).await?;
                let revision = index(answer.metadata(), REVISION)?;
                let effect = Effect::Edited(read(answer.into_inner())?);
                Ok(Response::Acknowledged { revision, effect })
            }
            CallKind::Read { what, linearizable } => {
                let consistency = match linearizable {
                    true => v1::Consistency::Linearizable,
                    false => v1::Consistency::Local,
                };
                self.read(what, consistency.into(), attempt).await
            }
        }
    }

    async fn read(
        &mut self,
        what: &ReadTarget,
        consistency: i32,
        attempt: Attempt,
    ) -> Result<Response, Status> {
        let client = &mut self.hosts;
        let edit_token = attempt.edit.map(|token| token.to_string());
        let mut hosts = Vec::new();
        let applied = match what {
            ReadTarget::One(HostRef::Id(id)) => {
                let message = v1::GetHostRequest {
                    id: id.to_string(),
                    edit_token,
                    consistency,
                    at_revision: None,
                };
                let answer = client.get_host(attempt.of(None, message)).await?;
                let applied = index(answer.metadata(), APPLIED)?;
                hosts.push(seen(answer.into_inner().entry)?);
                applied
            }
            ReadTarget::All | ReadTarget::Past(_) | ReadTarget::One(HostRef::Name(_)) => {
                let at_revision = match what {
                    ReadTarget::Past(revision) => Some(*revision),
                    _ => None,
                };
                let message = v1::ListHostsRequest {
                    at_revision,
                    edit_token,
                    consistency,
                    ..Default::default()
                };
                let answer = client.list_hosts(attempt.of(None, message)).await?;
                let applied = index(answer.metadata(), APPLIED)?;
                let mut answers = answer.into_inner();
                while let Some(one) = answers.message().await? {
                    hosts.push(seen(one.entry)?);
                }
                if let ReadTarget::One(HostRef::Name(name)) = what {
                    let name = name.to_string();
                    hosts.retain(|host| host.hostname == name || host.aliases.contains(&name));
                }
                applied
            }
            ReadTarget::Snapshot(id) => {
                let message = ShowSnapshotRequest {
                    snapshot_id: id.to_string(),
                    consistency,
                    records: false,
                };
                let answer = self
                    .history
                    .show_snapshot(attempt.of(None, message))
                    .await?;
                let applied = index(answer.metadata(), APPLIED)?;
                let mut answers = answer.into_inner();
                while let Some(one) = answers.message().await? {
                    match one.payload.ok_or_else(malformed)? {
                        show_snapshot_response::Payload::Snapshot(_) => {}
                        show_snapshot_response::Payload::Entry(entry) => {
                            hosts.push(seen(Some(entry))?);
                        }
                    }
                }
                applied
            }
            ReadTarget::Snapshots => {
                let message = v1::ListSnapshotsRequest {
                    consistency,
                    ..Default::default()
                };
                let answer = client.list_snapshots(attempt.of(None, message)).await?;
                let applied = index(answer.metadata(), APPLIED)?;
                let mut answers = answer.into_inner();
                let mut snapshots = Vec::new();
                while let Some(one) = answers.message().await? {
                    snapshots.push(read(one.snapshot.ok_or_else(malformed)?)?);
                }
                return Ok(Response::Snapshots { applied, snapshots });
            }
        };
        Ok(Response::Read { applied, hosts })
    }

    /// Opens an edit session. Returns its token and its base revision.
    ///
    /// # Errors
    /// The status of the node or the transport; [`CallResult`] classifies it.
    pub async fn start_edit(
        &mut self,
        id: &str,
        attempt: Attempt,
    ) -> Result<(EditToken, u64), Status> {
        let message = attempt.of(Some(id), v1::StartEditRequest {});
        let answer = self.hosts.start_edit(message).await?;
        let base = index(answer.metadata(), REVISION)?;
        let token = answer.into_inner().edit_token.parse();
        Ok((token.map_err(|_| malformed())?, base))
    }

    /// Cancels the edit session of the attempt.
    ///
    /// # Errors
    /// The status of the node or the transport; [`CallResult`] classifies it.
    pub async fn cancel_edit(&mut self, attempt: Attempt) -> Result<(), Status> {
        let edit_token = attempt.edit.map(|token| token.to_string());
        let edit_token = edit_token.unwrap_or_default();
        let message = attempt.of(None, v1::CancelEditRequest { edit_token });
        self.hosts.cancel_edit(message).await.map(drop)
    }

    /// Adds hosts row by row. Row `n`, counted from 1, has the request id `id/n`. `on_result` gets the result of each
    /// row.
    ///
    /// # Errors
    /// The status that ended the call; it applies to all rows without a result.
    pub async fn bulk_add(
        &mut self,
        id: &str,
        rows: &[HostFields],
        attempt: Attempt,
        mut on_result: impl FnMut(CallResult),
    ) -> Result<(), Status> {
        let rows: Vec<_> = rows.iter().map(row).collect();
        let rows = attempt.of(Some(id), futures::stream::iter(rows));
        let answer = self.hosts.bulk_add_hosts(rows).await?;
        let metadata = answer.metadata().clone();
        let mut answers = answer.into_inner();
        while let Some(one) = answers.message().await? {
            on_result(CallResult::of_row(one, &metadata));
        }
        Ok(())
    }

    /// Follows the change stream after a revision, or from now on, until the node ends it. `on_batch` gets each
    /// message.
    ///
    /// # Errors
    /// The status that ended the stream; see [`is_compacted`](crate::is_compacted) for discarded changes.
    pub async fn follow(
        &mut self,
        after: Option<u64>,
        mut on_batch: impl FnMut(ChangeBatch),
        now: impl Fn() -> u64,
    ) -> Result<(), Status> {
        let message = WatchChangesRequest {
            after,
            consistency: v1::Consistency::Linearizable.into(),
            failover: None,
            records: false,
        };
        let mut answers = self.history.watch_changes(message).await?.into_inner();
        while let Some(one) = answers.message().await? {
            let changes = one.changes.into_iter().map(read);
            on_batch(ChangeBatch {
                at: now(),
                changes: changes.collect::<Result<_, _>>()?,
                through: one.through,
            });
        }
        Ok(())
    }

    /// Watches the enabled hosts until the node ends the stream. `on_begin` gets the applied index at the start,
    /// `on_set` each complete set, and `now` returns the time.
    ///
    /// # Errors
    /// The status that ended the stream.
    pub async fn watch(
        &mut self,
        on_begin: impl FnOnce(u64),
        mut on_set: impl FnMut(HostSet),
        now: impl Fn() -> u64,
    ) -> Result<(), Status> {
        let follow = v1::WatchHostsRequest {
            follow: true,
            status: None,
        };
        // The watch continues although the client closes its direction of the stream.
        let follow = futures::stream::iter([follow]);
        let answer = self.hosts.watch_hosts(follow).await?;
        on_begin(index(answer.metadata(), APPLIED)?);
        let mut answers = answer.into_inner();
        let mut hosts = Vec::new();
        while let Some(one) = answers.message().await? {
            match one.payload.ok_or_else(malformed)? {
                watch_hosts_response::Payload::Entry(entry) => hosts.push(seen(Some(entry))?),
                watch_hosts_response::Payload::Complete(complete) => on_set(HostSet {
                    complete: now(),
                    change: complete.change_id,
                    count: complete.count,
                    hosts: std::mem::take(&mut hosts),
                }),
            }
        }
        Ok(())
    }
}

/// Above the length of any answer in the tests.
const MESSAGE_BYTES_MAX: usize = 16 * 1024 * 1024;

impl Attempt {
    /// Adds timeout and metadata to a message.
    fn of<T>(self, id: Option<&str>, message: T) -> Request<T> {
        let mut request = Request::new(message);
        request.set_timeout(self.timeout);
        let id = id.and_then(|id| id.parse::<AsciiMetadataValue>().ok());
        if let Some(id) = id {
            request.metadata_mut().insert(REQUEST_ID, id);
            if let Some(since) = self.since {
                request.metadata_mut().insert(REQUEST_SINCE, since.into());
            }
        }
        request
    }
}

fn done(metadata: &MetadataMap, effect: Effect) -> Result<Response, Status> {
    let revision = index(metadata, REVISION)?;
    Ok(Response::Acknowledged { revision, effect })
}

fn seen(entry: Option<v1::HostEntry>) -> Result<HostView, Status> {
    let host: Host = read(entry.ok_or_else(malformed)?)?;
    Ok(HostView::from(&host))
}

fn read<M, T: TryFrom<M, Error = InvalidMessage>>(message: M) -> Result<T, Status> {
    T::try_from(message).map_err(|_| malformed())
}

/// The counts of an import. Each row is one line, counted from 1.
fn counts(summary: &v1::ImportHostsResponse) -> Result<ImportCounts, Status> {
    let count = |rows: i32| u32::try_from(rows).map_err(|_| malformed());
    let left_out = summary.lines.iter().map(|line| line.line);
    Ok(ImportCounts {
        processed: count(summary.processed)?,
        created: count(summary.created)?,
        updated: count(summary.updated)?,
        skipped: count(summary.skipped)?,
        left_out: LeftOut {
            rows: left_out.collect(),
            total: count(summary.lines_total)?,
        },
        deleted: count(summary.deleted)?,
        records: hosts::RecordCounts::default(),
    })
}

/// The status for an invalid answer. Its reason is a violation in every history.
fn malformed() -> Status {
    let details = ErrorDetails::with_error_info("MALFORMED", DOMAIN, HashMap::new());
    Status::with_error_details(Code::Internal, "an answer without its content", details)
}

fn index(metadata: &MetadataMap, key: &str) -> Result<u64, Status> {
    let text = metadata.get(key).and_then(|value| value.to_str().ok());
    let index = text.and_then(|text| text.parse().ok());
    index.ok_or_else(malformed)
}

fn row(host: &HostFields) -> v1::BulkAddHostsRequest {
    let v1::AddHostRequest {
        ip_address,
        hostname,
        comment,
        tags,
        aliases,
        edit_token,
        site: _,
        ttl: _,
        expires_at: _,
        mac,
        expires_in_seconds: _,
    } = host.into();
    v1::BulkAddHostsRequest {
        mac,
        edit_token,
        ip_address,
        hostname,
        comment,
        tags,
        aliases,
        site: String::new(),
    }
}

/// The counts without the repeated line that [`chunks`] adds: it must be processed and skipped, and is not in the log.
fn without_repeated(counts: ImportCounts, rows: &[ImportRow]) -> Result<ImportCounts, Status> {
    let repeated = u32::from(!rows.is_empty());
    let wrong = || Status::internal("the repeated line is not among the skipped ones");
    Ok(ImportCounts {
        processed: counts.processed.checked_sub(repeated).ok_or_else(wrong)?,
        skipped: counts.skipped.checked_sub(repeated).ok_or_else(wrong)?,
        ..counts
    })
}

/// The rows as a hosts file, in the messages of an import. The file has no ids, and its last line repeats the first.
fn chunks(rows: &[ImportRow], mode: ConflictMode) -> Vec<v1::ImportHostsRequest> {
    let mut text = String::new();
    for ImportRow { host: row, .. } in rows {
        text.push_str(&row.data.to_string());
        for name in row.names() {
            text.push(' ');
            text.push_str(name.as_str());
        }
        if let Some(comment) = &row.comment {
            text.push_str(" # ");
            text.push_str(comment.as_str());
        }
        text.push('\n');
    }
    if let Some(first) = text.lines().next().map(str::to_owned) {
        text.push_str(&first);
        text.push('\n');
    }
    let chunks = text.as_bytes().chunks(CHUNK_BYTES);
    let mut chunks: Vec<_> = chunks
        .map(|chunk| v1::ImportHostsRequest {
            chunk: chunk.to_vec().into(),
            conflict_mode: Some(conflict_mode_name(mode).to_owned()),
            delete_all: Some(true),
            ..Default::default()
        })
        .collect();
    if let Some(last) = chunks.last_mut() {
        last.last_chunk = true;
    }
    chunks
}

/// The chunk length of earlier clients.
const CHUNK_BYTES: usize = 64 * 1024;
