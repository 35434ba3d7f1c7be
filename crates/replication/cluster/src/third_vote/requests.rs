//! What a change of the members does in the folder: test it, and create, find and remove files.
//!
//! These jobs take their turn with those of `jobs`, and their callers wait for them.

use super::ThirdVote;
use raft_store::blocking::run_on_thread;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use third_vote::{FolderError, Pair, RaceResult, Racer, Step, VoteFile, VoteFileId, VoteFolder};
use tokio::time::{Instant, sleep, timeout_at};

/// Why a race in the folder has no result.
#[derive(Debug, thiserror::Error)]
pub enum RaceError {
    /// This node has no folder.
    #[error("it has no tiebreaker folder")]
    NoFolder,
    /// The folder would fail together with this node.
    #[error("{} is on a disk of this machine, and would fail with it: use a folder of a third machine", .0.display())]
    Local(PathBuf),
    /// The folder took too long.
    #[error("the folder does not answer in time")]
    Late,
    /// The folder cannot be used.
    #[error(transparent)]
    Folder(#[from] FolderError),
}

/// How long a single access may take, with the wait for others. A sleeping disk needs up to 10 s.
const ACCESS_TIME: Duration = Duration::from_secs(15);

/// How often a request checks whether the folder is free.
const TURN_INTERVAL: Duration = Duration::from_millis(20);

/// The pause between two steps of a race, so that both nodes look at a name before either changes it. It differs between
/// the node that prepares the file and the other one: with equal pauses, they could take turns and never meet.
const STEP_PAUSES: [Duration; 2] = [Duration::from_millis(2), Duration::from_millis(3)];

/// The pause while the other node has not begun.
const START_INTERVAL: Duration = Duration::from_millis(20);

/// How long before its deadline a race ends, so that there is time to remove its file.
const CLEANING_TIME: Duration = Duration::from_secs(2);

impl ThirdVote {
    /// Creates a file for two nodes. It is free.
    ///
    /// # Errors
    /// The folder is missing or cannot be written.
    pub async fn create(
        self: &Arc<Self>,
        file_id: VoteFileId,
        pair: Pair,
    ) -> Result<(), FolderError> {
        self.access(file_id, move |file| file.create(pair)).await
    }

    /// Reads the name of the file with this id.
    ///
    /// # Errors
    /// It is not in the folder, it is older than the one that this node knows, or the folder cannot be read.
    pub async fn look_for(self: &Arc<Self>, file_id: VoteFileId) -> Result<VoteFile, FolderError> {
        // Before the poll, because the other node may rename the file at any time.
        let seen = self.inner().voter_with(file_id).and_then(|file| file.seen);
        let known = seen.map_or(0, |(name, _)| name.number);
        let file = self.access(file_id, VoteFolder::poll).await?;
        match file.number {
            found if found < known => Err(FolderError::Older { known, found }),
            _ => Ok(file),
        }
    }

    /// Removes the file with this id. The caller has removed it from the members.
    ///
    /// # Errors
    /// The folder is missing or cannot be written.
    pub async fn delete(self: &Arc<Self>, file_id: VoteFileId) -> Result<(), FolderError> {
        self.access(file_id, VoteFolder::delete).await
    }

