//! The size limit of named snapshots: selects those that a change must delete.
//!
//! Two snapshots always stay: the newest one, which is the way back from the last large change, and the target of a
//! rollback. They may exceed the limit. Half of it then remains for the others: deleting small ones would free nothing.
//! If the newest snapshot is a scheduled one, the newest other one stays, too: a schedule must not close a way back.
//!
//! Only automatic snapshots are deleted for their bytes. Those of users are limited when one is created, and are deleted
//! only beyond the number of old records that any node can hold.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::change::Event;
use crate::host::HostId;
use crate::limits::SNAPSHOT_ROWS_MAX;
use crate::projection::Projection;
use crate::snapshot::schedule::SCHEDULED;
use crate::snapshot::{Snapshot, SnapshotId, Snapshots, old_bytes};

/// The snapshots to delete if all of them would have too many old records after a change with these events, or more
/// than `bytes_max` bytes of them: first those that free a large part of the limit, then the oldest, and
/// those of users last.
pub(crate) fn excess(hosts: &Projection, events: &[Event], bytes_max: usize) -> Vec<SnapshotId> {
    let snapshots = hosts.kept_snapshots();
    let added = added_records(hosts, events);
    let added_hosts = added.iter().map(|id| hosts.host(*id).map(Arc::as_ref));
    let added_bytes: usize = added_hosts.map(old_bytes).sum();
    if snapshots.rows() + added.len() <= SNAPSHOT_ROWS_MAX
        && snapshots.bytes() + added_bytes <= bytes_max
    {
        return Vec::new();
    }
    let (spared, others) = partition(hosts, events);
    let size = |all: &[&Snapshot]| {
        let bytes = all.iter().map(|one| snapshots.bytes_of(one));
        let records = all.iter().map(|one| snapshots.records_of(one));
        (bytes.sum::<usize>(), records.sum::<usize>())
    };
    let (spared_bytes, spared_records) = size(&spared);
    let (mut bytes, mut records) = size(&others);
    let most = bytes_max.saturating_sub(spared_bytes + added_bytes);
    let most = most.max(bytes_max / 2);
    let most_records = SNAPSHOT_ROWS_MAX.saturating_sub(spared_records + added.len());
    if records <= most_records && bytes <= most {
        return Vec::new(); // the spared ones exceed the limit, perhaps for many changes
    }

    let much = bytes_max / 4;
    let mut candidates: Vec<Candidate> = others
        .into_iter()
        .filter(|one| one.is_automatic() || records > most_records)
        .map(|one| Candidate::new(snapshots, one, much))
        .collect();
    // Stable, so the oldest stay first.
    crate::sort::by_key(&mut candidates, |candidate| {
        (candidate.is_of_user, !candidate.frees_much)
    });
    let mut deleted = Vec::new();
    for candidate in candidates {
        if records <= most_records && (bytes <= most || candidate.is_of_user) {
            break;
        }
        records = records.saturating_sub(candidate.records);
        bytes = bytes.saturating_sub(candidate.bytes);
        deleted.push(candidate.id);
    }
    deleted
}

/// The hosts whose records the events add to the newest snapshot, because it does not have them yet.
fn added_records(hosts: &Projection, events: &[Event]) -> BTreeSet<HostId> {
    let snapshots = hosts.kept_snapshots();
    let newest = snapshots.iter().next_back();
    let newest = newest.filter(|_| !events.iter().any(is_creation));
    let recorded = newest.and_then(|newest| snapshots.old(newest.revision));
    let is_new = |id: &HostId| recorded.is_none_or(|recorded| !recorded.contains_key(id));
    let touched = events.iter().filter_map(Event::host);
    touched.filter(is_new).collect()
}

/// The snapshots that must stay, and the others, without those that the events delete; the oldest first.
fn partition<'a>(
    hosts: &'a Projection,
    events: &[Event],
) -> (Vec<&'a Snapshot>, Vec<&'a Snapshot>) {
    let (mut deleted, mut target) = (BTreeSet::new(), None);
    for event in events {
        match event {
            Event::SnapshotDeleted { id, .. } => {
                deleted.insert(*id);
            }
            Event::RolledBack { to, .. } => target = Some(*to),
            _ => {}
        }
    }
    let kept = hosts.kept_snapshots().iter().map(Arc::as_ref);
    let kept: Vec<&Snapshot> = kept.filter(|one| !deleted.contains(&one.id)).collect();
    let newest = kept.last().map(|newest| newest.id);
    let newest = newest.filter(|_| !events.iter().any(is_creation));
    let unscheduled = kept
        .iter()
        .rfind(|one| !one.is_scheduled())
        .map(|one| one.id);
    let replaces = |event: &Event| match event {
        Event::SnapshotCreated { trigger, .. } => trigger.as_str() != SCHEDULED,
        _ => false,
    };
    let unscheduled = unscheduled.filter(|_| !events.iter().any(replaces));
    let must_stay = |one: &&Snapshot| [newest, unscheduled, target].contains(&Some(one.id));
    kept.into_iter().partition(must_stay)
}

const fn is_creation(event: &Event) -> bool {
    matches!(event, Event::SnapshotCreated { .. })
}

/// A snapshot that may be deleted, and what that frees.
struct Candidate {
    id: SnapshotId,
    records: usize,
    bytes: usize,
    frees_much: bool,
    is_of_user: bool,
}

impl Candidate {
    /// Checks whether it frees more than `much` while all older snapshots remain. If not, it is deleted after them, when
    /// no other one needs its records.
    fn new(snapshots: &Snapshots, one: &Snapshot, much: usize) -> Self {
        let all = snapshots.bytes_of(one);
        let freed = match all > much {
            true => snapshots.bytes_freed_by(one),
            false => 0,
        };
        let frees_much = freed > much;
        Self {
            id: one.id,
            records: snapshots.records_of(one),
            bytes: if frees_much { freed } else { all },
            frees_much,
            is_of_user: !one.is_automatic(),
        }
    }
}
