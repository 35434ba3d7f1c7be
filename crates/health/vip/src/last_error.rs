//! The error with which `vip run` has last ended. The node cannot read the system log, so a file carries it to the status.

use crate::RUNTIME_DIRECTORY;
use std::path::{Path, PathBuf};
use std::{fs, io};

/// The last error; `None` if the service has worked since then, or was stopped in order.
pub fn read() -> Option<String> {
    let error = fs::read_to_string(path()).ok()?;
    (!error.is_empty()).then_some(error)
}

/// Stores the first 400 characters of `error` as one line.
pub fn write(error: &str) -> io::Result<()> {
    let line = error.replace(char::is_control, " ");
    let line: String = line.chars().take(CHARS_MAX).collect();
    let temporary = path().with_extension("new");
    fs::create_dir_all(RUNTIME_DIRECTORY)?;
    fs::write(&temporary, line)?;
    fs::rename(temporary, path())
}

/// Deletes the stored error, if there is one.
pub fn clear() -> io::Result<()> {
    match fs::remove_file(path()) {
        Err(cause) if cause.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}

/// The path of the file.
pub fn path() -> PathBuf {
    Path::new(RUNTIME_DIRECTORY).join("last-error")
}

const CHARS_MAX: usize = 400;
