//! The file `VOTE_FOLDER` in the data directory: the folder in which this node finds the third vote of two nodes.
//!
//! Like [`MemberFile`](super::MemberFile), it is a part of the node's place in its cluster, and not of its configuration:
//! the folder can be set and removed while the node runs.

use super::read_if_exists;
use crate::data_dir::VOTE_FOLDER;
use identity::issue::{WriteError, write_private};
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

/// Maximum length of the path, in bytes: `PATH_MAX` of Linux.
pub const PATH_BYTES_MAX: usize = 4096;

/// The folder in the file of this data directory; `None` if there is none. Blocks on the disk.
///
/// # Errors
/// The file cannot be read.
pub fn read(data_dir: &Path) -> io::Result<Option<PathBuf>> {
    let Some(text) = read_if_exists(&data_dir.join(VOTE_FOLDER))? else {
        return Ok(None);
    };
    let path = text.strip_suffix('\n').unwrap_or(&text);
    Ok((!path.is_empty()).then(|| path.into()))
}

/// Writes the file atomically and durably; `None` removes it. Blocks on the disk.
///
/// # Errors
/// The path is not UTF-8, or the disk fails. An older file is then unchanged.
pub fn write(data_dir: &Path, folder: Option<&Path>) -> Result<(), WriteError> {
    let path = data_dir.join(VOTE_FOLDER);
    let failed = |cause| WriteError {
        path: path.clone(),
        cause,
    };
    let Some(folder) = folder else {
        return match fs::remove_file(&path) {
            Ok(()) => File::open(data_dir)
                .and_then(|directory| directory.sync_all())
                .map_err(failed),
            Err(cause) if cause.kind() == io::ErrorKind::NotFound => Ok(()),
            Err(cause) => Err(failed(cause)),
        };
    };
    let text = folder.to_str().ok_or_else(|| {
        let cause = format!("{} is not UTF-8", folder.display());
        failed(io::Error::new(io::ErrorKind::InvalidInput, cause))
    })?;
    write_private(&path, &format!("{text}\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_written_folder_is_read_again_until_it_is_removed() {
        let dir = tempfile::tempdir().unwrap();
        assert_eq!(read(dir.path()).unwrap(), None);
        assert_eq!(read(&dir.path().join("missing")).unwrap(), None);
        for folder in ["/mnt/nas/home", "/mnt/with space\n"] {
            let folder = Path::new(folder);
            write(dir.path(), Some(folder)).unwrap();
            assert_eq!(read(dir.path()).unwrap().as_deref(), Some(folder));
        }
        for _ in 0..2 {
            write(dir.path(), None).unwrap();
            assert_eq!(read(dir.path()).unwrap(), None);
        }
    }
}
