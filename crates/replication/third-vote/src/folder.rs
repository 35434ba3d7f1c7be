//! One vote file, as one node uses it: poll, take, confirm, give back.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use thiserror::Error;

use crate::{FolderAccess, Pair, State, VoteFile, VoteFileId};

/// One vote file, as one node uses it. Its functions block, perhaps for ever.
#[derive(Debug)]
pub struct VoteFolder {
    access: Arc<dyn FolderAccess>,
    path: PathBuf,
    file_id: VoteFileId,
    own: u64,
    /// The highest number seen.
    known: u64,
    /// The highest number that this process has tried to take the file with.
    tried: u64,
}

impl VoteFolder {
    /// The file with this id in the folder `path`, for the node `own`. Reads nothing yet.
    pub fn new(
        access: Arc<dyn FolderAccess>,
        path: PathBuf,
        file_id: VoteFileId,
        own: u64,
    ) -> Self {
        Self {
            access,
            path,
            file_id,
            own,
            known: 0,
            tried: 0,
        }
    }

    /// Creates the file, free, with number 0.
    ///
    /// # Errors
    ///
    /// [`FolderError::Folder`].
    pub fn create(&self, pair: Pair) -> Result<(), FolderError> {
        let file = VoteFile {
            file_id: self.file_id,
            pair,
            number: 0,
            state: State::Free,
        };
        let created = self.access.create(&self.path, &file.to_string(), TEXT);
        created.map_err(|cause| self.failed("create a file in", cause))
    }

    /// Reads the name.
    ///
    /// # Errors
    ///
    /// [`FolderError::Missing`], [`Several`](FolderError::Several), [`Older`](FolderError::Older) or
    /// [`Folder`](FolderError::Folder).
    pub fn poll(&mut self) -> Result<VoteFile, FolderError> {
        let found = self.read()?;
        if found.number < self.known {
            return Err(FolderError::Older {
                known: self.known,
                found: found.number,
            });
        }
        self.known = found.number;
        Ok(found)
    }

    /// Takes the file: from `Free`, or once more from this node's own name, of which `since` stays. Only after `Ok` may
    /// this node answer for it. `now` is Unix time in seconds.
    ///
    /// # Errors
    ///
    /// Any [`FolderError`]. After an error, the file may have been taken all the same; the next call finds out.
    pub fn take(&mut self, now: u64) -> Result<VoteFile, FolderError> {
        let found = self.poll()?;
        if !found.pair.has(self.own) {
            return Err(FolderError::OtherPair);
        }
        let since = match found.state {
            State::Free => now,
            State::Held { by, since } if by == self.own => since,
            State::Held { by, since } => return Err(FolderError::HeldByOther { by, since }),
        };
        self.take_from(
            &found,
            State::Held {
                by: self.own,
                since,
            },
        )
    }

    /// Renames to `Free`. The caller has stopped answering.
    ///
    /// # Errors
    ///
    /// [`FolderError::NotRenamed`] or [`Folder`](FolderError::Folder). The file may still have this node's name: it is
    /// taken again, and then given back.
    pub fn give_back(&mut self, held: &VoteFile) -> Result<(), FolderError> {
        self.rename(
            held,
            &VoteFile {
                number: held.number + 1,
                state: State::Free,
                ..*held
            },
        )
    }

    /// Checks that the name is still the one that this node gave it.
    ///
    /// # Errors
    ///
    /// [`FolderError::Missing`], [`Several`](FolderError::Several), [`NotRenamed`](FolderError::NotRenamed) or
    /// [`Folder`](FolderError::Folder). The caller continues to answer: the server may be off, and the other node has not
    /// taken the file.
    pub fn confirm(&mut self, held: &VoteFile) -> Result<Confirmed, FolderError> {
        let found = self.read()?;
        if found == *held {
            return Ok(Confirmed::Same);
        }
        if self.is_of_other(&found) {
            return Ok(Confirmed::Lost(found));
        }
        if found.state != State::Free && found.number > self.tried.max(held.number) {
            return Ok(Confirmed::Copy(found));
        }
        match self.take_from(&found, held.state) {
            // The other node may have found the older name, too.
            Err(FolderError::NotRenamed) => {
                let found = self.read()?;
                if self.is_of_other(&found) {
                    Ok(Confirmed::Lost(found))
                } else {
                    Err(FolderError::NotRenamed)
                }
            }
            taken => taken.map(Confirmed::Again),
        }
    }

