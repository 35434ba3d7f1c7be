//! Named snapshots, stored as the records that have changed since.
//!
//! While a snapshot is the newest one, it collects the old record of every host that changes. Its hosts are the live
//! ones, overlaid by the old records of all snapshots from the newest to this one. So creating a snapshot costs
//! nothing, a change adds at most one old record per host, and the memory of all snapshots depends only on what has
//! changed.

mod label;
pub(crate) mod limit;
pub(crate) mod rollback;
pub(crate) mod schedule;

pub use label::Label;

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;

use imbl::OrdMap;

use crate::digest::{CanonicalEncoder, Sum};
use crate::history::host_bytes;
use crate::host::{Host, HostId};
use crate::projection::Projection;
use crate::projection::row::RowKey;
use crate::record::RecordCounts;
use crate::value::{Actor, Revision, Timestamp, ulid_type};

/// The trigger of a snapshot without one.
pub(crate) const MANUAL: &str = "manual";
/// The trigger of the snapshot that a rollback makes.
pub(crate) const BEFORE_ROLLBACK: &str = "pre-rollback";
/// The trigger of the snapshot before an `apply` that is too large for an undo.
pub(crate) const BEFORE_APPLY: &str = "pre-apply";

/// A named snapshot, without its hosts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Snapshot {
    /// Unique, never reused.
    pub id: SnapshotId,
    /// The name given by the user; it need not be unique.
    pub name: Option<Label>,
    /// Why it was created: `manual`, `pre-rollback`, `pre-apply`, `scheduled`, or a text of the caller.
    pub trigger: Label,
    /// When it was created.
    pub created: Timestamp,
    /// The caller that created it.
    pub by: Actor,
    /// The revision of the change that created it. It contains the hosts before this change, so a rollback keeps what
    /// it replaces.
    pub revision: Revision,
    /// How many hosts it contains, disabled ones included.
    pub hosts: u32,
}

impl Snapshot {
    /// Whether the product has created it by itself. Only such snapshots expire.
    pub(crate) fn is_automatic(&self) -> bool {
        self.trigger.is_before_change() || self.is_scheduled()
    }
}

ulid_type! {
    /// The id of a snapshot: a ULID, like [`HostId`].
    SnapshotId, InvalidSnapshotId, "a snapshot id"
}

/// Old records of hosts by id; `None` where the host did not exist.
pub(crate) type OldHosts = OrdMap<HostId, Option<Arc<Host>>>;

/// All named snapshots of a projection, by the revision that created them.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Snapshots {
    kept: OrdMap<Revision, Kept>,
    sum: Sum,
    /// The number of old records in all snapshots.
    rows: usize,
    /// The size of all old records, as [`old_bytes`] computes it.
    bytes: usize,
}

/// A snapshot, and the old records of hosts that changed while it was the newest.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Kept {
    snapshot: Arc<Snapshot>,
    old: OldHosts,
    /// The sum of the snapshot and its old records.
    sum: Sum,
    /// The size of its old records.
    bytes: usize,
}

impl Snapshots {
    pub(crate) fn len(&self) -> usize {
        self.kept.len()
    }

    /// The number of old records in all snapshots.
    pub(crate) const fn rows(&self) -> usize {
        self.rows
    }

    /// The approximate size of all old records in memory. Records that other tables share are counted, too.
    pub(crate) const fn bytes(&self) -> usize {
        self.bytes
    }

    pub(crate) const fn sum(&self) -> Sum {
        self.sum
    }

    pub(crate) fn get(&self, id: SnapshotId) -> Option<&Arc<Snapshot>> {
        self.iter().find(|snapshot| snapshot.id == id)
    }

    pub(crate) fn at(&self, revision: Revision) -> Option<&Arc<Snapshot>> {
        self.kept.get(&revision).map(|kept| &kept.snapshot)
    }

    /// All snapshots, the oldest first.
    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = &Arc<Snapshot>> {
        self.kept.values().map(|kept| &kept.snapshot)
    }

