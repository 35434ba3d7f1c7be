//! The journal of a resolver's migrations: one private JSON file, which each write replaces and flushes.

use super::job::journal::Journal as JobJournal;
use super::marker::Marker;
use super::saved_rows::SavedRow;
use super::scope::StoredScope;
use crate::sharing::Saved;
use crate::system::remove_file;
use dns_compare::SavedAnswers;
use identity::new_file::NewFile;
use migrate::LeaseNames;
use migrate::entries::{Edit, Plan};
use node_config::config::SharedRewrites;
use reports::failure::{Failure, reasons};
use resolving::following::job::JobReport;
use serde::{Deserialize, Serialize};
use std::fmt::Display;
use std::fs::{DirBuilder, File, TryLockError};
use std::io::{self, BufReader, ErrorKind, Read as _, Take, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};

/// The file, and the completed migrations before the one that this run works on.
pub(super) struct Journal {
    path: PathBuf,
    earlier: Vec<Move>,
    /// `None` for a router.
    marker: Option<Marker>,
    _lock: Option<File>,
}

/// All that is needed to judge one migration, and to take it back.
#[derive(Serialize, Deserialize)]
pub(super) struct Move {
    pub(super) phase: Phase,
    /// The answers before the first change.
    pub(super) answers: SavedAnswers,
    /// The DHCP leases at that time.
    #[serde(default)]
    pub(super) leases: Option<SavedLeases>,
    /// The entries that stay because of a difference in a first try, also that of an earlier migration.
    #[serde(default)]
    pub(super) held: Vec<String>,
    #[serde(default)]
    pub(super) is_second_try: bool,
    /// The entries that the user has to remove.
    pub(super) manual: Vec<String>,
    /// Whether those exclude the `address=` lines that can stay as fallbacks; false in a journal of version 0.7.
    #[serde(default)]
    pub(super) leaves_fallbacks: bool,
    /// The tag for the rows that the resolver shares with an earlier migration.
    pub(super) claim: String,
    /// More than one only if the first has failed, or the resolver has got entries between two runs.
    pub(super) imports: Vec<ImportRequest>,
    /// The revision of the cluster after the last import.
    pub(super) revision: u64,
    /// The connection of the resolver before the first change.
    pub(super) connection_before: String,
    /// The connection as the migration has left it; `None` while it changes.
    pub(super) connection_after: Option<String>,
    /// The edits that may have been written, in that order.
    pub(super) edits: Vec<Edit>,
    /// The entries that the other files had at that time.
    #[serde(default)]
    pub(super) unedited_entries: Vec<String>,
    /// Whether the resolver may run with other settings than its files have.
    pub(super) needs_restart: bool,
    /// The last step that the connection has left to the user.
    pub(super) user_step: Option<UserStep>,
    /// Whether a removal has given the entries of this and all earlier migrations back, or saved them.
    /// dist/withdraw.sh and dist/purge.sh look for it.
    #[serde(default)]
    pub(super) is_given_back: bool,
    /// The entries that this removal has written for those that have returned only in part.
    #[serde(default)]
    pub(super) remainders: Vec<String>,
    /// Whether the user has chosen to share the resolver's list.
    #[serde(default)]
    pub(super) starts_sharing: bool,
    #[serde(flatten)]
    pub(super) scope: StoredScope,
    #[serde(flatten)]
    pub(super) saved: Saved,
    /// The `--url` of the run that has begun it.
    #[serde(default)]
    pub(super) url: Option<String>,
}

/// The lease file of a dnsmasq.
#[derive(Serialize, Deserialize)]
pub(super) struct SavedLeases {
    pub(super) path: PathBuf,
    pub(super) names: LeaseNames,
}

