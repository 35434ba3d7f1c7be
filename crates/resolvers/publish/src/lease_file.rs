//! Writes the second hosts file: the names of DHCP devices, the aliases of hosts, and a copy of the block in /etc/hosts.
//! With that copy, dnsmasq keeps the hosts when a deployment replaces /etc/hosts.
//!
//! The task of this module writes the first part. The publisher writes the aliases before the hosts file, and the copy after
//! it: all must change with one run of the hooks. After a start, each part stays as it is until its writer has a text.
//!
//! The latest text wins, and equal bytes are no write. A failed write keeps the last good file, is reported in
//! [`LeaseFileState`] and is retried. The file differs between nodes, and is part of no digest.

use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use dns::ShortNames;
use dns::routes::{Alias, aliases};
use hosts::{Projection, Revision};
use hosts_formats::Rendering;
use parking_lot::Mutex;
use raft_store::blocking::run_blocking;
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tracing::{debug, error, info, warn};

use super::backoff::WriteSchedule;
use super::{FileMark, Files, Overwrite, PublishError, ReplaceError, Work, current_file, reached};
use crate::limits::{FILE_CHECK, LEASE_FILE_DEBOUNCE, REPEATED_LINES_MAX};
use crate::outputs::{FileKind, check};
use crate::root::Returns;

/// The file. Its clones write one after the other.
#[derive(Clone, Debug)]
pub struct LeaseFile {
    path: PathBuf,
    work: Work,
    repeats_hosts: bool,
    content: Arc<Mutex<Content>>,
}

/// What the file must have.
#[derive(Debug, Default)]
struct Content {
    leases: Option<String>,
    aliases: Option<String>,
    hosts: Option<String>,
    /// The metadata of the file, if it has these parts.
    mark: Option<FileMark>,
}

/// Selects a part of the content.
type Part = fn(&mut Content) -> &mut Option<String>;

const LEASES: Part = |content| &mut content.leases;
const ALIASES: Part = |content| &mut content.aliases;
const HOSTS: Part = |content| &mut content.hosts;

/// The line before the aliases, if there are some.
const ALIASES_HEADER: &str = "# CNAME records that lead to a host.\n";

/// The line before the copy of the hosts. They come last: after a repeated name, dnsmasq may give an address a second
/// reverse name.
const HOSTS_HEADER: &str = "# The hosts of the block in /etc/hosts.\n";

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
    let (cleaning, shared) = (Arc::clone(&files), file.clone());
    let cleaned = run_blocking(file.work, move || shared.clean(&*cleaning)).await;
    if let Err(cause) = cleaned.map_err(PublishError::Panicked)? {
        warn!(path = %file.path.display(), %cause, "cannot remove temporary files");
    }
    let mut schedule = WriteSchedule::new(LEASE_FILE_DEBOUNCE);
    // The texts are not numbered: after a failure, a new one waits for the retry, too.
    let unnumbered = Revision::default();
    let (mut due, mut fed) = (Some(Instant::now()), true);
    let mut root = Returns::from_now();
    loop {
        tokio::select! {
            biased;
            () = stop.cancelled() => return Ok(()),
            changed = text.changed(), if fed => {
                fed = changed.is_ok();
                due = schedule.next(unnumbered).or_else(|| Some(Instant::now()));
            }
            () = root.next() => due = Some(Instant::now()),
            () = reached(due) => {
                due = None;
                let Some(newest) = text.borrow().clone() else {
                    continue;
                };
                let (files, shared, began) = (Arc::clone(&files), file.clone(), Instant::now());
                let job = move || shared.update(&*files, LEASES, newest);
                let result = run_blocking(file.work, job).await.map_err(PublishError::Panicked)?;
                schedule.costly(result.as_ref().is_err_and(ReplaceError::is_costly));
                schedule.ended(unnumbered, began, result.is_ok());
                due = match &result {
                    Ok(_) => Some(crate::next_tick(file.work, FILE_CHECK)),
                    Err(_) => schedule.next(unnumbered),
                };
                report(&state, &file.path, &result);
            }
        }
    }
}

impl LeaseFile {
    /// The file at `path`, which may be a symbolic link. Reading and writing run on `work`.
    pub fn new(path: PathBuf, work: Work) -> Self {
        let content = Content {
            hosts: Some(String::new()),
            ..Content::default()
        };
        Self {
            path,
            work,
            repeats_hosts: false,
            content: Arc::new(Mutex::new(content)),
        }
    }

    /// The same file with a copy of the hosts.
    #[must_use]
    pub fn repeating_hosts(mut self) -> Self {
        self.repeats_hosts = true;
        self.content = Arc::default();
        self
    }

