//! A folder in memory, which fails as shared folders do.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::{Mutex, MutexGuard};

use super::FolderAccess;

/// A folder in memory, for tests and simulations. Clones share its files, and every path leads to them.
#[derive(Debug, Clone, Default)]
pub struct MemoryFolder {
    server: Arc<Mutex<Server>>,
    is_disconnected: Arc<AtomicBool>,
}

#[derive(Debug, Default)]
struct Server {
    names: BTreeSet<String>,
    is_off: bool,
    loses_next_answer: bool,
    delays_next_rename: bool,
    /// Renames whose sender has given up: from, to.
    late: Vec<(String, String)>,
}

impl MemoryFolder {
    /// An empty folder.
    pub fn new() -> Self {
        Self::default()
    }

    /// The same folder, as another machine reaches it.
    #[must_use]
    pub fn connection(&self) -> Self {
        Self {
            server: Arc::clone(&self.server),
            is_disconnected: Arc::default(),
        }
    }

    /// From now on, calls through this connection and its clones fail ([`io::ErrorKind::TimedOut`]), or work again.
    pub fn disconnect(&self, disconnected: bool) {
        self.is_disconnected.store(disconnected, Ordering::Relaxed);
    }

    /// Calls through any connection fail: the server is off.
    pub fn switch_off(&self, off: bool) {
        self.server().is_off = off;
    }

    /// The next rename, through any connection, is carried out, and its answer is lost ([`io::ErrorKind::TimedOut`]).
    pub fn lose_next_answer(&self) {
        self.server().loses_next_answer = true;
    }

    /// The next rename, through any connection, is answered [`io::ErrorKind::TimedOut`], and carried out by
    /// [`Self::carry_out_late`].
    pub fn delay_next_rename(&self) {
        self.server().delays_next_rename = true;
    }

    /// Carries out the delayed renames whose old names still exist.
    pub fn carry_out_late(&self) {
        let mut server = self.server();
        for (from, to) in std::mem::take(&mut server.late) {
            server.rename(&from, &to);
        }
    }

    /// The names in the folder, sorted.
    pub fn names(&self) -> Vec<String> {
        self.server().names.iter().cloned().collect()
    }

    /// Replaces all names, as after a backup was restored.
    pub fn restore(&self, names: Vec<String>) {
        self.server().names = names.into_iter().collect();
    }

    fn server(&self) -> MutexGuard<'_, Server> {
        self.server.lock()
    }

    /// The server, if this connection reaches it.
    fn reach(&self) -> io::Result<MutexGuard<'_, Server>> {
        let server = self.server();
        if server.is_off || self.is_disconnected.load(Ordering::Relaxed) {
            return Err(io::ErrorKind::TimedOut.into());
        }
        Ok(server)
    }
}

impl Server {
    /// Whether there was such a name.
    fn rename(&mut self, from: &str, to: &str) -> bool {
        let exists = self.names.remove(from);
        if exists {
            self.names.insert(to.to_owned());
        }
        exists
    }
}

impl FolderAccess for MemoryFolder {
    fn list(&self, _: &Path) -> io::Result<Vec<String>> {
        Ok(self.reach()?.names.iter().cloned().collect())
    }

    fn rename(&self, _: &Path, from: &str, to: &str) -> io::Result<()> {
        let mut server = self.reach()?;
        if std::mem::take(&mut server.delays_next_rename) {
            server.late.push((from.to_owned(), to.to_owned()));
            return Err(io::ErrorKind::TimedOut.into());
        }
        let exists = server.rename(from, to);
        if std::mem::take(&mut server.loses_next_answer) {
            return Err(io::ErrorKind::TimedOut.into());
        }
        if exists {
            Ok(())
        } else {
            Err(io::ErrorKind::NotFound.into())
        }
    }

    fn create(&self, _: &Path, name: &str, _text: &str) -> io::Result<()> {
        let is_new = self.reach()?.names.insert(name.to_owned());
        if is_new {
            Ok(())
        } else {
            Err(io::ErrorKind::AlreadyExists.into())
        }
    }

    fn remove(&self, _: &Path, name: &str) -> io::Result<()> {
        let existed = self.reach()?.names.remove(name);
        if existed {
            Ok(())
        } else {
            Err(io::ErrorKind::NotFound.into())
        }
    }

    fn is_local(&self, _: &Path) -> io::Result<bool> {
        self.reach().map(|_| false)
    }
}
