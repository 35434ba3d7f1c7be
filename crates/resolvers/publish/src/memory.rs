//! An in-memory file system with injected failures, for tests and simulations.

use std::collections::BTreeMap;
use std::io::{self, Cursor, ErrorKind};
use std::path::{Path, PathBuf};

use parking_lot::Mutex;

use super::{FileMark, Files, Overwrite, ReadSeek, ReplaceError, Replaced};

/// A file system in memory.
#[derive(Debug, Default)]
pub struct MemoryFiles {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    files: BTreeMap<PathBuf, File>,
    fault: Option<Fault>,
    attempts: u64,
    reads: u64,
    written: Vec<Vec<u8>>,
    /// Counts changes, so that each version of a file has its own metadata.
    ticks: u64,
}

#[derive(Clone, Debug)]
struct File {
    bytes: Vec<u8>,
    mark: FileMark,
}

#[derive(Clone, Copy, Debug)]
struct Fault {
    kind: ErrorKind,
    /// How many more calls fail.
    times: u64,
    at: Stage,
}

/// The step in which a replacement fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Write,
    Rename,
    /// After the rename: readers have the new file.
    SyncDirectory,
}

impl MemoryFiles {
    /// Creates an empty file system.
    pub fn new() -> Self {
        Self::default()
    }

    /// Makes the next `times` calls of [`Files::replace`] fail with an error of this kind, leaving the old file
    /// unchanged.
    pub fn fail(&self, kind: ErrorKind, times: u64) {
        self.state.lock().fault = Some(Fault {
            kind,
            times,
            at: Stage::Write,
        });
    }

    /// Makes every call from now on fail when it renames the complete new file over the old one.
    pub fn fail_renames(&self, kind: ErrorKind) {
        self.state.lock().fault = Some(Fault {
            kind,
            times: u64::MAX,
            at: Stage::Rename,
        });
    }

    /// Makes every flush of a directory fail, after the new file is in it.
    pub fn fail_directory_flushes(&self, kind: ErrorKind) {
        self.state.lock().fault = Some(Fault {
            kind,
            times: u64::MAX,
            at: Stage::SyncDirectory,
        });
    }

    /// Stops all injected failures.
    pub fn heal(&self) {
        self.state.lock().fault = None;
    }

    /// Writes a file, as another process would.
    pub fn put(&self, path: &Path, bytes: &[u8]) {
        self.state.lock().put(path, bytes);
    }

    /// Removes a file, as another process would.
    pub fn remove(&self, path: &Path) {
        self.state.lock().files.remove(path);
    }

    /// Returns the content of the file; `None` if there is none.
    pub fn bytes(&self, path: &Path) -> Option<Vec<u8>> {
        self.state
            .lock()
            .files
            .get(path)
            .map(|file| file.bytes.clone())
    }

    /// The number of calls of [`Files::replace`], failed ones included.
    pub fn attempts(&self) -> u64 {
        self.state.lock().attempts
    }

    /// The number of calls of [`Files::open`].
    pub fn reads(&self) -> u64 {
        self.state.lock().reads
    }

    /// Everything [`Files::replace`] has written, in order.
    pub fn written(&self) -> Vec<Vec<u8>> {
        self.state.lock().written.clone()
    }
}

impl State {
    fn put(&mut self, path: &Path, bytes: &[u8]) -> FileMark {
        self.ticks += 1;
        let mark = FileMark {
            device: 1,
            inode: self.ticks,
            size: bytes.len() as u64,
            modified: i128::from(self.ticks),
            changed: i128::from(self.ticks),
        };
        self.files.insert(
            path.to_owned(),
            File {
                bytes: bytes.to_vec(),
                mark,
            },
        );
        mark
    }

    fn failure(&mut self, at: Stage) -> Option<ErrorKind> {
        let fault = self.fault.as_mut().filter(|fault| fault.at == at)?;
        fault.times = fault.times.checked_sub(1)?;
        Some(fault.kind)
    }
}

impl Files for MemoryFiles {
    fn clean(&self, _path: &Path) -> io::Result<usize> {
        Ok(0)
    }

    fn mark(&self, path: &Path) -> io::Result<Option<FileMark>> {
        Ok(self.state.lock().files.get(path).map(|file| file.mark))
    }

    fn open(&self, path: &Path) -> io::Result<Option<Box<dyn ReadSeek>>> {
        self.state.lock().reads += 1;
        Ok(self
            .bytes(path)
            .map(|bytes| Box::new(Cursor::new(bytes)) as Box<dyn ReadSeek>))
    }

    fn replace(
        &self,
        path: &Path,
        parts: &[&[u8]],
        overwrite: Overwrite,
    ) -> Result<Replaced, ReplaceError> {
        let mut state = self.state.lock();
        state.attempts += 1;
        if let Some(kind) = state.failure(Stage::Write) {
            return Err(ReplaceError::Write {
                path: path.to_owned(),
                cause: kind.into(),
            });
        }
        if let Some(kind) = state.failure(Stage::Rename) {
            return Err(ReplaceError::Rename {
                path: path.to_owned(),
                cause: kind.into(),
            });
        }
        let present = state.files.get(path).map(|file| file.mark);
        if !matches!(overwrite, Overwrite::Anything) && overwrite != Overwrite::Only(present) {
            let path = path.to_owned();
            return Err(ReplaceError::Changed { path });
        }
        let bytes = parts.concat();
        let mark = state.put(path, &bytes);
        state.written.push(bytes);
        Ok(Replaced {
            mark,
            in_place: None,
            not_flushed: state.failure(Stage::SyncDirectory).map(io::Error::from),
        })
    }

    fn copy_of(&self, path: &Path) -> io::Result<Option<PathBuf>> {
        let copy = copy_at(path);
        Ok(self.state.lock().files.contains_key(&copy).then_some(copy))
    }

    fn keep_copy(&self, path: &Path, bytes: &[u8]) -> Result<PathBuf, ReplaceError> {
        let (copy, mut state) = (copy_at(path), self.state.lock());
        state.put(&copy, bytes);
        match state.failure(Stage::SyncDirectory) {
            None => Ok(copy),
            Some(kind) => Err(ReplaceError::SyncDirectory {
                directory: path.parent().unwrap_or(path).to_owned(),
                cause: kind.into(),
            }),
        }
    }

    fn remove_copy(&self, path: &Path) -> io::Result<()> {
        self.state.lock().files.remove(&copy_at(path));
        Ok(())
    }
}

fn copy_at(path: &Path) -> PathBuf {
    path.with_added_extension("copy")
}
