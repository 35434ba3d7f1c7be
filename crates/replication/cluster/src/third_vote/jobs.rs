//! The accesses to the file of the third vote: poll, take, confirm, give back.
//!
//! Each runs on a thread of its own, one at a time: a folder that hangs costs one thread. A job writes its result into the
//! state itself, so its caller may give up, and openraft does.

use super::requests::cannot;
use super::{Inner, ThirdVote};
use raft_store::blocking::run_on_thread;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use third_vote::{Confirmed, FolderError, State, VoteFile, VoteFileId, VoteFolder};
use tokio::time::Instant;

/// The right to use the folder. It ends with the job.
#[derive(Debug)]
pub(super) struct Slot(Arc<ThirdVote>);

impl Slot {
    /// Runs `job`, and then frees the folder for the next one.
    fn run(self, job: impl FnOnce(&ThirdVote)) {
        job(&self.0);
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        self.0.inner().busy_since = None;
        self.0.wake.notify_one();
    }
}

/// The file as the last job has used it. It knows the highest number that it has seen.
#[derive(Debug)]
pub(super) struct OpenFile {
    path: PathBuf,
    file_id: VoteFileId,
    file: VoteFolder,
}

/// What a job has found out.
enum Found {
    /// This node's own rename was answered: it may answer for the file from now on.
    Taken(VoteFile),
    /// The name of the file. Even if it is this node's, it proves nothing.
    Seen(VoteFile),
    /// The name after a rename without success. It may be older than that: then the file has this node's name now.
    SeenAfterRename(VoteFile),
    /// The name of the file, in a folder that would refuse to rename it.
    Unwritable(VoteFile, FolderError),
}

/// How often the name is read while the other node has the file.
pub(super) const POLL_AGAIN: Duration = Duration::from_secs(60);

/// How often the name is read while the folder has a problem. An alarm takes the last result as the present state.
pub(super) const POLL_AFTER_PROBLEM: Duration = Duration::from_secs(2);

/// When to poll after a rename without success: it may have been carried out, and then the other node needs the file.
const POLL_AFTER_RENAME: Duration = Duration::from_secs(10);

/// When to poll a file with this node's name again, while the node looks for another process of itself.
const POLL_AFTER_SEARCH: Duration = Duration::from_millis(200);

/// When a node that ends tries again to give the file back.
const RETURN_AGAIN: Duration = Duration::from_millis(100);

impl ThirdVote {
    /// Reserves the folder for one job, unless another one uses it.
    pub(super) fn occupy(self: &Arc<Self>, inner: &mut Inner) -> Option<Slot> {
        if inner.busy_since.is_some() {
            return None;
        }
        inner.busy_since = Some(Instant::now());
        Some(Slot(Arc::clone(self)))
    }

    /// Runs `job` on a thread of its own, and waits for its end. It starts when it is awaited; after that, it continues
    /// without its caller.
    pub(super) async fn run_job(&self, slot: Slot, job: impl FnOnce(&Self) + Send + 'static) {
        let done = run_on_thread(self.work, "third-vote", move || slot.run(job)).await;
        if let Err(error) = done {
            tracing::error!(%error, "cannot use the tiebreaker folder");
        }
    }

    /// Takes the file, if it is free or has this node's name.
    pub(super) fn take(&self) {
        if !self.inner().is_only_instance {
            return self.poll();
        }
        let now = self.unix_time();
        if let Some((file_id, taken)) = self.with_file(|file| take(file, now)) {
            self.note(file_id, taken, POLL_AFTER_RENAME);
        }
    }

    /// Reads the name. If it is this node's, from before a restart or after a lost answer, the file is taken once more: only
    /// after a new rename can no earlier one give the file away.
    pub(super) fn poll(&self) {
        let now = self.unix_time();
        let is_only_instance = self.inner().is_only_instance;
        let polled = self.with_file(|file| match file.poll() {
            // The original may hold it.
            Ok(name) if self.is_own(&name) && !is_only_instance => {
                (Ok(Found::Seen(name)), POLL_AFTER_SEARCH)
            }
            Ok(name) if self.is_own(&name) => (take(file, now), POLL_AFTER_RENAME),
            found => match found.map(|name| self.seen(name)) {
                seen @ Ok(Found::Seen(_)) => (seen, POLL_AGAIN),
                problem => (problem, POLL_AFTER_PROBLEM),
            },
        });
        if let Some((file_id, (found, again))) = polled {
            self.note(file_id, found, again);
        }
    }

    /// The result of a poll that has found this name. Reading it does not show whether this node could take the file.
    fn seen(&self, name: VoteFile) -> Found {
        let folder = self.folder().unwrap_or_default();
        match self.access.check_writable(&folder) {
            Ok(()) => Found::Seen(name),
            Err(cause) => Found::Unwritable(name, cannot("write in", &folder, cause)),
        }
    }

