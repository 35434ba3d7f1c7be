//! Runs `backup create`: receives a backup into a temporary file, verifies it, and renames it.
//!
//! No directory is created: a missing one may be a share that is not mounted. A failure changes no other file.

use super::file::{check, check_new_rows};
use super::folder::Folder;
use super::retention;
use crate::output::BackupFile;
use client::Client;
use client::client_files::absolute;
use client::output::{Output, to_stderr};
use hosts::backup::{BACKUP_BYTES_MAX, FileName, InvalidBackup, Trailer};
use identity::new_file::{NewFile, directory};
use proto::cluster::{BackupResponse, ReportBackupRequest};
use proto::convert::Consistency;
use reports::existing::{Existing, Unchanged};
use reports::failure::{Exit, Failure, reasons};
use std::fs;
use std::io::{self, Write as _};
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

/// How many backups stay in a directory.
#[derive(Copy, Clone, PartialEq, Eq)]
pub(super) enum Keep {
    /// The number after `--keep`.
    Newest(u32),
    /// The number of the schedule for this directory. All stay if that number is unknown.
    AsScheduled,
}

/// Makes a backup, and tells the cluster the result.
pub(super) async fn run(
    path: &Path,
    keep: Keep,
    consistency: Consistency,
    client: &mut Client,
    output: &Output,
) -> Result<BackupFile, Failure> {
    let made = make(path, keep, consistency, client, output).await;
    // A backup of one node may be outdated, and no node could be told of a failure of the cluster.
    let is_of_cluster = |it: &Failure| {
        matches!(
            it.exit,
            Exit::Unavailable | Exit::NotPermitted | Exit::Interrupted
        )
    };
    if consistency == Consistency::Local || made.as_ref().is_err_and(is_of_cluster) {
        return made;
    }
    let directory = absolute(path)?.to_string_lossy().into_owned();
    let report = ReportBackupRequest {
        revision: made.as_ref().map_or(0, |file| file.revision),
        directory: directory.clone(),
        error: made
            .as_ref()
            .err()
            .map(|failure| failure.message.clone())
            .unwrap_or_default(),
    };
    match (client.report_backup(report).await, &made) {
        #[cfg(feature = "node")]
        (Ok(answer), Ok(_)) => {
            super::schedule::store_timer(directory, answer.lacks_schedule, client).await?;
        }
        (Err(failure), Ok(_)) => {
            output.note(&reports::escape_controls(&format!(
                "warning: the status does not show this backup: {}",
                failure.message
            )));
        }
        _ => {}
    }
    made
}

/// The intact backup in the file at `path`. Fails if it is of another cluster; [`run`] handles all other files.
pub(super) async fn existing(
    path: &Path,
    client: &mut Client,
) -> Result<Option<Unchanged<BackupFile>>, Failure> {
    let file = path.to_owned();
    let found = Folder::new(path, client).run(move || Ok(check(&file).ok()))?;
    let Some((checked, bytes)) = found else {
        return Ok(None);
    };
    let cluster = client.status_without_hashes().await?.cluster_id;
    let mut existing = Existing::new(format!("the backup {}", path.display()));
    existing.compare("cluster", [&checked.trailer.cluster_id], [cluster]);
    let view = BackupFile::new(path, bytes, &checked.trailer);
    existing.unchanged(view, "choose another name").map(Some)
}

