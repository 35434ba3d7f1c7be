//! Decides when the state is written as a new generation, and not as changed rows.
//!
//! sled reuses the space of deleted rows, but returns little of it to the file system, and keeps a
//! table of all its pages in memory. After a large deletion, most of both is unused.

use hosts::Projection;

use super::{StateError, StateStore, checksums};
use crate::limits::SPARE_BYTES;

/// Compares the size of a database with that of its rows, at a small share of the cost of writes.
#[derive(Debug)]
pub(super) struct RewriteCheck {
    /// Keys written since the last comparison.
    written: usize,
}

/// Fewer changed keys are cheap to write, and leave little unused space.
const KEYS_MIN: usize = 1000;

/// Bytes that a new database of sled has for each key, in addition to twice the bytes of its rows:
/// 31 MB for 42,641 rows with 4.4 MB, 25 MB for 10,210 rows with 11 MB.
const KEY_BYTES: u64 = 512;

/// One of this many keys is in the sample. The number is a prime, so that a regular pattern of large
/// values does not distort the result.
const SAMPLED: usize = 17;

impl Default for RewriteCheck {
    /// The first write is followed by a comparison: the rows may have been deleted before the last
    /// restart, by a version that never wrote the database again.
    fn default() -> Self {
        Self {
            written: usize::MAX,
        }
    }
}

impl RewriteCheck {
    /// Whether `state` is written as a new generation, and not the `keys` that have changed since
    /// `store` was written: at least half of the rows have changed, which costs as much, or most of
    /// the files is unused.
    pub(super) fn is_due(
        &mut self,
        store: &dyn StateStore,
        state: &Projection,
        keys: usize,
    ) -> Result<bool, StateError> {
        let rows = state.rows_len();
        if keys >= KEYS_MIN.max(rows / 2) {
            self.written = 0;
            return Ok(true);
        }
        self.written = self.written.saturating_add(keys);
        if self.written < KEYS_MIN.max(rows / 8) {
            return Ok(false);
        }
        self.written = 0;
        let size = store.size()?;
        if size <= SPARE_BYTES {
            return Ok(false); // without reading the rows
        }
        Ok(size > 2 * new_size(state) + SPARE_BYTES)
    }
}

/// The approximate size of a new database with `state`, calculated from a sample of its keys: to
/// encode all values would take as long as a snapshot.
fn new_size(state: &Projection) -> u64 {
    let sample = checksums::all_keys(state).step_by(SAMPLED);
    let sizes = sample.map(|key| {
        let row = checksums::write_for(state, key);
        let value = row.value.map_or(0, |value| value.len());
        KEY_BYTES + 2 * (row.key.len() + value) as u64
    });
    SAMPLED as u64 * sizes.sum::<u64>()
}

#[cfg(test)]
mod tests;
