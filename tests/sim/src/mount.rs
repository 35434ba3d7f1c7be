//! A machine's mount of the shared folder with the third vote, and its faults.
//!
//! The mount outlives the processes on its machine: a rename that one of them has sent may be carried out when the next
//! one runs.

use crate::trace::note;
use std::io::{self, ErrorKind};
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use third_vote::{FolderAccess, MemoryFolder};

/// The mount. Clones share their state.
#[derive(Clone, Debug)]
pub(crate) struct Mount {
    state: Arc<Mutex<State>>,
}

#[derive(Debug)]
struct State {
    /// The folder on the server, as this machine reaches it.
    shared: MemoryFolder,
    /// The directory below the mount point, on the machine's own disk.
    below: MemoryFolder,
    is_mounted: bool,
    /// The names that the machine sees instead of the present ones.
    cached: Option<Vec<String>>,
    /// What happens to the next rename.
    next_rename: Option<Unanswered>,
    /// Renames that are still on their way: from, to.
    late: Vec<(String, String)>,
}

/// A rename without an answer.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Unanswered {
    /// It is carried out.
    Done,
    /// It is carried out by [`Mount::carry_out_late`].
    Late,
}

impl Mount {
    /// A mount of the folder that `shared` and its connections reach.
    pub(crate) fn new(shared: &MemoryFolder) -> Self {
        let state = State {
            shared: shared.connection(),
            below: MemoryFolder::new(),
            is_mounted: true,
            cached: None,
            next_rename: None,
            late: Vec::new(),
        };
        Self {
            state: Arc::new(Mutex::new(state)),
        }
    }

    /// Cuts the connection to the server, or restores it.
    pub(crate) fn disconnect(&self, disconnected: bool) {
        self.state().shared.disconnect(disconnected);
    }

    /// Unmounts the folder: the machine sees the empty directory below.
    pub(crate) fn unmount(&self) {
        self.state().is_mounted = false;
    }

    /// From now on, the machine sees the present names, whatever happens to them.
    pub(crate) fn cache_names(&self) {
        let mut state = self.state();
        state.cached = Some(state.shared.names());
    }

    /// The next rename of this machine gets no answer.
    pub(crate) fn lose_next_answer(&self, rename: Unanswered) {
        self.state().next_rename = Some(rename);
    }

    /// Whether a rename is still on its way.
    pub(crate) fn has_late_rename(&self) -> bool {
        !self.state().late.is_empty()
    }

    /// Carries out the renames that are still on their way, whether the machine reaches the server or not.
    pub(crate) fn carry_out_late(&self) {
        let mut state = self.state();
        let server = state.shared.connection();
        for (from, to) in std::mem::take(&mut state.late) {
            let renamed = server.rename(Path::new(""), &from, &to);
            note!("late rename of {from} to {to}: {renamed:?}");
        }
    }

    /// Ends all faults. Renames on their way stay there.
    pub(crate) fn heal(&self) {
        let mut state = self.state();
        state.shared.disconnect(false);
        state.is_mounted = true;
        (state.cached, state.next_rename) = (None, None);
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// The folder that the path of the mount point leads to.
    const fn folder(&self) -> &MemoryFolder {
        match self.is_mounted {
            true => &self.shared,
            false => &self.below,
        }
    }
}

impl FolderAccess for Mount {
    fn list(&self, folder: &Path) -> io::Result<Vec<String>> {
        let state = self.state();
        match &state.cached {
            Some(names) if state.is_mounted => Ok(names.clone()),
            _ => state.folder().list(folder),
        }
    }

    fn rename(&self, folder: &Path, from: &str, to: &str) -> io::Result<()> {
        let mut state = self.state();
        let renamed = match state.next_rename.take() {
            None => state.folder().rename(folder, from, to),
            Some(Unanswered::Done) => {
                // Whether it succeeds or not, the machine does not hear of it.
                drop(state.folder().rename(folder, from, to));
                Err(ErrorKind::TimedOut.into())
            }
            Some(Unanswered::Late) => {
                state.late.push((from.to_owned(), to.to_owned()));
                Err(ErrorKind::TimedOut.into())
            }
        };
        note!("rename of {from} to {to}: {renamed:?}");
        renamed
    }

    fn create(&self, folder: &Path, name: &str, text: &str) -> io::Result<()> {
        self.state().folder().create(folder, name, text)
    }

    fn remove(&self, folder: &Path, name: &str) -> io::Result<()> {
        self.state().folder().remove(folder, name)
    }

    fn is_local(&self, folder: &Path) -> io::Result<bool> {
        let state = self.state();
        match state.is_mounted {
            true => state.shared.is_local(folder),
            false => Ok(true),
        }
    }
}
