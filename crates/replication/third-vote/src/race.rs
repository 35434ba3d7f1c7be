//! A race of two nodes for a test file. It shows whether the folder lets exactly one of them win each rename, as the third
//! vote needs it, whatever the server, the mount options and the programs that copy files there are.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use thiserror::Error;

use crate::{FolderAccess, FolderError};

/// One node's part in a race for a test file, in steps. Each blocks.
///
/// The file's name ends in a number and the node that gave it. Between two steps, the caller waits some milliseconds: so
/// both nodes read before either renames, and on a fast disk neither finishes before the other has begun.
#[derive(Debug)]
pub struct Racer {
    access: Arc<dyn FolderAccess>,
    folder: PathBuf,
    /// What the names of this race begin with.
    prefix: String,
    own: u64,
    /// When this node began to wait for the other one; `None` before the first step.
    waits_since: Option<Instant>,
    /// Since when the other node takes part: it has created the file, or has renamed the one that this node created.
    begun: Option<Instant>,
    /// The name that was read last, and its number.
    seen: Option<(String, u32)>,
    result: RaceResult,
}

impl Racer {
    /// The part of the node `own` in the race with this random `token`.
    pub fn new(access: Arc<dyn FolderAccess>, folder: PathBuf, token: u128, own: u64) -> Self {
        let prefix = format!("router-hosts-test-{token:032x}.");
        let result = RaceResult::default();
        Self {
            access,
            folder,
            prefix,
            own,
            waits_since: None,
            begun: None,
            seen: None,
            result,
        }
    }

    /// Creates the test file. One of the two nodes calls it.
    ///
    /// # Errors
    ///
    /// [`FolderError::Folder`].
    pub fn prepare(&self) -> Result<(), FolderError> {
        let text = "router-hosts tests this folder, and removes this file in some seconds.\n";
        let created = self.access.create(&self.folder, &self.name(0), text);
        created.map_err(|cause| self.failed("create a file in", cause))
    }

    /// Reads the name, or tries the rename from the name that it read last. They are separate steps, so that both
    /// nodes read before either renames. The race is over after `rounds` renames, or 8 s on a slow server; or if the
    /// other node does not take part within 10 s.
    ///
    /// # Errors
    ///
    /// [`FolderError::Folder`].
    pub fn step(&mut self, rounds: u32) -> Result<Step, FolderError> {
        if self.begun.is_some_and(|begun| begun.elapsed() >= RACE_TIME) {
            return Ok(Step::Over);
        }
        if let Some((from, number)) = self.seen.take() {
            self.rename(&from, number + 1)?;
            return Ok(Step::Continues);
        }
        let newest = self.names()?.into_iter().filter_map(|name| {
            let (number, by) = name.strip_prefix(&self.prefix)?.split_once('.')?;
            Some((number.parse::<u32>().ok()?, by.parse::<u64>().ok()?, name))
        });
        match newest.max() {
            // The other node has removed the file.
            None if self.begun.is_some() => Ok(Step::Over),
            None => Ok(self.wait()),
            Some((number, ..)) if number >= rounds => Ok(Step::Over),
            // The other node makes the first rename, so that neither runs alone.
            Some((0, by, _)) if by == self.own => Ok(self.wait()),
            Some((number, _, name)) => {
                self.begun.get_or_insert_with(Instant::now);
                self.seen = Some((name, number));
                Ok(Step::Continues)
            }
        }
    }

