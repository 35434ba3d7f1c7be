//! The journal of the job: the change in progress, the disabled entries, and the failures. It is one private file.

use super::pacing::Pacing;
use crate::resolver::renewal::Reversal;
use crate::system::{files, remove_file};
use entries::{DisabledGroup, Edit};
use findings::faults::delay::Delay;
use identity::new_file::NewFile;
use node_config::image::system_directory;
use reports::failure::{Failure, reasons};
use resolving::following::job::{JobReport, ReportedEntry};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{DirBuilder, File};
use std::io::{self, BufReader, ErrorKind, Read as _, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Journal {
    /// A change that may have been written, and that the resolver may not have loaded.
    pub(super) begun: Option<Attempt>,
    failures: Failures,
    /// The number of changes in a row that were taken back, and are repeated.
    repetitions: u8,
    /// The oldest first. Only the last group of each name is kept.
    disabled: Vec<(u64, DisabledGroup)>,
    pub(super) pacing: Pacing,
    /// The edits of /etc/hosts by the migrations of versions up to 0.10.
    pub(super) migrated: Vec<Edit>,
}

/// A change as the journal stores it.
#[derive(Serialize, Deserialize)]
pub(super) struct Attempt {
    pub(super) groups: Vec<DisabledGroup>,
    /// The changes of the derived lines, as text.
    pub(super) lines: Option<String>,
    /// How to take those changes back.
    pub(super) reversal: Option<Reversal>,
    /// Whether the resolver answered this machine before it.
    #[serde(default)]
    pub(super) must_answer: bool,
    /// The hash of the user's entries and settings before it.
    pub(super) statements: u64,
}

/// The changes that were taken back, and are not repeated.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Failures {
    /// As in each of their attempts.
    statements: u64,
    /// The keys of their entries, each with its obstacle.
    pub(super) keys: BTreeMap<String, String>,
    /// The lines of the last one that had any.
    pub(super) lines: Option<String>,
}

impl Journal {
    pub(super) fn read() -> Result<Self, Failure> {
        Ok(read_private(&Self::path())?.unwrap_or_default())
    }

    pub(super) fn save(&self) -> Result<(), Failure> {
        let write = || write_private(&Self::path(), &serde_json::to_vec(self)?);
        write().map_err(|cause| files::unusable(&Self::path(), cause))
    }

    fn path() -> PathBuf {
        directory().join("edits.json")
    }

    pub(super) const fn is_interrupted(&self) -> bool {
        self.begun.is_some()
    }

    /// Whether the last change was taken back, and is tried again.
    pub(super) const fn is_repeating(&self) -> bool {
        self.repetitions > 0
    }

    /// The groups that are disabled, or may be, the oldest first.
    pub(super) fn groups(&self) -> impl Iterator<Item = &DisabledGroup> {
        let begun = self.begun.iter().flat_map(|attempt| &attempt.groups);
        self.disabled.iter().map(|(_, group)| group).chain(begun)
    }

    /// Notes that the resolver runs without the entries of the change that has begun.
    pub(super) fn complete(&mut self, now: u64) {
        for group in self.begun.take().into_iter().flat_map(|begun| begun.groups) {
            let names = BTreeSet::from_iter(&group.names);
            self.disabled
                .retain(|(_, earlier)| !earlier.names.iter().all(|name| names.contains(name)));
            self.disabled.push((now, group));
        }
        let surplus = self.disabled.len().saturating_sub(GROUPS_MAX);
        self.disabled.drain(..surplus);
        self.repetitions = 0;
    }

    /// Notes that the change that has begun is taken back. A later round plans it again if it may not be the cause of the
    /// `failure`: another writer has saved one of its files first, or the resolver `has_other_fault`.
    pub(super) fn fail(&mut self, failure: &Failure, has_other_fault: impl FnOnce() -> bool) {
        let Some(begun) = self.begun.take() else {
            return;
        };
        let has_lost_race = failure.reason == reasons::RESOLVER_CONFLICT.reason();
        if (has_lost_race || has_other_fault()) && self.repetitions < REPETITIONS_MAX {
            self.repetitions += 1;
            return;
        }

        self.repetitions = 0;
        if self.failures.statements != begun.statements {
            self.failures = Failures {
                statements: begun.statements,
                ..Failures::default()
            };
        }
        for key in begun.groups.into_iter().flat_map(|group| group.keys) {
            let obstacle = Delay::TakenBack(failure.message.clone()).to_string();
            self.failures.keys.insert(key, obstacle);
        }
        if begun.lines.is_some() {
            self.failures.lines = begun.lines;
        }
    }