    /// Removes all names with this id.
    ///
    /// # Errors
    ///
    /// [`FolderError::Folder`]. Names that are gone already are none.
    pub fn delete(&mut self) -> Result<(), FolderError> {
        for name in self.names()? {
            match self.access.remove(&self.path, &name) {
                Err(cause) if cause.kind() != io::ErrorKind::NotFound => {
                    return Err(self.failed("remove a file from", cause));
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// The only place where a node gets the file: its own rename from exactly `from` was answered "done", and a new
    /// listing shows exactly the new name. Some clients answer "done" although the other node was first, and in a
    /// synchronised folder both nodes rename.
    fn take_from(&mut self, from: &VoteFile, state: State) -> Result<VoteFile, FolderError> {
        let taken = VoteFile {
            number: self.known.max(from.number) + 1,
            state,
            ..*from
        };
        self.tried = self.tried.max(taken.number);
        self.rename(from, &taken)?;
        match self.read() {
            Ok(found) if found == taken => {
                self.known = taken.number;
                Ok(taken)
            }
            Err(error @ FolderError::Folder { .. }) => Err(error),
            _ => Err(FolderError::NotRenamed),
        }
    }

    fn rename(&self, from: &VoteFile, to: &VoteFile) -> Result<(), FolderError> {
        let renamed = self
            .access
            .rename(&self.path, &from.to_string(), &to.to_string());
        renamed.map_err(|cause| match cause.kind() {
            io::ErrorKind::NotFound => FolderError::NotRenamed,
            _ => self.failed("rename a file in", cause),
        })
    }

    /// The only file with this id, whatever its number is.
    fn read(&self) -> Result<VoteFile, FolderError> {
        match self.names()?.as_slice() {
            [] => Err(FolderError::Missing),
            [name] => VoteFile::parse(name).ok_or(FolderError::Several),
            _ => Err(FolderError::Several),
        }
    }

    fn names(&self) -> Result<Vec<String>, FolderError> {
        let mut names = self
            .access
            .list(&self.path)
            .map_err(|cause| self.failed("read", cause))?;
        let prefix = VoteFile::prefix(self.file_id);
        names.retain(|name| name.starts_with(&prefix));
        Ok(names)
    }

    fn is_of_other(&self, file: &VoteFile) -> bool {
        matches!(file.state, State::Held { by, .. } if by != self.own)
    }

    fn failed(&self, doing: &'static str, cause: io::Error) -> FolderError {
        FolderError::Folder {
            doing,
            path: self.path.clone(),
            cause,
        }
    }
}

/// What a node that holds the file has found.
#[derive(Debug, PartialEq, Eq)]
pub enum Confirmed {
    /// The name is unchanged.
    Same,
    /// An older name was back (a restored backup, a forgotten rename): renamed again, to this.
    Again(VoteFile),
    /// The other node has it: both may have gone on alone. The caller stops answering at once.
    Lost(VoteFile),
    /// It has this node's id and a newer number, which this process has not given: a copy of the node has taken it. The
    /// caller stops answering at once, and for good.
    Copy(VoteFile),
}

/// Why a node does not have the third vote.
#[derive(Debug, Error)]
pub enum FolderError {
    /// No name has the id. It counts as no vote: the folder may not be mounted.
    #[error("the tiebreaker file is not in the folder: is it mounted?")]
    Missing,
    /// More than one name has the id, or the only one is none that a node gives.
    #[error("the folder has several tiebreaker files, or a renamed one")]
    Several,
    /// The number is lower than one that this node has seen.
    #[error(
        "the tiebreaker file was restored from a backup: its number is {found}, and was {known}"
    )]
    Older { known: u64, found: u64 },
    /// The other node has taken the file.
    #[error("the other node holds the tiebreaker")]
    HeldByOther {
        /// Its id.
        by: u64,
        /// Unix time in seconds.
        since: u64,
    },
    /// This node is not in the pair.
    #[error("the tiebreaker belongs to two other nodes")]
    OtherPair,
    /// The other node was first, or the answer does not fit the folder.
    #[error("the tiebreaker file could not be renamed: another node was first")]
    NotRenamed,
    /// An operation failed.
    #[error("cannot {doing} {path}")]
    Folder {
        /// What was tried, as a verb that the path follows.
        doing: &'static str,
        path: PathBuf,
        #[source]
        cause: io::Error,
    },
}

/// The content of the file, for people.
const TEXT: &str = "This file is the third vote of two router-hosts nodes, and its name says which of them holds it. \
     Do not copy, rename, change or restore it.\n";

#[cfg(test)]
mod tests;
