//! Rollback to a snapshot: the difference becomes one change that keeps ids and times of creation.

use crate::change::decide::{Drafted, difference_events, new_snapshot_id, unconditional};
use crate::change::plan::count;
use crate::change::{Event, Outcome, Rejection, Reply, RollbackCounts, followed};
use crate::projection::Projection;
use crate::record::RecordCounts;
use crate::retention::Retention;
use crate::snapshot::{BEFORE_ROLLBACK, Difference, Label, Point, SnapshotId};
use crate::value::Stamp;

/// Decides a rollback to the snapshot `to`. The same change creates a snapshot of the current hosts. `to` itself is
/// kept, even if the retention would delete it.
pub(crate) fn roll_back(
    hosts: &Projection,
    to: SnapshotId,
    stamp: &Stamp,
    retention: &Retention,
) -> Result<Drafted, Rejection> {
    let (Some(snapshot), Some(mut all)) = (
        hosts.snapshot(to),
        hosts.differences(Point::Now, Point::Snapshot(to)),
    ) else {
        return Err(Rejection::SnapshotNotFound { id: to });
    };

    // A changed name moves to the cluster. The others stay where they live now.
    for Difference { before, after } in &mut all {
        *after = after.as_deref().map(followed::released);
        if let (Some(now), Some(then)) = (&before, &after)
            && followed::released(now).fields == then.fields
        {
            after.clone_from(before);
        }
    }
    all.retain(Difference::is_change);

    let mut counts = RollbackCounts {
        backup: None,
        hosts: snapshot.hosts,
        created: 0,
        updated: 0,
        deleted: 0,
        records: RecordCounts::default(),
    };
    if all.is_empty() {
        return Ok(Drafted::Nothing(Outcome::RolledBack(counts)));
    }
    let backup = new_snapshot_id(hosts, stamp);
    counts.backup = Some(backup);
    let trigger = Label::own(BEFORE_ROLLBACK);
    let mut events = retention.retire_snapshots(hosts, &trigger, stamp.settled_time(), Some(to));
    events.push(Event::SnapshotCreated {
        id: backup,
        name: None,
        trigger,
    });
    events.push(Event::RolledBack {
        to,
        base: hosts.revision(),
    });
    for difference in all {
        difference.count(
            [
                &mut counts.created,
                &mut counts.updated,
                &mut counts.deleted,
            ],
            &mut counts.records,
        );
        events.extend(difference_events(difference, |host| Event::HostRestored {
            host,
        }));
    }
    debug_assert_eq!(
        count(hosts.len()) + counts.created - counts.deleted,
        counts.hosts
    );
    Ok(unconditional(events, Reply::RolledBack(counts)))
}
