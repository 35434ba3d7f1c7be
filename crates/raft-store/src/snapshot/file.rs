//! A handle of a snapshot file.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fmt, io};

use bytes::Bytes;

use super::incoming::Temporary;
use crate::applied::Applied;
use crate::disk::DiskFile;

/// A snapshot file: path, length and an open handle.
///
/// The handle keeps the file readable while it is sent to a peer, also after a newer snapshot has
/// replaced it. Clones share the handle.
#[derive(Clone)]
pub struct SnapshotFile {
    path: PathBuf,
    len: u64,
    rows: u64,
    file: Arc<dyn DiskFile>,
    /// The state in a received file, which was read completely to verify it.
    loaded: Option<Arc<Applied>>,
    /// Removes a received file, unless it is installed.
    temporary: Option<Arc<Temporary>>,
}

impl SnapshotFile {
    /// A file of `len` bytes with `rows` rows.
    pub(crate) fn new(path: PathBuf, len: u64, rows: u64, file: Arc<dyn DiskFile>) -> Self {
        Self {
            path,
            len,
            rows,
            file,
            loaded: None,
            temporary: None,
        }
    }

    /// Adds the loaded state of a received file, and the guard that removes it unless it is
    /// installed.
    pub(super) fn received(
        mut self,
        loaded: Option<Arc<Applied>>,
        temporary: Arc<Temporary>,
    ) -> Self {
        self.loaded = loaded;
        self.temporary = Some(temporary);
        self
    }

    /// The same file after a rename. Drops the loaded state, which the installer has taken.
    pub(super) fn renamed(self, path: PathBuf) -> Self {
        Self {
            path,
            loaded: None,
            temporary: None,
            ..self
        }
    }

    /// The state in a received file, until it is installed.
    pub fn loaded(&self) -> Option<&Arc<Applied>> {
        self.loaded.as_ref()
    }

    pub(crate) fn disk_file(&self) -> &dyn DiskFile {
        self.file.as_ref()
    }

    /// The path.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The length in bytes.
    pub const fn len(&self) -> u64 {
        self.len
    }

    /// The number of rows.
    pub(crate) const fn rows(&self) -> u64 {
        self.rows
    }

    /// Whether the file is empty, which no valid snapshot is.
    pub const fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Reads at most `max` bytes at `offset`; none at the end. Blocks.
    pub fn read_at(&self, offset: u64, max: usize) -> io::Result<Bytes> {
        let left = usize::try_from(self.len.saturating_sub(offset)).unwrap_or(usize::MAX);
        let mut bytes = vec![0; max.min(left)];
        let read = self.file.read_at(&mut bytes, offset)?;
        if read < bytes.len() {
            let path = self.path.display();
            let text = format!(
                "{path} ends at byte {} instead of {}",
                offset + read as u64,
                self.len
            );
            return Err(io::Error::new(io::ErrorKind::UnexpectedEof, text));
        }
        Ok(bytes.into())
    }
}

impl fmt::Debug for SnapshotFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SnapshotFile")
            .field("path", &self.path)
            .field("len", &self.len)
            .finish_non_exhaustive()
    }
}
