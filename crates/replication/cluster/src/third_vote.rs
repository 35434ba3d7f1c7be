//! The third vote of two nodes: a file in a shared folder.
//!
//! For openraft it is a voter, and the node that holds the file answers for it (`link`). A node takes the file when the
//! other one is silent, and gives it back when that one has everything (`keeper`). The crate `third-vote` has the rules
//! for both; nothing here may answer for the file without them.
//!
//! A shared folder can hang for ever. So only one thread at a time uses it (`jobs`), and calls do not wait for it.

mod check;
mod jobs;
mod keeper;
mod link;
mod marking;
mod requests;
#[cfg(test)]
mod tests;

pub use check::CHECK_TIME;
pub use link::{FileLink, Link};
pub use requests::RaceError;

use crate::alone::Marker;
use crate::peers::Peers;
use hosts::Timestamp;
use hosts::error_chain::Chain;
use identity::clock::Clock;
use jobs::OpenFile;
use keeper::Attempts;
use parking_lot::{Mutex, MutexGuard};
use raft_store::disk::Work;
use raft_store::log::Log;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use third_vote::{FolderAccess, FolderError, Hold, State, VoteFile, VoteFileId};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, timeout};

/// The third vote, as this node uses it.
#[derive(Debug)]
pub struct ThirdVote {
    own: u64,
    log: Log,
    /// The end of the log when this node started. The file may have answered for all entries up to it.
    last_index_at_start: Option<u64>,
    marker: Arc<Marker>,
    peers: Arc<Peers>,
    access: Arc<dyn FolderAccess>,
    clock: Arc<dyn Clock>,
    work: Work,
    ask_after: Duration,
    check_interval: Duration,
    started: Instant,
    /// Locked for some instructions, never during a wait, an access to the folder or a read of Raft's metrics.
    inner: Mutex<Inner>,
    /// Locked only by the job that uses the folder, and before `inner`.
    open: Mutex<Option<OpenFile>>,
    /// Whether this node answers for the file.
    is_held: watch::Sender<bool>,
    /// Wakes the keeper.
    wake: Notify,
    /// Notified when the name of the file was read.
    name_read: Notify,
}

/// What a [`ThirdVote`] uses.
#[derive(Debug)]
pub struct ThirdVoteParts {
    /// The id of this node.
    pub own: u64,
    /// Its log: the file answers only for what is flushed there.
    pub log: Log,
    /// Marks this node while it has the file.
    pub marker: Arc<Marker>,
    /// The other nodes.
    pub peers: Arc<Peers>,
    pub access: Arc<dyn FolderAccess>,
    /// This node's clock, for reports.
    pub clock: Arc<dyn Clock>,
    /// Runs the accesses to the folder.
    pub work: Work,
    /// How long the other node must be silent before this one takes the file.
    pub ask_after: Duration,
    /// How often the name is read while both nodes are healthy, so that a broken folder is noticed before it is needed.
    /// This can wake the disk of the server.
    pub check_interval: Duration,
    /// The folder, if this node has one.
    pub folder: Option<PathBuf>,
}

/// What a node knows of the third vote, for the status.
#[derive(Clone, Debug, Default)]
pub struct VoteReport {
    /// The folder of this node.
    pub folder: Option<PathBuf>,
    /// The last name read, and when.
    pub seen: Option<(VoteFile, Timestamp)>,
    /// Why this node cannot use the file.
    pub problem: Option<String>,
    /// Whether the folder has not answered a job yet, for longer than a folder that is awake needs.
    pub is_waiting: bool,
    /// Why the last attempt of this node to create a file has failed.
    pub not_created: Option<String>,
}

#[derive(Debug, Default)]
struct Inner {
    folder: Option<PathBuf>,
    /// The file that votes, or the last one that did.
    file: Option<FileState>,
    /// Since when a job uses the folder.
    busy_since: Option<Instant>,
    /// Whether this node is about to end. It takes the file no more: it would leave with it.
    is_leaving: bool,
    /// Whether this process has looked for another one of the same node, and has found none. Until then it only reads the
    /// name of the file.
    is_only_instance: bool,
    /// The last index of the log when this process last tried to take the file.
    asked_at: Option<u64>,
    /// When a status last had the folder read.
    checked_at: Option<Instant>,
    /// Why the last attempt to create a file has failed.
    not_created: Option<String>,
}

/// A file that is a voter.
#[derive(Debug)]
struct FileState {
    file_id: VoteFileId,
    /// Whether the newest membership has it. Another leader may undo its removal, so the rest stays until there is another
    /// file.
    is_voter: bool,
    /// The node that votes beside this one.
    other: Option<u64>,
    hold: Hold,
    /// The name that this node gave to the file, while it holds it.
    name: Option<VoteFile>,
    /// The name that the file may still have after this node has ended its hold: the rename may have failed.
    returning: Option<VoteFile>,
    seen: Option<(VoteFile, Timestamp)>,
    problem: Option<String>,
    /// When to read the name again, unless this node holds the file. A node that ends gives the file back then instead.
    poll_at: Instant,
    attempts: Attempts,
    /// Whether the name is to be checked at once, because another node acts as if it held the file.
    is_doubted: bool,
}