/// A step that ends with a restart of the resolver's container.
#[derive(Serialize, Deserialize)]
pub(super) struct UserStep {
    pub(super) instruction: String,
    /// The result of `Place::container_start` before the step.
    pub(super) container_start: Option<u64>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Phase {
    Moving,
    Done,
    RollingBack,
}

/// An import that may have been sent. Its id finds it in the history; a revision could be that of another cluster.
#[derive(Serialize, Deserialize)]
pub(super) struct ImportRequest {
    pub(super) id: String,
    pub(super) is_acknowledged: bool,
    /// The id of the cluster.
    pub(super) cluster: String,
    pub(super) revision_before: u64,
    pub(super) rows: Vec<SavedRow>,
}

#[derive(Serialize, Deserialize)]
struct Stored<M> {
    format: u32,
    moves: Vec<M>,
}

impl Move {
    pub(super) fn new(
        answers: SavedAnswers,
        manual: Vec<String>,
        connection: String,
        claim: String,
    ) -> Self {
        Self {
            phase: Phase::Moving,
            answers,
            leases: None,
            held: Vec::new(),
            is_second_try: false,
            manual,
            leaves_fallbacks: true,
            claim,
            imports: Vec::new(),
            revision: 0,
            connection_after: Some(connection.clone()),
            connection_before: connection,
            edits: Vec::new(),
            unedited_entries: Vec::new(),
            needs_restart: false,
            user_step: None,
            is_given_back: false,
            remainders: Vec::new(),
            starts_sharing: false,
            scope: StoredScope::default(),
            saved: Saved::default(),
            url: None,
        }
    }

    /// Whether the resolver, whose present entries have this `plan`, has those that the user had to remove.
    pub(super) const fn has_manual_entries(&self, plan: &Plan) -> bool {
        let mut orders = plan.manual.len();
        if !self.leaves_fallbacks {
            orders += plan.fallback_orders;
        }
        orders >= self.manual.len()
    }
}

impl Journal {
    /// As [`Self::read`], and keeps other runs out until the journal is dropped.
    pub(super) fn lock(
        directory: &Path,
        router: Option<&str>,
    ) -> Result<(Self, Option<Move>), Failure> {
        let lock = create_directory(directory)
            .and_then(|()| File::open(directory))
            .map_err(|cause| unusable("create", directory, cause))?;
        match lock.try_lock() {
            Ok(()) => {}
            Err(TryLockError::Error(cause)) => return Err(unusable("lock", directory, cause)),
            Err(TryLockError::WouldBlock) => {
                let failure = Failure::of(
                    reasons::MIGRATION_CONFLICT,
                    "another `router-hosts migrate` is running",
                );
                return Err(failure.hint("wait until it has ended"));
            }
        }
        let (journal, last) = Self::read(directory, router)?;
        journal
            .mark(last.as_ref())
            .map_err(|cause| unusable("lock", directory, cause))?;
        Ok((
            Self {
                _lock: Some(lock),
                ..journal
            },
            last,
        ))
    }