async fn make(
    path: &Path,
    keep: Keep,
    consistency: Consistency,
    client: &mut Client,
    output: &Output,
) -> Result<BackupFile, Failure> {
    let directory_path = absolute(path)?;
    let (folder, named) = (Folder::new(path, client), path.to_owned());
    let download = folder.run(move || Download::new(named, keep != Keep::AsScheduled))?;
    let (target, is_directory) = (download.target.clone(), download.is_directory);
    // Each step owns the download: dropping it deletes a file, which can hang, too.
    let mut download = Some(download);
    let bar = output.receiving("receiving the backup");
    let take = |message: BackupResponse| {
        bar.inc(message.chunk.len() as u64);
        let Some(mut owned) = download.take() else {
            return Ok(ControlFlow::Break(()));
        };
        let (flow, owned) = folder.run(move || Ok((owned.take(&message)?, owned)))?;
        download = Some(owned);
        Ok(flow)
    };
    let received = client.backup(consistency, take).await;
    drop(bar);
    let plan = folder.run(move || received.map(|()| download.and_then(|it| it.plan)))?;
    let (name, plan) = plan.ok_or_else(|| malformed("it is empty"))?;
    let is_new = matches!(plan, Plan::Write(_));
    let (path, trailer, bytes) = match plan {
        Plan::Write(unfinished) => {
            let (_bar, output) = (output.waiting("verifying the backup"), output.clone());
            folder.run(move || unfinished.finish(&output))?
        }
        Plan::Exists(path, trailer, bytes) => {
            output.note("this state has a backup already: nothing is written");
            (path, trailer, bytes)
        }
    };
    // A backup of one node may be outdated, and has no key: it replaces no other one.
    let mut deleted = 0;
    if is_directory && consistency == Consistency::Linearizable {
        match number_to_keep(keep, &directory_path, client).await? {
            Some(keep) => {
                let output = output.clone();
                deleted = folder.run(move || retention::prune(&target, name, keep, &output))?;
            }
            None => output.note("older backups stay: `--keep N` deletes all but the newest N"),
        }
    }
    if trailer.secrets_bytes.is_none() {
        output.note("keep the file private: an earlier version has made it, so its secrets are not encrypted");
    }
    match (trailer.has_authority_key(), consistency) {
        (true, _) => {}
        // Also with --quiet.
        (false, Consistency::Local) => to_stderr(
            "warning: with --consistency local, the backup may be outdated, and lacks the cluster's CA \
             key: after a restore, clients need invitations\n",
        ),
        (false, Consistency::Linearizable) => output.note(
            "the cluster issues no certificates, so the backup has no key: after a restore, clients need invitations",
        ),
    }
    let mut file = BackupFile::new(&path, bytes, &trailer);
    file.is_new = is_new;
    file.deleted = is_directory.then_some(deleted);
    Ok(file)
}

/// The number that the user has chosen for this directory, if there is one.
async fn number_to_keep(
    keep: Keep,
    directory: &Path,
    client: &mut Client,
) -> Result<Option<u32>, Failure> {
    let timer = cfg_select! {
        feature = "node" => machine::backup::scheduled_keep(&directory.to_string_lossy()),
        _ => None,
    };
    match keep {
        Keep::Newest(typed) if Some(typed) != timer => Ok(Some(typed)),
        // The timer of this machine may be older than the schedule, which another machine has taken over.
        _ => {
            let schedule = retention::schedule_of(directory, client).await?;
            Ok(timer.max(schedule.and_then(|it| it.keep)))
        }
    }
}

/// Whether `path` is a directory and not a file. A missing directory must not become a file.
fn is_directory(path: &Path, must_be: bool) -> Result<bool, Failure> {
    let name = path.display();
    let is_file_name =
        path.extension().is_some() && !path.as_os_str().as_encoded_bytes().ends_with(b"/");
    let problem = match fs::metadata(path) {
        Ok(found) if found.is_dir() => return Ok(true),
        Ok(_) if must_be => format!("{name} is not a directory: name one, or omit --keep"),
        Ok(found) if found.is_file() => return Ok(false),
        Ok(_) => format!("{name} is neither a file nor a directory: name one of them"),
        Err(cause) if cause.kind() != io::ErrorKind::NotFound => {
            return Err(unwritten(path, &cause));
        }
        Err(_) if must_be => format!("the directory {name} does not exist: mount or create it"),
        Err(_) if !is_file_name => format!(
            "the directory {name} does not exist: mount or create it, or name a file with an extension, such as \
             home.backup"
        ),
        Err(_) if directory(path).is_dir() => return Ok(false),
        Err(_) => format!(
            "the directory {} does not exist: mount or create it",
            directory(path).display()
        ),
    };
    Err(Failure::usage(problem))
}

/// A backup that is being received.
struct Download {
    target: PathBuf,
    is_directory: bool,
    /// The name that it has in a directory, and what becomes of it; `None` before the first message.
    plan: Option<(FileName, Plan)>,
}

enum Plan {
    Write(Unfinished),
    /// The directory has this backup of the same state, with this size.
    Exists(PathBuf, Trailer, u64),
}

impl Download {
    fn new(path: PathBuf, must_be_directory: bool) -> Result<Self, Failure> {
        // A link stays a link.
        let target = match path.is_symlink() {
            true => fs::canonicalize(&path).map_err(|cause| unwritten(&path, &cause))?,
            false => path,
        };
        Ok(Self {
            is_directory: is_directory(&target, must_be_directory)?,
            target,
            plan: None,
        })
    }

    fn take(&mut self, message: &BackupResponse) -> Result<ControlFlow<()>, Failure> {
        if !message.file_name.is_empty() {
            // This deletes the part that another node has sent.
            self.plan = None;
            self.plan = Some(self.begin(message)?);
        }
        match &mut self.plan {
            Some((_, Plan::Write(unfinished))) => {
                unfinished.append(&message.chunk).map(ControlFlow::Continue)
            }
            Some((_, Plan::Exists(..))) => Ok(ControlFlow::Break(())),
            None => Err(malformed("it has no name")),
        }
    }

