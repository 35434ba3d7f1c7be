//! Backups on this machine: the daily timer, and the loading of a file within the available memory.

mod daily;

pub use daily::{DailyBackup, is_scheduled, scheduled_keep};

use identity::recovery_key::RecoveryKey;
use membership::recovery::backup::{Backup, BackupError, BackupFault};
use reports::failure::{Failure, chain, reasons};
use std::path::Path;

/// Loads a backup within the memory of this machine.
pub fn open(path: &Path, key: Option<&RecoveryKey>) -> Result<Backup, Failure> {
    membership::recovery::backup::open(path, key, memory_bytes()).map_err(|error| refused(&error))
}

/// Loads the rows of a backup whose hash matches, and returns the reason if they stay unchecked. That happens only if
/// the backup `is_new`: a client may be older or smaller than its cluster, and must get its backup all the same.
pub fn check_rows(path: &Path, is_new: bool) -> Result<Option<String>, Failure> {
    // A node may run on this machine, too.
    let memory = memory_bytes().map(|bytes| if is_new { bytes / 2 } else { bytes });
    let Err(error) = membership::recovery::backup::open(path, None, memory) else {
        return Ok(None);
    };
    match error.fault {
        BackupFault::Newer(_) | BackupFault::Memory(_) if is_new => {
            Ok(Some(error.fault.to_string()))
        }
        _ => Err(refused(&error)),
    }
}

fn memory_bytes() -> Option<u64> {
    node_config::memory_limit::memory_limit(None, Some(Path::new("/")))
}

fn refused(error: &BackupError) -> Failure {
    let row = match error.fault {
        BackupFault::NoAuthority | BackupFault::WrongKey => reasons::RECOVERY_KEY,
        _ => reasons::INVALID_BACKUP,
    };
    Failure::of(row, chain(error))
}
