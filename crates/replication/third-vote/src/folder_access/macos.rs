//! What macOS tells about the file system of a shared folder. Only a local folder is usable, as in tests.

use std::io::{self, ErrorKind};
use std::path::Path;

use rustix::fs::statfs;

/// Fails for a folder on another machine: macOS has no call that bypasses its cache of directories.
pub(super) fn refresh(folder: &Path) -> io::Result<()> {
    let refusal = "a tiebreaker on a network file system needs Linux";
    let usable = is_local(folder)?.then_some(());
    usable.ok_or_else(|| io::Error::new(ErrorKind::Unsupported, refusal))
}

pub(super) fn is_local(folder: &Path) -> io::Result<bool> {
    Ok(statfs(folder)?.f_flags & MNT_LOCAL != 0)
}

/// From `sys/mount.h`.
const MNT_LOCAL: u32 = 0x1000;