    /// Checks that the file still has the name that this node gave it.
    pub(super) fn confirm(&self, held: &VoteFile) {
        let Some((file_id, confirmed)) = self.with_file(|file| file.confirm(held)) else {
            return;
        };
        let at = self.clock.now();
        self.change(|inner| {
            // If the file has left the members meanwhile, this node no longer answers for it. The next poll takes it
            // again.
            let file = inner.voter_with(file_id);
            let Some(file) = file.filter(|file| file.name == Some(*held)) else {
                return;
            };
            match confirmed {
                Ok(Confirmed::Same) => file.see(*held, at),
                Ok(Confirmed::Again(name)) => {
                    tracing::warn!(file = %name, "an older tiebreaker file was back, and is taken again");
                    file.name = Some(name);
                    file.see(name, at);
                }
                Ok(Confirmed::Lost(name)) => {
                    tracing::error!(
                        file = %name,
                        "the other node has taken the tiebreaker from this one: both may have accepted changes"
                    );
                    file.lose();
                    file.see(name, at);
                }
                Ok(Confirmed::Copy(name)) => {
                    tracing::error!(
                        file = %name,
                        "another process of this node has taken the tiebreaker: both may have accepted changes"
                    );
                    file.lose();
                    inner.is_only_instance = false;
                    self.peers.note_copy();
                }
                // The server may be off. No other node can have taken the file, so this one continues.
                Err(error) => file.note_problem(&error),
            }
        });
    }

    /// Makes the file free. The caller has ended the hold.
    pub(super) fn give_back(&self, held: &VoteFile) {
        let given = self.with_file(|file| {
            self.unmark()?;
            file.give_back(held)
        });
        if let Some((file_id, given)) = given {
            let free = VoteFile {
                number: held.number + 1,
                state: State::Free,
                ..*held
            };
            if given.is_ok() {
                tracing::info!("the tiebreaker is free: both nodes have all changes");
            }
            let found = given.map(|()| Found::Seen(free));
            self.note(file_id, found, POLL_AFTER_RENAME);
        }
    }

    /// Records what a job has found out. Unless the file is certainly free or taken, the next poll is after `again`.
    fn note(&self, file_id: VoteFileId, found: Result<Found, FolderError>, again: Duration) {
        let found = match found {
            Ok(taken @ Found::Taken(_)) => self.mark().map(|()| taken),
            other => other,
        };
        let at = self.clock.now();
        self.change(|inner| {
            let again = match inner.is_leaving {
                true => RETURN_AGAIN,
                false => again,
            };
            let Some(file) = inner.voter_with(file_id) else {
                return;
            };
            let pause = match found {
                Ok(Found::Taken(name)) => {
                    tracing::info!(
                        "this node holds the tiebreaker: it can continue without the other one"
                    );
                    file.hold.taken();
                    file.name = Some(name);
                    file.see(name, at);
                    self.check_interval
                }
                Ok(Found::Seen(name)) => {
                    file.see(name, at);
                    self.name_read.notify_one();
                    match name.state {
                        State::Free => self.check_interval,
                        State::Held { .. } => again,
                    }
                }
                Ok(Found::Unwritable(name, error)) => {
                    (file.seen, file.returning) = (Some((name, at)), None);
                    file.note_problem(&error);
                    self.name_read.notify_one();
                    again
                }
                Ok(Found::SeenAfterRename(name)) => {
                    file.see(name, at);
                    again
                }
                Err(error) => {
                    if matches!(error, FolderError::NotRenamed) {
                        // The file has another name: an earlier rename was carried out, and its answer was lost.
                        file.returning = None;
                    }
                    file.note_problem(&error);
                    again
                }
            };
            file.poll_at = Instant::now() + pause;
        });
    }

    /// Lets `act` use the file, and returns its id, too. `None`: there is no file or no folder any more.
    fn with_file<T>(&self, act: impl FnOnce(&mut VoteFolder) -> T) -> Option<(VoteFileId, T)> {
        let (path, file_id) = {
            let inner = self.inner();
            (inner.folder.clone()?, inner.voter()?.file_id)
        };
        let mut open = self.open.lock();
        let same = open
            .take()
            .filter(|open| open.path == path && open.file_id == file_id);
        let open = open.insert(same.unwrap_or_else(|| OpenFile {
            file: VoteFolder::new(Arc::clone(&self.access), path.clone(), file_id, self.own),
            path,
            file_id,
        }));
        Some((file_id, act(&mut open.file)))
    }

    fn is_own(&self, name: &VoteFile) -> bool {
        matches!(name.state, State::Held { by, .. } if by == self.own)
    }

    /// Unix time in seconds.
    fn unix_time(&self) -> u64 {
        self.clock.now().as_millis() / 1000
    }
}

/// Takes the file. If another node was first, its name tells which one.
fn take(file: &mut VoteFolder, now: u64) -> Result<Found, FolderError> {
    match file.take(now) {
        Ok(name) => Ok(Found::Taken(name)),
        Err(FolderError::HeldByOther { .. } | FolderError::NotRenamed) => {
            file.poll().map(Found::SeenAfterRename)
        }
        Err(error) => Err(error),
    }
}
