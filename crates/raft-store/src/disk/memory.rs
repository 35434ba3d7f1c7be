//! An in-memory disk with power cuts, write errors and damage, for tests and simulations.
//!
//! It keeps what a real disk may keep, and no more. Bytes are durable after [`DiskFile::sync`],
//! names after [`Disk::sync_dir`]. At [`MemoryDisk::crash`] everything else is lost, except for a
//! random part that had already reached the medium: a prefix of the bytes appended to a file, or
//! any of its sectors up to a length, with zeros between them; and the first name changes of a
//! directory. After a failed flush, later flushes succeed but store nothing of that file, as on
//! Linux. Directories are durable at once.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{fmt, io, thread};

use parking_lot::{Mutex, MutexGuard};

use super::{Disk, DiskFile, DiskLock};

mod file;

use file::Inode;

/// An in-memory disk; clones share it.
#[derive(Clone, Default)]
pub struct MemoryDisk {
    state: Arc<Mutex<State>>,
}

/// An operation of the disk, for [`MemoryDisk::fail`] and [`MemoryDisk::counts`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Operation {
    /// [`Disk::create`]
    Create,
    /// [`DiskFile::append`]
    Append,
    /// [`DiskFile::sync`]
    Sync,
    /// [`Disk::rename`]
    Rename,
    /// [`Disk::remove`]
    Remove,
    /// [`Disk::sync_dir`]
    SyncDir,
    /// [`DiskFile::read_at`]
    Read,
}

/// The error that an operation returns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InjectedError {
    /// `EIO`; the operation has no effect.
    Io,
    /// `ENOSPC`; the operation has no effect.
    NoSpace,
    /// `ENOSPC` after half of the bytes of an append are in the file.
    Short,
}

/// Numbers of operations since the disk was created.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Calls of each operation.
    pub calls: BTreeMap<Operation, u64>,
    /// Bytes appended successfully.
    pub bytes: u64,
}

impl Counts {
    /// The number of calls of `operation`.
    pub fn of(&self, operation: Operation) -> u64 {
        self.calls.get(&operation).copied().unwrap_or(0)
    }

    /// The number of modifying operations.
    pub fn changes(&self) -> u64 {
        self.calls.values().sum::<u64>() - self.of(Operation::Read)
    }
}

impl MemoryDisk {
    /// An empty disk.
    pub fn new() -> Self {
        Self::default()
    }

    /// An independent copy. Files open on this disk are not open on the copy, and its locks are
    /// free.
    pub fn fork(&self) -> Self {
        let mut state = self.state().clone();
        state.locked.clear();
        state.failed.clear();
        Self {
            state: Arc::new(Mutex::new(state)),
        }
    }

    /// Cuts the power during the change after the next `changes` ones: that change and all later
    /// calls fail until [`MemoryDisk::crash`].
    pub fn cut_after(&self, changes: u64) {
        let mut state = self.state();
        state.cut_at = Some(state.counts.changes() + changes);
    }

    /// Makes the `nth` call of `operation` from now fail; 0 is the next one.
    pub fn fail(&self, operation: Operation, nth: u64, error: InjectedError) {
        let mut state = self.state();
        let at = state.counts.of(operation) + nth;
        state.injected.insert((operation, at), error);
    }

    /// Makes each flush of a file take this long, from now on, also one that is running.
    pub fn slow_down(&self, flush_time: Duration) {
        self.state().flush_time = flush_time;
    }

    /// Simulates a power cut and a restart. Data that is not durable is lost; `seed` selects the
    /// part that remains. Open files are closed, locks released, injected errors removed.
    pub fn crash(&self, seed: u64) {
        let mut state = self.state();
        let State { inodes, dirs, .. } = &mut *state;
        let mut rng = SeededRng(seed);
        for dir in dirs.values_mut() {
            dir.crash(&mut rng);
        }
        let linked: BTreeSet<u64> = dirs
            .values()
            .flat_map(|dir| dir.live.values().copied())
            .collect();
        inodes.retain(|id, _| linked.contains(id));
        for inode in inodes.values_mut() {
            inode.crash(&mut rng);
        }
        drop(state);
        self.kill();
    }