    /// All snapshots, each with the number of its old records.
    pub(crate) fn sizes(&self) -> impl Iterator<Item = (&Arc<Snapshot>, usize)> {
        self.kept
            .values()
            .map(|kept| (&kept.snapshot, kept.old.len()))
    }

    /// The number of a snapshot's old records.
    pub(crate) fn records_of(&self, snapshot: &Snapshot) -> usize {
        let kept = self.kept.get(&snapshot.revision);
        kept.map_or(0, |kept| kept.old.len())
    }

    /// The size of a snapshot's old records in bytes, as in [`Snapshots::bytes`].
    pub(crate) fn bytes_of(&self, snapshot: &Snapshot) -> usize {
        let kept = self.kept.get(&snapshot.revision);
        kept.map_or(0, |kept| kept.bytes)
    }

    /// How many bytes the deletion of a snapshot frees: not those of records that the one before it needs. The time
    /// grows with the number of its old records.
    pub(crate) fn bytes_freed_by(&self, snapshot: &Snapshot) -> usize {
        let revision = snapshot.revision;
        let Some(kept) = self.kept.get(&revision) else {
            return 0;
        };
        let Some((_, older)) = self.kept.range(..revision).next_back() else {
            return kept.bytes;
        };
        let freed = kept
            .old
            .iter()
            .filter(|(id, _)| older.old.contains_key(*id));
        freed.map(|(_, host)| old_bytes(host.as_deref())).sum()
    }

    /// The old records of the snapshot created at `revision`.
    pub(crate) fn old(&self, revision: Revision) -> Option<&OldHosts> {
        self.kept.get(&revision).map(|kept| &kept.old)
    }