    fn begin(&self, first: &BackupResponse) -> Result<(FileName, Plan), Failure> {
        let mut name =
            FileName::parse(&first.file_name).ok_or_else(|| malformed("its name is not valid"))?;
        if !self.is_directory {
            may_replace(&self.target, name, first.has_authority_key)?;
            return Ok((name, Plan::Write(Unfinished::create(self.target.clone())?)));
        }
        let path_of = |name: FileName| self.target.join(name.to_string());
        let listed =
            retention::list(&self.target, name).map_err(|cause| unwritten(&self.target, &cause))?;
        for old in listed
            .into_iter()
            .filter(|old| old.revision() == name.revision())
        {
            // After a restore, an equal revision may have another content.
            if let Ok((checked, bytes)) = check(&path_of(old))
                && checked.trailer.digest == first.digest
                && first
                    .domain_rules
                    .iter()
                    .all(|(node, rules)| checked.trailer.domain_rules.get(node) == Some(rules))
                && (checked.trailer.has_authority_key() || !first.has_authority_key)
            {
                return Ok((old, Plan::Exists(path_of(old), checked.trailer, bytes)));
            }
        }
        while fs::symlink_metadata(path_of(name)).is_ok() {
            name = name.following();
        }
        Ok((name, Plan::Write(Unfinished::create(path_of(name))?)))
    }
}

/// Refuses to replace a file that has something that the new backup lacks.
fn may_replace(path: &Path, new: FileName, has_authority_key: bool) -> Result<(), Failure> {
    let what = match check(path).map(|(checked, _)| checked.trailer) {
        Err(InvalidBackup::Io(cause)) if cause.kind() != io::ErrorKind::NotFound => {
            return Err(unwritten(path, &cause));
        }
        Err(InvalidBackup::Io(_) | InvalidBackup::Damaged(_)) => return Ok(()),
        Err(InvalidBackup::Foreign) => "is not a backup",
        Err(InvalidBackup::Newer(_)) => "is a backup of a newer version",
        Ok(old) if old.cluster_id != new.cluster_id() => "is a backup of another cluster",
        Ok(old) if old.revision > new.revision() => "is a backup of a later revision",
        Ok(old) if old.has_authority_key() && !has_authority_key => {
            "has the CA key, which the new backup lacks"
        }
        Ok(_) => return Ok(()),
    };
    let path = path.display();
    Err(Failure::usage(format!(
        "{path} exists and {what}: choose another name, or delete it first"
    )))
}

/// A temporary file, which is deleted unless it is finished.
struct Unfinished {
    new: NewFile,
    path: PathBuf,
    bytes: u64,
}

impl Unfinished {
    fn create(path: PathBuf) -> Result<Self, Failure> {
        let temporary = retention::temporary(directory(&path))?;
        Ok(Self {
            new: NewFile::create(temporary, 0o600).map_err(|cause| unwritten(&path, &cause))?,
            path,
            bytes: 0,
        })
    }

    fn append(&mut self, chunk: &[u8]) -> Result<(), Failure> {
        self.bytes += chunk.len() as u64;
        if self.bytes > BACKUP_BYTES_MAX {
            return Err(malformed("it is too large"));
        }
        let written = self.new.file().write_all(chunk);
        written.map_err(|cause| unwritten(&self.path, &cause))
    }

    /// Flushes, verifies and renames the file. Returns its path, trailer and size.
    fn finish(self, output: &Output) -> Result<(PathBuf, Trailer, u64), Failure> {
        let failed = |cause: io::Error| unwritten(&self.path, &cause);
        self.new.file().sync_all().map_err(failed)?;
        let (checked, bytes) = check(self.new.path()).map_err(|cause| {
            let message = format!(
                "the new backup for {} fails its check: {cause}",
                self.path.display()
            );
            Failure::of(reasons::BACKUP_NOT_WRITTEN, message)
        })?;
        check_new_rows(self.new.path(), output)?;
        match self.new.rename(&self.path).map_err(failed)? {
            // Some network file systems cannot flush a directory.
            Err(cause) if cause.kind() != io::ErrorKind::InvalidInput => Err(failed(cause)),
            _ => Ok((self.path, checked.trailer, bytes)),
        }
    }
}

fn unwritten(path: &Path, cause: &io::Error) -> Failure {
    Failure::of(
        reasons::BACKUP_NOT_WRITTEN,
        format!("cannot write {}: {cause}", path.display()),
    )
}

fn malformed(why: &str) -> Failure {
    Failure::of(
        reasons::MALFORMED_ANSWER,
        format!("the node sent no valid backup: {why}"),
    )
}