    /// Simulates `kill -9`: files are closed and locks released, and no data is lost. A later crash
    /// can still lose unflushed data.
    pub fn kill(&self) {
        let mut state = self.state();
        state.epoch += 1;
        state.cut_at = None;
        state.injected.clear();
        state.locked.clear();
    }

    /// Changes the contents of a file without its writer, to simulate damage.
    pub fn edit(&self, path: &Path, edit: impl FnOnce(&mut Vec<u8>)) -> io::Result<()> {
        let mut state = self.state();
        let id = state.find(path)?;
        state.inode(id)?.edit(edit);
        Ok(())
    }

    /// The numbers of operations so far.
    pub fn counts(&self) -> Counts {
        self.state().counts.clone()
    }

    /// The number of calls of `operation` so far.
    pub fn times(&self, operation: Operation) -> u64 {
        self.state().counts.of(operation)
    }

    /// The files with a failed append or flush, under the names they had then.
    pub fn failed(&self) -> Vec<PathBuf> {
        self.state().failed.clone()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    /// Counts and runs one operation. It fails if an error is injected, and is half done if the
    /// power is cut during it.
    fn run<T>(
        &self,
        operation: Operation,
        epoch: Option<u64>,
        run: impl FnOnce(&mut State, Option<InjectedError>) -> io::Result<T>,
    ) -> io::Result<T> {
        let mut state = self.state();
        if epoch.is_some_and(|epoch| epoch != state.epoch) || state.power_is_off() {
            return Err(no_power());
        }
        let nth = state.counts.of(operation);
        *state.counts.calls.entry(operation).or_default() += 1;
        let error = state.injected.remove(&(operation, nth));
        let done = run(&mut state, error)?;
        if operation != Operation::Read && state.power_is_off() {
            return Err(no_power());
        }
        Ok(done)
    }

    /// Runs an operation that is done completely or not at all.
    fn run_whole<T>(
        &self,
        operation: Operation,
        epoch: Option<u64>,
        run: impl FnOnce(&mut State) -> io::Result<T>,
    ) -> io::Result<T> {
        self.run(operation, epoch, |state, error| match error {
            Some(error) => Err(error.into()),
            None => run(state),
        })
    }

    fn file(&self, id: u64, epoch: u64) -> Box<dyn DiskFile> {
        Box::new(MemoryFile {
            disk: self.clone(),
            id,
            epoch,
        })
    }
}

#[derive(Clone, Default)]
struct State {
    inodes: BTreeMap<u64, Inode>,
    dirs: BTreeMap<PathBuf, Directory>,
    locked: BTreeSet<PathBuf>,
    /// The highest inode number in use.
    inode: u64,
    /// The number of crashes; a file opened before a crash is closed by it.
    epoch: u64,
    cut_at: Option<u64>,
    injected: BTreeMap<(Operation, u64), InjectedError>,
    failed: Vec<PathBuf>,
    counts: Counts,
    flush_time: Duration,
}

impl State {
    fn power_is_off(&self) -> bool {
        self.cut_at.is_some_and(|at| self.counts.changes() > at)
    }

    fn dir(&mut self, dir: &Path) -> io::Result<&mut Directory> {
        self.dirs
            .get_mut(dir)
            .ok_or_else(|| io::ErrorKind::NotFound.into())
    }

    fn find(&mut self, path: &Path) -> io::Result<u64> {
        let (dir, name) = split(path)?;
        self.dir(dir)?
            .live
            .get(name)
            .copied()
            .ok_or_else(|| io::ErrorKind::NotFound.into())
    }

    /// Records a file that could not be written.
    fn fail(&mut self, id: u64) {
        let named = self.dirs.iter().find_map(|(dir, names)| {
            let (name, _) = names.live.iter().find(|(_, inode)| **inode == id)?;
            Some(dir.join(name))
        });
        self.failed.extend(named);
    }

