//! Estimates how long a change takes to apply.

use crate::sort;

use crate::change::{Change, Event};
use crate::projection::Projection;

impl Projection {
    /// About how many records [`Projection::apply`] writes or removes for `change`; its time is proportional to that. A
    /// change with one event can touch many: when a snapshot is deleted, its old records are removed or move to an older
    /// snapshot.
    pub fn records_touched(&self, change: &Change) -> usize {
        change.events.len() + self.old_records_of(change) + self.past_records_of(change)
    }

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

    /// The differences in the history that `change` removes.
    fn past_records_of(&self, change: &Change) -> usize {
        let forgotten = change.events.iter().filter_map(|event| match event {
            Event::HistoryKept { after } => Some(*after),
            _ => None,
        });
        let Some(last) = forgotten.max() else {
            return 0;
        };
        let gone = self.history().take_while(|past| past.revision <= last);
        gone.map(|past| past.differences.as_deref().map_or(0, <[_]>::len))
            .sum()
    }
}
