//! Runs `router-hosts snapshot`.

use super::wait;
use super::without_quorum::consistency_of;
use crate::args::snapshot::{Create, Snapshot, SnapshotRef};
use client::Client;
use client::output::Output;
use hosts::{Label, SnapshotId, limits};
use proto::convert::{Consistency, CreateSnapshot};
use reports::existing::{Existing, WithChanged};
use reports::failure::{Exit, Failure, reasons};
use reports::host::Hosts;
use reports::snapshot::{Differences, ShownSnapshot, SnapshotView, Snapshots};

pub(super) async fn run(
    command: Snapshot,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    match command {
        Snapshot::Create(Create {
            name,
            trigger,
            if_not_exists,
            change,
        }) => {
            if if_not_exists && let Some(name) = &name {
                let all = client
                    .list_snapshots(None, None, Consistency::Linearizable)
                    .await?;
                if let Some(found) = all.iter().find(|one| one.name.as_ref() == Some(name)) {
                    let mut existing = Existing::new(format!("the snapshot `{name}`"));
                    existing.compare_given("trigger", Some(&found.trigger), trigger.as_ref());
                    let view = SnapshotView::from(found);
                    return output.report(&existing.unchanged(view, "choose another name")?);
                }
            }
            let (snapshot, request) = (
                CreateSnapshot { name, trigger },
                wait::request(&change, client)?,
            );
            let created = client.create_snapshot(&snapshot, &request).await?;
            if if_not_exists {
                return output.committed(created.map(WithChanged::created));
            }
            output.committed(created)
        }
        Snapshot::List {
            limit,
            offset,
            read,
        } => {
            let consistency = consistency_of(read, client).await?;
            let found = client.list_snapshots(limit, offset, consistency).await?;
            output.report(&Snapshots(found.iter().map(SnapshotView::from).collect()))
        }
        Snapshot::Show { snapshot, read } => {
            let consistency = consistency_of(read, client).await?;
            let id = find(&snapshot, consistency, client).await?;
            let (snapshot, mut hosts) = client.show_snapshot(id, consistency).await?;
            let records = hosts.split_off(hosts.partition_point(|host| !host.is_record()));
            output.report(&ShownSnapshot {
                records: reports::record::RecordList::of(&records),
                snapshot: SnapshotView::from(&snapshot),
                hosts: Hosts(hosts),
            })
        }
        Snapshot::Diff { from, to, read } => {
            let consistency = consistency_of(read, client).await?;
            let from = find(&from, consistency, client).await?;
            let to = match to {
                Some(to) => Some(find(&to, consistency, client).await?),
                None => None,
            };
            let found = client
                .diff_snapshot(from, to, consistency, usize::MAX)
                .await?;
            output.report(&Differences::of(&found))
        }
        Snapshot::Rollback {
            snapshot,
            dry_run,
            change,
        } => {
            let id = find(&snapshot, Consistency::Linearizable, client).await?;
            if dry_run {
                let tried = client.try_roll_back(id, usize::MAX).await?;
                output.warn(&tried.warnings);
                return output.report(&tried);
            }
            let done = client
                .roll_back(id, None, &wait::request(&change, client)?)
                .await;
            output.committed(done.map_err(|failure| repeat_by_id(failure, &snapshot, id))?)
        }
        Snapshot::Delete { snapshot, change } => {
            let id = find(&snapshot, Consistency::Linearizable, client).await?;
            let done = client
                .delete_snapshot(id, &wait::request(&change, client)?)
                .await;
            output.committed(done.map_err(|failure| repeat_by_id(failure, &snapshot, id))?)
        }
    }
}

/// The id of the snapshot. A name is resolved before the call, so that all attempts at a change are about the same
/// snapshot.
async fn find(
    snapshot: &SnapshotRef,
    consistency: Consistency,
    client: &mut Client,
) -> Result<SnapshotId, Failure> {
    let name = match snapshot {
        SnapshotRef::Id(id) => return Ok(*id),
        SnapshotRef::Name(name) => name,
    };
    let mut found = client.list_snapshots(None, None, consistency).await?;
    found.retain(|snapshot| snapshot.name.as_ref() == Some(name));
    match found.as_slice() {
        [] => Err(Failure::of(
            reasons::SNAPSHOT_NOT_FOUND,
            format!("no snapshot is named `{name}`"),
        )),
        [snapshot] => Ok(snapshot.id),
        _ => Err(ambiguous(name, &found)),
    }
}

fn ambiguous(name: &Label, found: &[hosts::Snapshot]) -> Failure {
    let mut message = format!("{} snapshots are named `{name}`:", found.len());
    for snapshot in found.iter().take(limits::LISTED_MAX) {
        message.push_str(&format!("\n  {}  {}", snapshot.id, snapshot.created));
    }
    if let Some(more @ 1..) = found.len().checked_sub(limits::LISTED_MAX) {
        message.push_str(&format!("\n  and {more} more"));
    }
    Failure::of(reasons::AMBIGUOUS, message)
}

/// If the outcome is unknown, asks for the id in the repeated command: by then the name may belong to another snapshot,
/// or to none.
fn repeat_by_id(failure: Failure, named: &SnapshotRef, id: SnapshotId) -> Failure {
    match (&failure.hint, named) {
        (Some(hint), SnapshotRef::Name(_)) if failure.exit == Exit::OutcomeUnknown => {
            let hint = format!("name the snapshot by its id, {id}, and {hint}");
            failure.hint(hint)
        }
        _ => failure,
    }
}
