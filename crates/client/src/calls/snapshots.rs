//! Calls about named snapshots, with the types of `hosts`.

use super::hosts::{each, malformed, service, unreadable};
use crate::{Answer, CHANGE, Client, READ, RequestKey, STREAM, request, revision_of};
use hosts::{Difference, Host, RollbackCounts, Snapshot, SnapshotId, SnapshotMade};
use proto::convert::{Consistency, CreateSnapshot, RollBack, difference_from_wire};
use proto::history::history_service_client::HistoryServiceClient;
use proto::history::show_snapshot_response::Payload;
use proto::{history, v1};
use reports::failure::Failure;
use tonic::transport::Channel;

impl Client {
    /// Creates a snapshot of the current hosts.
    pub async fn create_snapshot(
        &mut self,
        snapshot: &CreateSnapshot,
        key: &RequestKey,
    ) -> Result<Answer<SnapshotMade>, Failure> {
        let message = v1::CreateSnapshotRequest::from(snapshot);
        let limit = Some(self.limit(CHANGE));
        let call = async |channel, attempt| {
            let request = request(message.clone(), Some(&key.id), attempt)?;
            service(channel).create_snapshot(request).await
        };
        let answer = self.change("create a snapshot", key, limit, call).await?;
        let revision = revision_of(answer.metadata());
        let value = answer.into_inner().try_into();
        let value = value.map_err(|fault| unreadable(&fault))?;
        Ok(Answer { value, revision })
    }

    /// Lists snapshots, the newest first, after skipping `offset` of them.
    pub async fn list_snapshots(
        &mut self,
        limit: Option<u32>,
        offset: Option<u32>,
        consistency: Consistency,
    ) -> Result<Vec<Snapshot>, Failure> {
        let call = async |channel, attempt| {
            let message = v1::ListSnapshotsRequest {
                limit: limit.unwrap_or(0),
                offset: offset.unwrap_or(0),
                consistency: consistency.to_wire(),
            };
            let request = request(message, None, attempt)?;
            let answer = service(channel).list_snapshots(request).await?;
            let mut snapshots = Vec::new();
            each(answer, |v1::ListSnapshotsResponse { snapshot }| {
                snapshots.push(read_snapshot(snapshot));
            })
            .await?;
            Ok(snapshots)
        };
        let limit = self.limit(READ);
        let snapshots = self.read("list snapshots", limit, call).await?;
        snapshots.into_iter().collect()
    }

    /// A snapshot, its hosts by address and then by name, and its records.
    pub async fn show_snapshot(
        &mut self,
        id: SnapshotId,
        consistency: Consistency,
    ) -> Result<(Snapshot, Vec<Host>), Failure> {
        let call = async |channel, attempt| {
            let message = history::ShowSnapshotRequest {
                snapshot_id: id.to_string(),
                consistency: consistency.to_wire(),
                records: true,
            };
            let request = request(message, None, attempt)?;
            let answer = history_service(channel).show_snapshot(request).await?;
            let (mut shown, mut hosts) = (None, Vec::new());
            each(
                answer,
                |history::ShowSnapshotResponse { payload }| match payload {
                    Some(Payload::Snapshot(snapshot)) => {
                        shown = Some(read_snapshot(Some(snapshot)));
                    }
                    Some(Payload::Entry(entry)) => {
                        hosts.push(Host::try_from(entry).map_err(|fault| unreadable(&fault)));
                    }
                    None => hosts.push(Err(malformed("a message is empty"))),
                },
            )
            .await?;
            Ok((shown, hosts))
        };
        let limit = self.limit(STREAM);
        let what = format!("show snapshot {id}");
        let (shown, hosts) = self.read(&what, limit, call).await?;
        let shown = shown.ok_or_else(|| malformed("the snapshot is missing"))??;
        Ok((shown, hosts.into_iter().collect::<Result<_, _>>()?))
    }