    /// The journal of this machine's resolver or of a router, and the last migration, which is taken out of it.
    pub(super) fn read(
        directory: &Path,
        router: Option<&str>,
    ) -> Result<(Self, Option<Move>), Failure> {
        let path = match router {
            Some(name) => directory.join(format!("router-{name}.json")),
            None => directory.join(RESOLVER_FILE),
        };
        let mut earlier = read_moves(&path).map_err(|cause| {
            unusable("read", &path, cause)
                .hint("repair the file, or move it away; without it, --undo is not possible")
        })?;
        let last = earlier.pop();
        Ok((
            Self {
                path,
                earlier,
                marker: router.is_none().then(|| Marker::beside(root_of(directory))),
                _lock: None,
            },
            last,
        ))
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// The migrations before the last one, the oldest first.
    pub(super) fn earlier(&self) -> &[Move] {
        &self.earlier
    }

    /// Puts a completed migration back, because a further one begins.
    pub(super) fn keep(&mut self, done: Option<Move>) {
        self.earlier.extend(done);
        for record in &mut self.earlier {
            record.is_given_back = false;
        }
    }

    /// Stores the present state of the last migration.
    pub(super) fn save(&self, last: &Move) -> Result<(), Failure> {
        self.write(Some(last))
            .and_then(|()| self.mark(Some(last)))
            .map_err(|cause| unusable("write", &self.path, cause))
    }

    /// Notes that the sharing has ended: no later run resumes it, or restores the rows from before it.
    pub(super) fn forget_sharing(&mut self, mut last: Move) -> Result<(), Failure> {
        for record in self.earlier.iter_mut().chain([&mut last]) {
            record.starts_sharing = false;
            record.saved.forget_rows();
        }
        self.save(&last)
    }

    /// Removes the last migration, which is taken back.
    pub(super) fn forget_last(&self) -> Result<(), Failure> {
        self.write(None)
            .and_then(|()| self.mark(None))
            .map_err(|cause| unusable("write", &self.path, cause))
    }

    /// Tells the node whether the `last` migration, or that of another journal of this machine, is unfinished.
    fn mark(&self, last: Option<&Move>) -> io::Result<()> {
        let (Some(marker), Some(directory)) = (&self.marker, self.path.parent()) else {
            return Ok(());
        };
        marker.set(
            last.is_some_and(|last| last.phase != Phase::Done) || is_other_unfinished(directory)?,
        )
    }

    fn write(&self, last: Option<&Move>) -> io::Result<()> {
        let moves = Vec::from_iter(self.earlier.iter().chain(last));
        if moves.is_empty() {
            remove_file(temporary_path(&self.path))?;
            return remove_file(&self.path).map(drop);
        }

        let bytes = serde_json::to_vec(&Stored {
            format: FORMAT,
            moves,
        })?;
        write_private(&self.path, &bytes)
    }
}

/// Replaces and flushes a journal. The settings of a resolver may contain passwords.
pub(super) fn write_private(path: &Path, bytes: &[u8]) -> io::Result<()> {
    if bytes.len() as u64 > BYTES_MAX {
        return Err(ErrorKind::FileTooLarge.into());
    }
    path.parent().map_or(Ok(()), create_directory)?;
    // A killed run may have left this file.
    let temporary = temporary_path(path);
    remove_file(&temporary)?;
    let new = NewFile::create(temporary, 0o600)?;
    new.file().write_all(bytes)?;
    new.rename(path)?
}

/// Opens a journal; `None` if there is none.
pub(super) fn open_private(path: &Path) -> io::Result<Option<Take<File>>> {
    let file = match File::open(path) {
        Err(cause) if cause.kind() == ErrorKind::NotFound => return Ok(None),
        opened => opened?,
    };
    // The journal tells root what to write where, so the account of the node must not supply it.
    if file.metadata()?.uid() != rustix::process::geteuid().as_raw() {
        return Err(io::Error::other("it belongs to another user"));
    }
    Ok(Some(file.take(BYTES_MAX)))
}

fn create_directory(directory: &Path) -> io::Result<()> {
    DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(directory)
}

fn temporary_path(path: &Path) -> PathBuf {
    path.with_extension("tmp")
}

/// The edits of the file at `path` by the completed migrations and the job of this machine, unless a removal has given
/// the entries back.
pub fn lasting_edits(path: &str) -> Result<Vec<Edit>, Failure> {
    let mut edits = Vec::new();
    let (journal, last) = Journal::read(&super::own_directory(), None)?;
    if last.as_ref().is_some_and(|last| !last.is_given_back) {
        let moves = journal.earlier.into_iter().chain(last);
        let completed = moves.filter(|record| record.phase == Phase::Done);
        edits.extend(completed.flat_map(|record| record.edits));
    }
    let of_job = JobJournal::read()?;
    if !of_job.is_given_back {
        edits.extend(of_job.groups().flat_map(|group| group.excerpts.clone()));
    }
    edits.retain(|edit| edit.path == path);
    Ok(edits)
}

/// The names of the routers that have a journal in `directory`.
pub(super) fn migrated_routers(directory: &Path) -> Result<Vec<String>, Failure> {
    let unreadable = |cause| unusable("read", directory, cause);
    let entries = match std::fs::read_dir(directory) {
        Err(cause) if cause.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        listed => listed.map_err(unreadable)?,
    };
    let mut names = Vec::new();
    for entry in entries {
        let file = entry.map_err(unreadable)?.file_name();
        let name = file
            .to_str()
            .and_then(|file| file.strip_prefix("router-")?.strip_suffix(".json"));
        names.extend(name.map(str::to_owned));
    }
    Ok(names)
}

/// Deletes root's journals, because this machine leaves the cluster that they describe.
pub(crate) fn discard_journals() -> Result<(), Failure> {
    let report = JobReport::path();
    remove_file(&report).map_err(|cause| unusable("delete", &report, cause))?;
    let directory = super::own_directory();
    let unmarked = Marker::beside(&directory).set(false);
    match unmarked.and_then(|()| std::fs::remove_dir_all(&directory)) {
        Err(cause) if cause.kind() != ErrorKind::NotFound => {
            Err(unusable("delete", &directory, cause))
        }
        _ => Ok(()),
    }
}

/// The directory with the journal of this AdGuard Home.
pub(super) fn rewrites_directory(table: &SharedRewrites) -> PathBuf {
    super::own_directory().join(format!("{REWRITES_PREFIX}{}", table.id()))
}

/// Deletes that journal.
pub(super) fn discard_rewrites(table: &SharedRewrites) -> Result<(), Failure> {
    let directory = rewrites_directory(table);
    if !directory.exists() {
        return Ok(());
    }
    std::fs::remove_dir_all(&directory).map_err(|cause| unusable("delete", &directory, cause))
}

/// Ends the node's warning if the last unfinished journal below `root` has been deleted.
pub(super) fn unmark_if_finished(root: &Path) -> Result<(), Failure> {
    let unmark = || {
        if is_unfinished(root) || is_other_unfinished(root)? {
            return Ok(());
        }
        Marker::beside(root).set(false)
    };
    unmark().map_err(|cause| unusable("write", root, cause))
}

/// The `--url` of an unfinished migration.
pub(super) fn unfinished_url() -> Result<Option<String>, Failure> {
    let root = super::own_directory();
    let all = adguard_directories(&root).map_err(|cause| unusable("read", &root, cause))?;
    Ok(all
        .iter()
        .find_map(|directory| unfinished_move(directory)?.url))
}

pub(super) fn is_unfinished(directory: &Path) -> bool {
    unfinished_move(directory).is_some()
}

/// A damaged journal stops only the commands for its own resolver, which report it.
fn unfinished_move(directory: &Path) -> Option<Move> {
    let last = read_moves(&directory.join(RESOLVER_FILE)).ok()?.pop();
    last.filter(|last| last.phase != Phase::Done)
}

fn is_other_unfinished(directory: &Path) -> io::Result<bool> {
    let root = root_of(directory);
    let mut all = adguard_directories(root)?;
    all.push(root.to_owned());
    Ok(all
        .iter()
        .any(|other| other != directory && is_unfinished(other)))
}

fn adguard_directories(root: &Path) -> io::Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    if root.exists() {
        for entry in root.read_dir()? {
            found.push(entry?.path());
        }
    }
    found.retain(|path| root_of(path) == root);
    Ok(found)
}

/// The directory of all journals. Each AdGuard Home has a subdirectory.
fn root_of(directory: &Path) -> &Path {
    let name = directory.file_name().unwrap_or_default().to_string_lossy();
    match directory.parent() {
        Some(parent) if name.starts_with(REWRITES_PREFIX) => parent,
        _ => directory,
    }
}

fn read_moves(path: &Path) -> io::Result<Vec<Move>> {
    let Some(file) = open_private(path)? else {
        return Ok(Vec::new());
    };
    let stored: Stored<Move> = serde_json::from_reader(BufReader::new(file))?;
    if stored.format != FORMAT {
        return Err(io::Error::other("a later version has written it"));
    }
    Ok(stored.moves)
}

pub(super) fn unusable(verb: &str, path: &Path, cause: impl Display) -> Failure {
    let message = format!("cannot {verb} the journal {}: {cause}", path.display());
    Failure::of(reasons::MIGRATION_JOURNAL, message)
}

const RESOLVER_FILE: &str = "resolver.json";

/// The start of the name of each [`rewrites_directory`].
const REWRITES_PREFIX: &str = "adguard-";

const FORMAT: u32 = 1;

/// The size of the file, which has each edited file twice.
const BYTES_MAX: u64 = 256 * 1024 * 1024;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::migration::Scope;
    use migrate::entries::{Cluster, SettingsFile, Syntax, plan};
    use node_config::image::UNFINISHED_MIGRATION;

