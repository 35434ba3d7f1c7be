//! Reads a file to import, or standard input.

use reports::failure::{Failure, reasons};
use std::fs::{self, File};
use std::io::{self, Read as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

/// Maximum size of a file, here and on the node.
const FILE_BYTES_MAX: u64 = hosts::limits::FILE_BYTES_MAX as u64;

/// Reads the file; `-` is standard input.
///
/// # Errors
/// It cannot be read, or is too large.
pub(super) fn read(path: &Path, no_follow_symlinks: bool) -> Result<Vec<u8>, Failure> {
    let mut bytes = Vec::new();
    let read = if path == Path::new("-") {
        io::stdin()
            .lock()
            .take(FILE_BYTES_MAX + 1)
            .read_to_end(&mut bytes)
    } else {
        open(path, no_follow_symlinks)
            .and_then(|file| file.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes))
    };
    read.map_err(|cause| Failure::usage(format!("cannot read {}: {cause}", path.display())))?;
    if u64::try_from(bytes.len()).map_or(true, |bytes| bytes > FILE_BYTES_MAX) {
        return Err(Failure::of(
            reasons::FILE_TOO_LARGE,
            format!("{} is larger than {FILE_BYTES_MAX} bytes", path.display()),
        ));
    }
    Ok(bytes)
}

/// Opens the file. To reject symbolic links without a race, the open file is compared with the path afterwards.
fn open(path: &Path, no_follow_symlinks: bool) -> io::Result<File> {
    let file = File::open(path)?;
    if no_follow_symlinks {
        let (opened, named) = (file.metadata()?, fs::symlink_metadata(path)?);
        if (opened.dev(), opened.ino()) != (named.dev(), named.ino()) {
            return Err(io::Error::other("it is a symbolic link"));
        }
    }
    Ok(file)
}
