//! Checks snapshots and rollbacks. The replay has the state before every change, so these checks do not depend on the
//! old records in a projection.

use std::collections::BTreeMap;

use hosts::{Host, HostFields, HostId, Projection, RollbackCounts, SnapshotId, Timestamp};

use crate::replay::Replay;

/// The state that a snapshot must show: that before the change which created it.
pub(crate) fn shown<'a>(
    replay: &'a Replay,
    state: &Projection,
    id: SnapshotId,
) -> Option<&'a Projection> {
    let made = state.snapshot(id)?.revision.get();
    Some(replay.at(made.checked_sub(1)?))
}

/// Whether the change at `revision` created the snapshot `id`, and the snapshot shows the hosts before it.
pub(crate) fn is_kept(
    before: &Projection,
    after: &Projection,
    id: SnapshotId,
    revision: u64,
) -> bool {
    let made = after.snapshot(id);
    before.snapshot(id).is_none()
        && made.is_some_and(|made| made.revision.get() == revision)
        && after
            .as_of_snapshot(id)
            .is_some_and(|shown| shown.hosts().eq(before.hosts()))
}

/// Whether `after` has the hosts of `then`, with their ids and creation times, and the counts are correct.
pub(crate) fn is_rolled_back(
    before: &Projection,
    after: &Projection,
    then: &Projection,
    counts: &RollbackCounts,
) -> bool {
    let [before, after, then] = [before, after, then].map(facts);
    let RollbackCounts {
        backup: _,
        hosts,
        created,
        updated,
        deleted,
        records: _,
    } = counts;
    let same = |returned: &u32, found: usize| usize::try_from(*returned) == Ok(found);
    let back = then.keys().filter(|id| !before.contains_key(id));
    let gone = before.keys().filter(|id| !then.contains_key(id));
    let others = then
        .iter()
        .filter(|(id, facts)| before.get(id).is_some_and(|old| old != *facts));
    after == then
        && same(hosts, then.len())
        && same(created, back.count())
        && same(deleted, gone.count())
        && same(updated, others.count())
}

fn facts(state: &Projection) -> BTreeMap<HostId, (Timestamp, HostFields)> {
    let facts = |host: &Host| (host.id, (host.created, host.fields.clone()));
    state.hosts().map(|host| facts(host)).collect()
}
