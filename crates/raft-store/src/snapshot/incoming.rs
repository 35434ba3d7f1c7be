//! Receives a snapshot from a peer.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use super::reader::{last_entry, verify};
use super::{SnapshotError, SnapshotFile, load};
use crate::disk::{Disk, DiskFile};
use crate::failpoint;
use crate::memory_limit::MemoryLimit;
use crate::raft::RaftLogId;

/// A partially received snapshot in a temporary file.
///
/// It accepts at most the announced length. Unless it is installed, the file is removed when its
/// last handle is dropped. All calls block.
#[derive(Debug)]
pub struct IncomingSnapshot {
    cluster: u128,
    memory: MemoryLimit,
    /// The last entry of the snapshot that this node has.
    covered: Option<RaftLogId>,
    path: PathBuf,
    file: Box<dyn DiskFile>,
    temporary: Temporary,
    announced: u64,
    len: u64,
}

impl IncomingSnapshot {
    pub(super) fn new(
        disk: Arc<dyn Disk>,
        cluster: u128,
        memory: MemoryLimit,
        covered: Option<RaftLogId>,
        path: PathBuf,
        announced: u64,
    ) -> Result<Self, SnapshotError> {
        let file = disk.create(&path).map_err(|cause| SnapshotError::Io {
            action: "create",
            path: path.clone(),
            cause,
        })?;
        Ok(Self {
            cluster,
            memory,
            covered,
            path: path.clone(),
            file,
            temporary: Temporary { disk, path },
            announced,
            len: 0,
        })
    }

    /// The number of bytes received.
    pub const fn len(&self) -> u64 {
        self.len
    }

    /// Whether no byte was received yet.
    pub const fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Appends received bytes.
    pub fn write(&mut self, bytes: &[u8]) -> Result<(), SnapshotError> {
        let len = self.len + bytes.len() as u64;
        if len > self.announced {
            return Err(SnapshotError::NotAsAnnounced {
                path: self.path.clone(),
                why: format!("{len} bytes arrived, but {} were announced", self.announced),
            });
        }
        let passed = failpoint::SNAPSHOT_RECEIVE.pass();
        let written = passed.and_then(|()| self.file.append(bytes));
        written.map_err(|cause| SnapshotError::Io {
            action: "write",
            path: self.path.clone(),
            cause,
        })?;
        self.len = len;
        Ok(())
    }

    /// Flushes the file and verifies it completely: length, frames, rows, counts and digest. The
    /// result can be installed.
    ///
    /// A snapshot that is not newer than the current one is not loaded, because Raft discards it. A
    /// leader repeats its transfer until that succeeds, also to a node that had no memory for it
    /// and has got one from another source since.
    pub fn finish(mut self) -> Result<SnapshotFile, SnapshotError> {
        if self.len != self.announced {
            return Err(SnapshotError::NotAsAnnounced {
                path: self.path.clone(),
                why: format!(
                    "{} bytes arrived, but {} were announced",
                    self.len, self.announced
                ),
            });
        }
        self.file.sync().map_err(|cause| SnapshotError::Io {
            action: "flush",
            path: self.path.clone(),
            cause,
        })?;
        let (path, file) = (&self.path, self.file.as_ref());
        let is_known =
            self.covered.is_some() && last_entry(path, file, self.cluster)? <= self.covered;
        let (state, rows) = if is_known {
            (None, verify(path, file, self.cluster)?.1)
        } else {
            let state = load(path, file, self.cluster, &self.memory)?;
            let rows = state.projection.rows_len() as u64;
            (Some(Arc::new(state)), rows)
        };
        let file = SnapshotFile::new(self.path, self.len, rows, self.file.into());
        Ok(file.received(state, Arc::new(self.temporary)))
    }
}

/// Removes a file when dropped, if it still has its temporary name.
#[derive(Debug)]
pub(super) struct Temporary {
    disk: Arc<dyn Disk>,
    path: PathBuf,
}

impl Drop for Temporary {
    fn drop(&mut self) {
        match self.disk.remove(&self.path) {
            Ok(()) => {}
            // It was installed and renamed.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            // The next start removes it.
            Err(error) => {
                let path = self.path.display();
                tracing::warn!(%path, %error, "cannot remove an unfinished snapshot");
            }
        }
    }
}
