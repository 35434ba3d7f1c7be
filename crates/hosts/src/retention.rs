//! Retention of snapshots and of the change history. The leader decides; events tell the other nodes what to remove.
//!
//! `now` is `None` while the leader's clock is not settled: then only the limits of number and size apply.

use std::time::Duration;

use crate::change::{DropReason, Event, Rejection};
use crate::limits::{
    HISTORY_AGE_KEPT, HISTORY_BYTES_KEPT, HISTORY_CHANGES_KEPT, SCHEDULED_SNAPSHOTS_KEPT,
    SNAPSHOT_AGE_KEPT, SNAPSHOT_BYTES_KEPT, SNAPSHOTS_KEPT, SNAPSHOTS_MAX, USER_SNAPSHOTS_MAX,
};
use crate::projection::Projection;
use crate::snapshot::{Label, Snapshot, SnapshotId, limit};
use crate::value::Timestamp;

/// The retention of a leader. Defaults: 50 snapshots or 16 MiB of them for 30 days, and 10,000 changes or 4 MiB of them
/// for 90 days.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Retention {
    /// The maximum of snapshots that users have created: 1–1000. Beside them, as many automatic ones are kept, not
    /// counting the target of a rollback and scheduled snapshots.
    pub snapshots_max: usize,
    /// Older automatic snapshots are deleted when another snapshot is created.
    pub snapshot_age_max: Duration,
    /// The maximum size of all snapshots in memory in bytes, up to 1 GiB. Older automatic snapshots are deleted when a
    /// change exceeds it. While those of users exceed it by themselves, users cannot create another one.
    pub snapshots_bytes_max: usize,
    /// The maximum of changes in the history, 1–16,384. The oldest are removed by new ones; concurrent changes may
    /// exceed it temporarily.
    pub changes_max: usize,
    /// Their maximum size in memory in bytes, up to 64 MiB. The newest change is kept whatever its size.
    pub changes_bytes_max: usize,
    /// Older changes are removed by new ones.
    pub change_age_max: Duration,
}

impl Default for Retention {
    fn default() -> Self {
        Self {
            snapshots_max: SNAPSHOTS_KEPT,
            snapshot_age_max: SNAPSHOT_AGE_KEPT,
            snapshots_bytes_max: SNAPSHOT_BYTES_KEPT,
            changes_max: HISTORY_CHANGES_KEPT,
            changes_bytes_max: HISTORY_BYTES_KEPT,
            change_age_max: HISTORY_AGE_KEPT,
        }
    }
}

impl Retention {
    /// Checks that a user may create another snapshot. No snapshot of a user is deleted to make room for it.
    pub(crate) fn check_snapshot_room(&self, hosts: &Projection) -> Result<(), Rejection> {
        let of_users = || hosts.snapshots().filter(|one| !one.is_automatic());
        let count = of_users().count();
        let bytes = of_users().map(|one| hosts.kept_snapshots().bytes_of(one));
        let mut limit = self.snapshots_max.clamp(1, USER_SNAPSHOTS_MAX);
        if bytes.sum::<usize>() > self.snapshots_bytes_max {
            limit = limit.min(count);
        }
        if count >= limit {
            return Err(Rejection::TooManySnapshots { limit });
        }
        Ok(())
    }

    /// Events that delete the automatic snapshots that exceed the limits when one with `trigger` is created at `now`, the
    /// oldest first. `needed` is kept, and so are scheduled snapshots, which have a limit of their own.
    pub(crate) fn retire_snapshots(
        &self,
        hosts: &Projection,
        trigger: &Label,
        now: Option<Timestamp>,
        needed: Option<SnapshotId>,
    ) -> Vec<Event> {
        let unscheduled = || hosts.snapshots().filter(|one| !one.is_scheduled());
        let expiring = || unscheduled().filter(|one| one.is_automatic() && Some(one.id) != needed);
        let automatic = expiring().count() + usize::from(trigger.is_before_change());
        let all = unscheduled().count() + 1 + SCHEDULED_SNAPSHOTS_KEPT;
        let too_many = automatic
            .saturating_sub(self.snapshots_max.max(1))
            .max(all.saturating_sub(SNAPSHOTS_MAX));
        let too_old = |snapshot: &Snapshot| is_older(snapshot.created, now, self.snapshot_age_max);
        expiring()
            .enumerate()
            .filter(|(place, snapshot)| *place < too_many || too_old(snapshot))
            .map(|(_, snapshot)| retired(snapshot.id))
            .collect()
    }

    /// Adds events that delete snapshots if all of them would be too large after a change with these events.
    pub(crate) fn limit_snapshots(&self, hosts: &Projection, events: &mut Vec<Event>) {
        let excess = limit::excess(hosts, events, self.snapshots_bytes_max);
        events.extend(excess.into_iter().map(retired));
    }

    /// The event that removes the changes that exceed the limits when another one is made at `now`, or that begins the
    /// history.
    pub(crate) fn keep_history(&self, hosts: &Projection, now: Option<Timestamp>) -> Option<Event> {
        let history = hosts.kept_history();
        let (mut left, mut all) = (history.len(), history.bytes());
        let mut after = (left == 0).then(|| hosts.revision());
        for (change, bytes) in history.sizes() {
            let fits = left < self.changes_max.max(1) && all <= self.changes_bytes_max;
            if fits && !is_older(change.time, now, self.change_age_max) {
                break;
            }
            after = Some(change.revision);
            left -= 1;
            all -= bytes;
        }
        after.map(|after| Event::HistoryKept { after })
    }
}

/// Events that delete the oldest scheduled snapshots when another one is created, so that there are 14.
pub(crate) fn retire_scheduled(hosts: &Projection) -> Vec<Event> {
    let newest_first = hosts.snapshots().rev().filter(|one| one.is_scheduled());
    let old = newest_first.skip(SCHEDULED_SNAPSHOTS_KEPT - 1);
    old.map(|snapshot| retired(snapshot.id)).collect()
}

fn is_older(at: Timestamp, now: Option<Timestamp>, age_max: Duration) -> bool {
    now.is_some_and(|now| at.plus(age_max) < now)
}

const fn retired(id: SnapshotId) -> Event {
    let reason = DropReason::Retired;
    Event::SnapshotDeleted { id, reason }
}
