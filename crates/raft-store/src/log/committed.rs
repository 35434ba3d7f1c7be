//! Compares the log of a leader with the committed entries of this one.
//!
//! Raft assumes that they are equal, and openraft does not check it. They differ after two nodes have continued alone.

use super::Log;
use crate::log_id::LogId;

impl Log {
    /// The first of `ids`, entries in the log of the leader of `term`, that shows that this log has committed other entries.
    /// `applied` is the last applied entry, read before this call. A deposed leader contradicts nothing: it may lack
    /// committed entries.
    pub fn first_contradiction(
        &self,
        term: u64,
        applied: Option<LogId>,
        ids: impl IntoIterator<Item = LogId>,
    ) -> Option<LogId> {
        let state = self.inner.shared.state();
        let committed = [state.meta.committed, applied].into_iter().flatten();
        let committed = committed.max_by_key(|id| id.index)?;
        if term < committed.term || state.meta.vote.is_some_and(|vote| term < vote.term) {
            return None;
        }
        let own = |index| {
            let purged = state.meta.purged.filter(|purged| purged.index == index);
            state.index.id(index).or(purged)
        };
        // While a snapshot is installed, the log still has entries that were never committed.
        let is_prefix = own(committed.index) == Some(committed);
        ids.into_iter().find(|id| {
            let is_before = id.index <= committed.index;
            (is_before && id.term > committed.term)
                || (id.index >= committed.index && id.term < committed.term)
                || (is_before && is_prefix && own(id.index).is_some_and(|own| own != *id))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Entry, LogOptions};
    use super::*;
    use crate::disk::Work;
    use crate::disk::memory::MemoryDisk;
    use std::path::Path;
    use std::sync::Arc;

    const fn id(term: u64, index: u64) -> LogId {
        LogId { term, index }
    }

    #[test]
    fn only_committed_entries_and_only_a_present_leader_contradict() {
        let (disk, options) = (Arc::new(MemoryDisk::new()), LogOptions::default());
        let log = Log::open(disk, Path::new("/wal"), (1, 1), options, Work::Inline).unwrap();
        let entries = [id(1, 0), id(1, 1), id(3, 2), id(3, 3), id(3, 4)].map(|id| Entry {
            id,
            payload: "x".into(),
        });
        log.append(entries.into(), Box::new(Result::unwrap))
            .unwrap();
        log.save_committed(Some(id(3, 3))).unwrap();
        let contradicts =
            |term, applied, id| log.first_contradiction(term, applied, [id]).is_some();
        for equal_or_later in [id(1, 1), id(3, 3), id(4, 4), id(3, 9)] {
            assert!(!contradicts(4, None, equal_or_later), "{equal_or_later}");
        }
        for other in [id(4, 3), id(4, 2), id(1, 2), id(2, 1), id(1, 9)] {
            assert!(contradicts(4, None, other), "{other}");
            assert!(!contradicts(2, None, other), "{other} of a deposed leader");
        }
        // A snapshot has replaced the entry at index 4, and the log is not purged yet.
        assert!(!contradicts(4, Some(id(4, 8)), id(4, 4)));
        assert!(contradicts(5, Some(id(4, 8)), id(5, 8)));
    }
}
