//! Index of the log entries: their places on disk, and a cache of the newest payloads.
//!
//! The cached payloads are always at the end of the log: all unflushed entries, and as many before
//! them as the cache may hold.

use std::collections::VecDeque;
use std::ops::Range;

use bytes::Bytes;

use super::Entry;
use crate::log_id::LogId;

/// Approximate memory of a cached entry besides its payload, in bytes.
const SLOT_BYTES: usize = 64;

/// Number of slots by which the index grows at least.
const SLOTS_SPARE: usize = 1024;

#[derive(Debug)]
pub(super) struct Index {
    /// The log index of the first slot, or of the next entry if there is no slot.
    first: u64,
    slots: VecDeque<Slot>,
    /// The payloads of the last slots, in order.
    cached: VecDeque<Bytes>,
    cached_bytes: usize,
    cached_bytes_max: usize,
}

#[derive(Clone, Copy, Debug)]
struct Slot {
    term: u64,
    place: Place,
}

/// Where an entry is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Place {
    /// In the write queue, in the append with this ticket.
    Queued(u64),
    /// In a segment file.
    Stored(Stored),
}

/// The position of an entry's record in the segment files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Stored {
    pub(super) segment: u64,
    pub(super) offset: u32,
    pub(super) len: u32,
}

impl Index {
    pub(super) fn new(cached_bytes_max: usize) -> Self {
        Self {
            first: 0,
            slots: VecDeque::new(),
            cached: VecDeque::new(),
            cached_bytes: 0,
            cached_bytes_max,
        }
    }

    /// The log indexes of the existing entries.
    pub(super) fn range(&self) -> Range<u64> {
        self.first..self.next()
    }

    /// The index of the first entry whose payload is in memory.
    pub(super) fn first_cached(&self) -> u64 {
        self.next() - self.cached.len() as u64
    }

    /// The id of the entry at `index`.
    pub(super) fn id(&self, index: u64) -> Option<LogId> {
        self.slot(index).map(|slot| LogId {
            term: slot.term,
            index,
        })
    }

    pub(super) fn place(&self, index: u64) -> Option<Place> {
        self.slot(index).map(|slot| slot.place)
    }

    /// The payload of the entry at `index`, if it is in memory.
    pub(super) fn payload(&self, index: u64) -> Option<&Bytes> {
        let at = index.checked_sub(self.first_cached())?;
        self.cached.get(usize::try_from(at).ok()?)
    }

    /// Appends an entry. An empty log accepts any index.
    pub(super) fn push(&mut self, Entry { id, payload }: Entry, place: Place) {
        if self.slots.is_empty() {
            self.first = id.index;
        }
        debug_assert_eq!(id.index, self.next(), "the caller has checked for gaps");
        if self.slots.len() == self.slots.capacity() {
            // A ring uses all of its capacity in turn, so doubling it would double its memory.
            self.slots.reserve_exact(self.slots.len() / 8 + SLOTS_SPARE);
        }
        self.slots.push_back(Slot {
            term: id.term,
            place,
        });
        self.cached_bytes += payload.len() + SLOT_BYTES;
        self.cached.push_back(payload);
    }

    /// Removes the entries from `index` on; the next entry gets `index`.
    pub(super) fn truncate(&mut self, index: u64) {
        while self.next() > index && self.slots.pop_back().is_some() {
            if let Some(payload) = self.cached.pop_back() {
                self.cached_bytes -= payload.len() + SLOT_BYTES;
            }
        }
        self.first = self.first.min(index);
    }

    /// Removes the entries up to `index`; the next entry comes after `index`.
    pub(super) fn purge(&mut self, index: u64) {
        while self.first <= index && !self.slots.is_empty() {
            if self.cached.len() == self.slots.len() {
                self.uncache();
            }
            self.slots.pop_front();
            self.first += 1;
        }
        self.first = self.first.max(index.saturating_add(1));
        self.slots.shrink_to(2 * self.slots.len() + SLOTS_SPARE);
    }

    /// Sets the place of the entry at `index` after the append `ticket` was written. Has no effect
    /// if another entry has replaced it since.
    pub(super) fn stored(&mut self, index: u64, ticket: u64, stored: Stored) {
        let at = index
            .checked_sub(self.first)
            .and_then(|at| usize::try_from(at).ok());
        if let Some(slot) = at.and_then(|at| self.slots.get_mut(at))
            && slot.place == Place::Queued(ticket)
        {
            slot.place = Place::Stored(stored);
        }
    }

    /// Evicts the oldest payloads until the cache is within its limit. Payloads that are not on
    /// disk yet stay.
    pub(super) fn evict(&mut self) {
        while self.cached_bytes > self.cached_bytes_max
            && let Some(Place::Stored(_)) = self.place(self.first_cached())
        {
            self.uncache();
        }
    }

    fn uncache(&mut self) {
        if let Some(payload) = self.cached.pop_front() {
            self.cached_bytes -= payload.len() + SLOT_BYTES;
        }
    }

    fn next(&self) -> u64 {
        self.first + self.slots.len() as u64
    }

    fn slot(&self, index: u64) -> Option<&Slot> {
        let at = index.checked_sub(self.first)?;
        self.slots.get(usize::try_from(at).ok()?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(term: u64, index: u64) -> Entry {
        let payload = Bytes::from_static(&[0; 100]);
        Entry {
            id: LogId { term, index },
            payload,
        }
    }

    #[test]
    fn an_entry_is_not_read_from_the_place_of_the_one_it_replaced() {
        let stored = |offset| Stored {
            segment: 1,
            offset,
            len: 125,
        };
        let mut index = Index::new(0);
        index.push(entry(1, 0), Place::Queued(1));
        index.truncate(0);
        index.push(entry(2, 0), Place::Queued(2));
        index.stored(0, 1, stored(128));
        index.evict();
        assert_eq!(index.place(0), Some(Place::Queued(2)));
        assert!(index.payload(0).is_some(), "it is not on disk yet");
        index.stored(0, 2, stored(253));
        index.evict();
        assert_eq!(index.place(0), Some(Place::Stored(stored(253))));
        assert_eq!((index.payload(0), index.cached_bytes), (None, 0));
    }

    #[test]
    fn the_cache_holds_the_end_of_the_log_within_its_limit() {
        let mut index = Index::new(5 * 164);
        for at in 0..20 {
            let stored = Stored {
                segment: 1,
                offset: 0,
                len: 125,
            };
            index.push(entry(1, at), Place::Stored(stored));
            index.evict();
        }
        assert_eq!((index.range(), index.first_cached()), (0..20, 15));
        index.truncate(18);
        assert_eq!((index.range(), index.first_cached()), (0..18, 15));
        index.purge(15);
        assert_eq!((index.range(), index.first_cached()), (16..18, 16));
        assert_eq!(index.cached_bytes, 2 * 164);
        index.purge(40);
        assert_eq!((index.range(), index.cached_bytes), (41..41, 0));
    }
}
