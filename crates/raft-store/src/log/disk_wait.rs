//! How long the disk has not answered the log's writer.
//!
//! A flash card can stop answering for seconds, or for ever, without an error. No flush ends then,
//! so their durations do not show it.

use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

/// The current wait of the writer for the disk; clones share it.
#[derive(Clone, Debug, Default)]
pub(super) struct DiskWait(Arc<Mutex<Option<Instant>>>);

impl DiskWait {
    /// Runs `work`, which uses the disk.
    pub(super) fn during<T>(&self, work: impl FnOnce() -> T) -> T {
        self.restart();
        let result = work();
        *self.0.lock() = None;
        result
    }

    /// Records that the disk has completed a part of the work: a large group fills several segments.
    pub(super) fn restart(&self) {
        *self.0.lock() = Some(Instant::now());
    }

    /// The duration of the wait so far; zero if the writer does not use the disk.
    pub(super) fn elapsed(&self) -> Duration {
        let since = *self.0.lock();
        since.map_or(Duration::ZERO, |since| since.elapsed())
    }
}
