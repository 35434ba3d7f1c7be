//! Writes the second hosts file, which has the names of DHCP devices.
//!
//! The latest text wins, and equal bytes are no write. A failed write keeps the last good file, is reported in
//! [`LeaseFileState`] and is retried. The file differs between nodes, and is part of no digest.

use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use hosts::Revision;
use raft_store::blocking::run_blocking;
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tracing::{debug, error, info, warn};

use super::backoff::WriteSchedule;
use super::{FileMark, Files, Overwrite, PublishError, ReplaceError, Work, reached};
use crate::limits::{LEASE_FILE_CHECK, LEASE_FILE_DEBOUNCE};

/// Where the file is written.
#[derive(Clone, Debug)]
pub struct LeaseFile {
    /// The file, or a symbolic link to it.
    pub path: PathBuf,
    /// Where reading and writing run.
    pub work: Work,
}

/// The state of the file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LeaseFileState {
    /// Counts the contents for which hooks must run: each write, and a file that was right at the start. The process
    /// that wrote that one may have ended before its hooks.
    pub versions: u64,
    /// How often this process has written the file.
    pub writes: u64,
    /// Why the last attempt failed and what to do, in one line; `None` after a success.
    pub error: Option<String>,
}

/// Keeps the file equal to `text` until `stop`. While that is `None`, the file stays as it is.
///
/// # Errors
/// [`PublishError`] if the worker thread panics.
pub async fn run(
    stop: CancellationToken,
    mut text: watch::Receiver<Option<String>>,
    state: watch::Sender<LeaseFileState>,
    files: Arc<dyn Files>,
    file: LeaseFile,
) -> Result<(), PublishError> {
    let (cleaning, path) = (Arc::clone(&files), file.path.clone());
    let cleaned = run_blocking(file.work, move || cleaning.clean(&path)).await;
    if let Err(cause) = cleaned.map_err(PublishError::Panicked)? {
        warn!(path = %file.path.display(), %cause, "cannot remove temporary files");
    }
    let mut schedule = WriteSchedule::new(LEASE_FILE_DEBOUNCE);
    // The texts are not numbered: after a failure, a new one waits for the retry, too.
    let unnumbered = Revision::default();
    let (mut due, mut mark, mut fed) = (Some(Instant::now()), None, true);
    loop {
        tokio::select! {
            biased;
            () = stop.cancelled() => return Ok(()),
            changed = text.changed(), if fed => {
                (fed, mark) = (changed.is_ok(), None);
                due = schedule.next(unnumbered).or_else(|| Some(Instant::now()));
            }
            () = reached(due) => {
                due = None;
                let Some(newest) = text.borrow().clone() else {
                    continue;
                };
                let (files, path, began) = (Arc::clone(&files), file.path.clone(), Instant::now());
                let job = move || update(&*files, &path, newest.as_bytes(), mark);
                let result = run_blocking(file.work, job).await.map_err(PublishError::Panicked)?;
                schedule.costly(result.as_ref().is_err_and(ReplaceError::is_costly));
                schedule.ended(unnumbered, began, result.is_ok());
                (mark, due) = match &result {
                    Ok(updated) => (Some(updated.mark), Some(Instant::now() + LEASE_FILE_CHECK)),
                    Err(_) => (None, schedule.next(unnumbered)),
                };
                report(&state, &file.path, &result);
            }
        }
    }
}

/// A file that has the wanted bytes.
struct Updated {
    mark: FileMark,
    is_written: bool,
}

/// Writes the file unless it has `bytes`. With the metadata `known`, it is not even read.
fn update(
    files: &dyn Files,
    path: &Path,
    bytes: &[u8],
    known: Option<FileMark>,
) -> Result<Updated, ReplaceError> {
    // If the file cannot be read, the write reports the cause.
    if let Ok(Some(mark)) = files.mark(path)
        && (known == Some(mark) || has_bytes(files, path, bytes))
    {
        let is_written = false;
        return Ok(Updated { mark, is_written });
    }
    // A write that a power cut undoes is repeated at the next start, so a failed flush of the directory is no problem.
    let mark = files.replace(path, &[bytes], Overwrite::Anything)?.mark;
    let is_written = true;
    Ok(Updated { mark, is_written })
}

/// Whether the file can be read, and consists of `bytes`.
pub(super) fn has_bytes(files: &dyn Files, path: &Path, bytes: &[u8]) -> bool {
    let Ok(Some(file)) = files.open(path) else {
        return false;
    };
    let mut present = Vec::new();
    let read = file.take(bytes.len() as u64 + 1).read_to_end(&mut present);
    read.is_ok() && present == bytes
}

fn report(
    state: &watch::Sender<LeaseFileState>,
    path: &Path,
    result: &Result<Updated, ReplaceError>,
) {
    let (path, mut now) = (path.display(), state.borrow().clone());
    match result {
        Ok(Updated { is_written, .. }) => {
            if *is_written {
                debug!(%path, "the file with the names of leases is written");
            }
            now.writes += u64::from(*is_written);
            now.versions = (now.versions + u64::from(*is_written)).max(1);
            if now.error.take().is_some() {
                info!(%path, "the file with the names of leases is up to date again");
            }
        }
        Err(cause) => {
            // The advice is written for the hosts file.
            let cause = cause.report().replace("[hosts] path", "[leases] path");
            let text = format!("the names of leases do not reach the resolver: {cause}");
            // An error is logged once, not at every attempt.
            if now.error.as_ref() != Some(&text) {
                error!(%path, "{text}");
            }
            now.error = Some(text);
        }
    }
    state.send_if_modified(|state| std::mem::replace(state, now.clone()) != now);
}

#[cfg(test)]
mod tests;