    /// Races with another node for a test file. Both call this with the same `token`, and one of them `prepares` the file.
    /// `is_loopback`: both are on one machine, so the folder may be, too.
    ///
    /// # Errors
    /// [`RaceError`]. A race that was lost is a result, not an error.
    pub async fn race(
        self: &Arc<Self>,
        token: u128,
        rounds: u32,
        prepares: bool,
        is_loopback: bool,
        deadline: Instant,
    ) -> Result<RaceResult, RaceError> {
        let folder = self.folder().ok_or(RaceError::NoFolder)?;
        let (access, path) = (Arc::clone(&self.access), folder.clone());
        let is_local = self
            .in_turn(deadline, move || access.is_local(&path))
            .await?;
        let is_local = is_local.map_err(|cause| cannot("find", &folder, cause))?;
        if is_local && !is_loopback {
            return Err(RaceError::Local(folder));
        }
        let racer = || Racer::new(Arc::clone(&self.access), folder.clone(), token, self.own);
        let end = deadline.checked_sub(CLEANING_TIME).unwrap_or(deadline);
        let raced = self.run_race(racer(), rounds, prepares, end).await;
        // The other node notices that the file is gone, and has ended then, too.
        let cleaner = racer();
        let removed = self.in_turn(deadline, move || cleaner.clean_up()).await;
        let result = raced?;
        removed??;
        Ok(result)
    }

    /// Races until the last round or `deadline`. The file stays.
    async fn run_race(
        self: &Arc<Self>,
        mut racer: Racer,
        rounds: u32,
        prepares: bool,
        deadline: Instant,
    ) -> Result<RaceResult, RaceError> {
        let [first, second] = STEP_PAUSES;
        let pause = if prepares { first } else { second };
        let mut step: Result<Step, FolderError> = Ok(Step::Continues);
        if prepares {
            (racer, step) = self
                .on(racer, deadline, |racer| {
                    racer.prepare().map(|()| Step::Continues)
                })
                .await?;
        }
        loop {
            match step? {
                Step::Continues => sleep(pause).await,
                Step::Waits => sleep(START_INTERVAL).await,
                Step::Over => return Ok(racer.finish()),
            }
            if Instant::now() >= deadline {
                return Err(RaceError::Late);
            }
            (racer, step) = self
                .on(racer, deadline, move |racer| racer.step(rounds))
                .await?;
        }
    }

    /// Lets `act` use `racer`, and returns it.
    async fn on<T: Send + 'static>(
        self: &Arc<Self>,
        mut racer: Racer,
        deadline: Instant,
        act: impl FnOnce(&mut Racer) -> T + Send + 'static,
    ) -> Result<(Racer, T), RaceError> {
        let act = move || {
            let result = act(&mut racer);
            (racer, result)
        };
        self.in_turn(deadline, act).await
    }

    /// Lets `act` use the file with this id.
    async fn access<T: Send + 'static>(
        self: &Arc<Self>,
        file_id: VoteFileId,
        act: impl FnOnce(&mut VoteFolder) -> Result<T, FolderError> + Send + 'static,
    ) -> Result<T, FolderError> {
        let folder = self.folder().ok_or(FolderError::Missing)?;
        let mut file = VoteFolder::new(Arc::clone(&self.access), folder.clone(), file_id, self.own);
        let deadline = Instant::now() + ACCESS_TIME;
        let done = self.in_turn(deadline, move || act(&mut file)).await;
        done.unwrap_or_else(|late| Err(cannot("use", &folder, io::Error::other(late))))
    }

    /// Runs `act` on a thread of its own, after the current job.
    async fn in_turn<T: Send + 'static>(
        self: &Arc<Self>,
        deadline: Instant,
        act: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, RaceError> {
        let done = async {
            let slot = loop {
                let free = self.change(|inner| self.occupy(inner));
                match free {
                    Some(slot) => break slot,
                    None => sleep(TURN_INTERVAL).await,
                }
            };
            let act = move || {
                let _slot = slot;
                act()
            };
            run_on_thread(self.work, "third-vote", act).await
        };
        let done = timeout_at(deadline, done).await;
        let done = done.map_err(|_| RaceError::Late)?;
        done.map_err(|cause| match self.folder() {
            Some(folder) => RaceError::Folder(cannot("use", &folder, cause)),
            None => RaceError::NoFolder,
        })
    }
}

pub(super) fn cannot(doing: &'static str, folder: &Path, cause: io::Error) -> FolderError {
    FolderError::Folder {
        doing,
        path: folder.to_owned(),
        cause,
    }
}
