//! Converts the journals of `migrate`, which versions up to 0.10 had, into that of the job.
//!
//! The migrated names are in the cluster. Only the edits of /etc/hosts still matter, because cloud-init reverses them.

use super::journal::{self, Journal, read_private};
use crate::system::{files, remove_file};
use dnsmasq::SYSTEM_HOSTS;
use entries::Edit;
use reports::failure::Failure;
use serde::Deserialize;

/// The edits by which the job and earlier migrations have disabled entries in /etc/hosts.
pub fn lasting_edits() -> Result<Vec<Edit>, Failure> {
    let path = journal::directory().join(RESOLVER_FILE);
    let old = read_private::<OldJournal>(&path)?;
    // The job saves its journal while it has this lock. Without the lock, a later call converts.
    let lock = if old.is_some() { super::lock()? } else { None };

    let mut journal = Journal::read()?;
    if let Some(old) = old {
        let is_finished = old.is_finished();
        journal.migrated = old.edits_of_hosts();
        if lock.is_some() && is_finished {
            journal.save()?;
            remove_file(&path).map_err(|cause| files::unusable(&path, cause))?;
        }
    }

    let of_job = journal.groups().flat_map(|group| &group.excerpts);
    let all = journal.migrated.iter().chain(of_job);
    Ok(all
        .filter(|edit| edit.path == SYSTEM_HOSTS)
        .cloned()
        .collect())
}

#[derive(Deserialize)]
struct OldJournal {
    /// The oldest first.
    moves: Vec<Migration>,
}

#[derive(Deserialize)]
struct Migration {
    phase: Phase,
    edits: Vec<Edit>,
    /// Whether a removal of the package has enabled the entries of this and all earlier migrations again.
    #[serde(default)]
    is_given_back: bool,
}

#[derive(PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Phase {
    Moving,
    Done,
    RollingBack,
}

impl OldJournal {
    /// An unfinished journal stays, so that version 0.10 can still complete or undo its migration.
    fn is_finished(&self) -> bool {
        self.moves.iter().all(|record| record.phase == Phase::Done)
    }

    fn edits_of_hosts(self) -> Vec<Edit> {
        if self.moves.last().is_some_and(|last| last.is_given_back) {
            return Vec::new();
        }
        let completed = self
            .moves
            .into_iter()
            .filter(|record| record.phase == Phase::Done);
        let edits = completed.flat_map(|record| record.edits);
        edits.filter(|edit| edit.path == SYSTEM_HOSTS).collect()
    }
}

const RESOLVER_FILE: &str = "resolver.json";
