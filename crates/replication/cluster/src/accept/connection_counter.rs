//! Counts open connections by their origin, so that one origin cannot lock out others.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

/// The number of open connections of each origin; those without any are absent. Clones share it.
#[derive(Clone, Debug)]
pub(super) struct ConnectionCounter<K>(Arc<Mutex<BTreeMap<K, usize>>>);

/// Counts one connection until it is dropped.
pub(super) struct CounterPermit<K: Ord + Clone> {
    origin: K,
    counter: ConnectionCounter<K>,
}

impl<K> Default for ConnectionCounter<K> {
    fn default() -> Self {
        Self(Arc::default())
    }
}

impl<K: Ord + Clone> ConnectionCounter<K> {
    /// Counts a further connection of `origin`; `None` if it already has `max`.
    pub(super) fn admit(&self, origin: &K, max: usize) -> Option<CounterPermit<K>> {
        let mut open = self.0.lock();
        let count = open.get(origin).copied().unwrap_or(0);
        if count >= max {
            return None;
        }
        open.insert(origin.clone(), count + 1);
        Some(CounterPermit {
            origin: origin.clone(),
            counter: self.clone(),
        })
    }
}

impl<K: Ord + Clone> Drop for CounterPermit<K> {
    fn drop(&mut self) {
        let mut open = self.counter.0.lock();
        if let Entry::Occupied(mut count) = open.entry(self.origin.clone()) {
            *count.get_mut() -= 1;
            if *count.get() == 0 {
                count.remove();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dropped_connection_makes_place_for_another_one() {
        let counter = ConnectionCounter::default();
        let first = counter.admit(&"a", 1).unwrap();
        assert!(counter.admit(&"a", 1).is_none());
        assert!(counter.admit(&"b", 1).is_some());
        drop(first);
        assert!(counter.admit(&"a", 1).is_some());
        assert!(counter.0.lock().is_empty());
    }
}