    /// Removes the files of this race.
    ///
    /// # Errors
    ///
    /// [`FolderError::Folder`].
    pub fn clean_up(&self) -> Result<(), FolderError> {
        for name in self.names()? {
            match self.access.remove(&self.folder, &name) {
                // The other node removes them, too, or renames at this moment.
                Err(cause) if cause.kind() != io::ErrorKind::NotFound => {
                    return Err(self.failed("remove a file from", cause));
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// What this node has won and lost so far.
    pub fn finish(self) -> RaceResult {
        self.result
    }

    fn wait(&mut self) -> Step {
        let since = *self.waits_since.get_or_insert_with(Instant::now);
        if since.elapsed() < START_WAIT {
            Step::Waits
        } else {
            Step::Over
        }
    }

    fn rename(&mut self, from: &str, number: u32) -> Result<(), FolderError> {
        let to = self.name(number);
        let begun = Instant::now();
        let renamed = self.access.rename(&self.folder, from, &to);
        let time = begun.elapsed();
        self.result.slowest = self.result.slowest.max(time);
        self.result.total += time;
        // The same rule as for the third vote: "done" counts only if a new listing shows exactly this name.
        let has_won = match renamed {
            Ok(()) => self.names()? == [to],
            Err(cause) if cause.kind() == io::ErrorKind::NotFound => false,
            Err(cause) => return Err(self.failed("rename a file in", cause)),
        };
        let numbers = if has_won {
            &mut self.result.won
        } else {
            &mut self.result.lost
        };
        numbers.push(number);
        Ok(())
    }

    fn name(&self, number: u32) -> String {
        format!("{}{number}.{}", self.prefix, self.own)
    }

    fn names(&self) -> Result<Vec<String>, FolderError> {
        let mut names = self
            .access
            .list(&self.folder)
            .map_err(|cause| self.failed("read", cause))?;
        names.retain(|name| name.starts_with(&self.prefix));
        Ok(names)
    }

    fn failed(&self, doing: &'static str, cause: io::Error) -> FolderError {
        FolderError::Folder {
            doing,
            path: self.folder.clone(),
            cause,
        }
    }
}

/// What a node does after a step.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Step {
    /// The next step.
    Continues,
    /// The same step again: the other node has not created or not renamed the file yet.
    Waits,
    /// Nothing more.
    Over,
}

/// The numbers that a node has won and lost, and the time of its renames.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct RaceResult {
    /// The numbers that it gave to the file.
    pub won: Vec<u32>,
    /// The numbers that it tried to give to the file.
    pub lost: Vec<u32>,
    /// The slowest rename.
    pub slowest: Duration,
    /// All renames, those that were lost, too.
    pub total: Duration,
}

/// Whether the folder can have a third vote, from the results of both nodes.
///
/// # Errors
///
/// Both nodes won one number, one node never saw the file, or they met fewer than 3 times.
pub fn judge(results: &[RaceResult; 2]) -> Result<(), Fault> {
    let [one, other] = results;
    let both = |some: &[u32], others: &[u32]| some.iter().filter(|n| others.contains(n)).count();
    if both(&one.won, &other.won) > 0 {
        return Err(Fault::BothWon);
    }
    if results
        .iter()
        .any(|result| result.won.is_empty() && result.lost.is_empty())
    {
        return Err(Fault::NotShared);
    }
    let met = both(&one.won, &other.lost) + both(&one.lost, &other.won);
    if met < MEETINGS_MIN {
        Err(Fault::NeverMet)
    } else {
        Ok(())
    }
}

/// Why a folder cannot have a third vote.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Error)]
pub enum Fault {
    /// Two nodes would answer for one file.
    #[error("both nodes won a race for one file: the folder is synchronised or replicated")]
    BothWon,
    /// A node never saw the file.
    #[error(
        "one node does not see the file that the other created: is it the same folder? If so, {NO_CACHE}"
    )]
    NotShared,
    /// The result proves nothing.
    #[error("the nodes never met in the folder: try again; if that fails, {NO_CACHE}")]
    NeverMet,
}

/// The next step if a node may have read the folder from a cache, which only a mount option turns off.
const NO_CACHE: &str = "mount it on both machines without a cache of file names: sshfs with `-o dir_cache=no`, SMB with \
                        `-o nohandlecache`";

/// How long a node waits for the other one at the start. A sleeping disk needs up to 10 s.
const START_WAIT: Duration = Duration::from_secs(10);
/// The longest race. A disk that flushes each rename makes some ten rounds per second.
const RACE_TIME: Duration = Duration::from_secs(8);
/// How often one must have won what the other has lost.
const MEETINGS_MIN: usize = 3;

#[cfg(test)]
mod tests;
