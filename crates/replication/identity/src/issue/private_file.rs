//! Writes a private key atomically and durably, readable by its owner only at every moment.

use std::fs;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use thiserror::Error;

use crate::new_file::{NewFile, hidden_beside};

/// Writes `pem` to `path` with mode 0600, replacing an existing file. The new file is flushed before it is renamed to
/// `path`, and the directory afterwards: on return it survives a power cut. Blocks.
///
/// # Errors
/// The directory is missing or not writable, or the disk fails. `path` is then unchanged.
pub fn write_private(path: &Path, pem: &str) -> Result<(), WriteError> {
    write(path, pem).map_err(|cause| WriteError {
        path: path.to_owned(),
        cause,
    })
}

/// A private key cannot be written.
#[derive(Debug, Error)]
#[error("cannot write {path}")]
pub struct WriteError {
    /// The file.
    pub path: PathBuf,
    /// The operating system's error.
    #[source]
    pub cause: io::Error,
}

fn write(path: &Path, pem: &str) -> io::Result<()> {
    let temporary = unfinished_private(path).ok_or(io::ErrorKind::InvalidInput)?;
    // A crash may have left the temporary file.
    match fs::remove_file(&temporary) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    let new = NewFile::create(temporary, 0o600)?;
    new.file().write_all(pem.as_bytes())?;
    new.rename(path)?
}

/// The file that a kill during [`write_private`] leaves beside `path`.
pub fn unfinished_private(path: &Path) -> Option<PathBuf> {
    hidden_beside(path, "unfinished")
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    fn mode(path: &Path) -> u32 {
        fs::metadata(path).unwrap().permissions().mode() & 0o777
    }

    #[test]
    fn only_the_owner_can_access_a_private_file() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("key.pem");
        write_private(&path, "one").unwrap();
        assert_eq!(
            (fs::read_to_string(&path).unwrap().as_str(), mode(&path)),
            ("one", 0o600)
        );
    }

    #[test]
    fn replacing_a_readable_file_removes_the_access_of_others() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("key.pem");
        fs::write(&path, "old").unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o644)).unwrap();
        write_private(&path, "new").unwrap();
        assert_eq!(
            (fs::read_to_string(&path).unwrap().as_str(), mode(&path)),
            ("new", 0o600)
        );
    }

    #[test]
    fn the_temporary_file_of_a_crash_is_replaced() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("key.pem");
        fs::write(unfinished_private(&path).unwrap(), "half").unwrap();
        write_private(&path, "whole").unwrap();
        assert_eq!(fs::read_to_string(&path).unwrap(), "whole");
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
    }

    #[test]
    fn a_failed_write_removes_its_temporary_file() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("taken");
        fs::create_dir(&path).unwrap();
        let error = write_private(&path, "x").unwrap_err();
        assert_eq!(error.path, path);
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
    }
}
