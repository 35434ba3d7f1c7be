//! Pauses the follower while a command has the names of the cluster in the resolver's files.
//!
//! The follower would take those names for the user's entries, and their removal for a deletion. The pause is a lock on
//! the data directory, so it ends with the process of the command.

use std::fs::{File, TryLockError};
use std::io;
use std::path::Path;

/// While this value exists, the node reads no entries of the resolver on its machine.
#[derive(Debug)]
pub struct Pause {
    _lock: File,
}

impl Pause {
    /// Waits for the end of a reading that has begun.
    ///
    /// # Errors
    /// The directory cannot be opened or locked.
    pub fn begin(data_dir: &Path) -> io::Result<Self> {
        let lock = File::open(data_dir)?;
        lock.lock()?;
        Ok(Self { _lock: lock })
    }
}

/// The result of `read`, during which no pause begins; `None` during a pause. Blocks.
pub(super) fn unless_paused<T>(data_dir: &Path, read: impl FnOnce() -> T) -> Option<T> {
    // A directory that cannot be opened or locked allows no pause either.
    let lock = File::open(data_dir);
    if let Ok(lock) = &lock
        && matches!(lock.try_lock_shared(), Err(TryLockError::WouldBlock))
    {
        return None;
    }
    Some(read())
}