    fn inode(&mut self, id: u64) -> io::Result<&mut Inode> {
        self.inodes
            .get_mut(&id)
            .ok_or_else(|| io::ErrorKind::NotFound.into())
    }
}

/// The names in a directory: as seen now, as on the medium, and the changes since, in order.
#[derive(Clone, Default)]
struct Directory {
    live: BTreeMap<String, u64>,
    durable: BTreeMap<String, u64>,
    pending: Vec<NameChange>,
}

#[derive(Clone)]
enum NameChange {
    Link { name: String, inode: u64 },
    Unlink { name: String },
    Rename { from: String, to: String },
}

impl Directory {
    fn change(&mut self, change: NameChange) {
        apply(&mut self.live, &change);
        self.pending.push(change);
    }

    fn sync(&mut self) {
        self.durable.clone_from(&self.live);
        self.pending.clear();
    }

    fn crash(&mut self, rng: &mut SeededRng) {
        let kept = rng.up_to(self.pending.len());
        for change in self.pending.iter().take(kept) {
            apply(&mut self.durable, change);
        }
        self.pending.clear();
        self.live.clone_from(&self.durable);
    }
}

fn apply(names: &mut BTreeMap<String, u64>, change: &NameChange) {
    match change {
        NameChange::Link { name, inode } => {
            names.insert(name.clone(), *inode);
        }
        NameChange::Unlink { name } => {
            names.remove(name);
        }
        NameChange::Rename { from, to } => {
            if let Some(inode) = names.remove(from) {
                names.insert(to.clone(), inode);
            }
        }
    }
}

impl Disk for MemoryDisk {
    fn create_dir_all(&self, dir: &Path) -> io::Result<()> {
        let mut state = self.state();
        if state.power_is_off() {
            return Err(no_power());
        }
        for dir in dir.ancestors() {
            state.dirs.entry(dir.to_path_buf()).or_default();
        }
        Ok(())
    }

    fn list(&self, dir: &Path) -> io::Result<Vec<String>> {
        let mut state = self.state();
        if state.power_is_off() {
            return Err(no_power());
        }
        Ok(state.dir(dir)?.live.keys().cloned().collect())
    }

    fn len(&self, path: &Path) -> io::Result<Option<u64>> {
        let mut state = self.state();
        if state.power_is_off() {
            return Err(no_power());
        }
        match state.find(path) {
            Ok(id) => Ok(Some(state.inode(id)?.len())),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }

    fn create(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        let (dir, name) = split(path)?;
        self.run_whole(Operation::Create, None, |state| {
            let inode = state.inode + 1;
            let dir = state.dir(dir)?;
            if dir.live.contains_key(name) {
                return Err(io::ErrorKind::AlreadyExists.into());
            }
            dir.change(NameChange::Link {
                name: name.to_owned(),
                inode,
            });
            state.inode = inode;
            state.inodes.insert(inode, Inode::default());
            Ok(self.file(inode, state.epoch))
        })
    }

    fn open(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        let mut state = self.state();
        if state.power_is_off() {
            return Err(no_power());
        }
        let id = state.find(path)?;
        Ok(self.file(id, state.epoch))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        let (dir, from) = split(from)?;
        let (to_dir, to) = split(to)?;
        if dir != to_dir {
            return Err(io::ErrorKind::CrossesDevices.into());
        }
        self.run_whole(Operation::Rename, None, |state| {
            let dir = state.dir(dir)?;
            if !dir.live.contains_key(from) {
                return Err(io::ErrorKind::NotFound.into());
            }
            dir.change(NameChange::Rename {
                from: from.to_owned(),
                to: to.to_owned(),
            });
            Ok(())
        })
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        let (dir, name) = split(path)?;
        self.run_whole(Operation::Remove, None, |state| {
            state.find(path)?;
            state.dir(dir)?.change(NameChange::Unlink {
                name: name.to_owned(),
            });
            Ok(())
        })
    }

    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        self.run(Operation::SyncDir, None, |state, error| {
            if let Some(error) = error {
                return Err(error.into());
            }
            // If the power is cut during the flush, the crash decides randomly what is stored.
            if !state.power_is_off() {
                state.dir(dir)?.sync();
            }
            Ok(())
        })
    }

