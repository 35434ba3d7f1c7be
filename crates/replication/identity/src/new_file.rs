//! Replaces a file atomically and durably: readers see the old file or the new one, also after a power cut.

use std::ffi::OsString;
use std::fs::{self, File, OpenOptions};
use std::io;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

/// A file under a temporary name. It is deleted unless it is [renamed](Self::rename).
#[derive(Debug)]
pub struct NewFile {
    file: File,
    name: TemporaryName,
}

/// Deletes the file with this name when it is dropped.
#[derive(Debug)]
struct TemporaryName {
    path: PathBuf,
    is_renamed: bool,
}

impl NewFile {
    /// Creates the file `temporary` with `mode`, less the umask.
    ///
    /// # Errors
    /// The directory is missing or not writable, or the file exists. It is deleted then, so that the next attempt works.
    pub fn create(temporary: PathBuf, mode: u32) -> io::Result<Self> {
        let name = TemporaryName {
            path: temporary,
            is_renamed: false,
        };
        // `create_new`: no other process has the file open, and no symbolic link is followed.
        let file = OpenOptions::new()
            .write(true)
            .create_new(true)
            .mode(mode)
            .open(&name.path)?;
        Ok(Self { file, name })
    }

    /// The open file, for writing.
    pub const fn file(&self) -> &File {
        &self.file
    }

    /// The temporary name.
    pub fn path(&self) -> &Path {
        &self.name.path
    }

    /// Flushes the file, renames it to `target` in the same directory, and flushes the directory.
    ///
    /// # Errors
    /// The outer error means that `target` is unchanged. The inner one means that the new file is in place, but its
    /// directory could not be flushed: after a power cut, the old file may return.
    pub fn rename(mut self, target: &Path) -> io::Result<io::Result<()>> {
        self.file.sync_all()?;
        fs::rename(self.path(), target)?;
        self.name.is_renamed = true;
        Ok(File::open(directory(target)).and_then(|directory| directory.sync_all()))
    }
}

impl Drop for TemporaryName {
    fn drop(&mut self) {
        if !self.is_renamed {
            // The error that ended the write matters more than a leftover file.
            fs::remove_file(&self.path).ok();
        }
    }
}

/// The name `.NAME.SUFFIX` beside `target`, because a rename cannot cross file systems; `None` if `target` has no name.
pub fn hidden_beside(target: &Path, suffix: &str) -> Option<PathBuf> {
    let mut hidden = OsString::from(".");
    hidden.push(target.file_name()?);
    hidden.push(format!(".{suffix}"));
    Some(target.with_file_name(hidden))
}

/// The directory of a file; `.` for a path without one.
pub fn directory(target: &Path) -> &Path {
    match target.parent() {
        Some(parent) if parent != Path::new("") => parent,
        _ => Path::new("."),
    }
}
