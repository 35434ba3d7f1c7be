//! A memory disk whose files a test wraps in its own, to observe the calls.

use std::path::Path;
use std::{fmt, io};

use raft_store::disk::memory::MemoryDisk;
use raft_store::disk::{Disk, DiskFile, DiskLock};

type Wrap = dyn Fn(&Path, Box<dyn DiskFile>) -> Box<dyn DiskFile> + Send + Sync;

/// The disk.
pub struct WrappedFiles {
    disk: MemoryDisk,
    wrap: Box<Wrap>,
}

impl WrappedFiles {
    /// An empty disk, which passes each file that it creates or opens to `wrap`.
    pub fn new(
        wrap: impl Fn(&Path, Box<dyn DiskFile>) -> Box<dyn DiskFile> + Send + Sync + 'static,
    ) -> Self {
        Self {
            disk: MemoryDisk::new(),
            wrap: Box::new(wrap),
        }
    }
}

impl Disk for WrappedFiles {
    fn create_dir_all(&self, dir: &Path) -> io::Result<()> {
        self.disk.create_dir_all(dir)
    }
    fn list(&self, dir: &Path) -> io::Result<Vec<String>> {
        self.disk.list(dir)
    }
    fn len(&self, path: &Path) -> io::Result<Option<u64>> {
        self.disk.len(path)
    }
    fn create(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        Ok((self.wrap)(path, self.disk.create(path)?))
    }
    fn open(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        Ok((self.wrap)(path, self.disk.open(path)?))
    }
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.disk.rename(from, to)
    }
    fn remove(&self, path: &Path) -> io::Result<()> {
        self.disk.remove(path)
    }
    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        self.disk.sync_dir(dir)
    }
    fn lock(&self, path: &Path) -> io::Result<Box<dyn DiskLock>> {
        self.disk.lock(path)
    }
}

impl fmt::Debug for WrappedFiles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("WrappedFiles")
    }
}