    fn lock(&self, path: &Path) -> io::Result<Box<dyn DiskLock>> {
        let (dir, name) = split(path)?;
        let mut state = self.state();
        if state.power_is_off() {
            return Err(no_power());
        }
        let inode = state.inode + 1;
        let names = state.dir(dir)?;
        if !names.live.contains_key(name) {
            names.change(NameChange::Link {
                name: name.to_owned(),
                inode,
            });
            state.inode = inode;
            state.inodes.insert(inode, Inode::default());
        }
        if !state.locked.insert(path.to_path_buf()) {
            return Err(io::ErrorKind::WouldBlock.into());
        }
        Ok(Box::new(MemoryLock {
            disk: self.clone(),
            path: path.to_path_buf(),
            epoch: state.epoch,
        }))
    }
}

#[derive(Debug)]
struct MemoryFile {
    disk: MemoryDisk,
    id: u64,
    epoch: u64,
}

impl DiskFile for MemoryFile {
    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.disk
            .run(Operation::Append, Some(self.epoch), |state, error| {
                if error.is_none() {
                    state.counts.bytes += bytes.len() as u64;
                }
                let inode = state.inode(self.id)?;
                match error {
                    None => inode.append(bytes),
                    Some(error) => {
                        if error == InjectedError::Short {
                            inode.append(bytes.get(..bytes.len() / 2).unwrap_or_default());
                        }
                        state.fail(self.id);
                        return Err(error.into());
                    }
                }
                Ok(())
            })
    }

    fn sync(&mut self) -> io::Result<()> {
        let began = Instant::now();
        while began.elapsed() < self.disk.state().flush_time {
            thread::sleep(Duration::from_millis(1));
        }
        self.disk
            .run(Operation::Sync, Some(self.epoch), |state, error| {
                let cut = state.power_is_off();
                let inode = state.inode(self.id)?;
                if let Some(error) = error {
                    inode.fail_flush();
                    state.fail(self.id);
                    return Err(error.into());
                }
                if !cut {
                    inode.sync();
                }
                Ok(())
            })
    }

    fn read_at(&self, into: &mut [u8], offset: u64) -> io::Result<usize> {
        self.disk
            .run_whole(Operation::Read, Some(self.epoch), |state| {
                Ok(state.inode(self.id)?.read_at(into, offset))
            })
    }

    fn len(&self) -> io::Result<u64> {
        let mut state = self.disk.state();
        if state.epoch != self.epoch || state.power_is_off() {
            return Err(no_power());
        }
        Ok(state.inode(self.id)?.len())
    }
}

#[derive(Debug)]
struct MemoryLock {
    disk: MemoryDisk,
    path: PathBuf,
    epoch: u64,
}

impl DiskLock for MemoryLock {}

impl Drop for MemoryLock {
    fn drop(&mut self) {
        let mut state = self.disk.state();
        if state.epoch == self.epoch {
            state.locked.remove(&self.path);
        }
    }
}

/// Reproducible random numbers (SplitMix64).
struct SeededRng(u64);

impl SeededRng {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    /// A random number from 0 to `most`; both ends are more likely than the rest.
    fn up_to(&mut self, most: usize) -> usize {
        match self.next() % 4 {
            0 => 0,
            1 => most,
            _ => usize::try_from(self.next() % (most as u64 + 1)).unwrap_or(most),
        }
    }
}

impl From<InjectedError> for io::Error {
    fn from(error: InjectedError) -> Self {
        Self::from_raw_os_error(match error {
            InjectedError::Io => 5,
            InjectedError::NoSpace | InjectedError::Short => 28,
        })
    }
}

fn no_power() -> io::Error {
    io::Error::other("the power is off")
}

fn split(path: &Path) -> io::Result<(&Path, &str)> {
    let parts = path
        .parent()
        .zip(path.file_name().and_then(|name| name.to_str()));
    parts.ok_or_else(|| io::ErrorKind::InvalidInput.into())
}

impl fmt::Debug for MemoryDisk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("MemoryDisk")
    }
}

#[cfg(test)]
mod tests;