    /// Gives the file the lines of the `block` if it repeats these, and returns whether it was written. The error is a line
    /// for the status.
    pub(super) fn set_hosts(&self, files: &dyn Files, block: &Rendering) -> Result<bool, String> {
        if !self.repeats_hosts {
            return Ok(false);
        }
        let block = block.text();
        let mut text = String::new();
        if block.lines() <= REPEATED_LINES_MAX {
            for line in String::from_utf8_lossy(&block.to_vec()).lines() {
                let host = line.split('#').next().unwrap_or_default().trim_end();
                if !host.is_empty() {
                    text.extend([host, "\n"]);
                }
            }
        }
        if !text.is_empty() {
            text.insert_str(0, HOSTS_HEADER);
        }
        let written = self.update(files, HOSTS, text);
        written.map_err(|cause| failure("changes of hosts", &cause))
    }

    /// Gives the file the aliases of `hosts`, and returns whether it was written. The error is a line for the status.
    pub(super) fn set_aliases(
        &self,
        files: &dyn Files,
        hosts: &Projection,
        short: &ShortNames,
    ) -> Result<bool, String> {
        let line = |it: &Alias<'_>| format!("{} {} {}\n", it.address, it.first, it.name);
        let mut text: String = aliases(hosts, short).iter().map(line).collect();
        if !text.is_empty() {
            text.insert_str(0, ALIASES_HEADER);
        }
        let written = self.update(files, ALIASES, text);
        written.map_err(|cause| failure("aliases of hosts", &cause))
    }

    /// Removes the temporary files of a killed process, while no clone has one.
    fn clean(&self, files: &dyn Files) -> std::io::Result<usize> {
        let _content = self.content.lock();
        files.clean(&self.path)
    }

    /// Sets a part, writes the file unless it has the bytes, and returns whether it did. With the same parts and metadata,
    /// the file is not even read.
    fn update(&self, files: &dyn Files, part: Part, text: String) -> Result<bool, ReplaceError> {
        let (mut content, path) = (self.content.lock(), &self.path);
        // If the file cannot be read, the write reports the cause.
        let (known, mark) = (content.mark.take(), files.mark(path).ok().flatten());
        let is_same = part(&mut content).as_ref() == Some(&text);
        *part(&mut content) = Some(text);
        if is_same && mark.is_some() && mark == known {
            content.mark = mark;
            return Ok(false);
        }
        let is_partial =
            content.leases.is_none() || content.aliases.is_none() || content.hosts.is_none();
        let present = is_partial.then(|| current_file::read(files, path).ok().flatten());
        let (_, old) = present.flatten().unzip();
        let old = String::from_utf8_lossy(old.as_deref().unwrap_or_default());
        let (rest, hosts) = old.split_at(old.find(HOSTS_HEADER).unwrap_or(old.len()));
        let (leases, aliases) = rest.split_at(rest.find(ALIASES_HEADER).unwrap_or(rest.len()));
        // Lines that another program has added would get the whole file refused.
        let [leases, aliases, hosts] = [leases, aliases, hosts].map(|part| {
            let checked = check(FileKind::Leases, &[part.as_bytes()]);
            checked.map_or("", |()| part)
        });
        let leases = content.leases.as_deref().unwrap_or(leases);
        let aliases = content.aliases.as_deref().unwrap_or(aliases);
        let text = [leases, aliases, content.hosts.as_deref().unwrap_or(hosts)].concat();
        let is_written = match is_partial {
            true => text != old,
            false => !has_bytes(files, path, text.as_bytes()),
        };
        content.mark = match is_written {
            // A write that a power cut undoes is repeated at the next start, so a failed flush of the directory is no problem.
            true => Some(
                files
                    .replace(path, &[text.as_bytes()], Overwrite::Anything)?
                    .mark,
            ),
            false => mark,
        };
        Ok(is_written)
    }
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

fn report(state: &watch::Sender<LeaseFileState>, path: &Path, result: &Result<bool, ReplaceError>) {
    let (path, mut now) = (path.display(), state.borrow().clone());
    match result {
        Ok(is_written) => {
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
            let text = failure("names of leases", cause);
            // An error is logged once, not at every attempt.
            if now.error.as_ref() != Some(&text) {
                error!(%path, "{text}");
            }
            now.error = Some(text);
        }
    }
    state.send_if_modified(|state| std::mem::replace(state, now.clone()) != now);
}

fn failure(what: &str, cause: &ReplaceError) -> String {
    let cause = cause.report_for("[leases] path");
    format!("the {what} do not reach the resolver: {cause}")
}

#[cfg(test)]
mod tests;
