//! Persists the file hash that hooks last saw.
//!
//! A node may end between a write and its hooks. At its next start the file has the same bytes, and no hook would run
//! for them. So the hash of the file that hooks have succeeded for is stored when the node stops, with a hash of the
//! hooks: new or changed hooks have not seen the file. It is removed after the first change, so a node that is killed
//! has none, which costs one reload.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raft_store::disk::{Disk, UNFINISHED, Work, read_to_end};
use raft_store::failpoint;
use tracing::warn;

use super::FileHash;
use raft_store::blocking::run_blocking;

/// Stores the hashes in the data directory.
#[derive(Clone, Debug)]
pub struct LastNotified {
    /// The disk of the data directory.
    pub disk: Arc<dyn Disk>,
    /// The data directory, which exists.
    pub directory: PathBuf,
    /// Where reading and writing run.
    pub work: Work,
}

/// A SHA-256 hash.
pub(super) type Sha256 = [u8; 32];

const NAME: &str = "TOLD";

impl LastNotified {
    /// Returns the hash of the file that the hooks with hash `hooks` last saw; `None` if unknown. An entry of other
    /// hooks is removed.
    pub(super) async fn read(&self, hooks: Sha256) -> Option<Sha256> {
        let (disk, directory) = (self.disk.clone(), self.directory.clone());
        let read = run_blocking(self.work, move || read(&*disk, &directory, hooks)).await;
        match read.map_err(io::Error::from).flatten() {
            Ok(file) => file,
            Err(cause) => {
                let directory = self.directory.display();
                warn!(%directory, %cause, "cannot read the hook state: hooks run again");
                None
            }
        }
    }

    /// Stores the hash of the file that the hooks with hash `hooks` have seen. An error is logged.
    pub(super) async fn write(&self, file: FileHash, hooks: Sha256) {
        let (disk, directory) = (self.disk.clone(), self.directory.clone());
        let job = move || write(&*disk, &directory, [file.get(), hooks]);
        let written = run_blocking(self.work, job).await;
        if let Err(cause) = written.map_err(io::Error::from).flatten() {
            let directory = self.directory.display();
            warn!(%directory, %cause, "cannot save the hook state: hooks run again after a restart");
        }
    }

    /// Removes the stored hashes. Returns whether that succeeded.
    pub(super) async fn remove(&self) -> bool {
        let (disk, path) = (self.disk.clone(), self.directory.join(NAME));
        let removed = run_blocking(self.work, move || disk.remove(&path)).await;
        let removed = removed.map_err(io::Error::from).flatten();
        if let Err(cause) = &removed {
            let directory = self.directory.display();
            warn!(
                %directory, %cause,
                "cannot remove the old hook state: if hooks fail now, they do not run again after a restart"
            );
        }
        removed.is_ok()
    }
}

fn read(disk: &dyn Disk, directory: &Path, hooks: Sha256) -> io::Result<Option<Sha256>> {
    let path = directory.join(NAME);
    if disk.len(&path)?.is_none() {
        return Ok(None);
    }
    let bytes = read_to_end(disk, &path, BYTES_MAX)?;
    // The file may be empty after a power cut.
    let file = bytes.strip_suffix(&hooks);
    let file = file.and_then(|file| Sha256::try_from(file).ok());
    if file.is_none() {
        disk.remove(&path)?;
    }
    Ok(file)
}

fn write(disk: &dyn Disk, directory: &Path, hashes: [Sha256; 2]) -> io::Result<()> {
    let path = directory.join(NAME);
    let new = path.with_added_extension(UNFINISHED);
    if disk.len(&new)?.is_some() {
        disk.remove(&new)?;
    }
    failpoint::HOOKS_NOTE.pass()?;
    disk.create(&new)?.append(hashes.as_flattened())?;
    disk.rename(&new, &path)
}

/// A longer file is invalid.
const BYTES_MAX: usize = 1024;
