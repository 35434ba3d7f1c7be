//! The hosts file of one node, on a simulated file system with faults and power cuts.
//!
//! A successful replacement is durable. If the directory could not be flushed, a power cut may restore the old file.
//! [`SimFiles::contents_since_last_check`] returns every state that a reader may have seen.
//!
//! The files below `/leases` are apart from that: they have no faults, and a power cut deletes them.

use publish::memory::MemoryFiles;
use publish::{FileMark, Files, Overwrite, ReadSeek, ReplaceError, Replaced};
use std::io::{self, Cursor, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use test_support::SeededRng;

/// The file system. Clones share their state.
#[derive(Clone, Debug, Default)]
pub(crate) struct SimFiles {
    state: Arc<Mutex<State>>,
    in_memory: Arc<MemoryFiles>,
}

#[derive(Clone, Debug, Default)]
struct State {
    live: Option<Contents>,
    durable: Option<Contents>,
    copy: Option<Vec<u8>>,
    faults: Vec<FileFault>,
    /// Every replacement fails.
    is_full: bool,
    /// Number of changes; gives every file a unique mark.
    changes: u64,
    /// Contents that readers could see since the last check.
    shown: Vec<Contents>,
    /// The file has not changed since the last check.
    unchanged: bool,
    /// The last power cut restored the old file, because the new one was not flushed.
    rolled_back: bool,
}

#[derive(Clone, Debug)]
struct Contents {
    bytes: Arc<[u8]>,
    mark: FileMark,
}

/// A fault of the next replacement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FileFault {
    /// The new file cannot be written.
    Write,
    /// The new file cannot be renamed over the old one.
    Rename,
    /// The directory cannot be flushed: readers see the new file, but a power cut may restore the old one.
    NotFlushed,
}

/// Whether the file is one of [`SimFiles::in_memory`].
fn is_in_memory(path: &Path) -> bool {
    path.starts_with("/leases")
}

impl SimFiles {
    /// The files below `/leases`.
    pub(crate) fn in_memory(&self) -> &MemoryFiles {
        &self.in_memory
    }

    /// Returns every content that a reader may have seen since the last call, in order; the last one is the present
    /// content. Each has a unique number. The list is empty if there is no file; `None` means no change.
    pub(crate) fn contents_since_last_check(&self) -> Option<Vec<(u64, Arc<[u8]>)>> {
        let mut state = self.state();
        if std::mem::replace(&mut state.unchanged, true) {
            return None;
        }
        let shown = std::mem::take(&mut state.shown);
        let Some(live) = &state.live else {
            return Some(Vec::new());
        };
        let before = shown
            .into_iter()
            .filter(|contents| contents.mark != live.mark);
        let all = before.chain([live.clone()]);
        Some(
            all.map(|Contents { bytes, mark }| (mark.inode, bytes))
                .collect(),
        )
    }

    /// The present content.
    pub(crate) fn live(&self) -> Option<Arc<[u8]>> {
        let state = self.state();
        state.live.as_ref().map(|live| Arc::clone(&live.bytes))
    }

    /// Whether the last power cut restored the old file.
    pub(crate) fn was_rolled_back(&self) -> bool {
        self.state().rolled_back
    }

    /// Injects a fault into the next replacement.
    pub(crate) fn fail(&self, fault: FileFault) {
        self.state().faults.push(fault);
    }

    /// Lets every replacement fail, or ends that.
    pub(crate) fn set_full(&self, is_full: bool) {
        self.state().is_full = is_full;
    }

    /// Removes all pending faults.
    pub(crate) fn heal(&self) {
        self.state().faults.clear();
    }

    /// Returns the file system after a power cut, or after the process was killed (`None`). Later writes of the old
    /// node do not affect it.
    pub(crate) fn after_crash(&self, power_cut: Option<&mut SeededRng>) -> Self {
        let mut state = State::clone(&self.state());
        (state.rolled_back, state.unchanged) = (false, false);
        let mut in_memory = Arc::clone(&self.in_memory);
        if let Some(rng) = power_cut {
            in_memory = Arc::default();
            let flushed = state.live.as_ref().map(|live| live.mark)
                == state.durable.as_ref().map(|durable| durable.mark);
            if !flushed && rng.percent(50) {
                state.live.clone_from(&state.durable);
                state.rolled_back = true;
            }
            state.durable.clone_from(&state.live);
        }
        Self {
            state: Arc::new(Mutex::new(state)),
            in_memory,
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Files for SimFiles {
    fn clean(&self, _path: &Path) -> io::Result<usize> {
        Ok(0)
    }

    fn mark(&self, path: &Path) -> io::Result<Option<FileMark>> {
        if is_in_memory(path) {
            return self.in_memory.mark(path);
        }
        Ok(self.state().live.as_ref().map(|live| live.mark))
    }

    fn open(&self, path: &Path) -> io::Result<Option<Box<dyn ReadSeek>>> {
        if is_in_memory(path) {
            return self.in_memory.open(path);
        }
        let state = self.state();
        Ok(state
            .live
            .as_ref()
            .map(|live| Box::new(Cursor::new(live.bytes.to_vec())) as Box<dyn ReadSeek>))
    }

    fn replace(
        &self,
        path: &Path,
        parts: &[&[u8]],
        overwrite: Overwrite,
    ) -> Result<Replaced, ReplaceError> {
        if is_in_memory(path) {
            return self.in_memory.replace(path, parts, overwrite);
        }
        let mut state = self.state();
        let fault = (!state.faults.is_empty()).then(|| state.faults.remove(0));
        let fault = state.is_full.then_some(FileFault::Write).or(fault);
        let path = path.to_owned();
        match fault {
            Some(FileFault::Write) => {
                let cause = ErrorKind::StorageFull.into();
                return Err(ReplaceError::Write { path, cause });
            }
            Some(FileFault::Rename) => {
                let cause = io::Error::from_raw_os_error(libc::EIO);
                return Err(ReplaceError::Rename { path, cause });
            }
            Some(FileFault::NotFlushed) | None => {}
        }
        let present = state.live.as_ref().map(|live| live.mark);
        if !matches!(overwrite, Overwrite::Anything) && overwrite != Overwrite::Only(present) {
            return Err(ReplaceError::Changed { path });
        }
        state.changes += 1;
        let number = state.changes;
        let bytes = parts.concat();
        let mark = FileMark {
            device: 1,
            inode: number,
            size: bytes.len() as u64,
            modified: i128::from(number),
            changed: i128::from(number),
        };
        (state.rolled_back, state.unchanged) = (false, false);
        let contents = Contents {
            bytes: bytes.into(),
            mark,
        };
        state.shown.push(contents.clone());
        state.live = Some(contents);
        let not_flushed = fault.map(|_| io::Error::from_raw_os_error(libc::EIO));
        if not_flushed.is_none() {
            state.durable = state.live.clone();
        }
        Ok(Replaced {
            mark,
            in_place: None,
            not_flushed,
        })
    }

    fn copy_of(&self, path: &Path) -> io::Result<Option<PathBuf>> {
        let copy = path.with_added_extension("copy");
        Ok(self.state().copy.is_some().then_some(copy))
    }

    fn keep_copy(&self, path: &Path, bytes: &[u8]) -> Result<PathBuf, ReplaceError> {
        self.state().copy = Some(bytes.to_vec());
        Ok(path.with_added_extension("copy"))
    }

    fn remove_copy(&self, _path: &Path) -> io::Result<()> {
        self.state().copy = None;
        Ok(())
    }
}