    /// All old records, each with the revision of its snapshot.
    pub(crate) fn all_old(
        &self,
    ) -> impl Iterator<Item = (Revision, HostId, &Option<Arc<Host>>)> + '_ {
        self.kept.iter().flat_map(|(revision, kept)| {
            let old = kept.old.iter();
            old.map(|(id, host)| (*revision, *id, host))
        })
    }

    /// Adds a snapshot, which must be the newest one unless it is being restored.
    pub(crate) fn insert(&mut self, snapshot: Arc<Snapshot>) {
        let sum = snapshot_sum(&snapshot);
        self.sum.add(sum);
        self.kept.insert(
            snapshot.revision,
            Kept {
                snapshot,
                old: OldHosts::new(),
                sum,
                bytes: 0,
            },
        );
    }

    /// Removes a snapshot. Old records that only it has move to the next older snapshot, which needs them, too. Returns
    /// the keys of changed and removed rows.
    pub(crate) fn remove(&mut self, id: SnapshotId) -> Vec<RowKey> {
        let Some(revision) = self.get(id).map(|snapshot| snapshot.revision) else {
            return Vec::new();
        };
        let Some(gone) = self.kept.remove(&revision) else {
            return Vec::new();
        };
        self.sum.remove(gone.sum);
        self.rows -= gone.old.len();
        self.bytes -= gone.bytes;
        let mut rows = vec![RowKey::Snapshot(revision)];
        let older = self.kept.get_prev(&revision).map(|(older, _)| *older);
        for (id, host) in gone.old {
            rows.push(RowKey::Old(revision, id));
            if let Some(older) = older {
                rows.extend(self.keep_old(older, id, host));
            }
        }
        rows
    }

    /// Removes what a deleted snapshot has left behind. `removed` are the keys that [`Snapshots::remove`] returned.
    ///
    /// An older snapshot has a row for each host that was created after it, so that the host is not shown in it. The
    /// row is not needed once the host is neither live nor in a newer snapshot. Without this, every import that is
    /// rolled back would leave a row for each of its hosts in the target.
    pub(crate) fn drop_absent(
        &mut self,
        removed: &[RowKey],
        is_live: impl Fn(HostId) -> bool,
    ) -> Vec<RowKey> {
        let mut rows = Vec::new();
        for row in removed {
            let RowKey::Old(revision, id) = row else {
                continue;
            };
            let Some((&older, kept)) = self.kept.get_prev(revision) else {
                continue;
            };
            let is_shown = || {
                let mut newer = self.kept.range((Bound::Excluded(older), Bound::Unbounded));
                is_live(*id) || newer.any(|(_, newer)| newer.old.contains_key(id))
            };
            if kept.old.get(id) == Some(&None) && !is_shown() {
                rows.extend(self.drop_old(older, *id));
            }
        }
        rows
    }

    /// Records the old version of a host that a change replaces. Returns the key of the row that changed.
    pub(crate) fn record(&mut self, id: HostId, change: &Difference) -> Option<RowKey> {
        let newest = self.kept.get_max().map(|(revision, _)| *revision)?;
        if change.after.is_none() && self.old(newest)?.get(&id) == Some(&None) {
            // The host was created and deleted while this snapshot was the newest, so no snapshot contains it.
            return self.drop_old(newest, id);
        }
        self.keep_old(newest, id, change.before.clone())
    }

    /// Adds an old record to the snapshot at `revision`, unless it has one of this host.
    pub(crate) fn keep_old(
        &mut self,
        revision: Revision,
        id: HostId,
        host: Option<Arc<Host>>,
    ) -> Option<RowKey> {
        let known = self.old(revision).is_none_or(|old| old.contains_key(&id));
        let kept = self.kept.get_mut(&revision).filter(|_| !known)?;
        let sum = old_sum(revision, id, host.as_deref());
        let bytes = old_bytes(host.as_deref());
        kept.sum.add(sum);
        kept.bytes += bytes;
        self.sum.add(sum);
        self.rows += 1;
        self.bytes += bytes;
        kept.old.insert(id, host);
        Some(RowKey::Old(revision, id))
    }

    /// Removes an old record that equals the live state.
    fn drop_old(&mut self, revision: Revision, id: HostId) -> Option<RowKey> {
        let kept = self.kept.get_mut(&revision)?;
        let host = kept.old.remove(&id)?;
        let sum = old_sum(revision, id, host.as_deref());
        let bytes = old_bytes(host.as_deref());
        kept.sum.remove(sum);
        kept.bytes -= bytes;
        self.sum.remove(sum);
        self.rows -= 1;
        self.bytes -= bytes;
        Some(RowKey::Old(revision, id))
    }

    /// The old records that turn the live hosts into those of a snapshot.
    pub(crate) fn overlay(&self, id: SnapshotId) -> Option<OldHosts> {
        let from = self.get(id)?.revision;
        let mut newer = self.kept.range(from..).map(|(_, kept)| &kept.old);
        let mut overlay = newer.next()?.clone();
        for old in newer {
            for (id, host) in old {
                if !overlay.contains_key(id) {
                    overlay.insert(*id, host.clone());
                }
            }
        }
        Some(overlay)
    }
}

impl Projection {
    /// The named snapshots, the oldest first.
    pub fn snapshots(&self) -> impl DoubleEndedIterator<Item = &Arc<Snapshot>> {
        self.kept_snapshots().iter()
    }

    /// The snapshot with this id.
    pub fn snapshot(&self, id: SnapshotId) -> Option<&Arc<Snapshot>> {
        self.kept_snapshots().get(id)
    }

    /// The number of snapshots.
    pub fn snapshots_len(&self) -> usize {
        self.kept_snapshots().len()
    }

    /// The number of old records in all snapshots.
    pub fn snapshot_rows(&self) -> usize {
        self.kept_snapshots().rows()
    }

    /// The approximate size of these records in memory, in bytes.
    pub fn snapshot_bytes(&self) -> usize {
        self.kept_snapshots().bytes()
    }

    /// A projection with the hosts of a snapshot, for lists, searches and exports. Time and work grow with the number
    /// of hosts changed since. Positions, requests and snapshots are the current ones.
    pub fn as_of_snapshot(&self, id: SnapshotId) -> Option<Self> {
        Some(self.overlaid(&self.kept_snapshots().overlay(id)?))
    }