/// After this time, a job that has not ended is reported. A sleeping disk needs up to 10 s.
const HANGS_AFTER: Duration = Duration::from_secs(10);

/// For this time after its start, a node does not take the file. openraft begins an election at once, but the other node may
/// lead, and needs a moment to connect.
const START_TIME: Duration = Duration::from_secs(1);

/// How long a node that ends waits until the other one has the file.
const LEAVE_TIME: Duration = Duration::from_secs(1);

impl ThirdVote {
    /// The third vote as a node sees it that has just started: it does not hold the file, whatever its name says.
    pub fn new(parts: ThirdVoteParts) -> Arc<Self> {
        let ThirdVoteParts {
            own,
            log,
            marker,
            peers,
            access,
            clock,
            work,
            ask_after,
            check_interval,
            folder,
        } = parts;
        Arc::new(Self {
            own,
            last_index_at_start: log.state().last.map(|last| last.index),
            log,
            marker,
            peers,
            access,
            clock,
            work,
            ask_after,
            check_interval,
            started: Instant::now(),
            inner: Mutex::new(Inner {
                folder,
                ..Inner::default()
            }),
            open: Mutex::default(),
            is_held: watch::Sender::new(false),
            wake: Notify::new(),
            name_read: Notify::new(),
        })
    }

    /// The folder of this node.
    pub fn folder(&self) -> Option<PathBuf> {
        self.inner().folder.clone()
    }

    /// Uses another folder from now on, or none.
    pub fn set_folder(&self, folder: Option<PathBuf>) {
        self.change(|inner| {
            (inner.folder, inner.not_created) = (folder, None);
            if let Some(file) = &mut inner.file {
                (file.problem, file.poll_at) = (None, Instant::now());
            }
        });
        self.wake.notify_one();
    }

    /// Records why this node could not create a file, for the status.
    pub fn note_not_created(&self, why: String) {
        self.inner().not_created = Some(why);
    }

    /// Whether the newest membership has a file that votes beside this node.
    pub fn is_voter(&self) -> bool {
        self.inner().voter().is_some()
    }

    /// Whether this node holds the file and answers for it.
    pub fn is_held(&self) -> bool {
        *self.is_held.borrow()
    }

    /// The last index of the log when this process last tried to take the file.
    pub fn asked_at(&self) -> Option<u64> {
        self.inner().asked_at
    }

    /// Has the name of the file checked soon, if this node has taken it. Returns whether it has: unlike [`Self::is_held`],
    /// also while it tries to give it back.
    pub(crate) fn doubt(&self) -> bool {
        let mut inner = self.inner();
        let file = inner.file.as_mut().filter(|file| file.name.is_some());
        file.map(|file| file.is_doubted = true).is_some()
    }

    /// Why this node could not continue alone now; `None` if it could, or if there is no third vote.
    pub fn unavailable_reason(&self) -> Option<String> {
        let inner = self.inner();
        let file = inner.voter().filter(|file| file.name.is_none())?;
        inner.problem().or_else(|| match file.seen?.0.state {
            State::Held { by, since } if by != self.own => {
                let peer = self.peers.get(by);
                let name = peer.map_or_else(|| format!("node {by}"), |peer| peer.name().to_owned());
                let since = Timestamp::from_millis(since.saturating_mul(1000));
                Some(format!("{name} has had it since {}", since.short()))
            }
            _ => None,
        })
    }

    /// What this node knows of the third vote.
    pub fn report(&self) -> VoteReport {
        let inner = self.inner();
        let file = inner.voter();
        VoteReport {
            folder: inner.folder.clone(),
            seen: file.and_then(|file| file.seen),
            problem: inner.problem(),
            is_waiting: file.is_some() && inner.is_waiting(),
            not_created: inner.not_created.clone(),
        }
    }

    /// Prepares the end of this node. From now on it does not take the file. If it holds the file and the other node
    /// answers, this waits until that node could have it, for a second at most.
    pub async fn leave(&self) {
        self.change(|inner| {
            inner.is_leaving = true;
            if let Some(file) = &mut inner.file {
                // An earlier attempt to give it back may have failed.
                file.poll_at = Instant::now();
            }
        });
        self.wake.notify_one();
        let given_back = async {
            while self.is_giving_back() {
                sleep(keeper::RELEASE_INTERVAL).await;
            }
        };
        if timeout(LEAVE_TIME, given_back).await.is_err() {
            tracing::warn!(
                "this node could not give the tiebreaker back: the other one may need it for changes"
            );
        }
    }

