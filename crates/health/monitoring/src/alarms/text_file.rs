//! A small text file in the data directory, which is read and replaced as a whole.

use raft_store::Environment;
use raft_store::blocking::run_blocking;
use raft_store::disk::{Disk, Work, read_to_end, replace};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The file of the gossip, of the alarms that hooks have reported, or of the client certificates.
#[derive(Clone, Debug)]
pub struct TextFile {
    pub(super) disk: Arc<dyn Disk>,
    pub(super) directory: PathBuf,
    pub(super) name: &'static str,
    pub(super) work: Work,
}

impl TextFile {
    /// The file `name` in `directory`, on the disk of `store`.
    pub fn new(store: &Environment, directory: &Path, name: &'static str) -> Self {
        Self {
            disk: Arc::clone(&store.disk),
            directory: directory.to_owned(),
            name,
            work: store.work,
        }
    }

    pub(crate) fn path(&self) -> PathBuf {
        self.directory.join(self.name)
    }

    /// The text; empty if the file is missing. Blocks.
    pub(crate) fn read(&self, bytes_max: usize) -> io::Result<String> {
        let bytes = match self.disk.len(&self.path())? {
            Some(_) => read_to_end(&*self.disk, &self.path(), bytes_max)?,
            None => Vec::new(),
        };
        Ok(String::from_utf8_lossy(&bytes).into_owned())
    }

    /// As [`Self::read`], on a thread that may block.
    pub(super) async fn read_off_runtime(&self, bytes_max: usize) -> io::Result<String> {
        let file = self.clone();
        run_blocking(self.work, move || file.read(bytes_max)).await?
    }

    /// Replaces the file, on a thread that may block.
    pub(crate) async fn write(&self, text: String) -> io::Result<()> {
        let (disk, path) = (Arc::clone(&self.disk), self.path());
        let write = move || replace(&*disk, &path, text.as_bytes()).map(drop);
        run_blocking(self.work, write).await?
    }
}