    /// The differences between two states, in the order of lists; `None` if a snapshot does not exist. A different
    /// version or time alone does not count.
    pub fn differences(&self, from: Point, to: Point) -> Option<Vec<Difference>> {
        let [from, to] = [self.overlay_of(from)?, self.overlay_of(to)?];
        let record = |overlay: &OldHosts, id| match overlay.get(&id) {
            Some(old) => old.clone(),
            None => self.host(id).cloned(),
        };
        let ids = from.keys().chain(to.keys()).copied();
        Some(Difference::all(ids, |id| Difference {
            before: record(&from, id),
            after: record(&to, id),
        }))
    }

    fn overlay_of(&self, point: Point) -> Option<OldHosts> {
        match point {
            Point::Now => Some(OldHosts::new()),
            Point::Snapshot(id) => self.kept_snapshots().overlay(id),
        }
    }
}

/// A state to compare.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Point {
    /// The current hosts.
    Now,
    /// The hosts of a snapshot.
    Snapshot(SnapshotId),
}

/// A host that differs between two states; at least one of them has it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Difference {
    /// Its record in the first state.
    pub before: Option<Arc<Host>>,
    /// Its record in the second state.
    pub after: Option<Arc<Host>>,
}

impl Difference {
    /// The differences that `of` returns for these hosts, in the order of lists, without hosts that are equal.
    pub(crate) fn all(ids: impl Iterator<Item = HostId>, of: impl Fn(HostId) -> Self) -> Vec<Self> {
        let mut all = BTreeMap::new();
        for difference in ids.map(of) {
            if let Some(key) = difference.list_key() {
                all.insert(key, difference);
            }
        }
        all.into_values().collect()
    }

    /// Whether the two records differ.
    pub(crate) fn is_change(&self) -> bool {
        self.list_key().is_some()
    }

    /// The host's id. Always `Some` for a valid difference.
    pub fn id(&self) -> Option<HostId> {
        let host = self.before.as_ref().or(self.after.as_ref());
        host.map(|host| host.id)
    }

    /// Whether it is about a record.
    pub fn is_record(&self) -> bool {
        self.before
            .iter()
            .chain(&self.after)
            .any(|row| row.is_record())
    }

    /// Increments the counter that applies: that of created, updated or deleted hosts, or one of `records`.
    pub(crate) fn count(&self, hosts: [&mut u32; 3], records: &mut RecordCounts) {
        let [created, updated, deleted] = match self.is_record() {
            true => [
                &mut records.created,
                &mut records.updated,
                &mut records.deleted,
            ],
            false => hosts,
        };
        let count = match (&self.before, &self.after) {
            (None, _) => created,
            (Some(_), Some(_)) => updated,
            (Some(_), None) => deleted,
        };
        *count += 1;
    }

    /// Its sort key in a list; `None` if the records are equal.
    fn list_key(&self) -> Option<impl Ord + use<>> {
        let [before, after] = [&self.before, &self.after].map(|host| Some(&host.as_ref()?.fields));
        if before == after {
            return None;
        }
        let host = self.after.as_ref().or(self.before.as_ref())?;
        Some((host.data.clone(), host.hostname.clone(), host.id))
    }
}

fn snapshot_sum(snapshot: &Snapshot) -> Sum {
    let Snapshot {
        id,
        name,
        trigger,
        created,
        by,
        revision,
        hosts,
    } = snapshot;
    let mut encoder = CanonicalEncoder::new(b"snapshot");
    encoder
        .bytes(&id.as_u128().to_le_bytes())
        .option(name.as_ref(), |encoder, name| encoder.text(name.as_str()))
        .text(trigger.as_str())
        .number(created.as_millis())
        .text(by.role.as_str())
        .text(by.name.as_str())
        .number(revision.get())
        .number(u64::from(*hosts));
    encoder.sum()
}

/// Bytes of an old record without the host: its entry in the map.
const OLD_BYTES: usize = 64;

/// The approximate size of an old record in memory.
pub(crate) fn old_bytes(host: Option<&Host>) -> usize {
    OLD_BYTES + host.map_or(0, host_bytes)
}

fn old_sum(revision: Revision, id: HostId, host: Option<&Host>) -> Sum {
    let mut encoder = CanonicalEncoder::new(b"old host");
    encoder
        .number(revision.get())
        .id(id)
        .option(host, |encoder, host| encoder.host(host));
    encoder.sum()
}
