//! The empty file that tells the node of an unfinished migration, because only root can read the journal.
//!
//! A running command holds a lock on it, so the status reports only a migration that nobody continues.

use crate::system::remove_file;
use node_config::image::UNFINISHED_MIGRATION;
use std::fs::{File, Permissions};
use std::io;
use std::os::unix::fs::{OpenOptionsExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

pub(super) struct Marker {
    path: PathBuf,
    locked: Mutex<Option<File>>,
}

impl Marker {
    pub(super) fn beside(journal_directory: &Path) -> Self {
        Self {
            path: journal_directory.with_file_name(UNFINISHED_MIGRATION),
            locked: Mutex::default(),
        }
    }

    /// Creates and locks the file, or deletes it.
    pub(super) fn set(&self, is_unfinished: bool) -> io::Result<()> {
        let mut locked = self.locked.lock().unwrap_or_else(PoisonError::into_inner);
        if is_unfinished && locked.is_some() {
            return Ok(());
        }
        remove_file(&self.path)?;
        *locked = None;
        if is_unfinished {
            // Other users can open it only after this process has the lock.
            let file = File::options()
                .write(true)
                .create_new(true)
                .mode(0o600)
                .open(&self.path)?;
            file.lock()?;
            file.set_permissions(Permissions::from_mode(0o644))?;
            *locked = Some(file);
        }
        Ok(())
    }
}