    /// Whether the file may have this node's name, although the other node could have it.
    fn is_giving_back(&self) -> bool {
        let inner = self.inner();
        let Some(file) = inner.voter() else {
            return false;
        };
        let answers = |other| !self.peers.is_silent(other, self.ask_after);
        let may_have_name = file.name.or(file.returning).is_some() || inner.busy_since.is_some();
        may_have_name && file.other.is_some_and(answers)
    }

    /// When the other node will have been silent for so long that this one may take the file, if that is still ahead.
    pub(crate) fn ask_at(&self) -> Option<Instant> {
        let other = self.inner().voter()?.other?;
        Some(self.peers.last_heard(other)? + self.ask_after).filter(|at| *at > Instant::now())
    }

    /// Takes the file if the other node is silent, and waits for the result. A caller that gives up loses nothing: the job
    /// continues.
    async fn ask(self: &Arc<Self>) {
        let slot = self.change(|inner| match self.may_take(inner) {
            true => self.occupy(inner),
            false => None,
        });
        if let Some(slot) = slot {
            let last = self.log.state().last;
            self.inner().asked_at = last.map(|last| last.index);
            self.run_job(slot, Self::take).await;
        }
    }

    /// Whether this node lacks the file and needs it, and the last attempt is long enough ago. This counts as an attempt.
    fn may_take(&self, inner: &mut Inner) -> bool {
        let is_able = inner.folder.is_some()
            && inner.busy_since.is_none()
            && !inner.is_leaving
            && self.started.elapsed() >= START_TIME;
        let file = inner.file.as_mut().filter(|file| file.is_voter && is_able);
        let Some(file) = file.filter(|file| file.name.is_none()) else {
            return false;
        };
        let silent = |other| self.peers.is_silent(other, self.ask_after);
        let heard = file.other.and_then(|other| self.peers.last_heard(other));
        file.other.is_none_or(silent) && file.attempts.begin(heard)
    }

    /// Follows the newest membership: `voter` is its file, with the node that votes beside this one.
    fn set_voter(&self, voter: Option<(VoteFileId, Option<u64>)>) {
        self.change(|inner| match voter {
            Some((file_id, other)) => {
                inner.not_created = None;
                let known = inner.file.take().filter(|file| file.file_id == file_id);
                let file = known.unwrap_or_else(|| FileState::new(file_id));
                inner.file = Some(FileState {
                    is_voter: true,
                    other,
                    ..file
                });
            }
            None => {
                if let Some(file) = inner.file.as_mut().filter(|file| file.is_voter) {
                    file.is_voter = false;
                    file.lose();
                }
            }
        });
    }

    /// Changes the state, and tells those that wait for the file.
    fn change<T>(&self, change: impl FnOnce(&mut Inner) -> T) -> T {
        let mut inner = self.inner();
        let result = change(&mut inner);
        let is_held = inner.voter().is_some_and(|file| file.hold.is_held());
        self.is_held
            .send_if_modified(|held| std::mem::replace(held, is_held) != is_held);
        result
    }

    fn inner(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock()
    }
}

impl Inner {
    /// The file, if it is a voter.
    fn voter(&self) -> Option<&FileState> {
        self.file.as_ref().filter(|file| file.is_voter)
    }

    /// The file with this `file_id`, if it is a voter.
    fn voter_with(&mut self, file_id: VoteFileId) -> Option<&mut FileState> {
        let file = self.file.as_mut();
        file.filter(|file| file.is_voter && file.file_id == file_id)
    }

    /// Why this node cannot use the file.
    fn problem(&self) -> Option<String> {
        let file = self.voter()?;
        let Some(folder) = &self.folder else {
            return Some("this node has no folder for it".into());
        };
        let hangs = |since: Instant| since.elapsed() >= HANGS_AFTER;
        match self.busy_since.is_some_and(hangs) {
            true => Some(format!("{} does not answer", folder.display())),
            false => file.problem.clone(),
        }
    }
}

impl FileState {
    fn new(file_id: VoteFileId) -> Self {
        Self {
            file_id,
            is_voter: false,
            other: None,
            hold: Hold::default(),
            name: None,
            returning: None,
            seen: None,
            problem: None,
            poll_at: Instant::now(),
            attempts: Attempts::default(),
            is_doubted: false,
        }
    }

    /// From now on, nothing is answered for the file. The next poll finds out whose name it has.
    fn lose(&mut self) {
        self.hold.lose();
        (self.name, self.returning) = (None, None);
        self.poll_at = Instant::now();
    }

    fn see(&mut self, name: VoteFile, at: Timestamp) {
        self.seen = Some((name, at));
        (self.returning, self.problem) = (None, None);
    }

    fn note_problem(&mut self, error: &FolderError) {
        let problem = Chain(error).to_string();
        if self.problem.as_ref() != Some(&problem) {
            tracing::warn!(%problem, "cannot use the tiebreaker");
        }
        self.problem = Some(problem);
    }
}
