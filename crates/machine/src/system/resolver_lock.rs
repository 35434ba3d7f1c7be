//! Keeps the job that disables outdated entries and the user's commands from changing the machine together (ADR 86).
//!
//! The lock is on the directory of the configuration. Commands share it; the job has it alone, for one change.

use crate::User;
use node_config::image::system_directory;
use reports::failure::{Failure, reasons};
use std::fs::{File, TryLockError};
use std::io;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Holds the lock until it is dropped.
#[must_use]
pub struct ResolverLock {
    _directory: Option<File>,
}

impl ResolverLock {
    /// Waits until the job has ended its present change, and keeps it from beginning another.
    ///
    /// # Errors
    /// That change does not end.
    pub async fn for_command(user: &impl User) -> Result<Self, Failure> {
        // A user who cannot open the directory can change no node there.
        let Ok(directory) = File::open(system_directory()) else {
            return Ok(Self { _directory: None });
        };
        let deadline = Instant::now() + CHANGE_TIME;
        let mut spinner = None;
        // On a file system without locks, the job changes nothing.
        while let Err(TryLockError::WouldBlock) = directory.try_lock_shared() {
            if Instant::now() >= deadline {
                let message =
                    "the job that disables outdated entries is still changing the resolver";
                return Err(Failure::of(reasons::RESOLVER_CONFLICT, message)
                    .hint("see the log of router-hosts-root, then run the command again"));
            }
            spinner.get_or_insert_with(|| user.spinner("waiting for a restart of the resolver"));
            sleep(PAUSE).await;
        }
        Ok(Self {
            _directory: Some(directory),
        })
    }

    /// `None` while a command or another job has the lock.
    pub(crate) fn for_job() -> io::Result<Option<Self>> {
        let directory = File::open(system_directory())?;
        match directory.try_lock() {
            Ok(()) => Ok(Some(Self {
                _directory: Some(directory),
            })),
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(cause)) => Err(cause),
        }
    }
}

/// A restart that fails and the one after it each wait up to 90 s for Pi-hole.
const CHANGE_TIME: Duration = Duration::from_secs(240);

const PAUSE: Duration = Duration::from_millis(100);
