//! A memory disk that runs a test's action before a selected call.

use std::path::Path;
use std::sync::{Arc, Mutex};
use std::{fmt, io};

use raft_store::disk::memory::MemoryDisk;
use raft_store::disk::{Disk, DiskFile, DiskLock};

/// The calls that an action can precede.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Call {
    /// [`Disk::create`].
    Create,
    /// [`Disk::open`].
    Open,
    /// [`Disk::remove`].
    Remove,
}

type Action = Box<dyn FnOnce() + Send>;

/// The disk; clones share it.
#[derive(Clone, Default)]
pub struct HookedDisk {
    /// The disk that gets the calls.
    pub disk: MemoryDisk,
    planned: Arc<Mutex<Option<(Call, Action)>>>,
}

impl HookedDisk {
    /// Runs `act` once, before the next call of this kind, on the calling thread.
    pub fn before(&self, call: Call, act: impl FnOnce() + Send + 'static) {
        *self.planned.lock().unwrap() = Some((call, Box::new(act)));
    }

    fn run_action(&self, call: Call) {
        let planned = self
            .planned
            .lock()
            .unwrap()
            .take_if(|(planned, _)| *planned == call);
        if let Some((_, act)) = planned {
            act();
        }
    }
}

impl Disk for HookedDisk {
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
        self.run_action(Call::Create);
        self.disk.create(path)
    }
    fn open(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        self.run_action(Call::Open);
        self.disk.open(path)
    }
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.disk.rename(from, to)
    }
    fn remove(&self, path: &Path) -> io::Result<()> {
        self.run_action(Call::Remove);
        self.disk.remove(path)
    }
    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        self.disk.sync_dir(dir)
    }
    fn lock(&self, path: &Path) -> io::Result<Box<dyn DiskLock>> {
        self.disk.lock(path)
    }
}

impl fmt::Debug for HookedDisk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("HookedDisk")
    }
}
