//! Access to a shared folder: that of the operating system, and one in memory for tests.

use std::fmt;
use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::Path;

use rustix::fs::{Access, AtFlags, CWD, accessat};
use rustix::io::Errno;

#[cfg(target_os = "linux")]
mod linux;
#[cfg(not(target_os = "linux"))]
mod macos;
mod memory;

#[cfg(target_os = "linux")]
use linux as system;
#[cfg(not(target_os = "linux"))]
use macos as system;
pub use memory::MemoryFolder;

/// The operations on a shared folder. Each blocks, perhaps for ever.
pub trait FolderAccess: fmt::Debug + Send + Sync + 'static {
    /// The names in the folder, as the server has them now: not from a cache.
    fn list(&self, folder: &Path) -> io::Result<Vec<String>>;
    /// Renames within the folder. [`io::ErrorKind::NotFound`]: there is no such name.
    fn rename(&self, folder: &Path, from: &str, to: &str) -> io::Result<()>;
    /// Creates a file with this text; an existing one is an error.
    fn create(&self, folder: &Path, name: &str, text: &str) -> io::Result<()>;
    /// Removes a file.
    fn remove(&self, folder: &Path, name: &str) -> io::Result<()>;
    /// Whether the folder is on a disk of this machine.
    fn is_local(&self, folder: &Path) -> io::Result<bool>;
    /// Fails if the folder is known to refuse renames. It writes nothing, so success proves nothing.
    fn check_writable(&self, _folder: &Path) -> io::Result<()> {
        Ok(())
    }
}

/// Folders of the operating system.
#[derive(Debug, Default, Clone, Copy)]
pub struct SharedFolder;

impl FolderAccess for SharedFolder {
    fn list(&self, folder: &Path) -> io::Result<Vec<String>> {
        system::refresh(folder)?;
        let names = fs::read_dir(folder)?.map(|entry| Ok(entry?.file_name().into_string().ok()));
        // Names that are not UTF-8 are none of ours.
        names.filter_map(Result::transpose).collect()
    }

    fn rename(&self, folder: &Path, from: &str, to: &str) -> io::Result<()> {
        // Without `RENAME_NOREPLACE`, which NFS does not have. Names never come twice, so no file is replaced.
        fs::rename(folder.join(from), folder.join(to))
    }

    fn create(&self, folder: &Path, name: &str, text: &str) -> io::Result<()> {
        let mut file = File::create_new(folder.join(name))?;
        file.write_all(text.as_bytes())?;
        file.sync_all()
    }

    fn remove(&self, folder: &Path, name: &str) -> io::Result<()> {
        fs::remove_file(folder.join(name))
    }

    fn is_local(&self, folder: &Path) -> io::Result<bool> {
        system::is_local(folder)
    }

    fn check_writable(&self, folder: &Path) -> io::Result<()> {
        match accessat(CWD, folder, Access::WRITE_OK, AtFlags::EACCESS) {
            Err(error @ (Errno::ROFS | Errno::ACCESS)) => Err(error.into()),
            // Old kernels and filters of system calls have other errors, which say nothing about the folder.
            Ok(()) | Err(_) => Ok(()),
        }
    }
}
