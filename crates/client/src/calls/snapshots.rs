//! Calls about named snapshots, with the types of `hosts`.

use super::{History, Hosts, each, malformed, parsed, unreadable};
use crate::{CHANGE, Call, Client, Committed, READ, Request, STREAM};
use hosts::{Difference, Host, Revision, RollbackCounts, Snapshot, SnapshotId};
use proto::convert::{
    Consistency, CreateSnapshot, RollBack, RollBackIfUnchanged, difference_from_wire,
};
use proto::history::show_snapshot_response::Payload;
use proto::{history, v1};
use reports::failure::Failure;
use reports::snapshot::{Differences, RolledBack, SnapshotCreated, SnapshotDeleted, TriedRollback};

impl Client {
    /// Creates a snapshot of the current hosts.
    pub async fn create_snapshot(
        &mut self,
        snapshot: &CreateSnapshot,
        request: &Request,
    ) -> Result<Committed<SnapshotCreated>, Failure> {
        let message = v1::CreateSnapshotRequest::from(snapshot);
        let what = "create a snapshot";
        let answer = self.change(what, &request.key, CHANGE, message, Hosts::create_snapshot);
        let made = answer.await?.try_map(parsed)?;
        let done = self.finish(request, made.revision).await?;
        Ok(done.map(|done| SnapshotCreated::new(&made.value, done)))
    }

    /// Lists snapshots, the newest first, after skipping `offset` of them.
    pub async fn list_snapshots(
        &mut self,
        limit: Option<u32>,
        offset: Option<u32>,
        consistency: Consistency,
    ) -> Result<Vec<Snapshot>, Failure> {
        let message = v1::ListSnapshotsRequest {
            limit: limit.unwrap_or(0),
            offset: offset.unwrap_or(0),
            consistency: consistency.to_wire(),
        };
        let add = each(|one: v1::ListSnapshotsResponse| parsed(one.snapshot.ok_or_else(missing)?));
        let answer = self.collect("list snapshots", READ, message, Hosts::list_snapshots, add);
        Ok(answer.await?.value)
    }

    /// A snapshot, its hosts by address and then by name, and its records.
    pub async fn show_snapshot(
        &mut self,
        id: SnapshotId,
        consistency: Consistency,
    ) -> Result<(Snapshot, Vec<Host>), Failure> {
        let message = history::ShowSnapshotRequest {
            snapshot_id: id.to_string(),
            consistency: consistency.to_wire(),
            records: true,
        };
        let what = format!("show snapshot {id}");
        let answer = self.collect(&what, STREAM, message, History::show_snapshot, add_shown);
        let (shown, hosts) = answer.await?.value;
        Ok((shown.ok_or_else(missing)?, hosts))
    }

    /// Compares a snapshot with another one, or with the current hosts, and returns the first `differences_max`.
    pub async fn diff_snapshot(
        &mut self,
        from: SnapshotId,
        to: Option<SnapshotId>,
        consistency: Consistency,
        differences_max: usize,
    ) -> Result<Vec<Difference>, Failure> {
        let message = history::DiffSnapshotRequest {
            from: from.to_string(),
            to: to.map(|to| to.to_string()),
            records: true,
            consistency: consistency.to_wire(),
        };
        let what = format!("compare snapshot {from}");
        let (call, add) = (Call::read(&what, self.limit(STREAM)), each(difference));
        let answer =
            self.collect_first(differences_max, call, message, History::diff_snapshot, add);
        Ok(answer.await?.value)
    }

    /// Restores the hosts of a snapshot, as one change. The cluster keeps the previous state in a new snapshot.
    /// With `unchanged_since`, only if no host or record has changed after that revision.
    pub async fn roll_back(
        &mut self,
        to: SnapshotId,
        unchanged_since: Option<Revision>,
        request: &Request,
    ) -> Result<Committed<RolledBack>, Failure> {
        let what = format!("roll back to snapshot {to}");
        let dry_run = false;
        // A rollback may change as many hosts as an import.
        let answer = if let Some(since) = unchanged_since {
            let message = v1::RollbackIfUnchangedRequest::from(&RollBackIfUnchanged { to, since });
            self.change(
                &what,
                &request.key,
                STREAM,
                message,
                Hosts::rollback_if_unchanged,
            )
        } else {
            let message = v1::RollbackToSnapshotRequest::from(RollBack { to, dry_run });
            self.change(
                &what,
                &request.key,
                STREAM,
                message,
                Hosts::rollback_to_snapshot,
            )
        };
        let counts = answer.await?.try_map(|answer| counts(answer, dry_run))?;
        let request = request.comparing(counts.value.records.total() > 0);
        let done = self.finish(&request, counts.revision).await?;
        Ok(done.map(|done| RolledBack::new(&counts.value, done)))
    }

    /// Counts what a rollback would change, and lists the first `differences_max`, without changing anything.
    pub async fn try_roll_back(
        &mut self,
        to: SnapshotId,
        differences_max: usize,
    ) -> Result<TriedRollback, Failure> {
        let what = format!("try the rollback to snapshot {to}");
        let dry_run = true;
        let message = v1::RollbackToSnapshotRequest::from(RollBack { to, dry_run });
        let answer = self.read(&what, STREAM, message, Hosts::rollback_to_snapshot);
        let counts = counts(answer.await?, dry_run)?;
        let since = self.diff_snapshot(to, None, Consistency::Linearizable, differences_max);
        let differences = Differences::of(&since.await?).reversed();
        Ok(TriedRollback::new(
            &counts,
            differences,
            self.take_all_warnings(),
        ))
    }

    /// Deletes a snapshot.
    pub async fn delete_snapshot(
        &mut self,
        id: SnapshotId,
        request: &Request,
    ) -> Result<Committed<SnapshotDeleted>, Failure> {
        let what = format!("delete snapshot {id}");
        let message = v1::DeleteSnapshotRequest {
            snapshot_id: id.to_string(),
        };
        let answer = self.change(&what, &request.key, CHANGE, message, Hosts::delete_snapshot);
        let deleted = answer.await?;
        if !deleted.value.success {
            return Err(malformed("the node did not delete the snapshot"));
        }
        let done = self.finish(request, deleted.revision).await?;
        Ok(done.map(|done| SnapshotDeleted::new(id, done)))
    }
}

fn add_shown(
    (shown, hosts): &mut (Option<Snapshot>, Vec<Host>),
    history::ShowSnapshotResponse { payload }: history::ShowSnapshotResponse,
) -> Result<(), Failure> {
    match payload.ok_or_else(|| malformed("a message is empty"))? {
        Payload::Snapshot(snapshot) => *shown = Some(parsed(snapshot)?),
        Payload::Entry(entry) => hosts.push(parsed(entry)?),
    }
    Ok(())
}

pub(super) fn difference(message: history::DiffSnapshotResponse) -> Result<Difference, Failure> {
    difference_from_wire(message).map_err(unreadable)
}

fn missing() -> Failure {
    malformed("the snapshot is missing")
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
        (true, true) => parsed(message),
    }
}
