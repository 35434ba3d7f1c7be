//! Estimates how long changes take to apply.

use crate::sort;

use crate::change::{Change, Event};
use crate::projection::Projection;
use crate::value::Revision;

/// About how many records [`Projection::apply`] writes or removes for a series of changes; its time is proportional to
/// that. A change with one event can touch many: when a snapshot is deleted, its old records are removed or move to an
/// older snapshot.
#[derive(Clone, Copy, Debug, Default)]
pub struct RecordsTouched {
    count: usize,
    /// The history up to here is counted. Concurrent changes are decided on one state, so each names the same old changes.
    forgotten: Revision,
}

impl RecordsTouched {
    /// Adds `change`. `hosts` is the state before the whole series.
    pub fn add(&mut self, hosts: &Projection, change: &Change) {
        self.count += change.events.len() + hosts.old_records_of(change);
        for event in &change.events {
            if let Event::HistoryKept { after } = event
                && *after > self.forgotten
            {
                self.count += hosts.past_records_between(self.forgotten, *after);
                self.forgotten = *after;
            }
        }
    }

    /// The records of all added changes.
    pub const fn count(&self) -> usize {
        self.count
    }
}

impl Projection {
    /// The old records in the snapshots that `change` deletes.
    fn old_records_of(&self, change: &Change) -> usize {
        let deleted = change.events.iter().filter_map(|event| match event {
            Event::SnapshotDeleted { id, .. } => Some(*id),
            _ => None,
        });
        let deleted = sort::set(deleted);
        if deleted.is_empty() {
            return 0;
        }
        let sizes = self.kept_snapshots().sizes();
        let gone = sizes.filter(|(snapshot, _)| deleted.contains(&snapshot.id));
        gone.map(|(_, records)| records).sum()
    }

    /// The differences in the history after `previous`, up to `last`.
    fn past_records_between(&self, previous: Revision, last: Revision) -> usize {
        let later = self.history().skip_while(|past| past.revision <= previous);
        let gone = later.take_while(|past| past.revision <= last);
        gone.map(|past| past.differences.as_deref().map_or(0, <[_]>::len))
            .sum()
    }
}