    /// What has failed beside the user's present `statements`. A change of those may be the repair.
    pub(super) fn failures(&self, statements: u64) -> Failures {
        if self.failures.statements != statements {
            return Failures::default();
        }
        self.failures.clone()
    }

    /// The last disabled entries, the oldest first.
    pub(super) fn reported_entries(&self) -> Vec<ReportedEntry> {
        let groups = self.disabled.iter().rev();
        let entries = groups.flat_map(|(unix_millis, group)| {
            group.entries.iter().map(|(path, text)| ReportedEntry {
                names: group.names.iter().take(REPORTED_MAX).cloned().collect(),
                path: path.clone(),
                text: text.clone(),
                unix_millis: *unix_millis,
            })
        });
        let mut last = Vec::from_iter(entries.take(REPORTED_MAX));
        last.reverse();
        last
    }
}

/// Deletes the journal and the report, because this machine leaves the cluster that they describe.
pub(crate) fn discard_journals() -> Result<(), Failure> {
    let report = JobReport::path();
    remove_file(&report).map_err(|cause| files::unusable(&report, cause))?;
    match std::fs::remove_dir_all(directory()) {
        Err(cause) if cause.kind() != ErrorKind::NotFound => {
            Err(files::unusable(&directory(), cause))
        }
        _ => Ok(()),
    }
}

/// The private directory of the journal.
pub(super) fn directory() -> PathBuf {
    system_directory().join("migration")
}

/// Reads a journal; `None` if there is none.
pub(super) fn read_private<T: DeserializeOwned>(path: &Path) -> Result<Option<T>, Failure> {
    let read = || {
        let file = match File::open(path) {
            Err(cause) if cause.kind() == ErrorKind::NotFound => return Ok(None),
            opened => opened?,
        };
        // The journal tells root what to write where, so the account of the node must not supply it.
        if file.metadata()?.uid() != rustix::process::geteuid().as_raw() {
            return Err(io::Error::other("it belongs to another user"));
        }
        let text = BufReader::new(file.take(BYTES_MAX));
        Ok(Some(serde_json::from_reader(text)?))
    };
    read().map_err(|cause| files::unusable(path, cause).hint("repair the file, or move it away"))
}

/// Replaces and flushes a journal. The settings of a resolver may contain passwords.
pub(super) fn write_private(path: &Path, bytes: &[u8]) -> io::Result<()> {
    if bytes.len() as u64 > BYTES_MAX {
        return Err(ErrorKind::FileTooLarge.into());
    }
    DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(directory())?;

    // A killed run may have left this file.
    let temporary = path.with_extension("tmp");
    remove_file(&temporary)?;
    let new = NewFile::create(temporary, 0o600)?;
    new.file().write_all(bytes)?;
    new.rename(path)?
}

/// The size of a journal.
const BYTES_MAX: u64 = 256 * 1024 * 1024;

/// Ends the restarts of a resolver that never works.
const REPETITIONS_MAX: u8 = 4;

/// Twice the rows of a followed resolver.
const GROUPS_MAX: usize = 2 * ::following::ROWS_MAX;

/// The most entries in the status of a node, and the most names of each.
const REPORTED_MAX: usize = 20;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_is_repeated_if_another_writer_has_saved_first() {
        for (reason, is_repeated) in [
            (reasons::RESOLVER_CONFLICT, true),
            (reasons::RESOLVER_SETUP, false),
        ] {
            let mut journal = Journal {
                begun: Some(Attempt {
                    groups: Vec::new(),
                    lines: Some("one line".into()),
                    reversal: None,
                    must_answer: true,
                    statements: 7,
                }),
                ..Journal::default()
            };
            journal.fail(&Failure::of(reason, "a cause"), || false);
            assert_eq!(journal.is_repeating(), is_repeated);
            assert_eq!(journal.failures(7).lines.is_none(), is_repeated);
        }
    }
}