    #[test]
    fn an_address_line_counts_as_put_back_only_for_a_migration_of_version_0_7() {
        let plan_of = |text: &str| {
            let file = SettingsFile {
                path: "/etc/dnsmasq.conf".into(),
                syntax: Syntax::Dnsmasq,
                text: text.into(),
                is_writable: false,
            };
            let cluster = Cluster {
                covers_address_lines: true,
                ..Cluster::default()
            };
            plan(&[file], cluster).unwrap()
        };
        let orders = vec!["remove the line".to_owned()];
        let current = Move::new(
            SavedAnswers::default(),
            orders,
            String::new(),
            String::new(),
        );
        let mut stored = serde_json::to_value(&current).unwrap();
        stored.as_object_mut().unwrap().remove("leaves_fallbacks");
        let earlier: Move = serde_json::from_value(stored).unwrap();

        let with_line = plan_of("address=/apps.lan/10.0.0.5\n");
        assert!(earlier.has_manual_entries(&with_line));
        assert!(!earlier.has_manual_entries(&plan_of("")));
        assert!(!current.has_manual_entries(&with_line));
        assert!(current.has_manual_entries(&plan_of("host-record=tv.lan,10.0.0.7\n")));
    }

    #[test]
    fn a_scope_is_stored_in_the_two_fields_of_earlier_versions() {
        for (scope, fields) in [
            (Scope::All, [false, false]),
            (Scope::List, [true, false]),
            (Scope::Repeated, [false, true]),
        ] {
            let blank = Move::new(
                SavedAnswers::default(),
                Vec::new(),
                String::new(),
                String::new(),
            );
            let record = Move {
                scope: scope.into(),
                ..blank
            };
            let text = serde_json::to_string(&record).unwrap();
            let [list, repeated] = fields;
            let expected = format!(
                r#""starts_sharing":false,"moves_only_list":{list},"only_repeated":{repeated},"#
            );
            assert!(text.contains(&expected), "{text}");

            let read: Move = serde_json::from_str(&text).unwrap();
            assert_eq!(Scope::from(read.scope), scope);
            let without = text.replace(&expected, "");
            let earlier: Move = serde_json::from_str(&without).unwrap();
            assert_eq!(Scope::from(earlier.scope), Scope::All);
        }
    }

    #[test]
    fn the_node_sees_an_unfinished_migration_of_any_journal() {
        let system = tempfile::tempdir().unwrap();
        let flag = system.path().join(UNFINISHED_MIGRATION);
        let root = system.path().join("migration");
        let shed = root.join("adguard-shed");
        let record = Move::new(
            SavedAnswers::default(),
            Vec::new(),
            String::new(),
            String::new(),
        );
        Journal::lock(&shed, None).unwrap().0.save(&record).unwrap();
        assert!(flag.exists());

        for other in [root.join("adguard-attic"), root.clone()] {
            Journal::lock(&other, None).unwrap();
            assert!(flag.exists());
        }
        std::fs::remove_dir_all(&shed).unwrap();
        unmark_if_finished(&root).unwrap();
        assert!(!flag.exists());
    }
}
