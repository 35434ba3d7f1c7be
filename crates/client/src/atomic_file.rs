//! Writes a file atomically.

pub use identity::new_file::directory;

use identity::new_file::{NewFile, hidden_beside};
use std::fs::{self, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::{MetadataExt as _, fchown};
use std::path::Path;

/// Replaces the content of a file atomically: readers see the old file or the new one, also after a power cut. Symbolic
/// links are followed. The file mode stays, and also the owner if root writes. A device or a pipe is written directly.
///
/// # Errors
/// The outer error means that the old file is unchanged. The inner one means that the new file is in place, but its
/// directory could not be flushed: after a power cut, the old file may return.
pub fn replace(path: &Path, bytes: &[u8]) -> io::Result<io::Result<()>> {
    let target = match fs::canonicalize(path) {
        Ok(target) => target,
        Err(cause) if cause.kind() == io::ErrorKind::NotFound => path.to_owned(),
        Err(cause) => return Err(cause),
    };
    let old = match fs::metadata(&target) {
        Ok(old) if !old.is_file() => {
            // A device or a pipe cannot be replaced.
            let mut device = OpenOptions::new().write(true).open(&target)?;
            return device.write_all(bytes).map(Ok);
        }
        Ok(old) => Some(old),
        Err(cause) if cause.kind() == io::ErrorKind::NotFound => None,
        Err(cause) => return Err(cause),
    };
    let temporary = hidden_beside(&target, &format!("{}.tmp", std::process::id()))
        .ok_or_else(|| io::Error::new(io::ErrorKind::InvalidInput, "the path has no file name"))?;
    // The old file may be private, so nobody may open the new one before it has that mode.
    let mode = if old.is_some() { 0o600 } else { 0o666 };
    let new = NewFile::create(temporary, mode)?;
    if let Some(old) = old {
        // Only root can give a file away, and only root may have to.
        fchown(new.file(), Some(old.uid()), Some(old.gid())).ok();
        new.file().set_permissions(old.permissions())?;
    }
    new.file().write_all(bytes)?;
    new.rename(&target)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs::File;
    use std::os::unix::fs::{PermissionsExt as _, chown, symlink};

    #[test]
    fn a_file_is_replaced_and_no_temporary_file_remains() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("hosts");
        replace(&path, b"one\n").unwrap().unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o640)).unwrap();
        replace(&path, b"two\n").unwrap().unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"two\n");
        let mode = fs::metadata(&path).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o640);
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
    }

    #[test]
    fn root_does_not_take_the_file_of_a_user() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("hosts");
        fs::write(&path, b"one\n").unwrap();
        // Without the privilege, the file stays with this user.
        let is_root = chown(&path, Some(65_534), Some(65_534)).is_ok();
        let owner = fs::metadata(&path).unwrap().uid();
        replace(&path, b"two\n").unwrap().unwrap();
        assert_eq!(fs::metadata(&path).unwrap().uid(), owner);
        assert_eq!(owner == 65_534, is_root);
    }

    #[test]
    fn a_symbolic_link_is_followed() {
        let directory = tempfile::tempdir().unwrap();
        let (path, link) = (directory.path().join("hosts"), directory.path().join("l"));
        fs::write(&path, b"one\n").unwrap();
        symlink(&path, &link).unwrap();
        replace(&link, b"two\n").unwrap().unwrap();
        assert!(fs::symlink_metadata(&link).unwrap().is_symlink());
        assert_eq!(fs::read(&path).unwrap(), b"two\n");
    }

    #[test]
    fn a_failed_flush_of_the_directory_is_reported_after_the_replacement() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("hosts");
        fs::write(&path, b"one\n").unwrap();
        // With this mode, files can be created in the directory, but it cannot be opened.
        fs::set_permissions(directory.path(), fs::Permissions::from_mode(0o300)).unwrap();
        let root = File::open(directory.path()).is_ok();
        let flushed = replace(&path, b"two\n").unwrap();
        fs::set_permissions(directory.path(), fs::Permissions::from_mode(0o700)).unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"two\n");
        assert_eq!(flushed.is_ok(), root, "only root may open it");
    }

    #[test]
    fn a_missing_directory_is_an_error() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("absent").join("hosts");
        assert_eq!(
            replace(&path, b"").unwrap_err().kind(),
            io::ErrorKind::NotFound
        );
    }
}