    /// Compares a snapshot with another one, or with the current hosts.
    pub async fn diff_snapshot(
        &mut self,
        from: SnapshotId,
        to: Option<SnapshotId>,
        consistency: Consistency,
    ) -> Result<Vec<Difference>, Failure> {
        let call = async |channel, attempt| {
            let message = history::DiffSnapshotRequest {
                from: from.to_string(),
                to: to.map(|to| to.to_string()),
                records: true,
                consistency: consistency.to_wire(),
            };
            let request = request(message, None, attempt)?;
            let answer = history_service(channel).diff_snapshot(request).await?;
            let mut found = Vec::new();
            each(answer, |difference| {
                let read = difference_from_wire(difference);
                found.push(read.map_err(|fault| unreadable(&fault)));
            })
            .await?;
            Ok(found)
        };
        let limit = self.limit(STREAM);
        let what = format!("compare snapshot {from}");
        let found = self.read(&what, limit, call).await?;
        found.into_iter().collect()
    }

    /// Restores the hosts of a snapshot, as one change. The cluster keeps the previous state in a new snapshot.
    pub async fn roll_back(
        &mut self,
        to: SnapshotId,
        key: &RequestKey,
    ) -> Result<Answer<RollbackCounts>, Failure> {
        let what = format!("roll back to snapshot {to}");
        let dry_run = false;
        let message = v1::RollbackToSnapshotRequest::from(RollBack { to, dry_run });
        // A rollback may change as many hosts as an import.
        let limit = Some(self.limit(STREAM));
        let call = async |channel, attempt| {
            let request = request(message.clone(), Some(&key.id), attempt)?;
            service(channel).rollback_to_snapshot(request).await
        };
        let answer = self.change(&what, key, limit, call).await?;
        let revision = revision_of(answer.metadata());
        let value = counts(answer.into_inner(), dry_run)?;
        Ok(Answer { value, revision })
    }

    /// Counts what a rollback would change, without changing anything.
    pub async fn try_roll_back(&mut self, to: SnapshotId) -> Result<RollbackCounts, Failure> {
        let what = format!("try the rollback to snapshot {to}");
        let dry_run = true;
        let message = v1::RollbackToSnapshotRequest::from(RollBack { to, dry_run });
        let call = async |channel, attempt| {
            let request = request(message.clone(), None, attempt)?;
            service(channel).rollback_to_snapshot(request).await
        };
        let limit = self.limit(STREAM);
        let answer = self.read(&what, limit, call).await?;
        counts(answer.into_inner(), dry_run)
    }

    /// Deletes a snapshot.
    pub async fn delete_snapshot(
        &mut self,
        id: SnapshotId,
        key: &RequestKey,
    ) -> Result<Answer<()>, Failure> {
        let what = format!("delete snapshot {id}");
        let message = v1::DeleteSnapshotRequest {
            snapshot_id: id.to_string(),
        };
        let limit = Some(self.limit(CHANGE));
        let call = async |channel, attempt| {
            let request = request(message.clone(), Some(&key.id), attempt)?;
            service(channel).delete_snapshot(request).await
        };
        let answer = self.change(&what, key, limit, call).await?;
        let revision = revision_of(answer.metadata());
        match answer.into_inner() {
            v1::DeleteSnapshotResponse { success: true } => Ok(Answer {
                value: (),
                revision,
            }),
            v1::DeleteSnapshotResponse { success: false } => {
                Err(malformed("the node did not delete the snapshot"))
            }
        }
    }
}

pub(super) fn history_service(channel: Channel) -> HistoryServiceClient<Channel> {
    HistoryServiceClient::new(channel)
}

fn read_snapshot(snapshot: Option<v1::Snapshot>) -> Result<Snapshot, Failure> {
    let snapshot = snapshot.ok_or_else(|| malformed("the snapshot is missing"))?;
    Snapshot::try_from(snapshot).map_err(|fault| unreadable(&fault))
}

/// Reads the counts. A node that does not know `dry_run` may have rolled back: its answer is an error.
fn counts(
    message: v1::RollbackToSnapshotResponse,
    dry_run: bool,
) -> Result<RollbackCounts, Failure> {
    match (message.success, message.dry_run == dry_run) {
        (false, _) => Err(malformed("the node did not roll back")),
        (true, false) if dry_run => Err(malformed(
            "the node does not support --dry-run, and may have rolled back",
        )),
        (true, false) => Err(malformed("the node only tried the rollback")),
        (true, true) => message.try_into().map_err(|fault| unreadable(&fault)),
    }
}
