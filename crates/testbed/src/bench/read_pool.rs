//! Host ids for readers.

use hosts::HostId;
use parking_lot::RwLock;

/// A bounded set of ids of existing hosts. An id is added after its write was acknowledged, so a linearizable read that
/// does not find the host is a consistency error.
pub(crate) struct ReadPool {
    ids: RwLock<Vec<HostId>>,
}

/// Enough to spread reads, in 64 KiB of memory.
pub(crate) const POOL_MAX: usize = 4096;

impl ReadPool {
    /// A pool with the first [`POOL_MAX`] of these ids.
    pub(crate) fn of(ids: impl IntoIterator<Item = HostId>) -> Self {
        Self {
            ids: RwLock::new(ids.into_iter().take(POOL_MAX).collect()),
        }
    }

    /// Adds an id. In a full pool it replaces another one, chosen by `turn`.
    pub(crate) fn offer(&self, id: HostId, turn: u64) {
        let mut ids = self.ids.write();
        if ids.len() < POOL_MAX {
            ids.push(id);
            return;
        }
        let place = usize::try_from(turn).unwrap_or(0) % POOL_MAX;
        if let Some(old) = ids.get_mut(place) {
            *old = id;
        }
    }

    /// Selects an id by `turn`, round-robin; `None` if the pool is empty.
    pub(crate) fn pick(&self, turn: usize) -> Option<HostId> {
        let ids = self.ids.read();
        ids.get(turn.checked_rem(ids.len())?).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_ids_replace_old_ones_in_a_full_pool() {
        let pool = ReadPool::of([]);
        assert_eq!(pool.pick(7), None);
        let ids = (0..).map(HostId::from_u128);
        for (turn, id) in (0..).zip(ids.take(POOL_MAX + 2)) {
            pool.offer(id, turn);
        }
        let newest = HostId::from_u128(POOL_MAX as u128);
        assert_eq!(pool.pick(0), Some(newest));
        assert_eq!(pool.pick(2 + POOL_MAX), Some(HostId::from_u128(2)));
    }
}
