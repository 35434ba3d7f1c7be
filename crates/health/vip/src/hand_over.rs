//! The file lock with which a command asks `vip run` to let a standby have an address (ADR 49).
//!
//! The lock ends with its process, so a killed command leaves no machine with a low priority.

use crate::RUNTIME_DIRECTORY;
use std::fs::{File, TryLockError};
use std::io;
use std::net::Ipv4Addr;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

/// The path of the lock for `address`.
pub fn path(address: Ipv4Addr) -> PathBuf {
    Path::new(RUNTIME_DIRECTORY).join(format!("hand-over-{address}"))
}

/// Creates the lock, which only this user can take. A request to an earlier process of the service stays.
///
/// # Errors
/// The file cannot be created.
pub fn offer(path: &Path) -> io::Result<()> {
    let mut options = File::options();
    options.append(true).create(true).mode(0o600);
    options.open(path).map(drop)
}

/// Requests the handover until the file is dropped.
///
/// # Errors
/// `NotFound` if the service is older than version 0.8.
pub fn request(path: &Path) -> io::Result<File> {
    let file = File::open(path)?;
    file.lock_shared()?;
    Ok(file)
}

/// Whether a command has the lock.
pub fn is_requested(path: &Path) -> bool {
    File::open(path).is_ok_and(|file| matches!(file.try_lock(), Err(TryLockError::WouldBlock)))
}
